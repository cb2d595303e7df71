"""Adapts ("fits") a parsed request to an engine's abilities: the one step between all APIs and all engines.

Chat templates need roles that alternate, so neighbouring turns of one role are joined. No turn is moved to
the start: appending to a conversation must only append to its prompt, or the prompt cache is lost. A late
system turn therefore becomes marked text of the user if the template does not take it. An engine without tool
support gets the tools described as text. A field that the engine cannot honour is refused by name; only
hints, such as `verbosity`, are left out.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import dropwhile, groupby, takewhile
from typing import Final, cast

from mythos.engines.frames import Abilities, Body, Message
from mythos.hub.protocol.conversation import (
    Block,
    Content,
    Document,
    Image,
    Reasoning,
    Request,
    ToolCall,
    ToolResult,
    Turn,
)
from mythos.hub.protocol.errors import ApiError, Problem, invalid, unsupported
from mythos.hub.protocol.fields import Json
from mythos.hub.protocol.schema_limits import check_patterns_and_bounds, check_size
from mythos.hub.protocol.tools import CLOSE, RESULT_TAGS, Tools, parse_arguments, render_call, render_result

_MOVED: Final = "[attached to the next message]"


def fit(request: Request, abilities: Abilities, *, before_0_6: bool = False) -> Request:
    """Put the conversation into the request's bodies, in the form that an engine takes.

    `before_0_6` is for an auditor: releases 0.3 to 0.5 moved system turns to the start, kept empty turns,
    and took any number of patterns and bounds.

    Raises:
        ApiError: the request needs something that the engine cannot do.
    """
    if len(request.raw) > abilities.request_bytes:
        message = (
            f"The body is over {abilities.request_bytes} bytes, which is what this model's engine takes."
        )
        raise ApiError(Problem(413, message, "body_too_large"))
    if not request.turns and not request.verbatim:
        return request
    if request.demands_thinking and not abilities.reasoning:
        raise unsupported(request.demands_thinking, "this model does not reason")
    if request.tools is not None and request.tools.required and not abilities.forces_calls:
        abilities = replace(abilities, tools=False)
    if before_0_6:
        request = replace(request, turns=tuple(sorted(request.turns, key=lambda turn: not _is_system(turn))))
    if abilities.late_system and not _has_late_system(request.turns):
        abilities = replace(abilities, late_system=False)  # receipts name it only where it has an effect
    fitter = _Fitter(abilities, set(request.left_out), before_0_6)
    fitted = request.copy()
    fitted.body = fitter.body(request, request.body)
    if request.more:
        fitted.more = tuple([fitter.body(request, body) for body in request.more])
    fitted.left_out = frozenset(fitter.left_out)
    fitted.media = tuple(fitter.media)
    fitted.fitted = abilities
    return fitted


def depends_on_abilities(request: Request) -> bool:
    """Tell whether a request has tools, reasoning or a late system turn, which engines take differently."""
    blocks = (block for turn in request.turns for block in turn.blocks)
    has_history = any(isinstance(block, ToolCall | ToolResult | Reasoning) for block in blocks)
    return (
        request.tools is not None
        or "thinking" in request.body
        or has_history
        or _has_late_system(request.turns)
    )


def _is_system(turn: Turn) -> bool:
    return turn.role == "system"


def _has_late_system(turns: Sequence[Turn]) -> bool:
    return any(map(_is_system, dropwhile(_is_system, turns)))


@dataclass(slots=True)
class _Fitter:
    abilities: Abilities
    left_out: set[str]
    before_0_6: bool
    media: list[tuple[Image | Document, Json]] = field(default_factory=list[tuple[Image | Document, Json]])
    shared: Body | None = None  # the prompt, which all choices share

    def body(self, request: Request, given: Body) -> Body:
        if self.shared is None:
            self.shared = self._prompt(request, given)
        body = given | self.shared
        if not self.abilities.reasoning:
            if body.pop("thinking", False):
                self.left_out.add("reasoning_effort" if "reasoning_effort" in body else "thinking")
            body.pop("reasoning_effort", None)
        if not self.abilities.tools:
            body.pop("json_format", None)
            if body.pop("verbosity", None):
                self.left_out.add("verbosity")
        if "grammar" in body:  # the grammar includes the answer's schema
            body.pop("json_schema", None)
            body.pop("json_object", None)
        return body

    def _prompt(self, request: Request, given: Body) -> Body:
        tools = request.tools
        opening = list(takewhile(_is_system, request.turns))
        conversation = self._without_empty_answers(self._placed(request.turns[len(opening) :]))
        if self.abilities.tools:
            messages = request.verbatim or [
                sent for turn in self._joined([*opening, *conversation]) for sent in self._native(turn)
            ]
            return cast("Body", {"messages": messages, **(tools.native() if tools else {})})
        prompt: Body = {}
        answer = given.get("json_schema", {"type": "object"} if given.get("json_object") else None)
        self._check_schemas(tools, answer)
        if description := given.get("json_format", {}).get("description"):
            opening.append(Turn("system", [description]))
        if tools is not None:
            opening.append(Turn("system", [tools.instructions()]))
            prompt |= self._constraint(tools, answer, given)
        turns = map(self._unnamed, [*opening, *conversation])
        prompt["messages"] = [self._plain(turn) for turn in self._joined(turns)]
        return prompt

    def _placed(self, turns: Sequence[Turn]) -> list[Turn]:
        """Give each late system turn its form. It waits for tool results, which must follow their calls."""
        placed: list[Turn] = []
        waiting: list[Turn] = []

        for turn in turns:
            if _is_system(turn):
                waiting += self._late_system(turn)
                continue
            if not any(isinstance(block, ToolResult) for block in turn.blocks):
                placed += waiting
                waiting = []
            placed.append(turn)

        return placed + waiting

    def _without_empty_answers(self, turns: list[Turn]) -> list[Turn]:
        """Drop earlier answers that ended before their first word or call. Some templates refuse them."""
        runs = [list(run) for _, run in groupby(turns, lambda turn: turn.role)]
        kept: list[Turn] = []

        for run in runs:
            blocks = [block for turn in run for block in turn.blocks if block]
            is_empty = run[0].role == "assistant" and all(isinstance(block, Reasoning) for block in blocks)
            is_droppable = bool(kept) and run is not runs[-1] and not self.before_0_6
            if not (is_empty and is_droppable):
                kept += run
            elif blocks:
                self.left_out.add("reasoning_content")

        return kept

    def _late_system(self, turn: Turn) -> list[Turn]:
        """Return the turn as the template takes it, or nothing if it is empty."""
        if turn.name is not None:
            self.left_out.add("messages.name")

        text = _system_text(turn)
        if not text:
            return []
        if self.abilities.late_system:
            return [Turn("system", [text])]
        return [Turn("user", [f"<system_message>\n{text}\n</system_message>"])]

    def _check_schemas(self, tools: Tools | None, answer: Json | None) -> None:
        functions = tools.functions if tools else ()
        check_size(answer, "response_format")
        for function in functions:
            check_size(function["parameters"], f"tools.{function['name']}")

        if not self.before_0_6:
            check_patterns_and_bounds(answer, "response_format")
            check_patterns_and_bounds([function["parameters"] for function in functions], "tools")

    def _constraint(self, tools: Tools, answer: Json | None, given: Body) -> Body:
        """Constrain the model to valid tool calls, as far as the engine can."""
        if self.abilities.grammars:
            return {"grammar": tools.grammar(answer, self.left_out)}
        if tools.required:
            return {"json_schema": tools.call_schema(self.left_out)}
        if answer is not None:
            raise unsupported("response_format", "this model's server cannot combine it with optional tools")
        return {} if tools.parallel else {"stop": [*given.get("stop", ()), CLOSE]}

    def _unnamed(self, turn: Turn) -> Turn:
        """Move a user's name into the text. Drop other names, or the model would copy them into answers."""
        if turn.name is None:
            return turn
        if turn.role != "user":
            self.left_out.add("messages.name")
            return Turn(turn.role, turn.blocks)
        return Turn("user", [f"{turn.name}:", *turn.blocks])

    def _joined(self, turns: Iterable[Turn]) -> Iterator[Turn]:
        for (role, name), group in groupby(turns, self._speaker):
            run = list(group)
            if role == "system":
                yield Turn("system", ["\n\n".join(filter(None, map(_system_text, run)))])
            else:
                yield run[0] if len(run) == 1 else Turn(run[0].role, [b for t in run for b in t.blocks], name)

    def _speaker(self, turn: Turn) -> tuple[str, str | None]:
        if turn.role == "system" and turn.name is not None:
            self.left_out.add("messages.name")
            return "system", None
        return turn.role, turn.name

    def _plain(self, turn: Turn) -> Message:
        """Write a turn with its calls and results as text."""
        parts: list[Content] = []
        for block in turn.blocks:
            if isinstance(block, ToolCall):
                parts.append(render_call(block.name, block.arguments))
            elif isinstance(block, ToolResult):
                words, media = _result(block)
                parts += [render_result(words), *media]
            elif not isinstance(block, Reasoning):
                parts.append(block)
        return self._message(turn, parts)

    def _native(self, turn: Turn) -> Iterator[Message]:
        """Write a turn as OpenAI messages. Each tool result is a message, directly after its call."""
        parts: list[Content] = []
        calls: list[Json] = []
        result_media: list[Content] = []  # media of tool results, whose messages can hold only text
        for block in turn.blocks:
            if isinstance(block, ToolCall):
                function = {"name": block.name, "arguments": _parsable(block.arguments)}
                extra = {"extra_content": block.extra} if block.extra else {}
                calls.append({"id": block.id, "type": "function", "function": function, **extra})
            elif isinstance(block, ToolResult):
                words, media = _result(block)
                result_media += media
                yield {"role": "tool", "tool_call_id": block.id, "content": words}
            elif not isinstance(block, Reasoning):
                parts.append(block)
        if result_media or parts or turn.role != "user" or not turn.blocks:
            message = self._message(turn, result_media + parts)
            yield {**message, "tool_calls": calls} if calls else message

    def _message(self, turn: Turn, parts: Sequence[Content]) -> Message:
        message: Message = {"role": turn.role, "content": self._content(parts)}
        if turn.name is not None:
            message["name"] = turn.name
        thoughts = [block.text for block in turn.blocks if isinstance(block, Reasoning) and block.text]
        if thoughts:
            if self.abilities.reasoning:
                message["reasoning_content"] = "\n".join(thoughts)
            else:
                self.left_out.add("reasoning_content")
        return message

    def _content(self, parts: Sequence[Content]) -> str | list[Json]:
        """Join texts by line ends, so that "12" and "34" stay two numbers."""
        if not parts:
            return ""
        if len(parts) == 1 and isinstance(parts[0], str):
            return parts[0]
        listed: list[Json] = []
        for is_text, run in groupby(filter(None, parts), lambda part: isinstance(part, str)):
            if is_text:
                listed.append({"type": "text", "text": "\n".join(cast("Iterable[str]", run))})
            else:
                listed += map(self._medium, cast("Iterable[Image | Document]", run))
        if len(listed) == 1 and listed[0]["type"] == "text":
            return listed[0]["text"]
        return listed or ""

    def _medium(self, block: Image | Document) -> Json:
        if isinstance(block, Image):
            if not self.abilities.images:
                raise invalid(block.param, f"'{block.param}' is an image, and this model reads text only.")
            # The URL is filled in once the image has been re-encoded.
            part = {"type": "image_url", "image_url": {"detail": block.detail} if block.detail else {}}
        else:
            if not self.abilities.documents:
                raise invalid(block.param, f"'{block.param}' is a PDF, which this model cannot read.")
            file = {"filename": block.name, "file_data": f"data:application/pdf;base64,{block.data}"}
            part = {"type": "file", "file": file}
        self.media.append((block, part))
        return part


