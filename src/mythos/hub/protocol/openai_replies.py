"""Formats responses for OpenAI's chat and text completion APIs.

An answer is a list of `Choice`, filled in as the model generates. A `Writer` formats each step as stream
events, and the finished answer as one document. `anthropic` and `openai_responses` have two more writers.
"""

from __future__ import annotations

import base64
import json
from collections import Counter
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, field, replace
from json.encoder import encode_basestring
from typing import Any, Final, Literal, Protocol, cast

from mythos._base import strict_json
from mythos.evidence.canonical_json import canonical
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.protocol.fields import Json, schema

__all__ = ["Call", "Choice", "Completions", "Event", "Shape", "Usage", "Writer", "committed"]

DONE: Final = "[DONE]"
_WRITE: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode
_PLACEHOLDER: Final = "\0"
"""Placeholder for the text in an event template; no other part of an event can contain it."""

Event = tuple[str, Json | str]
"""The name of a server-sent event, empty where an API names none, and its data."""

_EXTRA: Final = "__extra_"


@dataclass(slots=True)
class Call:
    """A function call that the model generates.

    Attributes:
        custom: it calls a custom tool, and `arguments` is that tool's one text.
        extra: opaque data that the model's server wants back with the call.
        cut: the answer ended before the call did.
    """

    id: str
    name: str
    arguments: str = ""
    _: KW_ONLY
    namespace: str | None = None
    custom: bool = False
    extra: Json | None = None
    cut: bool = False

    @property
    def carrying_id(self) -> str:
        """The id with `extra` in it, for APIs that have no place for that."""
        if not self.extra:
            return self.id
        return (
            self.id + _EXTRA + base64.urlsafe_b64encode(json.dumps(self.extra).encode()).decode().rstrip("=")
        )


def split_id(carrying: str) -> tuple[str, Json | None]:
    """Undo `Call.carrying_id`."""
    identifier, found, extra = carrying.partition(_EXTRA)
    if not found:
        return carrying, None
    try:
        return identifier, schema(strict_json.loads(base64.urlsafe_b64decode(extra + "==")), "id")
    except (ValueError, ApiError):
        return carrying, None


@dataclass(slots=True)
class Passage:
    """A stretch of text of one kind. `cut` means that the answer ended in the middle of it."""

    kind: Literal["text", "reasoning", "refusal"]
    text: str = ""
    cut: bool = False


@dataclass(slots=True)
class Choice:
    """One answer, as far as it is written.

    Attributes:
        finish: stop, length, tool_calls or content_filter, once it has ended.
        stop: the stop sequence that ended it, if the engine names it.
        blocks: its passages and calls, in the order in which they were written.
        native_finish: the server's own finish reason, if the APIs have no equivalent.
    """

    text: str = ""
    calls: list[Call] = field(default_factory=list[Call])
    logprobs: list[Any] | None = None
    finish: str = ""
    stop: str | None = None
    _: KW_ONLY
    reasoning: str = ""
    refusal: str = ""
    blocks: list[Passage | Call] = field(default_factory=list[Passage | Call])
    native_finish: str | None = None


@dataclass(frozen=True, slots=True)
class Usage:
    """The token counts of an answer.

    Attributes:
        cached: the prompt tokens that came from the cache.
        reasoning: the completion tokens that the model spent on reasoning.
    """

    prompt: int
    completion: int
    cached: int = 0
    _: KW_ONLY
    reasoning: int = 0


def committed(choices: Sequence[Choice]) -> bytes:
    """Return the bytes of an answer to which its receipt commits.

    These are the text, followed by the refusal if there is one. If the model reasoned or called functions, or
    there are several choices, they are canonical JSON: for each choice a string or `{"content", "functions",
    "reasoning"}`.
    """
    values = [_committed(choice) for choice in choices]
    answer = values[0] if len(values) == 1 else values
    return answer.encode() if isinstance(answer, str) else canonical(answer)


