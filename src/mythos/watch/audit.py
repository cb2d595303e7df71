"""One audit: draw receipts from the log, have them opened and re-checked, and reach a verdict."""

from __future__ import annotations

import hmac
import math
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from hashlib import shake_256
from itertools import accumulate, takewhile
from typing import Final, get_args

import numpy as np

from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates import Audit, Incident, ReceiptBatch, Unopened
from mythos.evidence.predicates.codec import Count, Record
from mythos.evidence.statement import Statement, Subject
from mythos.hub.backends.seeds import CONTRACT, epoch_of
from mythos.units import Digest, Instant
from mythos.watch.acceptance import Rule, Tolerance
from mythos.watch.claims import ClaimChecker
from mythos.watch.history import History, Logged
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import Scores, pooled
from mythos.watch.replay import EMPTY, NOT_SEEDED, CheckedAnswer, Checker, Problem, Verdict
from mythos.watch.response_check import response_problem

Batch = Logged[ReceiptBatch]

VERDICTS: Final[dict[Verdict, str]] = {
    "licensed-model": "The licensed model answered.",
    "incomplete": "The audit is incomplete: too little could be re-checked.",
    "missing-transcript": "Transcripts are missing or were changed.",
    "changed-model": "The model or its settings were changed.",
    "hidden-message": "Answers contain tokens that could carry a message.",
}

STOCK_SUITE: Final = "mythos-claims-v1"

_MAX_BATCH_SIZE: Final = 16_384
_MAX_LISTED: Final = 2000
"""Batches that an audit statement names, so that it fits a log entry. The report covers all."""

_MAX_STATED: Final = 20
_GREEDY_SHARE: Final = 0.9


@dataclass(frozen=True, slots=True)
class Finding(Record):
    """Something that is wrong: with one receipt, with a batch, or with the whole sample."""

    verdict: Verdict
    reason: str
    batch: int | None = None
    place: int | None = None


@dataclass(frozen=True, slots=True)
class Report(Record):
    """The auditor's record of an audit; the log gets its digest. It holds no request and no answer.

    Attributes:
        entries: the log indices of the batches from which the sample was drawn.
        next_entry: where the next audit continues.
        answers: how many receipts these batches have.
        skipped: sampled answers whose request cannot be re-checked, by reason.
        bits: the bits that the sampled answers could leak, by channel.
        largest_answer: the most bits that a sampled answer would carry without any check.
        rechecked_bytes: the size of the answers that were re-checked; reports of release 0.2 lack it.
        deviation: for a stock engine, the mean deviation of its claims in nats; `limit` was tolerated.
        unexplained: for a stock engine, the commonest passages of prompts that no request explains.
    """

    version: int
    weights: Digest
    mode: str
    audited_at: Instant
    verdict: Verdict
    findings: tuple[Finding, ...]
    entries: tuple[int, ...]
    next_entry: int
    answers: int
    sampled: int
    opened: int
    rechecked: int
    skipped: dict[str, int]
    tokens: int
    mismatches: int
    largest_margin: str
    largest_rank: int
    bits: dict[str, Count]
    largest_answer: Count
    rechecked_bytes: int = 0
    deviation: str | None = None
    limit: str | None = None
    unexplained: tuple[str, ...] = ()

    @property
    def is_alarm(self) -> bool:
        """Whether the verdict counts against the hub."""
        return self.verdict not in {"licensed-model", "incomplete"}

    def to_bytes(self) -> bytes:
        """Canonical JSON."""
        return canonical(self.to_dict())


@dataclass(frozen=True, slots=True)
class Scope:
    """The batches to draw from, what the log alone shows to be wrong, and where the next audit continues."""

    batches: list[Batch]
    findings: list[Finding]
    next_entry: int


@dataclass(frozen=True, slots=True)
class Result:
    """A drawn receipt after its check. `size` is its answer's bytes; None if it was not opened."""

    batch: Batch
    place: int
    size: int | None
    checked: CheckedAnswer
    has_response: bool = False

    @property
    def batch_number(self) -> int:
        """The number that the hub gave to its batch."""
        return self.batch.predicate.batch

    @property
    def is_rechecked(self) -> bool:
        """Whether it was re-checked. An answer that a grammar dictates was, although it has no scores."""
        return not self.checked.problem and not self.checked.skipped

    @property
    def unchecked_bits(self) -> int:
        """The bits that its answer could carry without any check."""
        text_bits = 8 * (self.size or 0)
        return math.ceil(max(text_bits, sum(self.checked.bits.values())))


