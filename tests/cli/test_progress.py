"""A long step shows its progress in a log file too."""

from types import SimpleNamespace

from mythos.cli import _progress


def test_a_log_file_gets_a_line_now_and_then(monkeypatch, capsys):
    clock = SimpleNamespace(now=100.0)
    monkeypatch.setattr(_progress, "time", SimpleNamespace(monotonic=lambda: clock.now))
    with _progress.progress("sealing") as report:
        for second in range(1, 41):
            clock.now = 100 + second
            report(second * 10**9, 40 * 10**9)

    assert capsys.readouterr().err.splitlines() == [
        "sealing: 5.0 GB of 40.0 GB (12 %), 0:00:35 left at 1.0 GB/s",
        "sealing: 25.0 GB of 40.0 GB (62 %), 0:00:15 left at 1.0 GB/s",
        "sealing: done after 0:00:40",
    ]


def test_a_short_step_writes_nothing(monkeypatch, capsys):
    monkeypatch.setattr(_progress, "time", SimpleNamespace(monotonic=lambda: 0.0))
    with _progress.progress("sealing") as report:
        report(1, 1)
    assert capsys.readouterr().err == ""
