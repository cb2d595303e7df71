"""What `mythos up` passes to its hub, says about its steps, and repeats while it serves."""

import contextlib
import os
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.estate import Notes

from mythos._base.files import lock
from mythos.errors import GrantError, InputError
from mythos.home.layout import Home
from mythos.home.settings import HomeSettings
from mythos.operations.up import checks, hub, monitor, run, selftest, version
from mythos.operations.up.grant import WILL_RENEW
from mythos.operations.up.journal import Journal


@pytest.fixture
def journal(tmp_path):
    home = Home(tmp_path / "home")
    home.party("host")
    return Journal.of(home, Notes())


@pytest.mark.parametrize(
    ("values", "said"),
    [({"upstream": "u"}, "upstream"), ({"attested_tls": True}, "attested_tls"), ({"host": "::"}, "127.0.0.1"),
     ({"port": 0}, "fixed port")],
)  # fmt: skip
def test_settings_that_up_would_ignore_are_refused(values, said):
    checks._check_settings(HomeSettings(host="0.0.0.0"))
    with pytest.raises(InputError, match=said):
        checks._check_settings(HomeSettings(**values))


def test_options_override_the_file_and_the_file_what_up_would_choose(journal):
    (journal.home.path / "mythos.toml").write_text('drain = 9\npersons = "own"\nslots = 3')
    given = {"model": "tiny", "slots": 5, "names": ("a", "b"), "scim": True}
    chosen = {"persons": "example", "directives": "unix:d"}

    options = hub.hub_options(journal, HomeSettings(), given, Path("/r"), chosen)
    assert " ".join(options) == "--directives unix:d --slots 5 --name a --name b --scim --replica /r/hub"


@pytest.mark.parametrize(
    ("stored", "acknowledged", "scim", "readmit", "options"),
    [(0, 0, False, False, None), (0, 0, True, False, ()), (5, 5, False, True, ()),
     (4, 5, False, True, ("--readmit", "host")), (4, 5, False, False, "rolled_back")],
)  # fmt: skip
def test_a_hub_that_obeyed_directives_goes_on_and_is_readmitted_only_on_request(
    journal, monkeypatch, stored, acknowledged, scim, readmit, options
):
    started = []
    monkeypatch.setattr(Home, "address", lambda _, service: service)
    monkeypatch.setattr(Journal, "service", lambda *arguments: started.append(arguments[5:]))
    monkeypatch.setattr(hub, "read_log", lambda *_: SimpleNamespace(acts=[]))
    monkeypatch.setattr(hub.acknowledgements, "stored_directive_size", lambda *_: stored)
    monkeypatch.setattr(hub.acknowledgements, "acknowledged", lambda *_: acknowledged)

    try:
        hub.start_directives(journal, HomeSettings(scim=scim), readmit=readmit)
    except InputError as error:
        started.append(error.code)
    assert started == ([] if options is None else [options])


@pytest.mark.parametrize(
    ("listed", "region", "has_grant", "outcome"),
    [("JP", None, True, ["JP"]), ("KR", None, False, ["moved to JP", "JP"]), ("KR", None, True, ["other_country"]),
     ("KR", "JP", True, ["moved to JP", "JP"]), ("JP", "KR", False, ["other_country"])],
)  # fmt: skip
def test_the_route_moves_a_hub_only_before_its_first_grant(
    journal, tmp_path, monkeypatch, listed, region, has_grant, outcome
):
    (facts := tmp_path / "facts.yaml").write_text("route: US:JP:weights,JP:KR:api\nfacts: {}")
    events = []
    monkeypatch.setattr(run, "hub_country", lambda _: listed)
    monkeypatch.setattr(run, "move_hub", lambda _, country: events.append(f"moved to {country}"))
    record = SimpleNamespace(all=lambda _: ["a grant"] * has_grant)

    try:
        events.append(run.settle_country(journal, HomeSettings(facts=facts, region=region), record))
    except InputError as error:
        events.append(error.code)
    assert events == outcome


def test_a_step_has_no_tick_if_it_was_declined_or_failed(journal):
    journal.progress = progress = Mock()
    for how in ({"in_doubt": True}, {"declined": True}):
        with journal.step(1, "Step") as result:
            result("said", **how)
    with contextlib.suppress(GrantError), journal.step(1, "Step") as result:
        result("said")
        raise GrantError("refused")

    ends = [(name, options) for name, _, options in progress.method_calls if name != "step"]
    assert ends == [("done", {"in_doubt": True}), ("failed", {}), ("failed", {})]


def test_the_monitor_looks_twice_a_minute_and_says_each_thing_once(journal, monkeypatch):
    home = SimpleNamespace(now=0, warnings=[], notice="")
    monkeypatch.setattr(monitor, "time", SimpleNamespace(monotonic=lambda: home.now))
    monkeypatch.setattr(monitor, "status", lambda _: home)
    watching = monitor.Monitor(journal, SimpleNamespace(renew_if_due=lambda: home.notice))
    problem = journal.home.path / "run/renewal-problem"

    def said(seconds, notice="", *warnings):
        home.now, home.notice, home.warnings = home.now + seconds, notice, list(warnings)
        watching.look()
        return journal.progress.read()

    assert (said(31, WILL_RENEW), problem.read_text()) == (WILL_RENEW, "")
    assert said(30, "barred") == ""
    assert (said(1, "barred", "up reports: barred"), problem.read_text()) == ("barred", "barred")
    assert said(31, "barred", "9 bytes left") == "warning: 9 bytes left"
    assert said(31, "", "8 bytes left") == ""
    assert "well" in said(31)


def test_only_a_serving_home_takes_a_new_version_and_no_other_change(journal):
    home = journal.home
    (home.path / "mythos.toml").write_text('model = "tiny"')
    options = [{"model": "qwen3"}, {"engine": "builtin"}, {"model": "tiny"}, {"slots": 9}]

    with contextlib.ExitStack() as stack:
        for name in ("up.lock", "host/hub.lock"):
            assert not version.is_new_version(home, options[0])
            stack.callback(os.close, lock(home.path / name))
        assert [version.is_new_version(home, given) for given in options] == [True, True, False, False]

    with pytest.raises(InputError, match="--retention"):
        version.switch_version(home, {"model": "/no/such/model", "retention": 1}, Notes())


def test_the_self_test_does_not_bring_back_a_revoked_key(journal):
    with selftest.asking_key(journal) as own:
        pass
    assert selftest.is_valid(journal, own)

    selftest._revoke_key(journal, own)
    with selftest.asking_key(journal) as temporary:
        assert selftest.is_valid(journal, temporary)
    assert [selftest.is_valid(journal, key) for key in (own, temporary)] == [False, False]
