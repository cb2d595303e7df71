"""Run the steps of `mythos up` as the commands an operator would type, and store their results.

`Life` keeps no logic of its own: a step runs commands, and what they printed is kept in HOME/life.json, so
that a second start goes on where the first one ended. Losing that file loses nothing: every command that acts
is safe to call again.
"""

from __future__ import annotations

import json
import shlex
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from rich.console import Console
from rich.markup import escape

from mythos._base.files import write_atomic
from mythos.home.layout import Home
from mythos.home.supervisor import PATIENCE, Supervisor, run

APPROVERS: Final = ("approver-a", "approver-b")
GRANT_DAYS: Final = 30


@dataclass(slots=True)
class Life:
    """A home's progress through the ten steps."""

    home: Home
    console: Console
    supervisor: Supervisor
    facts: dict[str, Any] = field(default_factory=dict[str, Any])

    @classmethod
    def of(cls, home: Home, console: Console, *, patience: float = PATIENCE) -> Life:
        """Load the results of earlier starts, if any."""
        path = home.path / "life.json"
        known: dict[str, Any] = {}
        if path.exists():
            try:
                known = dict(json.loads(path.read_bytes()))
            except (ValueError, TypeError):
                console.print(f"{path} cannot be read; every step is run again, and nothing is logged twice")
        return cls(home, console, Supervisor(home.path / "run", patience), known)

    def keep(self, name: str, document: dict[str, Any]) -> dict[str, Any]:
        """Store a step's result."""
        self.facts[name] = document
        write_atomic(self.home.path / "life.json", json.dumps(self.facts, indent=1).encode(), mode=0o600)
        return document

    def command(self, *argv: str, show_progress: bool = False) -> dict[str, Any]:
        """Print a command so that it can be pasted, run it, return its document."""
        full = [*argv, "--home", str(self.home.path)]
        self.show(full)
        return run(full, show_progress=show_progress)

    def once(self, name: str, *argv: str, show_progress: bool = False) -> dict[str, Any]:
        """Run a command unless its result is already stored."""
        if name in self.facts:
            return self.facts[name]
        return self.keep(name, self.command(*argv, show_progress=show_progress))

    def service(self, name: str, address: str, *argv: str) -> None:
        """Start a service and wait until it answers."""
        full = [*argv, "--home", str(self.home.path)]
        self.show([*full, "&"])
        self.supervisor.start(name, full, sockets=self.home.runtime)
        self.supervisor.await_ready(name, address, report=self.say)
        for line in self.supervisor.output(name):
            if line.startswith("restored: "):
                self.say(line)

    def say(self, text: str) -> None:
        """Print an indented note."""
        self.console.print(f"     {escape(text)}", highlight=False, soft_wrap=True)

    def show(self, argv: Sequence[str]) -> None:
        """Print a command line as an operator would type it."""
        text = " ".join(part if part == "&" else shlex.quote(part) for part in argv)
        self.console.print(f"     $ mythos {text}", style="dim", highlight=False, soft_wrap=True)

    @contextmanager
    def step(self, number: int, title: str) -> Generator[Callable[[str], None]]:
        """Show a step as it runs: its commands, its duration and a one-line result."""
        started = time.monotonic()
        self.console.print(f"[bold]{number:2}[/]  [bold]{title}[/]")
        fact: list[str] = []
        yield fact.append
        seconds = time.monotonic() - started
        summary = escape(fact[-1]) if fact else ""
        self.console.print(
            f"     [green]✓[/] {summary} [dim]{seconds:.1f} s[/]", highlight=False, soft_wrap=True
        )


def sealed_folder(home: Home, weights: str) -> Path:
    """Where the host keeps the ciphertext of these weights."""
    return home.party("host") / "sealed" / weights.removeprefix("sha256:")[:16]
