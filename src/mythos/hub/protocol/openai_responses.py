"""OpenAI's Responses API without server-side state: each request carries its whole conversation."""

from __future__ import annotations

import base64
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, Literal

from mythos.engines.frames import Body
from mythos.hub.protocol.conversation import (
    ROLES,
    Block,
    Reasoning,
    Request,
    ToolCall,
    ToolResult,
    Turn,
    decode_base64,
)
from mythos.hub.protocol.errors import Problem, invalid, unsupported
from mythos.hub.protocol.fields import (
    Json,
    ParseContext,
    boolean,
    kind_of,
    list_of,
    object_of,
    one_of,
    options,
    text,
)
from mythos.hub.protocol.openai_replies import Call, Choice, Event, Passage, Usage, split_id
from mythos.hub.protocol.openai_requests import call_id, content_of
from mythos.hub.protocol.sampling import (
    REFUSED,
    SAMPLING,
    THINKING,
    answer_format,
    model_of,
    sampling,
    thinking,
    verbosity,
)
from mythos.hub.protocol.tool_definitions import ToolCollector, custom_arguments, flat_name

_STATEFUL: Final = ("previous_response_id", "conversation", "background", "prompt")
_STATELESS: Final = (
    "it keeps no conversations. Send all of 'input', and set store: false in the client "
    "(Vercel AI SDK: providerOptions: {openai: {store: false}})"
)
_READ: Final = SAMPLING | THINKING | {
    *_STATEFUL, "input", "instructions", "max_output_tokens", "text", "tools", "tool_choice",
    "parallel_tool_calls", "include", "store",
}  # fmt: skip
_REFUSED: Final = REFUSED | dict.fromkeys(
    ("top_logprobs", "context_management", "background_options", "storage_routing")
)
_ITEM: Final = ("type", "id", "status")  # fields that only identify an item
_CARRIED: Final = "reasoning.encrypted_content"
_PLAIN: Final = "plain:"
"""Prefixes this hub's `encrypted_content`. Stateless clients send back only reasoning with that field."""

_DEFAULTS: Final[Json] = {
    "temperature": 1, "top_p": 1, "presence_penalty": 0, "frequency_penalty": 0, "top_logprobs": 0,
    "max_output_tokens": None, "max_tool_calls": None, "parallel_tool_calls": True, "tool_choice": "auto",
    "text": {"format": {"type": "text"}}, "reasoning": None, "truncation": "disabled", "store": False,
    "background": False, "service_tier": "default", "previous_response_id": None, "metadata": {},
    "safety_identifier": None, "prompt_cache_key": None, "instructions": None, "tools": [],
}  # fmt: skip
"""The settings that every response must state, with the API's defaults. Instructions and tools are never
repeated: an agent's are long, a stream would carry them three times, and the grant limits what may leave."""

_PARTS: Final = {
    "text": ("content_part", "output_text", "content_index", "text"),
    "refusal": ("content_part", "refusal", "content_index", "refusal"),
    "reasoning": ("reasoning_summary_part", "reasoning_summary_text", "summary_index", "text"),
}
"""For each kind of passage: the event names for its part and its text, and the field names of its index and
text. All reasoning goes into the summary, the only place where most clients look for it."""


def read_response(document: Json, intake: ParseContext) -> Request:
    """Check the body of `/v1/responses`."""
    for name in _STATEFUL:
        if document.get(name):
            raise unsupported(name, _STATELESS)
    intake.rest(document, "", _READ, _REFUSED)
    if document.get("store"):
        intake.leave_out("store")
    include = list_of(document.get("include") or [], "include", 64, 0)
    if "message.output_text.logprobs" in include and intake.strict:
        raise unsupported("include", "only chat completions have log probabilities")
    if any(name != _CARRIED for name in include):
        intake.leave_out("include")
    body = sampling(document, "max_output_tokens")
    demand = thinking(document, body, intake)
    style = options(document, "text")
    intake.rest(style, "text", ("format", "verbosity"))
    verbosity(style, "text.verbosity", body)
    if form := options(style, "format", "text.format"):
        answer_format(form, form, "text.format", body, intake)
    offers = ToolCollector(intake)
    offers.add_openai(document.get("tools"), "tools")
    instructions = document.get("instructions")
    given = document.get("input")
    turns = [Turn("system", [text(instructions, "instructions")])] if instructions else []
    items = [{"role": "user", "content": given}] if isinstance(given, str) else given
    for place, item in enumerate(list_of(items, "input", intake.messages)):
        turns += _turns(object_of(item, f"input[{place}]"), f"input[{place}]", intake, offers)
    if not turns:
        raise invalid("input", "'input' holds no message.")
    tools = offers.chosen_openai(document)
    return Request(
        api="responses",
        model=model_of(document),
        stream=boolean(document, "stream"),
        include_usage=True,
        body=body,
        raw=intake.raw,
        tools=tools,
        turns=tuple(turns),
        demands_thinking=demand,
        reply={"echoed": _echoed(document, body), "carried": _CARRIED in include},
        left_out=frozenset(intake.left_out),
    )


