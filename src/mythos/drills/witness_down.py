"""Drill: a witness is down for a day. Entries are published but not witnessed, and leases continue.

The witness is really stopped, but only for seconds. The day is simulated by injecting the approvers' clock,
against the same log and stalled checkpoint. The quorum needs both that witness and the owner's; a witness run
by the host never counts.
"""

from __future__ import annotations

import time
from pathlib import Path
from typing import Final

from mythos.custody import Approver, Live, RenewalRequest, sign_message
from mythos.custody.lease import Lease, LeaseClock, LeaseTerm
from mythos.drills.deployment import (
    TIMING_TOLERANCE,
    BackgroundCall,
    DrillDeployment,
    RunningEngine,
    expect,
    refused,
    set_up_deployment,
    until,
)
from mythos.drills.report import Report
from mythos.errors import MythosError
from mythos.evidence.client import LogClient
from mythos.evidence.merkle import leaf_hash, verify_consistency
from mythos.evidence.note import Checkpoint, Note
from mythos.evidence.predicates import Grant, Revocation
from mythos.evidence.statement import Envelope
from mythos.home.key_pairs import hpke_key
from mythos.home.party import Party, follower
from mythos.operations.deployment import APPROVERS, WITNESSES
from mythos.operations.grants import IssuedGrant
from mythos.operations.grants import issue as issue_grant
from mythos.units import Digest, Instant

SHORT: Final = 4
LONG: Final = 12 * 3600
HOURS: Final = (0, 5, 7, 13, 24)
SLOW: Final = 2.0
"""Seconds within which an append must be acknowledged and published, witness or not."""


def rehearse(deployment: DrillDeployment, report: Report) -> None:
    """Stop and restart a witness while two engines run and a grant is about to be issued."""
    set_up_deployment(deployment)
    waiting = deployment.approved(LONG)
    spare = deployment.granted(LONG)
    long, short = (deployment.open(deployment.granted(lease)) for lease in (LONG, SHORT))
    deployment.log.wait(deployment.size("acknowledged"))
    stalled = Checkpoint.parse(Note.parse(deployment.log.checkpoint("witnessed")).text)
    report.event(
        "ready", f"{stalled.size} entries witnessed; two engines, leases of at least {SHORT} s and 12 h"
    )

    deployment.stop(WITNESSES[0])
    report.event("broke", f"{WITNESSES[0]} is stopped; {WITNESSES[1]} runs")
    _appends(deployment, report, stalled)
    _renewals(deployment, report, short, long)
    deployment.append(deployment.entry(Revocation(long.grant, "rehearsed", Instant.now()), "owner"))
    code = refused(lambda: deployment.renew(long))
    report.promise(
        "a revocation counts as soon as it can be read, witnessed or not", kept=code == "revoked", found=code
    )
    issue = BackgroundCall(lambda: _issue(deployment, waiting)).begin()
    _unwitnessed_grant(deployment, report)
    engine = deployment.launch()
    request = deployment.release_request(spare, engine)
    size = deployment.size("acknowledged")
    releases = [
        BackgroundCall(lambda n=name: deployment.ask(n, "/v1/release", request)).begin() for name in APPROVERS
    ]
    _renewal_behind(deployment, report, short, size)
    _short_ends(deployment, report, short)
    waits = [pending.wait(0) is None for pending in (*releases, issue)]
    report.event("stopped", "a requested release and grant are waiting; no share has been released")
    report.promise(
        "no share leaves and no grant is issued while the head is not witnessed",
        kept=waits == [True] * 3 and deployment.size("witnessed") == stalled.size,
        found=f"{stalled.size} witnessed",
    )

    deployment.start(WITNESSES[0])
    back = time.monotonic()
    report.event("returned", f"{WITNESSES[0]} runs again")
    _catches_up(deployment, report, stalled, back)
    granted = issue.wait(15)
    answers = [pending.wait(15) for pending in releases]
    opened = refused(lambda: deployment.opened(engine, spare, request, answers))
    report.promise(
        "the grant and the release that waited go through, nobody has to ask again",
        kept=isinstance(granted, IssuedGrant) and opened == "",
        found=opened or "granted, released, opened",
    )


def _issue(deployment: DrillDeployment, request: Path) -> IssuedGrant:
    with Party(deployment.home, "owner") as owner:
        return issue_grant(owner, request)


def _appends(deployment: DrillDeployment, report: Report, stalled: Checkpoint) -> None:
    began = time.monotonic()
    appended = [deployment.append(deployment.usage()) for _ in range(5)]
    acknowledged = time.monotonic() - began
    size = appended[-1].index + 1
    published = deployment.reaches(size, "published", SLOW)
    code = refused(lambda: deployment.log.wait(size, "witnessed", timeout=0.3))
    report.event("went on", f"5 appends acknowledged in {acknowledged:.2f} s, and published")
    report.event("stopped", f"nothing beyond entry {stalled.size} is witnessed ({code})")
    report.promise(
        "appends are acknowledged and published without the witness",
        kept=published and acknowledged < SLOW,
        found=f"{size} entries",
    )
    report.promise(
        "nothing new is witnessed, and a caller that waits for it is told so",
        kept=code == "timeout" and deployment.size("witnessed") == stalled.size,
        found=code,
    )
    report.facts |= {"witnessed": stalled.size, "acknowledgedInOutage": size}


