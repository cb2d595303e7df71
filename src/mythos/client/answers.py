"""Parses a hub's response, streamed or whole, and rebuilds the bytes to which its receipt commits.

Everything that a client could take for the model's output has to end up in those bytes. So a block of an
unknown kind is refused, and where an API states the same content twice, both copies have to agree.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from mythos._base import strict_json
from mythos.errors import InputError, MalformedError
from mythos.hub.protocol.anthropic import input_of
from mythos.hub.protocol.dialects import Dialect
from mythos.hub.protocol.fields import Json
from mythos.hub.protocol.openai_replies import DONE, Call, Choice, committed

_CHAT: Final = {"content": "text", "reasoning_content": "reasoning", "refusal": "refusal"}
_RESPONSES: Final = {
    "output_text": "text",
    "refusal": "refusal",
    "summary_text": "reasoning",
    "reasoning_summary_text": "reasoning",
}
_ARGUMENTS: Final = ("function_call_arguments", "custom_tool_call_input")
_STOP_REASONS: Final = {
    "end_turn": "stop",
    "stop_sequence": "stop",
    "tool_use": "tool_calls",
    "max_tokens": "length",
}
_INCOMPLETE: Final = {
    ("incomplete", "max_output_tokens"): "length",
    ("incomplete", "content_filter"): "content_filter",
}
_ENDINGS: Final = ("completed", "incomplete")
_FAILURES: Final = ("failed", "error")
_STATUSES: Final = ("created", "queued", "in_progress", "failed", *_ENDINGS)
"""The events of the Responses API that carry the whole response."""


@dataclass(slots=True)
class ParsedResponse:
    """The content of a response, and the facts that it states about itself.

    Attributes:
        answer: the bytes that its receipt has to commit to.
        choices: its text and tool calls.
        ids, models, fingerprints, times: every value of these fields, in any of its events.
        usages: each statement of token counts, by `prompt`, `completion`, `total`, `cached` and `reasoning`.
        documents: for a question about data, the structured answers that accompany the text.
        finished: how many choices it declares complete.
        ending: why the last of those ended, in the words of the chat API; None if it does not tell.
        closed_calls: how many calls it declares complete while their choice goes on.
        streamed: whether it is a stream of events.
        failed: whether it ends with an error.
    """

    answer: bytes = b""
    ids: set[str] = field(default_factory=set[str])
    models: set[str] = field(default_factory=set[str])
    choices: list[Choice] = field(default_factory=list[Choice])
    fingerprints: set[str] = field(default_factory=set[str])
    times: set[Any] = field(default_factory=set[Any])
    usages: list[dict[str, Any]] = field(default_factory=list[dict[str, Any]])
    documents: list[Any] = field(default_factory=list[Any])
    finished: int = 0
    ending: str | None = None
    closed_calls: int = 0
    streamed: bool = False
    failed: bool = False

    def note(self, document: Json) -> None:
        """Record the id, model, time and fingerprint of a response or an event."""
        self.ids.add(document["id"])
        self.models.add(document["model"])
        self.times.update(document[name] for name in ("created", "created_at") if name in document)
        if "system_fingerprint" in document:
            self.fingerprints.add(document["system_fingerprint"])

    def note_usage(self, usage: Json | None, sent: str, written: str) -> None:
        """Record the usage of an OpenAI API; `sent` and `written` are its names for input and output."""
        if usage is not None:
            prompt, completion = (usage.get(f"{name}_tokens_details") or Json() for name in (sent, written))
            self.usages.append({
                "prompt": usage[f"{sent}_tokens"],
                "completion": usage[f"{written}_tokens"],
                "total": usage["total_tokens"],
                "cached": prompt.get("cached_tokens", 0),
                "reasoning": completion.get("reasoning_tokens", 0),
            })  # fmt: skip


class _Choice:
    """Collects the fragments of one choice in lists, since appending to a string would copy it."""

    def __init__(self) -> None:
        self.words: dict[str, list[str]] = {"text": [], "reasoning": [], "refusal": []}
        self.calls: dict[Any, tuple[list[str], list[str], list[str]]] = {}

    def call(self, key: Any, name: Any = None, arguments: Any = None, namespace: Any = None) -> None:
        for parts, part in zip(
            self.calls.setdefault(key, ([], [], [])), (name, arguments, namespace), strict=True
        ):
            parts.append("" if part is None else part)

    def whole(self) -> Choice:
        text, reasoning, refusal = map("".join, self.words.values())
        joined = (map("".join, parts) for parts in self.calls.values())
        calls = [Call("", name, arguments, namespace=group or None) for name, arguments, group in joined]
        return Choice(text, calls, reasoning=reasoning, refusal=refusal)


def read(dialect: Dialect, body: bytes, *, streamed: bool) -> ParsedResponse:
    """Parse the body of a response. Of a stream that was cut, only the complete events count.

    Raises:
        MalformedError: it is not an answer in this API, or has content that no receipt covers.
    """
    if dialect.writer is None:
        return ParsedResponse(body, finished=1)
    parsed = ParsedResponse(streamed=streamed)
    try:
        documents = list(_events(body)) if streamed else [strict_json.loads(body)]
        parsed.choices = [choice.whole() for choice in _READERS[dialect.api](documents, parsed)]
        parsed.answer = committed(parsed.choices) if parsed.choices else b""
    except (ValueError, LookupError, TypeError, AttributeError, InputError) as error:
        # The error's own text could quote the answer.
        raise MalformedError(
            f"the response is not one of {dialect.path} that a receipt covers", found=type(error).__name__
        ) from error
    return parsed


def _events(stream: bytes) -> Iterator[Json]:
    """Parse server-sent events. What clients would read in different ways is refused."""
    name, data, done = b"", list[bytes](), False
    lines = [*re.split(rb"\r\n|\r|\n", stream.removeprefix(b"\xef\xbb\xbf")), b""]
    for number, line in enumerate(lines, 1):
        member, _, value = line.partition(b":")
        if member == b"data":
            data.append(value.removeprefix(b" "))
        elif member == b"event":
            name = value.removeprefix(b" ")
        elif not line and data:
            text, data = b"\n".join(data), []
            if done:
                raise ValueError("some clients stop at the end mark, and others read on")
            if done := text == DONE.encode():
                continue
            try:
                event = strict_json.loads(text)
            except ValueError:
                if number == len(lines):  # the stream was cut inside this event
                    return
                raise
            if name.decode() != event.get("type", ""):
                raise ValueError("some clients go by an event's name, and others by its type")
            name = b""
            yield event


def _completions(documents: Sequence[Json], parsed: ParsedResponse, *, text: bool = False) -> list[_Choice]:
    choices: dict[int, _Choice] = {}
    finished = set[int]()
    for document in documents:
        _require(not parsed.failed, "clients stop reading at an error")
        if "error" in document and "choices" not in document:
            parsed.failed = True
            continue
        parsed.note(document)
        parsed.note_usage(document.get("usage"), "prompt", "completion")
        parsed.documents += [document["mythos"]] if "mythos" in document else []
        for part in document["choices"]:
            first = 0 if parsed.streamed else len(choices)  # only a stream adds to an earlier choice
            _require(part["index"] in range(first, len(choices) + 1), "choices are numbered in order")
            _require(part["index"] not in finished, "clients stop reading a choice when it has finished")
            choice = choices.setdefault(part["index"], _Choice())
            if reason := part.get("finish_reason"):
                finished.add(part["index"])
                parsed.finished, parsed.ending = len(finished), "length" if reason == "cancelled" else reason
            [member] = part.keys() & {"text", "delta", "message"}  # of two, a client would see only one
            if member != ("text" if text else "delta" if parsed.streamed else "message"):
                raise ValueError("the words stand where no client looks")
            _chat_message(
                {"content": part["text"]} if text else part[member], choice, streamed=parsed.streamed
            )
    return list(choices.values())


def _chat_message(message: Json, choice: _Choice, *, streamed: bool) -> None:
    for member, value in message.items():
        if member == "tool_calls":
            for place, call in enumerate(value or ()):
                [function] = [call[kind] for kind in ("function", "custom") if kind in call]
                arguments = function.get("arguments" if "function" in call else "input")
                key = call.get("index", place) if streamed else place
                choice.call(key, function.get("name"), arguments, function.get("namespace"))
        elif value and member != "role":
            choice.words[_CHAT[member]].append(value)


def _messages(documents: Sequence[Json], parsed: ParsedResponse) -> list[_Choice]:
    choice, usage = _Choice(), dict[str, Any]()
    for event in documents:
        _require((event["type"] == "message") != parsed.streamed, "the words stand where no client looks")
        has_ended = parsed.finished or parsed.failed
        _require(not has_ended or event["type"] in {"message_stop", "error"}, "clients have stopped reading")
        match event["type"]:
            case "message":
                parsed.note(event)
                _whole_message(event, choice)
                _end_message(event["stop_reason"], event["usage"], parsed)
            case "message_start":
                parsed.note(event["message"])
                usage = event["message"]["usage"]  # an estimate, which the last event may replace
                _require(not event["message"]["content"], "some clients read only the deltas")
            case "content_block_start":
                words = event["content_block"].get("text") or event["content_block"].get("thinking")
                _require(not words, "some clients read only the deltas")
                _block(event["content_block"], event["index"], "", choice)
            case "content_block_delta" if event["delta"]["type"] == "input_json_delta":
                choice.call(event["index"], arguments=event["delta"]["partial_json"])
            case "content_block_delta" if event["delta"]["type"] != "signature_delta":
                kind = event["delta"]["type"].removesuffix("_delta")
                _block(event["delta"] | {"type": kind}, None, "", choice)
            case "content_block_stop":
                parsed.closed_calls += event["index"] in choice.calls
            case "message_delta":
                _end_message(event["delta"]["stop_reason"], usage | event["usage"], parsed)
            case "message_stop":
                parsed.finished = 1
            case kind:
                parsed.failed |= kind == "error"
    return [choice] if parsed.ids else []


def _end_message(reason: str, usage: Json, parsed: ParsedResponse) -> None:
    """Record the stop reason and usage of Anthropic's API, which counts cached tokens separately."""
    cached = usage.get("cache_read_input_tokens", 0)
    parsed.usages.append({
        "prompt": usage["input_tokens"] + cached + usage.get("cache_creation_input_tokens", 0),
        "completion": usage["output_tokens"],
        "cached": cached,
        "reasoning": usage.get("output_tokens_details", {}).get("thinking_tokens", 0),
    })  # fmt: skip
    # This API says "refusal" for a model's refusal and for a filter, so the ending cannot be compared.
    parsed.finished, parsed.ending = 1, None if reason == "refusal" else _STOP_REASONS[reason]


