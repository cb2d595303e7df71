"""A training run in a log file gets a line now and then, with the speed since the line before."""

import sys
from types import SimpleNamespace

import pytest

from mythos.cli._progress import ProgressLine


@pytest.mark.parametrize("scores_only", [False, True])
def test_the_speed_leaves_out_the_first_step_and_scores_are_always_shown(monkeypatch, scores_only):
    monkeypatch.setitem(sys.modules, "mythos.train.evaluate", SimpleNamespace(matmul_rate=lambda: 100e9))
    monkeypatch.setitem(sys.modules, "mythos.train.plot", SimpleNamespace(sparkline=lambda *_: ""))
    monkeypatch.setattr(sys.stderr, "isatty", bool)
    lines = []
    progress = ProgressLine(4, scores_only=scores_only)
    progress.say = lines.append

    for step, (seconds, tokens) in enumerate([(100, 10), (119, 20), (120, 210), (160, 1010)], 1):
        bits = {"ja": 1.25} if step == 2 else {}
        row = SimpleNamespace(step=step, loss=2, tokens=tokens, flop=tokens * 2e9, seconds=seconds, bits=bits)
        progress.show(row)

    speeds = [
        "step 3: loss 2.000  10 tokens/s  20 GFLOP/s (20% of a matrix product)",
        "step 4: loss 2.000  20 tokens/s  40 GFLOP/s (40% of a matrix product)",
    ]
    assert lines == ["step 2: bits per byte ja 1.250", *([] if scores_only else speeds)]
