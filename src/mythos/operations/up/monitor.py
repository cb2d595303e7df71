"""Watch a serving home's processes, witnesses and grant."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from mythos.errors import GrantError, MythosError, ProcessError
from mythos.evidence.client import LogClient
from mythos.home.supervisor import refusal
from mythos.operations.up.grant import needs_new_grant, refuse_revoked
from mythos.operations.up.journal import Life
from mythos.operations.up.parties import witness_problems

_CHECK_SECONDS: Final = 30.0  # seconds between two looks at the witnesses and the grant


@dataclass(slots=True)
class Monitor:
    """Monitors a serving home's processes, witnesses and grant."""

    life: Life
    weights: str
    renew: Callable[[], None]
    hub: str
    refusal: str = ""
    problems: str = ""
    checked_at: float = 0.0

    def look(self) -> None:
        """Restart dead services, report problems, and replace a grant in its last hour."""
        self.life.supervisor.watch(self.life.say)
        if time.monotonic() - self.checked_at > _CHECK_SECONDS:
            self.checked_at = time.monotonic()
            self._witnesses()
            self._hub()
            if needs_new_grant(self.life.facts[f"grant {self.weights}"]):
                try:
                    self.renew()
                except ProcessError as error:
                    self.life.say(f"no new grant yet: {error}")

    def _hub(self) -> None:
        """Report a change in the hub's readiness, with advice."""
        previous, self.refusal = self.refusal, refusal(self.hub)
        if previous == self.refusal:
            return
        if not self.refusal:
            self.life.say("the hub is serving again")
            return
        self.life.say(f"the hub is refusing all requests: {self.refusal}")
        try:
            refuse_revoked(self.life, self.life.facts[f"grant {self.weights}"]["grant"])
        except GrantError as error:
            self.life.say(f"{error.advice}")
        except ProcessError as error:
            self.life.say(f"could not check the grant: {error}")

    def _witnesses(self) -> None:
        """Report a new witness problem: entries are not trusted until they are cosigned."""
        with contextlib.suppress(MythosError), LogClient(self.life.home.address("log"), timeout=5) as client:
            problems = witness_problems(client)
            if problems and problems != self.problems:
                self.life.say(f"the log is currently not witnessed: {problems}")
            self.problems = problems