def _whole_message(message: Json, choice: _Choice) -> None:
    """Read a whole message. Its `mythos` field has each call's arguments as the model wrote them."""
    written = list(reversed(message.get("mythos", {}).get("arguments", ())))
    for place, block in enumerate(message["content"]):
        _block(block, place, written.pop() if block["type"] == "tool_use" else "", choice)


def _block(block: Json, place: int | None, arguments: str, choice: _Choice) -> None:
    if block["type"] != "tool_use":
        choice.words[{"text": "text", "thinking": "reasoning"}[block["type"]]].append(block[block["type"]])
        return
    readings = (input_of(Call("", "", arguments, cut=cut)) for cut in (False, True))
    if json.dumps(block["input"]) not in map(json.dumps, readings):  # as text, since 1 == True
        raise ValueError("the input is not what the model wrote")
    choice.call(place, block["name"], arguments)


def _responses(documents: Sequence[Json], parsed: ParsedResponse) -> list[_Choice]:
    """Read the Responses API. Wherever it repeats the deltas as a part, item or response, compare them."""
    total, closed, item = _Choice(), _Choice(), _Choice()
    for event in documents:
        if not parsed.streamed:
            parsed.note(event)
            _end_response(event, _items(event["output"], total), parsed)
            continue
        kind, _, step = event["type"].removeprefix("response.").partition(".")
        _require(not (parsed.finished or parsed.failed) or kind in _FAILURES, "clients have stopped reading")
        place, again = event.get("output_index", 0), _Choice()
        if (kind, step) == ("output_item", "added"):
            item = _Choice()
        if kind in _STATUSES:
            parsed.note(response := event["response"])
            if kind in _ENDINGS:
                _require(response["status"] == kind, "some clients go by the type, and others by the status")
                _end_response(response, total, parsed)
            if kind in _ENDINGS or response["output"]:
                repeated = _items(response["output"], again)
                # A hub of 0.5.0 could repeat, in its failure, an item whose closing events were never sent.
                is_all = kind in _ENDINGS or (kind == "failed" and repeated.whole() == total.whole())
                _same(repeated, total if is_all else closed)
        elif kind != "error":
            for choice in (again,) if step == "done" else (total, item):
                _step(kind, event, place, choice)
            if step == "done":
                _repeats(kind, event, again, item)
                parsed.closed_calls = len(total.calls)
            if (kind, step) == ("output_item", "done"):
                _item(event["item"], place, closed)
        parsed.failed |= kind in _FAILURES
    return [total] if parsed.ids else []


