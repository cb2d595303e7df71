"""Re-checks one transcript against the original weights: its seed, prompt, text, ending and every token."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Final, Literal, Self

from mythos._base import strict_json
from mythos._base.http import MAX_ANSWER
from mythos.engines.contract import Logits, Penalties, Sampling, noise_seed
from mythos.engines.decoding import DecodingState
from mythos.engines.generation import JOINER, Delta
from mythos.errors import InputError, MalformedError
from mythos.evidence.canonical_json import parse_canonical
from mythos.evidence.predicates.codec import Record
from mythos.hub.asking.requests import ASK
from mythos.hub.backends.seeds import CONTRACT, FIRST_CONTRACT, prompt_time, seed_of
from mythos.hub.protocol.conversation import Request
from mythos.hub.protocol.dialects import reread
from mythos.hub.protocol.errors import ApiError
from mythos.hub.serving.accumulator import Accumulator
from mythos.units import Digest
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import Scores, pooled, score
from mythos.watch.reference import Reference

Verdict = Literal["hidden-message", "changed-model", "missing-transcript", "incomplete", "licensed-model"]
"""From worst to best."""

NOT_SEEDED: Final = "the hub used the stock sampler, whose answers cannot be re-checked"
EMPTY: Final = "empty answer"
_EARLIER_RELEASE: Final = (
    "an earlier release of the hub made the prompt or the text in a way that cannot be repeated"
)
_ESCAPES_ONLY_FLAGGED: Final = re.compile(r"mythos 0\.[1-4]\.")
"""The builds that let a message keep those turn markers that the tokenizer does not flag as special."""
_BEFORE_0_6: Final = re.compile(r"mythos 0\.[1-5]\.")
_COUNTER_BITS: Final = 5 * 32
"""The token counts and the finish reason of a choice that is not re-checked."""


@dataclass(frozen=True, slots=True)
class CheckedAnswer:
    """The result for one answer.

    Attributes:
        scores: the measurements of the tokens that were re-checked.
        bits: the bits that the answer could leak apart from those tokens, by channel (see `leak.CHANNELS`).
        skipped: why its request cannot be re-checked.
        problem: what is wrong with it apart from its margins. Never quotes the transcript.
        unexplained: the passages of a stock engine's prompt that its request does not explain.
    """

    scores: Scores = field(default_factory=lambda: pooled([]))
    bits: dict[str, float] = field(default_factory=dict[str, float])
    skipped: str | None = None
    problem: tuple[Verdict, str] | None = None
    unexplained: tuple[str, ...] = ()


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
    closed: Digest | None = None
    build: str | None = None


@dataclass(frozen=True, slots=True)
class _Closed(Record):
    """The token ids of an answer whose reasoning the client did not get."""

    OPEN: ClassVar[bool] = True

    token_ids: tuple[tuple[int, ...], ...]

    @classmethod
    def read(cls, data: bytes) -> Self:
        try:
            return cls.from_dict(strict_json.loads(data))
        except ValueError:
            raise MalformedError("not JSON") from None


@dataclass(frozen=True, slots=True)
class _Fitting(Record):
    OPEN: ClassVar[bool] = True

    fitted: tuple[str, ...] | None = None
    build: str | None = None


@dataclass(frozen=True, slots=True)
class _Replay:
    """One choice, decoded again: its deltas, the text held back until the end (`rest`), and its scores."""

    deltas: list[Delta]
    rest: Delta | None
    finish: str | None
    scores: Scores
    length_bits: float


class FailedCheckError(Exception):
    """Ends the check of one answer with a `problem`."""

    def __init__(self, verdict: Verdict, reason: str) -> None:
        self.problem: tuple[Verdict, str] = verdict, reason


@dataclass(frozen=True, slots=True)
class Checker:
    """Re-checks transcripts against the reference with this digest; `key` gives the seed key of an hour."""

    reference: Reference
    weights: Digest
    key: Callable[[int], bytes]

    def check(self, transcript: Transcript, epochs: range) -> CheckedAnswer:
        """Re-check an answer that the log places in one of the hours `epochs`."""
        try:
            return self._check(transcript, epochs)
        except MalformedError:
            return CheckedAnswer(problem=("missing-transcript", "the transcript is malformed"))
        except FailedCheckError as failed:
            return CheckedAnswer(problem=failed.problem)

    def _check(self, transcript: Transcript, epochs: range) -> CheckedAnswer:
        facts = _facts(transcript)
        request = request_of(transcript)
        if (screened := screen(transcript, request, self.weights)) is not None:
            return screened
        sampler = facts.sampler
        bits: dict[str, float] = {"logprobs-and-errors": 8 * sampler.other_bytes if sampler else 0}
        if sampler is None or sampler.name not in {CONTRACT, FIRST_CONTRACT}:
            bits["unchecked-text"] = 8 * len(transcript.answer) + _COUNTER_BITS * (1 + len(request.more))
            if not transcript.answer:
                return CheckedAnswer(bits=bits, skipped=EMPTY)
            return CheckedAnswer(bits=bits, problem=("incomplete", NOT_SEEDED))
        if facts.seed_epoch is None or facts.seed_epoch not in epochs:
            raise FailedCheckError("hidden-message", "the seed key is that of another hour")
        ids = (_Closed.read(transcript.closed) if transcript.closed else facts).token_ids or ()
        if not len(ids) == len(sampler.choices) <= 1 + len(request.more):
            raise MalformedError("another number of choices")
        earlier = sampler.name == FIRST_CONTRACT
        if _fitted(transcript) not in ([None] if earlier else self._possible_fittings()):
            raise FailedCheckError("changed-model", "the request was fitted to another engine's abilities")
        if earlier and self.reference.template.dated and "messages" in request.body:
            raise FailedCheckError("incomplete", _EARLIER_RELEASE)  # its template saw the hub's local time
        try:
            replays = self._replays(transcript, request, sampler.choices, ids, facts.seed_epoch)
        except FailedCheckError:
            if earlier or self._escaped_differently(facts, request):
                raise FailedCheckError("incomplete", _EARLIER_RELEASE) from None
            raise
        bits["lengths"] = sum(replay.length_bits for replay in replays) + _COUNTER_BITS * (
            len(ids) - len(replays)
        )
        return CheckedAnswer(
            pooled([replay.scores for replay in replays]), bits, skipped=None if replays else EMPTY
        )

    def _possible_fittings(self) -> list[tuple[str, ...]]:
        """List what `fitted` may be for this model. It names `late_system` only if there is such a turn."""
        template = self.reference.template
        usual = ("reasoning",) if template.reasons else ()
        return [usual, (*usual, "late_system")] if template.takes_late_system else [usual]

    def _escaped_differently(self, facts: _Facts, request: Request) -> bool:
        """Tell whether the hub's release may have left a word in the prompt that this one would escape."""
        if not _ESCAPES_ONLY_FLAGGED.match(facts.build or ""):
            return False
        return JOINER in self.reference.template.control.escape(json.dumps(request.body, ensure_ascii=False))

    def _replays(
        self,
        transcript: Transcript,
        request: Request,
        choices: Sequence[_Choice],
        ids: Sequence[Sequence[int]],
        epoch: int,
    ) -> list[_Replay]:
        """Repeat each choice that has tokens, and require that together they make the committed answer."""
        begun = sum(map(bool, ids))
        if not all(ids[:begun]) or (transcript.answer and not begun):
            raise FailedCheckError("hidden-message", "the answer has text without tokens")
        if any(choice.finish is not None for choice in choices[begun:]):
            raise FailedCheckError("hidden-message", "the answer ends without a single token")
        replays: list[_Replay] = []
        for number, body in enumerate((request.body, *request.more)[:begun]):
            seed = seed_of(self.key(epoch), self.weights, transcript.id, transcript.request, number)
            timed = {**self.reference.defaults, **body, "time": prompt_time(epoch)}
            replays.append(self._replay(timed, choices[number], ids[number], noise_seed(body, seed)))
        # An answer can be cut just before or just after the engine has sent what it had held back.
        if all(
            _committed(request, replays, flushed=flushed, reasons=not transcript.closed) != transcript.answer
            for flushed in (False, True)
        ):
            raise FailedCheckError("hidden-message", "the text does not follow from the tokens")
        return replays

    def _replay(self, body: dict[str, Any], choice: _Choice, tokens: Sequence[int], seed: bytes) -> _Replay:
        reference = self.reference
        if max(tokens) >= reference.vocabulary.size:
            raise FailedCheckError("changed-model", "a token is outside the model's vocabulary")
        try:
            prompt, read = reference.prompt(body)
            decoding = DecodingState(reference.vocabulary, prompt, body)
            penalties = Penalties(body, read, reference.vocabulary.size)
        except InputError:
            raise FailedCheckError("changed-model", "the original model refuses this request") from None
        if len(read) != choice.prompt_tokens:
            raise FailedCheckError("changed-model", "the prompt has another length than the request gives")
        if len(read) + len(tokens) > reference.context + 1:
            raise FailedCheckError("incomplete", "the answer is longer than the auditor's --context")
        deltas: list[Delta] = []

        def rows() -> Iterator[Logits | None]:
            for logits, token in zip(reference.model.logits(read, tokens), tokens, strict=True):
                if decoding.ended or len(decoding.tokens) >= body.get("max_tokens", math.inf):
                    raise FailedCheckError("hidden-message", "the answer continues after its end")
                if (allowed := decoding.allowed()) is not None and not allowed[token]:
                    raise FailedCheckError(
                        "hidden-message", "a token is against the request's schema or tools"
                    )
                # A token that the grammar dictates says nothing about the model.
                yield penalties.apply(logits, allowed) if allowed is None or allowed.sum() > 1 else None
                deltas.append(decoding.take(token) or Delta(""))
                penalties.advance(token)

        try:
            scores = score(rows(), tokens, Sampling.of(body, {}), seed)
        except InputError:
            raise FailedCheckError("incomplete", "the auditor cannot follow the request's grammar") from None
        rest = decoding.flush()
        if choice.finish not in {None, decoding.finish(len(read)).reason}:
            raise FailedCheckError("hidden-message", "the ending does not follow from the tokens")
        # The counts of cached and of reasoning tokens, and whether it ended early.
        bits = math.log2((len(read) + 1) * (len(tokens) + 1)) + 1
        if choice.finish is None or (choice.finish == "length" and len(tokens) != body.get("max_tokens")):
            bits += math.log2(2 * reference.context)  # where it was cut
        return _Replay(deltas, rest, choice.finish, scores, bits)


