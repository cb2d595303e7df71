"""Translates between frames and the streaming API of an OpenAI-compatible server. No I/O.

    request = request_body(api, body, model, vendor)        # POST it to path_of(api)
    decoder = StreamDecoder(tools="tools" in request)
    frames = decoder.feed(data) ...; last = decoder.finish()
    last = refusal(status, data, request, retry_after)      # for any status but 200, and for a `StreamError`

Only fields that are named here reach a server, and none of its error text comes back: that may hold its
addresses, its key or another tenant's prompt.
"""

from __future__ import annotations

import hashlib
import json
import math
import re
import secrets
import time
from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from typing import Any, Final, Literal, cast

import msgspec

from mythos._base import strict_json
from mythos.engines.frames import Body, DeltaFrame, DoneFrame, FailedFrame, Piece, Sampling
from mythos.errors import NetworkError

Json = dict[str, Any]

_PASSED_FIELDS: Final = frozenset({
    *Sampling.__annotations__, "messages", "prompt", "logprobs", "top_logprobs", "tools", "tool_choice",
    "parallel_tool_calls", "reasoning_effort", "verbosity",
})  # fmt: skip
# A vendor is the `owned_by` of the server's model.
_SALTED: Final = frozenset({"vllm", "sglang"})
TEMPLATED: Final = _SALTED | {"llamacpp"}
"""The servers that render the model's own chat template, and so drop whatever that template ignores."""
OPENAI: Final = frozenset({"openai", "openai-internal", "system"})
_NO_TEMPLATE: Final = OPENAI | {"google"}
_PROCESS_SALT_KEY: Final = secrets.token_bytes(32)
"""The default key for cache salts. It suffices for a server that ends with this process, as a cell's does."""
_MAX_LINE_BYTES: Final = 16 << 20  # some servers send a whole call in one event
_MAX_STREAM_BYTES: Final = 1 << 30  # a million tokens, each in an event of its own
_TOO_LONG: Final = re.compile(
    rb"context[ _](length|size|window)|maximum model length|(prompt|input) is too long"
    rb"|exceeds the maximum number of tokens",
    re.IGNORECASE,
)
_COMPLETE_REASONS: Final = frozenset(
    "stop tool_calls tool_use function_call eos eos_token end end_turn stop_sequence complete".split()
)
_LENGTH_REASONS: Final = frozenset({"length", "max_tokens", "max_output_tokens", "model_length"})
_FILTER_REASONS: Final = frozenset(
    "content_filter safety sensitive recitation refusal blocklist prohibited_content".split()
)
_ABORT_REASONS: Final = frozenset(
    "abort aborted cancelled error network_error insufficient_system_resource".split()
)
_STATUS_OF_WORD: Final = {
    "rate_limit": 429, "ratelimit": 429, "resource_exhausted": 429, "overloaded": 503, "unavailable": 503,
    "too_large": 413, "invalid_request": 400, "invalid_argument": 400, "badrequest": 400, "validation": 400,
    "content_filter": 400, "content_policy": 400, "insufficient_quota": 429, "invalid_api_key": 401,
    "model_not_found": 404,
}  # fmt: skip
"""What a word in an error's `code` or `type` means, for servers that put no HTTP status into the event."""
_WORD: Final = re.compile(r"[a-z_]{1,40}")
_CALL_ID: Final = re.compile(r"[!-~]{1,128}")
_STATUS_FIELDS: Final = ("code", "status", "status_code", "http_status_code", "type", "error_type")
_IMAGE_WORDS: Final = frozenset({"multimodal", "image", "images", "image_url", "mmproj"})
_OVERLOADED: Final = 529  # a status that only some hosted APIs use
_REFUSING_STATUSES: Final = frozenset(
    {HTTPStatus.BAD_REQUEST, HTTPStatus.REQUEST_ENTITY_TOO_LARGE, HTTPStatus.UNPROCESSABLE_ENTITY}
)
_SEARCHED_ERROR_BYTES: Final = 4096
_DEFAULT_RETRY_SECONDS: Final = 2
_MAX_RETRY_SECONDS: Final = 86_400
_MAX_COUNT: Final = 2**31 - 1
_LOWEST_LOGPROB: Final = -9999.0  # JSON has no infinity


