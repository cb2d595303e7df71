"""Parses a hub's response, streamed or whole, and rebuilds the bytes to which its receipt commits.

Everything that a client could take for the model's output has to end up in those bytes. So a block of an
unknown kind is refused, and where an API states the same content twice, both copies have to agree.
"""

from __future__ import annotations

import codecs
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

_KIND_OF_CHAT_MEMBER: Final = {"content": "text", "reasoning_content": "reasoning", "refusal": "refusal"}
_KIND_OF_BLOCK: Final = {"text": "text", "thinking": "reasoning"}
_KIND_OF_PART: Final = {
    "output_text": "text",
    "refusal": "refusal",
    "summary_text": "reasoning",
    "reasoning_summary_text": "reasoning",
}
_ARGUMENT_EVENTS: Final = ("function_call_arguments", "custom_tool_call_input")
_ARGUMENT_MEMBERS: Final = {"function_call": "arguments", "custom_tool_call": "input"}
_WORD_MEMBERS: Final = frozenset({"delta", "text", "refusal", "arguments", "input"})
_STOP_REASONS: Final = {
    "end_turn": "stop",
    "stop_sequence": "stop",
    "tool_use": "tool_calls",
    "max_tokens": "length",
    "refusal": None,  # a model's refusal or a filter, so the ending cannot be compared
}
_INCOMPLETE_REASONS: Final = {
    ("incomplete", "max_output_tokens"): "length",
    ("incomplete", "content_filter"): "content_filter",
}
_END_EVENTS: Final = ("completed", "incomplete")
_FAILURE_EVENTS: Final = ("failed", "error")
_STATUS_EVENTS: Final = ("created", "queued", "in_progress", "failed", *_END_EVENTS)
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

    def note_usage(self, usage: Json | None, input_name: str, output_name: str) -> None:
        """Record the usage of an OpenAI API, given that API's names for input and output."""
        if usage is None:
            return

        input_details: Json = usage.get(f"{input_name}_tokens_details") or {}
        output_details: Json = usage.get(f"{output_name}_tokens_details") or {}
        counts = {
            "prompt": usage[f"{input_name}_tokens"],
            "completion": usage[f"{output_name}_tokens"],
            "total": usage["total_tokens"],
            "cached": input_details.get("cached_tokens", 0),
            "reasoning": output_details.get("reasoning_tokens", 0),
        }
        self.usages.append(counts)


class _CallBuilder:
    """Collects the fragments of one tool call."""

    def __init__(self) -> None:
        self.name: list[str] = []
        self.arguments: list[str] = []
        self.namespace: list[str] = []

    def build(self) -> Call:
        namespace = "".join(self.namespace) or None
        return Call("", "".join(self.name), "".join(self.arguments), namespace=namespace)


class _ChoiceBuilder:
    """Collects the fragments of one choice in lists, since appending to a string would copy it."""

    def __init__(self) -> None:
        self.words: dict[str, list[str]] = {"text": [], "reasoning": [], "refusal": []}
        self.calls: dict[Any, _CallBuilder] = {}

    def add_to_call(self, index: Any, name: Any = None, arguments: Any = None, namespace: Any = None) -> None:
        call = self.calls.setdefault(index, _CallBuilder())
        if name is not None:
            call.name.append(name)
        if arguments is not None:
            call.arguments.append(arguments)
        if namespace is not None:
            call.namespace.append(namespace)

    def build(self) -> Choice:
        return Choice(
            "".join(self.words["text"]),
            [call.build() for call in self.calls.values()],
            reasoning="".join(self.words["reasoning"]),
            refusal="".join(self.words["refusal"]),
        )


def read(dialect: Dialect, body: bytes, *, streamed: bool) -> ParsedResponse:
    """Parse the body of a response. Of a stream that was cut, only the complete events count.

    Raises:
        MalformedError: it is not an answer in this API, or has content that no receipt covers.
    """
    if dialect.writer is None:  # the receipt of such an API commits to the whole body
        return ParsedResponse(body, finished=1)

    parsed = ParsedResponse(streamed=streamed)
    try:
        documents = list(_parse_events(body)) if streamed else [strict_json.loads(body)]
        read_choices = _READERS[dialect.api]
        parsed.choices = [choice.build() for choice in read_choices(documents, parsed)]
        if parsed.choices:
            parsed.answer = committed(parsed.choices)
    except (ValueError, LookupError, TypeError, AttributeError, InputError) as error:
        # The error's own text could quote the answer.
        raise MalformedError(
            f"the response is not one of {dialect.path} that a receipt covers", found=type(error).__name__
        ) from error

    return parsed


