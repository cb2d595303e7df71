"""What `mythos up` prints on a terminal, and into a pipe."""

import re
import sys
from contextlib import contextmanager

import pytest

from mythos.cli import up
from mythos.errors import InputError
from mythos.operations.up.journal import Journal


@contextmanager
def running(home, _given, progress, **_options):
    life = Journal.of(home, progress)
    with life.step(3, "Compute") as fact:
        progress.command(["compute", "declare"])
        progress.detail("an example")
        life.say("warning: no replica")
        fact("1.61 × 10²¹ operations")
    raise InputError("enough")
    yield


@pytest.mark.parametrize(
    ("is_terminal", "options", "is_short"),
    [(True, [], True), (True, ["--verbose"], False), (False, [], False)],
)
def test_a_terminal_gets_ticks_and_warnings(is_terminal, options, is_short, capsys, monkeypatch, tmp_path):
    monkeypatch.setattr(up, "running", running)
    monkeypatch.setattr(up.signal, "signal", lambda *_: None)
    monkeypatch.setattr(sys.stderr, "isatty", lambda: is_terminal)
    with pytest.raises(InputError, match="enough"):
        up.command.main(["--home", str(tmp_path), "--once", "Hi", *options], standalone_mode=False)
    lines = [
        line.rpartition("\r")[2] for line in re.sub(r"\x1b\[\d*[mK]", "", capsys.readouterr().err).split("\n")
    ]
    assert "     warning: no replica" in lines
    if is_short:
        assert lines[1:] == ["✓  3 Compute            1.61 × 10²¹ operations", ""]
    else:
        assert lines[:3] == [" 3  Compute", "     $ mythos compute declare", "     an example"]
        assert lines[4].startswith("     ✓ 1.61 × 10²¹ operations")