def scope_of(history: History, weights: Digest, start: int | Instant, now: Instant) -> Scope:
    """Return the batches to audit from a log index or a time on, and what the log alone shows to be wrong.

    A missing, repeated, impossible or expired batch becomes a finding. Batches of another granted model are
    left out, but naming unknown weights does not avoid an audit.
    """
    expiry = now.plus(-history.grant(weights).retention_days * 86_400)
    other_models = history.grants.keys() - {weights}

    earlier = list(takewhile(lambda logged: _is_before(logged, start), history.batches))
    seen_roots = {logged.predicate.root for logged in earlier}
    highest_number = max((logged.predicate.batch for logged in earlier), default=0)

    batches: list[Batch] = []
    findings: list[Finding] = []
    for logged in history.batches[len(earlier) :]:
        batch = logged.predicate
        if batch.batch > highest_number + 1:
            reason = "the batch before it is not in the log"
            findings.append(Finding("missing-transcript", reason, batch.batch))

        if logged.subject.digest not in other_models:
            if finding := _why_not_auditable(batch, seen_roots, expiry):
                findings.append(finding)
            else:
                batches.append(logged)

        seen_roots.add(batch.root)
        highest_number = max(highest_number, batch.batch)

    next_entry = history.batches[-1].index + 1 if history.batches else 0
    return Scope(batches, findings, next_entry)


def _is_before(batch: Batch, start: int | Instant) -> bool:
    """Tell whether a batch lies before a log index or a time."""
    if isinstance(start, Instant):
        return batch.predicate.until < start
    return batch.index < start


def _why_not_auditable(batch: ReceiptBatch, seen_roots: set[Digest], expiry: Instant) -> Finding | None:
    """Return a finding if a batch is a repeat, has an impossible size, or may have expired at the hub."""
    if batch.root in seen_roots or not 0 < batch.count <= _MAX_BATCH_SIZE:
        reason = "the batch repeats another or has an impossible size"
        return Finding("missing-transcript", reason, batch.batch)

    if batch.from_ < expiry:
        return Finding("incomplete", "the batch is older than the grant's retention", batch.batch)
    return None


def draw(batches: Sequence[Batch], secret: bytes, percent: float, at_least: int) -> list[tuple[Batch, int]]:
    """Return a uniform sample of receipts, each as its batch and its index in the batch.

    Each receipt's random number derives from the auditor's secret and its logged batch. So the hub cannot
    predict the sample, and interrupting an audit does not lead to a new one.
    """
    random_bytes = b"".join(_random_bytes(batch, secret) for batch in batches)
    lots = np.frombuffer(random_bytes, "<u8")

    sample_size = max(at_least, math.ceil(len(lots) * percent / 100))
    lowest_lots = np.argsort(lots)[:sample_size].tolist()

    counts = [batch.predicate.count for batch in batches]
    batch_starts = list(accumulate(counts, initial=0))

    drawn: list[tuple[Batch, int]] = []
    for position in sorted(lowest_lots):
        index = bisect_right(batch_starts, position) - 1
        place = position - batch_starts[index]
        drawn.append((batches[index], place))
    return drawn


def _random_bytes(batch: Batch, secret: bytes) -> bytes:
    """Derive eight bytes for each receipt of a batch."""
    key = hmac.digest(secret, canonical(["draw", batch.index, str(batch.leaf)]), "sha256")
    return shake_256(key).digest(8 * batch.predicate.count)


def recheck(
    drawn: Iterable[tuple[Batch, int]],
    open_receipt: Callable[[ReceiptBatch, int], Transcript | str],
    checker: Checker | ClaimChecker,
    first_key: Instant | None = None,
    first_response: int | None = None,
) -> Iterator[Result]:
    """Open and check receipts one at a time, in the order of the log.

    Batches begun before `first_key` may hold unseeded answers. `first_response` is the log index of a batch
    for which the hub has opened a response, the bytes that it sent to the tenant. Once it has opened one,
    then or in this audit, a withheld response is no longer excused as that of an old release.
    """
    has_opened_response = False
    seen_ids: set[str] = set()

    for logged, place in drawn:
        batch = logged.predicate
        transcript = open_receipt(batch, place)
        if isinstance(transcript, str):
            yield Result(logged, place, None, _missing_transcript(reason=transcript))
            continue

        checked = checker.check(transcript, hours_of(batch))
        may_be_unseeded = first_key is not None and batch.from_ <= first_key
        if transcript.id in seen_ids:
            checked = _missing_transcript("the same receipt is logged twice")
        elif may_be_unseeded and checked.problem == Problem("incomplete", NOT_SEEDED):
            checked = replace(checked, problem=None, skipped="before the first seed key")
        seen_ids.add(transcript.id)

        has_response = transcript.response is not None
        if has_response or (first_response is not None and logged.index > first_response):
            has_opened_response = True

        if not checked.raises_alarm:
            problem = response_problem(transcript, may_be_old=not has_opened_response)
            checked = replace(checked, problem=problem or checked.problem)
        yield Result(logged, place, len(transcript.answer), checked, has_response)