def _parsable(arguments: str) -> str:
    """Wrap arguments that are no JSON object, as when `max_tokens` cut them. A server would fail on them."""
    if parse_arguments(arguments) is None:
        return json.dumps({"INVALID_JSON": arguments}, ensure_ascii=False)
    return arguments or "{}"


def _system_text(turn: Turn) -> str:
    for block in turn.blocks:
        if not isinstance(block, str):
            param = getattr(block, "param", "messages")
            raise invalid(param, f"'{param}' stands in a system turn, which holds only text.")
    return "\n".join(filter(None, cast("list[str]", turn.blocks)))


def _result(result: ToolResult) -> tuple[str, list[Content]]:
    """Split a tool result into its text, which cannot end its own wrapper, and its images and documents."""
    if len(result.content) == 1 and isinstance(words := result.content[0], str) and not result.failed:
        return RESULT_TAGS.escape(words), []
    words = "\n".join([part if isinstance(part, str) else _MOVED for part in result.content if part])
    words = RESULT_TAGS.escape(words)
    media: list[Content] = [part for part in result.content if not isinstance(part, str)]
    return f"Error: {words}" if result.failed else words, media


def fit_as_released(request: Request) -> Request:
    """Fit a request as 0.1 and 0.2 did, turn by turn. An auditor needs the prompt that the engine got."""

    def words(block: Block) -> str:
        if isinstance(block, ToolCall):
            return render_call(block.name, block.arguments)
        if isinstance(block, ToolResult):
            return render_result("".join(map(words, block.content)))
        return block if isinstance(block, str) else ""

    messages: list[Message] = []
    for turn in request.turns:
        blocks = [block for block in turn.blocks if not isinstance(block, Reasoning)]
        if request.api == "messages" and turn.role != "system":
            parts = list(map(words, blocks))
        else:
            said = "".join(block for block in blocks if isinstance(block, str))
            parts = [said] * bool(said) + [words(block) for block in blocks if not isinstance(block, str)]
        if blocks or not turn.blocks or request.api != "responses":
            messages.append({"role": turn.role, "content": "\n".join(parts)})
    first, *more = [
        body | {"messages": messages} if messages else body for body in (request.body, *request.more)
    ]
    for body in (first, *more):
        body.pop("verbosity", None)
        body.pop("json_format", None)
    return replace(request, body=first, more=tuple(more))
