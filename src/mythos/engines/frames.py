"""The wire format between the API server (the *front*) and the engine: length-prefixed JSON objects.

    4 bytes  length of the rest, big-endian, at most `LIMIT`
    n bytes  a JSON object in UTF-8 with a string under `kind`

docs/reference/protocol.md specifies every frame that the front can send. Engine to front: `hello`, `opened`,
`ready`, `started` (the request is good, its prompt is being computed), `delta`, `done`, `failed`, `taken`,
`audited`, `ended`. A frame that answers a request carries its `id`. This module does no I/O.

Until `ready`, `loading` frames report progress. A cell adds `prepare`, `prepared` and `empty`.

A `generate` carries a `Body`, which the front has fitted to the engine's `Abilities`; the answer is a run of
`AnswerFrame`s. An engine states its `abilities` in `ready`, and in the `hello` that answers `take_up`.

A killed front may leave half a frame in either direction. So the next front begins with the marker `FRESH`,
and so does the engine's answer. Each side discards what came before the marker.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, Literal, NotRequired, Required, TypedDict, cast

import msgspec

from mythos.errors import EngineError
from mythos.units import Bytes

__all__ = ["FRESH", "LIMIT", "Decoder", "Frame", "encode", "join_deltas"]

LIMIT: Final = 64 << 20
"""Twice a hub's default request limit, because images may grow when they are re-encoded."""
_LENGTH_BYTES: Final = 4
_BAR_WIDTH: Final = 20
_to_json: Final = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode
FRESH: Final = b"\xff\xff\xff\xff\x00"
"""A marker that no frame can contain: UTF-8 has no byte 0xFF, and a length has at most three of them."""

Frame = dict[str, Any]
"""Any frame. The frames of an answer have their own types, below."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Abilities:
    """What an engine can do. The front refuses or rewrites the rest before the engine sees it.

    Attributes:
        tools: it takes `tools`, and earlier calls and results as OpenAI's messages, and reports calls as
            `events`. Otherwise the front describes the tools in the system message, sends a `grammar`, and
            finds the calls in the text.
        forces_calls: with `tools`, it enforces a required tool call. Otherwise such a request is rewritten as
            for an engine without `tools`.
        grammars: it takes a `grammar`. Otherwise, without `tools`, only a call that is required is held to
            its schema, as the answer's `json_schema`.
        reasoning: it takes `thinking`, `reasoning_effort` and the `reasoning_content` of earlier turns.
        images: `content` may hold `image_url` parts, always `data:` addresses that the front has written.
        documents: `content` may hold `file` parts with a PDF.
        request_bytes: the largest request that it takes.
        context: the context window in tokens, for prompt and answer together, if known.
        late_system: its chat template leaves a system turn where it stands, also after other turns.
            Otherwise the front sends such a turn as marked text of the user.
    """

    tools: bool = False
    forces_calls: bool = True
    grammars: bool = True
    reasoning: bool = False
    images: bool = False
    documents: bool = False
    request_bytes: int = 4 << 20
    context: int | None = None
    late_system: bool = False


@dataclass(frozen=True, slots=True)
class LoadProgress:
    """How far an engine has loaded: its stage, and the bytes done and in total, if known."""

    stage: str
    done: int = 0
    total: int = 0

    def __str__(self) -> str:
        if not self.total:
            return self.stage
        return f"{self.stage}, {Bytes(self.done).human} of {Bytes(self.total).human}"

    def bar(self) -> str:
        """Draw it for a terminal."""
        filled = _BAR_WIDTH * self.done // self.total if self.total else 0
        return f"[{'#' * filled:{_BAR_WIDTH}}] {self}"


@dataclass(frozen=True, slots=True)
class EngineLoad:
    """What a stock server's metrics say of its load. None is what they do not say.

    Attributes:
        waiting: the requests that it has accepted and does not compute yet.
        running: the requests in its batch.
        cache: the share of its KV cache that is in use, to a hundredth.
    """

    waiting: int | None = None
    running: int | None = None
    cache: float | None = None


class Message(TypedDict, total=False):
    """A turn as OpenAI's chat API and chat templates take it. `content` is a list only if it holds media."""

    role: Required[Literal["system", "user", "assistant", "tool"]]
    content: Required[str | list[dict[str, Any]]]
    name: str
    reasoning_content: str
    tool_calls: list[dict[str, Any]]
    tool_call_id: str


