"""One answer reads a database in one transaction, and fetches only the tables that it uses."""

import json
from datetime import date

import pytest

pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
pytest.importorskip("psycopg", reason="extra missing: pip install 'mythos-hub[postgres]'")
from tests.synthesis.test_postgresql import server

from mythos.errors import DataError
from mythos.synthesis.ask import Asker
from mythos.synthesis.tables.catalog import parse_catalog
from mythos.synthesis.tables.postgresql import Snapshot
from mythos.synthesis.tables.view import view_for

__all__ = ["server"]
pytestmark = pytest.mark.slow

TABLES = """
CREATE TABLE clients (id int PRIMARY KEY, tenant text, city text);
CREATE TABLE visits (id int PRIMARY KEY, tenant text, client int, fee int);
CREATE TABLE gifts (client int, worth int);
INSERT INTO clients VALUES (1, 'a', 'Oslo'), (2, 'a', 'Bern'), (3, 'b', 'CANARY');
INSERT INTO visits VALUES (1, 'a', 1, 10), (2, 'a', 3, 200), (3, 'a', NULL, 5), (4, 'b', 3, 7000);
INSERT INTO gifts VALUES (1, 10), (3, 200), (NULL, 5);
GRANT SELECT ON clients, visits, gifts TO reader;
"""
CATALOG = """
people: [{id: p, tenant: a}]
cells_to_model: yes
tables:
- {name: clients, file: "postgresql:reader/clients", format: postgresql, primary_key: [id], tenant_column: tenant,
   columns: [{name: id, type: integer}, {name: tenant, type: code}, {name: city}]}
- {name: visits, file: "postgresql:reader/visits", format: postgresql, primary_key: [id], tenant_column: tenant,
   foreign_keys: [{column: client, references: clients.id}],
   columns: [{name: id, type: integer}, {name: tenant, type: code}, {name: client, type: integer},
             {name: fee, type: integer}]}
- {name: gifts, file: "postgresql:reader/gifts", format: postgresql,
   foreign_keys: [{column: client, references: clients.id}],
   columns: [{name: client, type: integer}, {name: worth, type: integer}]}
"""


@pytest.fixture(scope="module")
def view(server, tmp_path_factory):
    with server.connect() as owner:
        owner.execute(TABLES)
    return view_for(parse_catalog(CATALOG, tmp_path_factory.mktemp("data"), today=date(2025, 1, 1)), "p")


def figure(answer):
    return answer["parts"][-1]["shown"]


def test_tables_that_are_fetched_later_are_of_the_same_moment(server, view, tmp_path):
    with Asker(view, cache=tmp_path) as asker, server.connect() as owner:
        assert figure(asker.answer("How many clients are there?")) == "2"
        owner.execute("INSERT INTO visits VALUES (9, 'a', 1, 1000)")
        try:
            assert figure(asker.answer("total fee")) == "15"
        finally:
            owner.execute("DELETE FROM visits WHERE id = 9")


@pytest.mark.parametrize("has_model", [False, True])
def test_only_the_tables_of_the_query_are_fetched(view, tmp_path, has_model):
    prompts = []

    def model(messages, _schema):
        prompts.append(messages[0]["content"])
        return json.dumps({"sql": "SELECT COUNT(*) FROM clients WHERE city = 'Oslo'"})

    with Asker(view, cache=tmp_path, model=model if has_model else None) as asker:
        assert figure(asker.answer("How many clients are in Oslo?")) == "1"
        assert asker.capture.pending == {"visits", "gifts"}
    assert all("[Bern; Oslo]" in prompt and "CANARY" not in prompt for prompt in prompts)


def test_rows_of_another_tenants_parent_are_hidden_though_the_parent_was_fetched_first(view, tmp_path):
    with Asker(view, cache=tmp_path) as asker:
        asker.answer("How many clients are there?")
        assert figure(asker.answer("total fee")) == "15"
        assert figure(asker.answer("total worth")) == "15"


def test_of_another_tenants_row_only_the_key_leaves_the_server(view):
    snapshot = Snapshot(view)
    assert snapshot.foreign_keys("clients", ["gifts"]) == [["3"], [None], [None]]
    assert (
        sorted(snapshot.values("visits", "fee")) == sorted(snapshot.values("gifts", "worth")) == ["10", "5"]
    )
    snapshot.close()


@pytest.mark.usefixtures("view")
def test_a_failure_of_the_database_is_an_error_and_not_a_refusal(tmp_path):
    catalog = parse_catalog(CATALOG.replace("reader/gifts", "reader/gone"), tmp_path, today=date(2025, 1, 1))
    with (
        Asker(view_for(catalog, "p"), cache=tmp_path) as asker,
        pytest.raises(DataError, match="does not exist"),
    ):
        asker.answer("total worth")
