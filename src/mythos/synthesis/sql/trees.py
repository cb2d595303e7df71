"""Look things up in a parsed query: its sources, its group keys, and where its columns come from."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from sqlglot import exp

from mythos.synthesis.terms import Column, Table

Tables = Mapping[str, Table]
"""The catalogue's tables by lower-case name."""
COMPARISONS: Final = (exp.GT, exp.GTE, exp.LT, exp.LTE, exp.Between)


def sources(select: exp.Expr) -> list[exp.Expr]:
    """The tables and subqueries of the FROM and JOIN clauses."""
    clauses = [select.args.get("from_"), *(select.args.get("joins") or ())]
    return [clause.this for clause in clauses if clause is not None]


def _candidates(node: exp.Expr) -> list[exp.Expr]:
    """The sources that a column reference may belong to."""
    if not isinstance(node, exp.Column) or node.parent_select is None:
        return []
    return [
        one for one in sources(node.parent_select) if node.table.lower() in {"", one.alias_or_name.lower()}
    ]


def resolve(node: exp.Expr, tables: Tables) -> tuple[Table, Column] | None:
    """The catalogue table and column that an expression refers to, if it is a plain reference."""
    for source in _candidates(node):
        if isinstance(source, exp.Table) and (table := tables.get(source.name.lower())):
            for column in table.columns:
                if column.name.lower() == node.name.lower():
                    return table, column
    return None


def column_of(node: exp.Expr, tables: Tables) -> Column | None:
    """The catalogue column that an expression refers to."""
    place = resolve(node, tables)
    return None if place is None else place[1]


def definition(source: exp.Expr) -> exp.Query | None:
    """The query behind a source that is a subquery or an earlier step."""
    if isinstance(source, exp.Subquery):
        return source.this if isinstance(source.this, exp.Query) else None
    steps = (cte for cte in source.root().find_all(exp.CTE) if cte is not source.find_ancestor(exp.CTE))
    return next((cte.this for cte in steps if cte.alias.lower() == source.name.lower()), None)


def defined(node: exp.Expr) -> exp.Expr | None:
    """Find the output of a subquery or an earlier step that a column names."""
    queries = filter(None, map(definition, _candidates(node)))
    outputs = (output for query in queries for output in query.selects)
    return next((output for output in outputs if output.alias_or_name.lower() == node.name.lower()), None)


def origin(node: exp.Expr) -> exp.Expr:
    """Follow a column through subqueries and earlier steps to the expression that computes it."""
    earlier = _one_step_back(node)
    return node if earlier is None else origin(earlier)


def _one_step_back(node: exp.Expr) -> exp.Expr | None:
    if (output := defined(node)) is not None:
        return output.unalias()
    for query in filter(None, map(definition, _candidates(node))):
        if isinstance(query, exp.Select) and query.is_star and len(_candidates(node)) == 1:
            passed_on = exp.column(node.name)
            passed_on.parent = query
            return passed_on
    return None


def origins(node: exp.Expr) -> list[exp.Expr]:
    """Like `origin`, but list an expression for each part of every union that the column passes."""
    expressions: list[exp.Expr] = []
    for part in _counterparts(node):
        earlier = _one_step_back(part)
        expressions += [part] if earlier is None else origins(earlier)
    return expressions


def _counterparts(output: exp.Expr) -> list[exp.Expr]:
    """List the outputs that stand in this one's place in all parts of its union; only itself if in none."""
    select = output.parent_select
    whole: exp.Expr | None = select
    while whole is not None and isinstance(whole.parent, exp.Union | exp.Subquery):
        whole = whole.parent
    whole = whole and whole.unnest()
    if select is None or not isinstance(whole, exp.Union):
        return [output]

    at = next((at for at, own in enumerate(select.selects) if own.unalias() is output), None)
    nodes = whole.dfs(lambda node: not isinstance(node, exp.Union | exp.Subquery))
    parts = [node for node in nodes if isinstance(node, exp.Select)]
    if at is None or any(at >= len(part.selects) for part in parts):
        return [output]
    return [part.selects[at].unalias() for part in parts]


def source_of(node: exp.Expr, tables: Tables) -> tuple[Table, Column] | None:
    """Like `resolve`, but also through the steps that pass a column on, if all its values come from there."""
    if place := resolve(node, tables):
        return place
    if not isinstance(node, exp.Column) or (earlier := _one_step_back(node)) is None:
        return None
    first, *others = origins(earlier)
    return None if others else resolve(first, tables)


