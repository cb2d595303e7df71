"""Parses questions about data, from `/v1/ask` or from a chat with the model `ask:NAME`.

A chat client needs only that model name; its last message is the question. No model writes the answer, so
options that shape model output (`stop`, `response_format`, `logprobs`) are refused, and sampling options
(`temperature`, `seed`, `max_tokens`) are ignored.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from mythos.hub.protocol.conversation import Asked, Request
from mythos.hub.protocol.dialects import DIALECTS
from mythos.hub.protocol.errors import ApiError, Problem, invalid
from mythos.hub.protocol.fields import Json, ParseContext
from mythos.hub.protocol.questions import ASK, question_text

__all__ = ["ASK", "question_of", "read_question", "tool", "written_out"]

_UNSUPPORTED: Final = {
    "json_schema": "response_format",
    "json_object": "response_format",
    "logprobs": "logprobs",
    "stop": "stop",
}


def read_question(raw: bytes) -> Request | Problem:
    """Check the body of `/v1/ask`."""
    try:
        return DIALECTS["ask"].parse(ParseContext(raw))
    except ApiError as error:
        return error.problem


def tool(names: Iterable[str]) -> Json:
    """The tool definition for asking data, in OpenAI's strict format.

    The arguments of a call can be sent unchanged as the body of `POST /v1/ask`.
    """
    summary = (
        "Numbers and quotes from tables and documents of the person who asks, each with its source, or a"
    )
    summary += " reason why there is no answer. Repeat numbers exactly as they stand; work out none yourself."
    question_help = (
        "One question that stands for itself, in English or Japanese, with the names, places and times meant."
    )
    properties = {
        "question": {"type": "string", "description": question_help},
        "data": {"type": "string", "enum": list(names), "description": "Which data is asked."},
        "language": {
            "type": ["string", "null"],
            "enum": ["en", "ja", None],
            "description": "Of the answer; null: that of the question.",
        },
    }
    parameters = {"type": "object", "properties": properties, "required": list(properties)}
    parameters |= {"additionalProperties": False}
    function = {"name": "ask_data", "description": summary, "strict": True, "parameters": parameters}
    return {"type": "function", "function": function}


def question_of(request: Request) -> Request | Problem:
    """Turn the last message of a chat with `ask:NAME` into a question."""
    try:
        return as_question(request)
    except ApiError as error:
        return error.problem


def as_question(request: Request) -> Request:
    """Do as `question_of`, but raise `ApiError`."""
    shaping = {field: True for key, field in _UNSUPPORTED.items() if key in request.body}
    for field, value in (shaping | {"n": request.more, "tools": request.tools}).items():
        if value:
            raise invalid(field, f"An answer from data cannot honour '{field}'.", "unsupported_parameter")
    last = request.turns[-1]
    if last.role != "user" or not all(isinstance(block, str) for block in last.blocks):
        raise invalid("messages", "The last of 'messages' must be the user's question, as text.")
    question = question_text("\n".join(map(str, last.blocks)), "messages")
    return replace(request, ask=Asked(question, (request.model or "").removeprefix(ASK)))


def written_out(document: Json) -> str:
    """Write an answer, its warnings and its reading as Markdown, which chat clients show."""
    from mythos.synthesis.output.layout import as_markdown, escaped  # only a hub with data loads this

    japanese = document["language"] == "ja"
    checks = [
        f"{'要確認' if japanese else 'Check'}: {escaped(doubt)}" for doubt in document.get("doubts", ())
    ]
    if document["kind"] == "refusal":
        notes = [": ".join(filter(None, (document["reason"], escaped(document["why"]))))]
    else:
        steps = escaped(document["read_as"].replace("\n", "; "))
        model = document["planned_by"]
        notes = [f"{'解釈' if japanese else 'read as'}: {steps}"] if steps else []
        notes += [f"{'計画したモデル' if japanese else 'planned by'}: {model}"] if model else []
    return "\n\n".join([as_markdown(document), *checks, *([f"({'; '.join(notes)})"] if notes else [])])
