"""A report as one HTML page that loads nothing and runs no script. Whatever comes from data is escaped.

The workings are folded on the screen, where a figure's link opens its own, and form an appendix on paper.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from html import escape
from importlib.resources import files
from typing import Any, Final

from mythos.synthesis.output.charts import svg
from mythos.synthesis.output.layout import Grid, as_text, visible
from mythos.synthesis.reports import pages
from mythos.synthesis.reports.notes import Note
from mythos.synthesis.reports.prose import Prose, Span
from mythos.synthesis.reports.report import Finding, Report
from mythos.synthesis.reports.words import word
from mythos.synthesis.reports.workings import WorkedStep, Working
from mythos.synthesis.terms import Language

Draw = Callable[[Mapping[str, Any]], str | None]
_POLICY: Final = "default-src 'none'; style-src 'unsafe-inline'"
_BARS_WIDTH: Final = 240
"""Bars are drawn narrow, so that they fit beside their table."""


def html(report: Report, draw: Draw = svg) -> str:
    """Write a report as one HTML page, with charts as inline SVG.

    Args:
        report: what to show.
        draw: renders a chart's specification as SVG. If it returns None, the chart is omitted.
    """
    language = report.language
    style = (files("mythos.synthesis.reports") / "report.css").read_text(encoding="utf-8")
    lines = [
        "<!doctype html>",
        f'<html lang="{language}"><head><meta charset="utf-8">',
        f"<title>{_text(report.title.prose.text)}</title>",
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f'<meta http-equiv="Content-Security-Policy" content="{_POLICY}">',
        f"<style>{style}</style></head><body><main>",
        f"<header><h1>{_sentence(report.title.prose.spans, language)}</h1>",
        f'<p class="small">{"<br>".join(map(_text, pages.head(report)))}</p></header>',
        *_notes(report.title.notes, language),
    ]

    if summary := pages.summary(report):
        items = (f"<li>{_text(question)} <b>{_text(text)}</b></li>" for question, text in summary)
        lines += [f"<h2>{word('summary', language)}</h2><ul>", *items, "</ul>"]

    for entry in report.entries:
        if isinstance(entry, Finding):
            lines += _finding(entry, language, draw)
        else:
            lines += [_prose(entry.prose, language), *_notes(entry.notes, language)]

    lines.append(f'<div class="appendix"><h2>{word("workings", language)}</h2>')
    lines.append(f'<p class="small">{word("how", language)}</p>')
    for working in report.workings:
        lines += _working(working, language)
    return "\n".join([*lines, *_files(report), "</div></main></body></html>", ""])


def _text(text: str) -> str:
    return escape(visible(text))


def _sentence(spans: Sequence[Span], language: Language) -> str:
    return "".join(_span(span, language) for span in spans)


def _span(span: Span, language: Language) -> str:
    text = _text(span.text)
    if span.kind == "unbound":
        text = f'<mark title="{word("unbound hint", language)}">{text}†</mark>'
    elif span.kind == "missing":
        text = f'<span class="doubted">{text}⚠</span>'
    elif span.kind != "text":
        warning = "⚠" if span.kind == "doubted" else ""
        reference = f"<sup>[{span.working}]</sup>"
        text = f'<a class="{span.kind}" href="#working-{span.working}">{text}{warning}{reference}</a>'

    text = f"<i>{text}</i>" if span.is_italic else text
    return f"<b>{text}</b>" if span.is_bold else text


def _prose(prose: Prose, language: Language) -> str:
    if prose.kind in {"bullets", "numbered"}:
        tag = "ul" if prose.kind == "bullets" else "ol"
        return f"<{tag}>{''.join(f'<li>{_sentence(item, language)}</li>' for item in prose.items)}</{tag}>"

    tag = f"h{min(max(prose.level, 2), 5)}" if prose.kind == "heading" else "p"
    return f"<{tag}>{_sentence(prose.spans, language)}</{tag}>"


def _notes(notes: Sequence[Note], language: Language) -> Iterator[str]:
    for text, is_warning in pages.note_lines(notes, language):
        yield f'<p class="{"warning" if is_warning else "small note"}">{_text(text)}</p>'


def _finding(finding: Finding, language: Language, draw: Draw) -> Iterator[str]:
    answer = finding.asked.found
    yield f'<section lang="{answer["language"]}">'
    if finding.level:
        yield f'<h{finding.level} class="question">{_text(finding.asked.question)}</h{finding.level}>'

    if finding.asked.working is None:
        refused = word("refused", answer["language"])
        yield f'<div class="warning"><p><b>{refused}</b> {_text(as_text(answer))}</p>'
        yield f'<p class="small">{_text(pages.why_refused(finding))}</p></div>'
        yield from (*_notes(finding.notes, language), "</section>")
        return

    chart = _chart(finding.asked.chart, draw)
    for block, place in pages.cited_blocks(answer, language):
        cite = f"<cite>{_text(place)}</cite>" if place else ""
        if isinstance(block, Grid):
            yield f'<div class="exhibit">{chart}{_table(block)}</div>'
            chart = ""
        elif block.is_quote:
            yield f"<blockquote>{_text(block.text)}{cite}</blockquote>"
        else:
            yield f'<p class="answer">{_text(block.text)}{cite}</p>'

    yield from _notes(finding.notes, language)
    number = finding.asked.working.number
    link = f'<a href="#working-{number}">{word("working", language)} [{number}]</a>'
    source = " · ".join(filter(None, (_text(pages.reading(finding)), link)))
    yield f'<p class="small source">{source}</p></section>'


def _chart(specification: Mapping[str, Any] | None, draw: Draw) -> str:
    if specification is None:
        return ""

    has_bars = isinstance(specification["height"], Mapping)
    drawn = draw({**specification, "width": _BARS_WIDTH} if has_bars else specification)
    if drawn is None:
        return ""

    title = _text(specification["description"])
    return (
        f'<figure role="img" aria-label="{title}"><figcaption>{title}</figcaption>{visible(drawn)}</figure>'
    )


def _table(grid: Grid) -> str:
    kinds = [' class="number"' * numbers for numbers in grid.numbers]

    def row(cells: list[str], tag: str) -> str:
        own = (f"<{tag}{kind}>{_text(cell)}</{tag}>" for cell, kind in zip(cells, kinds, strict=True))
        return f"<tr>{''.join(own)}</tr>"

    header, *rows = grid.rows
    body = "\n".join(row(cells, "td") for cells in rows)
    return f'<div class="wide"><table><thead>{row(header, "th")}</thead>\n{body}</table></div>'


def _working(working: Working, language: Language) -> Iterator[str]:
    yield f'<details class="working"><summary>[{working.number}] {_text(working.title)}</summary>'
    yield f'<div id="working-{working.number}">'
    yield from (f"<p>{_text(line)}</p>" for line in working.lines)
    for step in working.steps:
        yield from _step(step, language)
    yield "</div></details>"


def _step(step: WorkedStep, language: Language) -> Iterator[str]:
    if step.name:
        yield f'<p class="step">{_text(word("step", language, name=step.name))}</p>'
    yield f"<pre>{_text(step.sql)}</pre>"

    for read in step.inputs:
        lines = "".join(f"<br>{_text(line)}" for line in read.lines)
        yield f'<p class="label"><b>{_text(read.title)}</b>{lines}</p>'
        if read.cells is not None:
            yield _table(read.cells)
    yield f'<p class="label"><b>{_text(step.result_title)}</b></p>{_table(step.result)}'


def _files(report: Report) -> Iterator[str]:
    language = report.language
    yield f'<details class="working files"><summary>{word("read", language)}</summary><div>'
    if report.sources:
        yield f"<p>{word('holds', language, digest=report.capture)}</p>{_table(pages.files_read(report))}"
    else:
        yield f"<p>{word('no table', language)}</p>"

    if report.skipped:
        items = "".join(f"<li>{_text(part)}</li>" for part in report.skipped)
        yield f"<p>{word('skipped', language)}</p><ul>{items}</ul>"
    yield "</div></details>"
