"""One answer, from the checked request to its last byte: the ASGI response of every route that answers.

What is answered comes as frames from a `Source`: the engine, or the desk where questions to data are put.

Whatever ends an answer early (a directive, a client that left, a time limit, the hub's stop) comes through
`Admission.cut`, so there is one way out: the receipt is finished with the bytes that were sent, the client is
told if it still listens, and the engine's slot is freed.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import json
import secrets
import time
from collections.abc import AsyncGenerator, Generator, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

from starlette.types import Receive, Scope, Send

from mythos.engines import Frame
from mythos.errors import EngineError
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.backends.seeds import SeededAnswer, SeedKeys
from mythos.hub.monitoring.metrics import Metrics
from mythos.hub.monitoring.observation import ANSWER, AnswerStats
from mythos.hub.protocol.anthropic import Messages, error_of
from mythos.hub.protocol.fields import Problem
from mythos.hub.protocol.openai_replies import Completions, Event, Usage, Writer
from mythos.hub.protocol.openai_requests import Asked, Request
from mythos.hub.protocol.openai_responses import Responses
from mythos.hub.serving.accumulator import BYTES_A_TOKEN, Draft
from mythos.hub.serving.admission import Admission, Asking, Cut, Decision, Live, Refused
from mythos.hub.serving.embeddings import Embedder
from mythos.hub.storage.quotas import OverError, Quotas
from mythos.hub.storage.receipts import Commitment, Receipts, clocks
from mythos.hub.storage.store import Caller
from mythos.units import Instant

__all__ = ["Answer", "Limits", "Parts", "Source", "count_tokens", "send_problem"]

CLIENT_LEFT: Final = Problem(499, "The client left.", "client_left")
CLIENT_SLOW: Final = Problem(499, "The client does not read.", "client_slow")
TOO_LONG: Final = Problem(504, "The answer took too long.", "time_limit", kind="service_unavailable")
_DOCUMENTS: Final = frozenset({"ask", "embeddings"})
"""APIs whose answer is one document, to the bytes of which the receipt commits."""

_NOT_RECHECKABLE: Final = {"tokenIds": None, "sampler": None, "seedEpoch": None}
_WRITE: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode
_JSON: Final = (b"content-type", b"application/json")
_EVENTS: Final = (b"content-type", b"text/event-stream; charset=utf-8")


@dataclass(frozen=True, slots=True)
class Limits:
    """What one request may take.

    Attributes:
        body: bytes of a request.
        body_seconds: until it has arrived.
        answer_seconds: from then until the last byte.
        ask_seconds: of these, for an answer from data, a model's plans included.
        send_seconds: that a client may leave a piece unread.
        queue: requests that may wait for a slot; `queue_seconds`: for how long.
    """

    body: int = 1 << 20
    body_seconds: float = 30
    answer_seconds: float = 600
    ask_seconds: float = 120
    send_seconds: float = 30
    queue: int = 32
    queue_seconds: float = 60


class _Keeps(Protocol):
    @property
    def state(self) -> Serving | Problem: ...
    @property
    def restarts(self) -> int: ...


class Desk(Protocol):
    """Where questions to data are put: `mythos.hub.asking.pool`."""

    @property
    def data(self) -> Mapping[str, Any]:
        """The folders that it answers from, by name."""
        ...

    def source(
        self, data: Any, asked: Asked, person: str, admission: Admission, *, words: bool = False
    ) -> Source:
        """Make one question the source of an answer."""
        ...


@dataclass(frozen=True, slots=True)
class Parts:
    """What an answer is made with."""

    admission: Admission
    keeper: _Keeps
    receipts: Receipts
    metrics: Metrics
    limits: Limits
    hub: str
    desk: Desk | None = None
    quotas: Quotas = field(default_factory=Quotas)
    embedder: Embedder | None = None
    seeds: SeedKeys | None = None


class Source(Protocol):
    """Where the frames of one answer come from: `started`, `delta`, then `done` or `failed`."""

    @property
    def facts(self) -> Mapping[str, Any]:
        """What the receipt's engine fact says beyond the frames, so far."""
        ...

    def turn(self) -> AbstractAsyncContextManager[None]:
        """A turn; raises `Refused` where none comes."""
        ...

    def frames(self, serving: Serving, /) -> AsyncGenerator[Frame]:
        """The frames; leaving them early ends the work."""
        ...


