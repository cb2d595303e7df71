"""Reads rows from PostgreSQL, and drafts catalogue entries from the server's types, keys and comments.

The catalogue holds no secret: the server's address and the role are in `pg_service.conf`.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from itertools import groupby
from typing import Any, Final, Protocol
from zoneinfo import available_timezones

from mythos._base.extras import install_command
from mythos.errors import DataError
from mythos.synthesis.layout.sheets import cell_text
from mythos.synthesis.tables.row_ownership import Belonging, Reference
from mythos.synthesis.tables.sources import MAX_TEXT_BYTES, RawColumns
from mythos.synthesis.terms import ROW_ID, Catalog, Column, ColumnType, Entry, ForeignKey, Table, View, Words
from mythos.synthesis.values import fold

STATEMENT_SECONDS: Final = 60
"""The longest that a database may take for one statement, and for each fetch of rows."""
MAX_TENANTS: Final = 100_000
MAX_VALUES: Final = 5_000
"""The most distinct texts of a column that the server is asked to list."""
_MAX_VALUE_LENGTH: Final = 120
_FLOATS: Final = (700, 701)
"""The type OIDs of `float4` and `float8`, which PostgreSQL may write with an exponent."""
_TYPES: Final[dict[str, ColumnType]] = {
    "int2": "integer", "int4": "integer", "int8": "integer", "numeric": "decimal", "float4": "decimal",
    "float8": "decimal", "date": "date", "timestamp": "timestamp", "timestamptz": "timestamp", "text": "text",
    "varchar": "text", "bpchar": "text", "citext": "text", "name": "text", "time": "text", "bool": "code",
    "uuid": "code", "inet": "code",
}  # fmt: skip
_MAY_WRITE: Final = (
    "has_table_privilege({0}, 'DELETE, TRUNCATE') OR has_any_column_privilege({0}, 'INSERT, UPDATE')"
)
_COLUMNS: Final = f"""
SELECT c.relname, obj_description(c.oid, 'pg_class'), {_MAY_WRITE.format("c.oid")},
       a.attname, base.typname, col_description(c.oid, a.attnum),
       ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = base.oid ORDER BY enumsortorder)
FROM pg_class c
JOIN pg_namespace n ON n.oid = c.relnamespace
JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
JOIN pg_type t ON t.oid = a.atttypid
JOIN pg_type base ON base.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
WHERE n.nspname = %s AND c.relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT c.relispartition
  AND has_column_privilege(c.oid, a.attnum, 'SELECT')
ORDER BY c.relname, a.attnum"""
_KEYS: Final = """
SELECT c.relname, own.attname, parent.relname, theirs.attname
FROM pg_constraint k
JOIN pg_class c ON c.oid = k.conrelid
JOIN pg_namespace n ON n.oid = c.relnamespace
CROSS JOIN unnest(k.conkey, k.confkey) WITH ORDINALITY AS pair(own, theirs, place)
JOIN pg_attribute own ON (own.attrelid, own.attnum) = (c.oid, pair.own)
LEFT JOIN pg_class parent ON parent.oid = k.confrelid AND parent.relnamespace = n.oid
LEFT JOIN pg_attribute theirs ON (theirs.attrelid, theirs.attnum) = (parent.oid, pair.theirs)
WHERE n.nspname = %s AND (k.contype = 'p' OR (k.contype = 'f' AND parent.oid IS NOT NULL))
ORDER BY k.conname, pair.place"""
"""Each column of a key: its table and name, and of a foreign key the table and column that it refers to."""


class Database(Protocol):
    """One person's access to a catalogue's tables in databases. Each call may raise `DataError`."""

    def rows(self, table: str) -> list[list[str | None]]:
        """Fetch the columns of the tenant's rows of a table."""
        ...

    def foreign_keys(self, table: str, children: Sequence[str]) -> list[list[str | None]]:
        """Fetch the keys of other tenants' rows to which these tables may refer. Other columns are blank."""
        ...

    def values(self, table: str, column: str) -> list[str] | None:
        """List the person's short texts of a column, if `can_list_values`; None if they are too many."""
        ...

    def close(self) -> None:
        """End all transactions."""
        ...