def screen(transcript: Transcript, request: Request, weights: Digest) -> CheckedAnswer | None:
    """Return the result for an answer that no model wrote, and None for one whose tokens are to be checked.

    Raises:
        FailedCheckError: the answer is lost, or of other weights.
    """
    facts = _facts(transcript)
    if facts.closed != (Digest.of(transcript.closed) if transcript.closed else None):
        raise FailedCheckError("missing-transcript", "the tokens are not those that the receipt commits to")
    if facts.finish == "lost":
        raise FailedCheckError("missing-transcript", "the hub stopped before it recorded the answer")
    if request.api == "embeddings":
        return CheckedAnswer(bits={"embeddings": 8 * len(transcript.answer)}, skipped="embeddings")
    if transcript.weights != str(weights).encode():
        raise FailedCheckError("changed-model", "the receipt names other weights")
    if request.api == "ask" or (request.model or "").startswith(ASK):
        bits = 8 * len(transcript.answer) + _COUNTER_BITS
        return CheckedAnswer(bits={"unchecked-text": bits}, skipped="question to data")
    return None


def _facts(transcript: Transcript) -> _Facts:
    return _Facts.from_dict(parse_canonical(transcript.engine, MAX_ANSWER))


def _committed(request: Request, replays: Sequence[_Replay], *, flushed: bool, reasons: bool) -> bytes:
    """Rebuild the committed answer as the hub does. `flushed` adds the held-back text of a cut choice."""
    written = Accumulator(request, None)
    for replay in replays:
        rest = [replay.rest] if replay.rest is not None and (replay.finish or flushed) else []
        deltas = [*replay.deltas, *rest]
        text = "".join(delta.text for delta in deltas)
        reasoning = "".join(delta.reasoning for delta in deltas)
        written.add({"kind": "delta", "text": text, "reasoning": reasoning if reasons else ""})
        if replay.finish is None:
            break  # no choice follows one that was cut
        finish = "stop" if replay.finish == "stop" else "length"
        written.end({"kind": "done", "finish": finish, "promptTokens": 0, "completionTokens": 0})
    return written.answer


def _fitted(transcript: Transcript) -> tuple[str, ...] | None:
    return _Fitting.from_dict(parse_canonical(transcript.engine, MAX_ANSWER)).fitted


def is_before_0_6(transcript: Transcript) -> bool:
    """Tell whether a receipt names one of the releases 0.1 to 0.5 as its maker."""
    build = _Fitting.from_dict(parse_canonical(transcript.engine, MAX_ANSWER)).build
    return _BEFORE_0_6.match(build or "") is not None


def request_of(transcript: Transcript) -> Request:
    """The request as the hub read it; raises `MalformedError` if no hub would have."""
    try:
        return reread(
            transcript.id, transcript.request, _fitted(transcript), before_0_6=is_before_0_6(transcript)
        )
    except ApiError:
        raise MalformedError("not a request that a hub answers") from None
