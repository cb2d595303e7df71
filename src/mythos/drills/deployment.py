"""A temporary deployment for drills: two witnesses, a log, two release services, sealed random weights.

Services run as separate processes, started with the commands that an operator would use. The parties act
in this process. The hub's engine client drives `idle_engine` processes, which serve no model.
"""

from __future__ import annotations

import asyncio
import contextlib
import io
import math
import os
import secrets
import select
import signal
import sys
import threading
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import numpy as np

from mythos._base import strict_json
from mythos._base.files import private_folder, read_private
from mythos._base.http import Peer, Reply
from mythos._base.linux import open_process
from mythos.custody import ReleaseRequest, RenewalRequest, sign_message
from mythos.engines.client import Engine
from mythos.engines.frames import Frame
from mythos.errors import MythosError
from mythos.evidence.client import Appended, LogClient
from mythos.evidence.note import Checkpoint, Note, SigningKey, encode64
from mythos.evidence.predicates import Determination, Leg, Predicate, Usage
from mythos.evidence.statement import Envelope, Subject
from mythos.home.keys import signing_key
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.home.supervisor import Supervisor
from mythos.model.gguf import write_gguf
from mythos.operations import grants, keys, sealing, trust
from mythos.operations.deployment import (
    APPROVERS,
    PARTY_KEYS,
    RELEASE_SERVICES,
    WITNESSES,
    start_services,
    temporary_deployment,
)
from mythos.units import Digest, Instant

TIMING_TOLERANCE: Final = 0.25
"""Seconds of tolerance between the kernel's timer ending an engine and the drill observing it."""

_MODEL: Final = "random"
_BYTES: Final = 1 << 14
_ROUTE: Final = (Leg("US", "JP", "access"),)


@dataclass(slots=True)
class BackgroundCall:
    """A request running in a background thread."""

    act: Callable[[], Any]
    answer: Any = None
    thread: threading.Thread | None = None

    def begin(self) -> BackgroundCall:
        """Start the thread."""
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()
        return self

    def _run(self) -> None:
        try:
            self.answer = self.act()
        except MythosError as error:
            self.answer = error

    def wait(self, seconds: float) -> Any:
        """Return the result or the `MythosError` raised, or `None` on timeout."""
        if self.thread is not None:
            self.thread.join(seconds)
        return self.answer


@dataclass(slots=True)
class RunningEngine:
    """An engine with decrypted weights, and its release request. `gone` yields the time of its exit."""

    engine: Engine
    grant: Digest
    request: bytes
    until: Instant
    gone: BackgroundCall
    renewal: int = 0

    @property
    def alive(self) -> bool:
        """Whether its process runs."""
        return self.gone.wait(0) is None


