"""Follow an answer token by token: which tokens may come next, and what text they make.

Both are functions of the request and the tokens so far, so an auditor can repeat them.
"""

from __future__ import annotations

import codecs
from collections import deque
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, Protocol

import numpy as np
from llguidance import LLMatcher, LLParserLimits, LLTokenizer
from numpy.typing import NDArray

from mythos.engines.contract import Logits, ranked
from mythos.engines.generation import Delta, Emit, Finish, Reading, top_logprobs
from mythos.engines.grammars import answer_grammar, unenforceable
from mythos.engines.reasoning import AnswerReader, Prompt

_LOWEST_LOGPROB: Final = -9999.0  # JSON has no infinity


class Vocabulary(Protocol):
    """A model's tokens."""

    size: int

    @property
    def end_tokens(self) -> Collection[int]:
        """List the tokens that end an answer."""
        ...

    @property
    def table(self) -> LLTokenizer:
        """Return the same tokens as llguidance needs them."""
        ...

    def encode(self, text: str) -> list[int]:
        """Tokenise a text, with its control words and without a start token."""
        ...

    def token_bytes(self, token: int) -> bytes:
        """Return the bytes of a token, which may be part of a character. Control tokens have none."""
        ...


class DecodingState:
    """The decoding state of one answer. Its grammar and stop sequences apply from the end of the reasoning.

    Attributes:
        tokens: those taken so far.
        ended: whether the last one was an end token or completed a stop sequence.

    Raises:
        InputError: the request's schema or tools cannot be enforced.
    """

    def __init__(self, vocabulary: Vocabulary, prompt: Prompt, body: Mapping[str, Any]) -> None:
        self.tokens: list[int] = []
        self.ended = False
        self._vocabulary = vocabulary
        self._body = body
        self._alternatives = top_logprobs(body)

        grammar = answer_grammar(body)
        self._matcher: LLMatcher | None = None
        if grammar is not None:
            limits = LLParserLimits(verbose_errors=False)
            self._matcher = LLMatcher(vocabulary.table, grammar, log_level=0, limits=limits)
            self._check(self._matcher)

        self._reader = AnswerReader(prompt, body.get("stop", ()), constrained=grammar is not None)
        self._utf8 = codecs.getincrementaldecoder("utf-8")("replace")

        # A control token has no text of its own, but the reader has to see the markers of reasoning.
        self._marker_texts: dict[int, bytes] = {}
        for word in prompt.words:
            ids = vocabulary.encode(word)
            if len(ids) == 1:
                self._marker_texts[ids[0]] = word.encode()

        # Under a grammar, a model with channels is made to write the answer's header after its reasoning.
        self._forced_header: deque[int] = deque()
        header = prompt.markers.turn + prompt.markers.answer
        if header and grammar is not None and prompt.state == "reasoning":
            self._forced_header.extend(vocabulary.encode(header))

    def allowed(self) -> NDArray[np.bool_] | None:
        """Say for each token whether it may come next; None if any may."""
        if self._matcher is None:
            return None

        size = self._vocabulary.size
        end_tokens = list(self._vocabulary.end_tokens)

        if self._reader.state != "answer":
            allowed = np.ones(size, np.bool_)
            allowed[end_tokens] = False  # the model may not stop before it has answered
            return allowed

        if self._forced_header:
            return np.arange(size) == self._forced_header[0]

        grammar_mask = np.frombuffer(self._matcher.compute_logit_bias(), np.uint8)
        self._check(self._matcher)

        # The reasoning is over, so its markers are excluded. llguidance is told of only one end token, so all
        # of them are set here: they are allowed if the answer is complete.
        allowed = grammar_mask[:size] != 0
        allowed[list(self._marker_texts)] = False
        allowed[end_tokens] = self._matcher.is_accepting()
        return allowed

    def take(self, token: int, logits: Logits | None = None) -> Delta | None:
        """Add a token, and return the text that is now certain. `logits` are for its log probability."""
        self.tokens.append(token)
        if token in self._vocabulary.end_tokens:
            self.ended = True
            return self.flush()

        if self._matcher is not None and self._reader.state == "answer":
            if self._forced_header:  # it is no part of the answer, so neither grammar nor reader sees it
                self._forced_header.popleft()
                return None
            self._matcher.consume_token(token)
            self._check(self._matcher)

        data = self._marker_texts.get(token) or self._vocabulary.token_bytes(token)
        text = self._utf8.decode(data)

        scores: list[dict[str, Any]] = []
        if logits is not None and self._alternatives is not None:
            scores.append(self._scores(logits, token, self._alternatives))

        delta = self._reader.feed(text, len(self.tokens), scores)
        self.ended = self._reader.stop is not None
        return delta

    def flush(self) -> Delta | None:
        """Return the text that was held back, now that no token follows."""
        incomplete_character = self._utf8.decode(b"", final=True)
        return self._reader.feed(incomplete_character, len(self.tokens), final=True)

    def finish(self, prompt_tokens: int, cached_tokens: int = 0, *, cancelled: bool = False) -> Finish:
        """Say how the answer ended."""
        # The text that `flush` feeds last can complete a stop sequence, which `ended` then does not show.
        has_stopped = self.ended or self._reader.stop

        if cancelled:
            reason = "cancelled"
        elif has_stopped:
            reason = "stop"
        else:
            reason = "length"

        return Finish(
            reason,
            prompt_tokens,
            completion_tokens=len(self.tokens),
            cached_tokens=cached_tokens,
            stop=self._reader.stop,
            reasoning_tokens=self._reader.reasoning_tokens,
        )

    def _check(self, matcher: LLMatcher) -> None:
        """Raise the request's error if the grammar's matcher has failed."""
        if matcher.is_error():
            raise unenforceable(self._body, matcher.get_error())

    def _scores(self, logits: Logits, token: int, alternatives: int) -> dict[str, Any]:
        """Compute the model's own log probabilities, before bias, penalties and temperature."""
        # The likeliest token is needed below, even if no alternatives are wanted.
        likeliest: Sequence[int] = ranked(logits, max(alternatives, 1)).tolist()

        # The highest logit is taken out of the sum, so that no exponential overflows.
        highest = float(logits[likeliest[0]])
        scaled_sum = np.exp(logits - highest).sum(dtype=np.float64)
        log_sum = highest + float(np.log(scaled_sum))

        def entry(token: int) -> dict[str, Any]:
            data = self._vocabulary.token_bytes(token)
            logprob = max(float(logits[token]) - log_sum, _LOWEST_LOGPROB)
            return {"token": data.decode(errors="replace"), "bytes": list(data), "logprob": logprob}

        chosen = entry(token)
        others = [entry(other) for other in likeliest[:alternatives]]
        return chosen | {"top_logprobs": others}


