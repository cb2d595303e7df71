"""Formats responses for OpenAI's chat and text completion APIs.

An answer is a list of `Choice`, filled in as the model generates. A `Writer` formats each step as stream
events, and the finished answer as one document. `messages` and `responses` have the writers for two more
APIs.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal, Protocol, cast

from mythos.evidence.statement import canonical
from mythos.hub.protocol.fields import Json, Problem

__all__ = ["Call", "Choice", "Completions", "Event", "Shape", "Usage", "Writer", "committed"]

DONE: Final = "[DONE]"
_WRITE: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode
_PLACEHOLDER: Final = "\0"
"""Placeholder for the text in an event template; no other part of an event can contain it."""

Event = tuple[str, Json | str]
"""The name of a server-sent event, empty where an API names none, and its data."""


@dataclass(slots=True)
class Call:
    """A call of a function that the model writes."""

    id: str
    name: str
    arguments: str = ""


@dataclass(slots=True)
class Choice:
    """One answer, as far as it is written. `finish` is stop, length or tool_calls once it ended."""

    text: str = ""
    calls: list[Call] = field(default_factory=list[Call])
    logprobs: list[Any] | None = None
    finish: str = ""
    stop: str | None = None  # the stop sequence that ended it, if the engine names it


@dataclass(frozen=True, slots=True)
class Usage:
    """Tokens that went in and came out; `cached` of the first had been computed for an earlier prompt."""

    prompt: int
    completion: int
    cached: int = 0


def committed(choices: Sequence[Choice]) -> bytes:
    """The bytes of an answer to which its receipt commits.

    The text itself; where functions were called, or there are several choices, canonical JSON of them: a text
    for each, or `{"content", "functions": [{"arguments", "name"}]}`.
    """
    values = [
        {
            "content": choice.text or None,
            "functions": [{"arguments": call.arguments, "name": call.name} for call in choice.calls],
        }
        if choice.calls
        else choice.text
        for choice in choices
    ]
    answer = values[0] if len(values) == 1 else values
    return answer.encode() if isinstance(answer, str) else canonical(answer)


class Writer(Protocol):
    """Writes one answer in the shapes of an API."""

    def begin(self, index: int, prompt: int = 0) -> list[Event]:
        """Start a choice whose prompt has `prompt` tokens."""
        ...

    def text(self, index: int, fragment: str, logprobs: list[Any] | None) -> list[Event]:
        """More of its text."""
        ...

    def call(self, index: int, number: int, call: Call) -> list[Event]:
        """A function is called; its arguments follow."""
        ...

    def arguments(self, index: int, number: int, fragment: str) -> list[Event]:
        """More of a call's arguments."""
        ...

    def end(self, index: int, choice: Choice, beside: Json) -> list[Event]:
        """A choice is complete; `beside` is what this hub adds to the API's own members."""
        ...

    def close(self, usage: Usage, choices: Sequence[Choice]) -> list[Event]:
        """The answer is complete."""
        ...

    def problem(self, problem: Problem) -> Event:
        """The answer ends early."""
        ...

    def whole(self, choices: Sequence[Choice], usage: Usage) -> Json:
        """The answer in one document."""
        ...


