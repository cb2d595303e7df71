"""`mythos access`: decides, explains and proves who may use a model."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from mythos.cli._options import home_option, json_option, log_option
from mythos.cli._output import emit, say
from mythos.cli.access.directory import directory, employers_option, read_employers
from mythos.cli.access.screening import dispose, ownership, screen
from mythos.cli.access.served import served
from mythos.cli.access.tokens import accept
from mythos.errors import AccessError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.access.decide import Plan
    from mythos.access.ledger import Ledger
    from mythos.access.people import Entities
    from mythos.units import Instant
_FILE = click.Path(path_type=Path, exists=True, dir_okay=False)
_FOLDER = click.Path(path_type=Path, exists=True, file_okay=False)
_F = TypeVar("_F", bound=Callable[..., Any])


@click.group()
def command() -> None:
    """Decide who may use a model, explain and prove it, import what is known about people."""


for _other in (accept, directory, screen, dispose, ownership, served):
    command.add_command(_other)


def _decision_options(function: _F) -> _F:
    for option in (
        click.option("--lineage", type=_FILE, help="JSON: names {NAME: DIGEST}, parents {DIGEST: [DIGEST]}."),
        click.option("--directives", type=_FOLDER, required=True, help="A folder of directives in YAML."),
        click.option("--entities", type=_FILE, help="JSONL, one entity per line."),
        click.option("--persons", type=_FILE, required=True, help="JSONL, one person per line."),
        click.option(
            "--known-at", type=int, metavar="INDEX", help="Ignore directives logged after this index."
        ),
        click.option("--at", required=True, metavar="TIME", help="RFC 3339 with a zone."),
        click.option(
            "--act",
            type=click.Choice(["access", "transfer"]),
            required=True,
            help="Using the model (access), or receiving it (transfer).",
        ),
        click.option("--model", required=True, help="A name or a weights digest."),
    ):
        function = option(function)
    return function


@command.command()
@_decision_options
@click.option("--workers", type=click.IntRange(1, 256), help="Processes. Default: the machine's cores.")
@json_option
def decide(persons: Path, workers: int | None, as_json: bool, **question: Any) -> None:
    r"""Print a decision for each person as JSON lines. An invalid line stops it before any output.

    \b
    mythos access decide --model mythos-5 --act access --at 2026-06-12T17:21:00-04:00 \
        --persons persons.jsonl --entities entities.jsonl --directives directives/ --json
    """
    from mythos.access.batch import decide_file

    plan, at = _plan(**question)
    count = decide_file(persons, plan, at, sys.stdout.buffer, workers=workers)
    if not as_json:
        say(f"{count} persons; {len(plan.in_force)} directives in force at {at}")


@command.command()
@_decision_options
@click.option("--person", "name", required=True, help="The person's id.")
@json_option
def explain(persons: Path, name: str, as_json: bool, **question: Any) -> None:
    """Explain one person's decision: each directive in force, its conditions and their results."""
    from mythos.access.decide import explained
    from mythos.access.people import read_persons

    plan, at = _plan(**question)
    person = next((one for one in read_persons(persons.read_bytes()) if one.id == name), None)
    if person is None:
        raise AccessError(f"--persons has no person with the id {name!r}", expected="the id of a person line")
    document = explained(plan, person, at)
    words = {True: "true", False: "false", None: "unknown"}
    lines = [f"{name}: {document['decision']} ({document['reason']}) {document['directive'] or ''}"]
    lines += [f"  {one['directive']}: {one['asks']}: {words[one['held']]}" for one in document["trace"]]
    emit(document, as_json=as_json, line="\n".join(lines))


def _plan(
    *,
    model: str,
    act: str,
    at: str,
    known_at: int | None,
    entities: Path | None,
    directives: Path,
    lineage: Path | None,
) -> tuple[Plan, Instant]:
    from mythos.access.decide import Plan
    from mythos.access.directives import read_folder
    from mythos.access.lineage import read_lineage
    from mythos.units import Instant

    instant = Instant.parse(at)
    law, ignored = read_folder(directives)
    if ignored:
        say(f"ignored, not directive files: {', '.join(ignored)[:300]}")
    known = law if known_at is None else law.known_at(known_at)
    named = read_lineage(lineage.read_bytes() if lineage else b"{}").model(model)
    return Plan(known, _entities(entities), named, act, instant, instant), instant


def _entities(path: Path | None) -> Entities:
    from mythos.access.people import read_entities

    return read_entities(path.read_bytes() if path else b"", where=str(path))