class TokenStream:
    """Draws the tokens of one answer and sends their text. One thread may draw while another sends.

    Args:
        decoding: the answer so far.
        draw: chooses a token, given the logits and the tokens that are allowed.
        emit: as for `Generator.generate`.
        audited: whether the deltas carry their token ids.
    """

    def __init__(
        self,
        decoding: DecodingState,
        draw: Callable[[Logits, NDArray[np.bool_] | None], int],
        emit: Emit,
        *,
        audited: bool,
    ) -> None:
        self._decoding = decoding
        self._draw = draw
        self._emit = emit
        self._audited = audited

        self._deltas: deque[Delta] = deque()
        self._cancelled = False

    @property
    def over(self) -> bool:
        """Whether no further token is wanted."""
        return self._decoding.ended or self._cancelled

    def draw(self, logits: Logits) -> int:
        """Add the next token to the answer, and return it."""
        token = self._draw(logits, self._decoding.allowed())
        delta = self._decoding.take(token, logits)
        self._queue(delta, [token])
        return token

    def send(self, progress: Reading | None = None) -> bool:
        """Send the progress, then what has been drawn meanwhile; return whether the request was cancelled."""
        if progress is not None and not self._cancelled:
            self._cancelled = self._emit(progress)
        while self._deltas and not self._cancelled:
            self._cancelled = self._emit(self._deltas.popleft())
        return self._cancelled

    def finish(self, prompt_tokens: int, cached_tokens: int = 0) -> Finish:
        """Send what was held back, and say how the answer ended."""
        if not self._cancelled:
            self._queue(self._decoding.flush(), [])
            self.send()
        return self._decoding.finish(prompt_tokens, cached_tokens, cancelled=self._cancelled)

    def _queue(self, delta: Delta | None, tokens: list[int]) -> None:
        """Keep a delta for `send`. An audited answer needs one for every token, even without text."""
        if self._audited:
            if delta is None:
                delta = Delta("", generated=len(self._decoding.tokens))
            delta = replace(delta, tokens=tokens)

        if delta is not None:
            self._deltas.append(delta)
