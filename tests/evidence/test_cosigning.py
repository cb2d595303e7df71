"""What a witness needs before it cosigns, and the time that cosignatures give a checkpoint."""

from contextlib import closing

import pytest
from tests.estate import LOG, WITNESSES

from mythos.errors import ClockError
from mythos.evidence.clock import SteadyClock
from mythos.evidence.grants import WitnessedTime
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import Checkpoint
from mythos.evidence.prover import Tree
from mythos.evidence.witness import AddCheckpoint, Witness
from mythos.units import Instant

TREE = Tree(leaf_hash(bytes([number])) for number in range(9))


@pytest.fixture
def witness():
    with closing(
        Witness(":memory:", WITNESSES[0], {"a": [LOG.verify_key], "b": [LOG.verify_key]})
    ) as witness:
        yield witness


def request(old, size, proof=(), origin="a"):
    return AddCheckpoint(old, tuple(proof), Checkpoint(origin, size, TREE.root(size)).sign(LOG)).to_bytes()


@pytest.mark.parametrize("old", [3, 5, 9])
@pytest.mark.parametrize("seen", [0, 4])
def test_a_log_that_presumes_another_size_is_told_the_one_that_was_cosigned(witness, seen, old):
    witness.add_checkpoint(request(0, seen), seconds=1)

    reply = witness.add_checkpoint(request(old, 9, TREE.consistency(old, 9)), seconds=1)

    assert (reply.status, reply.body) == (409, b"%d\n" % seen)


def test_setting_back_moves_only_the_times_that_are_later(witness):
    assert witness.latest == 0
    witness.add_checkpoint(request(0, 4, origin="a"), seconds=100)
    witness.add_checkpoint(request(0, 4, origin="b"), seconds=900)
    assert witness.latest == 900

    assert witness.set_back(100) == 1

    assert witness.latest == 100
    assert witness.add_checkpoint(request(4, 4, origin="b"), seconds=99).status == 503
    assert witness.add_checkpoint(request(4, 4, origin="b"), seconds=100).status == 200


def test_a_clock_may_gain_five_minutes_between_two_readings():
    clock = SteadyClock(
        1000, wall=iter([1000, 1310, 1620, 1931]).__next__, boot=iter([0, 10, 20, 30]).__next__
    )

    assert [clock(), clock(), clock()] == [1000, 1310, 1620]
    with pytest.raises(ClockError):
        clock()


@pytest.mark.parametrize(
    ("seconds", "needed", "bounds"),
    [
        ([10, 20], 2, (10, 20)), ([10, 20, 90], 2, (20, 20)), ([10, 20, 30, 40], 3, (20, 30)),
        ([10, 20, 30, 40], 2, (30, 30)), ([10], 2, None),
    ],
)  # fmt: skip
def test_a_checkpoints_time_is_bounded_by_whole_quorums(seconds, needed, bounds):
    time = WitnessedTime.of(dict(enumerate(seconds)), lambda witnesses: len(witnesses) >= needed)

    assert time == (bounds and WitnessedTime(*map(Instant(0).plus, bounds)))