class Sampling(TypedDict, total=False):
    """How tokens are drawn. What is absent has the engine's default; `top_k` 0 is no limit."""

    max_tokens: int
    temperature: float
    top_p: float
    top_k: int
    min_p: float
    seed: int
    stop: list[str]
    presence_penalty: float
    frequency_penalty: float
    repeat_penalty: float
    logit_bias: list[list[float]]  # pairs of a token and what is added to its logit


class Body(Sampling, total=False):
    """A checked request: `messages` for chat and count, `prompt` for text, `input` for embed."""

    messages: list[Message]
    prompt: str | list[int]
    input: list[str | list[int]]
    tenant: str  # only requests of the same tenant share a prompt cache
    contract_seed: str
    claims: bool  # asks a sandboxed server for audit data; see `mythos.engines.cell.claims`
    time: int  # the time for the chat template, so that an auditor gets the same prompt
    logprobs: bool | int  # chat: on or off; text: the number of alternatives
    top_logprobs: int
    json_object: bool
    json_schema: dict[str, Any]
    # With `Abilities.reasoning`. An effort always comes with `thinking`, which is false for "none".
    thinking: bool
    reasoning_effort: str
    # With `Abilities.grammars` and without `Abilities.tools`; it applies from the end of the reasoning.
    grammar: str
    # With `Abilities.tools`, as in OpenAI's chat API.
    tools: list[dict[str, Any]]
    tool_choice: str
    parallel_tool_calls: bool
    json_format: dict[str, Any]  # the name, description and strictness of `json_schema`
    verbosity: str


Piece = tuple[Literal["reasoning", "text", "refusal", "call", "arguments"], str]
"""What a model wrote. `call` is a function's name; its `arguments` follow it with nothing in between."""


Claim = tuple[int, str | None, int]
"""A token, its rival and its lead; see `mythos.engines.cell.claims`."""


class StartedFrame(TypedDict):
    """The request is valid, and its prompt is being computed."""

    kind: Literal["started"]
    promptTokens: NotRequired[int]


class DeltaFrame(TypedDict, total=False):
    """A part of an answer: `reasoning`, then `text`. If `events` is present, it has all pieces in order."""

    kind: Required[Literal["delta"]]
    text: Required[str]
    reasoning: str
    events: list[Piece]
    calls: list[dict[str, Any]]  # for each `call` of `events`: the server's `id` and `extra_content`, if any
    generated: int  # tokens of the answer so far, reasoning included
    promptTokens: int  # once, from a server that counts the prompt before the answer ends
    cachedTokens: int  # with it, if that server says how many were cached
    tokens: list[int]
    claims: list[Claim]
    prompt: list[int]  # with the first claims
    logprobs: list[Any]


class DoneFrame(TypedDict):
    """The end of an answer. Cached tokens are among the prompt's, reasoning tokens among the completion's."""

    kind: Literal["done"]
    finish: Literal["stop", "length", "content_filter", "cancelled"]
    promptTokens: int
    completionTokens: int
    cachedTokens: NotRequired[int]
    reasoningTokens: NotRequired[int]
    stop: NotRequired[str]  # the stop sequence that ended it
    nativeFinish: NotRequired[str]  # the server's own finish reason, where `finish` only approximates it
    mythos: NotRequired[dict[str, Any]]  # for an answer computed from data: the answer document


class FailedFrame(TypedDict):
    """This request gets no answer, or no more of it; the engine keeps running."""

    kind: Literal["failed"]
    code: str
    message: str
    param: NotRequired[str]
    retry: NotRequired[int]  # seconds


class LeaseFrame(TypedDict):
    """Names the lease of the engine that answers, where a hub has several. Only the front writes this."""

    kind: Literal["lease"]
    lease: dict[str, Any]


AnswerFrame = StartedFrame | DeltaFrame | DoneFrame | FailedFrame | LeaseFrame


def pieces_of(frame: DeltaFrame) -> list[Piece]:
    """List what a `delta` holds, in the order in which the model wrote it."""
    if "events" in frame:
        return frame["events"]

    pieces: list[Piece] = []
    if reasoning := frame.get("reasoning"):
        pieces.append(("reasoning", reasoning))
    if frame["text"]:
        pieces.append(("text", frame["text"]))
    return pieces