def path_of(api: str) -> str:
    """Return the route, below the server's base URL, for a kind of request."""
    return "/completions" if api == "text" else "/chat/completions"


def request_body(api: str, body: Body, model: str, vendor: str, salt_key: bytes | None = None) -> Json:
    """Write the request for a server. `vendor` is the model's `owned_by`: vllm, sglang, llamacpp, ...

    A tenant finds its prompts in the server's cache for as long as `salt_key` stays the same.
    """
    fields: Mapping[str, Any] = body
    request: Json = {name: value for name, value in fields.items() if name in _PASSED_FIELDS}
    request |= {"model": model, "stream": True, "stream_options": {"include_usage": True}}

    if api == "count":  # OpenAI's API has no other way to count a prompt
        request["max_tokens"] = 1
    _respell_sampling(request, api, vendor)

    if "json_schema" in body:
        schema = {"name": "answer", **body.get("json_format", {}), "schema": body["json_schema"]}
        request["response_format"] = {"type": "json_schema", "json_schema": schema}
    elif body.get("json_object"):
        request["response_format"] = {"type": "json_object"}

    if "thinking" in body:
        request |= _thinking(body["thinking"], body.get("reasoning_effort"), vendor)
    if vendor == "vllm":
        request |= _for_vllm(request)

    if vendor in _SALTED:
        request |= _continuation(request.get("messages", []))
        request["stream_options"]["continuous_usage_stats"] = True  # for an answer that its client stops
        request["cache_salt"] = _cache_salt(body.get("tenant"), salt_key or _PROCESS_SALT_KEY)
    elif vendor == "llamacpp":  # it has no salt
        request["cache_prompt"] = False

    return request


def _respell_sampling(request: Json, api: str, vendor: str) -> None:
    """Change the sampling fields from llama.cpp's spelling, which frames use, to the vendor's."""
    if vendor in OPENAI and api != "text" and "max_tokens" in request:
        request["max_completion_tokens"] = request.pop("max_tokens")

    if "logit_bias" in request:
        request["logit_bias"] = {str(token): bias for token, bias in request["logit_bias"]}

    if vendor != "llamacpp":
        if request.get("top_k") == 0:  # no limit
            request["top_k"] = -1
        if "repeat_penalty" in request:
            request["repetition_penalty"] = request.pop("repeat_penalty")


def _cache_salt(tenant: str | None, key: bytes) -> str:
    """Give each tenant a prompt cache of its own. A shared one would reveal by timing what another asked."""
    owner = tenant or secrets.token_hex()  # a request without a tenant shares with nobody
    return hashlib.blake2s(owner.encode(), key=key).hexdigest()


def _for_vllm(request: Json) -> Json:
    """Return the fields of a request that vLLM needs in another form."""
    changed: Json = {}

    if "messages" in request:
        changed["messages"] = [_with_both_reasoning_names(message) for message in request["messages"]]

    if request.get("tool_choice") == "required":  # without `strict`, vLLM does not enforce the schemas
        functions = [{"strict": True} | tool.get("function", {}) for tool in request.get("tools", ())]
        changed["tools"] = [{"type": "function", "function": function} for function in functions]

    return changed


def _with_both_reasoning_names(message: Json) -> Json:
    """Repeat a turn's reasoning under a second name, because vLLM's releases disagree about it."""
    if "reasoning_content" not in message:
        return message
    return {**message, "reasoning": message["reasoning_content"]}


def _continuation(messages: list[Json]) -> Json:
    """Make the server continue a final assistant turn, as llama-server and the built-in engines do."""
    if len(messages) < 2:  # the built-in engines do not continue a lone turn either
        return {}

    last_turn = messages[-1]
    if last_turn.get("role") != "assistant" or "tool_calls" in last_turn:
        return {}
    if not last_turn.get("content"):  # there is nothing to continue, so the server begins the turn itself
        return {"messages": messages[:-1]}
    return {"continue_final_message": True, "add_generation_prompt": False}


