"""Tell a model's reasoning from its answer while it writes, and end the answer at a stop sequence."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal

from mythos.engines.generation import Delta

State = Literal["undecided", "reasoning", "answer"]


@dataclass(frozen=True, slots=True)
class ReasoningMarkers:
    """How a family of models sets its reasoning apart.

    Attributes:
        opening: begins the reasoning; `closing` ends it.
        words: the markers that may be control tokens, which have no text unless an engine is told to keep it.
        answer: the header of the answer, for a model that writes in channels. Such a model writes a series
            of messages, and the header of each names its channel, such as `analysis` or `final`.
        turn: stands between the reasoning and that header.
    """

    opening: str
    closing: str
    words: tuple[str, ...]
    answer: str = ""
    turn: str = ""


THINK: Final = ReasoningMarkers("<think>", "</think>", ("<think>", "</think>"))
MISTRAL: Final = ReasoningMarkers("[THINK]", "[/THINK]", ("[THINK]", "[/THINK]"))
GEMMA: Final = ReasoningMarkers("<|channel>thought\n", "<channel|>", ("<|channel>", "<channel|>"))
HARMONY: Final = ReasoningMarkers(
    "<|channel|>analysis<|message|>",
    "<|end|>",
    ("<|start|>", "<|channel|>", "<|constrain|>", "<|message|>", "<|end|>"),
    answer="<|channel|>final<|message|>",
    turn="<|start|>assistant",
)
"""The markers of gpt-oss. Every channel but `analysis` is for the user."""

_HEADER_STARTS: Final = ("<|start|>", "<|channel|>", "to=")
_HEADER_END: Final = "<|message|>"
_LONGEST_HEADER: Final = 200  # characters; it limits how long a text that resembles a header is held back


def has_markers(text: str) -> bool:
    """Tell whether an answer holds a marker of reasoning.

    That shows that an inference server does not separate the reasoning, so tenants would get it as text.
    """
    words = THINK.words + MISTRAL.words + GEMMA.words + HARMONY.words
    return any(word in text for word in words)


@dataclass(frozen=True, slots=True)
class Prompt:
    """A rendered prompt, and whether the model continues it with reasoning or with the answer."""

    text: str
    markers: ReasoningMarkers = THINK
    state: State = "answer"

    @property
    def words(self) -> tuple[str, ...]:
        """List the control words that `AnswerReader` has to see.

        An engine drops the text of control tokens unless it is told to keep these. Once the answer has
        begun, only a model with channels writes further markers.
        """
        has_channels = bool(self.markers.answer)
        if self.state == "answer" and not has_channels:
            return ()
        return self.markers.words


class AnswerReader:
    """Turns the text of one answer into deltas, holding back what may become a marker or a stop sequence.

    Args:
        prompt: says where the model begins.
        stops: the stop sequences; they are ignored in the reasoning.
        constrained: a grammar applies to the answer, which therefore begins right after the reasoning.
    """

    def __init__(self, prompt: Prompt, stops: Sequence[str] = (), *, constrained: bool = False) -> None:
        self.state: State = prompt.state
        self.stop: str | None = None
        self.reasoning_tokens = 0

        self._markers = prompt.markers
        self._stops = stops
        self._constrained = constrained
        # Under a grammar, `DecodingState` forces the answer's header and does not pass it on to this reader.
        self._has_channels = bool(prompt.markers.answer) and not constrained

        self._pending = ""  # the text that could still become a marker or a stop sequence
        self._skip_space = prompt.state == "reasoning"  # the white space beside a marker belongs to it
        self._counted_tokens = 0

        # What the next delta will hold.
        self._text = ""
        self._reasoning = ""
        self._scores: list[Any] = []

    def feed(
        self, text: str, generated: int, scores: Sequence[Any] = (), *, final: bool = False
    ) -> Delta | None:
        """Take the text up to token number `generated`, and return what is certain now, if anything.

        Args:
            text: with the control words of `Prompt.words` spelt out.
            generated: how many tokens the model has written.
            scores: the log probabilities of these tokens. Those of the reasoning are dropped.
            final: nothing follows.
        """
        self._pending += text
        self._scores += scores

        # One piece of text can pass through several states.
        while self.stop is None:
            state_before = self.state
            if state_before == "undecided":
                self._decide(final=final)
            elif state_before == "reasoning":
                self.reasoning_tokens += generated - self._counted_tokens
                self._counted_tokens = generated
                self._read_reasoning(final=final)
            else:
                self._counted_tokens = generated
                self._read_answer(final=final)

            if self.state == state_before:
                break

        return self._take_delta(generated)

    def _take_delta(self, generated: int) -> Delta | None:
        """Return what was collected since the last piece, and start afresh. None if there is nothing."""
        # While the state is undecided, the scores may still turn out to be the reasoning's, so they wait.
        scores = self._scores if self.state == "answer" else []
        if not (self._text or self._reasoning or scores):
            return None

        delta = Delta(self._text, scores or None, generated=generated, reasoning=self._reasoning)
        self._text = ""
        self._reasoning = ""
        self._scores = []
        return delta

    def _decide(self, *, final: bool) -> None:
        """Find out whether reasoning or the answer begins here. The state stays while that is not certain."""
        text = self._pending.lstrip()
        opening = self._markers.opening

        if self._has_channels and text.startswith(_HEADER_STARTS):
            self._read_header(text, final=final)
        elif text.startswith(opening):
            self._enter("reasoning", text.removeprefix(opening))
        elif final and text.startswith(self._markers.words):
            self._pending = ""  # cut off inside the opening
        else:
            openings = _HEADER_STARTS if self._has_channels else (opening,)
            may_become_opening = any(candidate.startswith(text) for candidate in openings)
            if final or not may_become_opening:
                self.state = "answer"

    def _read_header(self, text: str, *, final: bool) -> None:
        """Enter the channel that a header names. What turns out to be no header is part of the answer."""
        header, header_end, rest = text.partition(_HEADER_END)
        if header_end and len(header) < _LONGEST_HEADER:
            is_reasoning = "<|channel|>analysis" in header
            self._enter("reasoning" if is_reasoning else "answer", rest)
            return

        # If the output ends here, a text that begins with `to=` is taken for the answer. One that begins
        # with a control word is a header that was cut off, and is never sent.
        is_too_long = len(text) >= _LONGEST_HEADER + len(_HEADER_END)
        ends_as_plain_text = final and not text.startswith("<")
        if is_too_long or ends_as_plain_text:
            self.state = "answer"

    def _enter(self, state: State, text_after_marker: str) -> None:
        """Begin the next part of the output, such as the answer after the reasoning."""
        self.state = state
        self._pending = text_after_marker
        self._scores = []
        # Under a grammar every character of the answer is the grammar's, also white space at its start.
        self._skip_space = not (self._constrained and state == "answer")

    def _pending_text(self) -> str:
        """Return the pending text, without the white space that directly follows a marker."""
        if not self._skip_space:
            return self._pending

        text = self._pending.lstrip()
        if text:
            self._skip_space = False
        return text

    def _read_reasoning(self, *, final: bool) -> None:
        """Take the pending text as reasoning, up to the closing marker or to what may become it."""
        self._scores = []
        text = self._pending_text()
        closing = self._markers.closing

        reasoning, is_closed, rest = text.partition(closing)
        if not is_closed and not final:
            reasoning = text[: _safe_length(text, (closing,))]

        # White space at the end stays pending, because it is dropped if the closing marker follows.
        reasoning = reasoning.rstrip()
        self._reasoning += reasoning
        self._pending = text[len(reasoning) :]

        if is_closed:
            next_state: State = "undecided" if self._has_channels else "answer"
            # A grammar applies only from the next token on, so it has not checked the rest of this one.
            text_after_marker = "" if self._constrained else rest
            self._enter(next_state, text_after_marker)

    def _read_answer(self, *, final: bool) -> None:
        """Take the pending text as the answer, up to its first ending or to what may become one."""
        text = self._pending_text()
        # With channels, the closing marker ends every message, and not only the reasoning.
        endings = (*self._stops, self._markers.closing) if self._has_channels else self._stops

        present_endings = [ending for ending in endings if ending in text]
        first_ending = min(present_endings, key=text.index, default=None)
        if first_ending:
            length = text.index(first_ending)
        elif final:
            length = len(text)
        else:
            length = _safe_length(text, endings)

        self._text += text[:length]
        self._pending = text[length:]

        if first_ending in self._stops:
            self.stop = first_ending
        elif first_ending:  # another message follows, as the final one does after a commentary
            self._enter("undecided", self._pending.removeprefix(first_ending))


def _safe_length(text: str, words: Sequence[str]) -> int:
    """Return the length of `text` without an end that could be the beginning of one of `words`.

    That much can be streamed now. The rest waits for the next token, since sent text cannot be recalled.
    """
    longest_word = max(map(len, words), default=0)
    earliest_start = max(0, len(text) - longest_word)
    for length in range(earliest_start, len(text)):
        ending = text[length:]
        if any(word.startswith(ending) for word in words):
            return length
    return len(text)
