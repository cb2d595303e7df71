"""Runs one answer, from the validated request to its last byte, as the ASGI response of a generation route.

The content comes as frames (streamed messages) from a `Source`: the engine, the embedding model or the pool
that answers questions about data. Whatever ends an answer early (a directive, a client that left, a time
limit, a shutdown) goes through `Admission.cut`, so there is one exit path: the receipt is finished with the
bytes that were sent, the client is told if it is still connected, and the engine's slot is freed.

A receipt is written before the last bytes of its response are sent, and commits to them. So those bytes are
fixed first, and counted against the egress limit. Whatever happens then, the client gets the committed
response or a beginning of it.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import math
import secrets
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import KW_ONLY, dataclass, field, replace
from typing import Any, Final, Protocol

import msgspec
from starlette.types import Message, Receive, Scope, Send

from mythos.engines.frames import AnswerFrame, Body, DoneFrame, FailedFrame
from mythos.errors import EngineError, HubError
from mythos.evidence.receipt import OPENS_ANSWER, RESPONSE
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.backends.seeds import ClaimedAnswer, SeededAnswer, SeedKeys, recording
from mythos.hub.monitoring.metrics import Metrics
from mythos.hub.monitoring.observation import ANSWER, AnswerStats
from mythos.hub.protocol.conversation import Asked, Request
from mythos.hub.protocol.dialects import DIALECTS, Dialect, ResponseHeader, fingerprint, fitted_to
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.protocol.openai_replies import Event, Usage, Writer
from mythos.hub.serving.accumulator import Accumulator
from mythos.hub.serving.admission import Admission, Asking, Cut, Decision, Live
from mythos.hub.serving.disclosure import DisclosureGuard
from mythos.hub.serving.embeddings import Embedder
from mythos.hub.serving.estimates import estimated_prompt
from mythos.hub.serving.images import ImageEncoder
from mythos.hub.serving.outlet import CLIENT_LEFT, RESERVE, TOO_LONG, ResponseSender, encode, left_out_header
from mythos.hub.serving.residency import Residency, demanded_weights, require_weights
from mythos.hub.storage.quotas import Quotas
from mythos.hub.storage.receipts import Commitment, Receipts, clocks
from mythos.hub.storage.responses import ResponseRecord
from mythos.hub.storage.store import Caller
from mythos.units import Digest, Instant

__all__ = ["Answer", "Limits", "Parts", "Source", "count_tokens", "send_problem"]

DISK_FULL: Final = Problem(
    503,
    "The disk of this hub's home is full; its operator has to free space.",
    "disk_full",
    kind="service_unavailable",
    retry=30,
)
_FAILED: Final = Problem(500, "The hub failed.", "internal_error", kind="server_error")
_NOT_RECHECKABLE: Final = {"tokenIds": None, "sampler": None, "seedEpoch": None}
_ASSUMED_MAX_TOKENS: Final = 1024
"""Tokens that an answer without `max_tokens` is expected to take, until it has taken more."""

_FIRST_TOKEN_FACTOR: Final = 3
"""The first token may take this many times `Limits.silence_seconds`, because the prompt is computed first."""

_STATUSES: Final = {
    "rate_limit_exceeded": (429, "rate_limit_error"),
    "overloaded": (503, "server_busy"),
    "body_too_large": (413, "invalid_request_error"),
}


@dataclass(frozen=True, slots=True)
class Limits:
    """The size and time limits of one request.

    Attributes:
        body: the most bytes in a request's body.
        body_seconds: the time in which the body must arrive.
        answer_seconds: the time from then until the answer's last byte.
        ask_seconds: the part of that time for an answer from data, including a model's planning.
        send_seconds: how long a client may leave a piece of the answer unread.
        queue: requests that may wait for a slot; `queue_seconds`: for how long.
        messages: the most messages in a conversation.
        tools: the most functions that a request may offer.
        image_pixels: the most pixels in one image; all images of a request may have ten times as many.
        tenant_share: the fraction of the slots that one tenant may hold while others have keys.
        silence_seconds: the longest pause of the engine between two tokens.
    """

    body: int = 32 << 20
    body_seconds: float = 120
    answer_seconds: float = 3600
    ask_seconds: float = 120
    send_seconds: float = 30
    queue: int = 32
    queue_seconds: float = 60
    _: KW_ONLY
    messages: int = 10_000
    tools: int = 1024
    image_pixels: int = 50_000_000
    tenant_share: float = 0.75
    silence_seconds: float = 300


class EngineState(Protocol):
    """The part of `lifecycle.Keeper` that answers need: the serving engine, or why there is none."""

    @property
    def state(self) -> Serving | Problem:
        """The open model, or the refusal."""
        ...

    @property
    def restarts(self) -> int:
        """How often the engine was started again."""
        ...

    @property
    def last_weights(self) -> Digest | None:
        """The weights that are served or were served last, if any have been."""
        ...


class QuestionPool(Protocol):
    """The pool that answers questions about data (see `mythos.hub.asking.pool`)."""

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
    """The components of a hub that every answer uses."""

    admission: Admission
    keeper: EngineState
    receipts: Receipts
    metrics: Metrics
    limits: Limits
    hub: str
    desk: QuestionPool | None = None
    quotas: Quotas = field(default_factory=Quotas)
    embedder: Embedder | None = None
    seeds: SeedKeys | None = None
    _: KW_ONLY
    images: ImageEncoder = field(default_factory=ImageEncoder)
    residency: Residency = field(default_factory=Residency)
    disclosure: DisclosureGuard | None = None


class Source(Protocol):
    """Where the frames of one answer come from: `started`, `delta`, then `done` or `failed`."""

    @property
    def facts(self) -> Mapping[str, Any]:
        """The fields, known so far, that this source adds to the `engine` section of the receipt."""
        ...

    def turn(self) -> AbstractAsyncContextManager[None]:
        """Wait for a slot and hold it during the block; raises `ApiError` if none becomes free."""
        ...

    def frames(self, serving: Serving, /) -> AsyncGenerator[AnswerFrame]:
        """Yield the frames. Closing the generator early stops the work."""
        ...


@dataclass(slots=True)
class _EngineSource:
    """The `Source` for chat and text completions, whose frames come from the engine."""

    admission: Admission
    request: Request
    caller: Caller
    receipt: str
    seeds: SeedKeys | None
    disclosure: DisclosureGuard | None
    facts: dict[str, Any] = field(default_factory=dict[str, Any])
    recorded: SeededAnswer | ClaimedAnswer | None = None  # for the auditor

    def turn(self) -> AbstractAsyncContextManager[None]:
        return self.admission.slot(self.caller.tenant, self.caller.key)

    def frames(self, serving: Serving, /) -> AsyncGenerator[AnswerFrame]:
        """Generate the choices one after the other, in a single slot."""
        kind = "text" if self.request.api == "text" else "chat"
        if self.disclosure is not None and (serving.withheld or serving.parent_tokens):
            serving = self.disclosure.guarding(serving)
        engine = serving.engine
        answers = list[AsyncGenerator[AnswerFrame]]()
        if self.seeds is not None:
            engine = self.recorded = recording(serving, self.seeds, self.request, self.receipt)
            self.facts.update(engine.facts)
        for body in (self.request.body, *self.request.more):
            answers.append(engine.generate(kind, _payload(body, self.request, self.caller, serving)))
        return _chained(answers) if self.request.more else answers[0]


async def _chained(answers: Iterable[AsyncGenerator[AnswerFrame]]) -> AsyncGenerator[AnswerFrame]:
    for answer in answers:
        async with contextlib.aclosing(answer):
            async for frame in answer:
                yield frame


def _payload(body: Body, request: Request, caller: Caller, serving: Serving) -> Body:
    payload = body | {"tenant": caller.tenant}
    if serving.native_tools and request.native:  # from `read_request`, which knows no engine
        payload.pop("grammar", None)
        payload |= request.native
    return payload


class Answer:
    """The response to one request.

    Args:
        model: the name of the weights it resolved to.
        name: the id of its receipt.
        source: produces the answer's frames. Default: the engine.
    """

    _sender: ResponseSender
    _record: ResponseRecord
    _reserve: Callable[[Sequence[Message]], Awaitable[None]] | None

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
        self._source = source or _EngineSource(
            parts.admission, request, caller, name, parts.seeds, parts.disclosure
        )
        self._caller = caller
        self._request = request
        self._dialect = DIALECTS[request.api]
        self._model = model
        self._name = name
        self._accumulator: Accumulator | None = None
        self._writer: Writer | None = None
        self._last: list[Event] = []
        self._ending = b""  # the last bytes of the response
        self._weights: list[str] = []
        self._spent = 0  # tokens that count against the key's limit
        self._leases: list[Mapping[str, Any]] = []
        self._stats = AnswerStats(name, request.api, model, request.stream)
        self._arrived = time.monotonic()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Send the answer, and record its outcome in the metrics however it ends."""
        parts = self._parts
        stats = self._stats
        caller = self._caller
        scope[ANSWER] = stats
        self._weights = demanded_weights(scope)
        self._reserve = scope.get(RESERVE)
        self._sender = ResponseSender(send, parts.limits.send_seconds)
        if self._request.left_out:
            self._sender.headers += left_out_header(self._request.left_out)
        try:
            with parts.quotas.request(caller.key, caller.quota, self._expected_tokens):
                try:
                    await self._admit_and_run(receive)
                finally:
                    parts.quotas.spend(caller.key, self._spent)
            stats.outcome = "answered"
        except ApiError as error:
            stats.outcome = error.problem.code
            if isinstance(error, Cut):
                parts.metrics.add("mythos_cut_total", f'reason="{stats.outcome}"')
            await self._refuse(error.problem)
        except HubError as error:
            stats.outcome = problem_of(error).code
            if self._sender.started:  # otherwise the app sends the error; it logs it in both cases
                await self._refuse(problem_of(error))
            raise
        finally:
            parts.metrics.add("mythos_requests_total", f'api="{stats.api}",outcome="{stats.outcome}"')
            stats.duration = time.monotonic() - self._arrived
            if self._accumulator is not None and self._accumulator.complete:
                stats.finish_reasons = tuple([choice.finish for choice in self._accumulator.choices])

    @property
    def started(self) -> bool:
        """Whether the response has begun."""
        return self._sender.started

    def _expected_tokens(self) -> int:
        """Guess the tokens of the whole answer, for the key's limit."""
        request = self._request
        most = request.body.get("max_tokens", _ASSUMED_MAX_TOKENS) if self._dialect.writer else 0
        used = Usage(0, 0) if self._accumulator is None else self._accumulator.usage
        return (used.prompt or estimated_prompt(request)) + max(
            used.completion, most * (1 + len(request.more))
        )

    async def _admit_and_run(self, receive: Receive) -> None:
        parts = self._parts
        now = Instant.now()
        principals = (self._caller.key, self._caller.tenant)
        async with parts.admission.enter(
            Asking(self._name, principals, self._model, None, None, now, now)
        ) as live:
            cut = functools.partial(parts.admission.cut, self._name)
            self._sender.watch(parts.limits.answer_seconds, receive, cut)
            try:
                if parts.disclosure is not None and isinstance(self._source, _EngineSource):
                    serving = _serving(parts)
                    if serving.withheld or serving.parent_tokens:  # refuse before it queues
                        parts.admission.route(
                            live, serving.weights, now, now
                        )  # a directive's refusal has priority
                        await parts.disclosure.admit(serving, self._caller.tenant, self._request.body)
                async with self._source.turn():
                    self._stats.queue = time.monotonic() - self._arrived
                    if self._request.media:
                        await _encode_images(parts, self._caller, self._request)
                    serving = _serving(parts)
                    now = Instant.now()
                    require_weights(self._weights, serving)  # a new version may have taken over in the queue
                    parts.admission.route(live, serving.weights, now, now)
                    began = time.monotonic()
                    try:
                        await self._run_with_receipt(serving, live)
                    finally:
                        self._count(serving, time.monotonic() - began)
            finally:
                self._sender.stop_watching()

    def _count(self, serving: Serving, seconds: float) -> None:
        """Record the answer's usage, even if it was cut. Embeddings do not use the granted model."""
        if self._request.api == "embeddings":
            return
        used = self._stats.usage or Usage(0, 0)
        self._parts.metrics.usage.add(
            self._caller.tenant,
            compute=seconds,
            prompt=used.prompt,
            completion=used.completion,
            cached=used.cached,
            served=(serving.model, str(serving.weights), serving.egress),  # by now it may have been closed
        )

    async def _run_with_receipt(self, serving: Serving, live: Live) -> None:
        """Journal the request, generate the answer, and finish the receipt however the generation ends."""
        receipts = self._parts.receipts
        promise = self._promise(serving, live.decision)
        self._record = ResponseRecord(keep=promise.kept is None or promise.kept.transcript)
        self._sender.record_in(self._record, self._dialect.keep_alives)
        try:
            await receipts.begin(self._name, self._caller.tenant, promise)
            self._sender.headers.append((b"x-mythos-receipt", self._name.encode()))
            done = await self._generate(serving)
            last_messages = await self._prepare_ending(done)
        except BaseException as error:
            problem = _problem_behind(error, live)
            self._end_with(problem)
            await self._commit(live, problem.code, problem)
            if isinstance(error, EngineError):
                raise ApiError(problem) from error
            raise
        await self._commit(live, done["finish"])
        await self._sender.end(last_messages)

    async def _commit(self, live: Live, finish: str, problem: Problem | None = None) -> None:
        """Finish the receipt, with the token counts that the usage record gets too."""
        live.finish()
        generation: dict[str, Any] = {"finish": finish, **self._source.facts}
        if self._leases:
            generation["leases"] = self._leases
        accumulator = self._accumulator
        used = self._stats.usage = Usage(0, 0) if accumulator is None else self._charge(accumulator, problem)
        generation |= {"promptTokens": used.prompt, "completionTokens": used.completion}
        generation["cachedTokens"] = (
            used.cached
        )  # even if zero, to tell it from a 0.3.0 receipt, which has none
        details = {
            "reasoningTokens": used.reasoning,
            "tokensEstimated": accumulator
            and accumulator.estimated
            and "plans" not in generation
            and used != Usage(0, 0),
        }
        generation |= {name: value for name, value in details.items() if value}
        answer = b"" if accumulator is None else accumulator.answer

        receipts = self._parts.receipts
        response = self._record.ending_with(self._ending)
        try:
            await receipts.finish(self._name, answer, generation, clocks("ended"), response=response)
        except HubError as error:
            self._end_with(problem_of(error))
            receipts.replace_response(self._name, self._record.ending_with(self._ending))
            raise

    def _charge(self, accumulator: Accumulator, problem: Problem | None) -> Usage:
        """Decide what the tenant pays for, and what counts against its key's limit.

        The tenant pays for all work on a complete answer, and on one that its client abandoned. For any other
        it pays only for the output that was delivered, and the receipt commits to no more than that. The
        key's limit protects the engine, so it counts all the work unless the engine failed or was busy.
        """
        work = accumulator.usage
        if plans := self._source.facts.get("plans"):  # a question to data uses the engine only to plan
            work = Usage(plans["promptTokens"], plans["completionTokens"])
        self._spent = work.prompt + work.completion
        if problem is None:
            return work
        self._spent = self._spent or estimated_prompt(self._request)
        if problem.status == CLIENT_LEFT.status:
            if not accumulator.is_counted and not work.completion:  # the engine has sent nothing at all
                return Usage(0, 0)
            return work if plans else accumulator.least_usage
        delivered = accumulator.drop_undelivered()
        if (recorded := self._for_auditor()) is not None:
            recorded.drop_undelivered()
        if problem.code == "rate_limit_exceeded" or (problem.status >= 500 and problem is not TOO_LONG):
            self._spent = delivered.completion
        return delivered if isinstance(self._source, _EngineSource) else Usage(0, 0)

    def _for_auditor(self) -> SeededAnswer | ClaimedAnswer | None:
        return self._source.recorded if isinstance(self._source, _EngineSource) else None

    def _promise(self, serving: Serving, decision: Decision) -> Commitment:
        decided = {
            "effect": decision.effect,
            "reason": decision.reason,
            "directive": decision.directive,
            "cite": decision.cite,
            "principals": [self._caller.key, self._caller.tenant],
        }
        fitted = fitted_to(self._request.fitted) if self._request.fitted else []
        kept = self._parts.residency.kept(self._caller.tenant, serving)
        opens = {OPENS_ANSWER: True} if kept.transcript and self._request.stream else {}
        response = {
            "form": "events" if self._request.stream and self._dialect.writer else "body",
            "keepAlives": self._dialect.keep_alives,
            "kept": kept.transcript,
        }
        facts = {
            "hub": {"key": self._parts.hub, **self._parts.residency.facts(kept), **opens, RESPONSE: response},
            "lease": dict(serving.lease),
            "decision": decided,
            "engine": {"build": serving.build, "model": serving.model, "fitted": fitted, **_NOT_RECHECKABLE},
            "clocks": clocks("began"),
        }
        return Commitment(serving.model, serving.weights, self._request.raw, facts, kept)

    async def _generate(self, serving: Serving) -> DoneFrame:
        """Relay the engine's frames; return the last one."""
        request = self._request
        sender = self._sender
        if self._dialect.writer is not None:
            model = (request.model if request.ask is not None else None) or serving.model
            heading = ResponseHeader(
                self._name, model, int(time.time()), fingerprint(serving.weights, serving.build)
            )
            self._writer = self._dialect.writer(request, heading)
        streamed = self._writer if request.stream else None
        accumulator = self._accumulator = Accumulator(request, streamed, trusted=not serving.sealed)
        if streamed:
            sender.keep_alive(streamed.keep_alive)
        from_engine = isinstance(self._source, _EngineSource)  # a question to data has its own time limit
        silence = self._parts.limits.silence_seconds if from_engine else math.inf
        frames = self._source.frames(serving)
        recorded = self._for_auditor()
        sender.expect_frame(_FIRST_TOKEN_FACTOR * silence)
        try:
            async for frame in frames:
                sender.expect_frame(math.inf)  # time spent on a slow client is not an engine stall
                events: list[Event] = []
                if frame["kind"] == "delta":
                    self._note_first_token()
                    events = accumulator.add(frame)
                elif frame["kind"] == "done":
                    self._note_first_token()
                    events = accumulator.end(frame)
                    if accumulator.complete:
                        await sender.finish_pings()
                        self._last = events
                        return frame
                elif frame["kind"] == "started":
                    accumulator.start(frame)
                elif frame["kind"] == "lease":  # one of several engines identifies itself
                    self._leases.append(frame["lease"])
                elif frame["kind"] == "failed":
                    raise _failed(frame)
                if streamed and (events or not from_engine or _is_accepted(frame)):
                    await sender.stream(events)
                    accumulator.mark_delivered()
                    if recorded is not None:
                        recorded.mark_delivered()
                sender.expect_frame(silence if frame["kind"] == "delta" else _FIRST_TOKEN_FACTOR * silence)
        finally:
            await frames.aclose()
        raise EngineError("the engine stopped talking", code="engine_ended")

    def _note_first_token(self) -> None:
        if self._stats.first_token is None and isinstance(
            self._source, _EngineSource
        ):  # not for data answers
            self._stats.first_token = time.monotonic() - self._arrived

    async def _prepare_ending(self, done: DoneFrame) -> list[Message]:
        """Fix the last events or the whole body, and return the messages that will send them.

        Raises:
            ApiError: they would pass the egress limit.
        """
        if self._request.stream and self._writer is not None:
            self._ending = encode(self._last)
            messages = self._sender.last_events(self._ending)
        else:
            self._ending = self._whole_body(done)
            messages = self._sender.document(200, self._ending)

        if self._reserve is not None:
            await self._reserve(messages)
        return messages

    def _whole_body(self, done: DoneFrame) -> bytes:
        accumulator = self._accumulator
        if accumulator is None:
            raise RuntimeError("an answer ends that never began")
        if self._writer is None:
            return accumulator.answer

        beside = {"mythos": done["mythos"]} if "mythos" in done else {}
        return msgspec.json.encode(self._writer.whole(accumulator.choices, accumulator.usage) | beside)

    def _end_with(self, problem: Problem) -> None:
        """Fix the events that report a problem. Before a stream has begun, an HTTP status reports it."""
        self._sender.cancel_pings()
        self._ending = b""
        if self._sender.started and self._writer is not None and problem.status != CLIENT_LEFT.status:
            self._ending = encode(self._writer.abort(problem))

    async def _refuse(self, problem: Problem) -> None:
        if problem.status == CLIENT_LEFT.status:
            return
        with contextlib.suppress(ApiError):
            if self._sender.started:
                await self._sender.end(self._sender.last_events(self._ending))
            else:
                await self._sender.refuse(problem, self._dialect.error)