def _thinking(thinking: bool, effort: str | None, vendor: str) -> Json:
    """Switch reasoning on or off. Hosted APIs reject template arguments, so send those only if needed."""
    if vendor in _NO_TEMPLATE:
        return {} if thinking else {"reasoning_effort": "none"}

    effort_says_the_same = effort is not None and thinking == (effort != "none")
    if vendor not in TEMPLATED and effort_says_the_same:
        return {}

    return {"chat_template_kwargs": {"enable_thinking": thinking, "thinking": thinking}}  # Qwen's, DeepSeek's


def refusal(
    status: int, body: bytes, request: Mapping[str, Any] | None = None, retry_after: str | None = None
) -> FailedFrame | None:
    """Translate a status that the client can act on; None for a failure of the server."""
    if status in {HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE, _OVERLOADED}:
        code = "rate_limit_exceeded" if status == HTTPStatus.TOO_MANY_REQUESTS else "overloaded"
        frame = _failed(code, "The model's server takes no more requests for now.")
        frame["retry"] = _retry_seconds(retry_after)
        return frame

    if status not in _REFUSING_STATUSES:
        return None

    if _TOO_LONG.search(body):
        # Agents recognise these words, and then shorten their history.
        message = "The prompt is too long: with the answer it exceeds the context window of this model."
        return _failed("context_length_exceeded", message)
    if status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE:
        return _failed("body_too_large", "The model's server takes no body so large.")
    if b"content_filter" in body or b"content_policy" in body:
        return _failed("content_filter", "The model's server filtered this prompt.")

    return _invalid_request(body, request or {})


def _invalid_request(error_body: bytes, request: Mapping[str, Any]) -> FailedFrame:
    """Say which of the request's own fields the server's error names, and repeat nothing else of it.

    The error's text may hold the server's addresses, its key or another tenant's prompt.
    """
    text = error_body[:_SEARCHED_ERROR_BYTES].decode(errors="replace")
    words = set(re.findall(r"\w+", text.lower()))

    fields = [name for name in request if name in words and name != "model"]
    if words & _IMAGE_WORDS:
        fields = ["messages"]
        reason = " for its images"
    elif fields:
        reason = f" for its {', '.join(map(repr, fields))}"
    else:
        reason = "; it may not support one of its fields"

    frame = _failed("invalid_request", f"The model's server rejected this request{reason}.")
    if fields:
        frame["param"] = fields[0]
    return frame


def _failed(code: str, message: str) -> FailedFrame:
    return {"kind": "failed", "code": code, "message": message}


def _retry_seconds(retry_after: str | None) -> int:
    """Return how long the client is told to wait. The server's Retry-After holds seconds or a date."""
    if not retry_after:
        return _DEFAULT_RETRY_SECONDS

    try:
        seconds = math.ceil(_seconds_until(retry_after))
    except (ValueError, OverflowError):
        return _DEFAULT_RETRY_SECONDS
    return min(max(1, seconds), _MAX_RETRY_SECONDS)


def _seconds_until(retry_after: str) -> float:
    """Read the header `Retry-After`, which holds either seconds or a date."""
    try:
        return float(retry_after)
    except ValueError:
        return parsedate_to_datetime(retry_after).timestamp() - time.time()


class StreamError(NetworkError):
    """An error that the server sent as an event. Pass its `status` and `body` to `refusal`."""

    def __init__(self, body: bytes) -> None:
        super().__init__("it reported an error during the answer")
        self.status = _status_of(body)
        self.body = body


def _status_of(event: bytes) -> int:
    """Find the HTTP status that the server would have given this error, had its stream not begun."""
    document = strict_json.loads(event, duplicates=True)

    # The error's fields may be nested under `error`, or stand in the event itself.
    labels: list[str] = []
    for error in (document.get("error"), document):
        if isinstance(error, dict):
            labels += [str(cast("Json", error).get(name)).lower() for name in _STATUS_FIELDS]

    for label in labels:
        if re.fullmatch(r"[45]\d\d", label):
            return int(label)

    for label in labels:
        for word, status in _STATUS_OF_WORD.items():
            if word in label:
                return status

    return 400 if _TOO_LONG.search(event) else 500


