"""Model names and derivations, as the log's statements give them.

Directives, compute totals, takedowns and dossiers all follow these edges, so they agree on what a model was
made from. The stand-alone verifier has its own walk in `completeness`, because it ships without the predicate
classes.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from mythos.evidence.predicates import Derivation, ModelIdentity
from mythos.evidence.statement import Statement
from mythos.units import Digest

MARK: Final = "mark"
ORIGINAL: Final = "original"
"""The kind of a watermarked copy's derivation, and the role of its parent. Both are the same model."""


@dataclass(frozen=True, slots=True)
class LineageEdge:
    """`child` was made from `parent`, which had this `role` in a derivation of this `kind`."""

    parent: Digest
    child: Digest
    role: str
    kind: str


def marked_for(hub: str) -> str:
    """Return the words with which the derivation of a watermarked copy begins to describe it."""
    return f"a copy marked for the hub {hub} ("


def descents(statement: Statement) -> list[LineageEdge]:
    """Return an edge from each parent of a derivation to each subject; none for other statements."""
    if statement.act != Derivation.NAME:
        return []
    derivation = Derivation.of(statement)
    return [
        LineageEdge(parent.weights, subject.digest, parent.role, derivation.kind)
        for subject in statement.subjects
        for parent in derivation.parents
    ]


def model_names(statement: Statement) -> dict[Digest, str]:
    """Return the name that a model identity gives each subject; none for other statements."""
    if statement.act != ModelIdentity.NAME:
        return {}
    return dict.fromkeys((subject.digest for subject in statement.subjects), ModelIdentity.of(statement).name)


def with_descendants(models: Iterable[Digest], edges: Iterable[tuple[Digest, Digest]]) -> tuple[Digest, ...]:
    """Return `models`, then everything reached from them along (parent, child) edges.

    Descendants come by generation, and within one in the order of their edges. Cycles do no harm.
    """
    children: defaultdict[Digest, list[tuple[int, Digest]]] = defaultdict(list)
    for position, (parent, child) in enumerate(edges):
        children[parent].append((position, child))
    family = dict.fromkeys(models)
    generation = dict(family)
    while generation:
        reached = sorted(edge for parent in generation for edge in children[parent])
        generation = {child: None for _, child in reached if child not in family}
        family |= generation
    return tuple(family)
