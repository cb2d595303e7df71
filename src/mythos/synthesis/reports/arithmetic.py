"""Write out the arithmetic of a result's rows with their operands, as in `100.0 * (675 - 630) / 630`."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.output.writing import MAX_SHOWN
from mythos.synthesis.sql.execution import TracedResult, compute
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.terms import Value

_OPERATORS: Final = (exp.Add, exp.Sub, exp.Mul, exp.Div)
_ARITHMETIC: Final = (*_OPERATORS, exp.Paren, exp.Neg, exp.Round, exp.Abs, exp.Nullif)


def calculations(result: TracedResult, sandbox: QuerySandbox) -> list[str]:
    """Give each row of a result its calculations. A row has none if they cannot be found."""
    formulas = _formulas(result)
    operands = _operands_by_row(
        result, [own for formula in formulas.values() for own in _operands(formula)], sandbox
    )

    texts: list[str] = []
    for row in result.rows:
        by_column = {name: text for name, text in zip(result.columns, row.made, strict=False) if text}
        if operands[row.values]:
            values = iter(operands[row.values].pop(0))
            by_column |= {name: _filled(formula, values) for name, formula in formulas.items()}

        is_alone = len(by_column) == 1
        texts.append("; ".join(text if is_alone else f"{name} = {text}" for name, text in by_column.items()))
    return texts


def _formulas(result: TracedResult) -> dict[str, exp.Expr]:
    """Find the columns that are computed by arithmetic, if further columns would not change the rows."""
    query = result.tree
    if not isinstance(query, exp.Select) or query.is_star or query.args.get("distinct"):
        return {}

    outputs = {name: output.unalias() for name, output in zip(result.columns, query.selects, strict=True)}
    return {
        name: output
        for name, output in outputs.items()
        if any(isinstance(n, _OPERATORS) for n in _nodes(output))
    }


def _nodes(formula: exp.Expr) -> Iterator[exp.Expr]:
    """Walk a formula down to its operands, but not into them."""
    return formula.dfs(lambda node: not isinstance(node, _ARITHMETIC))


def _operands(formula: exp.Expr) -> list[exp.Expr]:
    return [node for node in _nodes(formula) if not isinstance(node, (*_ARITHMETIC, exp.Literal))]


def _operands_by_row(
    result: TracedResult, operands: Sequence[exp.Expr], sandbox: QuerySandbox
) -> dict[tuple[Value, ...], list[tuple[Value, ...]]]:
    """Run the query again with its operands. Rows are matched by their values, as their order may differ."""
    by_row: dict[tuple[Value, ...], list[tuple[Value, ...]]] = defaultdict(list)
    if not operands:  # The cells of earlier steps stand in the query as numbers.
        for row in result.rows:
            by_row[row.values].append(())
        return by_row

    columns = [
        exp.alias_(operand.copy(), f"operand {at}", quoted=True) for at, operand in enumerate(operands)
    ]
    try:
        rows = compute(result.tree.select(*columns), sandbox, limit=MAX_SHOWN + 1).rows
    except DataError:
        return by_row

    for row in rows:
        by_row[row.values[: len(result.columns)]].append(row.values[len(result.columns) :])
    return by_row


def _filled(formula: exp.Expr, values: Iterator[Value]) -> str:
    filled = formula.copy()
    for operand in _operands(filled):
        value = next(values)
        text = "NULL" if value is None else str(value)
        operand.replace(exp.var(f"({text})" if text.startswith("-") else text))

    for brackets in list(filled.find_all(exp.Paren)):
        if isinstance(brackets.this, exp.Literal) and not brackets.this.name.startswith("-"):
            brackets.replace(brackets.this)

    return filled.sql(dialect="duckdb", comments=False)