@dataclass(slots=True)
class DrillDeployment:
    """The parties of one drill. Use it only from the thread that created it."""

    home: Home
    supervisor: Supervisor
    loop: asyncio.Runner
    log: LogClient
    weights: Digest = field(default_factory=lambda: Digest(bytes(32)))
    law: int = 0
    used: int = 0
    pace: float = 0.0
    """Seconds that setup took. No lease is shorter than this, so that a busy machine has enough time."""

    @property
    def sealed(self) -> Path:
        """The ciphertext, at the host."""
        return self.home.party("host") / "sealed"

    def address(self, approver: str) -> str:
        """Where an approver's release service listens."""
        return self.home.address(f"release-{approver}")

    @contextmanager
    def acting(self, name: str = "owner") -> Generator[Party]:
        """Act as a party, without the warnings that a real deployment would get."""
        with Party(self.home, name) as party, contextlib.redirect_stderr(io.StringIO()):
            yield party

    def start(self, *names: str, witnesses: Sequence[str] = WITNESSES) -> None:
        """Start services by name and wait until all of them answer; the log asks `witnesses`."""
        start_services(self.home, self.supervisor, *names, witnesses=witnesses)

    def stop(self, name: str, number: signal.Signals = signal.SIGTERM) -> None:
        """End one service and wait until it is gone."""
        process = self.supervisor.running.pop(name)
        process.send_signal(number)
        process.wait(10)

    def signal(self, name: str, number: signal.Signals) -> None:
        """Send a signal to a service without waiting for its effect."""
        self.supervisor.running[name].send_signal(number)

    def key(self, party: str, name: str | None = None) -> SigningKey:
        """A party's signing key."""
        if name is None:
            return signing_key(self.home, party)
        return SigningKey.parse(read_private(self.home.key(party, name)).decode())

    def entry(self, act: Predicate, party: str) -> bytes:
        """Return a signed log entry about the drill's weights."""
        return Envelope.sign(act.statement(Subject(_MODEL, self.weights)), self.key(party)).to_bytes()

    def usage(self) -> bytes:
        """Return a small, unique entry signed by the host."""
        self.used += 1
        now = Instant.now()
        return self.entry(Usage("host", now, now, self.used, self.used, None), "host")

    def append(self, *entries: bytes) -> Appended:
        """Append entries in one transaction and return the position of the last."""
        return self.log.append(entries)[-1]

    def size(self, state: str) -> int:
        """How many entries are acknowledged, published or witnessed."""
        return int(self.log.status()[state])

    def reaches(self, size: int, state: str, seconds: float) -> bool:
        """Wait until `size` entries have reached `state`. Return False on timeout."""
        return until(lambda: self.size(state) >= size, seconds)

    def witnessed_by(self, name: str) -> Checkpoint:
        """Ask a witness for the checkpoint that it last cosigned."""
        with Peer(self.home.address(name), timeout=5) as peer:
            reply = peer.request("GET", "/checkpoint?origin=log")
        return Checkpoint.parse(Note.parse(reply.body).text)

    def approved(self, lease: int, *, opens: int = 10) -> Path:
        """Return a request that both organisations approved, for leases of at least `lease` seconds."""
        file = private_folder(self.home.party("owner") / "requests") / f"{secrets.token_hex(4)}.json"
        terms = grants.Terms(
            weights=str(self.weights),
            name=_MODEL,
            sealed=self.sealed,
            hub="host",
            determination=self.law,
            days=2,
            lease=max(lease, math.ceil(self.pace)),
            opens=opens,
        )
        with self.acting() as owner:
            grants.request(owner, terms, file)
        for name in APPROVERS:
            with self.acting(name) as approver:
                grants.approve(approver, grants.review(approver, file))
        return file

    def granted(self, lease: int) -> Digest:
        """Issue a grant, with its key shares at the approvers, and return its leaf hash."""
        with self.acting() as owner:
            return grants.issue(owner, self.approved(lease)).grant.leaf

    def launch(self, shift: float = 0.0) -> Engine:
        """Start an engine process whose wall clock is wrong by `shift` seconds."""
        command = (sys.executable, "-I", "-m", "mythos.drills.idle_engine", str(shift))
        return self.loop.run(Engine.launch(command=command))

    def ask(self, approver: str, path: str, message: bytes, *, seconds: float = 60.0) -> Reply:
        """Post a message to a release service.

        Raises:
            NetworkError: no answer in time.
        """
        with Peer(self.address(approver), timeout=seconds) as peer:
            return peer.request("POST", path, message)

    def release_request(self, grant: Digest, engine: Engine) -> bytes:
        """Sign the host's request to release a grant's shares to this engine."""
        message = ReleaseRequest(
            grant=grant,
            hub="host",
            engine_key=engine.hello["publicKey"],
            nonce=secrets.token_hex(32),
            evidence=None,
            requested_at=Instant.now(),
        )
        return sign_message(message, self.weights, self.key("host"))

    def opened(
        self, engine: Engine, grant: Digest, request: bytes, answers: Sequence[Reply]
    ) -> RunningEngine:
        """Relay the approvers' answers; the engine opens the weights.

        Raises:
            EngineError: it refused.
        """
        release = {
            "folder": str(self.sealed),
            "request": encode64(request),
            "answers": [encode64(expect(answer)) for answer in answers],
        }
        reply = self.loop.run(engine.open(release, timeout=30))
        process = open_process(engine.pid)
        return RunningEngine(
            engine,
            grant,
            request,
            Instant.parse(reply["until"]),
            BackgroundCall(lambda: _wait_for_exit(process)).begin(),
        )

    def open(self, grant: Digest, *, shift: float = 0.0) -> RunningEngine:
        """Start an engine and have the weights released to it."""
        engine = self.launch(shift)
        request = self.release_request(grant, engine)
        answers = [self.ask(name, "/v1/release", request) for name in APPROVERS]
        return self.opened(engine, grant, request, answers)

    def renewal_request(self, running: RunningEngine, now: Instant | None = None) -> bytes:
        """Sign the host's request for the next renewal, dated `now`."""
        message = RenewalRequest(
            running.grant, Digest.of(running.request), running.renewal + 1, now or Instant.now()
        )
        return sign_message(message, self.weights, self.key("host"))

    def renew(self, running: RunningEngine) -> list[bytes]:
        """Get renewal tokens from both approvers, pass them to the engine and return them.

        Raises:
            MythosError: an approver or the engine refused.
        """
        request = self.renewal_request(running)
        tokens = [expect(self.ask(name, "/v1/renew", request)) for name in APPROVERS]
        running.until = Instant.parse(self.relay(running, tokens)["until"])
        running.renewal += 1
        return tokens

    def relay(self, running: RunningEngine, tokens: Sequence[bytes]) -> Frame:
        """Pass renewal tokens to the engine and return its reply.

        Raises:
            EngineError: the engine rejected them. The lease is unchanged.
        """
        return self.loop.run(running.engine.renew({"renewals": [encode64(token) for token in tokens]}))

    def ends(self, running: RunningEngine, seconds: float) -> tuple[str, float]:
        """Wait for an engine to exit, for up to `seconds` after its lease ends.

        Returns:
            The reason code (`alive` if it is still running), and the real seconds from the end of the lease
            to the exit: negative if it was early, and corrected for timer delay.
        """
        remaining = running.until.since(Instant.now())
        time.sleep(max(0.0, remaining))
        # A busy machine delays every timer, so subtract how late our own sleep ended.
        timer_delay = Instant.now().since(running.until) if remaining > 0 else 0.0
        gone: Instant | None = running.gone.wait(seconds)
        if gone is None:
            return "alive", Instant.now().since(running.until) - timer_delay
        ended = self.loop.run(asyncio.wait_for(asyncio.shield(running.engine.ended), 10))
        return ended.code, gone.since(running.until) - timer_delay


