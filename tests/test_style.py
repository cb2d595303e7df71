"""The rules of style in CONTRIBUTING.md that a program can check and ruff does not."""

import ast
from pathlib import Path

import pytest

from mythos.evidence.verifier import MODULES as VERIFIER

SOURCE = Path(__file__).parents[1] / "src" / "mythos"

# A digest of this code stands in signed statements, so it is never changed for style alone.
IDENTIFIED_BY_DIGEST = ("compute/", "model/", "train/", "data/synthesise.py", *VERIFIER)
RULE_BASED_READER = "synthesis/rules/"


def places_in(expression, context):
    """Return the variables, attributes and items that an expression reads (`ast.Load`) or sets (`ast.Store`)."""
    places = [
        node for node in ast.walk(expression) if isinstance(node, ast.Name | ast.Attribute | ast.Subscript)
    ]
    return {ast.unparse(place) for place in places if isinstance(place.ctx, context)}


def assigns_unrelated_values(statement):
    """Tell whether this is `a, b = x, y` in which, unlike in a swap, no value reads another's target."""
    match statement:
        case ast.Assign(targets=[ast.Tuple(targets)], value=ast.Tuple(values)):
            if any(isinstance(part, ast.Starred) for part in targets + values):
                return False
            return not any(
                places_in(target, ast.Store) & places_in(value, ast.Load)
                for position, target in enumerate(targets)
                for value in values[:position] + values[position + 1 :]
            )
    return False


def hides_condition_in_loop(statement):
    if not isinstance(statement, ast.For) or not isinstance(statement.iter, ast.IfExp):
        return False
    branches = (statement.iter.body, statement.iter.orelse)
    return any(ast.unparse(branch) in {"()", "[]", "{}"} for branch in branches)


def statements_in(node):
    """Walk the statements alone, which is much faster than `ast.walk`."""
    for block in ("body", "orelse", "finalbody", "handlers", "cases"):
        for statement in getattr(node, block, ()):
            yield statement
            yield from statements_in(statement)


def faults_in(code):
    for statement in statements_in(ast.parse(code)):
        if assigns_unrelated_values(statement):
            yield f"{statement.lineno}: give each value a line of its own"
        if hides_condition_in_loop(statement):
            yield f"{statement.lineno}: put the loop under an `if`"


@pytest.mark.parametrize(
    ("code", "is_refused"),
    [
        ("a, b = 1, 2", True),
        ("self.a, self.b = self.a + 1, b", True),
        ("try: pass\nexcept OSError: a, b = 1, 2", True),
        ("for row in rows if wanted else (): pass", True),
        ("for row in [] if done else rows: pass", True),
        ("a, b = b, a", False),
        ("taken, self.queue = self.queue, []", False),
        ("a, b = pair", False),
        ("for row in new if changed else old: pass", False),
    ],
)
def test_the_check_refuses_both_forms_and_allows_swaps(code, is_refused):
    assert any(faults_in(code)) == is_refused


def test_the_source_has_no_unrelated_assignments_and_no_hidden_loop_conditions():
    paths = sorted(SOURCE.rglob("*.py"))
    assert paths

    faults = []
    for path in paths:
        name = path.relative_to(SOURCE).as_posix()
        if not name.startswith((*IDENTIFIED_BY_DIGEST, RULE_BASED_READER)):
            faults += [f"{name}:{fault}" for fault in faults_in(path.read_bytes())]
    assert not faults, "\n".join(faults)
