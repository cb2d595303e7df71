"""What a hub's settings about directives and people set up, and which of them are refused."""

import signal
from pathlib import Path
from unittest.mock import Mock

import pytest
from tests.estate import KEYS, POLICY_TEXT

from mythos.access.ledger import replica_name
from mythos.errors import InputError
from mythos.home.layout import Home
from mythos.home.settings import HomeSettings
from mythos.operations.serve import directives


@pytest.fixture
def home(tmp_path):
    home = Home(tmp_path / "home")
    (home.party("host") / "directives").mkdir(mode=0o700)
    home.policy.write_text(POLICY_TEXT)
    return home


@pytest.mark.parametrize(
    "values", [{"persons": Path("p")}, {"entities": Path("e")}, {"signals": Path("s")}, {"scim": True}]
)
def test_facts_about_people_need_a_directive_service(home, values):
    with pytest.raises(InputError, match="need --directives"):
        directives.enforcement_factories(home, "host", HomeSettings(**values))


def test_a_hub_enforces_as_its_replica_and_learns_of_changed_people(home, monkeypatch):
    polled = []
    monkeypatch.setattr(directives.PeopleSync, "start_polling", lambda roster: polled.append(roster))
    for outside in ("asyncio", "Enforcement"):
        monkeypatch.setattr(directives, outside, Mock())
    make, routes = directives.enforcement_factories(home, "host", HomeSettings(directives="unix:d"))

    enforcement = make(Mock(), Mock(signer=KEYS["host"], replica=1))

    [roster] = polled
    orders = directives.Enforcement.call_args.args[0]
    assert (orders.address, orders.hub) == ("unix:d", replica_name("host", 1))
    assert roster.on_change == enforcement.meet
    assert routes(enforcement) == []
    directives.asyncio.get_running_loop().add_signal_handler.assert_called_once_with(
        signal.SIGHUP, roster.try_reload
    )


@pytest.mark.parametrize("has_received", [False, True])
def test_a_hub_that_drops_its_signals_is_warned(home, monkeypatch, has_received):
    monkeypatch.setattr(directives, "_LOG", log := Mock())
    if has_received:
        (home.path / "host/directives/signals.jsonl").touch()

    directives.enforcement_factories(home, "host", HomeSettings(directives="unix:d"))

    assert log.warning.called == has_received