def fetch(
    database: Database, belonging: Belonging, names: Iterable[str], known: Mapping[str, RawColumns]
) -> dict[str, RawColumns]:
    """Fetch what a capture of these tables needs from a database. No `known` rows are fetched again.

    Raises:
        DataError: a server does not answer, or a table cannot be read from it.
    """
    needed = {table.name: table for name in names for table in belonging.needed_for(name)}
    references = [reference for table in needed.values() for reference in belonging.references(table)]

    fetched: dict[str, RawColumns] = {}
    for name, table in needed.items():
        if table.format != "postgresql":
            continue

        columns = known[name].columns if name in known else database.rows(name)
        children = [reference.child.name for reference in references if reference.parent.name == name]
        foreign = database.foreign_keys(name, children) if children and table.tenant_column else None
        fetched[name] = RawColumns(columns, foreign, frozenset(needed))
    return fetched


class Snapshot:
    """Reads tables named `postgresql:SERVICE/SCHEMA.TABLE`, in one transaction for each libpq service.

    The service's role must be unable to write. Cells are the text that PostgreSQL writes for them, and rows
    come in the order of the primary key. Of another tenant's row, at most a key leaves the server.
    """

    def __init__(self, view: View) -> None:
        self._tables = {table.name: table for table in view.catalog.tables}
        self._belonging = Belonging(view.catalog, view.person)
        self._person = view.person
        self._zone = view.catalog.time_zone or "UTC"
        self._connections: dict[str, Any] = {}
        self._own_rows: dict[str, Any] = {}

    def rows(self, table: str) -> list[list[str | None]]:
        """Fetch the columns of the tenant's rows of a table.

        Raises:
            DataError: the role could write, the table is missing or too large, or the server does not answer.
        """
        whole = self._tables[table]
        with self._reading(whole) as connection:
            return _columns_of(connection, whole, whole.columns, self._own_rows[table])

    def foreign_keys(self, table: str, children: Sequence[str]) -> list[list[str | None]]:
        """Fetch the keys of other tenants' rows to which these tables may refer. Other columns are blank."""
        parent = self._tables[table]
        references = [
            reference
            for child in children
            for reference in self._belonging.references(self._tables[child])
            if reference.parent is parent
        ]
        names = {column.name for reference in references for _, column in reference.columns}
        keys = [column for column in parent.columns if column.name in names]

        with self._reading(parent) as connection:
            from psycopg import sql

            is_referred_to = sql.SQL(" OR ").join(map(self._may_refer, references))
            condition = sql.SQL("({}) IS NOT TRUE AND ({})").format(self._own_rows[table], is_referred_to)
            cells = _columns_of(connection, parent, keys, condition)

        by_name = {column.name: texts for column, texts in zip(keys, cells, strict=True)}
        blank: list[str | None] = [None] * len(cells[0])
        return [by_name.get(column.name, blank) for column in parent.columns]

    def _may_refer(self, reference: Reference) -> Any:
        """Write a condition on the parent's rows. A child that names its tenant narrows it to a few."""
        from psycopg import sql

        child = reference.child
        is_beside = child.format == "postgresql" and _place(child)[0] == _place(reference.parent)[0]
        if not is_beside or not reference.is_within_tenant:
            return sql.SQL("true")

        own_column, parent_column = reference.columns[0]
        with self._reading(child):
            return sql.SQL("{}::text IN (SELECT {}::text FROM {} WHERE {})").format(
                sql.Identifier(parent_column.name),
                sql.Identifier(own_column.name),
                _relation(child),
                self._own_rows[child.name],
            )

    def values(self, table: str, column: str) -> list[str] | None:
        """List the person's short texts of a column, if `can_list_values`; None if they are too many."""
        whole = self._tables[table]
        with self._reading(whole) as connection:
            from psycopg import sql

            texts = sql.SQL(
                "SELECT DISTINCT {cell}::text FROM {table} "
                "WHERE {visible} AND length({cell}::text) <= {length} LIMIT {count}"
            ).format(
                cell=sql.Identifier(whole.column(column).name),
                table=_relation(whole),
                visible=self._is_surely_visible(whole),
                length=_MAX_VALUE_LENGTH,
                count=MAX_VALUES + 1,
            )
            query = sql.SQL("SELECT array_agg(text) FROM ({}) AS texts (text) HAVING count(*) <= {}")
            row = connection.execute(query.format(texts, MAX_VALUES)).fetchone()
        return None if row is None else row[0] or []

    def _is_surely_visible(self, table: Table) -> Any:
        """Write a condition that no hidden row meets. It also drops rows whose parent is missing."""
        from psycopg import sql

        with self._reading(table) as connection:
            conditions = [
                _is_among(connection, table, column, self._person.limits[name])
                for name, column in table.limit_columns.items()
                if name in self._person.limits
            ]

        for reference in self._belonging.references(table):
            is_visible = self._is_surely_visible(reference.parent)
            among = self._own_rows[reference.parent.name] if reference.is_within_tenant else sql.SQL("true")
            conditions.append(
                sql.SQL(
                    "({own} IS NULL OR {own} IN (SELECT {key} FROM {parent} WHERE {among} "
                    "GROUP BY 1 HAVING bool_and(({is_visible}) IS TRUE)))"
                ).format(
                    own=_key(own for own, _ in reference.columns),
                    key=_key(key for _, key in reference.columns),
                    parent=_relation(reference.parent),
                    among=among,
                    is_visible=is_visible,
                )
            )
        return sql.SQL(" AND ").join([self._own_rows[table.name], *conditions])

    def close(self) -> None:
        """End all transactions."""
        for connection in self._connections.values():
            connection.close()

    @contextmanager
    def _reading(self, table: Table) -> Generator[Any]:
        """Give the connection to a table's service, after checking the table and finding its tenant."""
        service = _place(table)[0]
        with _translating_errors(service, table.file):
            if service not in self._connections:
                self._connections[service] = _connect(service)
                self._connections[service].execute("SELECT set_config('TimeZone', %s, true)", [self._zone])

            connection = self._connections[service]
            if table.name not in self._own_rows:
                _require_read_only(connection, table)
                self._own_rows[table.name] = self._of_tenant(connection, table)
            yield connection

    def _of_tenant(self, connection: Any, table: Table) -> Any:
        from psycopg import sql

        if table.tenant_column is None:
            return sql.SQL("true")
        return _is_among(connection, table, table.tenant_column, [self._person.tenant])


