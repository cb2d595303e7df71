"""`mythos connect`: use a hub through a local proxy that verifies every answer."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from pathlib import Path

import click

from mythos.cli._options import FILE, home_option
from mythos.cli._output import say
from mythos.client import VerifiedAnswer
from mythos.client.connection import PATIENCE, Requirements
from mythos.client.receipts import WEAKER, unfinished
from mythos.errors import InputError
from mythos.evidence.addresses import Addresses, Service
from mythos.evidence.policy import Policy
from mythos.home import names
from mythos.home.layout import Home
from mythos.home.party import Party, policy_of
from mythos.home.paths import DEFAULT_PORT
from mythos.home.peers import find_peers
from mythos.operations.connect import connect, open_connection
from mythos.units import Digest


def _countries(_context: click.Context, _option: click.Parameter, codes: Sequence[str]) -> tuple[str, ...]:
    if not all(len(code) == 2 and code.isascii() and code.isalpha() for code in codes):
        raise click.BadParameter("a country is two letters, such as JP")
    return tuple(code.upper() for code in codes)


def _weights(home: Home, text: str) -> str:
    """Read `DIGEST` or `NAME=DIGEST`."""
    name, separator, digest = text.rpartition("=")
    if separator and not name.strip():
        raise InputError("--weights lacks the model's name", expected="NAME=DIGEST", found=text[:100])
    return f"{name.strip()}{separator}{_digest(home, digest.strip())}"


def _digest(home: Home, text: str) -> Digest:
    """Read a whole digest, or look up a model's name in the log of a data directory that is a party."""
    try:
        return Digest.parse(text)
    except InputError as error:
        if home.policy.exists() and not re.fullmatch(r"(sha256:)?[0-9a-f]*\W*", text.strip().lower()):
            return names.weights(Party(home, "owner"), text)
        message = "--weights needs the whole digest, since an attacker could match a prefix of it"
        advice = "Ask the model's owner, not the hub. The owner sees it in: mythos grant list --json"
        raise InputError(message, expected=error.expected, found=error.found, advice=advice) from error


@click.command()
@click.argument("url")
@click.option(
    "--policy",
    type=FILE,
    help="A trust policy that did not come from the hub. Default: the one in the data directory.",
)
@click.option(
    "--weights",
    multiple=True,
    metavar="[NAME=]DIGEST",
    help="The digest of weights that are allowed to answer; with NAME, only for the model of that name. A "
    "party that reads the log can give the model's name in place of the digest. Default: for each model, the "
    "weights that the hub first reports. Repeatable.",
)
@click.option(
    "--country",
    "countries",
    multiple=True,
    metavar="CC",
    callback=_countries,
    help="A country in which the hub is allowed to be. Default: the one that the hub first reports. "
    "Repeatable.",
)
@click.option(
    "--attest",
    "log",
    metavar="LOG",
    help="Before the first prompt, require remote attestation of the hub's TLS key, under a grant in "
    "this log.",
)
@click.option(
    "--proofs",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("proofs"),
    show_default=True,
    help="The folder for requests, answers and receipts.",
)
@click.option(
    "--host",
    default="127.0.0.1",
    show_default=True,
    help="The address to listen on, for clients in containers. The proxy speaks plain HTTP.",
)
@click.option(
    "--port",
    type=click.IntRange(0, 65535),
    default=DEFAULT_PORT + 1,
    show_default=True,
    help="The port to listen on.",
)
@click.option(
    "--timeout",
    type=click.FloatRange(min=1),
    default=PATIENCE,
    show_default=True,
    help="Seconds to wait for an answer's receipt. After that the proxy pauses, for at most as long again.",
)
@home_option
def command(
    url: str,
    policy: Path | None,
    weights: Sequence[str],
    countries: tuple[str, ...],
    log: str | None,
    proofs: Path,
    host: str,
    port: int,
    timeout: float,
    home: Home,
) -> None:
    r"""Run a local proxy to the hub at URL that checks every answer against its receipt in the witnessed log.

    Point any client at the address that the proxy prints, with the same API key. The proxy sends no prompt to
    a hub that reports other weights or another country. It pauses when a receipt is overdue, and stops
    relaying permanently if an answer fails verification. It exits with status 1 after such a failure, or if a
    receipt never arrived.

    If the trust policy lists the hub's host, its certificate is trusted, and URL can be the name of its key.

    \b
    mythos connect https://hub.example --policy trust.policy --country JP
    """
    digests = tuple(_weights(home, text) for text in weights)
    trusted = Policy.parse(policy.read_bytes()) if policy else policy_of(home)
    demands = Requirements(
        policy=trusted,
        weights=digests,
        countries=countries,
        patience=timeout,
        policy_file=policy or home.policy,
    )

    def read_services() -> Sequence[Service]:
        listed = Addresses.parse(policy.read_text(errors="replace")) if policy else find_peers(home)
        return listed.services

    def ready(address: str) -> None:
        say(f"relaying to {connection.address}; clients use {address}/v1 (Anthropic's: {address})")
        if log is None:
            say("Without --attest, nothing shows that the hub's administrator cannot read your prompts.")

    with open_connection(url, demands, log, read_services) as connection:
        asyncio.run(connect(connection, demands, proofs, port, ready, _print, host=host))


def _print(proven: VerifiedAnswer) -> None:
    weights = f"{str(proven.weights)[:19]}…" + ("" if proven.sealed else ", NOT SEALED")
    line = f"verified: {proven.id}, {proven.model!r} ({weights}), {proven.country or 'country NOT STATED'}"
    if ending := unfinished(proven):
        line += f"; {ending}"
    click.echo(line if proven.exact else f"{line}; {WEAKER}")
