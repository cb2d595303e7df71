"""What `mythos verify` prints below its verdict: genuine evidence can still hold an alarm."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from mythos.dossier.acts import read
from mythos.dossier.build import Capture
from mythos.dossier.concerns import audits, concerns
from mythos.dossier.passport import Passport, WitnessQuorum, fold
from mythos.evidence.trust import Trust
from mythos.evidence.verify import read_evidence
from mythos.evidence.verify_report import Report
from mythos.wording.oversight import Notice, audit_notices, incident_notices
from mythos.wording.parties import PartyNames

_LABELS: Final = {"bad": "ALARM", "open": "caution", "plain": "note"}


def standing_lines(report: Report, path: Path) -> tuple[list[str], list[str]]:
    """Return two lists of lines on a verified dossier or log: its alarms, and all else, audits included."""
    if report.kind == "dossier":
        warnings, latest_audits = _notices_of_dossier(_passport(report, path))
    else:
        warnings, latest_audits = _notices_of_log(report)

    warning_lines = [f"{_LABELS[notice.tone]}: {notice.cited()}" for notice in warnings]
    audit_lines = [f"audit: {notice.cited()}" for notice in latest_audits]

    alarm_count = sum(notice.tone == "bad" for notice in warnings)  # they are sorted worst first
    return warning_lines[:alarm_count], warning_lines[alarm_count:] + audit_lines


def _notices_of_dossier(passport: Passport) -> tuple[list[Notice], list[Notice]]:
    """Return the concerns about one model, and its latest audits."""
    # The command has lines of its own for revocations, which say when the last lease ends.
    warnings = [notice for notice in concerns(passport) if notice.sentence.key != "revoked"]
    return warnings, audits(passport)


def _notices_of_log(report: Report) -> tuple[list[Notice], list[Notice]]:
    """Return the standing incidents of a whole log, and its latest audits."""
    roots = [entry for entry in report.entries if entry.trusted and entry.act == "trust-root"]
    names = PartyNames.of(Trust.parse(entry.statement.predicate) for entry in roots)

    incidents = incident_notices(report.oversight, names)
    # Without a grant there is nothing to audit, so the notice that nobody has audited is left out.
    if not report.grants and not report.oversight.audits:
        return incidents, []

    leased_hubs = {status.terms.hub: status.terms.hub for status in report.grants if status.last_lease_end}
    return incidents, audit_notices(report.oversight, names, leased_hubs)


def _passport(report: Report, path: Path) -> Passport:
    """Sum up the dossier at `path` from the entries that the verifier has already checked."""
    weights = Capture.of_file(read_evidence(path)).weights
    assert weights is not None  # noqa: S101 (a dossier's file always names its weights)

    entries = [entry.data for entry in report.entries]
    indices = [entry.index for entry in report.entries]
    acts = read(entries, report, indices)

    time = report.cosigned
    quorum = WitnessQuorum(time.earliest, tuple(report.witnesses), latest=time.latest) if time else None
    return fold(acts, weights, quorum)
