"""`mythos regimes`: determine which law applies and why, run test cases, and check custom rules."""

from __future__ import annotations

import functools
import sys
from collections.abc import Callable
from dataclasses import asdict, replace
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from mythos.cli import regimes_memo, regimes_pack, regimes_verdict
from mythos.cli._actor import acting
from mythos.cli._options import FILE, FOLDER, home_option, json_option
from mythos.cli._output import emit, say, wants_json
from mythos.home.layout import Home
from mythos.home.party import Party

if TYPE_CHECKING:
    from mythos.regimes import Pack
    from mythos.regimes.changes import Change

QUIET: Final = ("not_examined", "below_threshold", "excluded", "out_of_scope", "not_in_force")


def _to_day(_context: click.Context, parameter: click.Parameter, value: str | None) -> date | None:
    from mythos.regimes.scalar import day

    return None if value is None else day(value, f"--{parameter.name}")


def _day(name: str, *, required: bool = True, help_: str = "") -> Callable[[Any], Any]:
    return click.option(name, required=required, metavar="DATE", callback=_to_day, help=help_)


regimes_option = click.option(
    "--regimes",
    "folder",
    type=FOLDER,
    help="A folder of your own legal rules (instruments), which are added to the built-in ones.",
)


def with_law(function: Callable[..., None]) -> Callable[..., None]:
    """Add `--home` and `--regimes`; the function receives `pack`, the legal rules that they select."""

    @functools.wraps(function)
    def wrapper(*, home: Home, folder: Path | None, **options: Any) -> None:
        from mythos.home.law import law_of

        function(pack=law_of(home, folder), **options)

    return regimes_option(home_option(wrapper))


@click.group(short_help="Find which legal rules apply to a model on a route and a date.")
def command() -> None:
    r"""Find which legal regimes, such as export controls, apply to a model on a route and a date, and why.

    Each legal rule is called an instrument.

    \b
    mythos regimes determine facts.yaml
    mythos regimes determine facts.yaml --on 2026-05-02 --route US:JP:weights,JP:SG:api --json
    mythos regimes memo --hub "Osaka, JP" --model facts.yaml --customers customers.csv
    """


command.add_command(regimes_memo.command)
command.add_command(regimes_pack.command)


@command.command()
@click.argument("facts", type=FILE)
@_day("--on", required=False, help_="The date to evaluate. Default: today, in UTC.")
@click.option(
    "--route",
    metavar="FROM:TO[:ACT],…",
    help="The legs of the route between countries. ACT is weights, api, hardware or none.",
)
@regimes_option
@click.option(
    "--language",
    type=click.Choice(["en", "ja"]),
    default="en",
    show_default=True,
    help="The language to print.",
)
@click.option("--trace", is_flag=True, help="Print every line of reasoning.")
@click.option("--append", is_flag=True, help="Sign the determination and append it to the log.")
@click.option(
    "--weights", metavar="DIGEST", help="With --append: the weights that the determination is about."
)
@click.option("--name", metavar="NAME", help="With --append: the model's name.")
@acting("owner")
def determine(
    actor: Party,
    facts: Path,
    on: date | None,
    route: str | None,
    folder: Path | None,
    language: str,
    trace: bool,
    append: bool,
    weights: str | None,
    name: str | None,
) -> None:
    r"""Give the legal verdict on a route for one day, with the rules that lead to it.

    The verdict is one of five: barred, a lawyer decides, facts are missing, the country was not examined, or
    no bar in the law examined. FACTS is a YAML file with the names that `mythos regimes facts` prints. A fact
    that is left out or null is unknown, unless the verdict names it as presumed. The exit status is 0 for any
    verdict. With --append the verdict is for a grant: the compute in the log counts too, and the weights
    reach the hub on any route.

    \b
    mythos regimes determine facts.yaml --on 2026-11-23 --trace
    mythos regimes determine facts.yaml --on 2026-11-23 --append --weights sha256:… --name my-model
    """
    from mythos.errors import InputError
    from mythos.home.law import law_of
    from mythos.operations import regimes
    from mythos.units import Instant

    on = on or Instant.now().datetime.date()
    pack = law_of(actor.home, folder)
    question = regimes.read_question(facts, route)
    if append:
        from mythos.evidence.statement import Subject
        from mythos.home import names
        from mythos.operations.regimes.model_compute import known_to_owner, record_if_verifiable

        if weights is None or name is None:
            expected = "--weights DIGEST and --name NAME with --append"
            raise InputError("--append needs the model that the determination is about", expected=expected)
        subject = Subject(name, names.weights(actor, weights))
        record = record_if_verifiable(actor)
        compute = known_to_owner(actor, record, subject.digest, question.facts)
        question = replace(question, compute=compute)
        body = regimes.answer(question, on, pack)
        logged = regimes.append(actor, question, body, subject, record)
        body = body | asdict(logged)
    else:
        body = regimes.answer(question, on, pack)

    if wants_json():
        emit(body)
    else:
        regimes_verdict.show(
            body, pack, language, trace=trace, presumptions=question.presumptions(pack, language)
        )
        if append:
            click.echo(f"logged at index {body['index']}")


