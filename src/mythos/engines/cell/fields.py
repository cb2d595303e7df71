"""The fields of a request that may reach a sandboxed server, and the type that each must have.

Servers have fields that hand out weights, load others or run code. The front is not trusted with the weights,
so nothing of a frame is passed on as it came: each value is checked against its type here.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal, Required, TypedDict, cast, get_type_hints

import msgspec

from mythos.engines.frames import Body, Frame, Sampling
from mythos.engines.templates import ControlTokens

_JSON_ESCAPE: Final = re.compile(r"(?i)\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|\\u[0-9a-f]{4}|\\.")
"""One escaped character. Beyond U+FFFF it is written as a pair of surrogates."""

_Word = Annotated[str, msgspec.Meta(pattern=r"\A[a-z]{1,20}\Z")]


class _Image(TypedDict, total=False):
    url: Annotated[str, msgspec.Meta(pattern=r"\Adata:image/(png|jpeg|webp|gif);base64,[A-Za-z0-9+/=]*\Z")]
    detail: _Word


class _Part(TypedDict, total=False):
    type: Required[Literal["text", "image_url"]]
    text: str
    image_url: _Image


class _CalledFunction(TypedDict, total=False):
    name: str
    arguments: str


class _Call(TypedDict, total=False):
    id: str
    type: Required[Literal["function"]]
    function: _CalledFunction


class _Message(TypedDict, total=False):
    role: Literal["system", "user", "assistant", "tool"]
    content: str | list[_Part] | None
    tool_calls: list[_Call]
    name: str
    reasoning_content: str
    tool_call_id: str


class _Described(TypedDict, total=False):
    name: str
    description: str
    strict: bool


class _Function(_Described, total=False):
    parameters: dict[str, Any]


class _Tool(TypedDict, total=False):
    type: Required[Literal["function"]]
    function: _Function


_FIELDS: Final[dict[str, Any]] = {
    "messages": list[_Message],
    "prompt": str | list[int],
    "tenant": str,
    "stop": list[str],
    "logit_bias": list[list[int | float]],
    "logprobs": bool | int,
    "json_schema": dict[str, Any],
    "json_format": _Described,
    "tools": list[_Tool],
    "top_logprobs": int,
    **{name: int for name, kind in get_type_hints(Sampling).items() if kind is int},
    **{name: int | float for name, kind in get_type_hints(Sampling).items() if kind is float},
    **dict.fromkeys(("json_object", "thinking", "parallel_tool_calls", "claims"), bool),
    **dict.fromkeys(("tool_choice", "reasoning_effort"), _Word),
}
"""The fields that may reach the server. Converting a value to its type leaves out every other key."""
_MAX_LOGPROBS: Final = 20  # all of a token's logits would reveal the last layer; -1 asks vLLM for all


class RefusedFieldError(ValueError):
    """A field that does not reach the server; its argument is the field's name."""


def allowed(body: Mapping[str, Any]) -> Body:
    """Copy the allowed fields of a request.

    Raises:
        RefusedFieldError: a field is not of its type, or asks for so many log probabilities that they could
            reveal weights.
    """
    fields: dict[str, Any] = {}
    for name, field_type in _FIELDS.items():
        if body.get(name) is None:
            continue
        try:
            fields[name] = msgspec.convert(body[name], field_type)
        except msgspec.ValidationError:
            raise RefusedFieldError(name) from None

    for name in ("logprobs", "top_logprobs"):
        if not 0 <= fields.get(name, 0) <= _MAX_LOGPROBS:
            raise RefusedFieldError(name)

    for message in fields.get("messages", ()):
        _expose_control_words(message)

    return cast("Body", fields)


def encode_escaped(request: Frame, control: ControlTokens) -> bytes:
    """Serialise a request, with the control words in its messages and tools turned into plain text.

    Control words are the tokens that structure a conversation. With one, a message could forge another turn.
    """
    data = msgspec.json.encode(request)
    if not control.may_occur_in(data):
        return data

    escaped_request = dict(request)
    for name in ("messages", "tools"):
        if name in request:
            escaped_request[name] = _escape_texts(request[name], control)
    return msgspec.json.encode(escaped_request)


def _expose_control_words(message: Frame) -> None:
    """Rewrite a message as the server will read it, so that `encode_escaped` finds every control word."""
    if isinstance(message.get("content"), list):
        message["content"] = _join_text_parts(message["content"])

    for call in message.get("tool_calls", ()):
        function = call.get("function", {})
        if "arguments" in function:
            function["arguments"] = _JSON_ESCAPE.sub(_undo_needless_escape, function["arguments"])


def _join_text_parts(parts: list[Frame]) -> list[Frame]:
    """Join neighbouring texts as a template would, so that no control word is split between two."""
    joined: list[Frame] = []
    for is_text, neighbours in itertools.groupby(parts, lambda part: part["type"] == "text"):
        if is_text:
            text = "".join(part.get("text", "") for part in neighbours)
            joined.append({"type": "text", "text": text})
        else:
            joined.extend(neighbours)
    return joined


def _undo_needless_escape(match: re.Match[str]) -> str:
    """Undo an escape that JSON does not need. The server decodes a call's arguments before it renders them.

    Otherwise a control word with an escaped character would be overlooked here, and be whole in the prompt.
    """
    escape = match[0]
    try:
        character = msgspec.json.decode(f'"{escape}"', type=str)
    except (msgspec.DecodeError, UnicodeError):  # It is half of a pair, or no escape of JSON.
        return escape

    needs_escape = character < " " or character in '"\\'
    return escape if needs_escape else character


def _escape_texts(value: Any, control: ControlTokens) -> Any:
    """Copy a JSON value, with the control words in all of its keys and strings turned into plain text."""
    if isinstance(value, str):
        return control.escape(value)

    if isinstance(value, dict):
        members = cast("Frame", value)
        return {control.escape(name): _escape_texts(item, control) for name, item in members.items()}

    if isinstance(value, list):
        return [_escape_texts(item, control) for item in cast("list[Any]", value)]

    return value
