"""`mythos directive`: preview a directive, issue it, and see which hubs have applied it."""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

import click

from mythos.cli._late import LateGroup
from mythos.cli._options import home_option, json_option, log_option
from mythos.cli._output import emit
from mythos.cli._session import Session, acting
from mythos.cli.access import fetch_ledger
from mythos.cli.directive.service import ask_service
from mythos.cli.directive.service import command as serve
from mythos.cli.directive.signing import issue_directive
from mythos.errors import AccessError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.access.people import Entities

_FILE = click.Path(path_type=Path, exists=True, dir_okay=False)
_FOLDER = click.Path(path_type=Path, exists=True, file_okay=False)


@click.group(cls=LateGroup, late={"drill": "mythos.drills.directive_command"})
def command() -> None:
    r"""Preview, issue, distribute, track and rehearse directives (orders about people).

    \b
    mythos directive preview order.yaml --persons people.jsonl --entities entities.jsonl
    mythos directive issue order.yaml
    mythos directive status us-bis-2026-06-12 --json
    mythos directive drill --hubs 20 --streams 200
    """


command.add_command(serve, "serve")


@command.command()
@click.argument("file", type=_FILE)
@click.option("--persons", type=_FILE, help="JSONL file of all current users.")
@click.option("--entities", type=_FILE, help="JSONL file of the entities that people and lists refer to.")
@click.option(
    "--directives", type=_FOLDER, help="A folder of existing directives. Default: those in the home's log."
)
@click.option(
    "--lineage",
    type=_FILE,
    help="JSON file of model names and derivations. Default: from the log, unless --directives is given.",
)
@click.option("--sessions", type=_FILE, help='JSONL of open sessions: {"person": ID, "model": NAME}.')
@click.option("--model", "models", multiple=True, help="Include this model in the preview. Repeatable.")
@click.option("--at", metavar="TIME", help="The time to evaluate at. Default: now, or when it takes effect.")
@click.option("--unmatched", is_flag=True, help="Allow list IDs that are missing from --entities.")
@click.option(
    "--named",
    type=click.IntRange(0),
    default=0,
    help="List up to this many people whose access would change.",
)
@home_option
@log_option
@json_option
def preview(
    file: Path,
    persons: Path | None,
    entities: Path | None,
    directives: Path | None,
    lineage: Path | None,
    sessions: Path | None,
    models: tuple[str, ...],
    at: str | None,
    unmatched: bool,
    named: int,
    home: Home,
    log: str | None,
    as_json: bool,
) -> None:
    """Show whom FILE would refuse, allow or need more facts about, by clause, country and entity.

    Nothing is signed. Also shows the restrictions lifted by superseding other directives, conflicts with
    other authorities, and linter findings. Exits with status 1 if the linter finds an error.
    """
    from mythos.access.directive import Directive
    from mythos.access.directives import read_folder
    from mythos.access.lineage import read_lineage
    from mythos.access.people import json_lines, read_persons
    from mythos.access.preview import examine, lint
    from mythos.access.preview import preview as make
    from mythos.units import Instant

    draft = Directive.parse(file.read_bytes(), where=str(file))
    now = Instant.parse(at) if at else Instant.now()
    known = _entities(entities)
    if directives:
        law, names = read_folder(directives)[0], read_lineage(lineage.read_bytes() if lineage else b"{}")
    else:
        ledger = fetch_ledger(home, log)
        law = ledger.held.law
        names = read_lineage(lineage.read_bytes()) if lineage else ledger.lineage_at(ledger.size)
    open_sessions = Counter(
        (str(line.get("person")), str(line.get("model")))
        for line, _ in json_lines(sessions.read_bytes() if sessions else b"", where=str(sessions))
    )
    people = read_persons(persons.read_bytes() if persons else b"", where=str(persons))
    findings = (
        examine(draft, law, known, names, now, unmatched=unmatched)
        if names.names
        else lint(draft, law, known, now, unmatched=unmatched)
    )
    document = make(draft, law, people, known, names, now, models=models, sessions=open_sessions, named=named)
    document["findings"] = [finding.to_dict() for finding in findings]
    lines = [f"{draft.id} at {document['at']}, {document['persons']} persons"]
    for clause in document["clauses"]:
        counts = ", ".join(f"{clause.get(word, 0)} {word}" for word in ("true", "false", "unknown"))
        lines.append(f"  {clause['clause']}: {counts}")
    titles_by_table: dict[str, list[str]] = {}
    for table in document["tables"]:
        rows = [_counts(table["persons"])]
        for name in ("countries", "entities"):
            rows += [f"  {key}: {_counts(counts)}" for key, counts in list(table[name].items())[:20]]
        rows += [f"  {person['id']}: {person['change']}" for person in table.get("named", ())]
        titles_by_table.setdefault("\n".join(rows), []).append(f"{table['act']} to {table['model']}")
    lines += [f"{', '.join(names)}: {rows}" for rows, names in titles_by_table.items()]
    lines += [
        f"frees what {item['directive']} covers: {', '.join(item['frees'])}" for item in document["freed"]
    ]
    lines += [f"{c['authority']} says {c['effect']}: {c['directive']}" for c in document["conflicts"]]
    lines += [f"{f.level}: {f.message}" for f in findings]
    emit(document, as_json=as_json, line="\n".join(lines))
    if any(finding.level == "error" for finding in findings):
        raise SystemExit(1)


