"""Progress bars on standard error: for bytes processed, for loading a model, and for training steps."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from datetime import timedelta
from typing import TYPE_CHECKING, Self

import click

from mythos.cli._output import plain
from mythos.units import Bytes

if TYPE_CHECKING:
    from mythos.engines.frames import LoadProgress
    from mythos.train import Row

LINE_EVERY = 20.0
"""Seconds over which speed is measured, and between progress lines when stderr is not a terminal."""


class progress:  # noqa: N801 (reads as a verb)
    """A context manager that counts bytes: in a bar on a terminal, or else in an occasional line."""

    def __init__(self, title: str) -> None:
        from rich.console import Console
        from rich.progress import BarColumn, DownloadColumn, Progress, TextColumn, TransferSpeedColumn

        console = Console(stderr=True)
        columns = (TextColumn(title), BarColumn(), DownloadColumn(), TransferSpeedColumn())
        self._bar = Progress(*columns, console=console, transient=True, disable=not console.is_interactive)
        self._lines = _ProgressLines(title)

    def __enter__(self) -> Callable[[int, int], None]:
        if self._bar.disable:
            return self._lines.show

        self._bar.start()
        task = self._bar.add_task("", total=None)

        def show_progress(done: int, total: int) -> None:
            self._bar.update(task, completed=done, total=total)

        return show_progress

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if not self._bar.disable:
            self._bar.stop()
        elif kind is None:
            self._lines.finish()


class _ProgressLines:
    """Writes the progress of a step to a log file. A step that takes only seconds writes nothing."""

    def __init__(self, title: str) -> None:
        self._title = plain(title)
        self._began = time.monotonic()
        self._due = self._began + LINE_EVERY / 4
        self._has_written = False

    def show(self, done: int, total: int) -> None:
        now = time.monotonic()
        if now < self._due:
            return
        self._due = now + LINE_EVERY
        self._has_written = True

        speed = done / max(now - self._began, 1e-3)
        line = f"{self._title}: {Bytes(done).human}"
        if 0 < done <= total:
            left = timedelta(seconds=round((total - done) / speed))
            line += f" of {Bytes(total).human} ({100 * done // total} %), {left} left"
        click.echo(f"{line} at {Bytes(round(speed)).human}/s", err=True)

    def finish(self) -> None:
        if self._has_written:
            took = timedelta(seconds=round(time.monotonic() - self._began))
            click.echo(f"{self._title}: done after {took}", err=True)


class LoadingBar:
    """Shows an engine's loading progress: as a bar on a terminal, or else as an occasional line."""

    def __init__(self, indent: str = "") -> None:
        self._indent = indent
        self._due = time.monotonic() + LINE_EVERY / 4
        self._drawn = False

    def show(self, loading: LoadProgress) -> None:
        """Redraw the bar."""
        line = self._indent + plain(loading.bar())
        if sys.stderr.isatty():
            self._drawn = True
            click.echo(f"\r{line}\x1b[K", err=True, nl=False)
        elif time.monotonic() >= self._due:
            self._due = time.monotonic() + LINE_EVERY
            click.echo(line, err=True)

    def clear(self) -> None:
        """Erase the bar, to make room for other output."""
        if self._drawn:
            self._drawn = False
            click.echo("\r\x1b[K", err=True, nl=False)


class ProgressLine:
    """A progress bar on a terminal, or an occasional line when stderr is redirected.

    `scores_only` is for an engine that reports its own progress.
    """

    def __init__(self, steps: int, *, scores_only: bool = False) -> None:
        from rich.console import Console
        from rich.progress import BarColumn, Progress, TextColumn, TimeRemainingColumn

        self._scores_only = scores_only
        self._bar = Progress(
            TextColumn("{task.description}"),
            BarColumn(),
            TextColumn("{task.fields[fact]}"),
            TimeRemainingColumn(),
            console=Console(stderr=True),
            transient=True,
            disable=scores_only or not sys.stderr.isatty(),
        )
        self._task = self._bar.add_task("training", total=steps or None, fact="")
        self._peak = 0.0
        self._losses: list[float] = []
        self._before: Row | None = None

    def __enter__(self) -> Self:
        self._bar.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._bar.stop()

    def show(self, row: Row) -> None:
        """Update the display after a step."""
        if not self._scores_only:
            self._show_speed(row)
        if row.bits:
            scores = ", ".join(f"{language} {value:.3f}" for language, value in row.bits.items())
            self.say(f"step {row.step}: bits per byte {scores}")

    def _show_speed(self, row: Row) -> None:
        from mythos.train.evaluate import matmul_rate
        from mythos.train.plot import sparkline

        self._peak = self._peak or matmul_rate()
        self._losses.append(row.loss)
        if self._before is None:  # the first step loads and compiles, so its speed would mislead
            self._before = row
            return
        seconds = max(row.seconds - self._before.seconds, 1e-3)
        speed = (row.tokens - self._before.tokens) / seconds
        rate = (row.flop - self._before.flop) / seconds
        work = f"{rate / 1e9:,.0f} GFLOP/s ({rate / self._peak:.0%} of a matrix product)"
        fact = f"loss {row.loss:.3f}  {speed:,.0f} tokens/s  {work}"
        self._bar.update(self._task, completed=row.step, fact=f"{sparkline(self._losses, 24)}  {fact}")
        if seconds >= LINE_EVERY:
            self._before = row
            if self._bar.disable:
                self.say(f"step {row.step}: {fact}")

    def say(self, text: str) -> None:
        """Print a message above the progress bar."""
        self._bar.console.print(text, highlight=False)
