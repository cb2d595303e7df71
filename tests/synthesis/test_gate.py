"""One query over listed tables, made of allowed parts; everything else is refused."""

import contextlib
from collections.abc import Iterator

import pytest
from hypothesis import given
from hypothesis import strategies as st

pytest.importorskip("sqlglot", reason="extra missing: pip install 'mythos-hub[synthesis]'")
pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
import duckdb

from mythos.errors import DataError
from mythos.synthesis.gate import MAX_SQL, check, parse
from mythos.synthesis.terms import Column, Table

TABLES = [
    Table("orders", "f", "csv", (Column("id"), Column("amount", "integer"), Column("day", "date"), Column("region"))),
    Table("customers", "g", "csv", (Column("id"), Column("name"))),
]  # fmt: skip

ALLOWED = [
    "SELECT count(*) FROM orders",
    "SELECT region, sum(amount) s FROM orders WHERE day >= DATE '2024-04-01' GROUP BY region ORDER BY s DESC LIMIT 5",
    "WITH a AS (SELECT region r, count(*) c FROM orders GROUP BY 1) SELECT * FROM a",
    "SELECT date_trunc('month', day) m, sum(amount) FILTER (WHERE region = 'x') FROM orders GROUP BY 1",
    "SELECT sum(o.amount) * -1, nullif(count(*), 0) FROM orders o JOIN customers c ON o.id = c.id",
    "SELECT count(DISTINCT region) FROM orders WHERE region IS NOT NULL AND NOT (amount BETWEEN 1 AND 2)",
    "SELECT CASE WHEN amount > 3 THEN 'a' ELSE 'b' END x, extract(year FROM day) FROM orders",
    "SELECT amount FROM orders WHERE id IN (SELECT id FROM customers)",
    "SELECT amount FROM orders UNION ALL SELECT amount FROM orders",
    "SELECT avg(amount), median(amount), quantile_cont(amount, 0.9), sum(amount) / count(*) FROM orders",
    "SELECT strftime(day, '%Y-%m') m, count(*) FROM orders WHERE day >= DATE '2025-01-01' - INTERVAL 3 MONTH GROUP BY 1",
    "SELECT region, amount - lag(amount) OVER (PARTITION BY region ORDER BY day) d FROM orders",
    "SELECT id FROM orders QUALIFY rank() OVER (PARTITION BY region ORDER BY amount DESC) = 1",
    "SELECT arg_max(region, amount), date_diff('day', min(day), max(day)) FROM orders WHERE region ILIKE '%kan%'",
    "SELECT ID FROM Orders WHERE dayname(day) = 'Monday' AND concat(id, '-', region) <> 'x'",
]

REFUSED = """
SELECT * FROM read_csv('/etc/passwd')
SELECT * FROM '/etc/passwd'
SELECT * FROM 'x.parquet'
SELECT * FROM 'http://127.0.0.1/y.csv'
SELECT * FROM glob('*')
SELECT read_text('/etc/passwd')
COPY orders TO '/tmp/x'
ATTACH '/tmp/x' AS y
INSTALL httpfs
LOAD httpfs
SET memory_limit='1TB'
RESET memory_limit
PRAGMA database_list
SELECT getenv('HOME')
EXPORT DATABASE '/tmp/x'
CREATE SECRET x (TYPE S3)
SELECT repeat('x', 1000000000)
SELECT * FROM base_orders
DROP VIEW orders
SELECT * FROM duckdb_settings()
SELECT * FROM information_schema.tables
SELECT * FROM sqlite_master
SELECT current_setting('x')
SELECT 1; DROP TABLE orders
SELECT * FROM orders; SELECT 1
WITH RECURSIVE a AS (SELECT 1 x UNION ALL SELECT x + 1 FROM a) SELECT * FROM a
WITH orders AS (SELECT 1 id) SELECT * FROM orders
SELECT * FROM range(10000000000)
SELECT unnest([1, 2])
SELECT $1
SELECT * FROM orders WHERE amount = ?
SELECT secret FROM orders
SELECT main.orders.amount FROM main.orders
SELECT * FROM other.main.orders
EXPLAIN SELECT 1
VALUES (1)
SELECT * FROM orders TABLESAMPLE 10%
SELECT COLUMNS('.*') FROM orders
SELECT list(amount) FROM orders
SELECT string_agg(region, ',') FROM orders
SELECT lpad(region, 100000000, 'x') FROM orders
SELECT md5(region) FROM orders
SELECT printf('%1000000d', amount) FROM orders
SELECT random()
SELECT now()
DESCRIBE orders
SELECT x -> x + 1
PIVOT orders ON region
INSERT INTO orders VALUES (1)
UPDATE orders SET amount = 1
CALL x()
SELECT CAST(amount AS BLOB) FROM orders
SELECT amount::JSON FROM orders
SELECT hash(region) FROM orders
SELECT query('SELECT 1')
SELECT * FROM query_table(['orders'])
SELECT [x FOR x IN [1]]
SELECT {'a': 1}
SELECT amount FROM orders FOR UPDATE
""".strip().split("\n")


