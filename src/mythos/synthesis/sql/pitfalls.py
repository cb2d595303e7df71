"""Find valid SQL that does not do what it seems to. It is reported only if the actual data is affected.

COUNT(*) … LEFT JOIN                 counts 1 for a customer without orders
COUNT(*) for "how many orders"       where an order has several rows
time BETWEEN … AND '2024-01-31'      ends at the midnight that begins that day
region <> 'SP'                       drops the rows without a region
SUM(population)                      counts twice where a row is 全国 or All
YEAR(day) = 2019                     counts 0 where the data begins later
ORDER BY overtime                    puts 8:00 above 45:30, where the column is text
status = 'paid'                      where an export writes it on an order's first line alone
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

from sqlglot import exp
from sqlglot.optimizer.scope import Scope

from mythos.errors import DataError
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import (
    COMPARISONS,
    Tables,
    aggregates,
    column_of,
    group_keys,
    inputs,
    origin,
    resolve,
    selected,
)
from mythos.synthesis.tables.columns import QUANTITIES, bare, spoken
from mythos.synthesis.terms import ROW_ID, Column, Finding, Table, Texts, literal, quote

_IDENTIFIER: Final = re.compile(r"(.+?) ?(?:id|no|number|code|番号|コード)\.?")
_COUNTED: Final = (
    r"(?:how many|number of) (?:different |distinct |unique )?{0}s\b(?!')|{0}(?:の?件?数(?!量)|は何[件人社])"
)
_WHOLE: Final = frozenset(("all", "overall", "world", "total", "全国", "総数", "全体", "全社", "全店"))
_WHO: Final = re.compile(r"(?i)who\b")
_WORTH: Final = re.compile(r"(?i)\b(?:total value|value of|worth|(?:stock|inventory) value)\b|金額|在庫額")
_AVERAGED: Final = r"(?:average|mean) {0} (?:value|size|total|amount)|平均{0}(?:金額|額|単価)"
_SHARE: Final = re.compile(r"\b(?:share|percent(?:age)?|ratio)\b|割合|構成比|比率")
_LINES: Final = re.compile(r"(?i)\b(?:rows?|lines?|line ?items?|items?)\b|行|明細")
_DURATION_OR_NUMBER: Final = r"[0-9]+(\.[0-9]+|(:[0-9][0-9]){1,2}| ?(時間|分|h|min).*)?"
_MAX_PROBED: Final = 80
"""The most columns in one probe query, which must stay within the size limit of `gate`."""


def ungrouped(select: exp.Select) -> exp.Select:
    """Make a query that counts the rows that a SELECT reads."""
    probe = select.select("COUNT(*)", append=False)
    for clause in ("group", "having", "qualify", "order", "limit", "offset"):
        probe.set(clause, None)
    probe.set("with_", select.root().copy().args.get("with_"))
    return probe


def in_any_group(cells: QuerySandbox, total: exp.Expr, condition: str, *, in_doubt: bool = True) -> bool:
    """Whether a condition holds for a group that an aggregate is computed over."""
    select = total.parent_select
    if select is None:
        return in_doubt
    window = total.parent if isinstance(total.parent, exp.Window) else None
    keys = group_keys(select) if window is None else window.args.get("partition_by") or ()
    probe = ungrouped(select).group_by(*(key.copy() for key in keys)).having(condition, dialect="duckdb")
    with suppress(DataError):
        return bool(cells.run(probe.sql(dialect="duckdb"), limit=1).rows)
    return in_doubt


class Pitfalls:
    """Finds pitfalls in one SELECT of a qualified query. Each check yields one sentence per finding."""

    def __init__(self, tables: Tables, cells: QuerySandbox, texts: Texts) -> None:
        self._tables = tables
        self._cells = cells
        self._texts = texts
        self._heads: dict[str, set[str]] = {}

    def of_counts(self, scope: Scope, source: Tables, grains: Sequence[str]) -> Iterator[str]:
        """Report `COUNT(*)` over an unmatched outer join. `grains` are the aliases that no join repeats."""
        joins: list[exp.Join] = scope.expression.args.get("joins") or []
        tested = {column.table for test in scope.find_all(exp.Is) for column in test.find_all(exp.Column)}
        outer = {join.alias_or_name for join in joins if join.side == "LEFT"} - tested
        if len(grains) != 1 or grains[0] not in outer or not scope.expression.args.get("group"):
            return
        for count in scope.find_all(exp.Count):
            plain = count.this.is_star and not isinstance(count.parent, exp.Window | exp.Filter)
            if plain and self._holds(count, f"COUNT({quote(grains[0])}.{ROW_ID}) = 0"):
                yield f"COUNT(*) gives 1 where {source[grains[0]].name} has no row: count a column of it."

    def of_question(
        self, scope: Scope, source: Tables, grains: Sequence[str], question: str
    ) -> Iterator[str]:
        """Results of another kind than the question asks for."""
        used = [column_of(one, self._tables) for one in scope.columns]
        numbers = list({one.name for one in used if one and one.type in {"integer", "decimal"}})
        adds_pieces = len(numbers) == 1 and bare(numbers[0]) in QUANTITIES and scope.find(exp.Sum)
        if adds_pieces and len(scope.selected_sources) == len(source) and _WORTH.search(question):
            yield Finding(
                f"The question asks for money, and {numbers[0]} counts pieces.",
                f"質問は金額についてですが、{numbers[0]} は数量です。",
            )
        outputs = [one for one in scope.expression.expressions if ROW_ID not in one.alias]
        types = {column.type for one in outputs for column in inputs(one, self._tables)}
        if _WHO.match(question) and types and types <= {"date", "timestamp"}:
            yield "The question asks who, and the query shows a date."
        totals = [one for one in scope.find_all(exp.Count, exp.Avg) if not isinstance(one.parent, exp.Window)]
        if len(totals) != 1 or scope.find(exp.Distinct, exp.Sum):
            return
        asked = _COUNTED if isinstance(totals[0], exp.Count) else _AVERAGED
        for alias in grains:
            for column in source[alias].columns:
                thing = _IDENTIFIER.fullmatch(spoken(column.name))
                cell = f"{quote(alias)}.{quote(column.name)}"
                named = thing and re.search(asked.format(re.escape(thing[1])), question.lower())
                if named and self._holds(totals[0], f"COUNT({cell}) > COUNT(DISTINCT {cell})"):
                    yield Finding(
                        f"{source[alias].name} has several rows for one {column.name}: take each once.",
                        f"{source[alias].name} には同じ {column.name} の行が複数あります。",
                    )

    def of_wholes(self, scope: Scope, source: Tables) -> Iterator[str]:
        """Report total rows, such as 全国, that would be added to their parts or ranked among them."""
        if not isinstance(select := scope.expression, exp.Select):
            return
        ranks = select.args.get("limit") is not None
        tests = [*scope.find_all(exp.Predicate), *(() if ranks else group_keys(select))]
        apart = {(one.table, one.name) for test in tests for one in test.find_all(exp.Column)}
        used = [(one.table, column_of(one, self._tables)) for one in scope.columns if one.table in source]
        numbers = {at: c.name for at, c in used if c and c.is_figure}
        if ranks or scope.find(exp.AggFunc):
            for alias, name in numbers.items():
                table = source[alias]
                total = f"SUM({quote(name)}) FILTER"
                marked = any(column.kind == "sums" for column in table.columns)  # `subtotals` looks at these
                if not marked:
                    for column in table.columns:
                        free = column.type == "text" and (alias, column.name.lower()) not in apart
                        if free and table.format != "parquet":
                            for text in self._texts(table, column):
                                if text.lower() not in _WHOLE:
                                    continue
                                whole = f"{quote(column.name)} = {literal(text)}"
                                equal = (
                                    f"ABS({total} (WHERE {whole}) / {total} (WHERE NOT {whole}) - 1) < 0.02"
                                )
                                probe = f"SELECT COUNT(*) FROM {quote(table.name)} HAVING {equal}"
                                if self._finds(probe):
                                    yield Finding(
                                        f"In {table.name}.{column.name}, '{text}' is the sum of the others.",
                                        f"{table.name}.{column.name} の「{text}」はほかの行の合計です。",
                                    )

    def are_shares(self, total: exp.Sum, table: Table, named: exp.Column, column: Column) -> bool:
        """Whether a sum adds shares of one whole: of the table, or of one value of another column."""
        if column.unit != "%" and not _SHARE.search(spoken(column.name)):
            return False
        name = quote(column.name)
        whole = f"SUM({quote(column.name)})"
        is_whole = f"{whole} BETWEEN 99 AND 101 OR {whole} BETWEEN 0.99 AND 1.01"  # shares are rounded
        rows = f"SELECT COUNT(*) FROM {quote(table.name)} WHERE {name} IS NOT NULL"
        if self._finds(f"{rows} HAVING {is_whole}"):
            return True
        groupings = [
            by for by in table.columns[:_MAX_PROBED] if by.kind or by.type not in {"integer", "decimal"}
        ]
        for by in groupings:
            each_is_whole = self._finds(f"{rows} GROUP BY {quote(by.name)} HAVING NOT ({is_whole})") is False
            mixes_groups = f"COUNT(DISTINCT {quote(named.table)}.{quote(by.name)}) > 1"
            if each_is_whole and not in_any_group(self._cells, total, mixes_groups):
                return True
        return False

    def of_lines(self, scope: Scope, source: Tables, question: str) -> Iterator[str]:
        """Report miscounts in exports that fill in some fields only on the first line of an order."""
        if not isinstance(select := scope.expression, exp.Select) or not aggregates(select):
            return
        tests = [*filter(None, [select.args.get("where")]), *group_keys(select)]
        for alias, table in source.items():
            key = table.columns[0].name
            heads = self._first_line_only(table)
            chosen = {c.name.lower() for test in tests for c in test.find_all(exp.Column) if c.table == alias}
            used = {c.name.lower() for c in scope.columns if c.table == alias}
            if heads & chosen and used - heads - {key.lower()}:
                names = ", ".join(c.name for c in table.columns if c.name.lower() in heads & chosen)
                yield Finding(
                    f"{names} is filled in only one row of each {key}: the other rows are not counted.",
                    f"{names} は {key} ごとに1行だけ記入されており、残りの行が集計から漏れます。",
                )
            elif heads and question and not used and not _LINES.search(question):
                yield Finding(
                    f"{table.name} has several rows for one {key}: take each once.",
                    f"{table.name} には同じ {key} の行が複数あります。",
                )

    def _first_line_only(self, table: Table) -> set[str]:
        """Find the columns, if there are several, that are filled once for each value of the first one."""
        if table.name not in self._heads:
            key, *others = (column.name for column in table.columns[:_MAX_PROBED])
            counts = "".join(f", COUNT({quote(name)}) AS c{at}" for at, name in enumerate(others))
            once = "".join(f", MIN(c{at}) = 1 AND MAX(c{at}) = 1" for at in range(len(others)))
            groups = f"SELECT COUNT(*) AS n{counts} FROM {quote(table.name)} GROUP BY {quote(key)}"
            heads: set[str] = set()
            if table.format in {"csv", "xlsx"} and table.primary_key != (key,):
                with suppress(DataError):
                    ((repeats, *filled),) = self._cells.run(f"SELECT MAX(n) > 1{once} FROM ({groups})").rows
                    heads = {
                        name.lower()
                        for name, it in zip(others, filled, strict=True)
                        if it == repeats == "true"
                    }
            self._heads[table.name] = heads if len(heads) > 1 else set()
        return self._heads[table.name]

    def of_filters(self, scope: Scope, source: Tables) -> Iterator[str]:
        """Report filters that drop blanks or the last day, and periods that match no row."""
        where = scope.expression.args.get("where")
        tests = (
            [] if where is None else where.this.flatten() if isinstance(where.this, exp.And) else [where.this]
        )
        by_column: dict[exp.Column, list[exp.Expr]] = defaultdict(list)
        for test in tests:
            columns = set(test.find_all(exp.Column))
            if len(columns) == 1 and not test.find(exp.Query):
                by_column[columns.pop()].append(test)
        for named, own in by_column.items():
            column = column_of(named, self._tables)
            if column is None or named.table not in source:
                continue
            table = source[named.table].name
            cell = named.sql("duckdb")
            rows = f"SELECT 1 FROM {quote(table)} AS {quote(named.table)} WHERE "
            if column.is_text and all(_excludes(test, named) for test in own):
                if self._finds(f"{rows}{cell} IS NULL"):
                    yield Finding(
                        f"Rows whose {table}.{column.name} is blank are left out too.",
                        f"{table}.{column.name} が空欄の行も除かれます。",
                    )
            elif column.type in {"date", "timestamp"} and any(test.find(exp.Literal) for test in own):
                for day in filter(None, (_last_day(test, named) for test in own if column.type != "date")):
                    if self._finds(f"{rows}{cell} > DATE '{day}' AND CAST({cell} AS DATE) = DATE '{day}'"):
                        yield Finding(
                            f"{table}.{column.name} has times of day: the last day is left out.",
                            f"{table}.{column.name} には時刻があるため、最終日が含まれません。",
                        )
                if self._finds(rows + exp.and_(*own).sql("duckdb")) is False:
                    yield Finding(
                        f"No row of {table} has its {column.name} in that period.",
                        f"{table} には {column.name} がその期間の行がありません。",
                    )

    def of_orders(self, scope: Scope) -> Iterator[str]:
        """Report durations and numbers that are stored as text, and so are ranked alphabetically."""
        for node in scope.find_all(exp.Ordered, exp.Min, exp.Max, exp.ArgMin, exp.ArgMax, *COMPARISONS):
            ranked = node.expression if isinstance(node, exp.ArgMin | exp.ArgMax) else node.this
            if isinstance(scope.expression, exp.Select) and isinstance(node, exp.Ordered):
                ranked = selected(ranked, scope.expression)

            place = resolve(origin(ranked), self._tables)
            if place is None or place[1].type != "text":
                continue

            table, column = place
            name = quote(column.name)
            are_numbers = f"BOOL_AND(REGEXP_FULL_MATCH({name}, '{_DURATION_OR_NUMBER}'))"
            widths = f"COUNT(DISTINCT LENGTH(REGEXP_EXTRACT({name}, '[0-9]+')))"
            if self._finds(f"SELECT COUNT(*) FROM {quote(table.name)} HAVING {are_numbers} AND {widths} > 1"):
                yield Finding(
                    f"{table.name}.{column.name} is text, so it is ranked alphabetically: 8 comes after 45.",
                    f"{table.name}.{column.name} は文字列のため、辞書順に比べられます（8 は 45 より後）。",
                )

    def _holds(self, total: exp.Expr, condition: str) -> bool:
        return in_any_group(self._cells, total, condition, in_doubt=False)

    def _finds(self, sql: str) -> bool | None:
        with suppress(DataError):
            return bool(self._cells.run(f"{sql} LIMIT 1").rows)
        return None


def _excludes(test: exp.Expr, column: exp.Column) -> bool:
    """Whether a condition is `<>`, `NOT IN` or `NOT LIKE` of the column itself with some text."""
    denied = isinstance(test, exp.NEQ | exp.Not) or bool(test.args.get("negate"))
    test = test.this if isinstance(test, exp.Not) else test
    return denied and test.this == column and any(text.name for text in test.find_all(exp.Literal))


def _last_day(test: exp.Expr, column: exp.Column) -> str | None:
    """Return the date, if it has no time of day, that a condition uses as its inclusive upper bound."""
    if not isinstance(test, exp.EQ | exp.LTE | exp.Between) or test.this != column:
        return None
    end: exp.Expr = test.args.get("high") or test.expression
    text = end.this if isinstance(end, exp.Cast) else end
    return text.name if text.is_string and re.fullmatch(r"\d{4}-\d\d-\d\d", text.name) else None
