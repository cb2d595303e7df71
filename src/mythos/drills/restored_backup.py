"""Drill: the log is restored from an older copy, which would fork it, and the witnesses notice."""

from __future__ import annotations

import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Final

from mythos._base.http import Peer, Reply
from mythos.drills.deployment import DrillDeployment, set_up_deployment, until
from mythos.drills.report import Report
from mythos.errors import MythosError, ProcessError
from mythos.evidence.log import Log
from mythos.evidence.merkle import tile_path, unpack
from mythos.evidence.note import Checkpoint, Note
from mythos.evidence.tiles import Projection
from mythos.evidence.witness import AddCheckpoint
from mythos.operations.deployment import WITNESSES

LATER: Final = 8


def rehearse(deployment: DrillDeployment, report: Report) -> None:
    """Back up the log, append more, restore it in two wrong ways, then recover without a fork."""
    set_up_deployment(deployment)
    live = deployment.home.log
    copy = deployment.home.path / "copy"
    newer = deployment.home.path / "newer"
    old = _backup(live, copy)
    deployment.append(*(deployment.usage() for _ in range(LATER)))
    head = Checkpoint.parse(Note.parse(deployment.log.wait(old + LATER)).text)
    entries = deployment.log.entries(0, head.size)
    report.event("ready", f"a copy of the log at {old} entries; both witnesses have since seen {head.size}")
    deployment.stop("log")
    shutil.copytree(live, newer)

    _database_alone(deployment, report, live, copy)
    _replace(live, copy)
    report.event("broke", f"the whole folder was put back from the copy, {old} entries; the log starts")
    _whole_folder(deployment, report, old, head)
    _grown_fork(deployment, report, copy, head)
    report.promise(
        "nothing that was witnessed is overwritten: both witnesses still hold the head they held",
        kept=all(deployment.witnessed_by(name) == head for name in WITNESSES),
        found=f"{head.size} entries",
    )
    _recover(deployment, report, newer, entries)
    report.facts |= {"copied": old, "witnessed": head.size}


def _backup(live: Path, copy: Path) -> int:
    """Take an online copy of the database and static files, and return its number of entries."""
    shutil.copytree(live, copy, ignore=shutil.ignore_patterns("log.db*", "lock", ".*"))
    with (
        closing(sqlite3.connect(live / "log.db")) as source,
        closing(sqlite3.connect(copy / "log.db")) as target,
    ):
        source.backup(target)
        size: int = target.execute("SELECT size FROM head").fetchone()[0]
    copy.chmod(0o700)
    return size


def _replace(live: Path, copy: Path) -> None:
    shutil.rmtree(live)
    shutil.copytree(copy, live)


def _database_alone(deployment: DrillDeployment, report: Report, live: Path, copy: Path) -> None:
    """Restore only log.db, leaving published files that are ahead of it."""
    published = (live / "checkpoint").read_bytes()
    for path in live.glob("log.db*"):
        path.unlink()
    shutil.copy(copy / "log.db", live / "log.db")
    report.event("broke", "log.db alone was put back from the copy; the static files are newer")
    message = ""
    try:
        deployment.start("log")
    except ProcessError as error:
        message = str(error)
    report.promise(
        "the service does not start, says why, and leaves the published checkpoint as it was",
        kept="the published checkpoint is ahead of the database" in message
        and (live / "checkpoint").read_bytes() == published,
        found=message.partition("; expected")[0] or "it started",
    )


def _whole_folder(deployment: DrillDeployment, report: Report, old: int, head: Checkpoint) -> None:
    """Restore the whole folder, so that only the witnesses can detect the rollback."""
    deployment.start("log")
    refusals: list[MythosError] = []
    acknowledged: list[int] = []

    def appended() -> bool:
        try:
            acknowledged.append(deployment.append(deployment.usage()).index)
        except MythosError as error:
            refusals.append(error)
        return bool(refusals)

    until(appended, 10)
    stopped = refusals[0].found if refusals else ""
    report.event("stopped", f"the log takes no entries: {stopped}")
    note = Note.parse(deployment.log.checkpoint())
    status = [_ask(deployment, name, old, (), note).status for name in WITNESSES]
    report.facts |= {"witnessStatus": status, "reason": stopped, "acknowledgedOnBranch": len(acknowledged)}
    report.promise("each witness refuses the older head (409)", kept=status == [409, 409], found=f"{status}")
    report.promise(
        "the log stops itself and says which witness saw what",
        kept="contradicts it" in stopped and str(head.size) in stopped,
        found=stopped,
    )
    report.promise(
        "nothing of the branch is witnessed",
        kept=deployment.size("witnessed") <= old,
        found=f"{len(acknowledged)} acknowledged before the witnesses answered, none witnessed",
    )
    deployment.stop("log")


def _grown_fork(deployment: DrillDeployment, report: Report, copy: Path, head: Checkpoint) -> None:
    """Grow a fork past the witnessed size, as anyone with the log's key could."""
    branch = deployment.home.path / "branch"
    shutil.copytree(copy, branch)
    log = Log.open(branch, deployment.key("owner", "log"), policy=None)
    try:
        log.append([deployment.usage() for _ in range(2 * LATER)])
        proof = tuple(log.consistency(head.size, log.size))
        replies = [_ask(deployment, name, head.size, proof, log.checkpoint) for name in WITNESSES]
        size = log.size
    finally:
        log.close()
    statuses = [reply.status for reply in replies]
    report.facts["grownForkStatus"] = statuses
    report.promise(
        "a branch that grew past the witnessed head is refused too (422: no proof leads there)",
        kept=statuses == [422, 422],
        found=f"{statuses} at {size} entries",
    )


def _ask(deployment: DrillDeployment, name: str, old: int, proof: tuple[bytes, ...], note: Note) -> Reply:
    body = AddCheckpoint(old, proof, note).to_bytes()
    with Peer(deployment.home.address(name), timeout=10) as peer:
        return peer.request("POST", "/add-checkpoint", body)


def _recover(deployment: DrillDeployment, report: Report, newer: Path, entries: list[bytes]) -> None:
    """Put the copy back, append the missing entries from the static files in order, then ask witnesses."""
    _replace(deployment.home.log, deployment.home.path / "copy")
    deployment.start("log", witnesses=())
    at = deployment.size("acknowledged")
    size = len(entries)
    bundle = Projection(newer).read(tile_path(None, 0, size))
    missing = unpack(bundle or b"")[at:]
    deployment.append(*missing)
    deployment.stop("log")
    deployment.start("log")
    report.event(
        "returned",
        f"the copy again, without witnesses; {len(missing)} entries appended from the static files",
    )
    appended = deployment.append(deployment.usage())
    deployment.log.wait(appended.index + 1, timeout=10)
    report.promise(
        "recovery: the same entries in the same order give the same log, and both witnesses cosign again",
        kept=deployment.log.entries(0, size) == entries
        and appended.index == size
        and all(deployment.witnessed_by(name).size == size + 1 for name in WITNESSES),
        found=f"{size + 1} entries witnessed",
    )
