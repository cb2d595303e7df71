"""The arithmetic of the leak estimate, over several hours, audits and models."""

from dataclasses import replace

import pytest
from tests.estate import WEIGHTS, ZERO, grant_request

from mythos.evidence.predicates import ReceiptBatch, Usage
from mythos.evidence.statement import Subject
from mythos.units import Digest, Instant
from mythos.watch.audit import Report
from mythos.watch.history import History, Logged
from mythos.watch.leak import Assumptions, estimate

MIDNIGHT = Instant.parse("2026-06-12T00:00:00Z")
OTHER = Digest.of(b"other weights")
SIZE = 365_250_000
"""Compressed a hundred times, this leaves in ten years at 1,000 bytes a day."""

PASSED = Report(
    version=1, weights=WEIGHTS, mode="exact", audited_at=MIDNIGHT, verdict="licensed-model", findings=(),
    entries=(1,), next_entry=2, answers=100, sampled=100, opened=100, rechecked=100, skipped={}, tokens=300,
    mismatches=0, largest_margin="0", largest_rank=0, bits={}, largest_answer=0,
)  # fmt: skip


def at(hour):
    return MIDNIGHT.plus(3600 * hour)


def batch(index, hour, count=100, *, hours=0, weights=WEIGHTS):
    act = ReceiptBatch("host", index, ZERO, count, at(hour), at(hour + hours).plus(60))
    return Logged(index, ZERO, 10, ("host",), Subject("model", weights), act)


def usage(hour, size, *, weights=WEIGHTS):
    act = Usage("host", at(hour), at(hour + 1), size, 0, None)
    return Logged(0, ZERO, 7, ("host",), Subject("model", weights), act)


def leak(batches=(), usages=(), reports=(), *, hour=24, size=SIZE, limit=5000):
    history = History("host")
    history.grants = {OTHER: grant_request(), WEIGHTS: grant_request(egress_bytes_per_day=limit)}
    history.batches = list(batches)
    history.usage = list(usages)
    return estimate(history, reports, WEIGHTS, size, Assumptions(100, 1024, 10), at(hour))


def test_before_any_traffic_only_the_grant_gives_a_time():
    idle = leak()

    assert (idle.copy_bits, idle.safe_limit, idle.granted_limit) == (29_220_000, 1000, 5000)
    assert (idle.years, idle.granted_years) == (None, pytest.approx(2))
    assert leak(limit=None).granted_years is None
    assert (idle.days, idle.needed_limit, idle.covered_share) == (1 / 24, 1_000_000, 0)


def test_only_the_traffic_of_another_granted_model_is_left_out():
    models = (WEIGHTS, OTHER, ZERO)
    batches = [batch(number, 0, 10**number, weights=model) for number, model in enumerate(models)]
    usages = [usage(0, 10**number, weights=model) for number, model in enumerate(models)]

    result = leak(batches, usages, hour=48)
    assert (result.answers, result.ceiling_bits) == (101, 8 * (101 + 2 * 10 + 2 * 7))
    assert result.estimate_bits == 8 * 101 + 4 * 256
    assert result.years == pytest.approx(29_220_000 / (1832 / 2) / 365.25)


def test_the_busiest_day_ends_at_midnight_and_the_days_count_from_the_first_answer():
    usages = [usage(0, 10**6), usage(23, 10**6), usage(23, 10**6), usage(24, 2_500_000)]

    assert leak([], usages).needed_limit == 3_000_000
    assert leak([], usages, hour=36).days == 1.5
    assert leak([batch(1, 24), batch(2, 12)], usages, hour=36).days == 1


