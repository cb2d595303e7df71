"""The socket for a sign-in proxy, the name that it gives, and the record of what an official did."""

import json
import stat
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

import pytest
from starlette.requests import Request
from tests.estate import WEIGHTS

from mythos.approvals.officials import RECORD, listen_for_proxy, official_of, on_record
from mythos.errors import InputError, MachineError


@pytest.fixture
def path(tmp_path, monkeypatch):
    """A relative path, because that of a socket must be short."""
    tmp_path.chmod(0o750)
    monkeypatch.chdir(tmp_path)
    return Path("socket")


def test_the_socket_replaces_an_earlier_one_and_is_open_to_whoever_enters_its_folder(path):
    listen_for_proxy(path).close()

    with listen_for_proxy(path) as listener:
        assert listener.getsockname() == str(path)
        assert stat.S_IMODE(path.stat().st_mode) == 0o666


def test_the_socket_needs_a_folder_and_replaces_no_file(path):
    with pytest.raises(InputError, match="does not exist"):
        listen_for_proxy(path / "below")

    path.write_text("notes")
    with pytest.raises(InputError, check=lambda error: error.code == "cannot_listen"):
        listen_for_proxy(path)
    assert path.read_text() == "notes"


@pytest.mark.parametrize(
    ("header", "name"),
    [(" 佐藤 ".encode(), "佐藤"), (b"\xff", None), (b"a" * 256, "a" * 256), (b"a" * 257, None)],
    ids=["Japanese", "not UTF-8", "longest", "too long"],
)
def test_an_officials_name_is_at_most_256_characters_of_utf_8(header, name):
    assert official_of(Request({"type": "http", "headers": [(b"remote-user", header)]})) == name


def test_an_action_that_fails_is_recorded_with_its_code_and_not_as_done(tmp_path):
    party = SimpleNamespace(name="approver", home=SimpleNamespace(party={"approver": tmp_path}.get))

    with pytest.raises(InputError), on_record(party, "Sato", "approve", [WEIGHTS]):
        raise InputError("too late", code="not_waiting")

    begun, ended = map(json.loads, (tmp_path / RECORD).read_text().splitlines())
    assert (begun["outcome"], ended["outcome"]) == ("begun", "failed: not_waiting")
    assert (ended["official"], ended["action"], ended["about"]) == ("Sato", "approve", str(WEIGHTS))


@pytest.mark.parametrize("names", [[], ["Sato", "Ito"], [" "], ["Sato\u202e"]])
def test_an_official_has_exactly_one_printable_name(names):
    headers = [(b"remote-user", name.encode()) for name in names]

    assert official_of(Request({"type": "http", "headers": headers})) is None


def test_the_sockets_folder_must_be_this_users_own(path, monkeypatch):
    monkeypatch.setattr("os.geteuid", lambda: path.parent.stat().st_uid + 1)

    with pytest.raises(InputError, match="could pose"):
        listen_for_proxy(path)


def test_only_a_revocation_goes_ahead_if_it_cannot_be_recorded(tmp_path):
    party = SimpleNamespace(name="approver", home=SimpleNamespace(party=lambda _: tmp_path / "missing"))
    done = []

    for action in ("approve", "decline", "revoke", "sign"):
        with suppress(MachineError), on_record(party, "Sato", action, [WEIGHTS]):
            done.append(action)

    assert done == ["revoke"]