def can_list_values(belonging: Belonging, name: str) -> bool:
    """Whether a server can tell a table's visible rows: it has all ancestors, and they form no cycle."""
    tables = belonging.needed_for(name)
    if any(table.format != "postgresql" or table.duplicates for table in tables):
        return False

    is_cyclic = any(table in belonging.ancestors(table.name) for table in tables)
    return not is_cyclic and len({_place(table)[0] for table in tables}) == 1


def _key(columns: Iterable[Column]) -> Any:
    from psycopg import sql

    parts = (sql.SQL("{}::text").format(sql.Identifier(column.name)) for column in columns)
    return sql.SQL("({})").format(sql.SQL(" || chr(31) || ").join(parts))


def _place(table: Table) -> tuple[str, str, str]:
    """Split a table's address into its service, its schema and its name."""
    service, _, place = table.file.removeprefix("postgresql:").partition("/")
    schema, _, name = place.rpartition(".")
    if not service or not name:
        raise DataError(f"{table.file} names no table", expected="postgresql:SERVICE/SCHEMA.TABLE")
    return service, schema or "public", name


def _relation(table: Table) -> Any:
    from psycopg import sql

    return sql.Identifier(*_place(table)[1:])


def _connect(service: str) -> Any:
    """Begin a transaction in which every statement sees the same moment."""
    import psycopg

    connection = psycopg.connect(service=service, connect_timeout=10, client_encoding="UTF8")
    connection.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY")
    connection.execute("SET LOCAL DateStyle = 'ISO'")
    connection.execute("SELECT set_config('statement_timeout', %s, true)", [f"{STATEMENT_SECONDS}s"])
    return connection


