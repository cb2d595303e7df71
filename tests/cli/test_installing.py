"""The commands that prepare a machine: a pod's files and keys, systemd's units, and the trial of a recipe."""

from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from mythos.cli import pod


@pytest.mark.parametrize(
    ("kind", "is_guest", "is_weaker"),
    [("tdx", False, True), ("tdx", True, False), ("sev-snp-genoa", False, False)],
)
def test_only_copied_registers_are_called_weaker_and_only_a_guest_needs_evidence(
    mythos, stand_in, caplog, kind, is_guest, is_weaker
):
    measured = SimpleNamespace(registers={} if is_guest else None)
    expected = SimpleNamespace(kind=kind, pod=measured, registers={"mrtd": "aa"}, to_dict=dict)
    written = stand_in("operations.pod.write.write", expected)
    stand_in("operations.grants.read_recipe", does=lambda given: f"recipe {given.path}")

    done = mythos(f"pod write a --recipe b --out pod {'--disk a' * is_guest}")

    assert (written.values, written.recipe, written.out) == (Path("a"), "recipe b", Path("pod"))
    assert written.disk == (Path("a") if is_guest else None)
    assert ("WEAKER" in caplog.text + done.err, "--evidence" in done.out) == (is_weaker, is_guest)
    assert done.out.split()[:2] == ["mrtd", "aa"]


def test_the_host_sends_its_keys_to_the_named_pod(mythos, monkeypatch):
    send_keys = AsyncMock(return_value=3)
    monkeypatch.setattr(pod.manage, "send_keys", send_keys)

    done = mythos("pod keys tokyo unix:pod --json")

    party, url, hub = send_keys.call_args.args
    assert (party.name, url, hub, done.json) == ("host", "unix:pod", "tokyo", {"keys": 3})


@pytest.fixture
def steps(stand_in):
    """What `mythos units` does to the machine, in order."""
    steps = []
    written = [Path("unit")], [Path("shared")]
    stand_in("home.system_setup.require_root_and_systemd", does=lambda _: steps.append("check"))
    stand_in("cli.units.write_units", does=lambda given: steps.append(given.folder) or written)
    stand_in("home.system_setup.set_up", does=lambda _: steps.append("set up") or ["made the user"])
    return steps


def test_units_alone_need_no_root_and_name_the_folders_that_services_can_read(mythos, steps):
    done = mythos("units run --json")

    assert (steps, done.json, "shared" in done.err) == ([Path("run")], {"units": ["unit"]}, True)


def test_a_set_up_checks_before_it_writes_and_tells_each_step_once(mythos, steps):
    told = ["wrote unit", "made the user"]

    assert mythos("units run --set-up --json").json == {"units": ["unit"], "steps": told}
    assert steps == ["check", Path("run"), "set up"]
    assert mythos("units run --set-up").out.splitlines()[:-1] == told


def test_a_trial_shows_the_servers_output_and_then_its_findings(mythos, stand_in):
    stand_in("operations.grants.read_recipe", does=lambda given: f"recipe {given.path}")
    tried = stand_in("operations.cell.try_recipe", does=lambda given: given.echo(b"\xff\n") or ["one", "two"])

    done = mythos("cell try a --model b --save-cache cache")

    assert (tried.recipe, tried.model, tried.save_cache) == ("recipe a", Path("b"), Path("cache"))
    assert done.err.splitlines() == ["\ufffd", "one", "two"]
