"""OpenAI's Responses API without server-side state: each request carries its whole conversation."""

from __future__ import annotations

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
)
from mythos.hub.protocol.tools import call_part, read_tools, result_part, turn

_STATEFUL_FIELDS: Final = ("previous_response_id", "conversation", "background", "prompt")
_ROLES: Final = {"system": "system", "developer": "system", "user": "user", "assistant": "assistant"}


def read_response(raw: bytes) -> Request | Problem:
    """Check the body of `/v1/responses`."""
    document = read_json(raw)
    if isinstance(document, Problem):
        return document
    try:
        return _request(document, raw)
    except WrongError as error:
        return error.problem


def _request(document: Json, raw: bytes) -> Request:
    for name in _STATEFUL_FIELDS:
        if document.get(name):
            message = (
                f"This hub keeps no conversations, so it does not support '{name}': send all of 'input'."
            )
            raise WrongError(name, message, "unsupported_parameter")
    refuse_fields(document, ("top_logprobs",))
    body = sampling(document)
    if (max_tokens := integer(document, "max_output_tokens", 1, 1 << 20)) is not None:
        body["max_tokens"] = max_tokens
    instructions = document.get("instructions")
    first = [{"role": "system", "content": text(instructions, "instructions")}] if instructions else []
    given = document.get("input")
    if isinstance(given, str):
        turns = [{"role": "user", "content": text(given, "input")}]
    else:
        items = list_of(given, "input", MESSAGES)
        turns = [message for n, one in enumerate(items) for message in _turns(one, f"input[{n}]")]
    body["messages"] = first + turns
    form = object_of(object_of(document.get("text") or {}, "text").get("format") or {}, "text.format")
    if form.get("type") == "json_schema":
        body["json_schema"] = schema(form.get("schema"), "text.format.schema")
    elif form.get("type") == "json_object":
        body["json_object"] = True
    elif form.get("type", "text") != "text":
        message = "'text.format.type' must be text, json_object or json_schema."
        raise WrongError("text.format", message, "invalid_value")
    tools = read_tools(document)
    native = prepared(body, tools)
    model = document.get("model")
    model_name = None if model is None else text(model, "model")
    return Request(
        "responses", model_name, boolean(document, "stream"), True, body, raw, tools=tools, native=native
    )


def _turns(value: Any, where: str) -> Iterator[Json]:
    item = object_of(value, where)
    match item.get("type", "message"):
        case "message" if str(item.get("role")) in _ROLES:
            content = content_of(item.get("content"), f"{where}.content")
            yield {"role": _ROLES[item["role"]], "content": content}
        case "function_call":
            name, arguments = (text(item.get(key), f"{where}.{key}") for key in ("name", "arguments"))
            yield turn("assistant", [call_part(item.get("call_id"), name, arguments)])
        case "function_call_output":
            output = content_of(item.get("output"), f"{where}.output")
            yield turn("user", [result_part(item.get("call_id"), output)])
        case "reasoning":
            return
        case _:
            message = f"'{where}' must be a message, a function_call or its output."
            raise WrongError(where, message, "invalid_value")