def _committed(choice: Choice) -> str | Json:
    content = choice.text + choice.refusal
    if not choice.calls and not choice.reasoning:
        return content
    functions = [
        {"arguments": call.arguments, "name": call.name}
        | ({"namespace": call.namespace} if call.namespace else {})
        for call in choice.calls
    ]
    reasoning = {"reasoning": choice.reasoning} if choice.reasoning else {}
    return {"content": content or None, "functions": functions, **reasoning}


class Writer(Protocol):
    """Writes one answer in the format of an API. One block is open at a time; `stop` ends it."""

    def begin(self, index: int, prompt: int = 0) -> list[Event]:
        """Start a choice whose prompt has `prompt` tokens."""
        ...

    def text(self, index: int, fragment: str, logprobs: list[Any] | None) -> list[Event]:
        """Add to a choice's text."""
        ...

    def aside(self, index: int, kind: Literal["reasoning", "refusal"], fragment: str) -> list[Event]:
        """Add to a choice's reasoning or refusal."""
        ...

    def call(self, index: int, number: int, call: Call) -> list[Event]:
        """Begin a call of a function; its arguments follow."""
        ...

    def arguments(self, index: int, number: int, fragment: str) -> list[Event]:
        """Add to a call's arguments."""
        ...

    def stop(self, block: Passage | Call) -> list[Event]:
        """End the open block, which is now complete."""
        ...

    def end(self, index: int, choice: Choice, beside: Json) -> list[Event]:
        """End a choice; `beside` holds the fields that this hub adds to those of the API."""
        ...

    def close(self, usage: Usage, choices: Sequence[Choice]) -> list[Event]:
        """End the answer."""
        ...

    def keep_alive(self) -> list[Event]:
        """Show that the answer goes on, without adding to it."""
        ...

    def problem(self, problem: Problem) -> Event:
        """Write the event that reports an error."""
        ...

    def abort(self, problem: Problem) -> list[Event]:
        """End the answer early."""
        ...

    def whole(self, choices: Sequence[Choice], usage: Usage) -> Json:
        """Write the answer in one document."""
        ...