def _repeats(kind: str, event: Json, again: _Choice, item: _Choice) -> None:
    """Check that a `done` event repeats what the deltas of its item contained."""
    if kind in _ARGUMENTS:
        [call] = item.whole().calls
        again.call(event.get("output_index", 0), event.get("name", call.name), None, call.namespace)
    _same(again, item)


def _end_response(response: Json, total: _Choice, parsed: ParsedResponse) -> None:
    parsed.note_usage(response["usage"], "input", "output")
    parsed.finished = 1
    if response["status"] == "completed":
        parsed.ending = "tool_calls" if total.calls else "stop"
    else:
        parsed.ending = _INCOMPLETE[response["status"], response["incomplete_details"]["reason"]]


def _step(kind: str, event: Json, place: int, choice: _Choice) -> None:
    if kind == "output_item":
        _item(event["item"], place, choice)
    elif kind in {"content_part", "reasoning_summary_part"}:
        _part(event["part"], choice)
    else:
        [words] = [
            event[name] for name in ("delta", "text", "refusal", "arguments", "input") if name in event
        ]
        if kind in _ARGUMENTS:
            choice.call(place, arguments=words)
        else:
            choice.words[_RESPONSES[kind]].append(words)


def _items(items: Sequence[Json], choice: _Choice) -> _Choice:
    for place, item in enumerate(items):
        _item(item, place, choice)
    return choice


def _item(item: Json, place: int, choice: _Choice) -> None:
    if item["type"] in {"message", "reasoning"}:
        for part in (*item.get("content", ()), *item.get("summary", ())):
            _part(part, choice)
    else:
        member = {"function_call": "arguments", "custom_tool_call": "input"}[item["type"]]
        choice.call(place, item["name"], item[member], item.get("namespace"))


def _part(part: Json, choice: _Choice) -> None:
    choice.words[_RESPONSES[part["type"]]].append(part["refusal" if part["type"] == "refusal" else "text"])


def _same(repeated: _Choice, streamed: _Choice) -> None:
    _require(repeated.whole() == streamed.whole(), "the stream contradicts itself")


def _require(condition: bool, reason: str) -> None:
    """Refuse a response that a client could read differently from this parser."""
    if not condition:
        raise ValueError(reason)


_READERS: Final[dict[str, Callable[[Sequence[Json], ParsedResponse], list[_Choice]]]] = {
    "chat": _completions,
    "text": partial(_completions, text=True),
    "messages": _messages,
    "responses": _responses,
}