@command.command("import")
@click.argument("table", type=_FILE)
@click.option("--tenant", required=True, help="The tenant they belong to; ids become TENANT/ID.")
@click.option("--days", default=180.0, show_default=True, help="How long the imported facts stay valid.")
@click.option("--scim", is_flag=True, help="TABLE is a SCIM 2.0 user or ListResponse (JSON).")
@click.option(
    "--page", "pages", type=_FILE, multiple=True, help="A further page of the SCIM export. Repeatable."
)
@employers_option
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), required=True, help="The persons file to write."
)
@json_option
def import_people(
    table: Path,
    tenant: str,
    days: float,
    scim: bool,
    pages: tuple[Path, ...],
    employers: Path | None,
    out: Path,
    as_json: bool,
) -> None:
    """Import facts about a tenant's people from a CSV table or a SCIM export."""
    from mythos._base.files import write_private
    from mythos.access.identity.claims import read_csv
    from mythos.access.identity.scim import emails_of, read_users, users_in
    from mythos.access.people import read_object
    from mythos.units import Instant

    if scim:
        entities = read_employers(employers) if employers else {}
        first, *rest = (read_object(path.read_bytes(), where=path.name) for path in (table, *pages))
        people = read_users(first, tenant=tenant, entities=entities, now=Instant.now(), days=days, pages=rest)
        rows = [
            person.to_dict() | ({"email": emails} if emails else {})
            for person, emails in zip(people, map(emails_of, users_in([first, *rest])), strict=True)
        ]
    elif pages:
        raise click.UsageError("--page needs --scim")
    else:
        people = read_csv(table.read_bytes(), tenant=tenant, now=Instant.now(), days=days)
        rows = [person.to_dict() for person in people]
    lines = [json.dumps(row, ensure_ascii=False) + "\n" for row in rows]
    write_private(out, "".join(lines).encode())
    emit({"persons": len(people), "path": str(out)}, as_json=as_json, line=f"{len(people)} persons in {out}")


@command.command()
@click.option("--model", required=True, help="A name or a weights digest.")
@click.option(
    "--act",
    type=click.Choice(["access", "transfer"]),
    default="access",
    show_default=True,
    help="Using the model (access), or receiving it (transfer).",
)
@click.option(
    "--from", "start", required=True, metavar="TIME", help="The start of the period, with its zone."
)
@click.option("--to", "end", required=True, metavar="TIME", help="The end of the period, with its zone.")
@click.option("--persons", type=_FILE, help="The persons to report on (JSONL).")
@click.option("--entities", type=_FILE, help="Their organisations (JSONL).")
@click.option("--records", type=_FILE, help="A file of a hub's decision records to replay.")
@home_option
@log_option
@json_option
def report(
    model: str,
    act: str,
    start: str,
    end: str,
    persons: Path | None,
    entities: Path | None,
    records: Path | None,
    home: Home,
    log: str | None,
    as_json: bool,
) -> None:
    """Report from the log who could use a model between two times, and why.

    With --records every decision of a hub is replayed and compared with its logged root; exit status 1
    when anything differs.
    """
    from mythos.access.people import read_persons
    from mythos.access.record import read_records
    from mythos.access.report import replay, stretches
    from mythos.access.report import report as make
    from mythos.units import Instant

    ledger = fetch_ledger(home, log, decisions=records is not None)
    times = stretches(ledger, _entities(entities), model, act, Instant.parse(start), Instant.parse(end))
    people = read_persons(persons.read_bytes(), where=str(persons)) if persons else ()
    document: dict[str, Any] = {"model": model, "act": act, "head": str(ledger.held.head)}
    document |= make(people, times)
    consistent = True
    if records:
        document["replay"] = replayed = replay(ledger, read_records(records.read_bytes()))
        consistent = not (replayed["different"] or replayed["problems"])
    lines = [
        f"{t['from']} to {t['until']}: {', '.join(t['in_force']) or '-'}" for t in document["directives"]
    ]
    for one in document["persons"]:
        lines += [
            f"{one['id']}: {s['from']} {s['decision']} ({s['reason']}) {s['directive'] or ''}"
            for s in one["spans"]
        ]
    if records:
        summary = document["replay"]
        lines.append(f"{summary['records']} decisions replayed, {len(summary['different'])} differ")
        lines += summary["problems"]
    emit(document, as_json=as_json, line="\n".join(lines))
    if not consistent:
        sys.exit(1)


@command.command()
@click.argument("request")
@click.option("--records", type=_FILE, required=True, help="A file of the hub's decision records.")
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), required=True, help="The file for the proof."
)
@json_option
def prove(request: str, records: Path, out: Path, as_json: bool) -> None:
    """Write the proof of a single decision: its record and the path to its minute's root."""
    from mythos._base.files import write_private
    from mythos.access.record import prove as make
    from mythos.access.record import read_records

    write_private(out, make(read_records(records.read_bytes()), request))
    emit({"path": str(out)}, as_json=as_json, line=f"proof of {request} in {out}")


@command.command()
@click.argument("proof", type=_FILE)
@home_option
@log_option
@json_option
def check(proof: Path, home: Home, log: str | None, as_json: bool) -> None:
    """Check the proof of a single decision against the log, and replay the decision."""
    from mythos.access.report import check_proof

    answer = check_proof(fetch_ledger(home, log, decisions=True), proof.read_bytes())
    emit(
        answer, as_json=as_json, line=f"{answer['id']}: {answer['decision']} ({answer['reason']}), as logged"
    )


def fetch_ledger(home: Home, log: str | None, *, decisions: bool = False) -> Ledger:
    """Read the log under the home's policy. Directives logged by digest come from the owner's folder.

    With `decisions` the ledger also has the roots of the hubs' decision records.
    """
    from mythos.access.ledger import Ledger
    from mythos.home.party import policy_of, read_log
    from mythos.units import Digest

    policy = policy_of(home)

    def document(digest: Digest) -> bytes | None:
        path = home.path / "owner" / "directives" / f"{digest.hex}.yaml"
        return path.read_bytes() if path.is_file() else None

    ledger = Ledger(policy, document)
    ledger.follow(read_log(home, log, decisions=decisions))
    for problem in ledger.problems:
        say(problem)
    return ledger
