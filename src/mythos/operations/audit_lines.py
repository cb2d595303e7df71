"""Format the results of `mythos watch` (audits, incidents, leak estimates) as lines for the terminal."""

from __future__ import annotations

import math
from typing import Final

from mythos.operations.audits import DriftEvidence, IncidentSummary
from mythos.units import Bytes
from mythos.watch.acceptance import Calibration, Tolerance
from mythos.watch.audit import VERDICTS, Report
from mythos.watch.drift import check
from mythos.watch.drift.encoder import excerpt
from mythos.watch.drift.evidence import BLIND_SPOTS
from mythos.watch.incidents import minute
from mythos.watch.leak import CHANNELS, Assumptions, Leak

_SHOWN: Final = 10
_UNSEEN: Final = "how tokens were chosen, what was left out of the prompt, and changes below the limit"


def audit(report: Report, seconds: float | None) -> list[str]:
    """Describe an audit. `seconds` is its CPU time, or None if this is the report of an earlier audit."""
    lines = [f"No new answers since the audit of {report.audited_at}:"] if seconds is None else []
    lines.append(VERDICTS[report.verdict])
    if report.unexplained:
        lines.append("The model was given text that no request explains. Ask the host where it comes from:")
        lines += [f"  > {passage}" for passage in report.unexplained]
    for finding in report.findings[:_SHOWN]:
        place = "" if finding.place is None else f", place {finding.place}"
        lines.append(
            f"  - {finding.reason}"
            + ("" if finding.batch is None else f" (see batch {finding.batch}{place})")
        )
    if len(report.findings) > _SHOWN:
        lines.append(f"  - and {len(report.findings) - _SHOWN:,} more findings, which --json lists")
    lines += [
        f"  answers  {report.answers:,} logged, {report.sampled:,} drawn, {report.rechecked:,} re-checked",
        *(f"           {count:,} not re-checkable: {why}" for why, count in report.skipped.items()),
    ]
    checked = f"  tokens   {report.tokens:,} checked ({report.mode})"
    if report.limit is None:
        lines.append(f"{checked}, {report.mismatches:,} differ, largest margin {report.largest_margin}")
    else:
        lines += [
            f"{checked}, mean deviation {report.deviation}, limit {report.limit}",
            f"  unseen   {_UNSEEN}",
        ]
    return lines if seconds is None else [*lines, f"  cost     {seconds:.1f} CPU seconds"]


def calibration(measured: Calibration | Tolerance) -> str:
    """Describe a calibration."""
    if isinstance(measured, Tolerance):
        return f"By {measured.tokens:,} honest tokens, the limit is a mean deviation of {measured.limit:.3f}."
    return f"{measured.mismatches:,} of {measured.tokens:,} honest tokens differ."


def drift(report: check.DriftReport | None, seconds: float) -> list[str]:
    """Describe an end-use check."""
    if report is None:
        return ["The end use was not checked: see --end-use and --requests."]
    return [
        check.VERDICTS[report.verdict],
        *(f"  - {text} (see: mythos watch evidence {number})" for number, text in report.alarms.items()),
        f"  requests {report.logged:,} new, {report.drawn:,} drawn, {report.scored:,} scored, "
        f"{report.without_text:,} without text",
        f"  tenants  {report.tenants:,} seen, {report.tenants_without_verdict:,} with too few requests",
        f"  cost     {seconds:.1f} CPU seconds",
        f"  {BLIND_SPOTS}",
    ]


def incident(listed: IncidentSummary) -> list[str]:
    """Describe an incident, with its deadlines unless it has been cleared."""
    logged = listed.logged.predicate
    state = {None: "no report yet", False: "report signed", True: "found harmless"}[listed.harmless]
    head = f"{listed.logged.index}  {minute(logged.reported_at)}  {logged.kind}: {logged.description}"
    if listed.withdrawal is not None:
        return [f"{head} (withdrawn)", f"    {listed.withdrawal}"]
    return [f"{head} ({state})", *(f"    {deadline}" for deadline in listed.deadlines if not listed.harmless)]


def drift_evidence(evidence: DriftEvidence) -> list[str]:
    """Describe the evidence for an end-use (drift) alarm."""
    against = "the earlier requests" if evidence.test == "change" else "ordinary requests"
    lines = [f"  compared with  {against}", f"  tenants        {', '.join(evidence.tenants)}"]
    for request in evidence.requests:
        text = "(the hub did not open it)" if request["text"] is None else excerpt(request["text"])
        lines.append(f"  {request['topic']:14} {text}")
    return lines


def leak(leak: Leak, assumed: Assumptions) -> list[str]:
    """Describe how much of the weights could have leaked, on what basis, and which egress limit to set."""

    def size(bits: int) -> str:
        return Bytes(math.ceil(bits / 8)).human

    def share(bits: int) -> str:
        return f"{size(bits)}, {bits / leak.copy_bits:.2%} of a copy"

    counted = leak.answers - leak.uncounted
    lines = [
        f"Audits cover {math.floor(100 * leak.covered_share)}% of the bytes that the hub has sent.",
        f"A copy has {size(leak.copy_bits)}, assuming that it compresses {assumed.compression:g} times.",
        f"Could have leaked in {counted:,} answers, given the audits: {share(leak.estimate_bits)}",
        *(f"  {size(bits):>10}  {CHANNELS[name]}" for name, bits in leak.channels.items() if bits),
    ]
    if leak.uncounted:
        lines.append(
            f"  Answers left out, with no usage statement and no audit of their sampling: {leak.uncounted:,}"
        )
    lines.append(f"If every byte carried weights: {share(leak.ceiling_bits)}")
    if leak.pending:
        lines.append(f"  Answers left out, because their hour has no usage statement yet: {leak.pending:,}")
    span = _duration(leak.days / 365.25)
    basis = f"The estimate rests on {leak.rechecked:,} re-checked answers and {span} of traffic"
    if leak.thin or leak.years is None:
        lines.append(f"{basis}: too thin to say how long a copy would take.")
    else:
        lines.append(f"{basis}. At that rate, a copy takes {_duration(leak.years)}.")
    if leak.granted_years is not None:
        lines.append(
            f"At the grant's limit and without audits, a copy takes {_duration(leak.granted_years)}."
        )
    return [*lines, _advice(leak, assumed)]


def _advice(leak: Leak, assumed: Assumptions) -> str:
    if leak.advised_limit is None:
        years = leak.copy_bits / 8 / leak.needed_limit / 365.25
        return (
            f"No practical egress limit is known to make a leak take {assumed.years:g} years.\n"
            f"This hub needs {Bytes(leak.needed_limit).human} a day; without audits, a copy then takes "
            f"{_duration(years)}."
        )
    condition = (
        "without audits" if leak.advised_limit == leak.safe_limit else "with traffic and audits as so far"
    )
    return f"For {assumed.years:g} years {condition}, grant {leak.advised_limit:,} bytes a day (--egress)."


def _duration(years: float) -> str:
    days = years * 365.25
    return f"{years:,.1f} years" if years >= 1 else f"{days:.1f} days" if days >= 1 else "less than a day"
