"""`mythos doctor`: check this machine and the home, and fix what is safe to fix."""

from __future__ import annotations

import sys
from dataclasses import asdict

import click
from click.core import ParameterSource

from mythos.cli._options import home_option, json_option
from mythos.cli._output import emit, say, wants_json
from mythos.engines.machine import Finding
from mythos.errors import MythosError
from mythos.home.doctor import examine, make_private
from mythos.home.layout import Home
from mythos.home.paths import DEFAULT_PORT
from mythos.home.peers import find_peers
from mythos.operations.status import is_home, status


@click.command()
@home_option
@click.option(
    "--port", default=DEFAULT_PORT, help="The hub's port, if it differs from the one in mythos.toml."
)
@click.option(
    "--fix", is_flag=True, help="Make the data directory's folders and keys accessible only to you."
)
@json_option
def command(home: Home, port: int, fix: bool) -> None:
    r"""Check this machine, and the data directory if it exists: its files, services, peers and expiries.

    Exits with status 1 if a requirement is not met.

    \b
    mythos doctor
    mythos doctor --home /srv/mythos --port 8642 --json
    mythos doctor --home /srv/mythos --fix
    """
    if fix:
        say(f"made private: {make_private(home.path)} folders and keys")
    given = click.get_current_context().get_parameter_source("port") != ParameterSource.DEFAULT
    findings = examine(home, port if given else None, probe=True)
    findings += _deployment(home)

    lacking = [finding for finding in findings if finding.verdict == "lacking"]
    if wants_json():
        emit({"ready": not lacking, "findings": [asdict(finding) for finding in findings]})
    else:
        for finding in findings:
            advice = f"  {finding.advice}" if finding.advice else ""
            emit(None, f"{finding.verdict:8} {finding.name:11} {finding.found}{advice}")
    sys.exit(1 if lacking else 0)


def _deployment(home: Home) -> list[Finding]:
    """Turn the warnings of `mythos status` into findings."""
    if not is_home(home):
        return []

    try:
        warnings = status(home, find_peers(home).party("host")).warnings
    except (MythosError, OSError) as error:
        warnings = [f"it could not be examined: {error}"]

    findings = [Finding("deployment", "weaker", warning) for warning in warnings]
    return findings or [
        Finding("deployment", "ok", "its services, peers, grants and certificates need nothing")
    ]
