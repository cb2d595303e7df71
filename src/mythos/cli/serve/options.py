"""What the option groups of `mythos serve` share."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import click

FILE: Final = click.Path(path_type=Path, exists=True, dir_okay=False)
Decorator = Callable[[Callable[..., Any]], Callable[..., Any]]


def option_group(name: str, group: type[Any], *options: Decorator) -> Decorator:
    """Add options to a command, which receives their values as one dataclass in the argument `name`."""

    def decorate(function: Callable[..., Any]) -> Callable[..., Any]:
        @functools.wraps(function)
        def call(**arguments: Any) -> Any:
            values = {field.name: arguments.pop(field.name) for field in dataclasses.fields(group)}
            return function(**arguments, **{name: group(**values)})

        for option in reversed(options):
            option(call)
        return call

    return decorate
