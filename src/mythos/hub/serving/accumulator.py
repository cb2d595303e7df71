"""An answer while it is written: the engine's frames become choices, and events for the client."""

from __future__ import annotations

import json
import secrets
from typing import Final

from mythos.engines import Frame
from mythos.hub.protocol.fields import Problem
from mythos.hub.protocol.openai_replies import Call, Choice, Event, Usage, Writer, committed
from mythos.hub.protocol.openai_requests import Request
from mythos.hub.protocol.tools import CallReader
from mythos.hub.serving.admission import Refused

BYTES_A_TOKEN: Final = 4
"""For estimates, where no engine has counted."""

_NO_GRAMMAR = Problem(
    400, "No tool call can be generated: check the schemas of 'tools'.", "invalid_value", param="tools"
)


class Draft:
    """An answer's choices so far.

    Args:
        request: what is answered.
        writer: formats each step for the client's API.
    """

    def __init__(self, request: Request, writer: Writer) -> None:
        self._request, self._writer = request, writer
        self._readers: list[CallReader] = []
        self.choices: list[Choice] = []
        self._prompt = self._completion = self._cached = 0
        self._choice_prompt_tokens = self._generated = 0
        self._running: int | None = None  # the choice that has started and not ended

    @property
    def answer(self) -> bytes:
        """The bytes to which the receipt commits."""
        return committed(self.choices) if self.choices else b""

    @property
    def complete(self) -> bool:
        """Whether every choice has ended."""
        return len(self.choices) == 1 + len(self._request.more) and all(one.finish for one in self.choices)

    @property
    def usage(self) -> Usage:
        """The tokens of all choices so far, including one that has not ended."""
        prompt = 0
        if self._running is not None and self._reads_prompt(self._running):
            prompt = self._choice_prompt_tokens or self._estimated_prompt(self._running)
        return Usage(self._prompt + prompt, self._completion + self._generated, self._cached)

    @property
    def estimated(self) -> bool:
        """Whether `usage` includes a choice for which the engine has reported no count."""
        return self._running is not None and not self._choice_prompt_tokens

    def _reads_prompt(self, number: int) -> bool:
        """Choices of one prompt count it once."""
        return number % ((1 + len(self._request.more)) // self._request.prompts) == 0

    def _estimated_prompt(self, number: int) -> int:
        body = (self._request.body, *self._request.more)[number]
        prompt = json.dumps(body.get("messages") or body.get("prompt", ""), ensure_ascii=False)
        return len(prompt.encode()) // BYTES_A_TOKEN

    def read(self, frame: Frame) -> None:
        """Note the prompt's token count when the engine starts a choice."""
        self._choice_prompt_tokens = frame.get("promptTokens", 0)
        self._running = frame.get("choice", 0)

    def take(self, frame: Frame) -> list[Event]:
        """Apply a frame that extends or ends a choice, and return the events to send."""
        number: int = frame.get("choice", 0)
        events = self._begin(number) if number == len(self.choices) else []
        choice = self.choices[number]
        if frame["kind"] == "delta":
            self._generated = frame.get("generated", self._generated + 1)
            logprobs = frame.get("logprobs")
            if logprobs is not None:
                choice.logprobs = [*(choice.logprobs or ()), *logprobs]
            if self._request.tools is None:
                choice.text += frame["text"]
                streamed = self._writer.text(number, frame["text"], logprobs) if self._request.stream else ()
                return [*events, *streamed]
            parsed = frame["events"] if "events" in frame else self._readers[number].feed(frame["text"])
            events += [event for one in parsed for event in self._append(number, *one)]
            if choice.text and self._request.tools.required and "events" not in frame:
                raise Refused(_NO_GRAMMAR)  # llama.cpp silently drops a grammar that does not compile
            return events
        events += [event for one in self._readers[number].end() for event in self._append(number, *one)]
        finish = frame["finish"]
        choice.finish = "tool_calls" if choice.calls and finish == "stop" else finish
        if choice.finish == "stop" and frame.get("stop") in self._request.body.get("stop", ()):
            choice.stop = frame["stop"]
        self._running, self._generated = None, 0
        if self._reads_prompt(number):
            self._prompt += frame["promptTokens"]
            self._cached += frame.get("cachedTokens", 0)
        self._completion += frame["completionTokens"]
        extra = {"mythos": frame["mythos"]} if "mythos" in frame else {}
        events += self._writer.end(number, choice, extra)
        return [*events, *(self._writer.close(self.usage, self.choices) if self.complete else ())]

    def _begin(self, number: int) -> list[Event]:
        self.choices.append(Choice())
        self._readers.append(CallReader())
        events = self._writer.begin(number, self._choice_prompt_tokens)
        if self._request.echo:
            prompt = (self._request.body, *self._request.more)[number]["prompt"]
            self.choices[number].text = prompt
            events += self._writer.text(number, prompt, None)
        return events

    def _append(self, number: int, kind: str, delta: str) -> list[Event]:
        choice, writer = self.choices[number], self._writer
        match kind:
            case "call":
                choice.calls.append(Call(f"call_{secrets.token_hex(12)}", delta))
                return writer.call(number, len(choice.calls) - 1, choice.calls[-1])
            case "arguments":
                choice.calls[-1].arguments += delta
                return writer.arguments(number, len(choice.calls) - 1, delta)
            case "reasoning":
                return []
            case _:
                choice.text += delta
                return writer.text(number, delta, None)
