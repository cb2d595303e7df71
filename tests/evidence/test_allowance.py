"""The log bounds what one signer, or somebody without a key, can make its readers keep."""

import contextlib
from dataclasses import replace

import pytest
from tests.estate import FIRST, KEYS, LOG, POLICY, ROOT, WEIGHTS, WHEN, first_entry, grant_request, signed

from mythos.custody import RenewalRequest, sign_message
from mythos.errors import MalformedError, QuotaError
from mythos.evidence import allowance
from mythos.evidence.log import Log, Quota
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import VerifyKey
from mythos.evidence.predicates import (
    Grant,
    ReceiptBatch,
    Refused,
    Revocation,
    TrainingCompute,
    TrustedKey,
)
from mythos.evidence.statement import Envelope, Subject
from mythos.units import Digest, Flop

MODEL = Subject("model", WEIGHTS)
GRANT = signed(Grant(grant_request(), (), (), 1, WHEN), MODEL)


class Clock:
    now = 0.0

    def __call__(self):
        return self.now


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture
def log(tmp_path, clock, monkeypatch):
    monkeypatch.setattr(allowance, "BYTES_PER_DAY", 10_000)
    with contextlib.closing(Log.open(tmp_path, LOG, policy=POLICY, quota=Quota(clock=clock))) as opened:
        opened.append([FIRST])
        opened.append([GRANT])
        yield opened


def refusal(number, by="host"):
    return signed(Refused(None, f"number {number}", "revoked", WHEN), MODEL, by=[by])


def revocation(target, reason="ended"):
    return signed(Revocation(target, reason, WHEN), MODEL)


def compute(figure):
    fields = ("declared", "any", Flop(figure), None, True, None, None, None, (), None, None, (), None, WHEN)
    return signed(TrainingCompute(*fields, None, None), MODEL)


def flood(log, make):
    """Append new entries until the log refuses one, and return how many it took."""
    for number in range(100):
        try:
            log.append([make(number)])
        except QuotaError as error:
            if "MiB a day" not in str(error):
                raise
            return number
    raise AssertionError("the log takes everything")


def test_a_repeated_entry_keeps_its_place_under_any_key(log):
    assert log.append([GRANT], "another key")[0].index == 1
    with pytest.raises(QuotaError, match="only repeats"):
        log.append([GRANT] * 300)
    assert log.size == 2


def test_a_sender_may_retry_a_batch_with_more_entries_or_with_fewer(log):
    first, second, third = (refusal(number) for number in range(3))
    log.append([first])
    assert log.append([first, second, third])[0].index == 3
    assert [place.index for place in log.append([first, second])] == [3, 4]


def test_whoever_adds_a_signature_to_anothers_statement_pays_for_it(log):
    originals = [refusal(number) for number in range(14)]
    for entry in originals:
        log.append([entry])

    def cosigned(number):
        return Envelope.parse(originals[number]).add_signature(KEYS["approver-b"]).to_bytes()

    assert flood(log, cosigned) < 14
    log.append([refusal("the host goes on")])


def test_the_recipient_of_signed_messages_cannot_spend_their_signers_allowance(log):
    flood(
        log,
        lambda number: sign_message(RenewalRequest(WEIGHTS, WEIGHTS, number, WHEN), WEIGHTS, KEYS["host"]),
    )
    assert flood(log, refusal) > 10


@pytest.mark.parametrize("repeats_the_new_one", [True, False])
def test_whoever_passes_a_statement_on_cannot_spend_its_signers_allowance_on_repeats(
    log, repeats_the_new_one
):
    earlier, passed_on = refusal("earlier"), refusal("passed on")
    log.append([earlier])
    log.append([passed_on, *[passed_on if repeats_the_new_one else earlier] * 12])
    assert flood(log, refusal) > 10


def test_long_reasons_do_not_multiply_the_allowance(log):
    with pytest.raises(QuotaError):
        log.append([revocation(Digest(leaf_hash(GRANT)), "x" * 40_000)])
    log.append([revocation(Digest(leaf_hash(GRANT)), "x" * 500)])


def test_a_spent_allowance_stops_only_its_signer_and_only_for_a_while(log, clock):
    taken = flood(log, refusal)
    log.append([refusal(0, by="approver-a")])

    clock.now += 86_400 / 10
    log.append([refusal(taken)])


def test_traffic_costs_only_its_new_keys_in_the_index(log):
    def batch(number, subject):
        return signed(ReceiptBatch("host", number, WEIGHTS, 1, WHEN, WHEN), subject, by=["host"])

    log.append([batch(number, MODEL) for number in range(100)])
    assert flood(log, lambda number: batch(0, Subject("model", Digest.of(bytes(number))))) < 20


def test_no_flood_keeps_out_a_revocation_a_trust_root_or_the_largest_figure(log):
    flood(log, lambda number: signed(Grant(grant_request(), (), (), number + 2, WHEN), MODEL))
    log.append([revocation(Digest.of(b"a request that nobody has approved"))])

    flood(log, lambda number: revocation(Digest.of(bytes(number))))
    flood(log, lambda number: compute(10**24 - number))
    log.append([revocation(Digest(leaf_hash(GRANT)))])
    log.append([compute(10**26)])
    log.append([first_entry(replace(ROOT, version=2))])

    assert flood(log, lambda number: revocation(Digest(leaf_hash(GRANT)), str(number))) == 0


def test_the_log_takes_no_trust_root_with_a_control_character_in_a_keys_name(log):
    key = VerifyKey("new\x9bcomer", LOG.verify_key.public)
    root = replace(ROOT, version=2, keys={**ROOT.keys, key.id: TrustedKey(str(key), "Newcomer", None)})
    with pytest.raises(MalformedError, match="control character"):
        log.append([first_entry(root)])


def test_the_entries_of_an_earlier_release_cannot_be_repeated_either(tmp_path, monkeypatch):
    monkeypatch.setattr(allowance, "_PAGE", 2)
    entries = [FIRST, *map(refusal, range(6))]
    with contextlib.closing(Log.open(tmp_path, LOG, policy=POLICY)) as earlier:
        earlier.append(entries)

    with contextlib.closing(Log.open(tmp_path, LOG, policy=POLICY, quota=Quota())) as log:
        assert [log.append([entry], "again")[0].index for entry in entries[1:]] == [1, 2, 3, 4, 5, 6]


@pytest.mark.parametrize(
    "public",
    [
        "01" + "00" * 31,
        "00" * 31 + "80",
        "ec" + "ff" * 30 + "7f",
        "ee" + "ff" * 31,
        "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
        "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac03fa",
    ],
)
def test_the_log_takes_no_trust_root_with_a_key_under_which_anybody_can_sign(log, public):
    key = VerifyKey("newcomer", bytes.fromhex(public))
    root = replace(ROOT, version=2, keys={**ROOT.keys, key.id: TrustedKey(str(key), "Newcomer", None)})
    with pytest.raises(MalformedError, match="anybody can sign"):
        log.append([first_entry(root)])


def test_a_small_figure_does_not_make_those_below_the_largest_free(log):
    log.append([compute(10**26)])
    log.append([compute(10**20)])

    assert flood(log, lambda number: compute(10**21 * (number + 1))) < 20
