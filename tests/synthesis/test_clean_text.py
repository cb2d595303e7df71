"""A long text gives the same cells whether DuckDB reads it or Python does."""

import csv

import pytest
from hypothesis import given
from hypothesis import strategies as st

pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
import duckdb

from mythos.errors import DataError
from mythos.synthesis.tables import regular_csv, staging
from mythos.synthesis.terms import Column, Table

TABLE = Table("t", "t.csv", "csv", (Column("amount"), Column("town"), Column("note")))
ROWS = ["town,note,amount", *(f"Town {n},{'東京' * (n % 2)},{n}.5" for n in range(40))]
ODD = [
    "", "Total,,800", "Bay, padded,1", " Bay,x,1", ",x,1", "Bay,,", "Bay,x", "Bay,x,1,", "Bay,x,1,9\nCove,1",
    '"Bay, East",x,1', "town,note,amount", "-,-,-", "#Bay,\\N,NULL", "Bay\rCove,x,1", "Source: our books",
]  # fmt: skip


def staged(folder, monkeypatch, min_rows):
    monkeypatch.setattr(regular_csv, "MIN_ROWS", min_rows)
    regular_csv.clean_rows.cache_clear()
    with duckdb.connect() as database:
        found = staging.stage(database, "raw", folder, TABLE)
        rows = database.execute("SELECT * FROM raw ORDER BY rid").fetchall()
    regular_csv.clean_rows.cache_clear()
    return rows, found.totals, found.unread, found.caption[1:], list(map(str, found.ragged.values()))


@pytest.mark.parametrize(("start", "between", "end"), [("", "\n", "\n"), ("\ufeff", "\r\n", "")])
def test_both_readers_give_the_same_rows(tmp_path, monkeypatch, start, between, end):
    for rows in (ROWS, *([*ROWS[:at], odd, *ROWS[at:]] for odd in ODD for at in (20, 41))):
        (tmp_path / "t.csv").write_bytes((start + between.join(rows) + end).encode())
        assert staged(tmp_path, monkeypatch, 10) == staged(tmp_path, monkeypatch, 1_000), rows[20::21]


QUOTED = st.sampled_from(
    ['"', '""', '"a"', '"a,b"', '"a""b"', '"Total"', "a", "1", " ", "\n", "\r", ",", "-"]
)


@given(st.lists(st.lists(QUOTED, max_size=3).map("".join), min_size=3, max_size=3), st.sampled_from([20, 41]))
def test_both_readers_agree_on_any_quoting(tmp_path, monkeypatch, cells, at):
    def outcome(min_rows):
        try:
            return staged(tmp_path, monkeypatch, min_rows)
        except DataError as error:
            return str(error)

    (tmp_path / "t.csv").write_bytes("\n".join([*ROWS[:at], ",".join(cells), *ROWS[at:]]).encode())
    assert outcome(10) == outcome(1_000)


@pytest.mark.parametrize("quoting", [csv.QUOTE_MINIMAL, csv.QUOTE_ALL])
def test_a_clean_text_is_not_read_cell_by_cell(tmp_path, monkeypatch, quoting):
    with (tmp_path / "t.csv").open("w", encoding="utf-8-sig", newline="") as file:
        csv.writer(file, quoting=quoting).writerows([*csv.reader(ROWS), ["Bay, East", 'a "b"', "1"]])
    monkeypatch.delattr(staging, "_batch")
    rows, *_ = staged(tmp_path, monkeypatch, 10)
    assert (len(rows), rows[1]) == (41, (3, "1.5", "Town 1", "東京"))
    assert rows[-1] == (42, "1", "Bay, East", 'a "b"')