async def count_tokens(parts: Parts, caller: Caller, request: Request, serving: Serving) -> int:
    """Count a prompt's tokens.

    Counting takes a slot, and a server computes the whole prompt for it. So it is admitted like an answer,
    and the prompt counts against the key's limit. It is not billed, because it has no receipt.

    Raises:
        ApiError: as for an answer.
    """
    now = Instant.now()
    admission = parts.admission
    asking = Asking(secrets.token_hex(12), (caller.key, caller.tenant), serving.model, None, None, now, now)
    body = _payload(request.body, request, caller, serving)
    expected = functools.partial(estimated_prompt, request)
    seconds = min(parts.limits.answer_seconds, _FIRST_TOKEN_FACTOR * parts.limits.silence_seconds)
    with (
        parts.quotas.request(caller.key, caller.quota, expected),
        contextlib.suppress(EngineError, TimeoutError),
    ):
        async with (
            asyncio.timeout(seconds),
            admission.enter(asking) as live,
            admission.slot(caller.tenant, caller.key),
        ):
            await _encode_images(parts, caller, request)
            admission.route(live, serving.weights, Instant.now(), Instant.now())
            async with contextlib.aclosing(serving.engine.generate("count", body)) as frames:
                async for frame in frames:
                    if frame["kind"] == "done":
                        parts.quotas.spend(caller.key, frame["promptTokens"])
                        return frame["promptTokens"]
                    if frame["kind"] == "failed":
                        error = _failed(frame)
                        if error.problem.status == 400:
                            parts.quotas.spend(caller.key, expected())
                        raise error
    raise ApiError(Problem(503, "The engine ended.", "engine_ended", retry=2))


