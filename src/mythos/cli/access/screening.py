"""`mythos access screen`, `dispose` and `ownership`: sanctions screening and the review of its cases."""

from __future__ import annotations

import base64
import json
import secrets
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._options import as_option, home_option, json_option, log_option
from mythos.cli._output import emit, say
from mythos.errors import AccessError, InputError
from mythos.home.layout import Home
from mythos.home.party import act_once

if TYPE_CHECKING:
    from mythos.evidence.client import Appended
    from mythos.units import Digest

_FILE = click.Path(path_type=Path, exists=True, dir_okay=False)
_NAME_PARTS = ("surname", "last_name", "lastname", "family_name", "first_name", "firstname", "given_name")


@click.command()
@click.option(
    "--list",
    "listing",
    type=_FILE,
    required=True,
    multiple=True,
    help="A list as published by the US, the EU, the UK, Japan, the UN or OpenSanctions. Repeatable.",
)
@click.option(
    "--names", type=_FILE, required=True, help="The names to screen: CSV or JSONL with id and name."
)
@click.option("--threshold", type=click.IntRange(50, 100), help="The lowest score to report. Default: 84.")
@click.option(
    "--cases",
    type=click.Path(path_type=Path, file_okay=False),
    help="Write a case file for each name with hits here.",
)
@json_option
def screen(
    listing: tuple[Path, ...], names: Path, threshold: int | None, cases: Path | None, as_json: bool
) -> None:
    r"""Screen names against sanctions lists. Hits are for an officer to review; nobody is blocked.

    Names that are garbled, in an unsupported script or over 200 characters are reported and not cleared.

    \b
    mythos access screen --list consolidated.json --names people.jsonl --cases cases/
    mythos access screen --list SDN.CSV --list ALT.CSV --names customers.csv
    """
    from mythos._base.extras import install_command
    from mythos._base.files import private_folder, write_private
    from mythos.access.screening.cases import Case
    from mythos.access.screening.match import THRESHOLD, Screen
    from mythos.access.screening.names import lacks_japanese_reading, unread
    from mythos.access.screening.watchlist import check_size, read_lists
    from mythos.units import Instant

    for file in (*listing, names):
        check_size(file.stat().st_size, file.name)
    warnings: list[str] = []
    queries = list(_read_names(names, warnings))
    watchlist = read_lists([(file.name, file.read_bytes()) for file in listing])
    say(f"screening {len(queries)} names against {len(watchlist.entries)} entries ({watchlist.digest})")
    index, now = Screen(watchlist), Instant.now()
    warnings += watchlist.warnings
    if index.unread:
        keys = ", ".join(f"{entry.source} {entry.id}" for entry in index.unread)
        warnings.append(
            f"{len(index.unread)} entries have no readable name and cannot be found: {keys[:300]}"
        )
    if any(lacks_japanese_reading(name) for _, name in queries):
        warnings.append(f"kanji are read only as Chinese. For Japanese names, run: {install_command('ja')}")
    if not queries:
        warnings.append(f"{names.name} contains no names")
    for warning in warnings:
        say(f"warning: {warning}")
    results: list[dict[str, Any]] = []
    lines: list[str] = []
    for identity, name in queries:
        hits = index.search(name, threshold=threshold or THRESHOLD)
        if not hits:
            continue
        case, path = Case.open(name, index, hits, now), None
        if cases is not None:
            path = private_folder(cases) / f"{secrets.token_hex(8)}.json"
            opening = {"salt": base64.b64encode(case.salt).decode(), "case": case.document()}
            write_private(path, json.dumps(opening, ensure_ascii=False, indent=1).encode())
        results.append({"id": identity, "case": None if path is None else str(path), **case.document()})
        lines.append(
            f"{identity}: {hits[0].listed} ({hits[0].score}), {len(hits)} hits  {path or ''}".rstrip()
        )
    doubtful = [identity for identity, name in queries if unread(name)]
    lines = lines or ["no hits"]
    lines += [f"{identity}: could not be read completely, and is not cleared" for identity in doubtful]
    document = {"list": str(watchlist.digest), "cases": results, "unread": doubtful, "warnings": warnings}
    emit(document, as_json=as_json, line="\n".join(lines))


