"""A party's keys, its outbox, and the folder of its own rules."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from tests.estate import FIRST, KEYS, ROOT, MemoryLog, key

from mythos._base.files import write_private
from mythos.errors import NoTrustError, RegimeError
from mythos.evidence.statement import Envelope
from mythos.home import party, rotating_key, rules
from mythos.home.layout import Home

OLD, NEW = KEYS["owner"], key("owner", family="rotated")


@pytest.fixture
def owner(tmp_path):
    home = Home(tmp_path / "home")
    write_private(home.key("owner"), OLD.to_text().encode())
    return party.Party(home, "owner", "memory")


@pytest.fixture
def log(monkeypatch):
    log = MemoryLog()
    monkeypatch.setattr(party, "LogClient", {"memory": log}.__getitem__)
    return log


def test_a_repeated_action_is_logged_once_although_the_key_was_replaced(owner, log):
    first = owner.act("first", ROOT.statement)
    second = owner.act("second", ROOT.statement(), key=NEW)
    repeated = owner.act("first", pytest.fail, key=NEW)

    assert (first.index, second.index, repeated.index) == (1, 2, 1)
    assert [[*Envelope.parse(entry).signers] for entry in log.held[1:]] == [[OLD.id], [NEW.id]]


def test_an_outbox_of_an_earlier_release_is_sent_under_the_actions_name(owner, log):
    party.outbox_file(owner.home, "owner", "first").write_bytes(FIRST)
    log.keyed["owner:first"] = 0

    assert owner.act("first", pytest.fail).index == 0


@pytest.mark.parametrize(("listed", "used"), [([OLD], OLD), ([OLD, NEW], NEW), ([NEW], NEW), ([], NEW)])
def test_a_party_signs_with_its_newest_key_that_is_listed(owner, monkeypatch, listed, used):
    monkeypatch.setattr(party, "own_keys", lambda *_: [NEW, OLD])

    assert owner.key_in(SimpleNamespace(keys={one.id for one in listed})).id == used.id


def test_a_running_hub_looks_once_a_second_for_its_newly_listed_key(owner, monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 100.0)
    monkeypatch.setattr(rotating_key, "time", clock)
    trust = SimpleNamespace(keys={NEW.id})
    following = rotating_key.FollowingKey(owner, SimpleNamespace(trust=trust, remembered=lambda: trust))
    assert following.id == OLD.id

    monkeypatch.setattr(party, "own_keys", lambda *_: [NEW, OLD])
    clock.monotonic = lambda: 100.9
    assert following.id == OLD.id

    clock.monotonic = lambda: 101.0
    assert following.id == NEW.id


def test_repeated_and_malformed_entries_are_not_acts(owner, monkeypatch):
    reading = SimpleNamespace(acts=list(enumerate([b"{}", FIRST, FIRST])))
    monkeypatch.setattr(party, "read_log", lambda *_: reading)

    assert [envelope.to_bytes() for envelope in party.acts_of(owner.home, None)] == [FIRST]


def test_a_home_without_a_policy_trusts_nothing(owner):
    with pytest.raises(NoTrustError):
        party.policy_of(owner.home)


def test_only_cases_notes_and_hidden_files_may_lie_beside_rules(owner, monkeypatch):
    monkeypatch.setattr(rules, "OwnRules", SimpleNamespace(read=lambda _, files: files))
    folder = rules.rules_folder(owner.home, "owner")
    assert rules.rules_of(owner.home, "owner", None) is None

    (folder / "cases").mkdir(parents=True)
    for name in ("README.md", ".a.yaml"):
        (folder / name).touch()
    assert rules.rules_of(owner.home, "owner", None) is None

    for name in "ba":
        (folder / f"{name}.yaml").write_text(name)
    assert rules.rules_of(owner.home, "owner", None) == [("a.yaml", b"a"), ("b.yaml", b"b")]

    (folder / "c.yml").touch()
    with pytest.raises(RegimeError, match=r"c\.yml"):
        rules.rules_of(owner.home, "owner", None)


def test_a_link_to_rules_that_are_gone_is_an_error(owner, tmp_path):
    rules.rules_folder(owner.home, "owner").symlink_to(tmp_path / "unmounted")

    with pytest.raises(RegimeError, match="cannot be read"):
        rules.rules_of(owner.home, "owner", None)


def test_a_party_waits_for_the_log_as_long_as_its_caller_asks(owner, monkeypatch):
    monkeypatch.setattr(
        party, "LogClient", lambda _address, timeout=None: nullcontext(SimpleNamespace(timeout=timeout))
    )

    assert owner.client(timeout=2.5).timeout == 2.5