@dataclass(slots=True)
class Completions:
    """The `Writer` for OpenAI's chat and text completions.

    Attributes:
        api: `text` for text completions; otherwise chat.
        name: the receipt's id.
        model: the name clients asked for.
        created: seconds since 1970.
        fingerprint: names the engine's build and the weights.
        include_usage: whether a stream counts its tokens.
    """

    api: str
    name: str
    model: str
    created: int
    fingerprint: str = ""
    include_usage: bool = False
    _templates: dict[int, tuple[str, str]] = field(default_factory=dict[int, tuple[str, str]], repr=False)
    _custom: bool = field(default=False, init=False, repr=False)
    _next_offsets: Counter[int] = field(default_factory=Counter[int], init=False, repr=False)

    def begin(self, index: int, prompt: int = 0) -> list[Event]:  # noqa: ARG002 (reported at the end)
        """Send the role, even if the answer stays empty."""
        if self.api == "text":
            return []
        return [self._event(index, {"delta": {"role": "assistant", "content": ""}})]

    def text(self, index: int, fragment: str, logprobs: list[Any] | None) -> list[Event]:
        """Send a piece of text."""
        if logprobs is None:
            before, after = self._templates.get(index) or self._template(index)
            return [("", before + encode_basestring(fragment) + after)]
        return [self.piece(index, fragment, logprobs)]

    def aside(self, index: int, kind: Literal["reasoning", "refusal"], fragment: str) -> list[Event]:
        """Send a piece of reasoning under the name that most servers and clients use, or of a refusal."""
        return [
            self._event(index, {"delta": {"reasoning_content" if kind == "reasoning" else kind: fragment}})
        ]

    def call(self, index: int, number: int, call: Call) -> list[Event]:
        """Send the name of a function."""
        self._custom = call.custom
        return [self._event(index, {"delta": {"tool_calls": [{"index": number, **_call(call, "")}]}})]

    def arguments(self, index: int, number: int, fragment: str) -> list[Event]:
        """Send a piece of a call's arguments."""
        piece = {"custom": {"input": fragment}} if self._custom else {"function": {"arguments": fragment}}
        return [self._event(index, {"delta": {"tool_calls": [{"index": number, **piece}]}})]

    def stop(self, block: Passage | Call) -> list[Event]:  # noqa: ARG002
        """Send nothing: this API has no blocks."""
        return []

    def end(self, index: int, choice: Choice, beside: Json) -> list[Event]:
        """Say why a choice ended."""
        content: Json = {"text": ""} if self.api == "text" else {"delta": {}}
        document = self._document(
            [_choice(index, content | _native(choice), None, choice.finish)], stream=True
        )
        return [("", document | ({"usage": None} if self.include_usage else {}) | beside)]

    def close(self, usage: Usage, choices: Sequence[Choice]) -> list[Event]:  # noqa: ARG002
        """Send the usage, if the client asked for it, and `[DONE]`."""
        counted = self._document([], stream=True) | {"usage": _usage(usage)}
        return [*([("", counted)] if self.include_usage else []), ("", DONE)]

    def keep_alive(self) -> list[Event]:
        """Send a comment, which every reader of server-sent events skips."""
        return [(":", "keep-alive")]

    def problem(self, problem: Problem) -> Event:
        """OpenAI's error object."""
        return "", problem.to_dict()

    def abort(self, problem: Problem) -> list[Event]:
        """Send the error, without `[DONE]`."""
        return [self.problem(problem)]

    def whole(self, choices: Sequence[Choice], usage: Usage) -> Json:
        """The answer in one document."""
        listed = [self._whole(index, choice) for index, choice in enumerate(choices)]
        return self._document(listed, stream=False) | {"usage": _usage(usage)}

    def _whole(self, index: int, choice: Choice) -> Json:
        if self.api == "text":
            content = {"text": choice.text} | _native(choice)
            return _choice(index, content, _text_logprobs(choice.logprobs), choice.finish)
        message: Json = {"role": "assistant", "content": choice.text, "refusal": choice.refusal or None}
        if choice.calls or choice.refusal:
            message["content"] = choice.text or None
        if choice.reasoning:
            message["reasoning_content"] = choice.reasoning
        if choice.calls:
            message["tool_calls"] = [_call(call, call.arguments) for call in choice.calls]
        return _choice(
            index, {"message": message} | _native(choice), _chat_logprobs(choice.logprobs), choice.finish
        )

    def piece(self, index: int, fragment: str, logprobs: list[Any] | None) -> Event:
        """A piece of text as a document."""
        if self.api != "text":
            return self._event(index, {"delta": {"content": fragment}}, _chat_logprobs(logprobs))

        offset = self._next_offsets[index]
        self._next_offsets[index] += sum(len(entry["token"]) for entry in logprobs or ())
        return self._event(index, {"text": fragment}, _text_logprobs(logprobs, offset))

    def _template(self, index: int) -> tuple[str, str]:
        """Cache the JSON before and after a choice's text, which most events of a stream repeat."""
        before, _, after = _WRITE(self.piece(index, _PLACEHOLDER, None)[1]).partition(_WRITE(_PLACEHOLDER))
        self._templates[index] = before, after
        return before, after

    def _event(self, index: int, content: Json, logprobs: Any = None) -> Event:
        document = self._document([_choice(index, content, logprobs, None)], stream=True)
        return "", document | ({"usage": None} if self.include_usage else {})

    def _document(self, choices: list[Json], *, stream: bool) -> Json:
        kind = "text_completion"
        if self.api != "text":
            kind = "chat.completion.chunk" if stream else "chat.completion"
        document: Json = {"id": self.name, "object": kind, "created": self.created, "model": self.model}
        return document | {"system_fingerprint": self.fingerprint, "choices": choices}