@dataclass(slots=True, eq=False)
class _Call:
    """A tool call, as far as the server has sent it.

    Attributes:
        about: the server's `id` and `extra_content` for it, if any.
        name: the function's; empty until it has arrived.
        arguments: the pieces of their JSON.
        sent: how many of those pieces have been passed on; None until the name has been.
        closed: whether something else has been passed on after it, so that it cannot grow any more.
    """

    about: Json = field(default_factory=dict[str, Any])
    name: str = ""
    arguments: list[str] = field(default_factory=list[str])
    sent: int | None = None
    closed: bool = False

    def is_whole(self) -> bool:
        """Tell whether the arguments so far are a complete JSON object.

        A stream does not mark the end of a call, so this is how the decoder recognises it.
        """
        # This cheap test avoids parsing all the arguments again after every piece.
        if not self.arguments or not self.arguments[-1].rstrip().endswith("}"):
            return False

        try:
            strict_json.loads("".join(self.arguments), duplicates=True)
        except ValueError:
            return False
        return True

    def pass_on(self, events: list[Piece], calls: list[Json]) -> None:
        """Add what has not been passed on yet to a frame's `events` and `calls`."""
        if self.sent is None:
            events.append(("call", self.name))
            has_usable_id = _CALL_ID.fullmatch(self.about.get("id", ""))
            calls.append(self.about if has_usable_id else self.about | {"id": None})

        events.extend(("arguments", piece) for piece in self.arguments[self.sent :])
        self.sent = len(self.arguments)


class _Delta(msgspec.Struct, gc=False):
    content: Any = None
    reasoning_content: Any = None
    reasoning: Any = None
    refusal: Any = None
    tool_calls: Any = None


class Choice(msgspec.Struct, gc=False):
    """The fields of an event's choice that are used."""

    delta: _Delta | tuple[()] | None = None
    text: Any = None
    logprobs: Any = None
    finish_reason: Any = None
    stop_reason: Any = None  # vLLM's
    matched_stop: Any = None  # SGLang's
    token_ids: Any = None
    prompt_token_ids: Any = None


class Chunk(msgspec.Struct, gc=False):
    """The fields of an event that are used; the parser skips the rest."""

    choices: list[Choice] | None = None
    usage: Any = None
    error: Any = None
    object: Any = None
    type: Any = None
    prompt_token_ids: Any = None


_decode_chunk: Final = msgspec.json.Decoder(Chunk).decode
_NO_DELTA: Final = _Delta()


