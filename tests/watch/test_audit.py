"""The log decides what is checked, and what could have leaked follows from it."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.estate import KEYS, POLICY, WEIGHTS, WHEN, ZERO, MemoryLog, signed
from tests.watch.audited import grant_entry

from mythos.custody.follower import Follower
from mythos.engines.contract import Sampling
from mythos.errors import EvidenceError, InconsistentError, InputError
from mythos.evidence import receipt
from mythos.evidence.canonical_json import canonical
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import encode64
from mythos.evidence.oversight import WITHDRAWAL
from mythos.evidence.predicates import Incident, ReceiptBatch, Usage
from mythos.evidence.statement import Subject
from mythos.hub.backends.seeds import SeedKeys, epoch_of
from mythos.hub.http.audit import OPENED, ReceiptOpening
from mythos.units import Digest
from mythos.watch.acceptance import Exact
from mythos.watch.audit import Result, Scope, conclude, draw, recheck, scope_of
from mythos.watch.history import History
from mythos.watch.hub_client import Transcript, read_transcript
from mythos.watch.incidents import standing
from mythos.watch.leak import Assumptions, estimate
from mythos.watch.margins import pooled, score
from mythos.watch.replay import CheckedAnswer

HUB = KEYS["host"].id


def batch(number, *, count=100, hour=0, weights=WEIGHTS, root=None):
    time = WHEN.plus(3600 * hour)
    act = ReceiptBatch(HUB, number, root or Digest.of(bytes(number)), count, time, time.plus(45))
    return signed(act, Subject("model", weights), by=["host"])


def usage(sent, hour=0):
    act = Usage(HUB, WHEN.plus(3600 * hour), WHEN.plus(3600 * hour + 3600), sent, 1, None)
    return signed(act, Subject("model", WEIGHTS), by=["host"])


def history_of(*entries, hub="host"):
    """The first of the entries has index 2."""
    log, history = MemoryLog(), History(hub)
    log.append([grant_entry(WEIGHTS), *entries])
    history.update(log, Follower(log, POLICY).update())
    return history


def test_the_sample_depends_on_the_secret_and_on_the_commitment():
    def drawn(secret, second):
        return [
            (one.index, place) for one, place in draw(history_of(batch(1), second).batches, secret, 10, 3)
        ]

    sample = drawn(b"a", batch(2))
    assert len(set(sample)) == 20
    assert sample == drawn(b"a", batch(2)) != drawn(b"b", batch(2))
    assert sample != drawn(b"a", batch(2, root=ZERO))
    few = history_of(batch(1, count=2), batch(2, count=1)).batches
    assert [(one.index, place) for one, place in draw(few, b"", 1, 20)] == [(2, 0), (2, 1), (3, 0)]


@pytest.mark.parametrize(
    ("entries", "reason"),
    [
        ([batch(1), batch(3)], "not in the log"),
        ([batch(2), batch(1)], "not in the log"),
        ([batch(1, root=ZERO), batch(2, root=ZERO)], "repeats"),
        ([batch(1, count=2**50)], "impossible size"),
        ([batch(1, hour=-200)], "retention"),
    ],
    ids=["missing", "shuffled", "doubled", "huge", "backdated"],
)
def test_the_log_alone_shows_it(entries, reason):
    [finding] = scope_of(history_of(*entries), WEIGHTS, 0, WHEN).findings
    assert reason in finding.reason


def test_a_resent_batch_counts_once_and_only_granted_models_are_left_out():
    entries = [batch(1), batch(1), batch(2, weights=ZERO)]
    scope = scope_of(history_of(*entries), WEIGHTS, 0, WHEN)
    assert (len(scope.batches), scope.findings) == (2, [])
    assert len(scope_of(history_of(*entries, grant_entry(ZERO)), WEIGHTS, 0, WHEN).batches) == 1


def test_the_log_of_another_model_or_hub_or_in_another_order_is_refused():
    for history, weights in ((history_of(), ZERO), (history_of(hub="other"), WEIGHTS)):
        with pytest.raises(InputError, match="no grant"):
            scope_of(history, weights, 0, WHEN)
    log = MemoryLog()
    log.append([batch(1), batch(2)])
    record = Follower(log, POLICY).update()
    log.held[1:] = [batch(2), batch(1)]
    with pytest.raises(InconsistentError):
        History("host").update(log, record)


def opening():
    commitments = {label: receipt.commit(bytes(32), label, b"data") for label in receipt.LABELS}
    leaves = [receipt.leaf_bytes(name, commitments) for name in "ab"]
    tree = receipt.batch(leaves)
    salts, data = (dict.fromkeys(OPENED, encode64(value)) for value in (bytes(32), b"data"))
    opened = ReceiptOpening(encode64(leaves[0]), tuple(map(encode64, tree.paths[0])), salts, data)
    return canonical(opened.to_dict()), ReceiptBatch(HUB, 1, tree.root, 2, WHEN, WHEN)


def test_another_receipt_or_a_swapped_answer_does_not_open():
    data, logged = opening()
    assert read_transcript(data, logged, 0).id == "a"
    with pytest.raises(EvidenceError):
        read_transcript(data, logged, 1)
    with pytest.raises(EvidenceError, match="answer"):
        read_transcript(data.replace(b"ZGF0YQ==", b"ZGF0", 1), logged, 0)


@given(st.integers(0, 10_000), st.integers(1, 255))
def test_no_changed_byte_of_a_transcript_opens(place, flip):
    data, logged = opening()
    changed = bytearray(data)
    changed[place % len(data)] ^= flip
    with pytest.raises((EvidenceError, InputError)):
        read_transcript(bytes(changed), logged, 0)


def test_a_receipt_that_is_logged_twice_is_found():
    transcript, [logged] = read_transcript(*opening(), 0), history_of(batch(1)).batches
    transcript = replace(transcript, response=b"")
    checker = SimpleNamespace(check=lambda *_: CheckedAnswer())
    results = recheck([(logged, 0), (logged, 1)], lambda *_: transcript, checker)
    assert [bool(one.checked.problem) for one in results] == [False, True]


@pytest.mark.parametrize(("prefix", "engine"), [("embd-", {}), ("chatcmpl-", {"build": "mythos 0.5.0"})])
def test_a_withheld_response_is_excused_only_until_one_was_opened(prefix, engine):
    def open_receipt(_batch, place):
        response = b"" if place == 1 else None
        return Transcript(f"{prefix}{place}", b"", b"", b"", canonical(engine), response=response)

    [logged] = history_of(batch(1)).batches
    checker = SimpleNamespace(check=lambda *_: CheckedAnswer())
    before, opened, after = recheck([(logged, place) for place in range(3)], open_receipt, checker)

    assert before.checked.problem.verdict == "incomplete"
    assert opened.checked.problem is None
    assert after.checked.problem.verdict == "missing-transcript"


def test_seed_keys_survive_a_restart_and_past_ones_are_dropped(tmp_path):
    hour = epoch_of(WHEN)
    SeedKeys(tmp_path / "keys").add({hour - 1: b"a", hour: b"b", hour + 9999: b"c"}, WHEN)
    assert [SeedKeys(tmp_path / "keys").get(hour + step) for step in (-1, 0, 9999)] == [None, b"b", None]


EMPTY = conclude(Scope([], [], 0), [], Exact(), WEIGHTS, WHEN)
PASSED = replace(
    EMPTY,
    verdict="licensed-model",
    entries=(2,),
    answers=100,
    sampled=10,
    rechecked=8,
    bits={"tokens": 5, "logprobs-and-errors": 70},
    largest_answer=1000,
)


def leak(entries, *reports):
    return estimate(
        history_of(*entries), reports, WEIGHTS, 36_525_000, Assumptions(100, 1024, 10), WHEN.plus(86_400)
    )


def test_an_audit_of_nothing_does_not_pass():
    assert EMPTY.verdict == "incomplete"


@pytest.mark.parametrize(
    ("tokens", "skipped", "verdict"),
    [
        ([64], [], "licensed-model"),
        ([63], [], "incomplete"),
        ([40, 40], ["embeddings"] * 2 + ["empty answer"] * 9, "licensed-model"),
        ([400, 400], ["embeddings"] * 3, "incomplete"),
    ],
)
def test_a_pass_needs_enough_tokens_and_half_of_the_sample(tokens, skipped, verdict):
    [logged], token = history_of(batch(1)).batches, score([np.float32([9, 0])], [0], Sampling(0), b"")
    checked = [
        *(CheckedAnswer(pooled([token] * count)) for count in tokens),
        *(CheckedAnswer(skipped=why) for why in skipped),
    ]
    results = [Result(logged, place, 10, one) for place, one in enumerate(checked)]
    assert conclude(Scope([logged], [], 3), results, Exact(), WEIGHTS, WHEN).verdict == verdict


def test_only_its_own_auditor_withdraws_an_incident():
    def incident(kind, by, acts=()):
        return signed(
            Incident(kind, "info", HUB, "why", acts, WHEN, WHEN), Subject("model", WEIGHTS), by=[by]
        )

    alarm, report = incident("changed-model", "approver-a"), replace(PASSED, verdict="changed-model")
    for by, verdict in {
        "host": "changed-model",
        "approver-b": "changed-model",
        "approver-a": "incomplete",
    }.items():
        history = history_of(alarm, incident(WITHDRAWAL, by, (Digest(leaf_hash(alarm)),)))
        assert standing(report, history).verdict == verdict

        later_alarm = replace(report, audited_at=WHEN.plus(3600))
        assert standing(later_alarm, history).verdict == "changed-model"
        assert standing(replace(report, verdict="hidden-message"), history).verdict == "hidden-message"


def test_the_covered_share_is_of_bytes_and_a_limit_is_advised_only_if_the_hub_can_live_with_it():
    entries = [batch(1), usage(3_000_000), batch(2, hour=1), usage(1_000_000, 1)]
    passed = replace(
        PASSED, rechecked=200, sampled=200, answers=200, rechecked_bytes=900, bits={"embeddings": 800}
    )

    def after(days, size):
        return estimate(
            history_of(*entries), [passed], WEIGHTS, size, Assumptions(), WHEN.plus(days * 86_400)
        )

    small = after(1, 10**9)
    assert small.covered_share == pytest.approx(0.9 * 3 / 4)
    assert (small.thin, small.needed_limit, small.advised_limit) == (True, 4_000_000, None)
    assert after(1, 10**12).advised_limit is None, "a thin estimate carries no advice"
    assert after(7, 10**12).advised_limit == after(7, 10**12).audited_limit > 4_000_000
    assert after(1, 10**13).advised_limit == after(1, 10**13).safe_limit


def test_the_sample_is_scaled_to_all_answers_and_other_hours_count_in_full():
    entries = [batch(1), usage(1_000_000), batch(2, hour=1), usage(500, 1), batch(3, hour=2, count=7)]
    result = leak(entries, PASSED)
    expected = {
        "tokens": 50,
        "logprobs-and-errors": 700,
        "retries": 800,
        "not-drawn": 30_000,
        "log": 1280,
        "unaudited": 4000,
    }
    assert {name: bits for name, bits in result.channels.items() if bits} == expected
    assert result.ceiling_bits == 8 * (1_000_500 + sum(map(len, entries)))
    assert (result.answers, result.pending, result.uncounted) == (207, 7, 7)
    assert result.years == pytest.approx(8000 / 36_830)
    assert (result.safe_limit, result.audited_limit) == (100, 800 * 1_000_500 // 36_830)
    assert leak(entries, PASSED, PASSED) == result


def test_an_alarm_or_one_unaudited_batch_makes_the_whole_hour_count():
    entries, alarm = [batch(1), usage(1000)], replace(PASSED, verdict="hidden-message")
    for result in (leak(entries, alarm, PASSED), leak([*entries, batch(2)], PASSED)):
        assert (result.channels["unaudited"], result.audited_limit) == (8000, None)


def test_a_new_grant_resets_nothing_and_large_counts_stay_exact():
    most = 2**53 - 1
    result = leak([usage(most), grant_entry(WEIGHTS, nonce="cd" * 16), usage(most - 1, 1)])
    assert result.channels["unaudited"] == 8 * (2 * most - 1)
    assert leak([]).years is None


def test_a_history_holds_only_its_own_hubs_traffic_and_what_auditors_say_about_that_hub():
    def incident(hub, signer):
        act = Incident("changed-model", "critical", hub, signer, (), WHEN, WHEN)
        return signed(act, Subject("model", WEIGHTS), by=[signer])

    entries = [batch(1), usage(1), incident(HUB, "host"), incident(HUB, "approver-a")]
    other = history_of(*entries, hub="other")

    assert [logged.signers for logged in history_of(*entries).incidents] == [("approver-a",)]
    assert (other.batches, other.usage, other.incidents) == ([], [], [])


def test_the_latest_grant_sets_the_terms_of_an_audit():
    assert history_of(grant_entry(WEIGHTS, retention_days=99)).grant(WEIGHTS).retention_days == 99
