"""Runs an adaptation job (`mythos sandbox`): has the base model decrypted, stores the output, logs the work.

This process (the front) never sees the base model, the training text or the adapter; only the engine does.
The front relays the key shares, and stores ciphertext and compute ledger lines as they arrive. It signs the
engine's statements after checking that they refer to this sealed output and this ledger. The lease is renewed
while the engine works; if the engine stops, the work ends and that is logged.

    OUT/compute.ledger     every operation that was counted, also of work that ended too early
    OUT/sealed, OUT/keys.json    the adapter for this hub, and the shares of its key; `custody.inside`
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import secrets
import shutil
from collections.abc import AsyncGenerator, Callable, Generator, Mapping
from contextlib import AbstractContextManager, aclosing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from mythos._base.files import append, append_line, private_folder, sync_folder
from mythos.compute.ledger import read
from mythos.custody import Follower, Record, check
from mythos.custody.inside import KEYS_FILE, WrappedKeys
from mythos.custody.sealed import SealManifest
from mythos.engines import Ended, Frame
from mythos.errors import EngineError, GrantError, HubError, InputError, LeaseError, MythosError, SealError
from mythos.evidence.note import SigningKey, decode64
from mythos.evidence.predicates import ModelIdentity, Predicate, TrainingCompute
from mythos.evidence.statement import Statement, Subject
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.backends.sealed import Release, Site
from mythos.hub.storage.publishing import publishing
from mythos.hub.storage.receipts import Receipts, Vault
from mythos.hub.storage.store import open_store
from mythos.units import Digest, Instant

__all__ = ["LEDGER", "Done", "Place", "work"]

LEDGER: Final = "compute.ledger"
_SEALED: Final = "sealed"
_PUBLISH_SECONDS: Final = 20.0
_ALLOWED_ACTS: Final = ["derivation", "evaluation", "training-compute", "training-run"]
"""The statements an engine may have its hub sign about its output: all of these, or none."""


@dataclass(frozen=True, slots=True)
class Place:
    """The folders and the log that an adaptation job uses.

    Attributes:
        folder: the private folder of this hub's jobs, with the statements that are not logged yet.
        log: the log's address.
        out: the output folder, which the job creates.
    """

    folder: Path
    log: str
    out: Path


@dataclass(frozen=True, slots=True)
class Done:
    """A finished job: the sealed folder's manifest, its key holders and the engine's statements."""

    manifest: SealManifest
    kept: WrappedKeys
    statements: tuple[Statement, ...]
    facts: Mapping[str, Any] = field(default_factory=dict[str, Any])


async def work(
    place: Place,
    site: Site,
    signer: SigningKey,
    follower: Follower,
    tell: Callable[[Frame], None],
    *,
    renew: bool = True,
    keeping: Callable[[], AbstractContextManager[object]] = contextlib.nullcontext,
) -> Done:
    """Open the weights, run the job, store and log the result. An aborted job leaves only its ledger.

    Args:
        place: the working folder, log address and output folder.
        site: the grant, the sealed folder and the message for the engine.
        signer: the hub's key.
        follower: this hub's verified view of the log.
        tell: called with each progress frame.
        renew: whether to renew the lease; otherwise the job stops when it expires.
        keeping: entered while the result is stored and logged; raises if that is no longer allowed.

    Raises:
        InputError: the folder belongs to another job.
        GrantError: not granted for this purpose, an approver refused, or the grant was revoked meanwhile.
        LeaseError: the lease ended first, and with it the work.
        EngineError: the engine ended otherwise.
        HubError: another sandbox of this hub is at work, or the disk is full.
        MythosError: what the work itself raised, under its own code.
    """
    with open_store(private_folder(place.folder), exclusive=True) as store, _draft_folder(place.out) as draft:
        receipts = Receipts(store, Vault(secrets.token_bytes(32)), signer, place.log, follower.monitor)
        async with publishing(receipts, asyncio.Event()):
            release = Release(site, signer, follower, receipts)
            serving = await release.open()
            async with _leased(release, serving, renew=renew):
                facts = await _collect(serving, place.out, draft, tell)
            with keeping():
                done = _finish(place.out, draft, facts)
                about = Subject(done.manifest.weights.name, done.manifest.weights.root)
                own = (_identity(done.manifest), done.manifest.predicate())
                await receipts.post([*done.statements, *(one.statement(about) for one in own)])
                async with asyncio.timeout(_PUBLISH_SECONDS):
                    await receipts.publish()
    return done


@contextlib.contextmanager
def _draft_folder(out: Path) -> Generator[Path]:
    """Yield a folder for incoming ciphertext. Partial output is removed, so it cannot pass as complete."""
    if out.exists() and any(out.iterdir()):
        raise InputError(f"{out} is not empty", expected="a new folder", advice="Choose another with --out.")
    draft = private_folder(out) / f".{_SEALED}"
    try:
        draft.mkdir(mode=0o700)
    except FileExistsError as error:
        raise InputError(f"another work is under way in {out}", advice="Choose another --out.") from error
    try:
        yield draft
    except OSError as error:
        if error.errno not in {errno.ENOSPC, errno.EDQUOT}:
            raise
        raise HubError(
            "the disk is full",
            found=str(out),
            code="disk_full",
            advice="Make room and begin again: what was not kept whole is gone with the engine.",
        ) from error
    finally:
        if draft.exists():
            shutil.rmtree(draft)
            (out / KEYS_FILE).unlink(missing_ok=True)
            with contextlib.suppress(OSError):
                out.rmdir()


@contextlib.asynccontextmanager
async def _leased(release: Release, serving: Serving, *, renew: bool) -> AsyncGenerator[None]:
    """Renew the lease during the block; on exit, close the engine and log the wipe.

    A revoked grant ends the work as soon as the log or an approver reports it.
    """
    current = serving
    revoked = list[GrantError]()

    async def renewals() -> None:
        nonlocal current
        while renew:
            await asyncio.sleep(max(current.until.since(Instant.now()) / 2, 0.2))
            try:
                current = await release.renew(current)
            except (MythosError, OSError) as error:
                if isinstance(error, GrantError) and error.code == "revoked":
                    revoked.append(error)
                    await serving.engine.close()
                    return

    async def watch() -> None:
        revoked.append(GrantError(f"revoked: {(await release.revoked()).detail}", code="revoked"))
        await serving.engine.close()

    renewing = asyncio.create_task(renewals())
    watching = asyncio.create_task(watch())
    try:
        yield
    except EngineError as error:
        if revoked:
            raise revoked[0] from error
        if error.code not in {"lease_ended", "grant_ended"}:
            raise
        raise LeaseError(
            "the lease ended before the work was done",
            found=f"until {current.until}",
            code=error.code,
            advice="Ask the approvers for a longer lease or for renewals, or give fewer --minutes.",
        ) from error
    finally:
        renewing.cancel()
        watching.cancel()
        running = not serving.engine.ended.done()
        ended = await serving.engine.close()
        if revoked:
            ended = Ended("stopped", "the grant was revoked")
        elif running:
            ended = Ended("stopped", "the work is over")
        await release.wiped(current, ended)


async def _collect(serving: Serving, out: Path, draft: Path, progress: Callable[[Frame], None]) -> Frame:
    """Store the engine's output as it arrives, and return the final frame."""
    async with aclosing(serving.process.ask_for("work", {})) as frames:
        async for frame in frames:
            match frame:
                case {"kind": "failed"}:
                    raise EngineError(frame["message"], code=frame["code"])
                case {"kind": "done"}:
                    return frame
                case {"ledger": line}:
                    append_line(out / LEDGER, line.encode())
                case {"file": name, "data": data}:
                    _extend(_output_path(out, draft, name), decode64(data))
                case _:
                    progress(frame)
    raise HubError("the engine said nothing more")


