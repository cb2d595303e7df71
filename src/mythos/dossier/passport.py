"""The passport: a summary of what one log says about one model, with the level of evidence for each fact.

A passport is computed from the log's signed statements (*acts*) about one weights digest and its derivatives,
so the same log always gives the same passport. An untrusted act is listed as such and contributes no facts.

"Not revoked" is claimed only up to the last witnessed time. It is not claimed at all if there is no such
time, or if an unreadable act might be a revocation. Time comes from the witnesses, never from this machine.
"""

from __future__ import annotations

import base64
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from types import MappingProxyType
from typing import Any, Final, cast

from mythos._base import strict_yaml
from mythos.dossier.acts import KINDS, Act
from mythos.dossier.compute import DossierCompute
from mythos.dossier.reach import Reach, State, reaches, statuses
from mythos.dossier.values import dig
from mythos.errors import MythosError
from mythos.evidence.canonical_json import Json
from mythos.evidence.grants import GrantStatus, WitnessedTime
from mythos.evidence.lineage import MARK, with_descendants
from mythos.units import Digest, Instant

WANTED: Final = ("model-identity", "training-compute", "training-run", "evaluation", "determination", "seal")
"""The acts whose absence is reported."""

_PER_COPY: Final = frozenset({"determination", "seal"})
"""The kinds of act that count for the original even if they are about one of its watermarked copies."""


class Level(StrEnum):
    """How well a fact is known."""

    DECLARED = "declared"
    SIGNED = "signed"
    WITNESSED = "witnessed"
    COUNTED = "counted"
    ATTESTED = "attested"


@dataclass(frozen=True, slots=True)
class WitnessQuorum:
    """The witnesses that met the reader's quorum for a checkpoint, and their earliest timestamp.

    `latest` is the timestamp of the last valid cosignature by any witness.
    """

    at: Instant
    names: tuple[str, ...]
    latest: Instant | None = field(default=None, kw_only=True, repr=False, compare=False)

    @property
    def time(self) -> WitnessedTime:
        """Both timestamps."""
        return WitnessedTime(self.at, self.latest or self.at)


@dataclass(frozen=True, slots=True)
class Fact:
    """One field of one act."""

    field: str
    value: Any
    level: Level
    kind: str
    index: int


@dataclass(frozen=True, slots=True)
class Passport:
    """Everything the log says about `weights`. `acts` holds those acts in order, trusted or not.

    `traffic` gives the log's total for each kind of act of which only the newest are included. `judges` are
    the organisations that signed the log's index; an approver does not sign while it has a revocation to log.
    `revocations` are those that end a grant; the withdrawal of a request is not among them.
    """

    weights: Digest
    name: str
    version: str
    size: int
    witnessed: WitnessQuorum | None
    family: tuple[Digest, ...]
    parents: tuple[Digest, ...]
    acts: tuple[Act, ...]
    facts: tuple[Fact, ...]
    reach: tuple[Reach, ...]
    revocations: tuple[Act, ...]
    missing: tuple[str, ...]
    traffic: Mapping[str, int] = field(default_factory=dict[str, int])
    judges: tuple[str, ...] = field(default=(), kw_only=True, repr=False, compare=False)
    compute: DossierCompute = field(default_factory=DossierCompute, kw_only=True, repr=False, compare=False)

    @property
    def trusted(self) -> tuple[Act, ...]:
        """The acts that count."""
        return tuple(act for act in self.acts if not act.distrust)

    @property
    def distrusted(self) -> tuple[Act, ...]:
        """The untrusted acts, which are listed but contribute no facts."""
        return tuple(act for act in self.acts if act.distrust)

    @property
    def grants(self) -> dict[Digest, GrantStatus]:
        """The status of each grant in `reach` at the witnessed time, by its leaf hash. It is not cached."""
        found = statuses(self.trusted, self.witnessed.time if self.witnessed else None)
        return {reach.grant: found[reach.grant] for reach in self.reach}

    @property
    def clear_until(self) -> Instant | None:
        """The time up to which the log has no revocation, or `None` if that cannot be claimed."""
        hidden = any(act.kind.partition("/")[0] in {"revocation", "?"} for act in self.distrusted)
        return self.witnessed.at if self.witnessed and not hidden and not self.revocations else None

    @property
    def unheard(self) -> tuple[str, ...]:
        """The organisations that approved a grant, and have not confirmed that they hold no revocation."""
        grants = (act.predicate for act in self.trusted if act.kind == "grant")
        approved = {approval["organisation"] for grant in grants for approval in grant["approvals"]}
        return tuple(sorted(approved - set(self.judges)))

    @property
    def marking(self) -> Act | None:
        """The derivation that made these weights, if they are a watermarked copy."""
        return next((act for act in _markings(self.trusted) if act.about({self.weights})), None)

    def count(self, kind: str) -> int:
        """How many trusted acts of a kind the log holds."""
        return max(self.traffic.get(kind, 0), sum(act.kind == kind for act in self.trusted))

    def of(self, kind: str) -> list[Act]:
        """The trusted acts of a kind, without those about derived weights other than marked copies."""
        derived = set(self.family[1:])
        if kind in _PER_COPY:
            derived -= _copies(self.trusted, self.weights)
        return [act for act in self.trusted if act.kind == kind and not act.about(derived)]


