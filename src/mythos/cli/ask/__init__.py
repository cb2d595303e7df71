"""`mythos ask`: answer a question from a folder's tables and documents, with a source for every number."""

from __future__ import annotations

import atexit
import gc
from typing import Any

import click

from mythos.cli._options import home_option, json_option
from mythos.cli._output import emit
from mythos.cli.ask.options import data_options
from mythos.synthesis.output.layout import as_text


@click.command()
@click.argument("question")
@data_options
@click.option(
    "--yes",
    "reading",
    is_flag=False,
    flag_value=1,
    type=click.IntRange(1, 2),
    metavar="[N]",
    help="Confirm the interpretation of QUESTION that was just shown (number N, if there were two), so "
    "that the question needs no model next time.",
)
@click.option(
    "--show-sources", is_flag=True, help="Print the query or document behind each part of the answer."
)
@home_option
@json_option
def command(question: str, reading: int | None, show_sources: bool, **inquiry: Any) -> None:
    r"""Answer QUESTION, in English or Japanese, from the tables and documents of a folder.

    With --hub, a language model turns the question into SQL, which is checked and run here; the model sees
    no rows. Without it, simple questions work, such as "total amount by region in 2025".
    Every number comes from rows that PERSON may see. A question that cannot be answered is refused with a
    reason: no_data, not_permitted, not_in_hub or cannot_plan.

    \b
    mythos ask "What were total sales in FY2024?" --data company --as aoi
    mythos ask "2024年度の地域別の売上は?" --data company --as aoi --show-sources
    mythos ask "How many orders were shipped in April 2025?" --data folder-of-csv --json
    mythos ask "Which region grew fastest, and why?" --data company --as aoi --hub http://127.0.0.1:8642
    """
    from mythos.operations.asking import DataQuery

    atexit.register(gc.freeze)  # skip the final garbage collection, a tenth of a cached answer's time
    response = DataQuery(**inquiry).answer(question, confirm=reading)
    emit(response, _line(response, sources=show_sources))


def _line(response: dict[str, Any], *, sources: bool) -> str:
    text = as_text(response)
    checks = [f"  check: {doubt}" for doubt in response.get("doubts", ())]
    if response["kind"] == "refusal":
        lines = [text, f"  {response['reason']}" + (f": {response['why']}" if response["why"] else "")]
        lines += checks
        for number, one in enumerate(response.get("readings", ()), 1):
            reading = _line(one, sources=sources).replace("\n", "\n     ")
            lines.append(f"  {number}) {reading}\n     to choose it: --yes {number}")
        return "\n".join([*lines, *([f"  {response['advice']}"] if "advice" in response else [])])
    steps = response["read_as"].replace("\n", "\n           ")
    lines = [text, *([f"  read as: {steps}"] if steps else []), *checks]
    if sources:
        refs: dict[str, list[str]] = {}
        for ref, source in response["refs"].items():
            place = (
                source.get("sql")
                or source.get("expression")
                or f"{source.get('file')} bytes {source.get('span')}"
            )
            refs.setdefault(place, []).append(ref)
        lines += [f"  {', '.join(names)}: {place}" for place, names in refs.items()]
    return "\n".join(lines)
