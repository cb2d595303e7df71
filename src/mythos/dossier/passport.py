"""The passport: a summary of what one log says about one model, with the level of evidence for each fact.

A passport is computed from the log's signed statements (*acts*) about one weights digest and its derivatives,
so the same log always gives the same passport. An untrusted act is listed as such and contributes no facts.

"Not revoked" is claimed only up to the last witnessed time. It is not claimed at all if there is no such
time, or if an unreadable act might be a revocation. Time comes from the witnesses, never from this machine.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from types import MappingProxyType
from typing import Any, Final

from mythos.dossier.acts import KINDS, Act, of_kind, unversioned_kind
from mythos.dossier.compute import DossierCompute
from mythos.dossier.reach import Reach, State, reaches, statuses
from mythos.dossier.relevance import family_of, marked_copies_of, markings, parents_of, relevant_acts
from mythos.dossier.values import is_empty, value_at
from mythos.evidence.canonical_json import Json
from mythos.evidence.grants import GrantStatus, WitnessedTime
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
        time = self.witnessed.time if self.witnessed else None
        all_statuses = statuses(self.trusted, time)
        return {reach.grant: all_statuses[reach.grant] for reach in self.reach}

    @property
    def clear_until(self) -> Instant | None:
        """The time up to which the log has no revocation, or `None` if that cannot be claimed."""
        may_hide_revocation = any(unversioned_kind(act) in {"revocation", "?"} for act in self.distrusted)
        if self.revocations or may_hide_revocation:
            return None

        return witnessed_at(self)

    @property
    def unheard(self) -> tuple[str, ...]:
        """The organisations that approved a grant, and have not confirmed that they hold no revocation."""
        approvers: set[str] = set()
        for grant in of_kind(self.trusted, "grant"):
            approvers.update(approval["organisation"] for approval in grant.predicate["approvals"])

        return tuple(sorted(approvers - set(self.judges)))

    @property
    def marking(self) -> Act | None:
        """The derivation that made these weights, if they are a watermarked copy."""
        return next((act for act in markings(self.trusted) if act.about({self.weights})), None)

    def count(self, kind: str) -> int:
        """How many trusted acts of a kind the log holds."""
        included = len(of_kind(self.trusted, kind))
        return max(self.traffic.get(kind, 0), included)

    def of(self, kind: str) -> list[Act]:
        """The trusted acts of a kind, without those about derived weights other than marked copies."""
        derived = set(self.family) - {self.weights}
        if kind in _PER_COPY:
            derived -= marked_copies_of(self.weights, self.trusted)

        return [act for act in of_kind(self.trusted, kind) if not act.about(derived)]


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
    family = family_of(weights, trusted)

    relevant = relevant_acts(log, family)
    relevant_trusted = [act for act in relevant if not act.distrust]
    about_model = _about_model_itself(relevant_trusted, weights)
    name, version = _name_and_version(about_model, weights)

    reach, revocation_indices = _grants_and_revocations(trusted, family)
    revocations = tuple(act for act in relevant_trusted if act.index in revocation_indices)
    all_facts = tuple(fact for act in relevant_trusted for fact in facts(act))

    return Passport(
        weights=weights,
        name=name,
        version=version,
        size=len(log) if size is None else size,
        witnessed=witnessed,
        family=family,
        parents=parents_of(weights, trusted),
        acts=tuple(relevant),
        facts=all_facts,
        reach=reach,
        revocations=revocations,
        missing=tuple(_missing_evidence(about_model, reach, witnessed)),
        traffic=traffic,
        judges=tuple(judges),
        compute=DossierCompute.of(trusted, weights),
    )


def _about_model_itself(acts: Sequence[Act], weights: Digest) -> list[Act]:
    """Select the acts about these very weights, with the seals and determinations of their marked copies."""
    with_copies = {weights} | marked_copies_of(weights, acts)

    selected: list[Act] = []
    for act in acts:
        subjects = with_copies if act.kind in _PER_COPY else {weights}
        if act.about(subjects):
            selected.append(act)

    return selected


def _name_and_version(acts: Sequence[Act], weights: Digest) -> tuple[str, str]:
    """Name a model as its newest identity does, or else as its newest seal does. What is unknown is empty."""
    identities = of_kind(acts, "model-identity")
    if not identities:
        return _sealed_name(acts, weights), ""

    identity = identities[-1].predicate
    return identity["name"] or _sealed_name(acts, weights), identity["version"]


def _sealed_name(acts: Sequence[Act], weights: Digest) -> str:
    for seal in reversed(of_kind(acts, "seal")):
        for subject in seal.subjects:
            if subject.digest == weights:
                return subject.name

    return ""


def _grants_and_revocations(
    trusted: Sequence[Act], family: Collection[Digest]
) -> tuple[tuple[Reach, ...], set[int]]:
    """Return the reach of each valid grant of the family, and the log indices of all their revocations.

    Each reach gets the index of its own revocation in `revoked`, if it has one.
    """
    all_statuses = statuses(trusted, at=None)

    grants: list[Reach] = []
    revocation_indices: set[int] = set()
    for reach in reaches(trusted, set(family)):
        status = all_statuses.get(reach.grant)
        if status is None:
            continue

        revoked = status.revocation.index if status.revocation else None
        grants.append(replace(reach, revoked=revoked))
        revocation_indices.update(act.index for act in status.revocations)

    return tuple(grants), revocation_indices


def witnessed_at(passport: Passport) -> Instant | None:
    """Return the time as of which a passport speaks, or None if the reader's witnesses did not cosign."""
    return passport.witnessed.at if passport.witnessed else None


