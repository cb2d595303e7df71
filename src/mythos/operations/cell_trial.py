"""Send test requests to a sandboxed inference server, translated as the hub would, and check the answers.

A server starts even with the wrong parser, but then returns answers as reasoning, or tool calls as text. That
is an error here. A model that merely declines to call a function is not the recipe's fault.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos.engines.cell.relay import Relay
from mythos.engines.frames import Abilities, DeltaFrame, DoneFrame
from mythos.engines.reasoning import has_markers
from mythos.errors import EngineError
from mythos.hub.protocol.dialects import DIALECTS
from mythos.hub.protocol.fields import ParseContext
from mythos.hub.protocol.fitting import fit
from mythos.hub.protocol.openai_replies import Choice
from mythos.hub.serving.accumulator import Accumulator

_TOKENS = 64
_TOKENS_WITH_REASONING = 2048
_CITY: Final = {"type": "object", "properties": {"city": {"enum": ["Tokyo", "Osaka"]}}, "required": ["city"]}
_FUNCTION: Final = {"name": "get_weather", "description": "Get the weather of a city.", "parameters": _CITY}
_TOOLS: Final = [{"type": "function", "function": _FUNCTION}]
_WEATHER: Final = "Call get_weather to find out the weather in Tokyo."
_CALL_AS_TEXT: Final = re.compile(r"""["'>=:.\]]\s?get_weather\b|get_weather\s?[({<\[]""")
_PARSER_ADVICE: Final = "Make the recipe with the {} that the model's card names, after --."


async def ask_as_tenant(relay: Relay, abilities: Abilities) -> list[str]:
    """Ask for text, reasoning and a tool call, and return a line about each.

    Raises:
        EngineError: the server failed, or its parsers do not fit the model.
    """

    async def ask(question: str, **fields: Any) -> Choice:
        return await _answer(
            relay, abilities, {"messages": [{"role": "user", "content": question}], **fields}
        )

    hello = await ask("Say hello.")
    if not hello.text.strip():
        raise _recipe_error(
            "tenants would get empty answers",
            "all that the model wrote came as reasoning" if hello.reasoning else "the model wrote nothing",
            "A model that does not reason must have no --reasoning-parser." if hello.reasoning else "",
        )
    reasoning = "none; a request that demands it is refused"
    if relay.mute_reasoning:
        reasoning = "switched off, because the server has no --reasoning-parser"
    elif abilities.reasoning:
        thought = await ask("What is 17 times 23?", reasoning_effort="low")
        reasoning = "comes apart from the text" if thought.reasoning else "NOT SHOWN: the model wrote none"
    offered = await ask(_WEATHER, tools=_TOOLS)
    if abilities.tools and not offered.calls and _CALL_AS_TEXT.search(offered.text):
        advice = _PARSER_ADVICE.format("--tool-call-parser")
        raise _recipe_error("tenants would get tool calls as text", repr(offered.text[:200]), advice)
    if _is_valid_call(offered):
        call = "the model made a valid call"
    elif _is_valid_call(await ask(_WEATHER, tools=_TOOLS, tool_choice="required", parallel_tool_calls=False)):
        call = "the model made a valid call only when it had to"
    else:
        call = "NOT SHOWN: the model made no valid call"
    way = "by the server's own template and parser" if abilities.tools else "described by the hub"
    return [
        f"reasoning: {reasoning}",
        f"tools ({way}): {call}",
        f"the recipe works; the model said {hello.text[:200]!r}",
    ]


async def _answer(relay: Relay, abilities: Abilities, body: Mapping[str, Any]) -> Choice:
    tokens = _TOKENS_WITH_REASONING if abilities.reasoning else _TOKENS
    raw = json.dumps({**body, "max_tokens": tokens, "seed": 1}).encode()
    request = fit(DIALECTS["chat"].parse(ParseContext(raw)), abilities)
    frames: list[Mapping[str, Any]] = []
    last = await relay.answer({"api": "chat", "body": request.body}, frames.append)
    written = Accumulator(request, None)
    if last["kind"] != "done":
        if "tool_choice" in body and last["code"] == "invalid_request":  # a tenant gets this refusal too
            return Choice()
        raise EngineError(
            "the engine loaded the model and did not answer", found=last["message"], code=last["code"]
        )
    for frame in frames:
        if frame["kind"] == "delta":
            written.add(cast("DeltaFrame", frame))
    written.end(cast("DoneFrame", last))
    if has_markers(text := written.choices[0].text):
        advice = _PARSER_ADVICE.format("--reasoning-parser")
        raise _recipe_error("tenants would get the model's reasoning as text", repr(text[:200]), advice)
    return written.choices[0]


def _is_valid_call(choice: Choice) -> bool:
    try:
        return any(
            call.name == _FUNCTION["name"] and "city" in strict_json.loads(call.arguments)
            for call in choice.calls
        )
    except (ValueError, TypeError):
        return False


def _recipe_error(message: str, found: str, advice: str) -> EngineError:
    return EngineError(message, found=found, advice=advice, code="bad_recipe")
