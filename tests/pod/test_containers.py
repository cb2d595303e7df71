"""What a pod's containers do when the other, or the host, misbehaves."""

import signal
import socket
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.pod.pods import RECIPE
from tests.waiting import wait_until

from mythos.custody.recipe import recipe_digest
from mythos.engines.process import Channel
from mythos.errors import CustodyError, GrantError, NetworkError
from mythos.home.layout import Home
from mythos.operations.pod import saved_home
from mythos.operations.pod.custodian import _CheckedChannel


def test_a_cell_takes_no_other_recipe_than_the_measured_one():
    near, far = socket.socketpair()
    with near, far:
        cell = _CheckedChannel(recipe_digest(RECIPE), None, far)
        for recipe in (RECIPE, replace(RECIPE, command=("/opt/e/sh",))):
            Channel(near).send({"kind": "prepare", "recipe": recipe.to_dict()})
        assert cell.receive()["kind"] == "prepare"
        with pytest.raises(GrantError, match="another recipe"):
            cell.receive()

        Channel(near).send({"kind": "stop"})
        near.shutdown(socket.SHUT_WR)
        assert [cell.receive(), cell.receive()] == [{"kind": "stop"}, None]


@pytest.mark.parametrize(
    ("error", "patience"),
    [(NetworkError("cut off"), 0), (CustodyError("lost", code="state_rolled_back"), 1e9)],
)
def test_a_front_that_cannot_save_stops(error, patience, tmp_path, monkeypatch):
    def save(*_):
        raise error

    signals = []
    reported = []
    monkeypatch.setattr(saved_home, "_SAVE", 0.001)
    monkeypatch.setattr(saved_home, "_UNSAVED", patience)
    process = SimpleNamespace(getpid=int, kill=lambda _, sent: signals.append(sent))
    monkeypatch.setattr(saved_home, "os", process)
    saved = saved_home.SavedHome(Home(tmp_path / "home"), "host", None)
    saved.save_changes = save
    saved._blocks = SimpleNamespace(disk=SimpleNamespace(failure=None))

    with pytest.raises(type(error)), saved.saving(reported.append):
        wait_until(lambda: signals)
    assert (signals, reported) == ([signal.SIGTERM], [error.message])
