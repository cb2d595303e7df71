"""Re-check one transcript: its seed, its prompt, its text, its ending and every token."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Final, Literal

from mythos._base.http import MAX_ANSWER
from mythos.engines.contract import Sampling
from mythos.engines.generation import Finish
from mythos.errors import MalformedError
from mythos.evidence.predicates.codec import Record
from mythos.evidence.statement import items, parse_canonical, text
from mythos.hub.asking.requests import ASK, read_question
from mythos.hub.backends.seeds import CONTRACT, seed_of, unsupported_field
from mythos.hub.protocol.anthropic import read_messages
from mythos.hub.protocol.fields import Problem
from mythos.hub.protocol.openai_requests import Request, read_request
from mythos.hub.protocol.openai_responses import read_response
from mythos.hub.serving.embeddings import read_embeddings
from mythos.units import Digest
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import Scores, pooled, score
from mythos.watch.reference import Reference

Verdict = Literal["hidden-message", "changed-model", "missing-transcript", "incomplete", "licensed-model"]
"""From worst to best."""

NOT_SEEDED: Final = "the hub used the stock sampler for a request that the contract can serve"
_COUNTER_BITS: Final = 4 * 32
"""The token counts and the finish reason of a choice that is not re-checked."""

_READERS: Final[dict[str, Callable[[bytes], Request | Problem]]] = {  # by the beginning of a receipt's id
    "chatcmpl-": lambda raw: read_request("chat", raw),
    "cmpl-": lambda raw: read_request("text", raw),
    "msg_": read_messages,
    "resp_": read_response,
    "ask-": read_question,
    "embd-": read_embeddings,
}


@dataclass(frozen=True, slots=True)
class Checked:
    """The result for one answer.

    Attributes:
        scores: of the tokens that were re-checked.
        bits: what it could carry apart from those tokens, by channel.
        skipped: why its request cannot be re-checked.
        problem: what is wrong with it apart from its margins. Never quotes the transcript.
    """

    scores: Scores = field(default_factory=lambda: pooled([]))
    bits: dict[str, float] = field(default_factory=dict[str, float])
    skipped: str | None = None
    problem: tuple[Verdict, str] | None = None


@dataclass(frozen=True, slots=True)
class _Choice(Record):
    finish: str | None
    prompt_tokens: int | None


@dataclass(frozen=True, slots=True)
class _Sampler(Record):
    name: str
    note: str | None
    choices: tuple[_Choice, ...]
    other_bytes: int


@dataclass(frozen=True, slots=True)
class _Facts(Record):
    OPEN: ClassVar[bool] = True

    finish: str
    sampler: _Sampler | None
    token_ids: tuple[tuple[int, ...], ...] | None
    seed_epoch: int | None


class _FailedCheckError(Exception):
    def __init__(self, verdict: Verdict, reason: str) -> None:
        self.problem: tuple[Verdict, str] = verdict, reason


@dataclass(frozen=True, slots=True)
class Checker:
    """Re-checks transcripts against the reference with this digest; `key` gives the seed key of an hour."""

    reference: Reference
    weights: Digest
    key: Callable[[int], bytes]

    def check(self, transcript: Transcript, epochs: range) -> Checked:
        """Re-check an answer that the log places in one of the hours `epochs`."""
        try:
            return self._check(transcript, epochs)
        except MalformedError:
            return Checked(problem=("missing-transcript", "the transcript is malformed"))
        except _FailedCheckError as failed:
            return Checked(problem=failed.problem)

    def _check(self, transcript: Transcript, epochs: range) -> Checked:
        facts = _Facts.from_dict(parse_canonical(transcript.engine, MAX_ANSWER))
        request, sampler = request_of(transcript), facts.sampler
        if facts.finish == "lost":
            raise _FailedCheckError("missing-transcript", "the hub stopped before it recorded the answer")
        if request.api == "embeddings":
            return Checked(bits={"embeddings": 8 * len(transcript.answer)}, skipped="embeddings")
        if transcript.weights != str(self.weights).encode():
            raise _FailedCheckError("changed-model", "the receipt names other weights")
        bits: dict[str, float] = {"logprobs-and-errors": 8 * sampler.other_bytes if sampler else 0}
        to_data = request.api == "ask" or (request.model or "").startswith(ASK)
        skipped = "question to data" if to_data else unsupported_field(request)
        if skipped or sampler is None or sampler.name != CONTRACT:
            bits["unchecked-text"] = 8 * len(transcript.answer) + _COUNTER_BITS * (1 + len(request.more))
            if skipped or not transcript.answer:
                return Checked(bits=bits, skipped=skipped or "empty answer")
            return Checked(bits=bits, problem=("incomplete", NOT_SEEDED))
        if facts.seed_epoch is None or facts.seed_epoch not in epochs:
            raise _FailedCheckError("hidden-message", "the seed key is that of another hour")
        bodies, ids = (request.body, *request.more), facts.token_ids or ()
        if not len(ids) == len(sampler.choices) <= len(bodies):
            raise MalformedError("another number of choices")
        parts, bits["lengths"] = list[Scores](), 0
        for number, answer in enumerate(_texts(transcript.answer, ids)):
            body = bodies[number]
            seed = seed_of(
                self.key(facts.seed_epoch), self.weights, transcript.id, transcript.request, number
            )
            generated = answer.removeprefix(body["prompt"]) if request.echo else answer
            scores, length_bits = self._choice(body, sampler.choices[number], ids[number], generated, seed)
            parts.append(scores)
            bits["lengths"] += length_bits
        return Checked(pooled(parts), bits)

    def _choice(
        self, body: dict[str, Any], choice: _Choice, tokens: Sequence[int], answer: str, seed: bytes
    ) -> tuple[Scores, float]:
        """The scores of one choice, and the bits in its length and in its count of cached tokens."""
        if not tokens:
            if choice.finish is not None:
                raise _FailedCheckError("hidden-message", "the answer ends without a single token")
            return pooled([]), _COUNTER_BITS
        model, prompt = self.reference.model, self.reference.prompt(body)
        if max(tokens) >= model.size:
            raise _FailedCheckError("changed-model", "a token is outside the model's vocabulary")
        if not prompt or len(prompt) != choice.prompt_tokens:
            raise _FailedCheckError("changed-model", "the prompt has another length than the request gives")
        if len(prompt) + len(tokens) > self.reference.context + 1:
            raise _FailedCheckError("incomplete", "the answer is longer than the auditor's --context")
        if len(tokens) > body.get("max_tokens", math.inf) or any(map(model.ends, tokens[:-1])):
            raise _FailedCheckError("hidden-message", "the answer continues after its end")
        if not self._spells(body, tokens, answer, choice.finish) and not self._replays(
            body, tokens, answer, choice.finish
        ):
            raise _FailedCheckError(
                "hidden-message", "the text or its ending does not follow from the tokens"
            )
        bits = math.log2(len(prompt) + 1) + 1  # the cached tokens, and whether it ended early
        if choice.finish is None or (choice.finish == "length" and len(tokens) != body.get("max_tokens")):
            bits += math.log2(self.reference.context * (len(answer) + 1))  # where tokens and text were cut
        sampling = Sampling.of(body, self.reference.metadata)
        return score(model.logits(prompt, tokens), tokens, sampling, seed), bits

    def _spells(self, body: dict[str, Any], tokens: Sequence[int], answer: str, finish: str | None) -> bool:
        """The usual case, which needs no computing: the answer is the tokens' text up to a stop string."""
        pieces = [self.reference.model.piece(token) for token in tokens]
        whole, stops = b"".join(pieces), [stop.encode() for stop in body.get("stop", ())]
        if any(stop in b"".join(pieces[:-1]) for stop in stops):
            return False
        if finish is None:
            return whole.startswith(answer.encode())
        end = min((whole.find(stop) for stop in stops if stop in whole), default=None)
        stopped = end is not None or self.reference.model.ends(tokens[-1])
        return whole[:end] == answer.encode() and finish == ("stop" if stopped else "length")

    def _replays(self, body: dict[str, Any], tokens: Sequence[int], answer: str, finish: str | None) -> bool:
        """llama.cpp changes some text, such as broken UTF-8; so it has the last word before an alarm."""
        replayed, outcome = self.reference.replay(body, tokens)
        if finish is None:
            return replayed.startswith(answer)
        return isinstance(outcome, Finish) and (replayed, outcome.reason, outcome.completion_tokens) == (
            answer,
            finish,
            len(tokens),
        )


def request_of(transcript: Transcript) -> Request:
    """The request as the hub read it; raises `MalformedError` if no hub would have."""
    for prefix, read in _READERS.items():
        if transcript.id.startswith(prefix) and isinstance(request := read(transcript.request), Request):
            return request
    raise MalformedError("not a request that a hub answers")


def _texts(answer: bytes, ids: Sequence[Sequence[int]]) -> list[str]:
    """The text of each choice. One text is committed as it is, several as a JSON list."""
    try:
        texts = [answer.decode()]
    except UnicodeDecodeError as error:
        raise MalformedError("the answer is not UTF-8") from error
    begun = sum(map(bool, ids))
    if begun > 1:
        texts = [
            text(one, what="a choice") for one in items(parse_canonical(answer, MAX_ANSWER), what="choices")
        ]
    texts += [""] * (len(ids) - len(texts))
    if any(texts[begun:]) or not all(ids[:begun]):
        raise _FailedCheckError("hidden-message", "the answer has text without tokens")
    return texts[: len(ids)]
