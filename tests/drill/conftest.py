"""A data directory and a clock for drills whose services are simulated."""

from types import SimpleNamespace

import pytest

from mythos._base.files import private_folder
from mythos.drills import deployment, directive_deployment, directives, report, witness_down
from mythos.home.layout import Home


@pytest.fixture
def home(tmp_path, monkeypatch):
    """A data directory whose sockets, on which nobody listens, are named inside the test's folder."""
    monkeypatch.setattr(Home, "runtime", private_folder(tmp_path / "run"))
    return Home(private_folder(tmp_path / "home"))


@pytest.fixture
def clock(monkeypatch):
    """The drills' clock, which moves only while they sleep."""
    clock = SimpleNamespace(now=1_800_000_000.0)
    clock.time = clock.monotonic = lambda: clock.now
    clock.sleep = lambda seconds: setattr(clock, "now", clock.now + seconds)

    for module in (deployment, directive_deployment, directives, report, witness_down):
        monkeypatch.setattr(module, "time", clock)
    return clock
