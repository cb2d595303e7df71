"""After an alarm: the reporting deadlines that may run, a checklist, and the text of a report."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from importlib.resources import files
from typing import Final

from mythos._base import strict_yaml
from mythos._base.records import Reader
from mythos.errors import RegimeError
from mythos.evidence import oversight
from mythos.evidence.oversight import DRIFT, WITHDRAWAL, WatchAct
from mythos.evidence.predicates import Determination, Incident
from mythos.evidence.predicates.codec import Record
from mythos.regimes import Pack
from mythos.units import Digest, Instant
from mythos.watch.audit import Finding, Report
from mythos.watch.history import History, Logged

UNREACHABLE: Final = "hub-unreachable"

_FIRST_STEP: Final = {
    "changed-model": "Ask the host which weights, settings and software it ran.",
    "hidden-message": "Treat the engine as compromised, and ask the host who received these answers.",
    "missing-transcript": "Ask the host about crashes, restores and its --retention.",
    UNREACHABLE: "Check your own network, then ask the host whether the hub runs with --auditor.",
}
_STEPS: Final = (
    "Have the host keep its transcripts before they expire: mythos backup",
    "Re-check every answer since then: mythos watch verify --percent 100 --since TIME",
    "If the alarm was false, stop here: mythos watch withdraw NUMBER --reason TEXT",
    "Decide whether to end the grant: mythos grant revoke",
    "Estimate what could have leaked: mythos watch leak",
    "Have a lawyer decide whether this must be reported, and to whom.",
    "Export the evidence: mythos dossier export",
)
_DRIFT_STEPS: Final = (
    "Read the requests before they expire: mythos watch evidence NUMBER --hub URL",
    "If they are within the end use, stop here: mythos watch report NUMBER --harmless --out FILE",
    "Have the host look up the pseudonym and ask the tenant: mythos watch tenants",
    "Decide whether to revoke the tenant's keys or the grant: mythos serve-key revoke, mythos grant revoke",
    "Have a lawyer decide whether the export licence is affected, and whether this must be reported.",
    "Sign a report, which resumes the check of this tenant: mythos watch report NUMBER --out FILE",
    "Export the evidence: mythos dossier export",
)


@dataclass(frozen=True, slots=True)
class _Row:
    instrument: str
    hours: int | None = None
    urgent_hours: int | None = None


@dataclass(frozen=True, slots=True)
class Deadline(Record):
    """When a report is due if the instrument applies; `outcome` is from the logged determination."""

    instrument: str
    cite: str
    verified_to: str
    outcome: str
    due: Instant | None
    due_if_life_at_risk: Instant | None

    def __str__(self) -> str:
        due = "no fixed period"
        if self.due and self.due_if_life_at_risk:
            due = f"by {minute(self.due)}; if life is at risk, by {minute(self.due_if_life_at_risk)}"
        return f"{self.instrument} ({self.outcome}): {due}"


def reviews(history: History) -> dict[Digest, oversight.Review]:
    """Say what became of each incident that has a report or was withdrawn, by its leaf hash."""
    return oversight.reviews([_watch_act(logged) for logged in history.incidents])


def _watch_act(logged: Logged[Incident]) -> WatchAct:
    body = logged.predicate.to_dict()
    return WatchAct(logged.index, logged.leaf, Incident.NAME, body, logged.signers, logged.subject.digest)


def alarms(history: History) -> list[Logged[Incident]]:
    """List the incidents themselves, without the reports and withdrawals that follow them."""
    return [logged for logged in history.incidents if oversight.is_alarm(_watch_act(logged))]


def withdrawals(history: History) -> dict[Digest, str]:
    """For each incident that its own auditor has withdrawn, by leaf hash: what the withdrawal says."""
    reviewed = reviews(history)
    signers = {logged.leaf: set(logged.signers) for logged in alarms(history)}
    return {
        leaf: logged.predicate.description
        for logged in history.incidents
        if logged.predicate.kind == WITHDRAWAL
        for leaf in logged.predicate.acts
        if reviewed.get(leaf) == "withdrawn" and signers[leaf].intersection(logged.signers)
    }


def standing(report: Report, history: History) -> Report:
    """Return a report as it counts today: if its incident was withdrawn, the verdict is `incomplete`."""
    withdrawn = withdrawals(history)
    for logged in alarms(history):
        incident = logged.predicate
        if logged.leaf in withdrawn and (incident.kind, incident.reported_at) == (
            report.verdict,
            report.audited_at,
        ):
            return replace(
                report, verdict="incomplete", findings=(Finding("incomplete", withdrawn[logged.leaf]),)
            )
    return report


def checklist(logged: Logged[Incident]) -> list[str]:
    """The steps that follow an incident."""
    kind = logged.predicate.kind
    first = [_FIRST_STEP[kind]] if kind in _FIRST_STEP else []
    return [
        "[ ] " + step.replace("NUMBER", str(logged.index)).replace("TIME", str(logged.predicate.occurred_at))
        for step in (_DRIFT_STEPS if kind == DRIFT else (*first, *_STEPS))
    ]


def minute(time: Instant) -> str:
    """A time for people, rounded down to the minute."""
    return f"{str(time)[:16].replace('T', ' ')} UTC"


def deadlines(discovered: Instant, determination: Determination | None, pack: Pack) -> list[Deadline]:
    """The deadlines of all instruments in force on that day. An old determination rules none of them out."""
    data = strict_yaml.loads(
        files("mythos.watch").joinpath("deadlines.yaml").read_bytes(), where="deadlines.yaml"
    )
    rows: Sequence[_Row] = Reader({str: str, int: int}, RegimeError).read(
        tuple[_Row, ...], data, "deadlines.yaml"
    )
    in_force = {one.id: one for one in pack.instruments if one.in_force(discovered.datetime.date())}
    outcomes = (
        {one.id: f"{one.outcome} on {determination.on}" for one in determination.instruments}
        if determination
        else {}
    )

    def after(hours: int | None) -> Instant | None:
        return None if hours is None else discovered.plus(3600 * hours)

    return [
        Deadline(
            law.id,
            law.cite,
            str(law.verified_to),
            outcomes.get(law.id, "not determined"),
            after(row.hours),
            after(row.urgent_hours),
        )
        for row in rows
        if (law := in_force.get(row.instrument))
    ]


def report_lines(logged: Logged[Incident], clocks: Sequence[Deadline], note: str) -> list[str]:
    """The report on an incident, as plain text."""
    incident = logged.predicate
    return [
        f"Incident {logged.index}: {incident.kind} ({incident.severity})",
        f"Finding:     {incident.description}",
        f"Model:       {logged.subject.name} ({logged.subject.digest})",
        f"Hub:         {incident.hub}",
        f"Occurred:    {minute(incident.occurred_at)}",
        f"Discovered:  {minute(incident.reported_at)}",
        f"Log entry:   {logged.leaf}",
        *(f"Note:        {line}" for line in note.splitlines()),
        "",
        "Deadlines from discovery, if the law covers this model and incident (not legal advice):",
        *(line for one in clocks for line in (f"  {one}", f"    {one.cite}; verified to {one.verified_to}")),
        "",
        "Checklist:",
        *(f"  {step}" for step in checklist(logged)),
    ]
