"""Builds up an answer from the engine's frames (its streamed messages), and makes the client's events."""

from __future__ import annotations

import json
import re
import secrets
from collections import deque
from collections.abc import Iterable
from dataclasses import replace
from typing import Final, Literal, NamedTuple

from mythos.engines.frames import DeltaFrame, DoneFrame, Piece, StartedFrame, pieces_of
from mythos.hub.protocol.conversation import Request, ToolCall
from mythos.hub.protocol.errors import invalid
from mythos.hub.protocol.fields import Json
from mythos.hub.protocol.openai_replies import Call, Choice, Event, Passage, Usage, Writer, committed
from mythos.hub.protocol.tools import CallReader, ToolIdentity
from mythos.hub.serving.estimates import estimated_prompt, least_prompt

_NOTHING: Final = Usage(0, 0)
_BROKEN_ESCAPE: Final = re.compile(r"(?<!\\)((?:\\\\)*)\\(u[0-9a-fA-F]{0,3})?\Z")


class _Position(NamedTuple):
    """A point in an answer: its choices, the blocks of the last one, and the characters of the last block."""

    choices: int = 0
    blocks: int = 0
    open_characters: int | None = None  # None if that block was complete
    tokens: int = 0
    reasoning_tokens: int = 0


class Accumulator:
    """An answer's choices so far. They are written one after the other.

    Args:
        request: what is answered.
        writer: formats each step for the client's API, if the answer is streamed.
        trusted: whether the engine's tool call ids may reach the client. With sealed weights they may not,
            because no receipt commits to them.
    """

    def __init__(self, request: Request, writer: Writer | None, *, trusted: bool = False) -> None:
        self._request = request
        self._writer = writer
        self._trusted = trusted
        self._reader: CallReader | None = None
        self.choices: list[Choice] = []
        self._ended = 0
        self._open: Passage | Call | None = None
        self._fragments: list[str] = []  # of the open block; adding to its text would copy that each time
        self._call_details: deque[Json] = deque()
        self._ids: set[str] | None = None
        self._used = _NOTHING
        self._running = False
        self._prompt = self._generated = self._reasoning_tokens = 0  # of the running choice
        self._cached: int | None = None  # of the running choice, if the engine has said it
        self._characters = 0  # of the last block
        self._delivered = _Position()

    @property
    def answer(self) -> bytes:
        """The bytes to which the receipt commits: what the client has been given."""
        if self._open is not None and not (isinstance(self._open, Call) and self._open.custom):
            self._flush_fragments(self._open)
        choices = [*map(_refusal_as_text, self.choices)] if self._request.api == "messages" else self.choices
        return committed(choices) if choices else b""

    @property
    def complete(self) -> bool:
        """Whether every choice has ended."""
        return self._ended > len(self._request.more)

    @property
    def usage(self) -> Usage:
        """The tokens of all choices so far, including one that has not ended."""
        used = self._used
        if not self._running:
            return used
        prompt = (self._prompt or estimated_prompt(self._request)) if self._reads_prompt() else 0
        thought = used.reasoning + min(self._reasoning_tokens, self._generated)
        return Usage(used.prompt + prompt, used.completion + self._generated, used.cached, reasoning=thought)

    @property
    def least_usage(self) -> Usage:
        """Like `usage`, but what the engine has not reported is guessed in the tenant's favour.

        So input that may have come from the cache counts as cached.
        """
        used = self.usage
        if not self._running or not self._reads_prompt():
            return used

        prompt = self._prompt or least_prompt(self._request, self._ended)
        cached = prompt if self._cached is None else min(self._cached, prompt)
        return replace(used, prompt=self._used.prompt + prompt, cached=used.cached + cached)

    @property
    def is_counted(self) -> bool:
        """Whether the engine has counted the prompt of every choice that it has begun."""
        return not self._running or bool(self._prompt)

    @property
    def estimated(self) -> bool:
        """Whether `least_usage` includes a guess."""
        return not self.is_counted or (self._running and self._cached is None)

    def mark_delivered(self) -> None:
        """Note that the client has been sent everything so far."""
        if self.choices:
            self._delivered = _Position(
                len(self.choices),
                len(self.choices[-1].blocks),
                None if self._open is None else self._characters,
                self._used.completion + self._generated,
                self._used.reasoning + min(self._reasoning_tokens, self._generated),
            )

    def drop_undelivered(self) -> Usage:
        """Take back what was written after the last `mark_delivered`. Return the output tokens that stay."""
        mark = self._delivered
        if self._open is not None:
            self._flush_fragments(self._open)
            self._open = None
        del self.choices[mark.choices :]
        if self.choices:
            choice = self.choices[-1]
            del choice.blocks[mark.blocks :]
            if mark.open_characters is not None:
                _shorten(choice.blocks[-1], mark.open_characters)
            choice.calls = [block for block in choice.blocks if isinstance(block, Call)]
            passages = [block for block in choice.blocks if isinstance(block, Passage)]
            for kind in ("text", "reasoning", "refusal"):
                setattr(choice, kind, "".join(block.text for block in passages if block.kind == kind))
        if not any(choice.blocks for choice in self.choices):  # at most reasoning that the grant withholds
            return _NOTHING
        return Usage(0, mark.tokens, reasoning=mark.reasoning_tokens)

    def _reads_prompt(self) -> bool:
        """Tell whether the running choice is the first of its prompt, which is counted once."""
        return self._ended % ((1 + len(self._request.more)) // self._request.prompts) == 0

    def start(self, frame: StartedFrame) -> None:
        """Note the prompt's token count when the engine starts a choice."""
        self._prompt = frame.get("promptTokens", 0)
        self._running = True
        self._cached = None

    def add(self, frame: DeltaFrame) -> list[Event]:
        """Extend the running choice, and return the events to send."""
        if "promptTokens" in frame:
            self._prompt = frame["promptTokens"]
            self._cached = frame.get("cachedTokens")
        events = self._begin() if len(self.choices) == self._ended else []
        self._generated = frame.get("generated", self._generated + 1)
        if "calls" in frame:
            self._call_details += frame["calls"]
        if (logprobs := frame.get("logprobs")) is not None:
            choice = self.choices[-1]
            choice.logprobs = choice.logprobs or []
            choice.logprobs += logprobs
        pieces = pieces_of(frame)
        for kind, words in pieces if self._reader is None else self._parsed(self._reader, pieces):
            if kind == "text" or self._request.api == "text":
                events += self._words("text", words, logprobs)
                logprobs = None
            elif kind == "call":
                events += self._call(words)
            elif kind == "arguments":
                events += self._arguments(words)
            else:
                self._reasoning_tokens += kind == "reasoning"
                events += self._words(kind, words)
        if logprobs and self._writer is not None:  # logprobs of tokens that produced no text
            events += self._writer.text(self._ended, "", logprobs)
        return events

    def end(self, frame: DoneFrame) -> list[Event]:
        """End the running choice, and return the events to send."""
        events = self._begin() if len(self.choices) == self._ended else []
        if self._reader is not None:
            for _, words in self._reader.end():
                events += self._words("text", words)
        choice = self.choices[-1]
        finish = frame["finish"]
        if self._open is not None:
            self._open.cut = finish != "stop"
            events += self._close()
        choice.finish = "tool_calls" if choice.calls and finish == "stop" else finish
        if choice.finish == "stop" and frame.get("stop") in self._request.body.get("stop", ()):
            choice.stop = frame.get("stop")
        choice.native_finish = frame.get("nativeFinish") if self._trusted else None
        self._count(frame)
        if self._writer is not None:
            beside = {"mythos": frame["mythos"]} if "mythos" in frame else {}
            events += self._writer.end(self._ended - 1, choice, beside)
            events += self._writer.close(self._used, self.choices) if self.complete else ()
        return events

    def _count(self, frame: DoneFrame) -> None:
        used = self._used
        completion = frame["completionTokens"]
        prompt = frame["promptTokens"] if self._reads_prompt() else 0
        # If the server does not count reasoning tokens, each piece of reasoning counts as one token.
        thought = min(frame.get("reasoningTokens", self._reasoning_tokens), completion)
        cached = used.cached + min(frame.get("cachedTokens", 0), prompt)
        self._used = Usage(
            used.prompt + prompt, used.completion + completion, cached, reasoning=used.reasoning + thought
        )
        self._ended += 1
        self._running = False
        self._generated = 0
        self._reasoning_tokens = 0

    def _begin(self) -> list[Event]:
        request = self._request
        self.choices.append(Choice())
        if request.tools is not None and "tools" not in request.body:
            self._reader = CallReader(bare=request.tools.required and "grammar" not in request.body)
        prompt = self._prompt or estimated_prompt(request)  # a server counts it only at the end
        events = [] if self._writer is None else self._writer.begin(self._ended, prompt)
        if request.echo:
            events += self._words("text", str((request.body, *request.more)[self._ended].get("prompt")))
        return events

    def _parsed(self, reader: CallReader, pieces: list[Piece]) -> Iterable[Piece]:
        """Find the calls in the text of an engine that has no tools of its own."""
        parsed = [
            found for piece in pieces for found in (reader.feed(piece[1]) if piece[0] == "text" else [piece])
        ]
        tools = self._request.tools
        if tools and tools.required and any(kind == "text" for kind, _ in parsed):
            # llama.cpp silently drops a grammar that does not compile
            raise invalid("tools", "No tool call can be generated: check the schemas of 'tools'.")
        return parsed

    def _words(
        self, kind: Literal["text", "reasoning", "refusal"], words: str, logprobs: list[Json] | None = None
    ) -> list[Event]:
        events: list[Event] = []
        if not isinstance(self._open, Passage) or self._open.kind != kind:
            events = self._close()
            self._open = Passage(kind)
            self.choices[-1].blocks.append(self._open)
        self._append(words)
        if self._writer is None:
            return events
        if kind == "text":
            written = self._writer.text(self._ended, words, logprobs)
        else:
            written = self._writer.aside(self._ended, kind, words)
        return events + written if events else written

    def _call(self, name: str) -> list[Event]:
        events = self._close()
        choice = self.choices[-1]
        tools = self._request.tools
        origin = (tools and tools.origins.get(name)) or ToolIdentity(name)
        about: Json = self._call_details.popleft() if self._call_details and self._trusted else {}
        self._open = call = Call(
            self._call_id(about.get("id")),
            origin.name,
            namespace=origin.namespace,
            custom=origin.custom,
            extra=about.get("extra_content"),
        )
        choice.calls.append(call)
        choice.blocks.append(call)
        return events + (self._writer.call(self._ended, len(choice.calls) - 1, call) if self._writer else [])

    def _call_id(self, given: str | None) -> str:
        """Keep the server's id, which some models read again, unless the conversation has it already."""
        if self._ids is None:
            blocks = (block for turn in self._request.turns for block in turn.blocks)
            self._ids = {block.id for block in blocks if isinstance(block, ToolCall)}
        identifier = given if given and given not in self._ids else f"call_{secrets.token_hex(12)}"
        self._ids.add(identifier)
        return identifier

    def _arguments(self, words: str) -> list[Event]:
        self._append(words)
        if self._writer is None or not isinstance(self._open, Call) or self._open.custom:
            return []
        return self._writer.arguments(self._ended, len(self.choices[-1].calls) - 1, words)

    def _append(self, words: str) -> None:
        self._fragments.append(words)
        self._characters += len(words)

    def _close(self) -> list[Event]:
        block, writer, self._open, self._characters = self._open, self._writer, None, 0
        if block is None:
            return []
        self._flush_fragments(block)
        events: list[Event] = []
        if isinstance(block, Call) and block.custom:  # its input is known only once its JSON is complete
            block.arguments = _custom_input(block.arguments)
            events = (
                writer.arguments(self._ended, len(self.choices[-1].calls) - 1, block.arguments)
                if writer
                else []
            )
        return events + (writer.stop(block) if writer else [])

    def _flush_fragments(self, block: Passage | Call) -> None:
        """Move the fragments into the open block, and into its choice."""
        words, self._fragments = "".join(self._fragments), []
        if isinstance(block, Call):
            block.arguments += words
        else:
            block.text += words
            setattr(choice := self.choices[-1], block.kind, getattr(choice, block.kind) + words)


def _refusal_as_text(choice: Choice) -> Choice:
    """Put a refusal among the text, in the order of writing, as the Messages API shows it."""
    passages = [block for block in choice.blocks if isinstance(block, Passage) and block.kind != "reasoning"]
    return replace(choice, text="".join(passage.text for passage in passages), refusal="")


def _shorten(block: Passage | Call, characters: int) -> None:
    if isinstance(block, Passage):
        block.text = block.text[:characters]
    else:  # a custom tool's text is sent only when it is complete
        block.arguments = "" if block.custom else block.arguments[:characters]


def _custom_input(arguments: str) -> str:
    """Take a custom tool's text out of `{"input": ...}`, also where that was cut; else return all of it."""
    for ending in ("", "}", '"}'):
        try:
            repaired = _BROKEN_ESCAPE.sub(r"\1", arguments) + ending
            match json.loads(repaired, strict=False):  # noqa: TID251 (a model writes raw control characters)
                case {"input": str(words), **others} if not others:
                    return words.encode(errors="replace").decode()
                case _:
                    break
        except (ValueError, RecursionError):
            continue
    return arguments
