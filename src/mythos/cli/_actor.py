"""Decorators that create the `Party` that a command acts as, and pass it as the first argument.

@command.command()
@click.argument("grant")
@acting("owner")                                   # adds --home, --as, --log and --json
def revoke(actor: Party, grant: str) -> None:
    done = revocation.revoke(actor, grant, "no longer needed")
    emit({"index": done.index}, "revoked")
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any

from mythos.cli._options import as_option, home_option, json_option, log_option, stacked
from mythos.home.layout import Home
from mythos.home.party import Party


def acting(party: str = "owner") -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Add `--home`, `--as`, `--log` and `--json` to a command that takes a `Party` first."""

    def decorate(function: Callable[..., None]) -> Callable[..., None]:
        @functools.wraps(function)
        def wrapper(*, home: Home, party: str, log: str | None, **options: Any) -> None:
            with Party(home, party, log) as acting_party:
                function(acting_party, **options)

        add_options = stacked(home_option, as_option(party, any_role=True), log_option, json_option)
        return add_options(wrapper)

    return decorate


def reading(function: Callable[..., None]) -> Callable[..., None]:
    """Add `--home`, `--log` and `--json` to a command that takes a `Party` first and signs nothing."""

    @functools.wraps(function)
    def wrapper(*, home: Home, log: str | None, **options: Any) -> None:
        # A `Party` needs a name, but it opens that party's keys only when they are used.
        with Party(home, "owner", log) as reader:
            function(reader, **options)

    add_options = stacked(home_option, log_option, json_option)
    return add_options(wrapper)
