"""Which replica a data directory writes, and what is mended in a hub whose clock was ahead."""

import contextlib
from unittest.mock import Mock, call

import pytest
from tests.estate import WHEN

from mythos.home import hub_clock
from mythos.home.layout import Home
from mythos.home.replicas import COPY_OF, writable_replica


def test_replicas_whose_folders_have_one_name_stay_apart_in_a_copy(tmp_path):
    home = Home(tmp_path / "home")
    home.party("host")
    folders = [tmp_path / disk / "replica" for disk in ("log", "hub")]
    for folder in folders:
        (folder / "tile").mkdir(parents=True)
        (folder / "tile" / "0").write_text(folder.parent.name)
    assert writable_replica(home, folders[0]) == folders[0]

    (home.path / COPY_OF).write_text("/original\n")
    own = [writable_replica(home, folder) for folder in folders]

    assert [(folder / "tile" / "0").read_text() for folder in own] == ["log", "hub"]
    assert all(folder.is_relative_to(home.path) for folder in own)
    assert writable_replica(home, tmp_path / "hub" / ".." / "log" / "replica") == own[0]


@pytest.mark.parametrize("has_replica", [True, False])
def test_future_usage_leaves_the_replica_before_it_is_redated(tmp_path, monkeypatch, has_replica):
    seconds = int(WHEN.datetime.timestamp())
    hour = seconds // 3600
    hub = Mock(**{"forget_proofs.return_value": 5})
    steps = Mock(**{"redate.return_value": 3})
    opened = Mock(return_value=contextlib.nullcontext(hub))
    monkeypatch.setattr(hub_clock, "open_store", opened)
    monkeypatch.setattr(hub_clock, "replica_of", lambda *_: tmp_path if has_replica else None)
    monkeypatch.setattr(hub_clock, "Replica", lambda *_: contextlib.nullcontext(steps))
    monkeypatch.setattr(hub_clock.usage, "redate_future_usage", steps.redate)

    assert hub_clock.mend_hub(tmp_path, WHEN) == (3, 5)

    redating = call.redate(hub, hour)
    with_replica = [call.restore_missing(), call.forget_usage(hour - 1), redating, call.copy()]
    assert steps.mock_calls == (with_replica if has_replica else [redating])
    opened.assert_called_once_with(tmp_path, exclusive=True)
    hub.forget_proofs.assert_called_once_with(seconds)
