"""Find text filters that select other rows than intended, which a model that sees no cells cannot know.

SUM(n) … WHERE state ILIKE '%Kansas%'          adds Arkansas
MAX(CASE WHEN label = 'Own funds' THEN n END)  where one part of the sheet has amounts and one has shares
SELECT label, n … WHERE label = '2021'         shows two numbers without telling them apart
COUNT(*) … WHERE label = 'Imports' AND n > 5   is 0 if that row is only a heading
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from sqlglot import exp
from sqlglot.optimizer.scope import Scope

from mythos.errors import DataError
from mythos.synthesis.sql.pitfalls import in_any_group, ungrouped
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import Tables, excludes, folds, group_keys, inputs, text_filters
from mythos.synthesis.terms import Column, Finding, Table, literal, quote

_FEW: Final = 4
"""More matching rows or labels than this are taken to be intended."""
_EXTREME: Final = re.compile(r"(?i)est\b|\b(?:max|min|most|least|peak|top|range)|最|一番|ピーク")
_SAME: Final = r"(?i){}(?:s|[都道府県市区町村])?[ .*]*"
"""Matches a name with a plural ending, a place suffix such as 県, or trailing marks."""


def ambiguous_labels(cells: QuerySandbox, scope: Scope, source: Tables, question: str) -> Iterator[str]:
    """Report each ambiguous label in one SELECT."""
    if not isinstance(select := scope.expression, exp.Select):
        return
    tables = {table.name.lower(): table for table in source.values()}
    labels = [
        (table, column, text)
        for table, column, texts in text_filters(select, tables)
        for text in texts
        if text.parent_select is select and not excludes(text)
    ]
    uses_figures = any(used.is_figure for node in scope.columns for used in inputs(node, tables))
    with suppress(DataError):
        for table, column, text in labels:
            name = text.meta.get("placeholder", text.name)
            place = f"{table.name}.{column.name}"
            if _adds_namesakes(cells, select, text):
                yield Finding(
                    f"'{name}' matches that name, and other cells of {place} that are counted with it.",
                    f"「{name}」はその名前のほかに {place} の別の値にも一致し、一緒に集計されています。",
                )
            if uses_figures and table.is_laid_out and _is_heading(cells, table, column, text):
                yield Finding(
                    f"'{name}' matches only rows without any figure: perhaps a heading of other rows.",
                    f"「{name}」に一致するのは数値のない行だけです。ほかの行の見出しかもしれません。",
                )
        in_sheet = labels and all(table.is_laid_out for table in source.values())
        if in_sheet and not _EXTREME.search(question) and _confuses_rows(cells, select, tables):
            yield Finding(
                "Several rows with different figures have this label, and nothing says which is meant.",
                "同じ見出しで数値の異なる行が複数あり、どの行か区別できません。",
            )


def _is_heading(cells: QuerySandbox, table: Table, column: Column, text: exp.Literal) -> bool:
    figures = " + ".join(f"COUNT({quote(other.name)})" for other in table.columns[:80] if other.is_figure)
    if not figures or text.find_ancestor(exp.Or, exp.In):
        return False
    rows = f"{quote(table.name)} WHERE {quote(column.name)} ILIKE {literal(text.name)}"
    return bool(cells.run(f"SELECT COUNT(*) FROM {rows} HAVING COUNT(*) > 0 AND {figures} = 0").rows)


def _adds_namesakes(cells: QuerySandbox, select: exp.Select, text: exp.Literal) -> bool:
    test = text.parent
    name = text.name.strip("%")
    if not isinstance(test, exp.Like | exp.ILike) or "%" in name or test.this in group_keys(select):
        return False
    if not any(total.parent_select is select for total in folds(select)):
        return False
    matches = ungrouped(select).select(test.this.copy(), append=False).where(test.copy()).distinct()
    found = [str(cell) for (cell,) in cells.run(matches.sql(dialect="duckdb"), limit=_FEW + 1).rows]
    # `Toronto East` belongs to Toronto, but `West Virginia` is not Virginia, nor `東京都` 京都.
    others = [cell for cell in found if not re.match(rf"(?i){re.escape(name)}s?(?![a-z])", cell)]
    is_named = any(re.fullmatch(_SAME.format(re.escape(name)), cell) for cell in found)
    return is_named and bool(others) and len(found) <= _FEW


def _confuses_rows(cells: QuerySandbox, select: exp.Select, tables: Tables) -> bool:
    def is_figure(node: exp.Expr) -> bool:
        return any(column.is_figure for column in inputs(node, tables))

    calls = [call for call in select.find_all(exp.AggFunc) if call.parent_select is select]
    for call in calls:
        if isinstance(call, exp.Max | exp.Min) and call.find(exp.Case) and is_figure(call.this):
            differ = f"COUNT(DISTINCT {call.this.sql(dialect='duckdb')}) > 1"
            if in_any_group(cells, call, differ, in_doubt=False):
                return True
    shown = [output.unalias() for output in select.selects]
    if calls or select.args.get("order") or select.find(exp.Window) or not any(map(is_figure, shown)):
        return False
    named = [exp.alias_(output.copy(), f"c{at}") for at, output in enumerate(shown)]
    probe = ungrouped(select).select(*named, append=False).distinct()
    rows = cells.run(probe.sql(dialect="duckdb"), limit=_FEW + 1).rows
    is_cut = select.args.get("limit") is not None

    def labels_of(row: tuple[object, ...]) -> tuple[object, ...]:
        return tuple(
            cell for cell, output in zip(row, shown, strict=True) if not is_cut and not is_figure(output)
        )

    distinct_labels = {labels_of(row) for row in rows}
    return len(distinct_labels) < len(rows) <= _FEW
