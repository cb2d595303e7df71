"""The context of a running command: its party and its output format.

@command.command()
@click.argument("grant")
@acting("owner")                                   # adds --home, --as, --log and --json
def revoke(session: Session, grant: str) -> None:
    done = grants.revoke(session.party, grant)
    session.emit({"index": done.index}, "revoked")
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import click

from mythos.cli._options import as_option, home_option, json_option, log_option
from mythos.cli._output import emit
from mythos.evidence.client import LogClient
from mythos.home.layout import Home
from mythos.home.party import Party


@dataclass(frozen=True, slots=True)
class Session:
    """Who a command acts as, and how it prints."""

    party: Party
    as_json: bool

    @property
    def home(self) -> Home:
        """The party's home."""
        return self.party.home

    def emit(self, document: Any, line: str = "") -> None:
        """Print the result: `document` as JSON, or the human-readable `line`."""
        emit(document, as_json=self.as_json, line=line)


def acting(party: str = "owner") -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Add `--home`, `--as`, `--log` and `--json` to a command that takes a `Session` first."""

    def decorate(function: Callable[..., None]) -> Callable[..., None]:
        @functools.wraps(function)
        def wrapper(*, home: Home, party: str, log: str | None, as_json: bool, **options: Any) -> None:
            with Party(home, party, log) as acting_party:
                function(Session(acting_party, as_json), **options)

        return home_option(as_option(party)(log_option(json_option(wrapper))))

    return decorate


def reading(function: Callable[..., None]) -> Callable[..., None]:
    """Add `--home`, `--log` and `--json` to a command that takes a `Session` first and signs nothing."""

    @functools.wraps(function)
    def wrapper(*, home: Home, log: str | None, as_json: bool, **options: Any) -> None:
        with Party(home, "owner", log) as reader:
            function(Session(reader, as_json), **options)

    return home_option(log_option(json_option(wrapper)))


def log_client(home: Home, log: str | None) -> LogClient:
    """Connect to the log service until the command ends."""
    client = LogClient(log or home.address("log"))
    if context := click.get_current_context(silent=True):
        context.call_on_close(client.close)
    return client
