"""How a training run logs its statements through an outage, and what it knows of its base."""

import sys
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest
from tests.estate import WEIGHTS

from mythos.errors import LogError, NetworkError
from mythos.operations.run_log import RunLog, known_graph


def test_an_unreachable_log_is_noticed_before_training():
    party = MagicMock()
    party.client().__enter__().checkpoint.side_effect = NetworkError("away")

    with pytest.raises(NetworkError):
        RunLog(party)


def test_snapshots_that_missed_the_log_are_logged_once_and_in_order(monkeypatch):
    without_torch = SimpleNamespace(snapshot_compute_statement=lambda saved: saved)
    monkeypatch.setitem(sys.modules, "mythos.train.run", without_torch)
    outages = [NetworkError("away"), LogError("full")]
    logged = []

    def act(name, _statement):
        if outages:
            raise outages.pop()
        logged.append(name)
        return SimpleNamespace(index=len(logged))

    log = RunLog(MagicMock(act=act))
    for digest in "ab":
        log.snapshot(SimpleNamespace(digest=digest))

    assert log.finish(WEIGHTS, [SimpleNamespace(act="compute")]) == [3]
    assert logged == ["snapshot:a", "snapshot:b", f"compute:{WEIGHTS}"]


@pytest.mark.parametrize(("model", "known"), [("smollm2", [WEIGHTS]), ("own", []), (None, [])])
def test_only_the_shipped_base_has_a_figure_without_the_log(model, known):
    assert list(known_graph(None, WEIGHTS, model, logged=False).figures) == known
