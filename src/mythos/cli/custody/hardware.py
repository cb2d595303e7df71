"""`mythos custody attest` and `custody examine`: make and verify evidence of hardware."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from mythos.cli._options import as_option, home_option, json_option
from mythos.cli._output import emit
from mythos.home.layout import Home, hardware_folder

if TYPE_CHECKING:
    from mythos.custody.hardware import Examined
    from mythos.units import Instant

_FILE: Final = click.Path(path_type=Path, exists=True, dir_okay=False)


@click.command()
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), help="Write the evidence to this file."
)
@click.option("--gpus", is_flag=True, help="Include attestation reports of the GPUs.")
@home_option
@as_option("host")
@json_option
def attest(out: Path | None, gpus: bool, home: Home, party: str, as_json: bool) -> None:
    r"""Create attestation evidence for this machine and show its measurements.

    Its maker's certificates, revocation lists and collateral are taken from the folder `hardware` of PARTY.

    \b
    mythos custody attest --out hub.evidence       # then at the owner: mythos trust platform
    """
    from mythos._base.files import write_atomic
    from mythos.custody.hardware import SHOW, examined
    from mythos.custody.hardware.machine import Machine
    from mythos.units import Instant

    now = Instant.now()
    data = Machine(hardware_folder(home, party)).prove(SHOW, [], gpus=gpus, now=now)
    if out is not None:
        write_atomic(out, data)
    _show(examined(data, now), as_json)


@click.command()
@click.argument("evidence", type=_FILE)
@click.option("--at", "time", metavar="TIME", help="Verify as of this time. Default: now.")
@json_option
def examine(evidence: Path, time: str | None, as_json: bool) -> None:
    r"""Verify the EVIDENCE of another machine, offline, and show what it proves.

    Whether that is enough is for the trust root to say: mythos trust platform.

    \b
    mythos custody examine hub.evidence --at 2026-06-12T12:00:00Z
    """
    from mythos.custody.hardware import examined

    _show(examined(evidence.read_bytes(), _time(time)), as_json)


def _show(report: Examined, as_json: bool) -> None:
    quote = report.quote
    gpus = [{"driver": gpu.driver, "bios": gpu.bios, "measurements": gpu.measurements} for gpu in report.gpus]
    document: dict[str, Any] = {
        "kind": quote.kind,
        "registers": dict(quote.registers),
        "firmware": dict(quote.firmware),
        "verdict": quote.verdict or None,
        "advisories": list(quote.advisories),
        "gpus": gpus,
        "evidence": str(report.evidence),
    }
    lines = [f"genuine {quote.kind}"]
    lines += [f"  {name:16} {value}" for name, value in quote.registers.items()]
    lines += [f"  {'firmware':16} " + ", ".join(f"{part} {at}" for part, at in quote.firmware.items())]
    if quote.verdict:
        lines.append(f"  {'verdict':16} {quote.verdict} {', '.join(quote.advisories)}".rstrip())
    for gpu in gpus:
        lines.append(
            f"  {'GPU':16} genuine, driver {gpu['driver']}, BIOS {gpu['bios']}; what it measured: "
            f"{gpu['measurements'].upper()}"
        )
    emit(document, as_json=as_json, line="\n".join(lines))


def _time(text: str | None) -> Instant:
    from mythos.units import Instant

    return Instant.parse(text) if text else Instant.now()