@pytest.mark.parametrize(
    ("reports", "unaudited"),
    [
        ([{"entries": (1, 2)}], 0),
        ([{"entries": (1,)}], 110),
        ([{"entries": (2,)}], 11),
        ([{"entries": (1, 2), "limit": "0.1"}], 111),
        ([{"entries": (1, 2), "verdict": "incomplete"}], 111),
        ([{"entries": (1, 2)}, {"entries": (1, 2), "verdict": "incomplete"}], 0),
        ([{"entries": (2,), "verdict": "changed-model"}, {"entries": (1, 2)}], 110),
    ],
)
def test_an_hour_is_audited_only_if_every_batch_that_touches_it_passed(reports, unaudited):
    batches = [batch(1, 0, hours=1), batch(2, 1, hours=1)]
    usages = [usage(hour, 10**hour) for hour in range(3)]

    result = leak(batches, usages, [replace(PASSED, **changes) for changes in reports])
    assert result.channels["unaudited"] == 8 * unaudited
    assert (result.audited_limit is None) == (unaudited == 111)


def test_answers_are_pending_until_one_of_their_hours_has_usage():
    batches = [batch(1, 5, 1), batch(2, 6, 10), batch(3, 0, 100, hours=1)]

    result = leak(batches, [usage(1, 50)], [PASSED])
    assert (result.answers, result.pending, result.uncounted) == (111, 11, 10)


def test_undrawn_answers_are_charged_at_the_lowest_rate_and_the_largest_answer_of_any_audit():
    sparse = replace(PASSED, sampled=10, rechecked=5, largest_answer=1000, bits={"tokens": 3})
    dense = replace(PASSED, entries=(2,), sampled=50, rechecked=50, largest_answer=7, bits={"tokens": 4})

    channels = leak([batch(1, 0), batch(2, 1)], [], [sparse, dense]).channels
    assert (channels["tokens"], channels["retries"]) == (30 + 8, 10 * (50 + 100))
    assert channels["not-drawn"] == 30 * 1000

    two_of_four = replace(dense, sampled=2, rechecked=2, answers=4)
    assert leak([batch(2, 1, 4)], [], [two_of_four]).channels["not-drawn"] == 2 * 7


@pytest.mark.parametrize(
    ("rechecked", "hour", "thin"), [(100, 168, False), (99, 168, True), (100, 167, True)]
)
def test_an_estimate_is_thin_below_200_answers_or_a_week_and_an_audit_counts_once(rechecked, hour, thin):
    reports = [replace(PASSED, entries=(1, 2)), replace(PASSED, entries=(3,), rechecked=rechecked)]

    result = leak([batch(index, 0) for index in (1, 2, 3)], [], reports, hour=hour)
    assert (result.rechecked, result.thin) == (100 + rechecked, thin)


@pytest.mark.parametrize(("sent", "limit"), [(3024, 16_000), (1, 1000)])
def test_audits_raise_the_limit_by_the_bytes_sent_for_each_leaked_bit_and_never_lower_it(sent, limit):
    result = leak([batch(1, 0)], [usage(0, sent)], [PASSED])

    assert (result.estimate_bits, result.audited_limit) == (1512, limit)


@pytest.mark.parametrize(("sent", "advised"), [(2_000_000, 2_000_000), (2_000_001, None)])
def test_a_limit_that_just_carries_the_busiest_day_is_advised(sent, advised):
    assert leak([], [usage(0, sent)], size=2000 * SIZE).advised_limit == advised


def test_an_hour_without_usage_is_weighted_as_answers_of_the_mean_size():
    old_report = replace(PASSED, bits={"unchecked-text": 400, "logprobs-and-errors": 400, "tokens": 999})
    batches = [batch(1, 0, 10), batch(2, 0, 30), batch(3, 1, 60)]

    share = leak(batches, [usage(0, 4000)], [old_report]).covered_share
    assert share == pytest.approx(0.75 * 1000 / 10_000)


@pytest.mark.parametrize(("hour", "pending"), [(24 * 31 - 1, 0), (24 * 31, 100)])
def test_a_batch_spans_a_month_at_most(hour, pending):
    assert leak([batch(1, 0, hours=1000)], [usage(hour, 50)], hour=1001).pending == pending
