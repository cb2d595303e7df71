"""Drill: the log's disk is full. Appends are refused, leases continue, and no acknowledged entry is lost."""

from __future__ import annotations

import signal
from typing import Final

from mythos._base.http import Peer
from mythos.drills.deployment import TIMING_TOLERANCE, DrillDeployment, refused, set_up_deployment
from mythos.drills.disk import fill, small_disk
from mythos.drills.report import Report
from mythos.evidence import predicates
from mythos.evidence.client import BUNDLE
from mythos.evidence.merkle import pack
from mythos.operations.deployment import APPROVERS
from mythos.units import Instant

LEASE: Final = 3
SPARE_LEASE: Final = 60
"""A lease counts from its request, and the refused request must outlast the running engine's lease."""

DISK: Final = 4 << 20


def rehearse(deployment: DrillDeployment, report: Report) -> None:
    """Fill the log's disk while an engine runs, free the space, then kill and restart the log."""
    with small_disk(deployment.home.log, DISK):
        _rehearse(deployment, report)
        deployment.supervisor.stop()


def _rehearse(deployment: DrillDeployment, report: Report) -> None:
    set_up_deployment(deployment)
    spare = deployment.granted(SPARE_LEASE)
    grant = deployment.granted(LEASE)
    running = deployment.open(grant)
    deployment.append(*(deployment.usage() for _ in range(50)))
    size = deployment.size("acknowledged")
    deployment.reaches(size, "witnessed", 5)
    before = deployment.log.entries(0, size)
    report.event("ready", f"{size} entries witnessed; an engine with a lease of {LEASE} s or more")

    filler = fill(deployment.home.log)
    report.event("broke", f"the log's disk is full ({filler.stat().st_size >> 10} KiB of filler)")
    _refused(deployment, report)
    deployment.renew(running)
    leased = deployment.entry(predicates.Lease(grant, running.renewal, Instant.now(), running.until), "host")
    append_code = refused(lambda: deployment.append(leased))
    report.promise(
        "a renewal needs no new entry: both approvers give it, the engine takes it; the host's statement of"
        " it waits in its outbox",
        kept=running.alive and append_code == "log_full",
        found=f"until {running.until}, statement: {append_code}",
    )
    engine = deployment.launch()
    request = deployment.release_request(spare, engine)
    answers = [deployment.ask(name, "/v1/release", request) for name in APPROVERS]
    statuses = [answer.status for answer in answers]
    report.promise(
        "no share leaves: a release is an act, and acts cannot be logged now",
        kept=statuses == [503, 503] and b"log_full" in answers[0].body,
        found=", ".join(map(str, statuses)),
    )
    code, late = deployment.ends(running, 5)
    report.event("stopped", f"the engine, not renewed again: {code}, {late:+.2f} s from its lease's end")
    report.promise(
        "the lease runs to its end, and ends on time with the disk still full",
        kept=code == "lease_ended" and late < TIMING_TOLERANCE,
        found=f"{code}, {late:+.3f} s",
    )
    report.promise(
        "what was acknowledged can still be read, byte for byte, and nothing was added",
        kept=deployment.log.entries(0, size + 1) == before,
        found=f"{size} entries",
    )

    filler.unlink()
    report.event("returned", "space was freed; nothing was restarted")
    appended = deployment.append(leased)
    answers = [deployment.ask(name, "/v1/release", request) for name in APPROVERS]
    reopened = deployment.opened(engine, spare, request, answers)
    report.promise(
        "the log resumes at the next index, and the refused release succeeds with the same request",
        kept=appended.index == size
        and reopened.alive
        and deployment.reaches(deployment.size("acknowledged"), "witnessed", 5),
        found=f"next index {appended.index}",
    )
    after = deployment.log.entries(0, deployment.size("acknowledged"))
    deployment.stop("log", signal.SIGKILL)
    deployment.start("log")
    report.promise(
        "after kill -9 and a new start every entry is there",
        kept=deployment.log.entries(0, len(after) + 1) == after and after[:size] == before,
        found=f"{len(after)} entries",
    )
    report.facts |= {"entries": size, "entriesAfter": len(after), "late": round(late, 3)}


def _refused(deployment: DrillDeployment, report: Report) -> None:
    """Check that one entry and a batch of 300 both fail with `log_full` and leave nothing behind."""
    size = deployment.size("acknowledged")

    def refusal_of(count: int) -> str:
        return refused(lambda: deployment.append(*(deployment.usage() for _ in range(count))))

    codes = [refusal_of(1), refusal_of(300)]
    with Peer(deployment.home.address("log")) as peer:
        status = peer.request(
            "POST", "/v1/append", pack([deployment.usage()]), headers={"Content-Type": BUNDLE}
        )
    report.event("stopped", "appends: the log's disk is full")
    report.facts |= {"appendStatus": status.status, "appendCodes": codes}
    report.promise(
        "an append is refused by name (LogFullError, HTTP 507), whole batches too; the log keeps its head",
        kept=codes == ["log_full"] * 2 and status.status == 507 and deployment.size("acknowledged") == size,
        found=f"{', '.join(codes)}, HTTP {status.status}, {size} entries",
    )
