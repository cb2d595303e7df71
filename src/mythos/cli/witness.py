"""`mythos witness`: cosign the checkpoints of append-only logs."""

from __future__ import annotations

import time
from pathlib import Path

import click

from mythos.cli._options import as_option, home_option
from mythos.cli._output import say
from mythos.errors import NoTrustError
from mythos.home.layout import Home


@click.group()
def command() -> None:
    """Run a witness, which cosigns a log's checkpoint only if it extends the previous one."""


@command.command()
@home_option
@as_option("witness")
@click.option("--name", help="Which of PARTY's keys cosigns. Default: the party's own.")
@click.option("--address", help="unix:PATH or http://HOST:PORT. Default: the home's own socket.")
@click.option(
    "--policy",
    type=click.Path(path_type=Path, dir_okay=False),
    help="The policy whose `log` lines list the logs to witness. Default: HOME/trust.policy.",
)
def serve(home: Home, party: str, name: str | None, address: str | None, policy: Path | None) -> None:
    r"""Answer add-checkpoint requests (C2SP tlog-witness) until SIGTERM.

    \b
    mythos witness serve
    mythos witness serve --as host --name host-witness --address http://127.0.0.1:7001
    """
    from mythos._base.files import read_private
    from mythos.evidence.clock import SteadyClock, span
    from mythos.evidence.note import SigningKey, VerifyKey
    from mythos.evidence.policy import Policy
    from mythos.evidence.witness import Witness
    from mythos.services import serve as run
    from mythos.services.witness import witness_app
    from mythos.units import Instant

    key_name = name or party
    path = policy or home.policy
    if not path.exists():
        raise NoTrustError(f"no policy at {path}", advice="Give the logs to witness: --policy FILE")
    logs: dict[str, list[VerifyKey]] = {}
    for log in Policy.parse(path.read_bytes()).logs:
        logs.setdefault(log.name, []).append(log)
    key = SigningKey.parse(read_private(home.key(party, key_name)).decode())
    listen_address = address or home.address(key_name)
    witness = Witness(home.party(party) / f"{key_name}.db", key, logs)
    last_signed = witness.latest
    say(f"witness {key.name} for {', '.join(logs)}: {listen_address}")
    if last_signed:
        age = time.time() - last_signed
        when = f"{span(age)} {'ago' if age >= 0 else 'from now'}"
        say(f"cosigned last at {Instant(last_signed * 1_000_000)}, {when}")
    run(witness_app(witness, SteadyClock(last_signed)), listen_address)