def _echoed(document: Json, body: Body) -> Json:
    """Collect the settings of a checked request that its response repeats."""
    given: Json = {**body, "max_output_tokens": body.get("max_tokens")}
    echoed = {name: given[name] for name in _DEFAULTS if name in given}
    echoed["parallel_tool_calls"] = document.get("parallel_tool_calls") is not False
    choice: Any = document.get("tool_choice") or "auto"
    if isinstance(choice, str) or choice.get("name"):
        echoed["tool_choice"] = choice
    if form := options(options(document, "text"), "format"):
        echoed["text"] = {"format": form}
    if "reasoning_effort" in body:
        echoed["reasoning"] = {"effort": body["reasoning_effort"], "summary": None}
    return echoed


def _turns(item: Json, where: str, intake: ParseContext, offers: ToolCollector) -> Iterator[Turn]:
    untyped = "message" if "role" in item or "id" not in item else "item_reference"
    match kind := untyped if item.get("type") is None else kind_of(item):
        case "message":
            intake.rest(item, where, (*_ITEM, "role", "content"))
            role = ROLES[one_of(item.get("role"), f"{where}.role", ROLES)]
            yield Turn(role, [*content_of(item.get("content"), f"{where}.content", intake)])
        case "function_call" | "custom_tool_call":
            member = "arguments" if kind == "function_call" else "input"
            intake.rest(item, where, (*_ITEM, "call_id", "name", "namespace", member))
            arguments = (text if member == "arguments" else custom_arguments)(
                item.get(member), f"{where}.{member}"
            )
            identifier, extra = split_id(call_id(item.get("call_id"), where))
            name = flat_name(item.get("namespace"), item.get("name"), where)
            yield Turn("assistant", [ToolCall(identifier, name, arguments, extra)])
        case "function_call_output" | "custom_tool_call_output":
            intake.rest(item, where, (*_ITEM, "call_id", "output"))
            identifier, _ = split_id(call_id(item.get("call_id"), where))
            yield Turn(
                "user", [ToolResult(identifier, content_of(item.get("output"), f"{where}.output", intake))]
            )
        case "reasoning":
            if intake.strict and (thought := _thought(item, where, intake)):
                yield Turn("assistant", [Reasoning(thought)])
        case "agent_message":
            yield _agent_message(item, where, intake)
        case "additional_tools":
            offers.add_openai(item.get("tools"), f"{where}.tools")
        case "item_reference":
            raise unsupported(where, f"it is an item_reference, and {_STATELESS}")
        case _:
            raise invalid(
                where,
                f"'{where}' has the type {kind}; this hub takes messages, reasoning, calls and outputs.",
            )


def _agent_message(item: Json, where: str, intake: ParseContext) -> Turn:
    """Read a task or a result that one of Codex's agents gives another. It is input to the recipient."""
    intake.rest(item, where, (*_ITEM, "author", "recipient", "content"))
    author = text(item.get("author"), f"{where}.author")
    recipient = text(item.get("recipient"), f"{where}.recipient")
    blocks: list[Block] = [f"Message from the agent {author} to {recipient}:"]

    at = f"{where}.content"
    for value in list_of(item.get("content"), at, intake.messages, 0):
        part = object_of(value, at)
        if kind_of(part) == "encrypted_content":  # a call's argument, which no hub has encrypted
            intake.rest(part, at, ("type", "encrypted_content"))
            blocks.append(text(part.get("encrypted_content"), f"{at}.encrypted_content"))
        else:
            blocks += content_of([part], at, intake)

    return Turn("user", blocks)


