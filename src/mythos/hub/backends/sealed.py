"""The front's part in a key release: ask the approvers, relay their shares to the engine, log the outcome.

The front signs requests and forwards encrypted blobs that it cannot open. Before contacting an approver it
checks the grant in the part of the log that two witnesses have cosigned. Statements go through the hub's
outbox. A fact stored with them marks an engine as open, so that a killed hub can log the wipe after it
restarts.

If a supervisor keeps file descriptors for this process (`leave`), the engine survives a killed front. The
next front resumes from the inherited connection (`left`) and the lease stored in hub.db.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import importlib.metadata
import json
import logging
import secrets
import socket
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from mythos import __version__
from mythos._base.http import Peer
from mythos._base.resources import cores
from mythos.custody import (
    Follower,
    Granted,
    Refused,
    ReleaseRequest,
    RenewalRequest,
    read_manifest,
    sign_message,
)
from mythos.custody.grant import check
from mythos.custody.hardware import Prover, release_about, renewal_about
from mythos.custody.presence import Present, boot_id
from mythos.custody.release import with_evidence
from mythos.engines import Ended, Engine, Frame, LoadOptions
from mythos.engines.client import ALONE
from mythos.errors import EngineError, GrantError, HubError, InputError, MythosError
from mythos.evidence import predicates
from mythos.evidence.note import SigningKey, decode64, encode64
from mythos.evidence.statement import Json, Statement, Subject
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.backends.revocation import be_present, until_revoked
from mythos.hub.storage.receipts import Receipts
from mythos.units import Digest, Instant

__all__ = ["Release", "Site"]

_LOG: Final = logging.getLogger("mythos.hub")
_OPEN_SECONDS: Final = 300.0
_SLOWEST_DISK: Final = 10e6  # bytes a second: opening has this long for each byte, beyond `_OPEN_SECONDS`
_REPLY_SECONDS: Final = 60.0
_FACT: Final = "engine"
_SERVING: Final = "serving"
_POLL_SECONDS: Final = 1.0

TAKE: Final = "take"
TAKEN: Final = "taken"
MOVED: Final = "grants"
"""Keys in the hub's database: the grant to switch to, the last one tried with its error, successors."""


@dataclass(frozen=True, slots=True)
class Site:
    """What a host opens, and where.

    Attributes:
        grant: the grant's leaf in the log.
        folder: the sealed folder.
        approvers: release services by the approver's key name.
        runtime: a short private folder for the library's socket.
        load: sizes.
        purpose: what the engine does; the grant must be for it.
        engine: the command that starts it; empty for the one that answers requests.
        library: the library that the engine uses, for the statement.
        message: extra fields sent to the engine with the release.
        adapter: opened beside the base, under a grant of its own; it is then the model that is served.
        instance: this hub's name in its home, where there are several.
        machine: proves what runs here, where the grant asks for hardware that does.
        boot: identifies the machine of the front; a grant serves on one machine at a time.
    """

    grant: Digest
    folder: Path
    approvers: Mapping[str, str]
    runtime: Path
    load: LoadOptions = field(default_factory=LoadOptions)
    purpose: str = "serve"
    engine: tuple[str, ...] = ()
    library: str = "xllamacpp"
    message: Mapping[str, Any] = field(default_factory=dict[str, Any])
    adapter: Site | None = None
    instance: str = ""
    machine: Prover | None = None
    boot: str = field(default_factory=boot_id)

    @property
    def parts(self) -> tuple[Site, ...]:
        """The base, and the adapter where there is one."""
        return (self,) if self.adapter is None else (self, self.adapter)


@dataclass(slots=True)
class _Part:
    """A sealed folder that was released: the grant, the signed request, the approvers' answers by name."""

    site: Site
    granted: Granted
    signed: bytes
    answers: dict[str, bytes]

    @property
    def about(self) -> Subject:
        return Subject(self.granted.request.model, self.granted.request.weights)

    @property
    def message(self) -> Frame:
        return {
            "folder": str(self.site.folder.resolve()),
            "request": encode64(self.signed),
            "answers": [encode64(one) for one in self.answers.values()],
        }


