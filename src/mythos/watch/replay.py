"""Re-checks one transcript against the original weights: its seed, prompt, text, ending and every token."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Final, Literal, NamedTuple, Self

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


class Problem(NamedTuple):
    """What is wrong with an answer. The reason never quotes the transcript."""

    verdict: Verdict
    reason: str


@dataclass(frozen=True, slots=True)
class CheckedAnswer:
    """The result for one answer.

    Attributes:
        scores: the measurements of the tokens that were re-checked.
        bits: the bits that the answer could leak apart from those tokens, by channel (see `leak.CHANNELS`).
        skipped: why its request cannot be re-checked.
        problem: what is wrong with it apart from its margins.
        unexplained: the passages of a stock engine's prompt that its request does not explain.
    """

    scores: Scores = field(default_factory=lambda: pooled([]))
    bits: dict[str, float] = field(default_factory=dict[str, float])
    skipped: str | None = None
    problem: Problem | None = None
    unexplained: tuple[str, ...] = ()

    @property
    def raises_alarm(self) -> bool:
        """Whether its problem counts against the hub."""
        return self.problem is not None and self.problem.verdict != "incomplete"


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
class _EngineFacts(Record):
    OPEN: ClassVar[bool] = True

    finish: str
    sampler: _Sampler | None
    token_ids: tuple[tuple[int, ...], ...] | None
    seed_epoch: int | None
    closed: Digest | None = None
    build: str | None = None


@dataclass(frozen=True, slots=True)
class _HiddenTokens(Record):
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
        self.problem = Problem(verdict, reason)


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
            return CheckedAnswer(problem=Problem("missing-transcript", "the transcript is malformed"))
        except FailedCheckError as failed:
            return CheckedAnswer(problem=failed.problem)

    def _check(self, transcript: Transcript, epochs: range) -> CheckedAnswer:
        """Replay an answer with the auditor's seed, and require that its tokens give the committed text.

        An answer that `screen` settles, or that was sampled without that seed, is not replayed. A replay that
        fails is merely `incomplete` if an earlier release may have made the prompt or the text differently.
        """
        facts = _engine_facts(transcript)
        request = request_of(transcript)
        if screened := screen(transcript, request, self.weights):
            return screened

        sampler = facts.sampler
        if sampler is None or sampler.name not in {CONTRACT, FIRST_CONTRACT}:
            return _unseeded_answer(transcript, request, sampler)
        if facts.seed_epoch is None or facts.seed_epoch not in epochs:
            raise FailedCheckError("hidden-message", "the seed key is that of another hour")

        token_ids = _token_ids(transcript, facts)
        if len(token_ids) != len(sampler.choices) or len(token_ids) > 1 + len(request.more):
            raise MalformedError("another number of choices")
        self._require_same_prompting(transcript, request, sampler)

        try:
            replays = self._replay_choices(transcript, request, sampler.choices, token_ids, facts.seed_epoch)
            _require_committed_text(transcript, request, replays)
        except FailedCheckError:
            if sampler.name == FIRST_CONTRACT or self._escaped_differently(facts, request):
                raise FailedCheckError("incomplete", _EARLIER_RELEASE) from None
            raise

        return _replayed_answer(replays, sampler)

    def _require_same_prompting(self, transcript: Transcript, request: Request, sampler: _Sampler) -> None:
        """Require that the hub made its prompt under conditions that the auditor can repeat.

        A hub fits each request to its engine's abilities, such as reasoning, and names them in the receipt.
        They must be the original model's. Receipts under `FIRST_CONTRACT` name none.
        """
        is_first_contract = sampler.name == FIRST_CONTRACT
        possible_fittings = [None] if is_first_contract else self._possible_fittings()
        if _fitted_abilities(transcript) not in possible_fittings:
            raise FailedCheckError("changed-model", "the request was fitted to another engine's abilities")

        has_date = self.reference.template.dated and "messages" in request.body
        if is_first_contract and has_date:
            raise FailedCheckError("incomplete", _EARLIER_RELEASE)  # its template saw the hub's local time

    def _possible_fittings(self) -> list[tuple[str, ...]]:
        """List the abilities that an honest receipt of this model may name as `fitted`.

        It names `late_system` only if the request has such a turn, so both forms are possible.
        """
        template = self.reference.template
        usual = ("reasoning",) if template.reasons else ()
        return [usual, (*usual, "late_system")] if template.takes_late_system else [usual]

    def _escaped_differently(self, facts: _EngineFacts, request: Request) -> bool:
        """Tell whether the hub's release may have left a word in the prompt that this one would escape."""
        if not _ESCAPES_ONLY_FLAGGED.match(facts.build or ""):
            return False

        request_text = json.dumps(request.body, ensure_ascii=False)
        return JOINER in self.reference.template.control.escape(request_text)

    def _replay_choices(
        self,
        transcript: Transcript,
        request: Request,
        choices: Sequence[_Choice],
        token_ids: Sequence[Sequence[int]],
        epoch: int,
    ) -> list[_Replay]:
        """Repeat each choice that has tokens. A hub writes choices in order, so those come first."""
        begun_count = sum(1 for tokens in token_ids if tokens)
        has_gap = not all(token_ids[:begun_count])
        if has_gap or (transcript.answer and not begun_count):
            raise FailedCheckError("hidden-message", "the answer has text without tokens")
        if any(choice.finish is not None for choice in choices[begun_count:]):
            raise FailedCheckError("hidden-message", "the answer ends without a single token")

        bodies = (request.body, *request.more)
        replays: list[_Replay] = []
        for index, body in enumerate(bodies[:begun_count]):
            seed = seed_of(self.key(epoch), self.weights, transcript.id, transcript.request, index)
            full_body = {**self.reference.defaults, **body, "time": prompt_time(epoch)}
            replays.append(self._replay(full_body, choices[index], token_ids[index], noise_seed(body, seed)))
        return replays

    def _replay(self, body: dict[str, Any], choice: _Choice, tokens: Sequence[int], seed: bytes) -> _Replay:
        """Decode one choice again with the original weights, and measure each of its tokens.

        It raises `FailedCheckError` if the prompt's length, the tokens or the ending cannot be the model's,
        or if the auditor cannot repeat them. `length_bits` is what the counts and the ending could leak.
        """
        if max(tokens) >= self.reference.vocabulary.size:
            raise FailedCheckError("changed-model", "a token is outside the model's vocabulary")

        decoder = _Decoder(self.reference, body)
        prompt_length = len(decoder.prompt_tokens)
        if prompt_length != choice.prompt_tokens:
            raise FailedCheckError("changed-model", "the prompt has another length than the request gives")
        if prompt_length + len(tokens) > self.reference.context + 1:
            raise FailedCheckError("incomplete", "the answer is longer than the auditor's --context")

        try:
            scores = score(decoder.follow(tokens), tokens, Sampling.of(body, {}), seed)
        except InputError:
            raise FailedCheckError("incomplete", "the auditor cannot follow the request's grammar") from None

        rest = decoder.state.flush()
        if choice.finish not in {None, decoder.state.finish(prompt_length).reason}:
            raise FailedCheckError("hidden-message", "the ending does not follow from the tokens")

        # A hub can choose the counts of cached and of reasoning tokens, and whether and where to end early.
        length_bits = math.log2((prompt_length + 1) * (len(tokens) + 1)) + 1
        ran_out_early = choice.finish == "length" and len(tokens) != body.get("max_tokens")
        if choice.finish is None or ran_out_early:
            length_bits += math.log2(2 * self.reference.context)

        return _Replay(decoder.deltas, rest, choice.finish, scores, length_bits)