def _parse_events(stream: bytes) -> Iterator[Json]:
    """Parse server-sent events, and drop a last one that is cut. Refuse what clients read differently."""
    has_ended = False
    for name, data, may_be_cut in _split_events(stream):
        _require(not has_ended, "some clients stop at the end mark, and others read on")
        if data == DONE.encode():
            has_ended = True
            continue

        try:
            event = strict_json.loads(data)
        except ValueError:
            if may_be_cut:
                return
            raise

        is_named_by_type = name.decode() == event.get("type", "")
        _require(is_named_by_type, "some clients go by an event's name, and others by its type")
        yield event


def _split_events(stream: bytes) -> Iterator[tuple[bytes, bytes, bool]]:
    """Yield each event's name and data, and whether the stream stops inside one of its lines."""
    name = b""
    data_lines: list[bytes] = []

    for line in re.split(rb"\r\n|\r|\n", stream.removeprefix(codecs.BOM_UTF8)):
        field_name, _, value = line.partition(b":")
        if field_name == b"data":
            data_lines.append(value.removeprefix(b" "))
        elif field_name == b"event":
            name = value.removeprefix(b" ")
        elif not line and data_lines:
            yield name, b"\n".join(data_lines), False
            name = b""
            data_lines = []

    if data_lines:
        yield name, b"\n".join(data_lines), True


def _read_completions(
    documents: Sequence[Json], parsed: ParsedResponse, *, is_text: bool = False
) -> list[_ChoiceBuilder]:
    """Return the choices of OpenAI's chat or text completions, and record their other facts in `parsed`."""
    choices: dict[int, _ChoiceBuilder] = {}
    finished: set[int] = set()

    for document in documents:
        _require(not parsed.failed, "clients stop reading at an error")
        if "error" in document and "choices" not in document:
            parsed.failed = True
            continue

        parsed.note(document)
        parsed.note_usage(document.get("usage"), "prompt", "completion")
        if "mythos" in document:
            parsed.documents.append(document["mythos"])

        for part in document["choices"]:
            index = part["index"]
            is_continued = parsed.streamed and index in choices
            _require(is_continued or index == len(choices), "choices are numbered in order")
            _require(index not in finished, "clients stop reading a choice when it has finished")

            choice = choices.setdefault(index, _ChoiceBuilder())
            message = _message_of(part, is_text=is_text, streamed=parsed.streamed)
            _add_chat_message(message, choice, streamed=parsed.streamed)

            if reason := part.get("finish_reason"):
                finished.add(index)
                parsed.ending = "length" if reason == "cancelled" else reason

    parsed.finished = len(finished)
    return list(choices.values())


def _message_of(part: Json, *, is_text: bool, streamed: bool) -> Json:
    """Return the words in an entry of `choices` as a chat message."""
    members = part.keys() & {"text", "delta", "message"}
    chat_member = "delta" if streamed else "message"
    expected = "text" if is_text else chat_member
    _require(members == {expected}, "the words stand where no client looks")

    return {"content": part["text"]} if is_text else part[chat_member]


def _add_chat_message(message: Json, choice: _ChoiceBuilder, *, streamed: bool) -> None:
    """Add the words and calls of a chat message or delta. An unknown member with a value is a `KeyError`."""
    for member, value in message.items():
        if not value or member == "role":
            continue

        if member == "tool_calls":
            _add_chat_calls(value, choice, streamed=streamed)
        else:
            choice.words[_KIND_OF_CHAT_MEMBER[member]].append(value)


def _add_chat_calls(calls: Sequence[Json], choice: _ChoiceBuilder, *, streamed: bool) -> None:
    """Add tool calls to a choice. In a stream, a piece continues the call that has its `index`."""
    for position, call in enumerate(calls):
        [kind] = call.keys() & {"function", "custom"}
        tool = call[kind]
        arguments = tool.get("arguments" if kind == "function" else "input")

        index = call.get("index", position) if streamed else position
        choice.add_to_call(index, tool.get("name"), arguments, tool.get("namespace"))