@dataclass(slots=True)
class Completions:
    """OpenAI's chat and text completions.

    Attributes:
        api: which of the two.
        name: the receipt's id.
        model: the name clients asked for.
        created: seconds since 1970.
        fingerprint: names the engine's build and the weights.
        include_usage: whether a stream counts its tokens.
    """

    api: Literal["chat", "text", "ask"]
    name: str
    model: str
    created: int
    fingerprint: str = ""
    include_usage: bool = False
    _templates: dict[int, tuple[str, str]] = field(default_factory=dict[int, tuple[str, str]], repr=False)

    def begin(self, index: int, prompt: int = 0) -> list[Event]:  # noqa: ARG002 (reported at the end)
        """Send the role, even if the answer stays empty."""
        if self.api == "text":
            return []
        return [self._event(index, {"delta": {"role": "assistant", "content": ""}})]

    def text(self, index: int, fragment: str, logprobs: list[Any] | None) -> list[Event]:
        """A piece of text."""
        if logprobs is None:
            before, after = self._templates.get(index) or self._template(index)
            return [("", before + _WRITE(fragment) + after)]
        return [self.piece(index, fragment, logprobs)]

    def call(self, index: int, number: int, call: Call) -> list[Event]:
        """The name of a function."""
        begun = {"index": number, "id": call.id, "type": "function"}
        begun |= {"function": {"name": call.name, "arguments": ""}}
        return [self._event(index, {"delta": {"tool_calls": [begun]}})]

    def arguments(self, index: int, number: int, fragment: str) -> list[Event]:
        """A piece of its arguments."""
        piece = {"index": number, "function": {"arguments": fragment}}
        return [self._event(index, {"delta": {"tool_calls": [piece]}})]

    def end(self, index: int, choice: Choice, beside: Json) -> list[Event]:
        """Why a choice ended."""
        content: Json = {"text": ""} if self.api == "text" else {"delta": {}}
        document = self._document([_choice(index, content, None, choice.finish)], stream=True)
        return [("", document | ({"usage": None} if self.include_usage else {}) | beside)]

    def close(self, usage: Usage, choices: Sequence[Choice]) -> list[Event]:  # noqa: ARG002
        """The count of tokens, if it was asked for, and the mark of the end."""
        counted = self._document([], stream=True) | {"usage": _usage(usage)}
        return [*([("", counted)] if self.include_usage else []), ("", DONE)]

    def problem(self, problem: Problem) -> Event:
        """OpenAI's error object."""
        return "", problem.to_dict()

    def whole(self, choices: Sequence[Choice], usage: Usage) -> Json:
        """The answer in one document."""
        listed = [self._whole(index, choice) for index, choice in enumerate(choices)]
        return self._document(listed, stream=False) | {"usage": _usage(usage)}

    def _whole(self, index: int, choice: Choice) -> Json:
        if self.api == "text":
            return _choice(index, {"text": choice.text}, _text_logprobs(choice.logprobs), choice.finish)
        message: Json = {"role": "assistant", "content": choice.text, "refusal": None}
        if choice.calls:
            message["content"] = choice.text or None
            message["tool_calls"] = [
                {"id": c.id, "type": "function", "function": {"name": c.name, "arguments": c.arguments}}
                for c in choice.calls
            ]
        return _choice(index, {"message": message}, _chat_logprobs(choice.logprobs), choice.finish)

    def piece(self, index: int, fragment: str, logprobs: list[Any] | None) -> Event:
        """A piece of text as a document."""
        if self.api == "text":
            return self._event(index, {"text": fragment}, _text_logprobs(logprobs))
        return self._event(index, {"delta": {"content": fragment}}, _chat_logprobs(logprobs))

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


def _usage(usage: Usage) -> Json:
    total = usage.prompt + usage.completion
    cached = {"prompt_tokens_details": {"cached_tokens": usage.cached}} if usage.cached else {}
    return {
        "prompt_tokens": usage.prompt,
        "completion_tokens": usage.completion,
        "total_tokens": total,
        **cached,
    }


def _chat_logprobs(entries: list[Any] | None) -> Json | None:
    """Chat log probabilities as OpenAI writes them (the library adds token ids)."""
    if entries is None:
        return None

    def clean(entry: Json) -> Json:
        return {name: entry[name] for name in ("token", "logprob", "bytes") if name in entry}

    top = ([clean(other) for other in entry.get("top_logprobs", ())] for entry in entries)
    scored = [clean(entry) | {"top_logprobs": others} for entry, others in zip(entries, top, strict=True)]
    return {"content": scored, "refusal": None}


def _text_logprobs(entries: list[Any] | None) -> Json | None:
    """Log probabilities in the shape of text completions."""
    if entries is None:
        return None
    return {
        "tokens": [entry["token"] for entry in entries],
        "token_logprobs": [entry["logprob"] for entry in entries],
        "top_logprobs": [
            {other["token"]: other["logprob"] for other in entry.get("top_logprobs", ())} for entry in entries
        ],
        "text_offset": _offsets(entries),
    }


def _offsets(entries: list[Any]) -> list[int]:
    offsets: list[int] = []
    at = 0
    for entry in entries:
        offsets.append(at)
        at += len(entry["token"])
    return offsets