def _read_names(path: Path, warnings: list[str]) -> Iterator[tuple[str, str]]:
    from mythos.access.people import json_lines
    from mythos.access.screening.source import clean, decode
    from mythos.access.tables import table

    text = decode(path.read_bytes(), path.name)
    if text.lstrip()[:1] in {"{", ""}:
        rows = json_lines(text.encode(), where=path.name)
    elif (found := table(text, ("id", "name"), path.name, pad=True)) is not None:
        rows = found.rows
    else:
        raise AccessError(f"{path.name} has no header with the columns id and name")
    split = False
    for row, at in rows:
        identity, name = row.get("id"), row.get("name")
        if not (isinstance(identity, str) and identity and isinstance(name, str) and name.strip()):
            raise AccessError(f"{at} needs an id and a name", found=str(row)[:80])
        # With columns such as Name and Surname, screening `name` alone would clear everyone.
        if not split and any(clean(row.get(part)).lower() not in name.lower() for part in _NAME_PARTS):
            split = True
            warnings.append(f"{at} has part of a name in another column; only `name` is screened")
        yield identity, name


@click.command()
@click.argument("case", type=_FILE)
@click.option("--disposition", required=True, help="true-match | false-match | needs-more")
@home_option
@as_option("owner")
@log_option
@json_option
def dispose(case: Path, disposition: str, home: Home, party: str, log: str | None, as_json: bool) -> None:
    """Sign an officer's decision on a CASE file. The log gets a salted commitment, not the name."""
    appended = sign_case(case, disposition, home, party, log)
    document = {"case": str(_case_digests(case)[0]), "disposition": disposition, "index": appended.index}
    emit(document, as_json=as_json, line=f"{disposition} logged at index {appended.index}")


def sign_case(case: Path, disposition: str, home: Home, party: str, log: str | None) -> Appended:
    """Sign an officer's disposition of a case and append it to the log."""
    from mythos.access.screening.cases import check_disposition
    from mythos.evidence import Envelope, Subject
    from mythos.evidence.predicates import ScreeningDisposition
    from mythos.home.party import signing_key
    from mythos.units import Instant

    word = check_disposition(disposition)
    digest, listed = _case_digests(case)
    key = signing_key(home, party)

    def make() -> bytes:
        act = ScreeningDisposition(
            case=digest,
            disposition=word,
            officer=str(key.verify_key),
            list_digest=listed,
            decided_at=Instant.now(),
        )
        return Envelope.sign(act.statement(Subject("screening-case", digest)), key).to_bytes()

    return act_once(home, party, log, f"screening:{digest}:{word}", make)


def _case_digests(path: Path) -> tuple[Digest, Digest]:
    """Return a case file's commitment and the digest of the list it was screened against."""
    from mythos.evidence.statement import canonical, commit
    from mythos.units import Digest

    try:
        document = json.loads(path.read_bytes())
        salt, case = base64.b64decode(document["salt"], validate=True), document["case"]
        return Digest(commit(salt, "screening-case", canonical(case))), Digest.parse(case["list"])
    except (ValueError, KeyError, TypeError, RecursionError) as error:
        raise InputError(
            f"{path} is not a case file", advice="Give a file that `mythos access screen --cases` wrote."
        ) from error


@click.command()
@click.argument("entity")
@click.option(
    "--stakes", type=_FILE, required=True, help='JSONL, {"owner", "owned", "share": "0.25"|null} a line.'
)
@click.option("--listed", required=True, help="Ids on the list, separated by commas.")
@click.option(
    "--rule", "name", default="us-bis-affiliates", show_default=True, help="The ownership rule to apply."
)
@click.option("--on", "day", required=True, metavar="DATE", help="The day on which to apply it.")
@json_option
def ownership(entity: str, stakes: Path, listed: str, name: str, day: str, as_json: bool) -> None:
    r"""Check whether ENTITY is restricted on a date because listed parties own it.

    \b
    mythos access ownership sub --stakes stakes.jsonl --listed acme,apex --on 2025-10-15
    """
    from mythos.access.people import json_lines
    from mythos.access.screening.ownership import reach, rules, stake

    if name not in rules():
        raise AccessError("unknown ownership rule", expected=", ".join(rules()), found=name[:60])
    try:
        on = datetime.strptime(day, "%Y-%m-%d").date()  # noqa: DTZ007 (a day, not an instant)
    except ValueError as error:
        raise InputError("not a date", expected="2025-10-15", found=day[:40]) from error
    holdings = [
        stake(document, where=at) for document, at in json_lines(stakes.read_bytes(), where=stakes.name)
    ]
    ids = frozenset(one.strip() for one in listed.split(",") if one.strip())
    if not ids:
        raise InputError("--listed is empty", expected="ids, separated by commas", found=repr(listed[:40]))
    if unused := sorted(ids - {one.owner for one in holdings} - {entity}):
        say(f"listed ids that own nothing in --stakes: {', '.join(unused)[:300]}")
    result = reach(entity, holdings, ids, rules()[name], on)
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
        as_json=as_json,
        line=f"{entity}: {word}; {result.share} held by listed owners ({result.cite})",
    )
