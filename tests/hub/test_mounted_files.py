"""Keys and people in files that change under a running hub, laid out as a kubelet mounts them."""

import asyncio
import itertools
import json
import os
from types import SimpleNamespace

import pytest
from tests.estate import KEYS
from tests.hub.orders import KNOWN
from tests.waiting import without_waiting

from mythos._base.files import read_private, write_private
from mythos.custody.keys import HpkePrivateKey
from mythos.errors import GrantError, HomeError, InputError
from mythos.evidence.note import SigningKey
from mythos.home import party, rotating_key
from mythos.home.key_pairs import key_pairs
from mythos.home.keys import own_keys
from mythos.home.layout import Home
from mythos.hub.policy.people_sync import PeopleSync
from mythos.hub.storage.roles import check_roles

OLD, NEW = KEYS["host"], SigningKey.generate("host")
_UPDATES = itertools.count()


def mount(folder, files):
    """Publish files as the kubelet does: each is a link through `..data`, which is replaced atomically."""
    (version := folder / f"..{next(_UPDATES)}").mkdir(parents=True)
    for name, text in files.items():
        write_private(version / name, text.encode())
    (folder / "..new").symlink_to(version.name)
    (folder / "..new").replace(folder / "..data")
    for name in files:
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")


@pytest.fixture
def home(tmp_path):
    made = Home(tmp_path / "home")
    mount(tmp_path / "secret", {"host.key": OLD.to_text()})
    made.key("host").symlink_to(tmp_path / "secret/host.key")
    return made


@pytest.mark.parametrize(
    ("owner", "reader", "mode", "allowed"),
    [
        (0, 10_001, 0o440, True),
        (0, 10_001, 0o640, True),
        (0, 10_001, 0o660, False),
        (0, 10_001, 0o444, False),
        (0, 0, 0o440, False),
        (10_001, 10_001, 0o600, True),
        (10_001, 10_001, 0o604, False),
        (10_001, 10_001, 0o440, False),
        (10_002, 10_001, 0o440, False),
    ],
)
def test_only_root_may_share_a_key_with_a_group(tmp_path, monkeypatch, owner, reader, mode, allowed):
    (key := tmp_path / "key").write_bytes(b"secret")
    with monkeypatch.context() as patch:
        patch.setattr(os, "geteuid", lambda: reader)
        patch.setattr(os, "fstat", lambda _: SimpleNamespace(st_uid=owner, st_mode=mode))
        if allowed:
            assert read_private(key) == b"secret"
        else:
            with pytest.raises(HomeError, match="other users can read"):
                read_private(key)


@pytest.mark.parametrize("order", [*itertools.permutations(("secret", "trust root"))], ids="-then-".join)
def test_a_hub_takes_the_new_key_whichever_arrives_first(home, tmp_path, monkeypatch, order):
    monkeypatch.setattr(rotating_key, "_LOOK_SECONDS", 0)
    view = SimpleNamespace(trust=SimpleNamespace(keys={OLD.id}), remembered=lambda: view.trust)
    running = rotating_key.FollowingKey(party.Party(home, "host"), view)
    for step in order:
        assert running.id == OLD.id
        if step == "secret":
            mount(tmp_path / "secret", {"host.key": NEW.to_text(), "host.former-001.key": OLD.to_text()})
            restarted = rotating_key.FollowingKey(party.Party(home, "host"), view)
            assert restarted.id in view.trust.keys
        else:
            view.trust = SimpleNamespace(keys={NEW.id})
    assert running.id == restarted.id == NEW.id


def test_a_secret_that_lacks_a_key_is_refused_with_its_cause(home, tmp_path):
    view = SimpleNamespace(latest=lambda: SimpleNamespace(trust=SimpleNamespace(keys={OLD.id})))
    with pytest.raises(GrantError, match="lists another key for host") as caught:
        check_roles(view, NEW.verify_key, sealed=True)
    assert "host.former-*.key" in str(caught.value)
    mount(tmp_path / "secret", {"trust.policy": ""})
    with pytest.raises(InputError, match=r"link to .*secret/host.key, which does not exist"):
        own_keys(home, "host")


def test_an_approvers_former_pair_is_found_beside_its_mounted_key(tmp_path):
    home = Home(tmp_path / "home")
    files = {}
    for stem, key in (("approver", NEW), ("approver.former-001", OLD)):
        files[f"{stem}.key"] = key.to_text()
        files[f"{stem}.hpke"] = HpkePrivateKey.generate().to_text()
    mount(tmp_path / "secret", files)
    for suffix in (".key", ".hpke"):
        home.key("approver").with_suffix(suffix).symlink_to(tmp_path / f"secret/approver{suffix}")

    assert [pair.key.id for pair in key_pairs(home, "approver")] == [NEW.id, OLD.id]


def test_people_are_read_again_when_their_file_has_changed_and_is_valid(tmp_path, caplog):
    def write(*names):
        mount(tmp_path, {"persons": "\n".join(json.dumps(KNOWN | {"id": name}) for name in names)})

    async def known_after_a_poll():
        await asyncio.sleep(1)
        return [*people.people.persons]

    async def scenario():
        people.start_polling()
        await asyncio.sleep(0.5)
        write("second")
        assert await known_after_a_poll() == ["first"], "the file may still be being written"
        assert await known_after_a_poll() == ["second"]
        write("twice", "twice")
        assert [await known_after_a_poll() for _ in range(3)] == [["second"]] * 3

    write("first")
    people = PeopleSync(tmp_path / "persons", None, tmp_path / "directory", None)
    without_waiting(scenario())
    assert caplog.text.count("two lines describe one id") == 1