class StreamDecoder:
    """Reads the server-sent events of one answer. Errors are `NetworkError`s that quote nothing of it.

    An error that the server itself reports is raised as a `StreamError`.

    A server may send text, or pieces of another tool call, between two pieces of a call. Those are held back
    until the call is complete, because two of the hub's three APIs allow only one open block at a time.

    Args:
        tools: whether the request offered tools.
    """

    def __init__(self, *, tools: bool) -> None:
        self._tools_offered = tools
        self._partial_line = bytearray()
        self._bytes_read = 0
        self._generated = 0  # pieces received, not tokens; the server's own count comes at the end

        self._waiting: deque[Piece | _Call] = deque()  # what no frame has carried yet, in its order
        self._calls_by_index: dict[object, _Call] = {}
        self._calls_by_id: dict[str, _Call] = {}

        self._finish_reason: str | None = None
        self._stop_sequence: object = None
        self._usage: Json | None = None
        self._has_prompt_count = False
        self._prompt_count: Json = {}  # until a frame has carried it

    @property
    def generated(self) -> int:
        """Count the pieces of the answer that have arrived."""
        return self._generated

    def feed(self, data: bytes) -> list[DeltaFrame]:
        """Return the `delta` for these bytes, if any. Tokens that arrive together become one frame."""
        lines = self._whole_lines(data)

        scores: list[Json] = []
        generated_before = self._generated
        try:
            for line in lines:
                if line[:5] == b"data:":
                    self._read_event(line[5:].strip(), scores)
                elif line[:6] == b"error:":  # the form of older releases of llama-server
                    raise StreamError(line[6:])
            frame = self._next_frame()
        except (ValueError, LookupError, TypeError, AttributeError, OverflowError, RecursionError):
            raise NetworkError("it sent a malformed event") from None

        has_news = scores or frame.get("events") or self._generated > generated_before
        if not has_news:
            return []

        if scores:
            frame["logprobs"] = scores
        # The prompt's count is sent early for an answer that gets cancelled. At the end, `done` carries it.
        if self._prompt_count and self._finish_reason is None:
            frame = cast("DeltaFrame", frame | self._prompt_count)
            self._prompt_count = {}
        return [frame]

    def finish(self) -> DoneFrame:
        """Return the `done` frame, after the last byte."""
        reason = self._finish_reason
        if reason is None:
            raise NetworkError("its stream ended before the answer did")
        if self._usage is None:
            raise NetworkError("it reported no token counts (stream_options.include_usage)")

        # A finish reason that is not known here is reported as a truncated answer.
        done = cast("DoneFrame", {"kind": "done", "finish": "length", **self._usage})
        if reason in _COMPLETE_REASONS:
            done["finish"] = "stop"
            if isinstance(self._stop_sequence, str):
                done["stop"] = self._stop_sequence
        elif reason in _FILTER_REASONS:
            done["finish"] = "content_filter"
        elif reason not in _LENGTH_REASONS:
            done["nativeFinish"] = reason if _WORD.fullmatch(reason) else "unknown"
        return done

    def _whole_lines(self, data: bytes) -> list[bytes]:
        """Return the lines that these bytes complete, and keep the rest for the next call."""
        self._bytes_read += len(data)

        lines = data.split(b"\n")
        rest = lines.pop()
        if lines and self._partial_line:
            lines[0] = bytes(self._partial_line) + lines[0]
            self._partial_line = bytearray()
        self._partial_line += rest

        if len(self._partial_line) > _MAX_LINE_BYTES or self._bytes_read > _MAX_STREAM_BYTES:
            raise NetworkError("its answer is too large")
        return lines

    def _read_event(self, event: bytes, scores: list[Json]) -> None:
        """Read the data of one server-sent event, and add its log probabilities to `scores`."""
        if not event or event == b"[DONE]":
            return

        try:
            chunk = _decode_chunk(event)
        except ValueError:  # this way is slower, but takes a log probability of -Infinity
            chunk = msgspec.convert(strict_json.loads(event, duplicates=True), Chunk)

        if chunk.error or "error" in (chunk.object, chunk.type):
            raise StreamError(event)
        self._read(chunk, scores)

    def _read(self, chunk: Chunk, scores: list[Json]) -> None:
        """Take in one event, and add its log probabilities to `scores`."""
        choice = chunk.choices[0] if chunk.choices else None

        # Some servers count in every event. Reading all those counts would be costly.
        is_midway = self._finish_reason is None and choice is not None and not choice.finish_reason
        if chunk.usage and not (is_midway and self._has_prompt_count):
            self._usage = _counts(chunk.usage) or self._usage
            self._note_prompt_count(chunk.usage)
        if choice is None:
            return

        delta = choice.delta or _NO_DELTA
        self._read_texts(delta, choice)
        for call_piece in delta.tool_calls or ():
            self._read_call(call_piece)
        if choice.logprobs:
            scores += _scores(choice.logprobs)

        if choice.finish_reason:
            self._finish_reason = _text(choice.finish_reason).lower()
            self._stop_sequence = choice.stop_reason or choice.matched_stop
            if self._finish_reason in _ABORT_REASONS:
                raise NetworkError("it aborted the answer")

    def _read_texts(self, delta: _Delta, choice: Choice) -> None:
        """Queue a chunk's reasoning, text and refusal, in the fields that any vendor uses for them."""
        waiting = self._waiting
        length_before = len(waiting)

        reasoning = delta.reasoning_content or delta.reasoning
        if reasoning:
            waiting.append(("reasoning", _text(reasoning)))

        content = delta.content or choice.text
        if isinstance(content, list):
            waiting.extend(_content(content, "text"))
        elif content:
            waiting.append(("text", _text(content)))

        if delta.refusal:
            waiting.append(("refusal", _text(delta.refusal)))

        self._generated += len(waiting) - length_before  # a server sends its own count only at the end

    def _note_prompt_count(self, usage: Json) -> None:
        """Keep the first count of the prompt, with its cached part only if the server has stated that.

        `feed` passes it on at once, so that the prompt is counted even if the client leaves before the end.
        """
        if self._has_prompt_count or not self._usage or not self._usage["promptTokens"]:
            return

        self._has_prompt_count = True
        self._prompt_count = {"promptTokens": self._usage["promptTokens"]}
        if self._usage["cachedTokens"] or usage.get("prompt_tokens_details"):
            self._prompt_count["cachedTokens"] = self._usage["cachedTokens"]

    def _read_call(self, piece: Any) -> None:
        """Add a piece of a tool call to the call that it continues, or begin a new one with it."""
        if not self._tools_offered:
            raise NetworkError("it sent a tool call, though none was offered")

        function: Json = piece.get("function") or {}
        index = piece.get("index") or 0
        call_id = _text(piece.get("id") or "")
        name = _text(function.get("name") or "")
        arguments = function.get("arguments")
        if isinstance(arguments, dict):  # some servers send the object itself instead of its JSON
            arguments = json.dumps(arguments, ensure_ascii=False)

        call = self._continued_call(index, call_id, name, arguments)
        if call is None:
            call = _Call()
            self._waiting.append(call)
        elif name and call.is_whole():
            return  # the server repeats a call that it has sent in pieces

        self._calls_by_index[index] = call
        if call_id:
            call.about.setdefault("id", call_id)
            self._calls_by_id[call_id] = call
        if piece.get("extra_content"):  # Gemini's signature, without which it refuses the next turn
            # Writing it once refuses NaN and infinity here, which a frame could not carry later.
            serialised = json.dumps(piece["extra_content"], allow_nan=False)
            call.about["extra_content"] = strict_json.loads(serialised, duplicates=True)

        call.name = call.name or name
        self._generated += 1

        if arguments and not call.closed:
            call.arguments.append(_text(arguments))
        elif arguments and not _text(arguments).isspace():
            raise NetworkError("it sent arguments after the end of their call")

    def _continued_call(self, index: object, call_id: str, name: str, arguments: object) -> _Call | None:
        """Find the call to which a piece belongs; None if it begins one.

        Servers repeat the name in every piece, give all calls one index or one id, or each piece a new id.
        """
        call = self._calls_by_index.get(index)
        if call is None or not call.name:
            return call

        # Another id is that of an earlier call, that of a new call, or only that of this piece.
        if call_id and call_id != call.about.get("id"):
            if call_id in self._calls_by_id:
                return self._calls_by_id[call_id]
            begins_call = name or call.is_whole()
            return None if begins_call else call

        if not name:
            return call
        if name != call.name:
            return None

        # The same name again: the server repeats itself, or the model calls the function once more.
        if call.is_whole():
            is_repetition = not arguments or (call_id and arguments == "".join(call.arguments))
            return call if is_repetition else None

        # A call with neither arguments nor an id is taken to be complete, so its name begins another.
        has_begun = call.arguments or call.about.get("id")
        return call if has_begun else None

    def _next_frame(self) -> DeltaFrame:
        """Pass on everything up to the end of the first call that may still grow."""
        events: list[Piece] = []
        calls: list[Json] = []
        text = ""

        while self._waiting:
            first = self._waiting[0]
            if isinstance(first, _Call):
                self._pass_on_call(first, events, calls)
                if not first.closed:
                    break
            else:
                events.append(first)
                kind, words = first
                if kind == "text":
                    text += words

            self._waiting.popleft()

        frame: DeltaFrame = {"kind": "delta", "text": text, "events": events, "generated": self._generated}
        if calls:
            frame["calls"] = calls
        return frame

    def _pass_on_call(self, call: _Call, events: list[Piece], calls: list[Json]) -> None:
        """Pass on the call that waits first, and close it if it cannot grow or holds up something else."""
        answer_has_ended = self._finish_reason is not None
        if not call.name:
            if answer_has_ended:
                raise NetworkError("it sent a tool call without a name")
            return

        call.pass_on(events, calls)

        others_wait = len(self._waiting) > 1
        if answer_has_ended or (others_wait and call.is_whole()):
            call.closed = True