def granted_requests(passport: Passport) -> dict[Digest, Json]:
    """Return the request of each grant, by the grant's leaf hash."""
    return {grant.leaf: grant.predicate["request"] for grant in of_kind(passport.trusted, "grant")}


def determinations(passport: Passport) -> list[Act]:
    """Return the newest determination of each route."""
    return _newest_of_each_route(passport.of("determination"))


def _newest_of_each_route(acts: Sequence[Act]) -> list[Act]:
    by_route = {str(act.predicate["legs"]): act for act in of_kind(acts, "determination")}
    return list(by_route.values())


def facts(act: Act) -> list[Fact]:
    """Return an act's facts: its non-empty fields that are listed in `acts.yaml`."""
    stated: list[Fact] = []
    for name in KINDS[act.kind]["fields"]:
        value = _field_value(act, name)
        if not is_empty(value):
            stated.append(Fact(name, value, level(act, name), act.kind, act.index))

    return stated


def _field_value(act: Act, field: str) -> Any:
    """Return a field of an act, or None if it is optional and omitted."""
    try:
        return value_at(act.predicate, field)
    except KeyError:
        return None


def level(act: Act, field: str) -> Level:
    """Return a field's level of evidence. `@` fields (subject and signer) count as at least signed.

    A field that is merely signed counts as `WITNESSED` if two or more organisations signed. That level has
    nothing to do with the log's witnesses.
    """
    evidence = Level.SIGNED if field.startswith("@") else _level_of_kind(act)

    if evidence is Level.SIGNED and len(act.organisations) > 1:
        return Level.WITNESSED
    return evidence


def _level_of_kind(act: Act) -> Level:
    """Look up an act's level in `acts.yaml`. It is fixed, or depends on the field that `by` names."""
    rule: Any = KINDS[act.kind]["level"]
    if isinstance(rule, str):
        return Level(rule)

    deciding_value = act.predicate[rule["by"]]
    return Level(rule.get(deciding_value, Level.DECLARED))


def when(act: Act) -> str:
    """The time an act states, or nothing when it states none that this version can read."""
    if act.kind not in KINDS:
        return ""

    time_fields: str | list[str] = KINDS[act.kind]["time"]
    if isinstance(time_fields, str):
        time_fields = [time_fields]

    for name in time_fields:
        if act.predicate.get(name):
            return str(act.predicate[name])

    return ""


def _missing_evidence(
    acts: Sequence[Act], grants: Sequence[Reach], witnessed: WitnessQuorum | None
) -> Iterator[str]:
    """Name the expected evidence that is missing, by keys of the texts `dossier.missing`.

    `acts` are those about the model itself, so a marking among them means that it is a watermarked copy.
    `no-wiped` means that a lease has ended and its hub has not stated that it wiped the weights.
    """
    is_copy = bool(markings(acts))
    present = {act.kind for act in acts}
    if is_copy:  # these are in the original's dossier
        present |= {"training-compute", "training-run", "evaluation"}

    yield from (f"no-{kind}" for kind in WANTED if kind not in present)

    if is_copy:
        yield "see-original"
    if witnessed is None:
        yield "no-witness"
    if any(act.predicate["needs"] for act in _newest_of_each_route(acts)):
        yield "needs-facts"
    if not all(act.predicate["complete"] for act in of_kind(acts, "training-compute")):
        yield "compute-incomplete"
    if witnessed and any(reach.state(witnessed.at) is State.ENDED for reach in grants):
        yield "no-wiped"
