"""Find amounts of different currencies, units or scales that a query would add."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import product

from sqlglot import exp
from sqlglot.optimizer.scope import Scope

from mythos.synthesis.scales import are_alike, may_measure_alike
from mythos.synthesis.sql.pitfalls import in_any_group
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import (
    COMPARISONS,
    Tables,
    column_of,
    defined,
    group_keys,
    operands,
    origin,
    resolve,
)
from mythos.synthesis.terms import Column, Finding, quote


def mixed_units(
    cells: QuerySandbox, scope: Scope, source: Tables, tables: Tables
) -> Iterator[tuple[str, bool]]:
    """Report each mix of units, and whether it is certain. A product may be a deliberate conversion."""

    def described(node: exp.Expr) -> Column | None:
        table = source.get(node.table) if isinstance(node, exp.Column) else None
        return (
            next((c for c in table.columns if c.name.lower() == node.name.lower()), None) if table else None
        )

    for total in scope.find_all(exp.Sum, exp.Avg):
        for named in operands(total.this):
            if isinstance(named, exp.Column) and (tied := _unit_of(named, tables)):
                column, unit = tied
                added = f"({total.this.sql(dialect='duckdb')}) <> 0"
                if isinstance(total.parent, exp.Filter):
                    added += f" AND ({total.parent.expression.this.sql(dialect='duckdb')})"
                if in_any_group(cells, total, f"COUNT({unit}) FILTER (WHERE {added}) > 1"):
                    fault = Finding(
                        f"{column.name} is in several units: group by {column.unit_in}, or take one of them.",
                        f"{column.name} は {column.unit_in} が異なるため、合計できません。",
                    )
                    yield fault, total.find(exp.Mul, exp.Div) is None
    for added in scope.find_all(exp.Add, exp.Sub):
        sides = (
            side.this if isinstance(side, exp.Sum | exp.Avg) else side for side in (added.left, added.right)
        )
        units = sorted({column.unit for column in map(described, sides) if column and column.unit})
        if len(units) > 1 and not are_alike(*units):
            fault = Finding(f"{' and '.join(units)} cannot be added.", f"{' と '.join(units)} は足せません。")
            yield fault, True


def mixed_scales(tree: exp.Query, tables: Tables) -> Iterator[Finding]:
    """Report figures in different scales that a query combines without converting them."""
    for left, right in _combined(tree):
        for unit, other in product(sorted(_units(left, tables)), sorted(_units(right, tables))):
            if may_measure_alike(unit, other) and not are_alike(unit, other):
                yield Finding(
                    f"Figures in {unit} and in {other} differ in scale: convert one of them first.",
                    f"{unit} と {other} は桁の単位が異なります。先に換算してください。",
                )


def _combined(tree: exp.Query) -> Iterator[tuple[exp.Expr, exp.Expr]]:
    """List the pairs of values that are added, divided, compared, or stacked in one column."""
    for node in tree.find_all(exp.Add, exp.Sub, exp.Div, *COMPARISONS):
        if node.expression is not None:
            yield node.this, node.expression

    for union in tree.find_all(exp.Union):
        yield from zip(union.left.selects, union.right.selects, strict=False)


def _units(node: exp.Expr, tables: Tables) -> set[str]:
    """The units of the columns whose scale a value still has."""
    node = origin(node)
    column = column_of(node, tables)
    if column or isinstance(node, exp.Literal):  # a literal has a unit if it is a cell of an earlier step
        unit = column.unit if column else node.meta.get("unit")
        return {unit} if unit and unit != "%" else set()
    if isinstance(node, exp.Query):
        return _units(node.selects[0], tables) if node.selects else set()
    if isinstance(node, exp.Count | exp.Predicate | exp.Where) or rescales(node):
        return set()
    if isinstance(node, exp.Div):
        return set() if _units(node.expression, tables) else _units(node.this, tables)
    if isinstance(node, exp.Window):
        return _units(node.this, tables)

    parts = [units for child in node.iter_expressions() if (units := _units(child, tables))]
    return set() if isinstance(node, exp.Mul) and len(parts) > 1 else set[str]().union(*parts)


def rescales(node: exp.Expr) -> bool:
    """Tell whether an expression multiplies or divides by a power of ten."""
    factors = (
        (side.unnest() for side in node.iter_expressions()) if isinstance(node, exp.Mul | exp.Div) else ()
    )
    return any(
        side.is_number and re.fullmatch(r"(?i)10+(?:\.0*)?|0?\.0*1|1e[+-]?\d+", side.name) for side in factors
    )


def _unit_of(named: exp.Column, tables: Tables) -> tuple[Column, str] | None:
    """Find the amount column behind a reference, and the argument of COUNT that counts its units."""
    output = defined(named)
    inner = [named] if output is None else operands(output)
    for _, column in filter(None, (resolve(part, tables) for part in inner)):
        unit = (column.unit_in or "").lower()
        if unit and output is not None and (step := output.parent_select) is not None:
            if output.find(exp.Mul, exp.Div) or unit not in {key.name.lower() for key in group_keys(step)}:
                continue  # converted, or checked in its own step
            unit = next((o.alias_or_name for o in step.selects if o.unalias().name.lower() == unit), None)
            if unit is None:
                return column, "*"
        if unit:
            return column, f"DISTINCT COALESCE(UPPER({quote(named.table)}.{quote(unit)}), '')"
    return None
