"""`mythos status` names the cause of the engine's last crash, also while the hub is stopped."""

import json

import pytest
from click.testing import CliRunner

from mythos.cli.status import command
from mythos.home.hubs import record_start
from mythos.hub.backends.crashes import CRASH
from mythos.hub.storage.store import open_store
from mythos.units import Instant


@pytest.mark.parametrize(("days_ago", "shown"), [(0, True), (8, False)])
def test_a_crash_is_shown_for_a_week(days_ago, shown, tmp_path):
    (tmp_path / "life.json").write_text("{}")
    folder = tmp_path / "host"
    folder.mkdir()
    record_start(folder, url="http://127.0.0.1:8642")
    crash = {"at": str(Instant.now().plus(-days_ago * 86_400)), "code": "killed", "cause": "SIGKILL"}
    with open_store(folder, exclusive=False) as store:
        store.set_fact(CRASH, json.dumps(crash).encode())

    result = CliRunner().invoke(command, ["--home", str(tmp_path)], catch_exceptions=False)
    assert (f"last crash  {crash['at']}, killed: SIGKILL" in result.output) == shown