def _thought(item: Json, where: str, intake: ParseContext) -> str:
    intake.rest(item, where, (*_ITEM, "content", "summary", "encrypted_content"))
    carried = text(item.get("encrypted_content") or "", at := f"{where}.encrypted_content")
    if carried and not carried.startswith(_PLAIN):  # only the provider that wrote it can read it
        intake.leave_out(at)
        carried = ""
    parts = list_of(item.get("content") or item.get("summary") or [], where, intake.messages, 0)
    thought = "\n".join(text(object_of(part, where).get("text"), where) for part in parts)
    return thought or decode_base64(carried.removeprefix(_PLAIN), at).decode(errors="replace")


@dataclass(slots=True)
class ResponsesWriter:
    """Writes an answer as a response of items (a `Writer`). This API has one choice, and no logprobs.

    Attributes:
        echoed: the fields of the request that the response repeats.
        carried: whether the client asked for reasoning in `encrypted_content` too.
    """

    name: str
    model: str
    created: int
    echoed: Json = field(default_factory=dict[str, Any])
    carried: bool = False
    _done: list[Json] = field(default_factory=list[Json])
    _open: Json | None = None
    _number: int = -1
    _delta_kind: tuple[str, Json] | None = None  # the open item's event for a delta, and its other members

    def begin(self, index: int, prompt: int = 0) -> list[Event]:  # noqa: ARG002
        """Send the response, still empty, unless a keep-alive has sent it."""
        if self._number >= 0:
            return []
        response = self._response("in_progress", [], None)
        return [self._event(f"response.{state}", response=response) for state in ("created", "in_progress")]

    def text(self, index: int, fragment: str, logprobs: list[Any] | None) -> list[Event]:  # noqa: ARG002
        """Add to a message."""
        return self._add("text", fragment, logprobs=[])

    def aside(self, index: int, kind: Literal["reasoning", "refusal"], fragment: str) -> list[Event]:  # noqa: ARG002
        """Add to a reasoning item, or to a message that refuses."""
        return self._add(kind, fragment)

    def call(self, index: int, number: int, call: Call) -> list[Event]:  # noqa: ARG002
        """Open an item for a function that is called."""
        kind = "custom_tool_call_input" if call.custom else "function_call_arguments"
        self._delta_kind = f"{kind}.delta", {}
        return [self._start(call)]

    def arguments(self, index: int, number: int, fragment: str) -> list[Event]:  # noqa: ARG002
        """Add to the arguments of the open call."""
        return self._delta(fragment)

    def stop(self, block: Passage | Call) -> list[Event]:
        """Complete the open item."""
        if isinstance(block, Passage):
            part, words, index, member = _PARTS[block.kind]
            scores: Json = {"logprobs": []} if block.kind == "text" else {}
            events = [
                self._item_event(f"{words}.done", **{index: 0, member: block.text}, **scores),
                self._item_event(f"{part}.done", **{index: 0}, part=_part(block)),
            ]
        elif block.custom:
            events = [self._item_event("custom_tool_call_input.done", input=block.arguments)]
        else:
            events = [
                self._item_event("function_call_arguments.done", arguments=block.arguments, name=block.name)
            ]
        item = self._item(block, len(self._done))
        events.append(self._event("response.output_item.done", output_index=len(self._done), item=item))
        self._done.append(item)
        self._open = self._delta_kind = None
        return events

    def end(self, index: int, choice: Choice, beside: Json) -> list[Event]:  # noqa: ARG002
        """Send nothing: `close` sends the final status together with the usage."""
        return []

    def close(self, usage: Usage, choices: Sequence[Choice]) -> list[Event]:
        """Send the response as a whole."""
        document = self.whole(choices, usage)
        return [self._event(f"response.{document['status']}", response=document)]

    def keep_alive(self) -> list[Event]:
        """Send an event, because Codex's idle timer ignores comments.

        Within an item it is an empty delta: a client may replace what it has read with a repeated response.
        """
        if self._open is not None:
            return self._delta("")
        progress = self._response("in_progress", [*self._done], None)
        return self.begin(0) or [self._event("response.in_progress", response=progress)]

    def problem(self, problem: Problem) -> Event:
        """Write the error event, in OpenAI's form and in that of Open Responses."""
        flat = {"code": problem.code, "message": problem.message, "param": problem.param}
        return self._event("error", **flat, **problem.to_dict())

    def abort(self, problem: Problem) -> list[Event]:
        """Report the error twice: some clients look only at the response, others only at the error event."""
        error = {"code": _failure_code(problem), "message": problem.message}
        # No item is repeated: the last may never have been sent, and the receipt then does not commit to it.
        failed = self._response("failed", [], None) | {"error": error}
        return [*self.begin(0), self._event("response.failed", response=failed), self.problem(problem)]

    def whole(self, choices: Sequence[Choice], usage: Usage) -> Json:
        """Write the response in one document."""
        [choice] = choices
        items = [self._item(block, place) for place, block in enumerate(choice.blocks or [Passage("text")])]
        if choice.finish in {"stop", "tool_calls"}:
            return self._response("completed", items, usage) | {"completed_at": int(time.time())}
        reason = "content_filter" if choice.finish == "content_filter" else "max_output_tokens"
        return self._response("incomplete", items, usage) | {"incomplete_details": {"reason": reason}}

    def _response(self, status: str, items: list[Json], usage: Usage | None) -> Json:
        counted = usage and {
            "input_tokens": usage.prompt,
            "input_tokens_details": {"cached_tokens": usage.cached, "cache_write_tokens": 0},
            "output_tokens": usage.completion,
            "output_tokens_details": {"reasoning_tokens": usage.reasoning},
            "total_tokens": usage.prompt + usage.completion,
        }
        return {
            "id": self.name,
            "object": "response",
            "created_at": self.created,
            "completed_at": None,
            "status": status,
            "error": None,
            "incomplete_details": None,
            "model": self.model,
            "output": items,
            "usage": counted,
            **_DEFAULTS,
            **self.echoed,
        }

    def _item(self, block: Passage | Call, place: int) -> Json:
        # Agents run every call that says it is completed.
        status = {"status": "incomplete" if block.cut else "completed"}
        suffix = f"{self.name}_{place}" if place else self.name
        if isinstance(block, Call):
            prefix, kind, member = (
                ("ctc", "custom_tool_call", "input") if block.custom else ("fc", "function_call", "arguments")
            )
            group = {"namespace": block.namespace} if block.namespace else {}
            call = {"call_id": block.carrying_id, "name": block.name, member: block.arguments, **group}
            return {"id": f"{prefix}_{suffix}", "type": kind, **call, **status}
        if block.kind == "reasoning":
            carried = _PLAIN + (base64.b64encode(block.text.encode()).decode() if self.carried else "")
            thought = {"summary": [_part(block)], "encrypted_content": carried}
            return {"id": f"rs_{suffix}", "type": "reasoning", **thought, **status}
        return {
            "id": f"msg_{suffix}",
            "type": "message",
            "role": "assistant",
            "content": [_part(block)],
            **status,
        }

    def _start(self, block: Passage | Call) -> Event:
        item = self._item(block, len(self._done)) | {"status": "in_progress"}
        self._open = item | {name: [] for name in ("content", "summary") if name in item}
        return self._event("response.output_item.added", output_index=len(self._done), item=self._open)

    def _add(self, kind: Literal["text", "reasoning", "refusal"], fragment: str, **more: Any) -> list[Event]:
        part, words, index, _ = _PARTS[kind]
        events: list[Event] = []
        if self._open is None:
            self._delta_kind = f"{words}.delta", {index: 0, **more}
            events = [self._start(empty := Passage(kind))]
            events.append(self._item_event(f"{part}.added", **{index: 0}, part=_part(empty)))
        return events + self._delta(fragment)

    def _delta(self, fragment: str) -> list[Event]:
        if self._delta_kind is None:
            return []
        kind, members = self._delta_kind
        return [self._item_event(kind, delta=fragment, **members)]

    def _item_event(self, kind: str, **more: Any) -> Event:
        item = self._open and self._open["id"]
        return self._event(f"response.{kind}", item_id=item, output_index=len(self._done), **more)

    def _event(self, kind: str, **more: Any) -> Event:
        self._number += 1
        return kind, {"type": kind, "sequence_number": self._number, **more}


def _failure_code(problem: Problem) -> str:
    """Choose the error code from which a client decides whether to shorten its prompt or to retry."""
    if problem.code == "context_length_exceeded":
        return problem.code
    if problem.status == 429:
        return "rate_limit_exceeded"
    return "invalid_prompt" if problem.status < 500 else "server_error"


def _part(passage: Passage) -> Json:
    if passage.kind == "text":
        return {"type": "output_text", "text": passage.text, "annotations": [], "logprobs": []}
    if passage.kind == "refusal":
        return {"type": "refusal", "refusal": passage.text}
    return {"type": "summary_text", "text": passage.text}
