"""One audit: draw receipts from the log, have them opened and re-checked, and reach a verdict."""

from __future__ import annotations

import hmac
import math
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from hashlib import shake_256
from typing import Final, get_args

import numpy as np

from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates import Audit, Incident, ReceiptBatch, Unopened
from mythos.evidence.predicates.codec import Count, Record
from mythos.evidence.statement import Statement, Subject
from mythos.hub.backends.seeds import CONTRACT, epoch_of
from mythos.units import Digest, Instant
from mythos.watch.acceptance import Rule, Tolerance
from mythos.watch.answers import EMPTY, NOT_SEEDED, CheckedAnswer, Checker, Verdict
from mythos.watch.claims import ClaimChecker
from mythos.watch.history import History, Logged
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import Scores, pooled
from mythos.watch.responses import response_problem

Batch = Logged[ReceiptBatch]

VERDICTS: Final[dict[Verdict, str]] = {
    "licensed-model": "The licensed model answered.",
    "incomplete": "The audit is incomplete: too little could be re-checked.",
    "missing-transcript": "Transcripts are missing or were changed.",
    "changed-model": "The model or its settings were changed.",
    "hidden-message": "Answers contain tokens that could carry a message.",
}

STOCK_SUITE: Final = "mythos-claims-v1"

_MAX_BATCH: Final = 16_384
_MAX_LISTED: Final = 2000
"""Batches that an audit statement names, so that it fits a log entry. The report covers all."""

_MAX_STATED: Final = 20
_GREEDY: Final = 0.9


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


def scope_of(history: History, weights: Digest, start: int | Instant, now: Instant) -> Scope:
    """The batches from a log index or a time on.

    Only batches of another granted model are left out: naming unknown weights does not avoid an audit.
    """
    expiry = now.plus(-history.grant(weights).retention_days * 86_400)
    batches = list[Batch]()
    findings = list[Finding]()
    roots = set[Digest]()
    highest = 0
    started = False
    for logged in history.batches:
        batch = logged.predicate
        subject = logged.subject.digest
        started |= batch.until >= start if isinstance(start, Instant) else logged.index >= start
        if started and batch.batch > highest + 1:
            findings.append(
                Finding("missing-transcript", "the batch before it is not in the log", batch.batch)
            )
        if started and (subject == weights or subject not in history.grants):
            if batch.root in roots or not 0 < batch.count <= _MAX_BATCH:
                findings.append(
                    Finding(
                        "missing-transcript",
                        "the batch repeats another or has an impossible size",
                        batch.batch,
                    )
                )
            elif batch.from_ < expiry:
                findings.append(
                    Finding("incomplete", "the batch is older than the grant's retention", batch.batch)
                )
            else:
                batches.append(logged)
        roots.add(batch.root)
        highest = max(highest, batch.batch)
    return Scope(batches, findings, history.batches[-1].index + 1 if history.batches else 0)


def draw(batches: Sequence[Batch], secret: bytes, percent: float, at_least: int) -> list[tuple[Batch, int]]:
    """Return a uniform sample of receipts, each as its batch and its index in the batch.

    Each receipt's random number derives from the auditor's secret and its logged batch. So the hub cannot
    predict the sample, and interrupting an audit does not lead to a new one.
    """
    counts = [batch.predicate.count for batch in batches]
    keys = (hmac.digest(secret, canonical(["draw", one.index, str(one.leaf)]), "sha256") for one in batches)
    lots = np.frombuffer(
        b"".join(shake_256(key).digest(8 * n) for key, n in zip(keys, counts, strict=True)), "<u8"
    )
    chosen = np.sort(np.argsort(lots)[: max(at_least, math.ceil(len(lots) * percent / 100))])
    starts = np.cumsum([0, *counts])
    owners = np.searchsorted(starts, chosen, side="right") - 1
    return [
        (batches[int(owner)], int(lot - starts[owner])) for owner, lot in zip(owners, chosen, strict=True)
    ]


