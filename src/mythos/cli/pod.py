"""`mythos pod`: run a hub as a confidential pod, in Mythos's own guest or under Kata."""

from __future__ import annotations

import asyncio
import logging
from pathlib import Path
from typing import Final

import click

from mythos._base.disk import sole_writer
from mythos.cli._actor import acting, reading
from mythos.cli._options import FILE, json_option
from mythos.cli._output import emit
from mythos.evidence.hardware_kinds import KINDS
from mythos.home.party import Party
from mythos.operations import grants
from mythos.operations.pod import custodian, front, manage, write
from mythos.units import Digest

_LOG: Final = logging.getLogger(__name__)


@click.group()
def command() -> None:
    """Run a hub in a confidential guest or Kubernetes pod, which its host cannot inspect."""


@command.command("write")
@click.argument("values", type=FILE)
@click.option("--recipe", type=FILE, required=True, help="The grant's recipe, from `mythos cell recipe`.")
@click.option(
    "--out", type=click.Path(file_okay=False, path_type=Path), required=True, help="The folder to write into."
)
@click.option("--disk", type=FILE, help="A guest's built disk, guest.raw, with its guest.efi beside it.")
@json_option
def write_(values: Path, recipe: Path, out: Path, disk: Path | None) -> None:
    r"""Write a pod's measured configuration and its expected measurements, from VALUES.

    For the Helm chart's values, it writes the init-data and the agent's policy. Values without container
    images describe Mythos's own guest, and `make guest` runs this command before and after it builds that.

    \b
    mythos pod write values.yaml --recipe recipe.json --out pod
    """
    with sole_writer(out):
        expected = write.write(values, grants.read_recipe(recipe), out, disk)
    if expected is None:
        emit({}, f"wrote {out / 'measured.env'}; `make guest` builds the guest and computes its registers")
        return

    is_guest = expected.pod.registers is not None
    if not is_guest and not KINDS[expected.kind].computes_pods:
        _LOG.warning(
            "WEAKER: mrtd and the rtmr registers were copied from %s, and not computed. They would be the "
            "same for any other kernel or root hash in that file, so comparing them proves nothing about the "
            "guest. Only mrConfigId is computed.",
            values,
        )

    lines = [f"{name:12} {value}" for name, value in expected.registers.items()]
    next_step = f"next: mythos trust platform NAME --pod {out / 'expected.json'}"
    if is_guest:
        next_step += " --evidence FILE"
    emit(expected.to_dict(), "\n".join([*lines, next_step]))


@command.command()
@click.argument("url")
@click.option("--organisation", required=True, help="Who operates the hub.")
@click.option(
    "--out",
    type=click.Path(dir_okay=False, path_type=Path),
    required=True,
    help="The file to write the card to.",
)
@reading
def card(actor: Party, url: str, organisation: str, out: Path) -> None:
    r"""Check that the pod has created its key, and write the public key to a file (a card).

    URL is the address of the pod's status port.

    \b
    mythos pod card http://hub.example:8641 --organisation Operator --out tokyo.json
    """
    made = manage.card(actor, url, organisation, out)
    emit(made.to_dict(), f"made inside an attested pod in {made.country}: {made.keys[0].vkey}")


@command.command()
@click.argument("hub")
@click.argument("url")
@acting("host")
def keys(actor: Party, hub: str, url: str) -> None:
    r"""Send the API keys that `mythos serve-key` created and revoked here to HUB's pod at URL.

    \b
    mythos pod keys tokyo https://hub.example:8642
    """
    count = asyncio.run(manage.send_keys(actor, url, hub))
    emit({"keys": count}, f"{hub} has saved {count} keys")


@command.command("front")
@click.argument("measured")
@click.option("--grant", default="", help="The grant's digest, or the model's name.")
def front_(measured: str, grant: str) -> None:
    """Run the pod's API server (the front). The guest or the Helm chart runs this."""
    front.run(write.MeasuredValues.decode(measured), grant)


@command.command("custodian")
@click.argument("recipe")
def custodian_(recipe: str) -> None:
    """Run the pod's custodian, which holds the decrypted weights. The guest or the Helm chart runs this.

    RECIPE is the digest of the one recipe that the custodian runs.
    """
    custodian.run(Digest.parse(recipe))
