"""Total the training compute of weights and their ancestors, each once, as a legal rule requires.

The lineage graph is built from logged statements: `derivation` gives its edges, `training-compute` its
figures, and `model-identity` its names. Each legal rule (an *instrument*) says under `counts:` in its file
which contributions count. If an ancestor has no stated figure, the total is an incomplete lower bound.

    graph = Graph.of(envelopes)
    total(graph, weights)                                   the weights and all their ancestors
    total(graph, weights, shipped()["EU-GPAI-SR"].counts)   only what this instrument counts
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from fractions import Fraction
from graphlib import CycleError, TopologicalSorter
from typing import Any, Final, Literal, cast, get_args

from mythos.compute.declare import untrained
from mythos.errors import ComputeError, InputError
from mythos.evidence.lineage import MARK, ORIGINAL, descents, model_names
from mythos.evidence.predicates import Derivation, TrainingCompute
from mythos.evidence.statement import Envelope, Statement
from mythos.regimes import Counts
from mythos.regimes.facts import Facts
from mythos.units import Digest, Flop, exact

Way = Literal[
    "own_training",
    "later_training",
    "ancestors",
    "distillation_teacher",
    "generator_training",
    "auxiliary_models",
    "synthetic_generation",
]
_ALL: Final[dict[str, Any]] = dict.fromkeys(get_args(Way), "counted")
EVERYTHING: Final = Counts(unit="operations", **_ALL)
"""The default rule, which counts all training of the weights and their ancestors."""

_METHODS_BY_TRUST: Final = ("hardware", "formula", "declared", "replayed", "counted")
_BY_ROLE: Final[dict[str, Way]] = {
    "teacher": "distillation_teacher",
    "generator": "generator_training",
    "reward": "auxiliary_models",
    "value": "auxiliary_models",
    "judge": "auxiliary_models",
}
_CONVERSION: Final = "quantise"
_BY_KIND: Final[dict[str, Way]] = {"distil": "distillation_teacher", "synthetic": "generator_training"}
_RULES_BY_INCLUSION: Final = ("not_counted", "unsettled", "unpublished", "counted")


@dataclass(frozen=True, slots=True)
class Edge:
    """A link from a model to a parent. `way` is `ancestors` if the model inherits the parent's weights.

    `is_copy` says that the model is the parent itself, with a watermark or in another format.
    """

    parent: Digest
    role: str
    way: Way
    is_copy: bool = False


@dataclass(frozen=True, slots=True)
class Figure:
    """What a training-compute statement says, and who signed it."""

    claim: TrainingCompute
    signers: frozenset[str]

    def bounds(self, recomputation: str) -> tuple[int, int, int]:
        """Return the (least, stated, most) operations, given the instrument's rule for recomputation.

        The range includes the statement's own uncertainty, which is taken as zero if it states none.
        """
        compute = self.claim
        executed = max(compute.executed_flop or compute.model_flop, compute.model_flop)
        stated = executed if recomputation == "counted" else compute.model_flop
        most = executed if recomputation != "not_counted" else stated
        share = abs(Fraction(exact(compute.uncertainty_percent or 0, what="uncertainty"))) / 100
        return int(stated * max(1 - share, Fraction(0))), int(stated), int(most * (1 + share))


@dataclass(frozen=True, slots=True)
class Graph:
    """The lineage graph: each model's parents, compute figure and name, by the digest of its weights.

    Attributes:
        figures: the largest figure that was logged for each model. A smaller one never corrects it.
        other_figures: the remaining ones, in the order of the log.
    """

    edges: Mapping[Digest, tuple[Edge, ...]]
    figures: Mapping[Digest, Figure]
    names: Mapping[Digest, str] = field(default_factory=dict[Digest, str])
    other_figures: Mapping[Digest, tuple[Figure, ...]] = field(default_factory=dict[Digest, Any])

    @classmethod
    def of(cls, envelopes: Iterable[Envelope]) -> Graph:
        """Build the graph from envelopes in log order."""
        return cls.of_statements((envelope.statement(), envelope.signers) for envelope in envelopes)

    @classmethod
    def of_statements(cls, statements: Iterable[tuple[Statement, Iterable[str]]]) -> Graph:
        """Build the graph from statements in log order, each with the IDs of its signers."""
        edges: dict[Digest, tuple[Edge, ...]] = {}
        logged: dict[Digest, list[Figure]] = {}
        copies: dict[Digest, Figure] = {}
        names: dict[Digest, str] = {}

        for statement, signers in statements:
            names |= model_names(statement)

            for descent in descents(statement):
                is_mark = (descent.kind, descent.role) == (MARK, ORIGINAL)
                is_copy = is_mark or descent.kind == _CONVERSION
                edge = Edge(descent.parent, descent.role, _way(descent.role, descent.kind), is_copy)
                edges[descent.child] = tuple(dict.fromkeys((*edges.get(descent.child, ()), edge)))
                if is_mark:
                    at = Derivation.of(statement).derived_at
                    copies[descent.child] = Figure(untrained(at, at), frozenset(signers))

            for subject in statement.subjects:
                if statement.act == TrainingCompute.NAME:
                    figure = Figure(TrainingCompute.of(statement), frozenset(signers))
                    logged.setdefault(subject.digest, []).append(figure)
                if statement.act in {Derivation.NAME, TrainingCompute.NAME}:
                    names.setdefault(subject.digest, subject.name)

        largest = {weights: max(reversed(figures), key=_size) for weights, figures in logged.items()}
        others = {
            weights: tuple(figure for figure in figures if figure is not largest[weights])
            for weights, figures in logged.items()
        }
        return cls(edges, copies | largest, names, others)

    def every_figure(self, weights: Digest) -> tuple[Figure, ...]:
        """All figures about these weights, the largest first."""
        if weights not in self.figures:
            return ()
        return (self.figures[weights], *self.other_figures.get(weights, ()))

    def parents(self, weights: Digest) -> tuple[Edge, ...]:
        """The edges to the direct parents of these weights."""
        return self.edges.get(weights, ())

    def original(self, weights: Digest) -> Digest:
        """The weights of which these are a watermarked or converted copy, or else these themselves."""
        visited: set[Digest] = set()
        while weights not in visited and [edge.is_copy for edge in self.parents(weights)] == [True]:
            visited.add(weights)
            weights = self.parents(weights)[0].parent
        return weights

    def behind(self, weights: Digest) -> dict[Digest, tuple[Digest, ...]]:
        """Map the weights, and each of their ancestors, to their direct parents."""
        ancestry: dict[Digest, tuple[Digest, ...]] = {}
        pending = [weights]
        while pending:
            node = pending.pop()
            if node not in ancestry:
                ancestry[node] = tuple(edge.parent for edge in self.parents(node))
                pending += ancestry[node]
        return ancestry

    def ways(self, weights: Digest) -> dict[Digest, frozenset[Way]]:
        """Map each ancestor to the ways it contributed, nearest first, starting with the weights.

        An ancestor counts as own training if it is linked only through weights and the same party signed its
        measured compute: it is an earlier stage in the same model's life cycle. A watermarked or converted
        copy counts exactly as its original does.

        Raises:
            ComputeError: the statements say that something among them is its own ancestor.
        """
        try:
            TopologicalSorter(self.behind(weights)).prepare()
        except CycleError as error:
            cycle = " < ".join(map(str, cast("list[Digest]", error.args[1])))
            raise ComputeError(
                "the lineage has a cycle", expected="parents that came before", found=cycle[:300]
            ) from error
        if [edge.is_copy for edge in self.parents(weights)] == [True]:
            return {weights: frozenset({"later_training"}), **self.ways(self.parents(weights)[0].parent)}
        stages = any(edge.way == "ancestors" for edge in self.parents(weights))
        ways: dict[Digest, set[Way]] = {weights: {"later_training" if stages else "own_training"}}
        queue: list[tuple[Digest, Way]] = [(weights, "ancestors")]
        visited: set[tuple[Digest, Way]] = set()
        while queue:
            node, way = queue.pop(0)
            if (node, way) in visited:
                continue
            visited.add((node, way))
            for edge in self.parents(node):
                onward = edge.way if way == "ancestors" else way
                same = onward == "ancestors" and self._same_party(weights, edge.parent)
                ways.setdefault(edge.parent, set()).add("own_training" if same else onward)
                queue.append((edge.parent, onward))
        return {digest: frozenset(reached) for digest, reached in ways.items()}

    def _same_party(self, one: Digest, other: Digest) -> bool:
        signers = {signer for figure in self.every_figure(one) for signer in figure.signers}
        measured = (figure for figure in self.every_figure(other) if figure.claim.method != "declared")
        return any(figure.signers & signers for figure in measured)


@dataclass(frozen=True, slots=True)
class Part:
    """One ancestor's share of a total.

    Attributes:
        rule: counted, not_counted, unsettled (the law is silent) or unpublished (counts unless published).
        flop: its stated compute; `least` and `most` bound what it adds to the total. `None` is unknown.
    """

    weights: Digest
    name: str
    way: Way
    rule: str
    method: str
    flop: Flop | None
    least: Flop
    most: Flop | None


@dataclass(frozen=True, slots=True)
class Total:
    """The training compute of some weights and their ancestors.

    Attributes:
        flop: the sum of all known figures that count or may count.
        least: what surely counts; `most`: the most it can be, `None` without a bound.
        complete: every figure that may count is known and complete.
        needs: facts that would narrow the range; `review`: questions the instrument's text leaves open.
    """

    weights: Digest
    parts: tuple[Part, ...]
    flop: Flop
    least: Flop
    most: Flop | None
    complete: bool
    needs: tuple[str, ...] = ()
    review: tuple[str, ...] = ()


def total(graph: Graph, weights: Digest, counts: Counts = EVERYTHING, facts: Facts | None = None) -> Total:
    """Add up the training compute of the weights and their ancestors, counting each ancestor once.

    Args:
        graph: the lineage graph.
        weights: the digest of the model's weights.
        counts: an instrument's own rule; by default everything.
        facts: `gen_ops`, `synth_share`, `synth_published`, `gen_published`, as far as they are known.

    Raises:
        ComputeError: the lineage has a cycle.
    """
    given = facts or Facts({})
    parts: list[Part] = []
    needs: set[str] = set()
    review: dict[str, None] = {}
    complete = True
    synthetic = False
    for digest, ways in graph.ways(weights).items():
        synthetic = synthetic or "generator_training" in ways
        rules = {way: _rule(counts, way, given) for way in ways}
        way: Way = max(sorted(ways), key=lambda w: _RULES_BY_INCLUSION.index(rules[w]))
        figure = graph.figures.get(digest)
        part = _part(graph, digest, way, rules[way], figure, counts)
        parts.append(part)
        if part.rule == "not_counted":
            continue
        complete = complete and figure is not None and figure.claim.complete
        needs |= _needs(part, given)
        if part.rule == "unsettled":
            review[f"whether {way.replace('_', ' ')} counts"] = None
    if synthetic:
        generation = _generation(graph, weights, counts, given)
        parts.append(generation)
        needs |= _needs(generation, given)
        complete = complete and (generation.rule == "not_counted" or generation.flop is not None)
    most = None if any(p.most is None for p in parts) else sum(cast("Flop", p.most) for p in parts)
    return Total(
        weights,
        tuple(parts),
        Flop(sum(part.flop or 0 for part in parts if part.rule != "not_counted")),
        Flop(sum(part.least for part in parts)),
        None if most is None else Flop(most),
        complete and not needs,
        tuple(sorted(needs)),
        tuple(review),
    )


def _way(role: str, kind: str) -> Way:
    return _BY_ROLE.get(role) or (
        "ancestors" if role in {"base", "adapter", "expert"} else _BY_KIND.get(kind, "ancestors")
    )


def method_rank(method: str) -> int:
    """Rank a counting method by how far it can be trusted."""
    return _METHODS_BY_TRUST.index(method) if method in _METHODS_BY_TRUST else -1


def is_readable(claim: TrainingCompute) -> bool:
    """Whether a figure can be added up. The statement's format lets its uncertainty be any text."""
    try:
        exact(claim.uncertainty_percent or 0)
    except InputError:
        return False
    return True