def recheck(
    drawn: Iterable[tuple[Batch, int]],
    open_receipt: Callable[[ReceiptBatch, int], Transcript | str],
    checker: Checker | ClaimChecker,
    first_key: Instant | None = None,
) -> Iterator[Result]:
    """Open and check receipts one at a time. Batches begun before `first_key` may hold unseeded answers."""
    seen: set[str] = set()
    for logged, place in drawn:
        batch = logged.predicate
        transcript = open_receipt(batch, place)
        if isinstance(transcript, str):
            yield Result(logged, place, None, CheckedAnswer(problem=("missing-transcript", transcript)))
            continue
        checked = checker.check(transcript, range(epoch_of(batch.from_), epoch_of(batch.until) + 1))
        if transcript.id in seen:
            checked = CheckedAnswer(problem=("missing-transcript", "the same receipt is logged twice"))
        elif checked.problem == ("incomplete", NOT_SEEDED) and first_key and batch.from_ <= first_key:
            checked = replace(checked, problem=None, skipped="before the first seed key")
        if not checked.problem or checked.problem[0] == "incomplete":  # which raises no alarm
            checked = replace(checked, problem=response_problem(transcript) or checked.problem)
        seen.add(transcript.id)
        yield Result(logged, place, len(transcript.answer), checked)


def judge(answers: Sequence[Scores], rule: Rule) -> Verdict:
    """The verdict on tokens alone.

    Another model that follows the seed still picks tokens whose Gumbel noise is above the mean (Euler's
    constant). Wrong tokens with less noise ignored the seed. They could carry a message, unless the hub
    simply takes the likeliest token.
    """
    if rule.accepts(answers):
        return "licensed-model"
    total = pooled(answers)
    if isinstance(rule, Tolerance) or rule.setting(total) or not len(total.mismatches):
        return "changed-model"
    seeded = np.average(total.noise, weights=np.minimum(total.margins, 1)) > np.euler_gamma
    return "changed-model" if seeded or total.likeliest > _GREEDY * len(total.margins) else "hidden-message"


def conclude(scope: Scope, results: Sequence[Result], rule: Rule, weights: Digest, now: Instant) -> Report:
    """Sum up an audit; the worst finding is its verdict."""
    findings = list(scope.findings)
    bits = Counter[str]()
    for result in results:
        bits.update({channel: math.ceil(value) for channel, value in result.checked.bits.items()})
        if result.checked.problem:
            findings.append(Finding(*result.checked.problem, result.batch.predicate.batch, result.place))
    scored = [one for one in results if len(one.checked.scores.margins)]
    answers = [one.checked.scores for one in scored]
    total = pooled(answers)
    if (verdict := judge(answers, rule)) != "licensed-model":
        worst = max(scored, key=lambda one: float(one.checked.scores.margins.sum()))
        reason = _difference(total, worst.checked.scores, rule)
        findings.append(Finding(verdict, reason, worst.batch.predicate.batch, worst.place))
    # An answer that a grammar dictates was re-checked too, although it has no scores.
    rechecked = [result for result in results if not (result.checked.problem or result.checked.skipped)]
    if not findings:
        findings += _evidence_gaps(results, len(rechecked), total, rule)
    findings.sort(key=lambda finding: get_args(Verdict).index(finding.verdict))
    bits["tokens"] = math.ceil(rule.bits(total))
    sizes = (max(8 * (one.size or 0), sum(one.checked.bits.values())) for one in results)
    return Report(
        version=1,
        weights=weights,
        mode=rule.MODE,
        audited_at=now,
        verdict=findings[0].verdict if findings else "licensed-model",
        findings=tuple(findings),
        entries=tuple(batch.index for batch in scope.batches),
        next_entry=scope.next_entry,
        answers=sum(batch.predicate.count for batch in scope.batches),
        sampled=len(results),
        opened=sum(one.size is not None for one in results),
        rechecked=len(rechecked),
        skipped=dict(Counter(one.checked.skipped for one in results if one.checked.skipped)),
        tokens=len(total.margins),
        mismatches=len(total.mismatches),
        largest_margin=f"{abs(total.margins.max(initial=0)):.4f}",
        largest_rank=max(total.ranks, default=0),
        bits={channel: Count(value) for channel, value in bits.items()},
        largest_answer=Count(math.ceil(max(sizes, default=0))),
        rechecked_bytes=sum(result.size or 0 for result in rechecked),
        deviation=f"{rule.deviation(total):.3f}" if isinstance(rule, Tolerance) else None,
        limit=f"{rule.limit:.3f}" if isinstance(rule, Tolerance) else None,
        unexplained=_commonest_passages(results),
    )