@dataclass(frozen=True, slots=True)
class Shape:
    """Writes answers of one text each, for callers of 0.1.0; the hub itself uses `Completions`."""

    api: Literal["chat", "text", "ask"]
    name: str
    model: str
    created: int

    def piece(self, text: str, logprobs: list[Any] | None, *, first: bool) -> Json:
        """A streamed piece."""
        document = self._one([self._writer.piece(0, text, logprobs)])
        if first and self.api != "text":
            document["choices"][0]["delta"] = {"role": "assistant", "content": text}
        return document

    def last(self, finish: str) -> Json:
        """The piece that says why the answer ended."""
        return self._one(self._writer.end(0, Choice(finish=finish), {}))

    def usage(self, prompt: int, completion: int) -> Json:
        """The piece after the last, when the client asked for usage."""
        counting = replace(self._writer, include_usage=True)
        return self._one(counting.close(Usage(prompt, completion), []))

    def whole(self, text: str, logprobs: list[Any] | None, finish: str, prompt: int, completion: int) -> Json:
        """The answer in one document."""
        choice = Choice(text, logprobs=logprobs, finish=finish)
        return self._writer.whole([choice], Usage(prompt, completion))

    @property
    def _writer(self) -> Completions:
        return Completions(self.api, self.name, self.model, self.created)

    @staticmethod
    def _one(events: list[Event]) -> Json:
        return cast("Json", events[0][1])


def _choice(index: int, content: Json, logprobs: Any, finish: str | None) -> Json:
    return {"index": index, **content, "logprobs": logprobs, "finish_reason": finish}


def _native(choice: Choice) -> Json:
    return {"native_finish_reason": choice.native_finish} if choice.native_finish else {}


def _call(call: Call, arguments: str) -> Json:
    kind, member = ("custom", "input") if call.custom else ("function", "arguments")
    group = {"namespace": call.namespace} if call.namespace else {}
    extra = {"extra_content": call.extra} if call.extra else {}
    return {"id": call.id, "type": kind, kind: {"name": call.name, member: arguments, **group}, **extra}


def _usage(usage: Usage) -> Json:
    total = usage.prompt + usage.completion
    counted: Json = {
        "prompt_tokens": usage.prompt,
        "completion_tokens": usage.completion,
        "total_tokens": total,
    }
    if usage.cached:
        counted["prompt_tokens_details"] = {"cached_tokens": usage.cached}
    if usage.reasoning:
        counted["completion_tokens_details"] = {"reasoning_tokens": usage.reasoning}
    return counted


def _chat_logprobs(entries: list[Any] | None) -> Json | None:
    """Format chat log probabilities as OpenAI does, without the token ids that the engine adds."""
    if entries is None:
        return None

    def clean(entry: Json) -> Json:
        return {name: entry[name] for name in ("token", "logprob", "bytes") if name in entry}

    top = ([clean(other) for other in entry.get("top_logprobs", ())] for entry in entries)
    scored = [clean(entry) | {"top_logprobs": others} for entry, others in zip(entries, top, strict=True)]
    return {"content": scored, "refusal": None}


def _text_logprobs(entries: list[Any] | None, offset: int = 0) -> Json | None:
    """Log probabilities in the shape of text completions, whose first token stands at `offset`."""
    if entries is None:
        return None
    tokens = [entry["token"] for entry in entries]
    logprobs = [entry["logprob"] for entry in entries]
    alternatives = [
        {other["token"]: other["logprob"] for other in entry.get("top_logprobs", ())} for entry in entries
    ]
    return {
        "tokens": tokens,
        "token_logprobs": logprobs,
        "top_logprobs": alternatives,
        "text_offset": _offsets(entries, offset),
    }


def _offsets(entries: list[Any], offset: int) -> list[int]:
    offsets: list[int] = []
    for entry in entries:
        offsets.append(offset)
        offset += len(entry["token"])
    return offsets
