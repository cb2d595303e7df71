"""Compare the compute spent on modifying a model with the limits of a legal rule (an *instrument*).

The instrument's file defines each limit: a share of the original's compute (a third, in the EU's guidelines
on downstream modifiers), or the higher of a floor and a share (2.5e25 or a quarter, in note 1 to ECCN 4E091).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any

from mythos.compute.lineage import Graph, Total, total
from mythos.errors import ComputeError
from mythos.regimes import Instrument
from mythos.regimes.derived import DERIVED
from mythos.regimes.facts import Facts
from mythos.regimes.instrument import Condition
from mythos.regimes.truth import ValueRange, compare
from mythos.units import Digest


@dataclass(frozen=True, slots=True)
class Modification:
    """The compute `added` to an original model by further training, and the original's own (`before`)."""

    original: Digest
    added: Total
    before: Total

    @property
    def facts(self) -> dict[str, str]:
        """The facts for a determination, limited to those that are fully known."""
        facts: dict[str, str] = {}
        if self.added.complete:
            facts |= {"mod_ops": str(self.added.flop), "mod_flop": str(self.added.flop)}
        if self.before.complete:
            facts |= {"base_ops": str(self.before.flop), "base_flop": str(self.before.flop)}
        return facts


@dataclass(frozen=True, slots=True)
class Limit:
    """One limit, and whether the modification meets the clause's comparison (`None`: unknown).

    Attributes:
        comparator: `gt` (greater than) or `le` (at most), as in the legal text.
        limit: the number of operations, or the range it lies in.
        terms: the named values from which the limit was computed.
        needs: the missing facts that would decide the comparison.
    """

    words: str
    cite: str
    comparator: str
    limit: str
    terms: tuple[tuple[str, str], ...]
    held: bool | None
    needs: tuple[str, ...]


def modification(graph: Graph, weights: Digest, original: Digest) -> Modification:
    """The training between an original and these weights, however many steps that took.

    Weights merged in from elsewhere do not count as a modification; `total` does include them.

    Raises:
        ComputeError: the weights do not descend from the original.
    """
    lineage = graph.ways(weights)
    if original not in lineage or original == weights:
        raise ComputeError(
            "these weights were not made from that original",
            expected="one of their ancestors",
            found=str(original),
        )
    children: dict[Digest, list[Digest]] = {}
    for child, parents in graph.behind(weights).items():
        for parent in parents:
            children.setdefault(parent, []).append(child)
    between: set[Digest] = set()
    pending = list(children[original])
    while pending:
        node = pending.pop()
        if node not in between:
            between.add(node)
            pending += children.get(node, ())
    inside = {d: tuple(edge for edge in graph.parents(d) if edge.parent in between) for d in between}
    added = total(replace(graph, edges=inside), weights)
    return Modification(original, added, total(graph, original))


def limits(instrument: Instrument, change: Modification, **known: Any) -> tuple[Limit, ...]:
    """Check a modification against each of an instrument's limits on modifications.

    Args:
        instrument: the legal rule.
        change: the compute of the modification and of the original.
        known: further facts, such as `base_is_sr` (the original has systemic risk) if its compute is unknown.
    """
    stated = {name: Fraction(value) for name, value in change.facts.items()}
    facts = Facts(stated | known)
    most = change.added.most
    added = ValueRange(
        Fraction(change.added.least), None if most is None else Fraction(most), frozenset({"mod_flop"})
    )
    results: list[Limit] = []
    for clause in instrument.clauses:
        for leaf in _comparisons(clause):
            if leaf.fact not in {"mod_flop", "mod_ops"} or not leaf.value_of or leaf.comparator is None:
                continue
            limit = DERIVED[leaf.value_of].function(facts, leaf.with_)
            comparison = compare(added, leaf.comparator, limit)
            needs = tuple(sorted(comparison.needs)) if comparison.value is None else ()
            provision = (clause.words or clause.reading, clause.cite, leaf.comparator)
            results.append(Limit(*provision, str(limit), limit.terms, comparison.value, needs))
    return tuple(results)


def _comparisons(condition: Condition) -> Iterator[Condition]:
    for part in (*condition.all_of, *condition.any_of):
        yield from _comparisons(part)
    yield condition
