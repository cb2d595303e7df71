"""Find out whether a stock server can pass tools and late system turns to its model, and whether it reasons.

A server accepts `tools` and `thinking` even where the model's chat template ignores them. So a few short
requests show which of them change the length of the prompt, and what comes back.
"""

from __future__ import annotations

import contextlib
from dataclasses import dataclass, field, replace
from typing import Final

from mythos.engines.frames import Abilities, Body, Message, Piece, pieces_of
from mythos.engines.openai_client import OpenAIClient
from mythos.engines.reasoning import has_markers
from mythos.engines.templates import LATE_SYSTEM_ROLES

QUESTION: Final = "What is 17 times 23?"
_TOOL: Final = {
    "name": "multiply",
    "description": "Multiply two numbers.",
    "parameters": {"type": "object", "properties": {"a": {"type": "number"}, "b": {"type": "number"}}},
}
_REASONING_TOKENS: Final = 8


@dataclass(slots=True)
class _Reply:
    """What came back. `prompt_tokens` is None if the request was `refused`, or failed."""

    prompt_tokens: int | None = None
    refused: bool = False
    pieces: list[Piece] = field(default_factory=list[Piece])

    @property
    def failed(self) -> bool:
        """Whether the server neither answered nor refused, which says nothing about its abilities."""
        return self.prompt_tokens is None and not self.refused


async def find_abilities(
    client: OpenAIClient, assumed: Abilities, *, reasoning_parser: bool | None = None
) -> Abilities | None:
    """Correct `assumed` by what the server does; None if it fails now.

    There is no time limit, because the first request may make a GPU compile kernels for minutes.
    If the model reasons on request and the server would send that as text, `client` is told to switch it off.

    Args:
        client: the client for that server.
        assumed: the abilities to report where the server's answers are inconclusive.
        reasoning_parser: whether the server was started with one, if that is known.
    """
    plain = await _ask(client, {})
    if plain.refused and plain.prompt_tokens is None:  # as a model without a chat template is
        return assumed
    if plain.failed:
        return None

    longer = await _ask(client, {}, f"{QUESTION} {QUESTION}")
    if longer.prompt_tokens == plain.prompt_tokens:
        return assumed  # its counts do not depend on the prompt, so they show nothing

    tools = [{"type": "function", "function": _TOOL}]
    with_tool = await _ask(client, {"tools": tools, "tool_choice": "auto"})
    thinking_off = await _ask(client, {"thinking": False})
    thinking_on = await _ask(client, {"thinking": True, "max_tokens": _REASONING_TOKENS})
    if with_tool.failed or thinking_off.failed or thinking_on.failed:
        return None

    takes_tools = not with_tool.refused and with_tool.prompt_tokens != plain.prompt_tokens

    # If `thinking` changes the prompt's length, the chat template has a switch for reasoning.
    lengths = {thinking_on.prompt_tokens, thinking_off.prompt_tokens}
    has_switch = None not in lengths and len(lengths) == 2
    reasons = _offers_reasoning(thinking_on, has_switch=has_switch, reasoning_parser=reasoning_parser)
    client.mute_reasoning = has_switch and not reasons

    return replace(
        assumed, tools=takes_tools, reasoning=reasons, late_system=await _takes_late_system(client)
    )


async def _takes_late_system(client: OpenAIClient) -> bool:
    """Tell whether the chat template renders late system turns, and where they stand.

    Each turn of one conversation is changed in turn. A later turn must then change the prompt at a later
    place. A server that does not show its prompts gets no late system turn.
    """

    async def tokens_with_change_in(changed: int | None) -> list[int] | None:
        texts = ["Yes." if number == changed else "No." for number in range(len(LATE_SYSTEM_ROLES))]
        messages: list[Message] = [
            {"role": role, "content": text} for role, text in zip(LATE_SYSTEM_ROLES, texts, strict=True)
        ]
        return await client.prompt_tokens({"messages": messages})

    unchanged = await tokens_with_change_in(None)
    if unchanged is None:
        return False

    last_place = -1
    for number in range(len(LATE_SYSTEM_ROLES)):
        pairs = zip(await tokens_with_change_in(number) or (), unchanged, strict=False)
        place = next((place for place, (token, other) in enumerate(pairs) if token != other), -1)
        if place <= last_place:
            return False
        last_place = place
    return True


def _offers_reasoning(thinking_on: _Reply, *, has_switch: bool, reasoning_parser: bool | None) -> bool:
    """Judge from the reply to `thinking` whether the server keeps reasoning apart from the answer.

    `has_switch` says that the chat template can turn reasoning on and off. `reasoning_parser` says whether
    the server was started with one, and is None if that is not known.
    """
    if reasoning_parser or any(kind == "reasoning" for kind, _ in thinking_on.pieces):
        return True

    # A server that rejects `thinking` by name may still accept `reasoning_effort` or earlier reasoning.
    if thinking_on.refused:
        return True

    text = "".join(words for _, words in thinking_on.pieces)
    sends_reasoning_as_text = reasoning_parser is False or has_markers(text)
    return has_switch and not sends_reasoning_as_text


async def _ask(client: OpenAIClient, fields: Body, question: str = QUESTION) -> _Reply:
    """Send one short question with these further fields, and collect what comes back."""
    body: Body = {"messages": [{"role": "user", "content": question}], "max_tokens": 1, "temperature": 0}

    reply = _Reply()
    async with contextlib.aclosing(client.generate("chat", body | fields)) as frames:
        async for frame in frames:
            if frame["kind"] == "delta":
                reply.pieces += pieces_of(frame)
            elif frame["kind"] == "done":
                reply.prompt_tokens = frame["promptTokens"]
            elif frame["kind"] == "failed":
                reply.refused = frame["code"] == "invalid_request"
    return reply
