"""Command-line options that many commands share."""

from __future__ import annotations

import functools
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, TypeVar, cast

import click
from click.core import ParameterSource

from mythos.cli._output import note_json
from mythos.errors import InputError
from mythos.home.layout import DEFAULT_HOME, Home, open_home

_F = TypeVar("_F", bound=Callable[..., Any])

END_USES = ("civil", "security", "life-sciences", "defence", "moderation")
"""What a grant can declare; `mythos.watch.drift.topics` has what each covers."""

_ADDRESS = re.compile(r"[\w.+@:-]{2,}:/|[\w.-]+@[\w.-]+:")
"""The start of a URL, or of a place on another machine as scp and rsync write it."""

FILE = click.Path(exists=True, dir_okay=False, path_type=Path)
FOLDER = click.Path(exists=True, file_okay=False, path_type=Path)


releases_option = click.option(
    "--release",
    "releases",
    multiple=True,
    metavar="KEYNAME=ADDRESS",
    help="The address of an approver's release service. Default: the one in mythos.toml or in the trust "
    "root. Repeatable.",
)


def stacked(*options: Callable[[Any], Any]) -> Callable[[_F], _F]:
    """Join options into one decorator; the help lists them in this order."""

    def decorate(function: _F) -> _F:
        for option in reversed(options):
            function = option(function)
        return function

    return decorate


def named(items: Sequence[str]) -> dict[str, str]:
    """Parse `NAME=TEXT` options into a dictionary."""
    texts_by_name: dict[str, str] = {}
    for item in items:
        if "=" not in item:
            raise InputError("the option value has no '='", expected="NAME=TEXT", found=item[:80])

        name, _, text = item.partition("=")
        texts_by_name[name] = text

    return texts_by_name


def _to_home(_context: click.Context, _parameter: click.Parameter, path: Path) -> Home:
    """Open the home that `--home` names, and use its certificates for this process's connections."""
    home = open_home(path)
    home.use_tls()
    return home


def home_option(function: _F) -> _F:
    """Add `--home DIR`; the function receives `home: Home`."""
    return click.option(
        "--home",
        type=click.Path(path_type=Path, file_okay=False),
        default=DEFAULT_HOME,
        show_default=True,
        callback=_to_home,
        help="The data directory (home), which holds the keys, the log and the trust policy.",
    )(function)


def as_option(default: str, *, any_role: bool = False) -> Callable[[_F], _F]:
    """Add `--as PARTY`; the function receives `party: str`, and must also take `home`.

    Unless the option is typed, a data directory that lacks the keys of `default` acts as the party that it
    holds in that role, so an organisation need not name itself in every command. The owner has no such
    substitute, except in a command that is for `any_role`.
    """
    is_fixed = default == "owner" and not any_role

    def decorate(function: _F) -> _F:
        @functools.wraps(function)
        def call(*arguments: Any, party: str, **options: Any) -> Any:
            from mythos.home.peers import find_peers  # it would slow down `mythos --help`

            source = click.get_current_context().get_parameter_source("party")
            if source is ParameterSource.DEFAULT and not is_fixed:
                party = find_peers(options["home"]).party(default)
            return function(*arguments, party=party, **options)

        substitute = "" if is_fixed else ", or else the party that this data directory holds"
        help_ = f"The party whose keys to use. Default: {default}{substitute}."
        add_option = click.option("--as", "party", default=default, metavar="PARTY", help=help_)
        return cast("_F", add_option(call))

    return decorate


def log_option(function: _F) -> _F:
    """Add `--log ADDRESS`; the function receives `log: str | None` (None: the log that the home knows)."""
    return click.option(
        "--log",
        "log",
        default=None,
        metavar="ADDRESS",
        help="The log service, unix:PATH or http[s]://HOST:PORT. Default: the one in mythos.toml or in the "
        "trust root, or else the data directory's own.",
    )(function)


def address_option(function: _F) -> _F:
    """Add a service's `--address`; the function receives `address: str | None`."""
    return click.option(
        "--address",
        help="The address to listen on, unix:PATH or http[s]://HOST:PORT. Default: the port that the trust "
        "root lists for this service, or else a socket in the data directory.",
    )(function)


def mirror_option(function: _F) -> _F:
    """Add `--mirror ADDRESS`; the function receives `mirrors: Sequence[str]`."""
    return click.option(
        "--mirror",
        "mirrors",
        multiple=True,
        metavar="ADDRESS",
        help="A folder or URL with a copy of the log's static files, used while the log is down. Repeatable.",
    )(function)


def json_option(function: _F) -> _F:
    """Add `--json`, which `emit` obeys."""
    help_ = "Print one JSON document on standard output."
    return click.option("--json", is_flag=True, expose_value=False, callback=note_json, help=help_)(function)


def replica_option(function: _F) -> _F:
    """Add `--replica FOLDER`; the function receives `replica: Path | None`."""
    help_ = (
        "A folder outside the data directory that keeps what a restored backup would lack: newer log "
        "entries and revoked keys."
    )
    folder = click.Path(path_type=Path, file_okay=False)
    return click.option("--replica", type=folder, metavar="FOLDER", help=help_)(function)


def hub_option(function: _F) -> _F:
    """Add `--hub NAME`; the function receives `hub: str | None`, for `hub_folder`."""
    help_ = "The hub to use, if the data directory has several. Each has its own database and keys."
    return click.option("--hub", metavar="NAME", help=help_)(function)


class _LocalPath(click.Path):
    """A path that refuses an address, which would otherwise name a local folder such as `s3:`."""

    def __init__(self, original: click.Path) -> None:
        vars(self).update(vars(original))

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if isinstance(value, str) and _ADDRESS.match(value):
            self.fail(
                "this is an address, and the command needs a path on this machine. Use a local path, and "
                "carry the files with the store's own tool, such as `aws s3 sync` or `rsync`. If you do "
                "mean a local path, begin it with ./",
                param,
                ctx,
            )
        return super().convert(value, param, ctx)


def refuse_addresses(command: click.Command) -> None:
    """Make every path of a command and its subcommands refuse an address."""
    for parameter in command.params:
        if type(parameter.type) is click.Path:
            parameter.type = _LocalPath(parameter.type)

    if isinstance(command, click.Group):
        for child in command.commands.values():
            refuse_addresses(child)