@dataclass(slots=True)
class Responses:
    """Writes an answer as a response of items: a message, then the functions that are called."""

    name: str
    model: str
    created: int
    _items: list[Json] = field(default_factory=list[Json])
    _number: int = -1

    def begin(self, index: int, prompt: int = 0) -> list[Event]:  # noqa: ARG002 (one choice; usage is last)
        """The response, still empty."""
        response = self._response("in_progress", [], None)
        return [self._event(f"response.{state}", response=response) for state in ("created", "in_progress")]

    def text(self, index: int, fragment: str, logprobs: list[Any] | None) -> list[Event]:  # noqa: ARG002
        """More of the message."""
        events: list[Event] = []
        if not self._items or self._items[-1]["type"] != "message":
            events = [*self._finish(), self._add(_message(f"msg_{self.name}", "", "in_progress"))]
            events.append(self._item_event("response.content_part.added", content_index=0, part=_part("")))
        self._items[-1]["content"][0]["text"] += fragment
        return [
            *events,
            self._item_event("response.output_text.delta", content_index=0, delta=fragment, logprobs=[]),
        ]

    def call(self, index: int, number: int, call: Call) -> list[Event]:  # noqa: ARG002
        """A function is called."""
        return [*self._finish(), self._add(_call(call, "in_progress"))]

    def arguments(self, index: int, number: int, fragment: str) -> list[Event]:  # noqa: ARG002
        """More of its arguments."""
        self._items[-1]["arguments"] += fragment
        return [self._item_event("response.function_call_arguments.delta", delta=fragment)]

    def end(self, index: int, choice: Choice, beside: Json) -> list[Event]:  # noqa: ARG002
        """The last item is complete."""
        return self._finish()

    def close(self, usage: Usage, choices: Sequence[Choice]) -> list[Event]:
        """The response as a whole."""
        document = self.whole(choices, usage)
        return [self._event(f"response.{document['status']}", response=document)]

    def problem(self, problem: Problem) -> Event:
        """The error event."""
        return self._event("error", code=problem.code, message=problem.message, param=problem.param)

    def whole(self, choices: Sequence[Choice], usage: Usage) -> Json:
        """The response in one document."""
        [choice] = choices
        items: list[Json] = []
        if choice.text or not choice.calls:
            items.append(_message(f"msg_{self.name}", choice.text, "completed"))
        items += [_call(call, "completed") for call in choice.calls]
        return self._response("incomplete" if choice.finish == "length" else "completed", items, usage)

    def _response(self, status: str, items: list[Json], usage: Usage | None) -> Json:
        cut = {"reason": "max_output_tokens"} if status == "incomplete" else None
        counted = usage and {
            "input_tokens": usage.prompt,
            "input_tokens_details": {"cached_tokens": usage.cached},
            "output_tokens": usage.completion,
            "output_tokens_details": {"reasoning_tokens": 0},
            "total_tokens": usage.prompt + usage.completion,
        }
        return {
            "id": self.name,
            "object": "response",
            "created_at": self.created,
            "status": status,
            "error": None,
            "incomplete_details": cut,
            "instructions": None,
            "metadata": {},
            "model": self.model,
            "output": items,
            "parallel_tool_calls": False,
            "temperature": None,
            "tool_choice": "auto",
            "tools": [],
            "top_p": None,
            "store": False,
            "usage": counted,
        }

    def _add(self, item: Json) -> Event:
        self._items.append(item)
        empty: Json = item | ({"content": []} if item["type"] == "message" else {})
        return self._event("response.output_item.added", output_index=len(self._items) - 1, item=empty)

    def _finish(self) -> list[Event]:
        """Complete the item that is being written."""
        if not self._items or self._items[-1]["status"] == "completed":
            return []
        item = self._items[-1]
        item["status"] = "completed"
        if item["type"] == "message":
            written = cast("str", item["content"][0]["text"])
            events = [
                self._item_event("response.output_text.done", content_index=0, text=written, logprobs=[]),
                self._item_event("response.content_part.done", content_index=0, part=_part(written)),
            ]
        else:
            fields = {"arguments": item["arguments"], "name": item["name"]}
            events = [self._item_event("response.function_call_arguments.done", **fields)]
        return [
            *events,
            self._event("response.output_item.done", output_index=len(self._items) - 1, item=item),
        ]

    def _item_event(self, kind: str, **more: Any) -> Event:
        return self._event(kind, item_id=self._items[-1]["id"], output_index=len(self._items) - 1, **more)

    def _event(self, kind: str, **more: Any) -> Event:
        self._number += 1
        return kind, {"type": kind, "sequence_number": self._number, **more}


def _part(written: str) -> Json:
    return {"type": "output_text", "text": written, "annotations": [], "logprobs": []}


def _message(name: str, written: str, status: str) -> Json:
    return {"id": name, "type": "message", "role": "assistant", "status": status, "content": [_part(written)]}


def _call(call: Call, status: str) -> Json:
    return {
        "id": f"fc_{call.id}",
        "type": "function_call",
        "call_id": call.id,
        "name": call.name,
        "arguments": call.arguments if status == "completed" else "",
        "status": status,
    }