def _wait_for_exit(process: int) -> Instant:
    """Wait for the process behind a pidfd to exit, and return the time."""
    try:
        select.select([process], [], [])
        return Instant.now()
    finally:
        os.close(process)


def expect(reply: Reply) -> bytes:
    """Return the body of a successful response.

    Raises:
        MythosError: the error in the response.
    """
    if reply.status == 200:
        return reply.body
    error = strict_json.loads(reply.body)
    raise MythosError(error["message"], found=error["found"], code=error["code"])


def refused(act: Callable[[], object]) -> str:
    """Call `act` and return the code of the error it raises, or an empty string."""
    try:
        act()
    except MythosError as error:
        return error.code
    return ""


def until(reached: Callable[[], bool], seconds: float) -> bool:
    """Poll until `reached()` is true. Return False on timeout."""
    deadline = time.monotonic() + seconds
    while not reached():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.02)
    return True


@contextmanager
def drill_deployment() -> Generator[DrillDeployment]:
    """A deployment in a temporary folder; everything of it is gone afterwards."""
    with (
        temporary_deployment() as (home, supervisor),
        asyncio.Runner() as loop,
        LogClient(home.address("log")) as log,
    ):
        yield DrillDeployment(home, supervisor, loop, log)


def set_up_deployment(deployment: DrillDeployment) -> None:
    """Set up keys, trust root, services, sealed random weights and a determination that allows them."""
    began = time.monotonic()
    for party, name, hpke in PARTY_KEYS:
        keys.new(Party(deployment.home, party), name, hpke=hpke)
    with deployment.acting():
        trust.init(deployment.home)
    deployment.start(*WITNESSES, "log", *RELEASE_SERVICES)
    model = private_folder(deployment.home.party("owner") / "model") / f"{_MODEL}.gguf"
    weights = np.frombuffer(secrets.token_bytes(_BYTES), np.uint8).astype(np.float32)
    write_gguf(model, {"general.architecture": "none"}, {"random": weights}, "f32")
    with deployment.acting() as owner:
        trust.publish(owner)
        deployment.weights = sealing.seal(owner, model, deployment.sealed, name=_MODEL).subject.digest
    zero_digest = Digest(bytes(32))
    law = Determination(
        on="2026-01-01",
        legs=_ROUTE,
        facts=zero_digest,
        document=zero_digest,
        instruments=(),
        barred=False,
        needs=(),
        review=(),
        pack_digest=zero_digest,
        decided_at=Instant.now(),
    )
    deployment.law = deployment.append(deployment.entry(law, "owner")).index
    deployment.log.wait(deployment.law + 1)
    deployment.pace = time.monotonic() - began
