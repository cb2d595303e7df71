"""Which of its keys a party loads and signs with, before and after a rotation."""

from types import SimpleNamespace

import pytest

from mythos.home import rotating_key
from mythos.home.key_pairs import KeyPairs
from mythos.home.keys import own_keys
from mythos.home.layout import Home, state_folder
from mythos.home.party import Party
from mythos.operations import keys


@pytest.fixture
def party(tmp_path):
    return Party(Home(tmp_path / "home"), "owner")


def test_keys_are_loaded_newest_first_and_the_listed_one_signs(party):
    first = keys.new(party, hpke=True)
    pairs = KeyPairs(party.home, "owner")
    assert len(pairs()) == 1

    second, third = keys.rotate(party), keys.rotate(party)
    assert [key.verify_key for key in own_keys(party.home, "owner")] == [third.key, second.key, first.key]
    assert [str(pair.hpke.public) for pair in pairs()] == [
        made.hpke.public_key for made in (third, second, first)
    ]
    assert party.key_in(SimpleNamespace(keys={first.key.id, second.key.id})).verify_key == second.key
    assert party.key_in(SimpleNamespace(keys=())).verify_key == third.key


def test_a_running_hub_takes_a_listed_key_within_a_second_of_its_arrival(party, monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 100)
    monkeypatch.setattr(rotating_key, "time", clock)
    old = keys.new(party).key
    view = SimpleNamespace(trust=SimpleNamespace(keys={old.id}), remembered=lambda: view.trust)
    signer = rotating_key.FollowingKey(party, view)

    view.trust.keys = {"a key that is not here"}
    assert signer.id == old.id

    new = keys.rotate(party).key
    view.trust.keys = {new.id}
    assert signer.id == old.id

    clock.monotonic = lambda: 101
    assert signer.id == new.id


def test_the_replica_keeps_its_folder_when_the_logs_key_is_rotated(party):
    keys.new(party, "log")
    folder = state_folder(party.home)

    for _ in range(2):
        keys.rotate(party, "log")
        assert state_folder(party.home) == folder
