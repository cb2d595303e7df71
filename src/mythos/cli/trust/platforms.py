"""`mythos trust platform`: define the hardware that a grant can demand."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from mythos.cli._session import Session
from mythos.cli.trust import changes
from mythos.errors import InputError
from mythos.operations import trust_changes

if TYPE_CHECKING:
    from mythos.custody.hardware import Examined
    from mythos.evidence.predicates import Platform
    from mythos.units import Instant

_FILE: Final = click.Path(path_type=Path, exists=True, dir_okay=False)
_VERDICTS: Final = (
    "SWHardeningNeeded",
    "ConfigurationNeeded",
    "ConfigurationAndSWHardeningNeeded",
    "OutOfDate",
    "OutOfDateConfigurationNeeded",
)


@click.command()
@click.argument("name")
@click.option("--evidence", type=_FILE, help="Evidence of a reference machine, from `mythos custody attest`.")
@click.option("--at", "time", metavar="TIME", help="When the evidence was made. Default: now.")
@click.option(
    "--least",
    "least",
    multiple=True,
    metavar="PART=VERSION",
    help="The minimum firmware version. Default: what the evidence shows. Repeatable.",
)
@click.option("--gpus", type=click.IntRange(min=0), help="How many GPUs must be attested.")
@click.option(
    "--tolerate",
    multiple=True,
    type=click.Choice(_VERDICTS),
    help="An Intel TCB status to accept besides UpToDate. Repeatable.",
)
@click.option("--replace", "only", is_flag=True, help="Replace the allowed images with this one.")
@click.option("--remove", is_flag=True, help="Remove the platform from the trust root.")
@changes.draft_options
def platform(
    session: Session,
    name: str,
    evidence: Path | None,
    time: str | None,
    least: Sequence[str],
    gpus: int | None,
    tolerate: Sequence[str],
    only: bool,
    remove: bool,
    earlier: Path | None,
    out: Path,
    without: Sequence[str],
) -> None:
    r"""Draft a trust root that defines the platform NAME: its allowed images and minimum firmware.

    A new image is added to those already allowed. Changes apply to running grants at their next renewal.

    \b
    mythos trust platform tokyo --evidence hub.evidence --gpus 8 --out next.json
    mythos trust platform tokyo --least microcode=85 --out next.json      # after a notice of the maker's
    mythos trust platform tokyo --remove --out next.json
    """
    from mythos.evidence.estate import with_platform
    from mythos.evidence.trust import Trust

    root = trust_changes.begin(session.party, earlier)
    known = (root.platforms or {}).get(name)
    definition: Platform | None = None
    if not remove:
        from mythos.custody.hardware import examined

        report = examined(evidence.read_bytes(), _time(time)) if evidence else None
        definition = _platform(known, report, only=only)
        definition = _apply_options(definition, _versions(least), gpus, tolerate)
    drafted = with_platform(root, name, definition, version=root.version, now=_time(None))
    Trust.parse(drafted.to_dict())
    summary = (
        f"the platform {name} is removed"
        if definition is None
        else f"{name}: {len(definition.images)} images, {definition.kind}"
    )
    changes.drafted(session, trust_changes.Draft(drafted, summary), out, without)


def _platform(known: Platform | None, report: Examined | None, *, only: bool) -> Platform:
    """Build a platform from the evidence and its previous definition."""
    from dataclasses import replace

    from mythos.evidence.predicates import Platform

    if report is None:
        if known is None:
            raise InputError(
                "a new platform needs evidence of a reference machine", advice="Add --evidence FILE."
            )
        return known
    image = dict(report.quote.registers)
    if known is None or only:
        tolerated = known.tolerated if known else ()
        return Platform(report.quote.kind, (image,), dict(report.quote.firmware), len(report.gpus), tolerated)
    if known.kind != report.quote.kind:
        raise InputError(
            "the evidence is from a different kind of hardware than this platform",
            expected=known.kind,
            found=report.quote.kind,
            advice="Add it as a platform with another name.",
        )
    return known if image in known.images else replace(known, images=(*known.images, image))


def _apply_options(
    definition: Platform, least: Mapping[str, int], gpus: int | None, tolerate: Sequence[str]
) -> Platform:
    from dataclasses import replace

    if unknown := least.keys() - definition.least.keys():
        raise InputError(
            "unknown firmware component", expected=", ".join(definition.least), found=", ".join(unknown)
        )
    return replace(
        definition,
        least={**definition.least, **least},
        gpus=definition.gpus if gpus is None else gpus,
        tolerated=tuple(sorted({*definition.tolerated, *tolerate})),
    )


def _versions(items: Sequence[str]) -> dict[str, int]:
    versions = dict(item.split("=", 1) for item in items if "=" in item)
    if len(versions) < len(items) or not all(text.isascii() and text.isdigit() for text in versions.values()):
        raise InputError("not a version", expected="--least PART=NUMBER", found=", ".join(items)[:80])
    return {part: int(text) for part, text in versions.items()}


def _time(text: str | None) -> Instant:
    from mythos.units import Instant

    return Instant.parse(text) if text else Instant.now()
