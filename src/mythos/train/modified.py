"""Legal limits on modifying a model, such as a third or a quarter of its base's training compute."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import UTC, date, datetime
from fractions import Fraction

from mythos.compute.lineage import Edge, Figure, Graph
from mythos.compute.modified import Limit, limits, modification
from mythos.evidence.predicates import TrainingCompute
from mythos.regimes import Pack, shipped
from mythos.units import Digest


def modification_limits(
    weights: Digest,
    base: Digest,
    cost: TrainingCompute | None,
    known: Graph | None,
    *,
    on: date | None = None,
    law: Pack | None = None,
) -> dict[str, tuple[Limit, ...]]:
    """Compare a modification's compute with the limits of each legal rule (instrument), by the rule's id.

    With `cost` None, before training, the result gives just the limits. Only instruments in force on the day
    `on` (by default today) are included.
    """
    day = on or datetime.now(UTC).date()
    graph = known or Graph({}, {})
    edges = {**graph.edges, weights: (Edge(base, "base", "ancestors"),)}
    figures = dict(graph.figures) | ({weights: Figure(cost, frozenset())} if cost else {})
    change = modification(replace(graph, edges=edges, figures=figures), weights, base)
    by_id = {rule.id: limits(rule, change) for rule in (law or shipped()).instruments if rule.in_force(day)}
    return {name: entries for name, entries in by_id.items() if entries}


def rounded(limit: str) -> str:
    """Write the exact numbers of a limit with three digits, as in `3.33e22 to 3.33e24`."""

    def three_digits(number: re.Match[str]) -> str:
        return f"{float(Fraction(number[0])):.3g}".replace("e+", "e")

    return re.sub(r"\d[\d./e]*", three_digits, limit)
