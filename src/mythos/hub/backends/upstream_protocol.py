"""Translates between the engine's frames and the streaming API of an OpenAI-compatible server."""

from __future__ import annotations

import hmac
import json
import math
import secrets
from collections.abc import Iterator
from typing import Any, Final

from mythos.engines import Frame
from mythos.errors import NetworkError
from mythos.hub.protocol.fields import Json, WrongError, integer, text
from mythos.hub.protocol.tools import Event

_TRANSLATED: Final = {"tenant", "grammar", "logit_bias", "json_schema", "json_object", "repeat_penalty"}
_SALT_KEY: Final = secrets.token_bytes(32)
_LINE: Final = 1 << 20
_STREAM: Final = 256 << 20
_TOO_LONG: Final = (b"context_length", b"context length", b"context_size", b"context size")


def request_body(api: str, body: Frame, model: str, vendor: str) -> Json:
    """The request for the server. `vendor` is the model's `owned_by`, which identifies vLLM and llama.cpp."""
    request = {name: value for name, value in body.items() if name not in _TRANSLATED}
    request |= {"model": model, "stream": True, "stream_options": {"include_usage": True}}
    if api == "count":  # the API has no other way to count a prompt
        request["max_tokens"] = 1
    if "logit_bias" in body:
        request["logit_bias"] = {str(token): bias for token, bias in body["logit_bias"]}
    if "repeat_penalty" in body:
        request["repeat_penalty" if vendor == "llamacpp" else "repetition_penalty"] = body["repeat_penalty"]
    if "json_schema" in body:
        schema = {"name": "answer", "schema": body["json_schema"]}
        request["response_format"] = {"type": "json_schema", "json_schema": schema}
    elif body.get("json_object"):
        request["response_format"] = {"type": "json_object"}
    # A prompt cache shared by tenants would reveal by timing what another one asked.
    if vendor == "vllm":
        tenant: str = body.get("tenant") or secrets.token_hex()
        request["cache_salt"] = hmac.digest(_SALT_KEY, tenant.encode(), "sha256").hex()
    elif vendor == "llamacpp":
        request["cache_prompt"] = False
    return request


def refusal(status: int, body: bytes) -> Frame | None:
    """The frame for an error that the client caused, else None. The server's own text is not passed on."""
    if status not in {400, 413, 422}:
        return None
    if any(words in body for words in _TOO_LONG):
        message = "The prompt and the answer do not fit into this model's context."
        return {"kind": "failed", "code": "context_length_exceeded", "message": message}
    message = "The model's server rejected this request; it may not support one of its fields."
    return {"kind": "failed", "code": "invalid_request", "message": message}


class StreamDecoder:
    """Reads the server-sent events of one answer. Errors are `NetworkError`s that quote nothing of it.

    Args:
        tools: whether the request offered tools; frames then carry `events` as a `CallReader` yields them.
    """

    def __init__(self, *, tools: bool) -> None:
        self._tools = tools
        self._buffer = b""
        self._size = self._generated = 0
        self._call: object = None
        self._call_id: object = None
        self._call_name = ""
        self._reason: str | None = None
        self._usage: Json = {}

    def feed(self, data: bytes) -> list[Frame]:
        """The `delta` for these bytes, if any. Tokens that arrive together become one frame."""
        *lines, self._buffer = (self._buffer + data).split(b"\n")
        self._size += len(data)
        if len(self._buffer) > _LINE or self._size > _STREAM:
            raise NetworkError("its answer is too large")
        events: list[Event] = []
        scores: list[Json] = []
        try:
            for line in lines:
                if line.startswith(b"data:") and (payload := line[5:].strip()) not in {b"", b"[DONE]"}:
                    self._read(json.loads(payload), events, scores)
        except (
            ValueError,
            LookupError,
            TypeError,
            AttributeError,
            OverflowError,
            RecursionError,
            WrongError,
        ):
            raise NetworkError("it sent a malformed event") from None
        if not events and not scores:
            return []
        frame: Frame = {"kind": "delta", "text": "".join(value for kind, value in events if kind == "text")}
        self._generated += len(events)  # a server sends its own count only at the end
        frame["generated"] = self._generated
        if self._tools:
            frame["events"] = events
        if scores:
            frame["logprobs"] = scores
        return [frame]

    def finish(self) -> Frame:
        """The `done` frame, after the last byte."""
        if self._reason is None:
            raise NetworkError("its stream ended before the answer did")
        if not self._usage or None in self._usage.values():
            raise NetworkError("it reported no token counts (stream_options.include_usage)")
        return {"kind": "done", "finish": self._reason, **self._usage}

    def _read(self, chunk: Any, events: list[Event], scores: list[Json]) -> None:
        if chunk.get("error"):
            raise NetworkError("it reported an error during the answer")
        if usage := chunk.get("usage"):
            self._usage = {
                "promptTokens": integer(usage, "prompt_tokens", 0, _STREAM),
                "completionTokens": integer(usage, "completion_tokens", 0, _STREAM),
            }
        if not chunk.get("choices"):
            return
        choice = chunk["choices"][0]
        delta: Json = choice.get("delta") or {}
        if content := delta.get("content") or delta.get("refusal") or choice.get("text"):
            events.append(("text", text(content, "content")))
        for call in delta.get("tool_calls") or ():
            events += self._read_call(call)
        if choice.get("logprobs"):
            scores += _scores(choice["logprobs"])
        if reason := choice.get("finish_reason"):
            if reason not in {"stop", "length", "tool_calls"}:
                raise NetworkError("it aborted or filtered the answer")
            self._reason = "length" if reason == "length" else "stop"

    def _read_call(self, call: Any) -> Iterator[Event]:
        function: Json = call.get("function") or {}
        index = call.get("index") or 0
        if name := function.get("name"):
            # A server may repeat the name in every piece of a call, or give all calls the same index.
            same_id = self._call_id and call.get("id") in {None, "", self._call_id}
            if not (same_id and index == self._call and name == self._call_name):
                self._call, self._call_id, self._call_name = index, call.get("id"), text(name, "name")
                yield "call", self._call_name
        if index != self._call or not self._tools:
            raise NetworkError("it sent an unexpected or interleaved tool call")
        if function.get("arguments"):
            yield "arguments", text(function["arguments"], "arguments")


def _scores(logprobs: Any) -> Iterator[Json]:
    """Log probabilities in the shape of chat completions, from that shape or that of text completions."""
    for entry in logprobs.get("content") or ():
        top = [
            _score(one["token"], one["logprob"], one.get("bytes")) for one in entry.get("top_logprobs") or ()
        ]
        yield _score(entry["token"], entry["logprob"], entry.get("bytes")) | {"top_logprobs": top}
    for place, token in enumerate(logprobs.get("tokens") or ()):
        others: Json = logprobs["top_logprobs"][place] if logprobs.get("top_logprobs") else {}
        top = [_score(*one) for one in others.items()]
        yield _score(token, logprobs["token_logprobs"][place]) | {"top_logprobs": top}


def _score(token: Any, logprob: Any, raw: Any = None) -> Json:
    return {
        "token": text(token, "token"),
        "logprob": logprob if math.isfinite(logprob) else -9999.0,  # JSON has no infinity
        "bytes": None if raw is None else [int(byte) for byte in raw],
    }