@dataclass(frozen=True, slots=True)
class _Generated:
    """The engine's own words."""

    admission: Admission
    request: Request
    caller: Caller
    receipt: str
    seeds: SeedKeys | None
    facts: dict[str, Any] = field(default_factory=dict[str, Any])

    def turn(self) -> AbstractAsyncContextManager[None]:
        return self.admission.slot(self.caller.tenant, self.caller.key)

    async def frames(self, serving: Serving, /) -> AsyncGenerator[Frame]:
        """One choice after the other: they share a turn."""
        kind = "text" if self.request.api == "text" else "chat"
        engine = serving.engine
        if self.seeds is not None:
            engine = SeededAnswer(serving, self.seeds, self.request, self.receipt, Instant.now())
            self.facts.update(engine.facts)
        for number, body in enumerate((self.request.body, *self.request.more)):
            payload = body | {"tenant": self.caller.tenant}  # whose prompts may share what was computed
            if serving.native_tools:
                payload |= self.request.native
            async with contextlib.aclosing(engine.generate(kind, payload)) as frames:
                async for frame in frames:
                    if frame["kind"] == "lease":  # one of several engines identifies itself
                        self.facts.setdefault("leases", []).append(frame["lease"])
                    yield {**frame, "choice": number} if number else frame


class Answer:
    """The response to one request.

    Args:
        model: the name of the weights it resolved to.
        name: its receipt.
        source: what answers. Default: the engine.
    """

    def __init__(
        self,
        parts: Parts,
        caller: Caller,
        request: Request,
        model: str,
        name: str,
        source: Source | None = None,
    ) -> None:
        self._parts = parts
        self._source = source or _Generated(parts.admission, request, caller, name, parts.seeds)
        self._caller = caller
        self._request = request
        self._model = model
        self._name = name
        self._started = self._begun = False
        self._draft: Draft | None = None
        self._writer: Writer | None = None
        self._last: list[Event] = []
        self._stats = AnswerStats(name, request.api, model, request.stream)
        self._arrived = time.monotonic()
        self._send_deadline: float | None = None
        self._send_timer: asyncio.TimerHandle | None = None

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer, and whatever happens say how it ended."""
        metrics, stats = self._parts.metrics, self._stats
        scope[ANSWER] = stats
        try:
            with self._within_quota():
                await self._admitted(receive, send)
            stats.outcome = "answered"
        except Refused as refused:
            stats.outcome = refused.problem.code
            if isinstance(refused, Cut):
                metrics.add("mythos_cut_total", f'reason="{stats.outcome}"')
            await self._refuse(refused.problem, send)
        finally:
            metrics.add("mythos_requests_total", f'api="{stats.api}",outcome="{stats.outcome}"')
            stats.duration = time.monotonic() - self._arrived
            if self._draft is not None and self._draft.complete:
                stats.finish_reasons = tuple(choice.finish for choice in self._draft.choices)

    @contextlib.contextmanager
    def _within_quota(self) -> Generator[None]:
        quotas, caller = self._parts.quotas, self._caller
        try:
            with quotas.request(caller.key, caller.quota):
                yield
        except OverError as over:
            raise Refused(over.problem) from None
        finally:
            if self._draft is not None:
                quotas.spend(caller.key, self._tokens)

    @property
    def _tokens(self) -> int:
        """What counts against the key's limit; a request that ended uncounted does so by its length."""
        used = self._stats.usage or Usage(0, 0)
        tokens = used.prompt + used.completion
        if tokens or (self._draft is not None and self._draft.complete):
            return tokens
        return len(self._request.raw) // BYTES_A_TOKEN

    async def _admitted(self, receive: Receive, send: Send) -> None:
        parts, now = self._parts, Instant.now()
        principals = (self._caller.key, self._caller.tenant)
        asking = Asking(self._name, principals, self._model, None, None, now, now)
        loop = asyncio.get_running_loop()
        async with parts.admission.enter(asking) as live:
            watch = asyncio.create_task(self._watch(receive))
            limit = loop.call_later(parts.limits.answer_seconds, parts.admission.cut, self._name, TOO_LONG)
            try:
                async with self._source.turn():
                    self._stats.queue = time.monotonic() - self._arrived
                    serving = parts.keeper.state
                    if isinstance(serving, Problem):
                        raise Refused(serving)
                    parts.admission.route(live, serving.weights, Instant.now(), Instant.now())
                    began = loop.time()
                    try:
                        await self._recorded(serving, live, send)
                    finally:
                        self._count(loop.time() - began)
            finally:
                limit.cancel()
                watch.cancel()
                if self._send_timer is not None:
                    self._send_timer.cancel()

    def _count(self, seconds: float) -> None:
        """What the answer used of the granted model, also one that was cut."""
        if self._request.api == "embeddings":
            return
        used = self._stats.usage or Usage(0, 0)
        self._parts.metrics.usage.add(
            self._caller.tenant, compute=seconds, prompt=used.prompt, completion=used.completion
        )

    async def _watch(self, receive: Receive) -> None:
        while (await receive())["type"] != "http.disconnect":
            continue
        self._parts.admission.cut(self._name, CLIENT_LEFT)

    async def _recorded(self, serving: Serving, live: Live, send: Send) -> None:
        """Generate between the journal line and the commitment; the commitment comes in every case."""
        receipts = self._parts.receipts
        promise = self._promise(serving, live.decision)
        try:
            await receipts.begin(self._name, self._caller.tenant, promise)
            self._begun = True
            done = await self._generate(serving, send)
        except BaseException as error:
            if isinstance(error, Refused):
                finish = error.problem.code
            elif live.cut is not None:
                finish = live.cut.code
            else:
                finish = "engine_ended" if isinstance(error, EngineError) else "broken"
            await self._commit(live, finish)
            if isinstance(error, EngineError):
                message = f"The engine ended while it answered ({error.code})."
                raise Refused(
                    Problem(503, message, "engine_ended", kind="service_unavailable", retry=2)
                ) from error
            raise
        await self._commit(live, done["finish"])
        await self._close(done, send)

    async def _commit(self, live: Live, finish: str) -> None:
        """Finish the receipt, with the token counts that the usage record and the key's limit get too."""
        live.finish()
        generation: dict[str, Any] = {"finish": finish, **self._source.facts}
        draft = self._draft
        used = Usage(0, 0) if draft is None else draft.usage
        if plans := self._source.facts.get("plans"):  # a question to data uses the engine only to plan
            used = Usage(plans["promptTokens"], plans["completionTokens"])
        elif draft is not None and draft.estimated:
            generation["tokensEstimated"] = True
        self._stats.usage = used
        generation |= {"promptTokens": used.prompt, "completionTokens": used.completion}
        await self._parts.receipts.finish(self._name, self._answer, generation, clocks("ended"))

    def _promise(self, serving: Serving, decision: Decision) -> Commitment:
        decided = {
            "effect": decision.effect,
            "reason": decision.reason,
            "directive": decision.directive,
            "cite": decision.cite,
            "principals": [self._caller.key, self._caller.tenant],
        }
        facts = {
            "hub": {"key": self._parts.hub},
            "lease": dict(serving.lease),
            "decision": decided,
            "engine": {"build": serving.build, "model": serving.model, **_NOT_RECHECKABLE},
            "clocks": clocks("began"),
        }
        return Commitment(serving.model, serving.weights, self._request.raw, facts)

    @property
    def _answer(self) -> bytes:
        return b"" if self._draft is None else self._draft.answer

    async def _generate(self, serving: Serving, send: Send) -> Frame:
        """Relay the engine's frames; return the last one."""
        self._writer = self._shape(serving)
        draft = self._draft = Draft(self._request, self._writer)
        waiting = isinstance(self._source, _Generated)  # embeddings and data have no first token
        async with contextlib.aclosing(self._source.frames(serving)) as frames:
            async for frame in frames:
                match frame["kind"]:
                    case "started":
                        draft.read(frame)
                        if self._request.stream and not self._started:
                            await self._start(200, _EVENTS, send)
                    case "delta" | "done":
                        if waiting:
                            waiting, self._stats.first_token = False, time.monotonic() - self._arrived
                        events = draft.take(frame)
                        if self._request.stream and not draft.complete:
                            await self._stream(events, send)
                        elif draft.complete:
                            self._last = events
                            return frame
                    case "failed":
                        raise Refused(_failed(frame))
                    case _:
                        continue
        raise EngineError("the engine stopped talking", code="engine_ended")

    async def _close(self, done: Frame, send: Send) -> None:
        """Say the end, once the receipt is sure to come."""
        draft, writer = self._draft, self._writer
        if draft is None or writer is None:
            raise RuntimeError("an answer ends that never began")
        if self._request.api in _DOCUMENTS:
            await self._whole(200, draft.answer, send)
        elif self._request.stream:
            await self._end(send, _encode(self._last))
        else:
            beside = {"mythos": done["mythos"]} if "mythos" in done else {}
            await self._document(200, writer.whole(draft.choices, draft.usage) | beside, send)

    async def _refuse(self, problem: Problem, send: Send) -> None:
        if problem.status == CLIENT_LEFT.status:
            return
        with contextlib.suppress(Refused):
            if self._started and self._writer is not None:
                await self._end(send, _encode([self._writer.problem(problem)]))
            else:
                body = error_of(problem) if self._request.api == "messages" else problem.to_dict()
                await self._document(problem.status, body, send, retry=problem.retry)

    def _shape(self, serving: Serving) -> Writer:
        model = (self._request.model if self._request.ask is not None else None) or serving.model
        now = int(time.time())
        match self._request.api:
            case "messages":
                return Messages(self._name, model)
            case "responses":
                return Responses(self._name, model, now)
            case "embeddings" | "ask":
                return Completions("ask", self._name, model, now)
            case api:
                fingerprint = (
                    f"{serving.weights.hex[:12]}-{hashlib.sha256(serving.build.encode()).hexdigest()[:8]}"
                )
                return Completions(
                    api, self._name, model, now, fingerprint, include_usage=self._request.include_usage
                )

    async def _start(self, status: int, kind: tuple[bytes, bytes], send: Send, **more: str) -> None:
        headers = [kind, (b"cache-control", b"no-store")]
        if self._begun:
            headers.append((b"x-mythos-receipt", self._name.encode()))
        headers += [(name.replace("_", "-").encode(), value.encode()) for name, value in more.items()]
        await send({"type": "http.response.start", "status": status, "headers": headers})
        self._started = True

    async def _stream(self, events: Sequence[Event], send: Send) -> None:
        """Send events in one write. All writes share a timer: one for each token would be costly."""
        if not events:
            return
        self._send_deadline = asyncio.get_running_loop().time() + self._parts.limits.send_seconds
        if self._send_timer is None:
            self._watch_reader()
        await send({"type": "http.response.body", "body": _encode(events), "more_body": True})
        self._send_deadline = None

    def _watch_reader(self, expired: float | None = None) -> None:
        """Cut the answer if the write whose deadline `expired` is still blocked; else follow the next one."""
        deadline, self._send_timer = self._send_deadline, None
        if deadline is None:
            return
        if deadline == expired:
            self._parts.admission.cut(self._name, CLIENT_SLOW)
        else:
            self._send_timer = asyncio.get_running_loop().call_at(deadline, self._watch_reader, deadline)

    async def _document(
        self, status: int, document: dict[str, Any], send: Send, *, retry: int | None = None
    ) -> None:
        await self._whole(status, json.dumps(document, ensure_ascii=False).encode(), send, retry=retry)

    async def _whole(self, status: int, body: bytes, send: Send, *, retry: int | None = None) -> None:
        more = {"content_length": str(len(body))} | ({"retry_after": str(retry)} if retry else {})
        await self._start(status, _JSON, send, **more)
        await self._end(send, body)

    async def _end(self, send: Send, data: bytes) -> None:
        try:
            async with asyncio.timeout(self._parts.limits.send_seconds):
                await send({"type": "http.response.body", "body": data, "more_body": False})
        except TimeoutError:
            raise Refused(CLIENT_SLOW) from None


