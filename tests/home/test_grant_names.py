"""Which grant a model's name stands for, when the model has several."""

from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.estate import ZERO, grant_request

from mythos.custody import Refused
from mythos.errors import InputError
from mythos.home import names
from mythos.units import Digest

OTHER = Digest.of(b"other")
TOKYO, OSAKA = grant_request(hub="tokyo"), grant_request(hub="osaka", holder="osaka")
SEALED = Path("sealed")


@pytest.fixture
def resolve(monkeypatch):
    """Return the position of the grant that is meant. `ended` has the positions of those that are invalid."""
    manifest = SimpleNamespace(digest=ZERO, weights=SimpleNamespace(name="file"))
    monkeypatch.setattr(names, "read_manifest", lambda _: manifest)

    def position(requests, ended=(), text="model", **options):
        def check(leaf, *_):
            return Refused("revoked", "", "") if leaves.index(leaf) in ended else None

        leaves = [Digest.of(bytes([number])) for number in range(len(requests))]
        logged = [
            (SimpleNamespace(leaf=bytes.fromhex(leaf.hex)), SimpleNamespace(request=request))
            for leaf, request in zip(leaves, requests, strict=True)
        ]
        monkeypatch.setattr(names, "check", check)
        meant = names.grant(text, lambda: SimpleNamespace(all=lambda _: logged), **options)
        return leaves.index(meant) if meant in leaves else meant

    return position


@pytest.mark.parametrize(
    ("requests", "ended", "options", "meant"),
    [
        ([TOKYO, TOKYO], [1], {}, 0),
        ([TOKYO, TOKYO], [0, 1], {}, 1),
        ([TOKYO, OSAKA], [1], {}, 0),
        ([TOKYO, OSAKA], [], {"hub": "tokyo"}, 0),
        ([TOKYO, OSAKA], [0, 1], {"hub": "tokyo"}, 0),
        ([OSAKA, grant_request(hub="tokyo", model="second")], [], {"hub": "tokyo"}, 0),
        ([TOKYO, TOKYO], [], {"to_revoke": True}, 1),
        ([TOKYO], [], {"waiting": [(OTHER, "model")]}, 0),
        ([TOKYO], [], {"waiting": [(OTHER, "second")], "text": "second"}, OTHER),
        ([TOKYO, TOKYO], [1], {"sealed": SEALED}, 1),
        ([TOKYO, OSAKA], [], {"sealed": SEALED, "hub": "tokyo", "text": "file"}, 0),
        ([TOKYO, grant_request(manifest=OTHER), grant_request(purpose="adapt")], [], {"sealed": SEALED}, 0),
    ],
)
def test_a_name_means_the_grant_that_fits_best(resolve, requests, ended, options, meant):
    assert resolve(requests, ended, **options) == meant


@pytest.mark.parametrize(
    ("second", "to_revoke"),
    [(TOKYO, False), (OSAKA, True), (grant_request(hub="tokyo", weights=OTHER), True)],
)
def test_a_name_that_fits_two_valid_grants_is_refused(resolve, second, to_revoke):
    with pytest.raises(InputError, match="several"):
        resolve([TOKYO, second], to_revoke=to_revoke)


def test_the_exact_spelling_wins_over_another_case():
    assert names.resolve("tiny", "models", lambda: [(ZERO, "Tiny"), (OTHER, "tiny")]) == OTHER


@pytest.mark.parametrize(("count", "end"), [(5, "m4"), (7, "m6 and 2 earlier")])
def test_an_error_lists_the_last_five_candidates(count, end):
    known = [(Digest.of(bytes([number])), f"m{number}") for number in range(count)]

    with pytest.raises(InputError) as raised:
        names.resolve("x", "models", lambda: known)

    assert raised.value.found.endswith(end)
    assert raised.value.found.count(",") == 4