def _is_accepted(frame: AnswerFrame) -> bool:
    """Tell whether a frame shows that the engine has accepted the request, so that a stream may begin.

    An inference server sends its HTTP status before it has read the prompt. As long as the hub has not begun
    its stream, a refusal can still reach the client as a status, which more clients handle than an error
    event.
    """
    return frame["kind"] == "delta" or "promptTokens" in frame


def _problem_behind(error: BaseException, live: Live) -> Problem:
    """Find out why an answer ended early."""
    if isinstance(error, ApiError):
        return error.problem
    if live.cut is not None:
        return live.cut
    if isinstance(error, EngineError):
        message = f"The engine ended while it answered ({error.code})."
        return Problem(503, message, "engine_ended", kind="service_unavailable", retry=2)
    return replace(_FAILED, code="broken")


def problem_of(error: Exception) -> Problem:
    """Return the problem that reports a failure of the hub itself, without the paths in the error's text."""
    if isinstance(error, HubError) and error.code == "disk_full":
        return DISK_FULL
    return _FAILED


def _serving(parts: Parts) -> Serving:
    if isinstance(state := parts.keeper.state, Problem):
        raise ApiError(state)
    return state


async def _encode_images(parts: Parts, caller: Caller, request: Request) -> None:
    """Re-encode the images. Call this within the tenant's slot, so that the work is shared fairly."""
    pixels = parts.limits.image_pixels
    sealed = _serving(parts).sealed
    await parts.images.fill_in(request, caller.tenant, pixels=pixels, sealed=sealed)


def _failed(frame: FailedFrame) -> ApiError:
    """Make the HTTP error for an engine's `failed` frame."""
    code = frame["code"]
    if code == "upstream_failed":
        message = "The model's server did not complete the answer."
        return ApiError(Problem(502, message, code, kind="server_error", retry=2))
    if code == "engine_failure":
        return ApiError(Problem(500, "The engine could not answer this request.", code, kind="server_error"))
    status, kind = _STATUSES.get(code, (400, "invalid_request_error"))
    return ApiError(
        Problem(status, frame["message"], code, kind, frame.get("param"), retry=frame.get("retry"))
    )


async def send_problem(problem: Problem, send: Send, dialect: Dialect = DIALECTS["chat"]) -> None:
    """Answer with a refusal, outside of any answer."""
    await ResponseSender(send, Limits().send_seconds).refuse(problem, dialect.error)