@command.command()
@click.argument("file", type=FILE)
@with_law
@json_option
def cases(file: Path, pack: Pack) -> None:
    r"""Check that each case in a file has the verdict or the outcomes that it expects.

    The exit status is 1 if any case or variant fails.

    \b
    mythos regimes cases cases.yaml --json
    """
    from mythos.operations.regimes import warn_of_unknown
    from mythos.regimes.cases import check, unknown_facts
    from mythos.regimes.pack import load

    document = load(file)
    result = check(document, pack, file.name)
    warn_of_unknown(unknown_facts(document, pack, file.name))
    for row in result["failed"]:
        variant = "" if row["variant"] is None else f" variant {row['variant']}"
        say(f"{row['case']}{variant}: {row['instrument']} is {row['got']}, expected {row['expected']}")
    emit(result, f"{result['passed']} of {result['checked']} outcomes as expected")
    if result["failed"]:
        sys.exit(1)


@command.command()
@click.argument("folder", type=FOLDER)
@home_option
@json_option
def lint(folder: Path, home: Home) -> None:
    r"""Check your own legal rules (instruments) in DIR/*.yaml, and their test cases in DIR/cases/*.yaml.

    \b
    mythos regimes lint my-regimes
    """
    from mythos.home.law import law_of
    from mythos.regimes import lint as over_folder

    problems = over_folder(folder, law_of(home))
    emit({"problems": problems}, "\n".join(problems) or "nothing is missing")
    if problems:
        sys.exit(1)


@command.command()
@click.argument("facts", type=FILE)
@_day("--on", help_="The date for the panel that varies compute.")
@_day("--from", required=False, help_="First day. Default: 2023-10-01.")
@_day("--to", required=False, help_="Last day. Default: 2028-01-01.")
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), help="Write the chart to this SVG file."
)
@with_law
@json_option
def sweep(facts: Path, on: date, out: Path | None, pack: Pack, **days: date | None) -> None:
    r"""Chart which legal rules apply to one model as the date and its training compute vary.

    \b
    mythos regimes sweep facts.yaml --on 2026-11-23 --out sweep.svg
    """
    from mythos.operations.regimes import read_question, sweep_over

    between = days["from"] or date(2023, 10, 1), days["to"] or date(2028, 1, 1)
    rows = sweep_over(read_question(facts), on, between, pack, out)

    table: dict[str, object] = {}
    for row in rows:
        table[row.instrument.id] = {
            "time": [{"from": span.says, "outcome": span.outcome} for span in row.time],
            "compute": [{"operations": span.says, "outcome": span.outcome} for span in row.compute],
        }

    lines = [
        f"{row.instrument.id}\n  "
        + "\n  ".join(f"{s.says:>14}  {s.outcome}" for s in (*row.time, *row.compute))
        for row in rows
        if row.alive
    ]
    picture = None if out is None else str(out)
    emit({"on": str(on), "instruments": table, "picture": picture}, "\n".join(lines))