def _counts(counts: dict[str, int]) -> str:
    return ", ".join(f"{count} {change}" for change, count in sorted(counts.items()))


def _entities(path: Path | None) -> Entities:
    from mythos.access.people import read_entities

    return read_entities(path.read_bytes() if path else b"", where=str(path))


@command.command()
@click.argument("file", type=_FILE)
@click.option("--entities", type=_FILE, help="JSONL file of the entities that its lists refer to.")
@click.option("--unmatched", is_flag=True, help="Allow list IDs that are missing from --entities.")
@click.option("--name", help="Which of PARTY's keys signs. Default: the party's own.")
@acting("owner")
def issue(session: Session, file: Path, entities: Path | None, unmatched: bool, name: str | None) -> None:
    """Sign FILE and append it to the log, where every hub picks it up. Safe to repeat.

    Nothing is signed if FILE is invalid, contradicts a directive in the log or has linter errors. For a
    confidential or large directive, only the digest is logged.
    """
    issued = issue_directive(
        session.home,
        session.party.name,
        session.party.log,
        file.read_bytes(),
        where=str(file),
        name=name,
        unmatched=unmatched,
        entities=entities.read_bytes() if entities else b"",
    )
    line = f"{issued['id']} logged at index {issued['index']}, effective {issued['effective']}"
    session.emit(issued, line)


@command.command()
@click.argument("directive")
@home_option
@log_option
@json_option
def status(directive: str, home: Home, log: str | None, as_json: bool) -> None:
    """Show which hubs have acknowledged DIRECTIVE (an ID), the streams they cut, and which are still red.

    If the home's directive service is running, the status is live and shows when a silent hub's last lease
    has expired. Otherwise it comes from the log.
    """
    from mythos.access.ledger import status as make
    from mythos.units import Instant

    document = ask_service(home, "GET", f"/v1/status/{quote(directive, safe='')}")
    if document is None:
        document = make(fetch_ledger(home, log), directive, Instant.now())
    if document is None:
        raise AccessError(
            f"the log has no directive {directive!r}", advice="Issue it: mythos directive issue"
        )
    covered = "complete" if document["complete"] else "NOT complete"
    lines = [f"{directive}: issued {document['issued_at']}, {covered}"]
    for hub in document["hubs"]:
        cut = f", cut {hub['streams_cut']} streams of {hub['persons_refused']} persons"
        lines.append(
            f"  {hub['hub']}: {hub['state']}"
            + (f", acknowledged {hub['acknowledged_at']}{cut}" if hub["acknowledged_at"] else "")
        )
    emit(document, as_json=as_json, line="\n".join(lines))


@command.command()
@click.option(
    "--out",
    type=click.Path(path_type=Path, file_okay=False),
    required=True,
    help="The folder for the directives.",
)
@home_option
@log_option
@json_option
def pull(out: Path, home: Home, log: str | None, as_json: bool) -> None:
    """Write all directives in the log to a folder, for `access decide --directives`."""
    from mythos._base.files import write_atomic
    from mythos.access.directives import file_name

    ledger = fetch_ledger(home, log)
    out.mkdir(parents=True, exist_ok=True)
    for index, known in ledger.held.law.known.items():
        write_atomic(out / file_name(index, known), known.document)
    document: dict[str, Any] = {
        "directives": len(ledger.held.law),
        "size": ledger.held.size,
        "path": str(out),
    }
    emit(document, as_json=as_json, line=f"{document['directives']} directives in {out}")
