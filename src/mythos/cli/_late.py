"""Subcommands that are imported on first use, so that the other commands of their group load less code."""

from __future__ import annotations

import importlib
from collections.abc import Mapping
from typing import Any

import click


class LateGroup(click.Group):
    """A group with lazy subcommands. `late` maps each name to a module that defines `command`."""

    def __init__(self, *args: Any, late: Mapping[str, str], **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._late = late

    def list_commands(self, ctx: click.Context) -> list[str]:
        """List all subcommand names, including the lazy ones."""
        return sorted({*super().list_commands(ctx), *self._late})

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Return a subcommand, importing it on first use."""
        if cmd_name in self._late and cmd_name not in self.commands:
            module = importlib.import_module(self._late[cmd_name])
            command: click.Command = module.command
            prepare(command)
            self.add_command(command, cmd_name)

        return super().get_command(ctx, cmd_name)


def prepare(command: click.Command) -> None:
    """Give a command that was just imported, and its subcommands, what all commands have in common."""
    from mythos.cli._options import refuse_addresses  # `mythos --help` does without it

    keep_examples(command)
    refuse_addresses(command)


def keep_examples(command: click.Command) -> None:
    r"""Keep the line breaks of examples in raw docstrings: click looks for a backspace, not for `\b`."""
    command.help = (command.help or "").replace("\\b\n", "\b\n")
    if isinstance(command, click.Group):
        for child in command.commands.values():
            keep_examples(child)
