"""A query of what could not be read is refused, however it names it."""

from pathlib import Path

import pytest

pytest.importorskip("sqlglot", reason="extra missing: pip install 'mythos-hub[synthesis]'")

from mythos.errors import DataError
from mythos.synthesis.sql.unread import require_read, touched
from mythos.synthesis.terms import Capture, UnreadPart
from mythos.units import Digest

TAKEN = Capture(
    Digest.of(b""), Path(), (), {},
    (UnreadPart("column", "o.csv", "orders", "amount", why="row 3"), UnreadPart("cells", "o.csv", "orders", "paid", 4, "n/a")),
)  # fmt: skip


@pytest.mark.parametrize(
    "sql",
    [
        'SELECT sum("amount") FROM "orders"',
        "SELECT SUM(AMOUNT) FROM Orders",
        "SELECT o.amount FROM orders AS o JOIN shops AS s ON o.shop = s.id",
        "SELECT n FROM (SELECT amount AS n FROM orders) AS t",
        "WITH t AS (SELECT * FROM orders) SELECT count(*) FROM t",
    ],
)
def test_a_column_that_could_not_be_read_is_refused(sql: str) -> None:
    with pytest.raises(DataError, match="row 3") as caught:
        require_read(sql, TAKEN)
    assert caught.value.code == "unread"


def test_other_columns_and_tables_are_not() -> None:
    require_read("SELECT count(*), sum(paid) FROM orders", TAKEN)
    require_read("SELECT s.amount FROM orders AS o JOIN shops AS s ON o.shop = s.id", TAKEN)
    require_read("SELECT sum(amount) FROM shops", TAKEN)
    assert [one.column for one in touched("SELECT sum(Paid) FROM orders", TAKEN.unread)] == ["paid"]
    assert list(touched("SELECT count(*) FROM orders", TAKEN.unread)) == []


def test_an_unreadable_cell_refuses_a_sum_and_an_unreadable_file_a_count() -> None:
    cell = UnreadPart("cells", "o.csv", "orders", "amount", why="row 3")
    file = UnreadPart("file", "s.csv", "shops", why="no header")
    taken = Capture(Digest.of(b""), Path(), (), {}, (cell, file))

    require_read("SELECT COUNT(*) FROM orders", taken)
    require_read("SELECT amount FROM orders WHERE id = 'A'", taken)
    with pytest.raises(DataError, match="row 3"):
        require_read("SELECT SUM(amount) FROM orders", taken)
    with pytest.raises(DataError, match="no header"):
        require_read("SELECT COUNT(*) FROM shops", taken)