async def count_tokens(parts: Parts, caller: Caller, request: Request, serving: Serving) -> int:
    """Count a prompt's tokens. That takes a slot of the engine, so it is admitted like an answer.

    Raises:
        Refused, OverError: as for an answer.
    """
    now, admission = Instant.now(), parts.admission
    asking = Asking(secrets.token_hex(12), (caller.key, caller.tenant), serving.model, None, None, now, now)
    body = request.body | (request.native if serving.native_tools else {})
    with parts.quotas.request(caller.key, caller.quota), contextlib.suppress(EngineError, TimeoutError):
        async with (
            asyncio.timeout(parts.limits.answer_seconds),
            admission.enter(asking) as live,
            admission.slot(caller.tenant, caller.key),
            contextlib.aclosing(serving.engine.generate("count", body)) as frames,
        ):
            admission.route(live, serving.weights, Instant.now(), Instant.now())
            async for frame in frames:
                if frame["kind"] == "done":
                    return frame["promptTokens"]
                if frame["kind"] == "failed":
                    raise Refused(_failed(frame))
    raise Refused(Problem(503, "The engine ended.", "engine_ended", retry=2))


def _encode(events: Sequence[Event]) -> bytes:
    return "".join([_event(*event) for event in events]).encode()


def _event(name: str, payload: Any) -> str:
    data = payload if isinstance(payload, str) else _WRITE(payload)
    return f"event: {name}\ndata: {data}\n\n" if name else f"data: {data}\n\n"


def _failed(frame: Frame) -> Problem:
    """The HTTP error for an engine's `failed` frame."""
    if frame["code"] == "upstream_failed":
        message = "The model's server did not complete the answer."
        return Problem(502, message, "upstream_failed", kind="server_error", retry=2)
    if frame["code"] == "engine_failure":
        return Problem(
            500, "The engine could not answer this request.", "engine_failure", kind="server_error"
        )
    return Problem(400, frame["message"], frame["code"])


async def send_problem(problem: Problem, send: Send) -> None:
    """Answer with a refusal, outside of any answer."""
    body = json.dumps(problem.to_dict(), ensure_ascii=False).encode()
    headers = [_JSON, (b"content-length", str(len(body)).encode()), (b"cache-control", b"no-store")]
    if problem.retry is not None:
        headers.append((b"retry-after", str(problem.retry).encode()))
    if problem.status == 401:
        headers.append((b"www-authenticate", b"Bearer"))
    await send({"type": "http.response.start", "status": problem.status, "headers": headers})
    await send({"type": "http.response.body", "body": body})
