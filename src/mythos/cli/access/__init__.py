"""`mythos access`: decides, explains and proves who may use a model."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import click

from mythos._base.files import write_private
from mythos.access import record
from mythos.access.batch import decide_file
from mythos.access.report import check_proof
from mythos.cli._options import FILE, FOLDER, home_option, json_option, log_option, stacked
from mythos.cli._output import emit, say, wants_json
from mythos.cli.access.directory import directory, employers_option
from mythos.cli.access.screening import dispose, ownership, screen
from mythos.cli.access.served import served
from mythos.cli.access.tokens import accept
from mythos.home.layout import Home
from mythos.operations import access, people
from mythos.units import Instant


@click.group()
def command() -> None:
    """Decide who may use a model, explain and prove the decisions, and import facts about people."""


for _other in (accept, directory, screen, dispose, ownership, served):
    command.add_command(_other)


_decision_options = stacked(
    click.option("--model", required=True, help="The model's name, or the digest of its weights."),
    click.option(
        "--act",
        type=click.Choice(["access", "transfer"]),
        required=True,
        help="The action to decide on: using the model (access), or receiving it (transfer).",
    ),
    click.option(
        "--at",
        required=True,
        metavar="TIME",
        help="The time of the decision, in RFC 3339 format with a time zone.",
    ),
    click.option("--known-at", type=int, metavar="INDEX", help="Ignore directives logged after this index."),
    click.option("--persons", type=FILE, required=True, help="A JSONL file with one person per line."),
    click.option("--entities", type=FILE, help="A JSONL file with one entity (organisation) per line."),
    click.option("--directives", type=FOLDER, required=True, help="A folder of directives in YAML."),
    click.option(
        "--lineage",
        type=FILE,
        help="A JSON file of model names and ancestry: names {NAME: DIGEST}, parents {DIGEST: [DIGEST]}.",
    ),
)


@command.command()
@_decision_options
@click.option(
    "--workers",
    type=click.IntRange(1, 256),
    help="The number of worker processes. Default: one for each core.",
)
@json_option
def decide(persons: Path, at: str, workers: int | None, **question: Any) -> None:
    r"""Print an access decision for each person, as JSON lines.

    If any input line is invalid, the command stops before it prints anything.

    \b
    mythos access decide --model mythos-5 --act access --at 2026-06-12T17:21:00-04:00 \
        --persons persons.jsonl --entities entities.jsonl --directives directives/ --json
    """
    asked = access.AccessQuery(at=Instant.parse(at), **question)
    plan = asked.plan()
    count = decide_file(persons, plan, asked.at, sys.stdout.buffer, workers=workers)
    if not wants_json():
        say(f"{count} persons; {len(plan.in_force)} directives in force at {asked.at}")


@command.command()
@_decision_options
@click.option("--person", "name", required=True, help="The person's id.")
@json_option
def explain(persons: Path, at: str, name: str, **question: Any) -> None:
    """Explain one person's decision: each directive in force, its conditions and their results."""
    document = access.explain(access.AccessQuery(at=Instant.parse(at), **question), persons, name)
    words = {True: "true", False: "false", None: "unknown"}
    lines = [f"{name}: {document['decision']} ({document['reason']}) {document['directive'] or ''}"]
    lines += [f"  {step['directive']}: {step['asks']}: {words[step['held']]}" for step in document["trace"]]
    emit(document, "\n".join(lines))


@command.command("import")
@click.argument("table", type=FILE)
@click.option(
    "--tenant", required=True, help="The tenant that the people belong to. Their ids become TENANT/ID."
)
@click.option("--days", default=180.0, show_default=True, help="How long the imported facts stay valid.")
@click.option("--scim", is_flag=True, help="TABLE is a SCIM 2.0 user or ListResponse (JSON).")
@click.option(
    "--page", "pages", type=FILE, multiple=True, help="A further page of the SCIM export. Repeatable."
)
@employers_option
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), required=True, help="The persons file to write."
)
@json_option
def import_people(
    table: Path,
    scim: bool,
    pages: tuple[Path, ...],
    employers: Path | None,
    out: Path,
    **options: Any,
) -> None:
    """Import facts about a tenant's people from a CSV table or a SCIM export."""
    if scim:
        count = people.import_scim((table, *pages), out, employers=employers, **options)
    elif pages:
        raise click.UsageError("--page needs --scim")
    else:
        if employers:
            say("warning: --employers is not used, because it applies only with --scim")
        count = people.import_table(table, out, **options)
    emit({"persons": count, "path": str(out)}, f"{count} persons in {out}")


@command.command()
@click.option("--model", required=True, help="The model's name, or the digest of its weights.")
@click.option(
    "--act",
    type=click.Choice(["access", "transfer"]),
    default="access",
    show_default=True,
    help="The action to decide on: using the model (access), or receiving it (transfer).",
)
@click.option(
    "--from", "start", required=True, metavar="TIME", help="The start of the period, with its time zone."
)
@click.option("--to", "end", required=True, metavar="TIME", help="The end of the period, with its time zone.")
@click.option("--persons", type=FILE, help="The persons to report on (JSONL).")
@click.option("--entities", type=FILE, help="Their organisations (JSONL).")
@click.option("--records", type=FILE, help="A file of a hub's decision records to replay.")
@home_option
@log_option
@json_option
def report(start: str, end: str, home: Home, log: str | None, **options: Any) -> None:
    """Report from the log who could use a model between two times, and why.

    With --records, each decision of a hub is computed again and compared with the Merkle root that the hub
    logged. Exits with status 1 if anything differs, or if records of the period are missing.
    """
    document = access.report(home, log, start=Instant.parse(start), end=Instant.parse(end), **options)
    lines = [
        f"{t['from']} to {t['until']}: {', '.join(t['in_force']) or '-'}" for t in document["directives"]
    ]
    lines += [
        f"{person['id']}: {span['from']} {span['decision']} ({span['reason']}) {span['directive'] or ''}"
        for person in document["persons"]
        for span in person["spans"]
    ]
    if replay := document.get("replay"):
        lines.append(f"{replay['records']} decisions replayed, {len(replay['different'])} differ")
        lines += replay["problems"]
    emit(document, "\n".join(lines))
    if replay and (replay["different"] or replay["problems"]):
        sys.exit(1)


@command.command()
@click.argument("request")
@click.option("--records", type=FILE, required=True, help="A file of the hub's decision records.")
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), required=True, help="The file for the proof."
)
@json_option
def prove(request: str, records: Path, out: Path) -> None:
    """Write the proof of one access decision.

    The proof holds the decision's record and its Merkle path to the root that was logged for that minute.
    """
    write_private(out, record.prove(record.read_records(records.read_bytes()), request))
    emit({"path": str(out)}, f"proof of {request} in {out}")


@command.command()
@click.argument("proof", type=FILE)
@home_option
@log_option
@json_option
def check(proof: Path, home: Home, log: str | None) -> None:
    """Check the proof of a single decision against the log, and replay the decision."""
    answer = check_proof(access.fetch_ledger(home, log, decisions=True), proof.read_bytes())
    emit(answer, f"{answer['id']}: {answer['decision']} ({answer['reason']}), as logged")
