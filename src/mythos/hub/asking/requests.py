"""Parses questions about data, from `/v1/ask` or from a chat with the model `ask:NAME`.

A chat client needs only that model name; its last message is the question. No model writes the answer, so
options that shape model output (`stop`, `response_format`, `logprobs`) are refused, and sampling options
(`temperature`, `seed`, `max_tokens`) are ignored.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, Final

from mythos.hub.protocol.fields import Json, Problem, read_json
from mythos.hub.protocol.openai_requests import Asked, Request

__all__ = ["ASK", "question_of", "read_question", "tool", "written_out"]

ASK: Final = "ask:"
"""The prefix that makes a chat's model name refer to a data set."""
MOST: Final = 1_000
"""Maximum characters in a question, which is the limit of `mythos.synthesis.rules.reading`."""
_UNSUPPORTED: Final = {
    "json_schema": "response_format",
    "json_object": "response_format",
    "logprobs": "logprobs",
    "stop": "stop",
}


def read_question(raw: bytes) -> Request | Problem:
    """Check the body of `/v1/ask`."""
    document = read_json(raw)
    if isinstance(document, Problem):
        return document
    question = _question(document.get("question"), "question")
    if isinstance(question, Problem):
        return question
    data, language, sources = document.get("data"), document.get("language"), document.get("sources")
    if data is not None and not isinstance(data, str):
        return _bad_request("data", "'data' must be the name of data.")
    if language not in (None, "en", "ja"):
        return _bad_request("language", "'language' must be en or ja.", "invalid_value")
    if sources is not None and not isinstance(sources, bool):
        return _bad_request("sources", "'sources' must be true or false.")
    if document.get("stream"):
        return _bad_request("stream", "An answer from data comes whole.", "unsupported_parameter")
    reading = document.get("yes")
    if reading is not None and (isinstance(reading, bool) or reading not in (1, 2)):
        return _bad_request("yes", "'yes' must be 1 or 2: the reading that is confirmed.", "invalid_value")
    parsed = Asked(question, data, language, bool(sources), reading)
    return Request("ask", None, stream=False, include_usage=False, body={}, raw=raw, ask=parsed)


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
    for key, field in _UNSUPPORTED.items():
        if key in request.body:
            return _bad_request(
                field, f"An answer from data cannot honour '{field}'.", "unsupported_parameter"
            )
    for field, value in {"n": request.more, "tools": request.tools}.items():
        if value:
            return _bad_request(
                field, f"An answer from data cannot honour '{field}'.", "unsupported_parameter"
            )
    last: Json = request.body["messages"][-1]
    if last["role"] != "user":
        return _bad_request(
            "messages", "The last of 'messages' must be the user's question.", "invalid_value"
        )
    question = _question(last["content"], "messages")
    if isinstance(question, Problem):
        return question
    return replace(request, ask=Asked(question, (request.model or "").removeprefix(ASK)))


def written_out(document: Json) -> str:
    """An answer as text: every number as the renderer wrote it, then how the question was read."""
    text = "".join(part.get("text") or part.get("shown", "") for part in document["parts"])
    if document["kind"] == "refusal":
        why = document["why"]
        return f"{text}\n\n({document['reason']}: {why})" if why else f"{text}\n\n({document['reason']})"
    japanese, model = document["language"] == "ja", document["planned_by"]
    notes = [f"{'解釈' if japanese else 'read as'}: {document['read_as']}"] if document["read_as"] else []
    notes += [f"{'計画したモデル' if japanese else 'planned by'}: {model}"] if model else []
    return f"{text}\n\n({'; '.join(notes)})" if notes else text


def _question(value: Any, param: str) -> str | Problem:
    if not isinstance(value, str):
        return _bad_request(param, f"'{param}' must be a question in words.")
    try:
        value.encode()
    except UnicodeEncodeError:
        return _bad_request(param, f"'{param}' holds half of a surrogate pair.", "invalid_value")
    text = value.strip()
    if not 0 < len(text) <= MOST:
        return _bad_request(param, f"A question must have 1 to {MOST} characters.", "invalid_value")
    return text


def _bad_request(param: str, message: str, code: str = "invalid_type") -> Problem:
    return Problem(400, message, code, param=param)
