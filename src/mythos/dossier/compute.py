"""Say how much compute trained a model: the approvers' figure, as far as a dossier knows it."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, Self

from mythos._base import strict_json
from mythos.compute.figure import UNKNOWN, ComputeFigure, power
from mythos.compute.known import KnownCompute
from mythos.compute.lineage import Graph, is_readable
from mythos.dossier.acts import Act
from mythos.errors import EvidenceError, MythosError
from mythos.evidence.canonical_json import mapping
from mythos.evidence.lineage import descents
from mythos.evidence.monitor import act_of
from mythos.evidence.predicates import Derivation, TrainingCompute
from mythos.evidence.statement import Envelope, Statement
from mythos.regimes import shipped
from mythos.texts import Phrase, phrase
from mythos.units import Digest

_LINEAGE: Final = (Derivation.NAME, TrainingCompute.NAME)


@dataclass(frozen=True, slots=True)
class DossierCompute:
    """The compute of some weights and their ancestors.

    Attributes:
        logged: the total of the log's largest figures.
        acts: the indices of the statements about these weights on which that rests.
        judged: the largest figure in the attached determinations, which saw the stated facts too.
    """

    logged: ComputeFigure = UNKNOWN
    acts: tuple[int, ...] = ()
    judged: ComputeFigure | None = None

    @classmethod
    def of(cls, trusted: Sequence[Act], weights: Digest) -> Self:
        """Add up the logged figures."""
        readable: list[tuple[Statement, tuple[str, ...]]] = []
        unreadable: set[Digest] = set()
        for act in trusted:
            if act.kind == Derivation.NAME:
                readable.append((Derivation.from_dict(act.predicate).statement(*act.subjects), act.signers))
            elif act.kind == TrainingCompute.NAME:
                claim = TrainingCompute.from_dict(act.predicate)
                if is_readable(claim):
                    readable.append((claim.statement(*act.subjects), act.signers))
                else:
                    unreadable.update(subject.digest for subject in act.subjects)

        known = KnownCompute.of(Graph.of_statements(readable), weights, unreadable=unreadable)

        own = [act for act in trusted if act.kind in _LINEAGE and act.about({weights})]
        derivations = [act.index for act in own if act.kind == Derivation.NAME]
        largest = [figure.claim.to_dict() for figure in known.graph.every_figure(weights)[:1]]
        counting = [act.index for act in own if act.predicate in largest]
        return cls(known.figure, (*derivations, *counting[-1:]))

    def with_documents(self, determinations: Iterable[Act], documents: Mapping[str, bytes]) -> Self:
        """Add the figure that the documents of these determinations name; older documents name none."""
        figures: list[ComputeFigure] = []
        for act in determinations:
            with contextlib.suppress(KeyError, MythosError, ValueError):
                document = mapping(strict_json.loads(documents[act.predicate["document"]]), what="a document")
                if figure := ComputeFigure.from_dict(document["compute"]):
                    figures.append(figure)

        return replace(self, judged=max(reversed(figures), key=lambda figure: figure.flop, default=None))

    @property
    def figure(self) -> ComputeFigure:
        """The larger of the two figures. A document is the owner's word, so it adds only a stated one."""
        judged = self.judged
        if judged is None or judged.flop < self.logged.flop:
            return self.logged

        adds_something = judged.flop > self.logged.flop or (judged.complete and not self.logged.complete)
        return replace(judged, source="stated") if adds_something else self.logged

    def sentence(self, determinations: Sequence[Act]) -> Phrase:
        """Say the figure and its source, and what the approvers may have known beyond it."""
        figure = self.figure
        lacks_facts = bool(determinations) and self.judged is None

        if figure.source == "unknown":
            if not lacks_facts:
                return _say("dossier-none")
            return _say("dossier-stated" if _rests_on_a_figure(determinations) else "dossier-perhaps")

        if lacks_facts:
            return _say("dossier-logged", figure=figure.sentence)
        if 0 < self.logged.flop < figure.flop:
            return _say("dossier-differs", figure=figure.sentence, logged=power(self.logged.flop))
        return figure.sentence


def about_ancestors(acts: Mapping[int, bytes], weights: Digest) -> dict[int, bytes]:
    """Select the derivations and the figures of the models from which some weights were made."""
    statements = dict(_lineage_statements(acts))

    parents: dict[Digest, set[Digest]] = {}
    for statement in statements.values():
        for edge in descents(statement):
            parents.setdefault(edge.child, set()).add(edge.parent)

    ancestors: set[Digest] = set()
    generation = parents.get(weights, set())
    while generation:
        ancestors |= generation
        generation = {parent for child in generation for parent in parents.get(child, ())} - ancestors

    return {
        index: acts[index]
        for index, statement in statements.items()
        if any(subject.digest in ancestors for subject in statement.subjects)
    }


def _lineage_statements(acts: Mapping[int, bytes]) -> Iterator[tuple[int, Statement]]:
    for index, entry in acts.items():
        if act_of(entry) not in _LINEAGE:
            continue
        with contextlib.suppress(EvidenceError):  # a log cannot drop a malformed entry
            statement = Envelope.parse(entry).statement()
            descents(statement)
            yield index, statement


def _rests_on_a_figure(determinations: Sequence[Act]) -> bool:
    """Whether a determination compared a figure with a threshold of compute, and came to a result."""
    counting = {rule.id for rule in shipped().instruments if rule.counts}
    findings = (finding for act in determinations for finding in act.predicate["instruments"])
    return any(
        each["id"] in counting and each["outcome"] in {"applies", "below_threshold"} for each in findings
    )


def _say(key: str, **values: str | Phrase) -> Phrase:
    return phrase("compute", key, **values)