def hours_of(batch: ReceiptBatch) -> range:
    """Return the hours that a batch spans, numbered as their seed keys are."""
    return range(epoch_of(batch.from_), epoch_of(batch.until) + 1)


def _missing_transcript(reason: str) -> CheckedAnswer:
    return CheckedAnswer(problem=Problem("missing-transcript", reason))


def judge(answers: Sequence[Scores], rule: Rule) -> Verdict:
    """Return the verdict on tokens alone: a pass if the rule accepts them, or else the likelier cause.

    Another model that follows the seed still picks tokens whose Gumbel noise is above the mean (Euler's
    constant). Wrong tokens with less noise ignored the seed. They could carry a message, unless the hub
    simply takes the likeliest token.
    """
    if rule.accepts(answers):
        return "licensed-model"
    if isinstance(rule, Tolerance):  # a stock engine has no seed to ignore
        return "changed-model"

    sample = pooled(answers)
    if rule.setting(sample) or not len(sample.mismatches):
        return "changed-model"

    noise_of_wrong_tokens = np.average(sample.noise, weights=np.minimum(sample.margins, 1))
    follows_seed = noise_of_wrong_tokens > np.euler_gamma
    is_greedy = sample.likeliest > _GREEDY_SHARE * len(sample.margins)
    return "changed-model" if follows_seed or is_greedy else "hidden-message"


def conclude(scope: Scope, results: Sequence[Result], rule: Rule, weights: Digest, now: Instant) -> Report:
    """Sum up an audit; the worst finding is its verdict."""
    sample = pooled([result.checked.scores for result in results])
    findings = _findings(scope, results, sample, rule)
    verdict = findings[0].verdict if findings else "licensed-model"

    entries = tuple(batch.index for batch in scope.batches)
    answer_count = sum(batch.predicate.count for batch in scope.batches)
    opened_count = sum(result.size is not None for result in results)
    rechecked_sizes = [result.size or 0 for result in results if result.is_rechecked]
    skipped = Counter(result.checked.skipped for result in results if result.checked.skipped)
    largest_answer = max((result.unchecked_bits for result in results), default=0)

    report = Report(
        version=1,
        weights=weights,
        mode=rule.MODE,
        audited_at=now,
        verdict=verdict,
        findings=tuple(findings),
        entries=entries,
        next_entry=scope.next_entry,
        answers=answer_count,
        sampled=len(results),
        opened=opened_count,
        rechecked=len(rechecked_sizes),
        skipped=dict(skipped),
        tokens=len(sample.margins),
        mismatches=len(sample.mismatches),
        largest_margin=f"{abs(sample.margins.max(initial=0)):.4f}",
        largest_rank=max(sample.ranks, default=0),
        bits=_bits_by_channel(results, token_bits=rule.bits(sample)),
        largest_answer=Count(largest_answer),
        rechecked_bytes=sum(rechecked_sizes),
        unexplained=_commonest_passages(results),
    )

    if isinstance(rule, Tolerance):
        return replace(report, deviation=f"{rule.deviation(sample):.3f}", limit=f"{rule.limit:.3f}")
    return report


def _findings(scope: Scope, results: Sequence[Result], sample: Scores, rule: Rule) -> list[Finding]:
    """List all that speaks against a pass, worst first. Thin evidence is listed only if all else is well."""
    findings = list(scope.findings)
    for result in results:
        if problem := result.checked.problem:
            findings.append(Finding(problem.verdict, problem.reason, result.batch_number, result.place))

    if finding := _finding_on_tokens(results, sample, rule):
        findings.append(finding)
    if not findings:
        findings += _evidence_gaps(results, sample, rule)

    worst_first = get_args(Verdict)
    return sorted(findings, key=lambda finding: worst_first.index(finding.verdict))


def _finding_on_tokens(results: Sequence[Result], sample: Scores, rule: Rule) -> Finding | None:
    """If the rule rejects the tokens, return a finding that points to the answer that differs most."""
    scored = [result for result in results if len(result.checked.scores.margins)]
    verdict = judge([result.checked.scores for result in scored], rule)
    if verdict == "licensed-model":
        return None

    worst = max(scored, key=lambda result: float(result.checked.scores.margins.sum()))
    reason = _describe_difference(sample, worst.checked.scores, rule)
    return Finding(verdict, reason, worst.batch_number, worst.place)


