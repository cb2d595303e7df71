"""What `mythos status` says of a key that the trust root does not list."""

from types import SimpleNamespace

import pytest
from tests.estate import LOG, key

from mythos.operations.status import identity
from mythos.operations.status.report import Status

OLD, NEW, LATER = (key("host", family=family).verify_key for family in ("old", "new", "later"))


def listing(listed):
    return SimpleNamespace(keys={listed.id: listed}, witnesses=[], log=LOG.verify_key, version=3)


@pytest.fixture
def warned(tmp_path, monkeypatch):
    def examine(held, listed, drafted=()):
        report = Status("home", [], {})
        monkeypatch.setattr(identity, "_held_keys", lambda _: {tmp_path / "host/keys/host.key": held})
        identity.examine_keys(report, SimpleNamespace(trusts=[*map(listing, listed)]), map(listing, drafted))
        return report

    return examine


@pytest.mark.parametrize(
    ("held", "listed", "drafted", "codes"),
    [
        ([NEW, OLD], [OLD, NEW], [], []),
        ([NEW, OLD], [OLD], [], ["key_replacement_unfinished"]),
        ([NEW, OLD], [OLD], [NEW], []),
        ([NEW], [OLD], [NEW], ["key_not_listed"]),
        ([OLD], [OLD, LATER], [], ["key_not_listed"]),
        ([key("stranger").verify_key], [OLD], [], []),
    ],
)
def test_a_key_is_compared_with_the_newest_root_and_the_drafts(warned, held, listed, drafted, codes):
    assert warned(held, listed, drafted).warning_codes == codes


@pytest.mark.parametrize(("held", "must_rotate"), [(OLD, True), (NEW, False)])
def test_a_key_that_was_replaced_never_comes_back(warned, held, must_rotate):
    [warning] = warned([held], [OLD, LATER]).warnings

    assert ("mythos keys rotate" in warning) == must_rotate
    assert "root-4.json --as host" in warning
