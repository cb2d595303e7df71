"""Anthropic's Messages API over the same engine: what its clients send, and what they get.

Source: the public reference of the Messages API, version 2023-06-01, as its official client reads it.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, cast

from mythos.hub.protocol.fields import (
    Json,
    Problem,
    WrongError,
    boolean,
    integer,
    list_of,
    object_of,
    read_json,
    schema,
    text,
)
from mythos.hub.protocol.openai_replies import Call, Choice, Event, Usage
from mythos.hub.protocol.openai_requests import (
    MESSAGES,
    Request,
    content_of,
    prepared,
    refuse_fields,
    sampling,
    stop_sequences,
)
from mythos.hub.protocol.tools import Tools, call_part, function_of, result_part, turn

_KINDS: Final = {
    400: "invalid_request_error",
    401: "authentication_error",
    403: "permission_error",
    404: "not_found_error",
    413: "request_too_large",
    429: "rate_limit_error",
    451: "permission_error",
    503: "overloaded_error",
}
_STOPS: Final = {"stop": "end_turn", "length": "max_tokens", "tool_calls": "tool_use"}
_UNSUPPORTED: Final = ("mcp_servers", "container")


def read_messages(raw: bytes, *, count: bool = False) -> Request | Problem:
    """Check the body of `/v1/messages`, or of its counting of tokens."""
    document = read_json(raw)
    if isinstance(document, Problem):
        return document
    try:
        return _request(document, raw, count=count)
    except WrongError as error:
        return error.problem


def _request(document: Json, raw: bytes, *, count: bool) -> Request:
    refuse_fields(document, _UNSUPPORTED)
    if not _only_clears_thinking(document.get("context_management")):
        refuse_fields(document, ("context_management",))
    if object_of(document.get("thinking") or {}, "thinking").get("type") == "enabled":
        raise WrongError("thinking", "This hub does not support extended thinking.", "unsupported_parameter")
    body = sampling(document)
    most = integer(document, "max_tokens", 1, 1 << 20)
    if most is None and not count:
        raise WrongError("max_tokens", "'max_tokens' is needed.", "missing_field")
    body |= {} if most is None else {"max_tokens": most}
    stop_sequences(document, "stop_sequences", body)
    system = document.get("system")
    system_messages = [{"role": "system", "content": content_of(system, "system")}] if system else []
    listed = list_of(document.get("messages"), "messages", MESSAGES)
    body["messages"] = system_messages + [
        message for n, one in enumerate(listed) for message in _turns(one, f"messages[{n}]")
    ]
    output = object_of(document.get("output_config") or {}, "output_config")
    if form := output.get("format") or document.get("output_format"):
        body["json_schema"] = schema(
            object_of(form, "output_config.format").get("schema"), "output_config.format"
        )
    tools = _tools(document)
    native = prepared(body, tools)
    model = text(document.get("model"), "model")
    return Request(
        "messages", model, boolean(document, "stream"), True, body, raw, tools=tools, native=native
    )


def _only_clears_thinking(management: Any) -> bool:
    """Coding tools ask for that in every request, and the model never sees thinking blocks anyway."""
    match management:
        case {"edits": [{"type": str(kind)}]}:
            return kind.startswith("clear_thinking_")
        case _:
            return False


def _turns(value: Any, where: str) -> Iterator[Json]:
    message = object_of(value, where)
    role, content = message.get("role"), message.get("content")
    if role not in ("user", "assistant"):
        raise WrongError(f"{where}.role", f"'{where}.role' must be user or assistant.", "invalid_value")
    if isinstance(content, str):
        yield {"role": role, "content": text(content, where)}
        return
    parts: list[str | Json] = []
    for one in list_of(content, f"{where}.content", MESSAGES):
        block = object_of(one, f"{where}.content")
        match block.get("type"):
            case "text":
                parts.append(text(block.get("text"), f"{where}.content"))
            case "tool_use":
                arguments = object_of(block.get("input"), f"{where}.content.input")
                parts.append(
                    call_part(
                        block.get("id"), text(block.get("name"), f"{where}.content.name"), _json(arguments)
                    )
                )
            case "tool_result":
                inside = block.get("content", "")
                parts.append(
                    result_part(block.get("tool_use_id"), content_of(inside, f"{where}.content.content"))
                )
            case "thinking" | "redacted_thinking":  # of another model, earlier in the conversation
                continue
            case _:
                message = (
                    f"'{where}.content' must be text, tool_use or tool_result: this model reads text only."
                )
                raise WrongError(f"{where}.content", message, "invalid_value")
    yield turn(role, parts)


def _json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)


def _tools(document: Json) -> Tools | None:
    given = document.get("tools")
    choice = object_of(document.get("tool_choice") or {"type": "auto"}, "tool_choice")
    if not given and choice.get("type") in ("any", "tool"):
        raise WrongError("tool_choice", "'tool_choice' needs 'tools'.", "invalid_value")
    if not given or choice.get("type") == "none":
        return None
    functions = tuple(_tool(one, f"tools[{n}]") for n, one in enumerate(list_of(given, "tools", 128)))
    names = frozenset(one["name"] for one in functions)
    parallel = choice.get("disable_parallel_tool_use") is False
    match choice.get("type"):
        case "auto":
            return Tools(functions, names, parallel=parallel)
        case "any":
            return Tools(functions, names, required=True, parallel=parallel)
        case "tool" if text(choice.get("name", ""), "tool_choice") in names:
            return Tools(functions, frozenset({cast("str", choice["name"])}), required=True)
        case _:
            raise WrongError("tool_choice", "'tool_choice' names none of 'tools'.", "invalid_value")


def _tool(value: Any, where: str) -> Json:
    tool = object_of(value, where)
    if tool.get("type") not in (None, "custom"):
        raise WrongError(where, f"'{where}' is a server tool; this hub runs none.", "unsupported_parameter")
    return function_of(tool.get("name"), tool.get("description"), tool.get("input_schema"), where)


def error_of(problem: Problem) -> Json:
    """A refusal as this API says it."""
    error = {"type": _KINDS.get(problem.status, "api_error"), "message": problem.message}
    return {"type": "error", "error": error | {"code": problem.code} | dict(problem.more)}


def _counted(usage: Usage) -> Json:
    """Every token that went in, as clients add them up: none is priced as a cache's."""
    cache = {"cache_creation_input_tokens": 0, "cache_read_input_tokens": 0}
    return {"input_tokens": usage.prompt, "output_tokens": usage.completion, **cache}


