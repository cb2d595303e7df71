"""Work out the unit of a computed value from the catalogue's columns, through steps and unions."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from sqlglot import exp

from mythos.synthesis.scales import are_alike, is_scaled
from mythos.synthesis.sql.trees import Tables, column_of, is_hundred, origin, origins
from mythos.synthesis.sql.units import rescales
from mythos.synthesis.terms import Column

_MONEY: Final = frozenset("JPY USD EUR GBP CNY 円 千円 百万円 ドル $ € ¥ £".split())
_KEEPS_VALUES: Final = (exp.Paren, exp.Cast, exp.Min, exp.Max, exp.AnyValue, exp.Trim, exp.ArgMax, exp.ArgMin)


def shown_column(node: exp.Expr, tables: Tables) -> Column | None:
    """Find the catalogue column whose values an expression shows unchanged."""
    node = origin(node)
    return shown_column(node.this, tables) if isinstance(node, _KEEPS_VALUES) else column_of(node, tables)


def unit_of(node: exp.Expr, tables: Tables) -> str | None:
    """Give a value's unit if it is certain. A column of a union has the unit that all its parts share."""
    parts = [part for part in origins(node) if not _is_blank(part)]
    return _common([_own_unit(part, tables) for part in parts])


def _is_blank(node: exp.Expr) -> bool:
    return isinstance(node, exp.Null) or (node.is_number and node.name == "0" and "unit" not in node.meta)


def _own_unit(node: exp.Expr, tables: Tables) -> str | None:
    if isinstance(node, exp.Literal):
        return node.meta.get("unit")  # a cell of an earlier step
    if isinstance(node, _KEEPS_VALUES):
        return unit_of(node.this, tables)
    if column := column_of(node, tables):
        return column.unit
    if isinstance(node, exp.Count | exp.CountIf | exp.Predicate | exp.Corr | exp.Variance | exp.IntDiv):
        return None
    if isinstance(node, exp.Div):
        return _unit_of_quotient(node, tables)
    if isinstance(node, exp.Filter | exp.Window):
        return unit_of(node.this, tables)

    units = {unit for part in node.iter_expressions() if (unit := unit_of(part, tables))}
    if isinstance(node, exp.Mul):
        if not units and _is_percent(node):
            return "%"
        if any(map(is_scaled, units)) and (len(units) > 1 or rescales(node)):
            return None
        if units & _MONEY or node.this.is_number or node.expression.is_number:
            units &= _MONEY
    return _common(units)


def _unit_of_quotient(node: exp.Div, tables: Tables) -> str | None:
    over = unit_of(node.this, tables)
    under = unit_of(node.expression, tables)

    if any(map(is_hundred, node.this.find_all(exp.Literal))):
        sides = node.this.iter_expressions() if isinstance(node.this, exp.Mul) else [node.this]
        parts = [unit_of(side, tables) for side in sides if not is_hundred(side)]
        is_share = over == under or parts == [under] or (len(parts) == 1 and _common([*parts, under]))
        return "%" if is_share else None

    converts = node.expression.find(exp.Column, exp.Star) is None  # milliseconds / 1000 are not milliseconds
    return over if under is None and not converts else None


def _common(units: Collection[str | None]) -> str | None:
    """The fullest spelling of units that are all alike, such as `million` and `million USD`."""
    fullest = max(sorted(filter(None, units)), key=len, default="")
    if not fullest:
        return None
    are_all_alike = all(unit and are_alike(unit, fullest) for unit in units)
    return fullest if are_all_alike else None


def _is_percent(product: exp.Mul) -> bool:
    sides = (product.this, product.expression)
    return any(map(is_hundred, sides)) and product.find(exp.Div, exp.Avg) is not None
