"""`mythos report`: answer a file of questions in one document, with a source for every number and quote."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from mythos.cli._options import home_option, json_option
from mythos.cli._output import emit
from mythos.cli.ask.options import data_options


@click.command()
@click.argument("file", metavar="QUESTIONS.md|SENTENCE")
@data_options
@click.option(
    "--format",
    "kind",
    type=click.Choice(["md", "html"]),
    help="The report's format. Default: taken from the file extension of --out.",
)
@click.option(
    "--out",
    required=True,
    type=click.Path(path_type=Path, dir_okay=False),
    help="The file to write. An existing file is replaced.",
)
@home_option
@json_option
def command(file: str, kind: str | None, out: Path, **inquiry: Any) -> None:
    r"""Answer every question of QUESTIONS.md in one report: Markdown, or one HTML page with charts.

    The file has one question per line, in English or Japanese; lines with `#` are headings. If its first
    line is `<!-- mythos: prose -->`, it holds your own text with named queries, whose figures you cite as
    `{{name.column}}`. Instead of a file, you can give one sentence that says what the report is for, and a
    model (--hub) then plans the questions.

    An appendix leads from each figure to its cells. A question that cannot be answered is shown with the
    reason. The report may contain data that only PERSON may see, so only the file's owner can read it
    (mode 0600).

    \b
    mythos report questions.md --data company --as aoi --out report.html
    mythos report 質問.md --data company --as aoi --format md --out report.md
    mythos report "a quarterly review of sales for the board" --data company --as aoi --hub URL --out q.html
    """
    from mythos.operations.asking import DataQuery

    kind = kind or ("html" if out.suffix.lower() in {".html", ".htm"} else "md")
    made = DataQuery(**inquiry).report(file, out, html=kind == "html")
    answers = [{"question": a.question, "answer": a.found, "chart": a.chart} for a in made.asked]
    refused = sum(a.found["kind"] == "refusal" for a in made.asked)
    body = {"out": str(out), "format": kind, "asked": len(answers), "refused": refused, "answers": answers}
    line = f"{out}: {len(answers)} questions, {refused} refused, {len(made.workings)} sources"
    emit(body, line)
