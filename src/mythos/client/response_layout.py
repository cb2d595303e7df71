"""Reads a response as a hub sent it, and refuses one in which clients could find different words.

The parser finds the words where the API puts them. A lying hub could spell its JSON so that a client finds
others. So a response counts only if it is laid out as hubs write it: plain JSON and plain events, text only
in the places that the API has for it, and one block after the other. A member that holds no text may be
added anywhere. `console/static/verify.mjs` applies the same rules.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos.client import response_parser
from mythos.client.response_parser import ParsedResponse
from mythos.errors import MalformedError
from mythos.hub.protocol.dialects import Dialect
from mythos.hub.protocol.fields import Json
from mythos.hub.protocol.openai_replies import DONE

_EVENT: Final = re.compile(r"(?:event: [a-z_.]+\n)?data: ([^\r\n\x85\u2028\u2029]+)")
_NAME: Final = re.compile(r"[a-z0-9_]+")
"""A member's name. Some parsers ignore case, and would take `Content` for `content`."""

_OPAQUE: Final = frozenset({"error", "extra_content", "format", "input", "logprobs", "mythos", "tool_choice"})
"""Members whose objects and lists have no fixed shape. The parser compares those that hold words."""

# A place is the path to a text: each member's name, and the `type` of each object in angle brackets.
_CALL: Final = (
    "<function>/(id|function/(name|namespace|arguments))|<custom>/(id|custom/(name|namespace|input))"
    "|/function/arguments|/custom/input"
)
_COMPLETION: Final = (
    "/(id|object|model|system_fingerprint)|/choices/(finish_reason|native_finish_reason|text)"
    f"|/choices/(delta|message)/(role|content|refusal|reasoning_content|tool_calls({_CALL}))"
)
_BLOCK: Final = "<text>/text|<thinking>/(thinking|signature)|<tool_use>/(id|name)"
_MESSAGE: Final = f"<message>/(id|role|model|stop_reason|stop_sequence|content({_BLOCK}))"
_DELTA: Final = (
    "<text_delta>/text|<thinking_delta>/thinking|<signature_delta>/signature|<input_json_delta>/partial_json"
)
_MESSAGE_EVENT: Final = (
    f"<message_start>/message{_MESSAGE}|<message_delta>/delta/(stop_reason|stop_sequence)"
    f"|<content_block_start>/content_block({_BLOCK})|<content_block_delta>/delta({_DELTA})"
)
_CONTENT: Final = "<output_text>/text|<refusal>/refusal"
_ITEM: Final = (
    f"<message>/(id|status|role|content({_CONTENT}))"
    "|<reasoning>/(id|status|encrypted_content|summary<summary_text>/text)"
    "|<function_call>/(id|status|call_id|name|namespace|arguments)"
    "|<custom_tool_call>/(id|status|call_id|name|namespace|input)"
)
_RESPONSE: Final = (
    "/(id|object|status|model|truncation|service_tier|tool_choice|reasoning/effort|incomplete_details/reason"
    f"|output({_ITEM}))"
)
_RESPONSE_EVENT: Final = (
    f"<response[a-z_.]+>/(response{_RESPONSE}|item({_ITEM})|part({_CONTENT}|<summary_text>/text)"
    "|item_id|delta|text|refusal|arguments|input|name)|<error>/(code|message|param)"
)
_TEXT_PLACES: Final = {
    "chat": re.compile(_COMPLETION),
    "text": re.compile(_COMPLETION),
    "messages": re.compile(f"{_MESSAGE}|{_MESSAGE_EVENT}"),
    "responses": re.compile(f"{_RESPONSE}|{_RESPONSE_EVENT}"),
}

_BLOCK_OF_DELTA: Final = {
    "text_delta": "text",
    "thinking_delta": "thinking",
    "signature_delta": "thinking",
    "input_json_delta": "tool_use",
}