def _renewals(deployment: DrillDeployment, report: Report, short: RunningEngine, long: RunningEngine) -> None:
    """Check that renewals use the last witnessed checkpoint until it is too old."""
    deployment.renew(short)
    deployment.renew(long)
    report.event("went on", "both engines are renewed on the last witnessed head")
    renewed, still_valid = _day(deployment, long)
    report.event("injected", f"approvers' clocks at hours {', '.join(map(str, HOURS))} of the outage")
    report.promise(
        "renewals go on for six hours, and then no more: a revocation could be missing",
        kept=renewed == [True, True, False, False, False],
        found=f"given at hours {HOURS}: {renewed}",
    )
    report.promise(
        "a lease that is not renewed is over after its 12 hours, in the middle of the outage",
        kept=still_valid == [True, True, True, False, False],
        found=f"runs at hours {HOURS}: {still_valid}",
    )
    report.facts["hours"] = [
        {"hour": h, "renewalGiven": g, "leaseWithoutRenewal": v}
        for h, g, v in zip(HOURS, renewed, still_valid, strict=True)
    ]


def _day(deployment: DrillDeployment, running: RunningEngine) -> tuple[list[bool], list[bool]]:
    """For each hour, return whether an approver would renew and whether an unrenewed lease still runs."""
    began = Instant.now()
    party = APPROVERS[0]
    key = deployment.key(party)
    term = LeaseTerm(key.verify_key, began.plus(LONG))
    lease = Lease(
        running.grant, Digest.of(running.request), began.plus(48 * 3600), (term,), LeaseClock(began, 0.0)
    )
    renewed: list[bool] = []
    with LogClient(deployment.home.address("log")) as client:
        view = follower(deployment.home, client)
        for hour in HOURS:
            now = began.plus(hour * 3600)
            approver = Approver(
                deployment.home.party(party),
                key,
                hpke_key(deployment.home, party),
                client,
                view,
                clock=lambda n=now: n,
            )
            request = RenewalRequest(running.grant, Digest.of(running.request), 100 + hour, now)
            message = sign_message(request, deployment.weights, deployment.key("host"))
            renewed.append(refused(lambda a=approver, m=message: a.renew(m)) == "")
    still_valid = [isinstance(lease.check(lease.now(hour * 3600.0)), Live) for hour in HOURS]
    return renewed, still_valid


def _unwitnessed_grant(deployment: DrillDeployment, report: Report) -> None:
    """Check that approvers release nothing under a grant that is acknowledged but not witnessed."""
    grants: list[Digest] = []

    def appended() -> bool:
        size = deployment.size("acknowledged")
        new = deployment.log.entries(deployment.size("witnessed"), size)
        grants.extend(
            Digest(leaf_hash(data)) for data in new if Envelope.parse(data).statement().act == Grant.NAME
        )
        return bool(grants)

    until(appended, 10)
    engine = deployment.launch()
    request = deployment.release_request(grants[0], engine)
    codes = [refused(lambda n=name: expect(deployment.ask(n, "/v1/release", request))) for name in APPROVERS]
    deployment.loop.run(engine.close())
    report.promise(
        "a grant that is acknowledged but not witnessed releases nothing",
        kept=codes == ["not_witnessed"] * 2,
        found=", ".join(codes),
    )


def _renewal_behind(deployment: DrillDeployment, report: Report, running: RunningEngine, size: int) -> None:
    """Record whether an approver still answers a renewal while its release waits for the witness."""
    until(lambda: deployment.size("acknowledged") >= size + len(APPROVERS), 5)
    request = deployment.renewal_request(running)
    code = refused(lambda: expect(deployment.ask(APPROVERS[0], "/v1/renew", request, seconds=0.5)))
    if code:
        report.event("stopped", "a renewal asked for now waits behind the release, up to its 30 s")
    else:
        report.event("went on", "renewals are answered while the release waits")
    report.facts["renewalBehindRelease"] = code or "given"


def _short_ends(deployment: DrillDeployment, report: Report, running: RunningEngine) -> None:
    code, late = deployment.ends(running, 5)
    report.event(
        "stopped", f"the engine that was not renewed again: {code}, {late:+.2f} s from its lease's end"
    )
    report.promise(
        "a lease runs on through the outage and ends on time",
        kept=code == "lease_ended" and late < TIMING_TOLERANCE,
        found=f"{code}, {late:+.3f} s",
    )
    report.facts["late"] = round(late, 3)


def _catches_up(deployment: DrillDeployment, report: Report, stalled: Checkpoint, back: float) -> None:
    caught = until(lambda: deployment.size("witnessed") >= deployment.size("acknowledged"), 15)
    seconds = time.monotonic() - back
    note = Note.parse(deployment.log.checkpoint("witnessed"))
    now = Checkpoint.parse(note.text)
    proof = deployment.log.consistency(stalled.size, now.size)
    try:
        verify_consistency(stalled.size, now.size, proof, stalled.root, now.root)
        fork = ""
    except MythosError as error:
        fork = error.code
    signers = {signature.name for signature in note.signatures} & set(WITNESSES)
    report.event("went on", f"{now.size} entries witnessed {seconds:.2f} s after its return")
    report.facts |= {"caughtUp": now.size, "caughtUpSeconds": round(seconds, 2)}
    report.promise(
        "everything catches up without a fork, cosigned by both",
        kept=caught and not fork and len(signers) == len(WITNESSES),
        found=fork or f"{stalled.size} to {now.size} entries proven, {', '.join(sorted(signers))}",
    )
