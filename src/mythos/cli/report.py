"""`mythos report`: a file of questions answered in one document, every number and quote with its source."""

from __future__ import annotations

from datetime import date
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

import click

from mythos._base.extras import install_command
from mythos.cli._options import home_option, json_option
from mythos.cli._output import emit, say
from mythos.cli.ask.rights import decision, model_options, place_option, reader
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.synthesis.readers.endpoint import Complete
    from mythos.synthesis.reports.report import Heading
    from mythos.synthesis.terms import View


def _entries(file: str, view: View, complete: Complete | None) -> list[Heading | str]:
    """The questions of a file, or of a report that one sentence asks for."""
    from mythos.errors import InputError
    from mythos.synthesis.reports.report import planned, questions
    from mythos.synthesis.tables.sources import bounded_bytes

    if Path(file).is_file():
        try:
            return questions(bounded_bytes(Path(file)).decode())
        except UnicodeDecodeError as error:
            raise InputError("the questions are not UTF-8", found=file) from error
    if " " not in file.strip() and file.isascii():
        raise InputError("there is no such file of questions", found=file)
    if complete is None:
        raise InputError(
            "a report from one sentence needs a model that plans it",
            expected="--hub URL, or a file of questions",
            found=file[:120],
        )
    return planned(file, view, complete)


@click.command()
@click.argument("file", metavar="QUESTIONS.md|SENTENCE")
@click.option(
    "--data",
    "folder",
    required=True,
    type=click.Path(path_type=Path),
    help="A folder of tables and documents.",
)
@click.option("--as", "person", metavar="PERSON", help="Who asks: an id of `people` in catalog.yaml.")
@click.option(
    "--format", "kind", type=click.Choice(["md", "html"]), help="Default: as the name of --out ends."
)
@click.option("--out", required=True, type=click.Path(path_type=Path, dir_okay=False), help="Written anew.")
@model_options
@place_option
@home_option
@json_option
def command(
    file: str,
    folder: Path,
    person: str | None,
    kind: str | None,
    out: Path,
    hub: str | None,
    model: str | None,
    region: str | None,
    home: Home,
    as_json: bool,
) -> None:
    r"""Answer every question of QUESTIONS.md in one report: Markdown, or one HTML page with charts.

    In the place of the file may stand one sentence that says what the report is for: a model (--hub) then
    plans its questions. In a file there is one question a line, in English or Japanese; lines with `#` are
    headings. Every cell and quote carries the number of its source; what cannot be answered is shown with its
    reason. Only PERSON may be meant to read the report: it is written for its owner alone (mode 0600).

    \b
    mythos report questions.md --data company --as aoi --out report.html
    mythos report 質問.md --data company --as aoi --format md --out report.md
    mythos report "a quarterly review of sales for the board" --data company --as aoi --hub URL --out q.html
    """
    from mythos._base.files import private_folder, write_private
    from mythos.errors import InputError
    from mythos.synthesis.ask import Asker
    from mythos.synthesis.reports.pages import html, markdown
    from mythos.synthesis.reports.report import report
    from mythos.synthesis.tables.infer_catalog import load_catalog
    from mythos.synthesis.tables.view import view_for

    today = date.today()  # noqa: DTZ011 (the asker's own day)
    cache = private_folder(home.cache / "ask")
    catalog = load_catalog(folder, today=today, cache=cache)
    if out.exists() and Path(file).exists() and out.samefile(file):
        raise InputError("the report would replace its questions", found=str(out))
    if catalog.everybody_sees_all and out.resolve().is_relative_to(folder.resolve()):
        raise InputError("the report would become one of the folder's documents", found=str(out))
    view = view_for(catalog, person)
    complete = reader(hub, model)
    entries = _entries(file, view, complete)
    decide = decision(folder, region, home, today)
    with Asker(view, cache=cache, model=complete, decide=decide) as asker:
        made = report(entries, asker, view, say)
    kind = kind or ("html" if out.suffix.lower() in {".html", ".htm"} else "md")
    write_private(out, (html(made) if kind == "html" else markdown(made)).encode())
    if kind == "html" and any(a.chart for a in made.asked) and find_spec("vl_convert") is None:
        say(f"charts are left out; to have them: {install_command('synthesis')}")
    answers = [{"question": a.question, "answer": a.found, "chart": a.chart} for a in made.asked]
    refused = sum(a.found["kind"] == "refusal" for a in made.asked)
    body = {"out": str(out), "format": kind, "asked": len(answers), "refused": refused, "answers": answers}
    line = f"{out}: {len(answers)} questions, {refused} refused, {len(made.notes)} sources"
    emit(body, as_json=as_json, line=line)
