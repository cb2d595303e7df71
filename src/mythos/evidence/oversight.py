"""Decide which incidents stand, and what the latest audits say.

The offline verifier, dossiers, `mythos status`, the consoles and `mythos watch` all use this module, so they
agree. It reads statements that were already verified. A malformed one is read as far as it can be, because
an alarm must not vanish through a wrong field.

An incident stands until whoever signed it withdraws it or, if it is about the end use, finds it harmless.
Nobody else can end it, since the hub's own organisation may hold an auditor's key too. A later audit that
passes does not end it either: it says nothing about the earlier answers.

    oversight = Oversight.of(acts)
    oversight.incidents, oversight.audits
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, Self, cast

from mythos.evidence.canonical_json import Json
from mythos.evidence.policy import Entry
from mythos.units import Digest

WATCH_KINDS: Final = frozenset({"audit", "incident", "unopened"})
"""The statements that this module reads."""

REPORT: Final = "incident-report"
"""The kind of the incident statement that signs a report."""

WITHDRAWAL: Final = "incident-withdrawal"
"""The kind of the incident statement by which a signer takes back an incident of its own."""

HARMLESS: Final = " (harmless)"
"""Ends the description of a report that finds an alarm about the end use harmless."""

DRIFT: Final = "end-use-drift"
"""The kind of an alarm about the end use."""

DRIFT_SUITE: Final = "end-use/1"
"""The suite of the audit statements that end-use checks log."""

ALARMS: Final = ("hidden-message", "changed-model", "missing-transcript")
"""The verdicts with which an audit of answers accuses a hub, from the worst."""

Review = Literal["withdrawn", "harmless", "reported"]


@dataclass(frozen=True, slots=True)
class WatchAct:
    """A verified statement of `WATCH_KINDS`. `signers` are key ids, and `weights` is its first subject."""

    index: int
    leaf: Digest
    kind: str
    body: Json
    signers: tuple[str, ...]
    weights: Digest

    @classmethod
    def of(cls, entry: Entry) -> Self:
        """Take the statement from a trusted entry."""
        statement = entry.statement
        weights = statement.subjects[0].digest
        return cls(
            entry.index, Digest(entry.leaf), entry.act or "", statement.predicate, entry.signers, weights
        )

    def text(self, field: str) -> str:
        """Return a field of text, or nothing if the field is absent or of another type."""
        value = self.body.get(field)
        return value if isinstance(value, str) else ""

    @property
    def hub(self) -> str:
        """The name of the hub that the statement is about."""
        return key_name(self.text("hub"))

    @property
    def signer_names(self) -> frozenset[str]:
        """The names of the signers' keys, which stay the same when a key is replaced."""
        return frozenset(map(key_name, self.signers))

    @property
    def time(self) -> str:
        """When the signer says that it made the statement."""
        return self.text("auditedAt" if self.kind == "audit" else "reportedAt")

    @property
    def result(self) -> str:
        """The verdict of an audit, or the kind of an incident."""
        if self.kind == "unopened":
            return "missing-transcript"
        return self.text("verdict" if self.kind == "audit" else "kind")


@dataclass(frozen=True, slots=True)
class LatestAudit:
    """One auditor's latest check of a model at a hub. `verdict` is `withdrawn` if its alarm has ended."""

    act: WatchAct
    verdict: str

    @property
    def is_of_end_use(self) -> bool:
        """Whether it checked the subjects of requests, and not which model answered."""
        return _is_of_end_use(self.act)


@dataclass(frozen=True, slots=True)
class Oversight:
    """What auditors and hosts have reported.

    Attributes:
        incidents: those that stand, oldest first. An audit that accuses a hub, and a receipt that a hub did
            not open, are among them if no incident was logged for them.
        audits: the latest audit of each kind by each auditor, for each model and hub, oldest first.
    """

    incidents: tuple[WatchAct, ...] = ()
    audits: tuple[LatestAudit, ...] = ()

    @classmethod
    def of(cls, acts: Sequence[WatchAct]) -> Self:
        """Judge trusted statements, which are in the order of the log."""
        alarms = [act for act in acts if is_alarm(act)]
        reviewed = reviews(acts)
        standing = [act for act in alarms if reviewed.get(act.leaf) not in {"withdrawn", "harmless"}]

        # An audit logs its unopened receipts, its incident and its verdict with one time.
        explained = set(map(_occasion, alarms))
        unexplained = [act for act in acts if _accuses(act) and _occasion(act) not in explained]
        one_for_each_audit = {_occasion(act): act for act in unexplained}
        incidents = sorted([*standing, *one_for_each_audit.values()], key=lambda act: act.index)

        return cls(tuple(incidents), _latest_audits(acts, alarms, incidents))

    def to_dict(self) -> Json:
        """Return the keys that the verifier's report has for audits and incidents."""
        return {
            "audits": [
                _described(audit.act) | {"suite": audit.act.text("suite"), "verdict": audit.verdict}
                for audit in self.audits
            ],
            "incidents": [
                _described(act) | {"kind": act.result, "description": act.text("description")}
                for act in self.incidents
            ],
        }