def _read_messages(documents: Sequence[Json], parsed: ParsedResponse) -> list[_ChoiceBuilder]:
    """Return the choice in Anthropic's Messages API, if one began, and record other facts in `parsed`."""
    choice = _ChoiceBuilder()
    estimated_usage: Json = {}

    for event in documents:
        kind = event["type"]
        is_whole_message = kind == "message"
        _require(is_whole_message != parsed.streamed, "the words stand where no client looks")

        has_ended = parsed.finished or parsed.failed
        _require(not has_ended or kind in {"message_stop", "error"}, "clients have stopped reading")

        match kind:
            case "message":
                parsed.note(event)
                _add_whole_message(event, choice)
                _end_message(event["stop_reason"], event["usage"], parsed)
            case "message_start":
                parsed.note(event["message"])
                estimated_usage = event["message"]["usage"]
                _require(not event["message"]["content"], "some clients read only the deltas")
            case "content_block_start":
                _start_block(event, choice)
            case "content_block_delta":
                _add_block_delta(event, choice)
            case "content_block_stop" if event["index"] in choice.calls:
                parsed.closed_calls += 1
            case "message_delta":
                _end_message(event["delta"]["stop_reason"], estimated_usage | event["usage"], parsed)
            case "message_stop":
                parsed.finished = 1
            case "error":
                parsed.failed = True
            case _:
                pass

    return [choice] if parsed.ids else []


def _start_block(event: Json, choice: _ChoiceBuilder) -> None:
    block = event["content_block"]
    words = block.get("text") or block.get("thinking")
    _require(not words, "some clients read only the deltas")

    _add_block(block, event["index"], choice)


def _add_block_delta(event: Json, choice: _ChoiceBuilder) -> None:
    """Add a delta of Anthropic's API to the words or to its call. A signature is no part of the answer."""
    delta = event["delta"]
    if delta["type"] == "input_json_delta":
        choice.add_to_call(event["index"], arguments=delta["partial_json"])
    elif delta["type"] != "signature_delta":
        block = delta | {"type": delta["type"].removesuffix("_delta")}
        _add_block(block, None, choice)


def _end_message(reason: str, usage: Json, parsed: ParsedResponse) -> None:
    """Record the stop reason and usage of Anthropic's API, which counts cached tokens separately."""
    cached = usage.get("cache_read_input_tokens", 0)
    counts = {
        "prompt": usage["input_tokens"] + cached + usage.get("cache_creation_input_tokens", 0),
        "completion": usage["output_tokens"],
        "cached": cached,
        "reasoning": usage.get("output_tokens_details", {}).get("thinking_tokens", 0),
    }
    parsed.usages.append(counts)

    parsed.finished = 1
    parsed.ending = _STOP_REASONS[reason]


def _add_whole_message(message: Json, choice: _ChoiceBuilder) -> None:
    """Add a whole message. Its `mythos` field has each call's arguments as the model wrote them."""
    written_arguments = list(message.get("mythos", {}).get("arguments", ()))

    for index, block in enumerate(message["content"]):
        arguments = written_arguments.pop(0) if block["type"] == "tool_use" else ""
        _add_block(block, index, choice, arguments)


def _add_block(block: Json, index: int | None, choice: _ChoiceBuilder, arguments: str = "") -> None:
    """Add a content block. The parsed `input` of a call must follow from the model's own `arguments`."""
    block_type = block["type"]
    if block_type != "tool_use":
        choice.words[_KIND_OF_BLOCK[block_type]].append(block[block_type])
        return

    # They are compared as text, since 1 == True.
    calls = (Call("", "", arguments, cut=cut) for cut in (False, True))
    possible_inputs = (json.dumps(input_of(call)) for call in calls)
    _require(json.dumps(block["input"]) in possible_inputs, "the input is not what the model wrote")

    choice.add_to_call(index, block["name"], arguments)


def _read_responses(documents: Sequence[Json], parsed: ParsedResponse) -> list[_ChoiceBuilder]:
    """Return the choice in OpenAI's Responses API, if one began, and record other facts in `parsed`."""
    if not parsed.streamed:
        [response] = documents
        parsed.note(response)
        choice = _choice_of_items(response["output"])
        _end_response(response, choice, parsed)
        return [choice]

    stream = _ResponseStream(parsed)
    for event in documents:
        stream.add(event)
    return [stream.all_items] if parsed.ids else []