def _commonest_passages(results: Sequence[Result]) -> tuple[str, ...]:
    counts = Counter(passage for result in results for passage in result.checked.unexplained)
    return tuple(passage for passage, _ in counts.most_common(_MAX_STATED))


def _difference(total: Scores, worst: Scores, rule: Rule) -> str:
    if isinstance(rule, Tolerance):
        return (
            f"log probabilities differ from the original model's by {rule.deviation(total):.3f} on average, "
            f"in one answer by {rule.deviation(worst):.3f}; rounding explains {rule.limit:.3f}"
        )
    reason = f"{len(total.mismatches)} of {len(total.margins)} tokens differ from the original model's"
    return f"{reason}, as with {setting}" if (setting := rule.setting(total)) else reason


def _evidence_gaps(results: Sequence[Result], answers: int, total: Scores, rule: Rule) -> Iterator[Finding]:
    """Yield a finding for each way in which the evidence is too little for a pass."""
    drawn = sum(result.checked.skipped != EMPTY for result in results)
    if 2 * answers < drawn:
        yield Finding(
            "incomplete", f"only {answers} of {drawn} drawn answers can be re-checked; a pass needs half"
        )
    if isinstance(rule, Tolerance) and rule.deviation(total) > rule.limit:
        yield Finding("incomplete", "the deviation is over the limit, but too little for an alarm: draw more")
    if (tokens := len(total.margins)) < rule.FEWEST_TOKENS:
        needed = f"a pass needs {rule.FEWEST_TOKENS}: draw more, with --at-least or --since"
        yield Finding("incomplete", f"only {tokens} tokens were re-checked; {needed}")


def statements(report: Report, results: Sequence[Result], hub: str, subject: Subject) -> list[Statement]:
    """Build the statements for the log: unopened receipts, an incident after an alarm, and the audit."""
    now = report.audited_at
    acts: list[Unopened | Incident | Audit] = [
        Unopened(hub, one.batch.predicate.batch, f"place {one.place}", one.checked.problem[1], now, now)
        for one in results
        if one.size is None and one.checked.problem
    ]
    del acts[_MAX_STATED:]
    if report.verdict not in {"licensed-model", "incomplete"}:
        numbers = {finding.batch for finding in report.findings}
        batches = {
            one.batch.leaf: one.batch.predicate.from_
            for one in results
            if one.batch.predicate.batch in numbers
        }
        severity = "warning" if report.verdict == "missing-transcript" else "critical"
        began = min([now, *batches.values()])
        acts.append(
            Incident(
                report.verdict,
                severity,
                hub,
                report.findings[0].reason,
                tuple(batches)[:_MAX_STATED],
                began,
                now,
            )
        )
    drawn = tuple(sorted({one.batch.predicate.batch for one in results})[:_MAX_LISTED])
    suite = f"{STOCK_SUITE if report.limit else CONTRACT}/{report.mode}"
    digest = Digest.of(report.to_bytes())
    evidence = {"answers": report.answers, "rechecked": report.rechecked, "tokens": report.tokens}
    acts.append(
        Audit(hub, suite, drawn, report.sampled, report.opened, report.verdict, digest, now, **evidence)
    )
    return [act.statement(subject) for act in acts]