def _ending(choice: Choice) -> Json:
    return {
        "stop_reason": "stop_sequence" if choice.stop else _STOPS[choice.finish],
        "stop_sequence": choice.stop,
    }


def _input(call: Call) -> Json:
    """A call's arguments; empty if `max_tokens` cut them short."""
    try:
        return json.loads(call.arguments)
    except ValueError:
        return {}


@dataclass(slots=True)
class Messages:
    """Writes an answer as a message of blocks: text, then the functions that are called."""

    name: str
    model: str
    _open: list[str] = field(default_factory=list[str])

    def begin(self, index: int, prompt: int = 0) -> list[Event]:  # noqa: ARG002 (this API has one choice)
        """The message, still empty."""
        empty = self._message([], Usage(prompt, 0))
        return [("message_start", {"type": "message_start", "message": empty})]

    def text(self, index: int, fragment: str, logprobs: list[Any] | None) -> list[Event]:  # noqa: ARG002
        """More of the text block."""
        begun = [] if self._open else self._block({"type": "text", "text": ""})
        return [*begun, self._delta({"type": "text_delta", "text": fragment})]

    def call(self, index: int, number: int, call: Call) -> list[Event]:  # noqa: ARG002
        """A block for a function that is called."""
        return self._block({"type": "tool_use", "id": call.id, "name": call.name, "input": {}})

    def arguments(self, index: int, number: int, fragment: str) -> list[Event]:  # noqa: ARG002
        """More of its input."""
        return [self._delta({"type": "input_json_delta", "partial_json": fragment})]

    def end(self, index: int, choice: Choice, beside: Json) -> list[Event]:  # noqa: ARG002
        """The last block is complete."""
        return self._stop()

    def close(self, usage: Usage, choices: Sequence[Choice]) -> list[Event]:
        """Why it ended, and the count of tokens."""
        delta = _ending(choices[0])
        counted = _counted(usage)
        return [
            ("message_delta", {"type": "message_delta", "delta": delta, "usage": counted}),
            ("message_stop", {"type": "message_stop"}),
        ]

    def problem(self, problem: Problem) -> Event:
        """The error event."""
        return "error", error_of(problem)

    def whole(self, choices: Sequence[Choice], usage: Usage) -> Json:
        """The message in one document."""
        [choice] = choices
        blocks: list[Json] = (
            [{"type": "text", "text": choice.text}] if choice.text or not choice.calls else []
        )
        blocks += [{"type": "tool_use", "id": c.id, "name": c.name, "input": _input(c)} for c in choice.calls]
        return self._message(blocks, usage) | _ending(choice)

    def _message(self, blocks: list[Json], usage: Usage) -> Json:
        return {
            "id": self.name,
            "type": "message",
            "role": "assistant",
            "model": self.model,
            "content": blocks,
            "stop_reason": None,
            "stop_sequence": None,
            "usage": _counted(usage),
        }

    def _block(self, block: Json) -> list[Event]:
        ended = self._stop()
        self._open.append(block["type"])
        begun = {"type": "content_block_start", "index": len(self._open) - 1, "content_block": block}
        return [*ended, ("content_block_start", begun)]

    def _delta(self, delta: Json) -> Event:
        event = {"type": "content_block_delta", "index": len(self._open) - 1, "delta": delta}
        return "content_block_delta", event

    def _stop(self) -> list[Event]:
        if not self._open:
            return []
        return [("content_block_stop", {"type": "content_block_stop", "index": len(self._open) - 1})]
