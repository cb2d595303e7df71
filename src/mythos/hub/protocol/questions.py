"""Reads the body of `/v1/ask`."""

from __future__ import annotations

import json
from typing import Any, Final, cast

from mythos.hub.protocol.conversation import Asked, Request
from mythos.hub.protocol.errors import invalid, unsupported
from mythos.hub.protocol.fields import Json, ParseContext, boolean, text

ASK: Final = "ask:"
"""The prefix that makes a chat's model name refer to a data set."""
MOST: Final = 1_000
"""Maximum characters in a question, which is the limit of `mythos.synthesis.rules.reading`."""
_MAX_ARGUMENTS: Final = 256 << 10


def read_ask(document: Json, intake: ParseContext) -> Request:
    """Validate a question about data, or an agent's tool call."""
    call = _call(document)
    question = "" if call else question_text(document.get("question"), "question")
    intake.rest(
        document, "", ("question", "data", "language", "sources", "stream", "yes", "tool", "arguments")
    )
    data = document.get("data")
    language = document.get("language")
    reading = document.get("yes")
    if data is not None and not isinstance(data, str):
        raise invalid("data", "'data' must be the name of data.", "invalid_type")
    if language not in (None, "en", "ja"):
        raise invalid("language", "'language' must be en or ja.")
    if document.get("stream"):
        raise unsupported("stream", "an answer from data comes whole")
    if reading is not None and (isinstance(reading, bool) or reading not in (1, 2)):
        raise invalid("yes", "'yes' must be 1 or 2: the reading that is confirmed.")
    asked = Asked(question, data, language, boolean(document, "sources"), reading, call=call)
    return Request("ask", None, False, False, {}, intake.raw, asked, left_out=frozenset(intake.left_out))


def _call(document: Json) -> tuple[str, Json] | None:
    if document.get("tool") is None:
        return None
    if document.get("question") is not None:
        raise invalid("question", "Send either 'question' or 'tool'.")
    arguments: Any = document.get("arguments") or {}
    if not isinstance(arguments, dict) or len(json.dumps(arguments)) > _MAX_ARGUMENTS:
        raise invalid("arguments", f"'arguments' must be an object of at most {_MAX_ARGUMENTS} bytes.")
    return text(document["tool"], "tool"), cast("Json", arguments)


def question_text(value: Any, param: str) -> str:
    """Read the text of a question."""
    words = text(value, param).strip()
    if not 0 < len(words) <= MOST:
        raise invalid(param, f"A question must have 1 to {MOST} characters.")
    return words