def fold(
    log: Sequence[Act],
    weights: Digest,
    witnessed: WitnessQuorum | None,
    *,
    size: int | None = None,
    traffic: Mapping[str, int] = MappingProxyType({}),
    judges: Sequence[str] = (),
) -> Passport:
    """Read the passport of `weights` out of a log's entries, in order.

    Args:
        log: every entry that may concern the model, as `mythos.dossier.acts.read` gives them.
        size: the size of the whole log, if `log` is only part of it.
        traffic: the log's total for each kind of act of which only the newest are included.
        judges: the organisations that signed the log's index.
        weights: the model's root digest.
        witnessed: the checkpoint's cosigners under the reader's policy, or `None` without a quorum.
    """
    trusted = [act for act in log if not act.distrust]
    family, parents = _lineage(trusted, weights)
    relevant = _relevant_acts(log, trusted, set(family))
    accepted = [act for act in relevant if not act.distrust]
    copies = _copies(accepted, weights)
    own = [act for act in accepted if act.about({weights}) or (act.kind in _PER_COPY and act.about(copies))]
    identity = next((a.predicate for a in reversed(own) if a.kind == "model-identity"), Json())
    names = (s.name for a in reversed(own) if a.kind == "seal" for s in a.subjects if s.digest == weights)
    status = statuses(trusted, None)
    reach = tuple(
        replace(one, revoked=revocation.index) if (revocation := status[one.grant].revocation) else one
        for one in reaches(trusted, set(family))
        if one.grant in status
    )
    ending = {act.index for one in reach for act in status[one.grant].revocations}
    return Passport(
        weights=weights,
        name=identity.get("name") or next(names, ""),
        version=identity.get("version", ""),
        size=len(log) if size is None else size,
        witnessed=witnessed,
        family=family,
        parents=parents,
        acts=tuple(relevant),
        facts=tuple(fact for act in accepted for fact in facts(act)),
        reach=reach,
        revocations=tuple(act for act in accepted if act.index in ending),
        missing=_missing(own, reach, witnessed),
        traffic=traffic,
        judges=tuple(judges),
        compute=DossierCompute.of(trusted, weights),
    )


def determinations(passport: Passport) -> list[Act]:
    """Return the newest determination of each route."""
    return list({str(act.predicate["legs"]): act for act in passport.of("determination")}.values())


def facts(act: Act) -> list[Fact]:
    """Return an act's facts: its non-empty fields that are listed in `acts.yaml`."""
    values = ((field, _field_value(act, field)) for field in KINDS[act.kind]["fields"])
    return [
        Fact(field, value, level(act, field), act.kind, act.index)
        for field, value in values
        if value not in (None, [], "")
    ]


def _field_value(act: Act, field: str) -> Any:
    """Return a field of an act, or None if it is optional and omitted."""
    try:
        return dig(act.predicate, field)
    except KeyError:
        return None


def level(act: Act, field: str) -> Level:
    """Return a field's level of evidence. `@` fields (subject and signer) count as at least signed."""
    rule: Any = KINDS[act.kind]["level"]
    level_name = rule if isinstance(rule, str) else rule.get(act.predicate[rule["by"]], "declared")
    base = Level.SIGNED if field.startswith("@") else Level(level_name)
    return Level.WITNESSED if base is Level.SIGNED and len(act.organisations) > 1 else base