def selected(key: exp.Expr, select: exp.Select) -> exp.Expr:
    """The expression that an ordinal or an alias in GROUP BY or ORDER BY stands for."""
    if isinstance(key, exp.Literal) and key.is_int and 0 < int(key.name) <= len(select.selects):
        return select.selects[int(key.name) - 1].unalias()
    aliases = {output.alias.lower(): output.unalias() for output in select.selects if output.alias}
    return aliases.get(key.name.lower(), key) if isinstance(key, exp.Column) and not key.table else key


def group_keys(select: exp.Select) -> list[exp.Expr]:
    """The expressions that a query groups by."""
    group = select.args.get("group")
    if group is None:
        return []
    if group.args.get("all"):
        return [output.unalias() for output in select.selects if not aggregates(output)]
    keys = [selected(key, select) for key in group.expressions]
    sets = [key for key in keys if isinstance(key, exp.GroupingSets | exp.Cube | exp.Rollup)]
    return [key for key in keys if key not in sets] + list(
        dict.fromkeys(c for one in sets for c in one.find_all(exp.Column))
    )


def aggregates(node: exp.Expr) -> bool:
    """Whether an expression makes one value of many rows; a window function does not."""
    return any(call.find_ancestor(exp.Window, exp.Subquery) is None for call in node.find_all(exp.AggFunc))


def folds(tree: exp.Expr) -> list[exp.Expr]:
    """Find the calls that add, count or rank rows. `MAX(CASE …)` is excluded, as it only looks up a cell."""
    calls = (*tree.find_all(exp.AggFunc), *(window.this for window in tree.find_all(exp.Window)))
    return [call for call in calls if not _picks_cell(call)]


def _picks_cell(call: exp.Expr) -> bool:
    if not isinstance(call, exp.Max | exp.Min):
        return False
    return bool(call.find(exp.Case)) or isinstance(call.parent, exp.Filter)


def looks_up(tree: exp.Expr) -> bool:
    """Tell whether a query only looks up named rows, so that no other row affects its result."""
    return not folds(tree) and tree.find(exp.Limit, *COMPARISONS) is None


def operands(node: exp.Expr) -> Iterator[exp.Expr]:
    """The parts of an expression that flow into its value, without conditions and subqueries."""
    skipped = (exp.Predicate, exp.Where, exp.Query, exp.WindowSpec, exp.Interval, exp.DataType)
    is_condition = isinstance(node.parent, exp.If | exp.Case) and node.arg_key == "this"
    if not isinstance(node, skipped) and not is_condition:
        yield node
        for child in node.iter_expressions():
            yield from operands(child)


def inputs(node: exp.Expr, tables: Tables) -> Iterator[Column]:
    """The catalogue columns that a value is computed from, also through subqueries."""
    for part in operands(node):
        if isinstance(part.parent, exp.Ordered) and part is not node and part.find_ancestor(exp.Window):
            continue
        if column := column_of(part, tables):
            yield column
        elif origin(part) is not part:
            yield from inputs(origin(part), tables)


def is_mixed(output: exp.Expr) -> bool:
    """Whether an output column of a UNION is made of other columns in its other parts."""
    names = {
        frozenset(node.name.lower() for node in operands(part) if isinstance(node, exp.Column))
        for part in _counterparts(output)
    }
    return len(names) > 1


def is_hundred(node: exp.Expr) -> bool:
    """Whether this is the literal 100, which turns a share into a percentage."""
    return isinstance(node, exp.Literal) and node.is_number and float(node.name) == 100


def text_filters(tree: exp.Expr, tables: Tables) -> Iterator[tuple[Table, Column, list[exp.Literal]]]:
    """Each comparison of a text column with string literals."""
    for test in tree.find_all(exp.EQ, exp.NEQ, exp.In, exp.Like, exp.ILike):
        texts: list[exp.Literal] = [
            one for one in test.iter_expressions() if isinstance(one, exp.Literal) and one.is_string
        ]
        subject = test.this.this if isinstance(test.this, exp.Lower | exp.Upper | exp.Trim) else test.this
        if texts and (place := source_of(subject, tables)) and place[1].is_text:
            yield place[0], place[1], texts


def excludes(text: exp.Literal) -> bool:
    """Tell whether a literal is an operand of `<>`, `NOT IN` or `NOT LIKE`."""
    test = text.parent or text
    return isinstance(test, exp.NEQ) or isinstance(test.parent, exp.Not) or bool(test.args.get("negate"))


def is_join(test: exp.Expr) -> bool:
    """Whether a condition equates two columns."""
    return isinstance(test, exp.EQ) and all(isinstance(side, exp.Column) for side in test.iter_expressions())
