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
from mythos.wording.oversight import audit_notices, incident_notices
from mythos.wording.parties import PartyNames

_LABELS: Final = {"bad": "ALARM", "open": "caution", "plain": "note"}


def standing_lines(report: Report, path: Path) -> tuple[list[str], list[str]]:
    """Describe a verified dossier or log: its concerns, worst first, and its audits."""
    if report.kind == "dossier":
        passport = _passport(report, path)
        # The command has lines of its own for revocations, which say when the last lease ends.
        warnings = [notice for notice in concerns(passport) if notice.sentence.key != "revoked"]
        audited = audits(passport)
    else:
        roots = (entry for entry in report.entries if entry.trusted and entry.act == "trust-root")
        names = PartyNames.of(Trust.parse(entry.statement.predicate) for entry in roots)
        hubs = {status.terms.hub: status.terms.hub for status in report.grants if status.last_lease_end}
        warnings = incident_notices(report.oversight, names)
        audited = (
            audit_notices(report.oversight, names, hubs) if report.grants or report.oversight.audits else []
        )

    return (
        [f"{_LABELS[notice.tone]}: {notice.cited()}" for notice in warnings],
        [f"audit: {notice.cited()}" for notice in audited],
    )


def _passport(report: Report, path: Path) -> Passport:
    weights = Capture.of_file(read_evidence(path)).weights
    assert weights is not None  # noqa: S101 (a dossier's file always names its weights)

    acts = read([entry.data for entry in report.entries], report, [entry.index for entry in report.entries])
    time = report.cosigned
    witnessed = time and WitnessQuorum(time.earliest, tuple(report.witnesses), latest=time.latest)
    return fold(acts, weights, witnessed)