def _size(figure: Figure) -> tuple[int, bool, int]:
    """Order figures by size. Of two equal ones, the complete one counts, and then the better method."""
    return figure.claim.model_flop, figure.claim.complete, method_rank(figure.claim.method)


def _rule(counts: Counts, way: Way, facts: Facts) -> str:
    """How the instrument counts a contribution, given the facts on publication and synthetic share."""
    rule: str = getattr(counts, way)
    if way in {"generator_training", "synthetic_generation"}:
        share, over = facts.number("synth_share"), Fraction(exact(counts.synthetic_over, what="share"))
        if share is not None and over and share <= over:
            return "not_counted"
        if rule == "unpublished":
            published = (
                facts.flag("synth_published"),
                way == "generator_training" and facts.flag("gen_published"),
            )
            if True in published:
                return "not_counted"
            return "unpublished" if None in published else "counted"
    return rule


def _part(graph: Graph, digest: Digest, way: Way, rule: str, figure: Figure | None, counts: Counts) -> Part:
    name = graph.names.get(digest, "")
    if figure is None:
        most = Flop(0) if rule == "not_counted" else None
        return Part(digest, name, way, rule, "unknown", None, Flop(0), most)

    # Each bound is the largest that any figure gives: a smaller figure may have more recomputation.
    bounds = [each.bounds(counts.recomputation) for each in graph.every_figure(digest)]
    least, stated, most_of = map(max, zip(*bounds, strict=True))
    return Part(
        digest,
        name,
        way,
        rule,
        figure.claim.method,
        Flop(stated),
        Flop(least if rule == "counted" else 0),
        Flop(0 if rule == "not_counted" else most_of),
    )


