"""How far a machine's clock may be from the last time that was signed in its data directory."""

from types import SimpleNamespace

import pytest
from tests.estate import POLICY_TEXT, WHEN, MemoryLog

from mythos.errors import ClockError
from mythos.home import clock
from mythos.home.layout import Home
from mythos.units import Instant


def test_a_minute_behind_is_waited_for_and_a_day_of_rest_is_mentioned(tmp_path, monkeypatch):
    home = Home(tmp_path / "home")
    (home.log / "witnessed").write_text(MemoryLog().checkpoint(), encoding="utf-8")
    home.policy.write_text(POLICY_TEXT)
    waits = []
    monkeypatch.setattr(clock, "time", SimpleNamespace(sleep=waits.append))

    def notice_after(seconds):
        monkeypatch.setattr(Instant, "now", lambda: WHEN.plus(seconds))
        return clock.check_clock(home)

    assert [bool(notice_after(seconds)) for seconds in (-60, 86_400, 86_401)] == [False, False, True]
    assert waits == [60, 0, 0]
    with pytest.raises(ClockError):
        notice_after(-61)