def _content(content: Any, kind: Literal["text", "reasoning"]) -> Iterator[Piece]:
    """Read text, or Mistral's list of text and thinking parts."""
    if not isinstance(content, list):
        if content:
            yield kind, _text(content)
        return

    for part in cast("list[Json]", content):
        if part["type"] == "thinking":
            yield from _content(part["thinking"], "reasoning")
        else:
            yield from _content(part["text"], kind)


def _counts(usage: Any) -> Json | None:
    """Translate a server's `usage` into the counts of a `done` frame; None if it lacks the main ones."""
    prompt = usage.get("prompt_tokens")
    completion = usage.get("completion_tokens")
    if prompt is None or completion is None:
        return None

    # The second place is DeepSeek's for cached tokens, and SGLang's for reasoning tokens.
    prompt_details: Json = usage.get("prompt_tokens_details") or {}
    completion_details: Json = usage.get("completion_tokens_details") or {}
    cached = prompt_details.get("cached_tokens") or usage.get("prompt_cache_hit_tokens") or 0
    reasoning = completion_details.get("reasoning_tokens") or usage.get("reasoning_tokens")

    counts = {"promptTokens": prompt, "completionTokens": completion, "cachedTokens": cached}
    if reasoning:
        counts["reasoningTokens"] = reasoning
        if usage.get("total_tokens") == prompt + completion + reasoning:  # xAI counts them apart
            counts["completionTokens"] += reasoning

    for count in counts.values():
        if type(count) is not int or not 0 <= count <= _MAX_COUNT:
            raise ValueError("not a count")
    return counts


