"""`mythos access screen`, `dispose` and `ownership`: sanctions screening and the review of its cases."""

from __future__ import annotations

from pathlib import Path

import click

from mythos.cli._actor import acting
from mythos.cli._options import FILE, json_option
from mythos.cli._output import emit, say
from mythos.home.party import Party
from mythos.operations import compliance


@click.command()
@click.option(
    "--list",
    "listing",
    type=FILE,
    required=True,
    multiple=True,
    help="A list as published by the US, the EU, the UK, Japan, the UN or OpenSanctions. Repeatable.",
)
@click.option("--names", type=FILE, required=True, help="The names to screen: CSV or JSONL with id and name.")
@click.option("--threshold", type=click.IntRange(50, 100), help="The lowest score to report. Default: 84.")
@click.option(
    "--cases",
    type=click.Path(path_type=Path, file_okay=False),
    help="The folder in which to write a case file for each name that has matches.",
)
@json_option
def screen(listing: tuple[Path, ...], names: Path, threshold: int | None, cases: Path | None) -> None:
    r"""Screen names against sanctions lists. Matches are for an officer to review; nobody is blocked.

    The result says which lists were read, and how many entries each had. A truncated list is refused. Names
    that are garbled, in an unsupported script or over 200 characters long are reported and not cleared.

    \b
    mythos access screen --list consolidated.json --names people.jsonl --cases cases/
    mythos access screen --list SDN.CSV --list ALT.CSV --names customers.csv
    """
    from mythos.operations import screening
    from mythos.texts import clean

    found = screening.screen(listing, names, threshold=threshold, cases=cases)
    for warning in found.warnings:
        say(f"warning: {warning}")
    lines = [
        f"{m.id}: {m.hits[0].listed} ({m.hits[0].score}), {len(m.hits)} hits  {m.path or ''}".rstrip()
        for m in found.matches
    ]
    if not found.complete:
        lines.append("nobody is cleared, because the lists may be incomplete: see the warnings")
    elif not lines:
        lines.append("no hits")
    lines += [
        f"read from {file}: {clean(source)}, entries: {count:,}" for file, source, count in found.counts
    ]
    lines += [f"{identity}: could not be read completely, and is not cleared" for identity in found.unread]
    results = [{"id": m.id, "case": m.path and str(m.path), **m.case.document()} for m in found.matches]
    document = {
        "list": str(found.watchlist),
        "lists": [{"file": file, "source": source, "entries": count} for file, source, count in found.counts],
        "complete": found.complete,
        "cases": results,
        "unread": found.unread,
        "warnings": found.warnings,
    }
    emit(document, "\n".join(lines))


@click.command()
@click.argument("case", type=FILE)
@click.option(
    "--disposition", required=True, help="The officer's decision: true-match, false-match or needs-more."
)
@acting("owner")
def dispose(actor: Party, case: Path, disposition: str) -> None:
    """Sign an officer's decision on a CASE file. The log gets a salted hash, not the name."""
    index = compliance.dispose(actor, case, disposition).index
    document = {"case": str(compliance.case_digests(case)[0]), "disposition": disposition, "index": index}
    emit(document, f"{disposition} logged at index {index}")


@click.command()
@click.argument("entity")
@click.option(
    "--stakes",
    type=FILE,
    required=True,
    help='A JSONL file of ownership stakes, each line {"owner", "owned", "share": "0.25"|null}.',
)
@click.option("--listed", required=True, help="The ids of the listed parties, separated by commas.")
@click.option(
    "--rule", "name", default="us-bis-affiliates", show_default=True, help="The ownership rule to apply."
)
@click.option("--on", "day", required=True, metavar="DATE", help="The day on which to apply it.")
@json_option
def ownership(entity: str, stakes: Path, listed: str, name: str, day: str) -> None:
    r"""Check whether ENTITY is restricted on a date because listed parties own it.

    \b
    mythos access ownership sub --stakes stakes.jsonl --listed acme,apex --on 2025-10-15
    """
    result = compliance.ownership(entity, stakes, listed.split(","), rule=name, day=day)
    answer = {
        "entity": entity,
        "held": result.held,
        "share": str(result.share),
        "owners": [{"owner": o, "share": None if s is None else str(s)} for o, s in result.owners],
        "cite": result.cite,
        "needs": list(result.needs),
    }
    word = {True: "reached", False: "not reached", None: "not known"}[result.held]
    emit(
        answer,
        f"{entity}: {word}; {result.share} held by listed owners ({result.cite})",
    )