class _ResponseStream:
    """Reads a stream of the Responses API, and compares each repetition of its content with the deltas."""

    def __init__(self, parsed: ParsedResponse) -> None:
        self._parsed = parsed
        self.all_items = _ChoiceBuilder()  # all that was streamed so far
        self._closed_items = _ChoiceBuilder()  # the items that `output_item.done` has repeated
        self._open_item = _ChoiceBuilder()  # what was streamed since the last `output_item.added`

    def add(self, event: Json) -> None:
        """Read an event, whose type is `response.KIND` or `response.KIND.STEP`.

        New content is collected. An event that repeats content has to agree with it, and only a failure may
        follow the end. Otherwise it raises `ValueError`.
        """
        kind, _, step = event["type"].removeprefix("response.").partition(".")
        if kind in _FAILURE_EVENTS:
            self._parsed.failed = True
        elif self._parsed.finished or self._parsed.failed:
            raise ValueError("clients have stopped reading")

        if kind == "error":
            return
        if kind == "output_item" and step == "added":
            self._open_item = _ChoiceBuilder()

        if kind in _STATUS_EVENTS:
            self._read_status(kind, event["response"])
        elif step == "done":
            self._read_done(kind, event)
        else:
            _add_event_content(kind, event, self.all_items)
            _add_event_content(kind, event, self._open_item)

    def _read_status(self, status: str, response: Json) -> None:
        """Read an event that repeats the whole response so far, which has to agree with the deltas.

        A final one repeats all items, and gives the usage and the ending. Any other repeats no items, or just
        those that are closed.
        """
        self._parsed.note(response)

        if status in _END_EVENTS:
            _require(response["status"] == status, "some clients go by the type, and others by the status")
            _end_response(response, self.all_items, self._parsed)
            _require_same(_choice_of_items(response["output"]), self.all_items)

        elif response["output"]:
            repeated = _choice_of_items(response["output"])

            # A hub of 0.5.0 could repeat, in its failure, an item whose closing events were never sent.
            if status != "failed" or repeated.build() != self.all_items.build():
                _require_same(repeated, self._closed_items)

    def _read_done(self, kind: str, event: Json) -> None:
        """Read an event that closes an item or its part, and must repeat the deltas of that item."""
        index = event.get("output_index", 0)
        repeated = _ChoiceBuilder()
        _add_event_content(kind, event, repeated)

        if kind in _ARGUMENT_EVENTS:  # these need not repeat the name
            [call] = self._open_item.build().calls
            repeated.add_to_call(index, name=event.get("name", call.name), namespace=call.namespace)
        _require_same(repeated, self._open_item)

        self._parsed.closed_calls = len(self.all_items.calls)
        if kind == "output_item":
            _add_item(event["item"], index, self._closed_items)


def _end_response(response: Json, choice: _ChoiceBuilder, parsed: ParsedResponse) -> None:
    """Record the usage and the ending of the Responses API."""
    parsed.note_usage(response["usage"], "input", "output")
    parsed.finished = 1

    if response["status"] == "completed":
        parsed.ending = "tool_calls" if choice.calls else "stop"
    else:
        reason = response["incomplete_details"]["reason"]
        parsed.ending = _INCOMPLETE_REASONS[response["status"], reason]


def _add_event_content(kind: str, event: Json, choice: _ChoiceBuilder) -> None:
    """Add the item, the part or the words that an event of the Responses API carries."""
    index = event.get("output_index", 0)

    if kind == "output_item":
        _add_item(event["item"], index, choice)
    elif kind in {"content_part", "reasoning_summary_part"}:
        _add_part(event["part"], choice)
    elif kind in _ARGUMENT_EVENTS:
        choice.add_to_call(index, arguments=_words_of(event))
    else:
        choice.words[_KIND_OF_PART[kind]].append(_words_of(event))


def _words_of(event: Json) -> str:
    [member] = event.keys() & _WORD_MEMBERS  # of two, a client would see only one
    return event[member]


def _choice_of_items(items: Sequence[Json]) -> _ChoiceBuilder:
    choice = _ChoiceBuilder()
    for index, item in enumerate(items):
        _add_item(item, index, choice)
    return choice


def _add_item(item: Json, index: int, choice: _ChoiceBuilder) -> None:
    if item["type"] in {"message", "reasoning"}:
        for part in (*item.get("content", ()), *item.get("summary", ())):
            _add_part(part, choice)
    else:
        arguments = item[_ARGUMENT_MEMBERS[item["type"]]]
        choice.add_to_call(index, item["name"], arguments, item.get("namespace"))


def _add_part(part: Json, choice: _ChoiceBuilder) -> None:
    kind = _KIND_OF_PART[part["type"]]
    member = "refusal" if kind == "refusal" else "text"
    choice.words[kind].append(part[member])


def _require_same(repeated: _ChoiceBuilder, streamed: _ChoiceBuilder) -> None:
    _require(repeated.build() == streamed.build(), "the stream contradicts itself")


def _require(condition: bool, reason: str) -> None:
    """Refuse a response that a client could read differently from this parser."""
    if not condition:
        raise ValueError(reason)


_READERS: Final[dict[str, Callable[[Sequence[Json], ParsedResponse], list[_ChoiceBuilder]]]] = {
    "chat": _read_completions,
    "text": partial(_read_completions, is_text=True),
    "messages": _read_messages,
    "responses": _read_responses,
}