@contextmanager
def _translating_errors(service: str, what: str) -> Generator[None]:
    """Turn an error of the server or its driver into one that says that `what` cannot be read."""
    try:
        import psycopg
    except ImportError as error:
        raise DataError("PostgreSQL needs an extra", advice=f"Run: {install_command('postgres')}") from error
    try:
        yield
    except (psycopg.Error, UnicodeError) as error:
        # Quote the server's message only if it cannot contain a cell, which may be another tenant's.
        state = getattr(error, "sqlstate", None) or ""
        detail = str(error).strip().partition("\n")[0][:200]
        if isinstance(error, psycopg.errors.QueryCanceled):
            advice = f"It took over {STATEMENT_SECONDS} s: name a smaller view, or export it to Parquet."
        elif isinstance(error, psycopg.OperationalError):
            advice = f"Check that pg_service.conf describes [{service}] and that its server runs."
        elif state[:2] in {"42", "3F"}:
            advice = "Correct `file` and `columns` in the catalogue, or grant SELECT on it to the role."
        else:
            detail = f"SQLSTATE {state}"
            advice = "Read the table with psql as the same role."
        raise DataError(f"{what} cannot be read", found=detail, advice=advice) from error


def _require_read_only(connection: Any, table: Table) -> None:
    relation = _relation(table).as_string(connection)
    if connection.execute(f"SELECT {_MAY_WRITE.format('%(it)s')}", {"it": relation}).fetchone() != (False,):
        raise DataError(
            f"the role of {table.file} may write to it", expected="a role with SELECT alone",
            advice="Make one: CREATE ROLE reader LOGIN; GRANT SELECT ON … TO reader;",
        )  # fmt: skip


def _is_among(connection: Any, table: Table, column: str, allowed: Sequence[str | None]) -> Any:
    """Write the condition that a column holds one of these values, however the table spells them."""
    from psycopg import sql

    cell = sql.SQL("{}::text").format(sql.Identifier(column))
    query = sql.SQL("SELECT DISTINCT {} FROM {} LIMIT {}").format(cell, _relation(table), MAX_TENANTS)
    spellings = connection.execute(query).fetchall()
    if len(spellings) == MAX_TENANTS:
        raise DataError(f"{table.file}: {column} names no tenants or limits", found="too many values")

    own = [text for (text,) in spellings if text is not None and fold(text) in allowed]
    return sql.SQL("{} = ANY({}::text[])").format(cell, own)


def _columns_of(
    connection: Any, table: Table, wanted: Sequence[Column], condition: Any
) -> list[list[str | None]]:
    """Fetch some columns of the rows that meet a condition, with a server-side cursor."""
    from psycopg import sql

    relation = _relation(table)
    names = [sql.Identifier(column.name) for column in wanted]
    header = connection.execute(
        sql.SQL("SELECT {} FROM {} LIMIT 0").format(sql.SQL(", ").join(names), relation)
    )
    floats = {i for i, column in enumerate(header.description) if column.type_code in _FLOATS}

    order = sql.SQL(", ").join(sql.Identifier(*_place(table)[1:], key) for key in table.primary_key)
    cells = sql.SQL(", ").join(sql.SQL("{}::text").format(name) for name in names)
    query = sql.SQL("SELECT {} FROM {} WHERE {}{}{}").format(
        cells, relation, condition, sql.SQL(" ORDER BY " if table.primary_key else ""), order
    )

    columns: list[list[str | None]] = [[] for _ in names]
    size = 0
    with connection.cursor(name="rows") as cursor:
        cursor.itersize = 10_000
        for row in cursor.execute(query):
            size += sum(1 if cell is None else len(cell) + 1 for cell in row)
            if size > MAX_TEXT_BYTES:
                raise DataError(
                    f"{table.file} is too large to be read by cells", advice="Export it to Parquet.",
                    expected=f"at most {MAX_TEXT_BYTES} characters",
                )  # fmt: skip
            for i, cell in enumerate(row):
                columns[i].append(
                    cell_text(float(cell)) if i in floats and cell is not None else cell_text(cell)
                )
    return columns