class _Decoder:
    """An engine's decoding loop for one request, which is given its tokens instead of sampling them."""

    def __init__(self, reference: Reference, body: dict[str, Any]) -> None:
        self._model = reference.model
        self._max_tokens = body.get("max_tokens", math.inf)
        self.deltas: list[Delta] = []

        try:
            prompt, self.prompt_tokens = reference.prompt(body)
            self.state = DecodingState(reference.vocabulary, prompt, body)
            self._penalties = Penalties(body, self.prompt_tokens, reference.vocabulary.size)
        except InputError:
            raise FailedCheckError("changed-model", "the original model refuses this request") from None

    def follow(self, tokens: Sequence[int]) -> Iterator[Logits | None]:
        """Yield the logits from which each token was sampled, or None if the grammar dictates the token.

        Each token's text is added to `deltas`. A forbidden token, or one after the end, fails the check.
        """
        for logits, token in zip(self._model.logits(self.prompt_tokens, tokens), tokens, strict=True):
            if self.state.ended or len(self.state.tokens) >= self._max_tokens:
                raise FailedCheckError("hidden-message", "the answer continues after its end")

            allowed = self.state.allowed()
            if allowed is not None and not allowed[token]:
                raise FailedCheckError("hidden-message", "a token is against the request's schema or tools")

            is_dictated = allowed is not None and allowed.sum() == 1
            yield None if is_dictated else self._penalties.apply(logits, allowed)

            self.deltas.append(self.state.take(token) or Delta(""))
            self._penalties.advance(token)