class Release:
    """Opens the weights, renews the lease and logs both, for one grant (a `keeper.Opener`).

    Args:
        site: what is opened, and where.
        signer: the hub's key.
        follower: the log as this hub reads it.
        receipts: where statements and facts go.
        left: the engine connection inherited from a killed front.
        leave: saves that connection for the next front. Without it, the engine exits with this front.
    """

    def __init__(
        self,
        site: Site,
        signer: SigningKey,
        follower: Follower,
        receipts: Receipts,
        *,
        left: socket.socket | None = None,
        leave: Callable[[int], None] | None = None,
    ) -> None:
        self._session = secrets.token_hex(16)
        self._site = site
        self._signer = signer
        self._follower = follower
        self._receipts = receipts
        self._left = left
        self._leave = leave
        self._refused = ""
        self._parts: list[_Part] = []
        self._ends: list[tuple[Digest, Subject]] = []
        self._renewal = 0
        self._build = f"mythos {__version__}, {site.library} {importlib.metadata.version(site.library)}"

    async def open(self) -> Serving:
        """Start an engine, have the weights released to it, and open them; or go on with one that is open.

        Raises:
            GrantError: the grant does not hold, or an approver refused; a `refused` statement says so.
            InputError: the sealed folder is not the one that was granted.
            NetworkError, LogError, EngineError: try again.
        """
        self._site = await self._as_taken(self._site)
        if self._left is not None and (serving := await self._reattach(self._left)):
            return serving
        await self._recover()
        granted = await asyncio.to_thread(self.check_grants)
        engine = await Engine.launch(command=self._site.engine)
        try:
            serving = await self._open(engine, granted)
        except BaseException:
            await engine.close()
            raise
        if self._leave is not None:
            self._leave(engine.descriptor)
        return serving

    async def _reattach(self, left: socket.socket) -> Serving | None:
        """Reattach to a killed front's engine under its lease; None if a new engine is needed.

        Raises:
            LogError, NetworkError: the grant cannot be checked now. The engine waits a while.
        """
        self._left = None
        try:
            engine = await Engine.take_up(left)
        except EngineError as error:
            _LOG.warning("%s", error)
            return None
        try:
            serving = await self._restore(engine, json.loads(await self._receipts.fact(_SERVING) or b"{}"))
        except (GrantError, EngineError, InputError, LookupError, ValueError) as error:
            _LOG.warning("the engine of the former front is ended: %s", error)
            await engine.close()
            return None
        _LOG.warning("the former front was killed; its engine (process %d) goes on", engine.pid)
        return serving

    async def _restore(self, engine: Engine, state: Mapping[str, Any]) -> Serving:
        """Restore the serving state that the previous front saved with its last lease."""
        parts: list[_Part] = []
        for site, (signed, names) in zip(self._site.parts, state["parts"], strict=True):
            granted = await asyncio.to_thread(self._granted, site)
            parts.append(_Part(site, granted, decode64(signed), dict.fromkeys(names, b"")))
        if state["build"] != self._build:
            raise EngineError("it is of another release", expected=self._build, found=state["build"])
        if engine.hello["request"] != str(Digest.of(parts[0].signed)):
            raise EngineError("it was opened for another request than this hub's last")
        self._parts, self._renewal = parts, state["renewal"]
        self._ends = self._decode_ends(await self._receipts.fact(_FACT) or b"[]")
        return self._serving(engine, state["lease"], state["size"])

    async def renew(self, serving: Serving, /) -> Serving:
        """Ask every approver for a renewal and have the engine verify them; a quorum of them is enough.

        Raises:
            MythosError: too few renewed; the lease is what it was.
        """
        self._renewal += 1
        now = Instant.now()
        renewals = [await self._request_renewals(part, now) for part in self._parts]
        tokens = [[encode64(token) for token in results] for results, _ in renewals]
        reply = await serving.process.renew({"renewals": tokens[0], "adapterRenewals": tokens[1:]})
        until = Instant.parse(reply["until"])
        if until <= serving.until and (failed := [error for _, errors in renewals for error in errors]):
            raise failed[0]
        lease = {**serving.lease, "renewal": self._renewal, "from": str(now), "until": str(until)}
        serving = replace(serving, lease=lease, until=until)
        statements = [
            predicates.Lease(part.site.grant, self._renewal, now, until).statement(part.about)
            for part in self._parts
        ]
        await self._receipts.post(statements, **{_SERVING: self._resume_state(serving)})
        return serving

    async def _request_renewals(self, part: _Part, now: Instant) -> tuple[list[bytes], list[MythosError]]:
        """The renewals of those approvers who gave one, and why the others did not."""
        released = Digest.of(part.signed)
        evidence = await self._proof(
            part.site, part.granted, renewal_about(part.site.grant, released, self._renewal)
        )
        message = RenewalRequest(part.site.grant, released, self._renewal, now, _evidence_digest(evidence))
        request = with_evidence(sign_message(message, part.about.digest, self._signer), evidence)
        names = [
            name for name in _approvers(part.granted) if name in part.answers or name in part.site.approvers
        ]
        calls = [self._ask(part.site, name, "/v1/renew", request) for name in names]
        results = await asyncio.gather(*calls, return_exceptions=True)
        if broken := [
            one for one in results if isinstance(one, BaseException) and not isinstance(one, MythosError)
        ]:
            raise broken[0]
        tokens = [one for one in results if isinstance(one, bytes)]
        errors = [one for one in results if isinstance(one, MythosError)]
        if not tokens:
            raise errors[0]
        return tokens, errors

    async def watch(self, serving: Serving, /) -> Ended | Serving:
        """Wait for a revocation, the end of presence at the approvers, or a switch to another grant."""
        tasks: list[asyncio.Task[Ended | Serving]] = [
            asyncio.create_task(self.revoked()),
            *(asyncio.create_task(self._be_present(part)) for part in self._parts),
            asyncio.create_task(self._await_new_grant(serving)),
        ]
        try:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            return next(task for task in tasks if task.done()).result()
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _await_new_grant(self, serving: Serving) -> Serving:
        """Wait until the hub is given another usable grant, and switch to it."""
        while True:
            await asyncio.sleep(_POLL_SECONDS)
            if wanted := await self._receipts.fact(TAKE):
                try:
                    return await self._take(serving, Digest.parse(wanted.decode()))
                except (MythosError, OSError) as error:  # it stays under the grant that it has
                    await self._answer(wanted, str(error))

    async def _answer(
        self, wanted: bytes, problem: str = "", *, moved: Mapping[str, str] | None = None
    ) -> None:
        """Record the outcome of a grant switch, and which grant was replaced."""
        facts = {TAKE: b"", TAKEN: json.dumps([wanted.decode(), problem]).encode()}
        await self._receipts.post([], **facts, **({MOVED: json.dumps(moved).encode()} if moved else {}))

    async def _take(self, serving: Serving, wanted: Digest) -> Serving:
        """Have the open weights released once more, under another grant; the engine goes on."""
        number, site = await asyncio.to_thread(self._for, wanted)
        granted, now = await asyncio.to_thread(self._granted, site), Instant.now()
        key = (await serving.process.ask_anew(number))["publicKey"]
        part = await self._request_release(site, granted, key, now)
        reply = await serving.process.go_on({**part.message, "part": number})
        until, former = Instant.parse(reply["until"]), self._parts[number]
        self._parts[number] = part
        self._site = site if number == 0 else replace(self._site, adapter=site)
        self._ends.append((wanted, part.about))
        statement = predicates.Lease(wanted, 0, now, until).statement(part.about)
        moved = json.loads(await self._receipts.fact(MOVED) or b"{}") | {str(former.site.grant): str(wanted)}
        name = "adapterGrant" if number else "grant"
        lease = {**serving.lease, name: str(wanted), "renewal": 0, "from": str(now), "until": str(until)}
        days = granted.request.retention_days
        serving = replace(serving, lease=lease, until=until, retention_days=days, egress=self._egress())
        serving = replace(serving, grant_until=self._grant_until())
        facts = {_FACT: _encode_ends(self._ends), _SERVING: self._resume_state(serving)}
        await self._receipts.post([statement], **facts)
        await self._answer(str(wanted).encode(), moved=moved)
        return serving

    def _for(self, wanted: Digest) -> tuple[int, Site]:
        """Which part of what is served a grant is for: the one that was sealed under its manifest."""
        found = self._follower.latest().act(wanted, predicates.Grant)
        for number, site in enumerate(self._site.parts):
            if found and read_manifest(site.folder).digest == found[1].request.manifest:
                return number, replace(site, grant=wanted)
        raise GrantError("no grant of what this hub serves", found=str(wanted), code="other_seal")

    async def _as_taken(self, site: Site) -> Site:
        """The site under the grants that took the place of those it was started with."""
        moved = json.loads(await self._receipts.fact(MOVED) or b"{}")
        if wanted := await self._receipts.fact(TAKE):
            try:
                number, other = await asyncio.to_thread(self._for, Digest.parse(wanted.decode()))
                moved[str(site.parts[number].grant)] = str(other.grant)
                await self._answer(wanted, moved=moved)
            except GrantError as error:
                await self._answer(wanted, str(error))
        grant = site.grant
        while str(grant) in moved:
            grant = Digest.parse(moved.pop(str(grant)))
        adapter = await self._as_taken(site.adapter) if site.adapter else None
        return replace(site, grant=grant, adapter=adapter)

    async def _be_present(self, part: _Part) -> Ended:
        def heartbeat() -> bytes:
            presence = Present(
                part.site.grant, part.site.instance, self._session, Instant.now(), part.site.boot
            )
            return sign_message(presence, part.about.digest, self._signer)

        return await be_present([part.site.approvers[name] for name in part.answers], heartbeat)

    async def wiped(self, serving: Serving, ended: Ended, /) -> None:
        """Log that the engine and its plaintext weights are gone, and an incident if that was unplanned."""
        del serving
        await self._log_wiped(self._ends, ended)

    def check_grants(self) -> list[Granted]:
        """Check that the grants are valid now, for this hub and these folders; raises as `open`."""
        return [self._granted(site) for site in self._site.parts]

    def _granted(self, site: Site) -> Granted:
        granted = check(site.grant, self._follower.update(), Instant.now())
        if isinstance(granted, Refused):
            raise GrantError(granted.reason, found=granted.cite, code=granted.code)
        if granted.hub_key != self._signer.verify_key:
            raise GrantError(
                "the grant is for another hub", expected=granted.hub_key.id, found=self._signer.verify_key.id
            )
        if granted.request.purpose.partition(":")[0] != site.purpose:
            raise GrantError(
                "the grant is for another purpose",
                expected=site.purpose,
                found=granted.request.purpose,
                code="other_purpose",
                advice=f"Ask for one: mythos grant request --purpose {site.purpose}",
            )
        manifest = read_manifest(site.folder)
        if manifest.digest != granted.request.manifest:
            raise InputError(
                "this is not the sealed folder that was granted",
                expected=str(granted.request.manifest),
                found=str(manifest.digest),
            )
        return granted

    async def _open(self, engine: Engine, granted: list[Granted]) -> Serving:
        now, keys = Instant.now(), (engine.hello["publicKey"], engine.hello.get("adapterKey", ""))
        sites = zip(self._site.parts, granted, keys, strict=False)
        self._parts = [await self._request_release(site, one, key, now) for site, one, key in sites]
        self._renewal = 0
        reply = await self._relay(engine)
        until = Instant.parse(reply["until"])
        statements: list[Statement] = []
        for part, opened in zip(self._parts, [reply, *reply.get("adapter", ())], strict=True):
            manifest = Digest.parse(opened["manifest"])
            grant, size = part.site.grant, opened["bytes"]
            act = predicates.Opened(grant, manifest, self._build, size, Instant.now())
            leased = predicates.Lease(grant, 0, now, until)
            statements += [act.statement(part.about), leased.statement(part.about)]
        first, last = self._parts[0], self._parts[-1]
        lease = {
            "grant": str(first.site.grant),
            "releaseRequest": str(Digest.of(first.signed)),
            "renewal": 0,
            "from": str(now),
            "until": str(until),
            "approvers": list(first.answers),
        }
        if last is not first:
            lease |= {"adapterGrant": str(last.site.grant), "base": str(first.about.digest)}
        self._refused = ""
        serving = self._serving(engine, lease, reply["bytes"])
        await self._receipts.post(statements, **{_SERVING: self._resume_state(serving)})
        return serving

    def _serving(self, engine: Engine, lease: Mapping[str, Any], size: int) -> Serving:
        days = min(part.granted.request.retention_days for part in self._parts)
        about, until = self._parts[-1].about, Instant.parse(lease["until"])
        egress, end = self._egress(), self._grant_until()
        return Serving(
            engine, about.name, about.digest, self._build, lease, until, days, size, egress, grant_until=end
        )

    def _grant_until(self) -> Instant:
        return min(part.granted.not_after for part in self._parts)

    def _resume_state(self, serving: Serving) -> bytes:
        """Serialise what the next front needs to resume this engine; see `_restore`."""
        parts = [[encode64(part.signed), list(part.answers)] for part in self._parts]
        state = {"build": self._build, "size": serving.size, "renewal": self._renewal, "parts": parts}
        return json.dumps({**state, "lease": dict(serving.lease)}).encode()

    def _egress(self) -> int:
        return min(part.granted.request.egress_bytes_per_day for part in self._parts)

    async def _request_release(self, site: Site, granted: Granted, key: str, now: Instant) -> _Part:
        """Ask the approvers of one grant for their shares; a `refused` statement says so when they refuse."""
        request, nonce = granted.request, secrets.token_hex(32)
        try:
            evidence = await self._proof(site, granted, release_about(site.grant, key, nonce))
            message = ReleaseRequest(
                grant=site.grant,
                hub=request.hub.name,
                engine_key=key,
                nonce=nonce,
                evidence=_evidence_digest(evidence),
                requested_at=now,
                instance=site.instance,
                session=self._session,
                boot=site.boot,
            )
            signed = sign_message(message, request.weights, self._signer)
            answers = await self._shares(site, granted, with_evidence(signed, evidence))
            return _Part(site, granted, signed, answers)
        except GrantError as error:
            await self._log_refusal(granted, error)
            raise

    async def _proof(self, site: Site, granted: Granted, about: Json) -> bytes:
        """Hardware evidence covering each reachable approver's nonce; empty if the grant requires none."""
        if not granted.request.hardware:
            return b""
        if site.machine is None:
            raise GrantError(
                "the grant is for hardware that proves itself, and this hub was given none",
                code="no_hardware",
            )
        calls = [self._nonce(site, name) for name in _approvers(granted)]
        results = await asyncio.gather(*calls, return_exceptions=True)
        nonces = [one for one in results if isinstance(one, str)]
        if not nonces:
            raise next(one for one in results if isinstance(one, BaseException))
        record = await asyncio.to_thread(self._follower.latest)
        known = (record.root.platforms if record.root else None) or {}
        gpus = any(known[name].gpus for name in granted.request.hardware if name in known)
        prove = functools.partial(site.machine.prove, about, nonces, gpus=gpus, now=Instant.now())
        return await asyncio.to_thread(prove)

    async def _nonce(self, site: Site, name: str) -> str:
        document = json.loads(await self._ask(site, name, "/v1/nonce", b""))
        return str(document["nonce"])

    async def _relay(self, engine: Engine) -> Frame:
        """Send the engine its shares and return its `opened` frame. From here on a wipe is always logged."""
        self._ends = ends = [(part.site.grant, part.about) for part in self._parts]
        await self._receipts.post([], **{_FACT: _encode_ends(ends)})
        first, *adapters = self._parts
        try:
            async with self._socket(engine) as listen:
                release = {
                    **first.message,
                    "alias": ends[-1][1].name,
                    "listen": str(listen),
                    "load": dataclasses.asdict(self._site.load)
                    | {"threads": self._site.load.threads or cores()},
                    "adapter": [one.message for one in adapters],
                }
                if self._leave is not None:
                    release["alone"] = ALONE
                return await self._load(engine, {**release, **self._site.message})
        except BaseException as error:
            await engine.close()
            code = error.code if isinstance(error, MythosError) else "stopped"
            await self._log_wiped(ends, Ended(code, "the weights were released and not opened"))
            raise

    async def _load(self, engine: Engine, message: Frame) -> Frame:
        """Wait for the engine to load. That can take minutes, so revocations and second hosts count now."""
        files = [file for part in self._parts for file in part.site.folder.rglob("*") if file.is_file()]
        seconds = _OPEN_SECONDS + sum(file.stat().st_size for file in files) / _SLOWEST_DISK
        loading = asyncio.create_task(engine.open(message, timeout=seconds))
        watches = [asyncio.create_task(self.revoked())]
        if self._site.purpose == "serve":
            watches += [asyncio.create_task(self._be_present(part)) for part in self._parts]
        try:
            await asyncio.wait([loading, *watches], return_when=asyncio.FIRST_COMPLETED)
            if ended := next((task.result() for task in watches if task.done()), None):
                raise GrantError(f"{ended.code}: {ended.detail}", code=ended.code)
            return loading.result()
        finally:
            for task in (loading, *watches):
                task.cancel()
            await asyncio.gather(loading, *watches, return_exceptions=True)

    async def revoked(self) -> Ended:
        """Wait until the log shows that one of the grants is revoked."""
        return await until_revoked(self._follower, [part.site.grant for part in self._parts])

    async def _shares(self, site: Site, granted: Granted, signed: bytes) -> dict[str, bytes]:
        """The approvers' answers by name: of all, or of enough organisations when some do not answer."""
        organisation = _approvers(granted)
        calls = [self._ask(site, name, "/v1/release", signed) for name in organisation]
        results = await asyncio.gather(*calls, return_exceptions=True)
        answers = {
            name: one for name, one in zip(organisation, results, strict=True) if isinstance(one, bytes)
        }
        responding, request = {organisation[name] for name in answers}, granted.request
        if (
            len(responding) < request.organisations_required
            or set(request.required_organisations) - responding
        ):
            failed = [one for one in results if isinstance(one, BaseException)]
            raise next((one for one in failed if isinstance(one, GrantError)), failed[0])
        return answers

    async def _ask(self, site: Site, name: str, path: str, message: bytes) -> bytes:
        address = site.approvers.get(name)
        if address is None:
            raise InputError(
                f"no address for the release service of {name}", advice=f"Add --release {name}=ADDRESS."
            )
        return await asyncio.to_thread(_post, address, path, message)

    @contextlib.asynccontextmanager
    async def _socket(self, engine: Engine) -> AsyncGenerator[Path]:
        """Where the library's own server listens while it starts; the name is gone afterwards."""
        path = self._site.runtime / f"engine-{engine.pid}.sock"
        path.unlink(missing_ok=True)
        try:
            yield path
        finally:
            path.unlink(missing_ok=True)

    async def _recover(self) -> None:
        """Log the wipe of an engine whose hub was killed."""
        if stored := await self._receipts.fact(_FACT):
            ended = Ended("hub_killed", "the hub ended without saying so; its engine ended with it")
            await self._log_wiped(self._decode_ends(stored), ended)

    def _decode_ends(self, stored: bytes) -> list[tuple[Digest, Subject]]:
        """Parse the output of `_encode_ends`."""
        rows = json.loads(stored)
        if rows and isinstance(rows[0], str):  # the previous version stored one name and digest
            rows = [[str(self._site.grant), *rows]]
        return [(Digest.parse(g), Subject(name, Digest.parse(d))) for g, name, d in rows]

    async def _log_wiped(self, ends: Sequence[tuple[Digest, Subject]], ended: Ended) -> None:
        now, reason = Instant.now(), f"{ended.code}: {ended.detail}"
        statements = [predicates.Wiped(grant, reason, now).statement(about) for grant, about in ends]
        if ended.code not in {"stopped", "lease_ended", "grant_ended", "revoked"}:
            incident = predicates.Incident(
                kind="engine-ended",
                severity="warning",
                hub=self._signer.verify_key.id,
                description=reason,
                acts=tuple(grant for grant, _ in ends),
                occurred_at=now,
                reported_at=now,
            )
            statements.append(incident.statement(ends[-1][1]))
        await self._receipts.post(statements, **{_FACT: b"", _SERVING: b""})

    async def _log_refusal(self, granted: Granted, error: GrantError) -> None:
        if error.code == self._refused:
            return
        self._refused = error.code
        refused = predicates.Refused(granted.leaf, error.message, error.code, Instant.now())
        about = Subject(granted.request.model, granted.request.weights)
        await self._receipts.post([refused.statement(about)])


def _encode_ends(ends: Sequence[tuple[Digest, Subject]]) -> bytes:
    """Serialise the engine's grants and weights, so that a killed hub can log their wipe later."""
    return json.dumps([[str(grant), about.name, str(about.digest)] for grant, about in ends]).encode()


def _approvers(granted: Granted) -> dict[str, str]:
    """The organisation of every approver that holds a share, by the name of its key."""
    return {share.approver.rpartition("+")[0]: share.organisation for share in granted.shares}


def _evidence_digest(evidence: bytes) -> str | None:
    return str(Digest.of(evidence)) if evidence else None


def _post(address: str, path: str, message: bytes) -> bytes:
    with Peer(address, timeout=_REPLY_SECONDS) as peer:
        reply = peer.request("POST" if message else "GET", path, message)
    if reply.status == 200:
        return reply.body
    try:
        document = json.loads(reply.body)
        message_, found, code = str(document["message"]), str(document["found"]), str(document["code"])
    except (ValueError, KeyError, TypeError) as error:
        raise HubError(f"{address} answered {reply.status}") from error
    if reply.status == 403:
        raise GrantError(message_, found=found, code=code)
    raise HubError(f"{address} could not answer: {message_}", found=found, code=code)