def with_schema(catalog: Catalog, address: str) -> Catalog:
    """Add the readable tables of `SERVICE[/SCHEMA]` and the server's time zone to a draft. No row is read.

    Raises:
        DataError: the server does not answer, or has no table for this role.
    """
    service, _, schema = address.partition("/")
    schema = schema or "public"
    with _translating_errors(service, f"postgresql:{address}"), closing(_connect(service)) as connection:
        columns, keys = (connection.execute(query, [schema]).fetchall() for query in (_COLUMNS, _KEYS))
        (zone,) = connection.execute("SHOW TimeZone").fetchone()
    tables: dict[str, Table] = {}
    account: list[Entry] = []
    taken = {table.name.lower() for table in catalog.tables}
    for (name, comment, may_write), rows in groupby(columns, key=lambda row: row[:3]):
        file = f"postgresql:{service}/{schema}.{name}"
        own = _columns([row[3:] for row in rows], {key[1] for key in keys if key[0] == name}, file, account)
        if may_write or name.lower() in taken or "." in name:
            why = "the role may write to it; use one with SELECT alone" if may_write else "name a view of it"
            account.append(Entry(file, "left out", text=why))
        elif own:
            taken.add(name.lower())
            account.append(Entry(file, "rows", table=name))
            tables[name] = Table(name, file, "postgresql", own, description=_words(comment))
    if not tables:
        raise DataError(
            f"postgresql:{address} has no table that can be read", expected="a role with SELECT alone",
            found="; ".join(f"{left.file}: {left.text}" for left in account)[:300],
            advice="Grant SELECT, or name the schema.",
        )  # fmt: skip
    return replace(
        catalog,
        tables=(*catalog.tables, *(_with_keys(table, tables, keys) for table in tables.values())),
        account=(*catalog.account, *account),
        time_zone=zone if zone in available_timezones() else "UTC",
    )


def _columns(rows: Sequence[Any], keys: set[str], file: str, account: list[Entry]) -> tuple[Column, ...]:
    """Make a table's columns. Those with an unsupported type or a clashing name are noted in `account`."""
    columns: dict[str, Column] = {}
    for name, kind, comment, labels in rows:
        ours = _TYPES.get(kind)
        if labels or (name in keys and ours == "integer"):
            ours = "code"
        if ours is None or name.lower() in {*columns, ROW_ID}:
            why = f"column {name} of type {kind}; a view can cast or rename it"
            account.append(Entry(file, "left out", text=why))
        else:
            values = {fold(label): Words(label, label) for label in labels}
            columns[name.lower()] = Column(name, ours, values=values, description=_words(comment))
    return tuple(columns.values())


def _with_keys(table: Table, tables: dict[str, Table], keys: Sequence[Any]) -> Table:
    """Give a table those of its keys whose columns are all in the draft."""
    there = {(other.name, column.name) for other in tables.values() for column in other.columns}
    own = [key for key in keys if key[0] == table.name]
    primary = tuple(column for _, column, parent, _ in own if parent is None)
    foreign = (ForeignKey(*key[1:]) for key in own if key[:2] in there and key[2:] in there)
    is_whole = all((table.name, column) in there for column in primary)
    return replace(table, primary_key=primary if is_whole else (), foreign_keys=tuple(dict.fromkeys(foreign)))


def _words(comment: str | None) -> Words:
    return Words(fold(comment or ""), fold(comment or ""))