@pytest.mark.parametrize("sql", ALLOWED)
def test_what_may_run(sql: str) -> None:
    text = check(sql, TABLES)
    assert check(text, TABLES) == text


@pytest.mark.parametrize("sql", REFUSED)
def test_what_may_not(sql: str) -> None:
    with pytest.raises(DataError) as caught:
        check(sql, TABLES)
    assert caught.value.code == "gate"


def test_comments_do_not_pass() -> None:
    assert check("SELECT /* x */ 1 -- y", TABLES) == "SELECT 1"


@pytest.mark.parametrize(
    "sql", ["SELECT " + "(" * 3_000 + "1" + ")" * 3_000, "SELECT 1" + " + 1" * 4_000, "x" * 30_000, ""]
)
def test_sizes_are_bounded(sql: str) -> None:
    with pytest.raises(DataError):
        check(sql, TABLES)


WORDS = st.sampled_from(
    [
        "SELECT",
        "FROM",
        "WHERE",
        "orders",
        "customers",
        "secret",
        "id",
        "amount",
        "region",
        "*",
        "(",
        ")",
        ",",
        ".",
        ";",
        "'",
        '"',
        "read_csv",
        "UNION",
        "ALL",
        "WITH",
        "AS",
        "IN",
        "count",
        "sum",
        "CAST",
        "::",
        "DATE",
        "VARCHAR",
        "--",
        "/*",
        "*/",
        "=",
        "1",
        "'a'",
        "NULL",
        "JOIN",
        "ON",
        "ATTACH",
        "COPY",
        "TO",
        "main",
        "information_schema",
    ]
)


@pytest.fixture(scope="module")
def database() -> Iterator[duckdb.DuckDBPyConnection]:
    """The listed tables beside one that is not."""
    with duckdb.connect() as connection:
        connection.execute("CREATE TABLE orders (id VARCHAR, amount INTEGER, day DATE, region VARCHAR)")
        connection.execute("CREATE TABLE customers (id VARCHAR, name VARCHAR)")
        connection.execute(
            "CREATE TABLE secret AS SELECT 'CANARY' AS id, 'CANARY' AS amount, 'CANARY' AS name"
        )
        yield connection


@given(st.lists(WORDS, max_size=14).map(" ".join))
def test_whatever_passes_reads_listed_tables_only(database: duckdb.DuckDBPyConnection, sql: str) -> None:
    try:
        text = check(sql, TABLES)
    except DataError:
        return
    with contextlib.suppress(duckdb.Error):
        assert "CANARY" not in str(database.execute(text).fetchall())
    assert database.execute("SELECT count(*) FROM secret").fetchone() == (1,)


@pytest.mark.parametrize(
    ("written", "canonical"),
    [
        ("mean(x), count(1), count(), count(x)", "AVG(x), COUNT(*), COUNT(*), COUNT(x)"),
        ("string_split(x, '-')[2]", "SPLIT_PART(x, '-', 2)"),
        ("x, y ORDER BY ALL DESC", "x, y ORDER BY 1 DESC, 2 DESC"),
    ],
)
def test_what_has_several_spellings_gets_one(written: str, canonical: str) -> None:
    assert parse(f"SELECT {written}").sql("duckdb") == f"SELECT {canonical}"


@pytest.mark.parametrize(
    ("sql", "cause"),
    [
        ("SELECT (", "not a query"),
        ("SELECT 1; SELECT 2", "not one query"),
        ("SELECT unheard_of(1)", "a part is not allowed"),
        ("SELECT lpad('a', 101, 'x')", "a part is not allowed"),
        ("SELECT id FROM orders FETCH FIRST 1 ROWS WITH TIES", "a part is not allowed"),
        ("SELECT CAST(1 AS BLOB)", "a type is not allowed"),
        ("SELECT extract(timezone FROM day) FROM orders", "a word is not allowed"),
        ("WITH RECURSIVE a AS (SELECT 1) SELECT 1", "recursion"),
        ("WITH Orders AS (SELECT 1) SELECT 1", "hides a table"),
        ("SELECT 1 FROM main.orders", "only tables"),
        ("SELECT 1 FROM orders WHERE EXISTS (SELECT 1 FROM secret)", "table is not there"),
        ("SELECT 1 FROM generate_series(1, 9, 1)", "a part is not allowed"),
    ],
)
def test_a_refusal_names_its_cause(sql: str, cause: str) -> None:
    with pytest.raises(DataError, match=cause):
        check(sql, TABLES)


def test_a_query_may_reach_the_limits_of_length_and_padding() -> None:
    sql = "SELECT LPAD(id, 100, 'x'), ISOYEAR(day) FROM orders"
    assert check(sql.ljust(MAX_SQL), TABLES) == sql

    with pytest.raises(DataError, match="too long"):
        check(sql.ljust(MAX_SQL + 1), TABLES)