def when(act: Act) -> str:
    """The time an act states, or nothing when it states none that this version can read."""
    names: Any = KINDS[act.kind]["time"] if act.kind in KINDS else []
    listed = [names] if isinstance(names, str) else names
    return next((str(act.predicate[name]) for name in listed if act.predicate.get(name)), "")


def _lineage(acts: Sequence[Act], weights: Digest) -> tuple[tuple[Digest, ...], tuple[Digest, ...]]:
    """Return the weights with all their descendants, and the weights' direct parents."""
    edges = [
        (Digest.parse(parent["weights"]), child.digest)
        for act in acts
        if act.kind == "derivation"
        for parent in act.predicate["parents"]
        for child in act.subjects
    ]
    parents = dict.fromkeys(parent for parent, child in edges if child == weights)
    return with_descendants([weights], edges), tuple(parents)


def _markings(acts: Sequence[Act]) -> list[Act]:
    return [act for act in acts if act.kind == "derivation" and act.predicate["kind"] == MARK]


def _copies(acts: Sequence[Act], weights: Digest) -> set[Digest]:
    """Return the watermarked copies of these weights."""
    return set(_lineage(_markings(acts), weights)[0][1:])


def _relevant_acts(log: Sequence[Act], trusted: Sequence[Act], family: set[Digest]) -> list[Act]:
    """Select the acts about a model and its derivatives (`family`), their data, directives and grants."""
    own = [act for act in trusted if act.about(family)]
    names = {act.predicate["name"] for act in own if act.kind == "model-identity"}
    for act in _markings(own):  # a directive about the original binds its copies
        names |= {subject.name for subject in act.subjects}
        names |= {parent["weights"] for parent in act.predicate["parents"]}
    data = {Digest.parse(d) for act in own if act.kind == "training-run" for d in act.predicate["datasets"]}
    grants = {str(act.leaf): act.predicate["request"]["hub"]["name"] for act in own if act.kind == "grant"}
    others = {s.digest for act in trusted if act.kind == "model-identity" for s in act.subjects} - family
    orders = {a.index for a in trusted if a.kind == "directive" and _may_apply(a.predicate, family, names)}

    def concerns(act: Act) -> bool:
        body = act.predicate
        if act.about(family | data) or body.get("grant") in grants:
            return True
        if act.distrust:
            revokes = act.kind.partition("/")[0] == "revocation"  # its target may be unreadable
            return not act.subjects or (revokes and not act.about(others))
        match act.kind:
            case "directive":
                return act.index in orders
            case "directive-acknowledgement":
                return any(order <= body["index"] for order in orders)  # it covers all earlier directives
            case "grant":
                return body["request"].get("replaces") in grants
            case "decision-root":
                return body["hub"] in grants.values()
            case "takedown":
                return not family.isdisjoint(map(Digest.parse, body["models"]))
            case _:
                return act.kind in {"trust-root", "screening-disposition"}

    return [act for act in log if concerns(act)]


def _may_apply(body: Json, family: Collection[Digest], names: Collection[str]) -> bool:
    """Whether a directive may apply to this model. An unreadable directive is assumed to."""
    try:
        order = strict_yaml.loads(base64.b64decode(body["document"] or "", validate=True), where="directive")
        models = {str(model) for model in cast("dict[str, list[Any]]", order)["models"]}
    except (MythosError, ValueError, KeyError, TypeError):
        return True
    return not models.isdisjoint({"*", *names, *map(str, family)})


def _missing(acts: Sequence[Act], reach: Sequence[Reach], witnessed: WitnessQuorum | None) -> tuple[str, ...]:
    """Return codes for the expected evidence that is missing. `words.yaml` has their texts."""
    kinds = {act.kind for act in acts}
    needs = any(act.predicate["needs"] for act in acts if act.kind == "determination")
    partial = any(not act.predicate["complete"] for act in acts if act.kind == "training-compute")
    ended = witnessed is not None and any(r.state(witnessed.at) is State.ENDED for r in reach)
    if is_copy := bool(_markings(acts)):
        kinds |= {"training-compute", "training-run", "evaluation"}
    gaps = {
        **{f"no-{kind}": kind not in kinds for kind in WANTED},
        "see-original": is_copy,
        "no-witness": witnessed is None,
        "needs-facts": needs,
        "compute-incomplete": partial,
        "no-wiped": ended,
    }
    return tuple(code for code, holds in gaps.items() if holds)