def _output_path(out: Path, draft: Path, name: str) -> Path:
    """The path for a file from the engine. Names that could leave the folder are refused."""
    if name != Path(name).name or name.startswith("."):
        raise SealError("the engine names a file that leaves its folder", found=name[:80])
    return out / KEYS_FILE if name == KEYS_FILE else draft / name


def _extend(path: Path, data: bytes) -> None:
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        append(descriptor, data)
    finally:
        os.close(descriptor)


def _finish(out: Path, draft: Path, facts: Frame) -> Done:
    """Check that the seal, keys, statements and ledger match, then move the output into place."""
    manifest, problems = check(draft)
    if problems:
        raise SealError("what the engine sealed is not whole", found=problems[0].message)
    kept = WrappedKeys.parse((out / KEYS_FILE).read_bytes())
    statements = tuple(Statement.parse(decode64(statement)) for statement in facts.get("statements", ()))
    digests = {subject.digest for statement in statements for subject in statement.subjects}
    if kept.manifest != manifest.digest or digests - {manifest.weights.root}:
        raise SealError("the engine speaks of something else than it sealed", expected=str(manifest.digest))
    acts = sorted(str(statement.act) for statement in statements)
    if acts not in ([], _ALLOWED_ACTS):
        raise SealError(
            "the engine would have more said", expected=", ".join(_ALLOWED_ACTS), found=str(acts)[:200]
        )
    for statement in statements:
        if statement.act == TrainingCompute.NAME:
            head = read(out / LEDGER).head.digest
            if TrainingCompute.of(statement).record_digest != head:
                raise SealError("the compute that is stated is not the ledger's", expected=str(head))
    draft.rename(out / _SEALED)
    sync_folder(out)
    return Done(manifest, kept, statements, facts)


def _identity(manifest: SealManifest) -> ModelIdentity:
    """Build the statement that binds the adapter's name to its digest."""
    return ModelIdentity(
        name=manifest.weights.name,
        version=str(manifest.release),
        manifest=manifest.weights.to_predicate(),
        format="lora",
        licence=None,
        source=None,
        parameters=None,
        architecture=None,
        identified_at=manifest.sealed_at,
    )


def find_statement(record: Record, kind: type[Predicate], about: Digest) -> bytes:
    """Return the log's signed statement of this kind about these weights or data.

    Raises:
        InputError: the log holds none that is trusted, or those of several organisations.
    """
    entries = [
        entry for entry, _ in record.all(kind) if about in {s.digest for s in entry.statement.subjects}
    ]
    owners = {record.organisation(signer) for entry in entries for signer in entry.signers} - {""}
    if len(owners) != 1:
        raise InputError(
            f"whose is {about}?",
            expected=f"one organisation that logged a trusted {kind.NAME}",
            found=", ".join(sorted(owners)) or "none",
            advice="See: mythos log show",
        )
    return entries[-1].data
