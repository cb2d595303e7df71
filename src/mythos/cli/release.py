"""`mythos release`: an approver's service, which hands its share to engines that a grant covers."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click

from mythos.cli._options import as_option, home_option, json_option, log_option, mirror_option
from mythos.cli._output import emit, say
from mythos.errors import MythosError
from mythos.home.layout import Home, hardware_folder

if TYPE_CHECKING:
    from mythos.custody import Approver


@click.group()
def command() -> None:
    """Store an approver's key shares and release them to granted hubs."""


@command.command()
@home_option
@as_option("approver-a")
@log_option
@mirror_option
@click.option("--address", help="unix:PATH or http://HOST:PORT. Default: the home's own socket.")
def serve(home: Home, party: str, log: str | None, mirrors: Sequence[str], address: str | None) -> None:
    r"""Answer deposits, releases and renewals until SIGTERM.

    \b
    mythos release serve --as approver-a
    mythos release serve --as approver-b --address http://127.0.0.1:7002 --log http://log.example:7000
    """
    from mythos.services import serve as run
    from mythos.services.release import release_app

    approver = _approver(home, party, log, mirrors)
    where = address or home.address(f"release-{party}")
    say(f"release service of {approver.key.id}: {where}")
    with contextlib.suppress(MythosError):  # a log that is long and new to it is read before anybody waits
        approver.follower.update()
    run(release_app(approver), where)


@command.command()
@click.argument("file", type=click.Path(path_type=Path, exists=True, dir_okay=False))
@home_option
@as_option("approver-a")
@log_option
@json_option
def deposit(file: Path, home: Home, party: str, log: str | None, as_json: bool) -> None:
    r"""Store a key share that the owner sent as a file (`mythos grant issue --shares`).

    \b
    mythos release deposit approver-b.share --as approver-b
    """
    digest = _approver(home, party, log).deposit(file.read_bytes())
    emit({"digest": str(digest)}, as_json=as_json, line=f"kept the share {digest}")


def _approver(home: Home, party: str, log: str | None, mirrors: Sequence[str] = ()) -> Approver:
    from mythos.cli._session import log_client
    from mythos.custody import Approver
    from mythos.custody.hardware import Examiner
    from mythos.home.party import follower, hpke_key, key_pairs, signing_key

    client = log_client(home, log)
    return Approver(
        folder=home.party(party),
        key=signing_key(home, party),
        hpke=hpke_key(home, party),
        log=client,
        follower=follower(home, client, party, mirrors),
        every=lambda: key_pairs(home, party),
        examiner=Examiner(hardware_folder(home, party)),
    )