def _text(value: Any) -> str:
    """Return a value of the server's if it is text that UTF-8 can carry, and raise otherwise."""
    if not isinstance(value, str):
        raise TypeError("not text")
    if not value.isascii():
        value.encode()  # half of a surrogate pair is a ValueError
    return value


def _scores(logprobs: Any) -> Iterator[Json]:
    """Yield log probabilities in the shape of chat completions, from either shape that servers send."""
    # The shape of chat completions has an object for each token.
    for entry in logprobs.get("content") or ():
        alternatives = [_chat_score(other) for other in entry.get("top_logprobs") or ()]
        yield _chat_score(entry) | {"top_logprobs": alternatives}

    # The shape of text completions has parallel lists.
    for position, token in enumerate(logprobs.get("tokens") or ()):
        others: Json = logprobs["top_logprobs"][position] if logprobs.get("top_logprobs") else {}
        alternatives = [_score(other, logprob) for other, logprob in others.items()]
        chosen = _score(token, logprobs["token_logprobs"][position])
        yield chosen | {"top_logprobs": alternatives}


def _chat_score(entry: Any) -> Json:
    """Read one token's log probability from a chat completion."""
    return _score(entry["token"], entry["logprob"], entry.get("bytes"))


def _score(token: Any, logprob: Any, token_bytes: Any = None) -> Json:
    """Return a token's log probability in the hub's form. JSON has no infinity, so a floor replaces it."""
    score: Json = {"token": _text(token), "logprob": logprob, "bytes": None}
    if not math.isfinite(logprob):
        score["logprob"] = _LOWEST_LOGPROB
    if token_bytes is not None:
        score["bytes"] = [int(byte) for byte in token_bytes]
    return score