def key_name(key: str) -> str:
    """Return the name in a key or key id. It stays the same when a key is replaced."""
    return key.partition("+")[0]


def is_alarm(act: WatchAct) -> bool:
    """Tell whether a statement is an incident itself, and not a report on one or its withdrawal."""
    return act.kind == "incident" and act.result not in {REPORT, WITHDRAWAL}


def reviews(acts: Sequence[WatchAct]) -> dict[Digest, Review]:
    """Return what became of each incident that has a report or was withdrawn, by its leaf hash.

    A withdrawal is final. Otherwise the latest report of the incident's own signer decides. A report by
    anybody but the hub still shows that the incident was looked at.
    """
    alarms = {str(act.leaf): act for act in acts if is_alarm(act)}

    reviewed: dict[Digest, Review] = {}
    for act in acts:
        if act.kind != "incident" or is_alarm(act):
            continue

        for alarm in filter(None, map(alarms.get, _cited_leaves(act))):
            earlier = reviewed.get(alarm.leaf)
            if earlier == "withdrawn":
                continue

            if alarm.signer_names & act.signer_names:
                reviewed[alarm.leaf] = _own_review(alarm, act)
            elif act.result == REPORT and alarm.hub not in act.signer_names:
                reviewed.setdefault(alarm.leaf, "reported")

    return reviewed


def _own_review(alarm: WatchAct, follow_up: WatchAct) -> Review:
    if follow_up.result == WITHDRAWAL:
        return "withdrawn"

    is_harmless = alarm.result == DRIFT and follow_up.text("description").endswith(HARMLESS)
    return "harmless" if is_harmless else "reported"


def _cited_leaves(act: WatchAct) -> list[str]:
    leaves = act.body.get("acts")
    return list(map(str, cast("list[Any]", leaves))) if isinstance(leaves, list) else []


def _is_of_end_use(audit: WatchAct) -> bool:
    return audit.text("suite") == DRIFT_SUITE


def _accuses(act: WatchAct) -> bool:
    """Tell whether a statement other than an incident accuses a hub.

    A check of the end use repeats its verdict for as long as an alarm waits, so only its incidents count.
    """
    return act.kind != "incident" and act.result in ALARMS and not _is_of_end_use(act)


def _occasion(act: WatchAct) -> tuple[object, ...]:
    return (act.signer_names, act.hub, act.weights, act.time)


def _latest_audits(
    acts: Iterable[WatchAct], alarms: Sequence[WatchAct], standing: Sequence[WatchAct]
) -> tuple[LatestAudit, ...]:
    latest: dict[tuple[object, ...], WatchAct] = {}
    for act in acts:
        if act.kind == "audit":
            latest[act.signer_names, act.hub, act.weights, _is_of_end_use(act)] = act

    audits: list[LatestAudit] = []
    for audit in sorted(latest.values(), key=lambda act: act.index):
        was_raised = any(_is_alarm_of(audit, alarm) for alarm in alarms)
        stands = any(_is_alarm_of(audit, alarm) for alarm in standing)
        audits.append(LatestAudit(audit, "withdrawn" if was_raised and not stands else audit.result))

    return tuple(audits)


def _is_alarm_of(audit: WatchAct, alarm: WatchAct) -> bool:
    """Tell whether an incident is the alarm that an audit's verdict refers to."""
    if alarm.result != audit.result:
        return False

    if _is_of_end_use(audit):
        return (alarm.signer_names, alarm.hub) == (audit.signer_names, audit.hub)
    return _occasion(alarm) == _occasion(audit)


def _described(act: WatchAct) -> Json:
    return {
        "index": act.index,
        "weights": str(act.weights),
        "hub": act.hub,
        "signers": list(act.signers),
        "time": act.time,
    }