def _bits_by_channel(results: Sequence[Result], token_bits: float) -> dict[str, Count]:
    """Add up the bits that the sampled answers could leak."""
    totals: Counter[str] = Counter()
    for result in results:
        for channel, bits in result.checked.bits.items():
            totals[channel] += math.ceil(bits)

    totals["tokens"] = math.ceil(token_bits)
    return {channel: Count(bits) for channel, bits in totals.items()}


def _commonest_passages(results: Sequence[Result]) -> tuple[str, ...]:
    counts = Counter(passage for result in results for passage in result.checked.unexplained)
    return tuple(passage for passage, _ in counts.most_common(_MAX_STATED))


def _describe_difference(sample: Scores, worst: Scores, rule: Rule) -> str:
    if isinstance(rule, Tolerance):
        return (
            f"log probabilities differ from the original model's by {rule.deviation(sample):.3f} on average, "
            f"in one answer by {rule.deviation(worst):.3f}; rounding explains {rule.limit:.3f}"
        )

    reason = f"{len(sample.mismatches)} of {len(sample.margins)} tokens differ from the original model's"
    setting = rule.setting(sample)
    return f"{reason}, as with {setting}" if setting else reason


def _evidence_gaps(results: Sequence[Result], sample: Scores, rule: Rule) -> Iterator[Finding]:
    """Yield a finding for each way in which the evidence is too little for a pass."""
    drawn_not_empty = sum(result.checked.skipped != EMPTY for result in results)
    rechecked = sum(result.is_rechecked for result in results)
    if 2 * rechecked < drawn_not_empty:
        reason = f"only {rechecked} of {drawn_not_empty} drawn answers can be re-checked; a pass needs half"
        yield Finding("incomplete", reason)

    if isinstance(rule, Tolerance) and rule.deviation(sample) > rule.limit:
        yield Finding("incomplete", "the deviation is over the limit, but too little for an alarm: draw more")

    tokens = len(sample.margins)
    if tokens < rule.FEWEST_TOKENS:
        needed = f"a pass needs {rule.FEWEST_TOKENS}: draw more, with --at-least or --since"
        yield Finding("incomplete", f"only {tokens} tokens were re-checked; {needed}")


def statements(report: Report, results: Sequence[Result], hub: str, subject: Subject) -> list[Statement]:
    """Build the statements for the log: unopened receipts, an incident after an alarm, and the audit."""
    acts: list[Unopened | Incident | Audit] = []
    acts += _unopened_receipts(results, hub, report.audited_at)
    if report.is_alarm:
        acts.append(_incident_of(report, results, hub))
    acts.append(_audit_of(report, results, hub))

    return [act.statement(subject) for act in acts]


def _unopened_receipts(results: Sequence[Result], hub: str, now: Instant) -> list[Unopened]:
    """Describe the first `_MAX_STATED` drawn receipts for which the hub gave no valid transcript."""
    unopened: list[Unopened] = []
    for result in results:
        problem = result.checked.problem
        if result.size is None and problem:
            receipt = f"place {result.place}"
            unopened.append(Unopened(hub, result.batch_number, receipt, problem.reason, now, now))

    return unopened[:_MAX_STATED]


def _incident_of(report: Report, results: Sequence[Result], hub: str) -> Incident:
    """Describe an alarm by its worst finding. It dates from the first drawn batch that has a finding."""
    faulty_numbers = {finding.batch for finding in report.findings}
    batches = [result.batch for result in results if result.batch_number in faulty_numbers]
    leaves = tuple(dict.fromkeys(batch.leaf for batch in batches))
    batch_starts = [batch.predicate.from_ for batch in batches]

    return Incident(
        kind=report.verdict,
        severity="warning" if report.verdict == "missing-transcript" else "critical",
        hub=hub,
        description=report.findings[0].reason,
        acts=leaves[:_MAX_STATED],
        occurred_at=min([report.audited_at, *batch_starts]),
        reported_at=report.audited_at,
    )


def _audit_of(report: Report, results: Sequence[Result], hub: str) -> Audit:
    """Describe an audit for the log: its counts, its verdict and the digest of the auditor's report."""
    suite = STOCK_SUITE if report.limit else CONTRACT  # only the report on a stock engine has a limit
    batch_numbers = sorted({result.batch_number for result in results})

    return Audit(
        hub,
        f"{suite}/{report.mode}",
        tuple(batch_numbers[:_MAX_LISTED]),
        report.sampled,
        report.opened,
        report.verdict,
        Digest.of(report.to_bytes()),
        report.audited_at,
        answers=report.answers,
        rechecked=report.rechecked,
        tokens=report.tokens,
    )