def encode(frame: Mapping[str, Any]) -> bytes:
    """Serialise a frame, with its length in front.

    Raises:
        EngineError: larger than `LIMIT`, or text that UTF-8 cannot carry.
    """
    # msgspec is much faster, but silently writes NaN as null. So it is used only for a request, which is
    # large and whose numbers the front has checked. In any other frame a NaN is an error.
    is_request = frame.get("kind") == "generate"
    try:
        body = msgspec.json.encode(frame) if is_request else _to_json(frame).encode()
    except ValueError as error:
        raise EngineError("a frame that JSON cannot carry", found=str(error)[:200]) from error

    if len(body) > LIMIT:
        raise EngineError(
            "a frame is too large", expected=f"at most {LIMIT} bytes", found=f"{len(body)}", code="too_large"
        )
    return len(body).to_bytes(_LENGTH_BYTES, "big") + body


def join_deltas(pieces: list[Frame]) -> Frame:
    """Merge consecutive `delta` frames of one answer. Their texts and their lists are joined.

    One frame for several tokens costs less to send and to handle. Any other field keeps its latest value.
    """
    joined: Frame = {}
    for delta in pieces:
        joined.update(delta)

    joined["text"] = "".join(delta["text"] for delta in pieces)

    # Reasoning and text may alternate, and only `events` keeps their order.
    if "reasoning" in joined or "events" in joined:
        joined.pop("reasoning", None)
        events: list[Piece] = []
        for delta in pieces:
            events += pieces_of(cast("DeltaFrame", delta))
        joined["events"] = events

    for name in joined.keys() & {"calls", "tokens", "claims", "logprobs"}:
        items: list[Any] = []
        for delta in pieces:
            items += delta.get(name, ())
        joined[name] = items

    return joined


class Decoder:
    """Cuts a byte stream into frames. Holds at most one frame and one read.

    Args:
        lost: the stream starts in the middle of a frame, so everything before `FRESH` is discarded.
    """

    __slots__ = ("_buffer", "_lost")

    def __init__(self, *, lost: bool = False) -> None:
        self._buffer = bytearray()
        self._lost = lost

    def feed(self, data: bytes) -> list[Frame]:
        """Take what was read; return the frames that are now whole, in order.

        Raises:
            EngineError: a length over `LIMIT`, or a body that is not a JSON object with a `kind`. The stream
                is then of no further use.
        """
        # The marker may have begun in the bytes that came before.
        search_from = max(0, len(self._buffer) - len(FRESH) + 1)
        self._buffer += data

        # The marker means that the other side starts afresh, so whatever precedes the last one is discarded.
        marker_at = self._buffer.rfind(FRESH, search_from)
        if marker_at >= 0:
            del self._buffer[: marker_at + len(FRESH)]
            self._lost = False

        if self._lost:
            del self._buffer[: 1 - len(FRESH)]  # keep only what could be the start of the marker
            return []

        return self._take_whole_frames()

    def _take_whole_frames(self) -> list[Frame]:
        """Remove the complete frames from the buffer and return them. An incomplete one stays."""
        frames: list[Frame] = []
        while len(self._buffer) >= _LENGTH_BYTES:
            # Protocol 10, Messages to the engine: a length in four bytes, then at most 64 MiB of JSON.
            length = int.from_bytes(self._buffer[:_LENGTH_BYTES], "big")
            if length > LIMIT:
                raise EngineError(
                    "a frame is too large", expected=f"at most {LIMIT} bytes", found=f"{length}"
                )

            end = _LENGTH_BYTES + length
            if len(self._buffer) < end:
                break

            body = bytes(self._buffer[_LENGTH_BYTES:end])
            frames.append(_parse(body))
            del self._buffer[:end]

        return frames


def _parse(body: bytes) -> Frame:
    """Parse the bytes of one frame, without its length."""
    try:
        value: Any = msgspec.json.decode(body)
    except (ValueError, RecursionError, msgspec.DecodeError) as error:
        raise EngineError("a frame is not JSON", found=str(error)[:200]) from error

    # Protocol 10, Messages to the engine: a frame is a JSON object with a `kind`.
    frame = cast("Frame", value) if isinstance(value, dict) else {}
    if not isinstance(frame.get("kind"), str):
        raise EngineError("a frame is not a JSON object with a kind", expected="an object")
    return frame