def read_as_sent(dialect: Dialect, body: bytes, *, streamed: bool) -> ParsedResponse:
    """Parse the bytes to which the `response` of a receipt commits.

    Raises:
        MalformedError: no honest hub writes them.
    """
    if dialect.writer is not None:
        try:
            _check_layout(dialect.api, body.decode(), streamed=streamed)
        except (ValueError, LookupError, TypeError, AttributeError) as error:
            # The error's own text could quote the answer.
            raise MalformedError("clients could read different words in the response") from error

    return response_parser.read(dialect, body, streamed=streamed)


def _check_layout(api: str, body: str, *, streamed: bool) -> None:
    """Raise unless all text stands where the API has it, and a stream's events are in a hub's order."""
    texts = _data_of_events(body) if streamed else [body]
    documents = [strict_json.loads(text, finite=True) for text in texts]

    for document in documents:
        for place in _places_of_text(document, ""):
            _require(_TEXT_PLACES[api].fullmatch(place) is not None)
        if document.get("error"):
            _require("choices" not in document)

    if streamed:
        _ORDER_CHECKS[api](documents)


def _data_of_events(stream: str) -> Iterator[str]:
    """Yield the JSON of each event. A hub commits only to whole events, each with one line of data."""
    *events, rest = stream.split("\n\n")
    _require(not rest)

    for event in events:
        match = _EVENT.fullmatch(event)
        if match is None:
            raise ValueError("not an event of a hub")
        if event != f"data: {DONE}":
            yield match[1]


def _places_of_text(value: Any, place: str) -> Iterator[str]:
    """Yield the place of every text in a JSON value, and check the members that direct a client."""
    if isinstance(value, str) and value:
        yield place

    elif isinstance(value, list):
        for item in cast("list[Any]", value):
            yield from _places_of_text(item, place)

    elif isinstance(value, dict):
        members = cast("Json", value)
        if "type" in members:
            place += "<" + members["type"] + ">"

        for name, member in members.items():
            _check_member(name, member)
            is_opaque = name in _OPAQUE and not isinstance(member, str)
            if name != "type" and not is_opaque:
                yield from _places_of_text(member, f"{place}/{name}")


def _check_member(name: str, value: Any) -> None:
    """Refuse a name, role or index that clients would treat in different ways."""
    _require(_NAME.fullmatch(name) is not None)

    if name == "role":
        _require(value == "assistant")
    if name.endswith("index"):
        _require(type(value) is int)  # Python takes `false` for 0, and JavaScript does not
    if name in {"content_index", "summary_index"}:
        _require(value == 0)


def _check_calls(chunks: Sequence[Json]) -> None:
    """Require each piece of a tool call to open the next call, or to continue the last one."""
    calls_by_choice: Counter[int] = Counter()
    for chunk in chunks:
        for choice in chunk.get("choices", ()):
            for call in choice.get("delta", {}).get("tool_calls") or ():
                if "type" in call:  # only the first piece has one
                    calls_by_choice[choice["index"]] += 1
                _require_last(call["index"], calls_by_choice[choice["index"]])


def _check_blocks(events: Sequence[Json]) -> None:
    """Require each delta to belong to the open block. Clients drop one that is of another kind."""
    block_kinds: list[str] = []
    for number, event in enumerate(events):
        if event["type"] != "error":
            _require((event["type"] == "message_start") == (number == 0))

        if event["type"] == "content_block_start":
            block_kinds.append(event["content_block"]["type"])
        if event["type"] == "content_block_delta":
            _require(_BLOCK_OF_DELTA[event["delta"]["type"]] == block_kinds[-1])
        if event["type"].startswith("content_block"):
            _require(event["index"] == len(block_kinds) - 1)


def _check_items(events: Sequence[Json]) -> None:
    """Require each event to belong to the item that was added last."""
    item_count = 0
    for event in events:
        if event["type"] == "response.output_item.added":
            item_count += 1
        if "output_index" in event:
            _require_last(event["output_index"], item_count)


def _require_last(index: int, count: int) -> None:
    _require(count > 0 and index == count - 1)


def _require(condition: bool) -> None:
    if not condition:
        raise ValueError("not the layout of a hub's response")


_ORDER_CHECKS: Final[dict[str, Callable[[Sequence[Json]], None]]] = {
    "chat": _check_calls,
    "text": _check_calls,
    "messages": _check_blocks,
    "responses": _check_items,
}