def _unseeded_answer(transcript: Transcript, request: Request, sampler: _Sampler | None) -> CheckedAnswer:
    """Return the result for an answer that was sampled without the auditor's seed: all of it could leak.

    It makes the audit incomplete, unless it is empty.
    """
    choice_count = 1 + len(request.more)
    bits: dict[str, float] = {
        "logprobs-and-errors": 8 * sampler.other_bytes if sampler else 0,
        "unchecked-text": 8 * len(transcript.answer) + _COUNTER_BITS * choice_count,
    }

    if not transcript.answer:
        return CheckedAnswer(bits=bits, skipped=EMPTY)
    return CheckedAnswer(bits=bits, problem=Problem("incomplete", NOT_SEEDED))


def _replayed_answer(replays: Sequence[_Replay], sampler: _Sampler) -> CheckedAnswer:
    """Sum up the replayed choices of one answer."""
    empty_choices = len(sampler.choices) - len(replays)
    bits: dict[str, float] = {
        "logprobs-and-errors": 8 * sampler.other_bytes,
        "lengths": sum(replay.length_bits for replay in replays) + _COUNTER_BITS * empty_choices,
    }

    scores = pooled([replay.scores for replay in replays])
    return CheckedAnswer(scores, bits, skipped=None if replays else EMPTY)


def screen(transcript: Transcript, request: Request, weights: Digest) -> CheckedAnswer | None:
    """Return the result for embeddings or a question to data, which have no tokens to check; else None.

    Raises:
        FailedCheckError: the answer is lost or of other weights, or its auditor-only data was changed.
    """
    facts = _engine_facts(transcript)
    closed_digest = Digest.of(transcript.closed) if transcript.closed else None
    if facts.closed != closed_digest:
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


def _engine_facts(transcript: Transcript) -> _EngineFacts:
    return _EngineFacts.from_dict(parse_canonical(transcript.engine, MAX_ANSWER))


def _token_ids(transcript: Transcript, facts: _EngineFacts) -> tuple[tuple[int, ...], ...]:
    """Return each choice's tokens, from the part that only the auditor gets if there is one."""
    if transcript.closed:
        return _HiddenTokens.read(transcript.closed).token_ids
    return facts.token_ids or ()


def _require_committed_text(transcript: Transcript, request: Request, replays: Sequence[_Replay]) -> None:
    """Fail the check unless the replayed tokens spell exactly the answer that the receipt commits to.

    A transcript has auditor-only data (`closed`) if the client did not get the reasoning. The answer is then
    rebuilt without it.
    """
    # An answer can be cut just before or just after the engine has sent what it had held back.
    for flushed in (False, True):
        answer = _rebuild_answer(request, replays, flushed=flushed, shows_reasoning=not transcript.closed)
        if answer == transcript.answer:
            return

    raise FailedCheckError("hidden-message", "the text does not follow from the tokens")


def _rebuild_answer(
    request: Request, replays: Sequence[_Replay], *, flushed: bool, shows_reasoning: bool
) -> bytes:
    """Rebuild the committed answer as the hub does. `flushed` adds the held-back text of a cut choice."""
    accumulator = Accumulator(request, None)

    for replay in replays:
        deltas = list(replay.deltas)
        if replay.rest is not None and (replay.finish or flushed):
            deltas.append(replay.rest)

        text = "".join(delta.text for delta in deltas)
        reasoning = "".join(delta.reasoning for delta in deltas) if shows_reasoning else ""
        accumulator.add({"kind": "delta", "text": text, "reasoning": reasoning})

        if replay.finish is None:
            break  # no choice follows one that was cut
        finish = "stop" if replay.finish == "stop" else "length"
        accumulator.end({"kind": "done", "finish": finish, "promptTokens": 0, "completionTokens": 0})

    return accumulator.answer


def _fitted_abilities(transcript: Transcript) -> tuple[str, ...] | None:
    return _Fitting.from_dict(parse_canonical(transcript.engine, MAX_ANSWER)).fitted


def is_before_0_6(transcript: Transcript) -> bool:
    """Tell whether a receipt names one of the releases 0.1 to 0.5 as its maker."""
    build = _Fitting.from_dict(parse_canonical(transcript.engine, MAX_ANSWER)).build
    return _BEFORE_0_6.match(build or "") is not None


def request_of(transcript: Transcript) -> Request:
    """The request as the hub read it; raises `MalformedError` if no hub would have."""
    fitted = _fitted_abilities(transcript)
    try:
        return reread(transcript.id, transcript.request, fitted, before_0_6=is_before_0_6(transcript))
    except ApiError:
        raise MalformedError("not a request that a hub answers") from None
