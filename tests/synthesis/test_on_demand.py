"""A database's rows are fetched once, when they are needed, and never after a failure."""

from datetime import date
from unittest.mock import Mock

import pytest

pytest.importorskip("duckdb", reason="extra missing: synthesis")

from mythos.errors import DataError
from mythos.synthesis.gate import parse
from mythos.synthesis.sql.checks import Checks
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.tables.catalog import parse_catalog
from mythos.synthesis.tables.on_demand import GrowingCapture
from mythos.synthesis.tables.postgresql import Database, can_list_values, fetch
from mythos.synthesis.tables.row_ownership import Belonging
from mythos.synthesis.tables.view import view_for

CATALOG = """
people: [{id: p, tenant: a}]
tables:
- {name: clients, file: "postgresql:one/clients", format: postgresql, primary_key: [id], tenant_column: tenant,
   columns: [{name: id, type: integer}, {name: tenant, type: code}, {name: city, missing: [nowhere]}]}
- {name: gifts, file: "postgresql:two/gifts", format: postgresql,
   foreign_keys: [{column: client, references: clients.id}], columns: [{name: client, type: integer}]}
"""
ROWS = {"clients": [["1"], ["a"], ["Oslo"]], "gifts": [["1", "3"]]}


@pytest.fixture(scope="module")
def view(tmp_path_factory):
    return view_for(parse_catalog(CATALOG, tmp_path_factory.mktemp("data"), today=date(2025, 1, 1)), "p")


@pytest.fixture(scope="module")
def cache(tmp_path_factory):
    return tmp_path_factory.mktemp("private") / "cache"


@pytest.fixture
def database():
    return Mock(Database, rows=Mock(side_effect=ROWS.get))


def test_a_child_adds_its_parents_foreign_keys_and_no_row_is_fetched_twice(view, database):
    belonging = Belonging(view.catalog, view.person)
    known = fetch(database, belonging, ["clients"], {})
    fetched = fetch(database, belonging, ["gifts"], known)

    assert {name: raw.columns for name, raw in fetched.items()} == ROWS
    assert database.rows.call_count == 2
    database.foreign_keys.assert_called_once_with("clients", ["gifts"])


def test_a_server_lists_no_values_of_a_table_whose_parent_is_on_another(view):
    belonging = Belonging(view.catalog, view.person)
    assert [name for name in ROWS if can_list_values(belonging, name)] == ["clients"]


def test_texts_are_listed_without_rows_until_a_query_names_their_table(view, cache, database):
    clients = view.tables[0]
    city = clients.column("city")
    database.values.return_value = ["Ｏslo", "Bern", "X", "", "nowhere"]
    cells = QuerySandbox(GrowingCapture(view, cache, database))
    checks = Checks(view.tables, cells)

    assert checks.sample(clients, city) == ["Bern", "Oslo", "X"]
    assert checks.texts(clients, city) == {"Bern", "Oslo"}
    database.values.assert_called_once_with("clients", "city")
    database.rows.assert_not_called()

    cells.load([parse("SELECT 1 FROM Clients")])
    assert cells.capture.pending == {"gifts"}
    assert not cells.server_lists(clients, city)


def test_after_a_failure_the_database_is_not_read_again(view, cache, database):
    clients = view.tables[0]
    database.values.side_effect = DataError("the server is gone")
    growing = GrowingCapture(view, cache, database)

    with pytest.raises(DataError, match="gone"):
        growing.values(clients, clients.column("city"))
    with pytest.raises(DataError, match="gone") as caught:
        growing.load(["clients"])

    assert caught.value.code == "unread"
    database.rows.assert_not_called()