@command.command()
@_day("--from", help_="Show changes after this date.")
@_day("--to", help_="Show changes up to this date.")
@click.option(
    "--facts",
    type=FILE,
    help="Show what changed for the facts in this file, instead of what changed in the rules.",
)
@click.option(
    "--route", metavar="FROM:TO[:ACT],…", help="With --facts: the legs of the route, as for `determine`."
)
@with_law
@json_option
def diff(facts: Path | None, route: str | None, pack: Pack, **days: date) -> None:
    r"""Show what changed between two dates, either in the legal rules or for the facts of one case.

    \b
    mythos regimes diff --from 2025-12-31 --to 2026-12-21
    mythos regimes diff --from 2026-10-31 --to 2026-12-21 --facts facts.yaml --route US:SG:hardware
    """
    from mythos.operations.regimes import changes_for, read_question
    from mythos.regimes.changes import changes
    from mythos.regimes.determine import state_of

    if facts is None and route is not None:
        raise click.UsageError("--route needs --facts FILE")
    if facts is None:
        changed = changes(days["from"], days["to"], pack)
    else:
        changed = changes_for(read_question(facts, route), days["from"], days["to"], pack)
    shown = [
        change
        for change in changed
        if not (facts and {change.was, change.becomes} <= set(QUIET) - set(pack[change.instrument].bars_when))
    ]
    lines = [_describe_change(change) for change in shown]
    if hidden := len(changed) - len(shown):
        lines.append(f"changes in rules that apply neither before nor after: {hidden} (see --json)")
    rows = [change.to_dict() for change in changed]
    emit({"changes": rows}, "\n".join(lines) or "nothing changed")
    if not wants_json() and (law := state_of(pack, days["to"])).law_warns:
        say(f"mythos: {law.law_line('en')}")


def _describe_change(change: Change) -> str:
    needs = f"needs {', '.join(change.needs)}" if change.needs else ""
    outcome = f"{change.was or '·'} → {change.becomes}"
    parts = (str(change.on), change.to_dict()["leg"], change.instrument, outcome, needs)
    return "  ".join(part for part in parts if part) + f"  ({change.cite})"


@command.command(name="list")
@with_law
@json_option
def list_(pack: Pack) -> None:
    """List every legal rule (instrument), what it is, and the date up to which it was verified."""
    rows = [
        {
            "id": rule.id,
            "title": {"en": rule.title.en, "ja": rule.title.ja or rule.title.en},
            "jurisdiction": rule.jurisdiction,
            "effect": rule.effect,
            "verified_to": str(rule.verified_to),
            "user": rule.user,
        }
        for rule in pack.instruments
    ]
    lines = [
        f"{rule.id:30} verified to {rule.verified_to}  {rule.title.ja or rule.title.en} / {rule.title.en}"
        for rule in pack.instruments
    ]
    lines += [f"amended by {pack.edition}"] if pack.edition else []
    result = {
        "instruments": rows,
        "pack": str(pack.digest),
        "edition": pack.edition and pack.edition.to_dict(),
    }
    emit(result, "\n".join(lines))


@command.command()
@click.option(
    "--route",
    metavar="FROM:TO[:ACT],…",
    help="Include only the facts that the law asks for on this route, in groups.",
)
@click.option("--out", type=click.Path(path_type=Path, dir_okay=False), help="Write to this new file.")
@with_law
@json_option
def facts(route: str | None, out: Path | None, pack: Pack) -> None:
    r"""Write a commented template for the facts about your own model. Facts left as null are unknown.

    \b
    mythos regimes facts --route US:JP --out facts.yaml
    mythos regimes facts                                   every fact that you can state
    """
    from mythos.errors import InputError
    from mythos.operations.regimes import every_fact, facts_template
    from mythos.units import Instant

    text = facts_template(route, Instant.now().datetime.date(), pack) if route else every_fact(pack)
    if out is not None:
        if out.exists():
            raise InputError(f"{out} exists, and may hold your facts", advice="Name another file.")
        out.write_text(text, encoding="utf-8")
    described = {
        name: {"type": fact.type, "one_of": list(fact.one_of), "en": fact.en, "ja": fact.ja}
        for name, fact in pack.vocabulary.items()
    }
    emit(described, f"wrote {out}: fill in what you know" if out else text.rstrip())