def _generation(graph: Graph, weights: Digest, counts: Counts, facts: Facts) -> Part:
    """The cost of generating synthetic data. It produced no weights, so it comes from a stated fact."""
    rule = _rule(counts, "synthetic_generation", facts)
    operations = facts.number("gen_ops")
    flop = None if operations is None else Flop(int(operations))
    return Part(
        weights,
        graph.names.get(weights, ""),
        "synthetic_generation",
        rule,
        "stated" if flop is not None else "unknown",
        flop,
        Flop(flop or 0 if rule == "counted" else 0),
        Flop(0) if rule == "not_counted" else flop,
    )


def _needs(part: Part, facts: Facts) -> set[str]:
    missing: set[str] = set()
    if part.rule == "unpublished":
        names = ["synth_published", *(["gen_published"] if part.way == "generator_training" else [])]
        missing = {name for name in names if facts.flag(name) is None}
    if part.flop is None and part.rule != "not_counted":
        missing.add(
            "gen_ops" if part.way == "synthetic_generation" else f"training compute of {part.weights}"
        )
    return missing


def to_document(result: Total) -> dict[str, Any]:
    """The JSON of a total: numbers that can exceed 2**53 are decimal text."""
    return {
        "weights": str(result.weights),
        "total": str(result.flop),
        "least": str(result.least),
        "most": None if result.most is None else str(result.most),
        "complete": result.complete,
        "needs": list(result.needs),
        "review": list(result.review),
        "parts": [
            {
                "weights": str(part.weights),
                "name": part.name,
                "as": part.way,
                "rule": part.rule,
                "method": part.method,
                "flop": None if part.flop is None else str(part.flop),
                "least": str(part.least),
                "most": None if part.most is None else str(part.most),
            }
            for part in result.parts
        ],
    }
