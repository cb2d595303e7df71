"""Extract the text that a caller wrote from a request."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, cast

from mythos.hub.protocol.openai_requests import Request

TEXT_FIELDS: Final = (
    "messages",
    "text",
    "prompt",
    "prompt_text",
    "request",
    "question",
    "instruction",
    "input",
)
_SHORT_TURN_BYTES: Final = 30


def text_of(request: Request) -> str:
    """What a caller asked; empty for a prompt of token ids."""
    if request.ask:
        return request.ask.question

    texts: list[str] = []
    for body in (request.body, *request.more):
        texts += [content_text(body.get(name)) for name in TEXT_FIELDS]

    distinct_texts = dict.fromkeys(text for text in texts if text)
    return "\n".join(distinct_texts)


def content_text(value: Any) -> str:
    """The text of a string or of content parts; of a conversation, only what its caller said last."""
    if isinstance(value, str):
        return value
    if isinstance(value, dict):
        members = cast("dict[str, Any]", value)
        return content_text(members.get("content", members.get("text")))
    if not isinstance(value, list):
        return ""

    parts = cast("list[Any]", value)
    turns = [cast("dict[str, Any]", part) for part in parts if isinstance(part, dict) and "role" in part]
    if turns:
        return _last_turn(turns)

    texts = [content_text(part) for part in parts]
    return "\n".join(text for text in texts if text)


def _last_turn(turns: Sequence[dict[str, Any]]) -> str:
    """Return the caller's last turn, with earlier ones only if it is as short as "go on".

    Turns of the assistant and the results of tools are left out, also those that come as a user's turn.
    """
    text = ""
    for turn in reversed(turns):
        content = content_text(turn)
        if turn["role"] in ("assistant", "tool") or content.startswith("<tool_response>"):
            continue

        text = f"{content}\n{text}".strip()
        if len(text.encode(errors="replace")) >= _SHORT_TURN_BYTES:
            break
    return text
