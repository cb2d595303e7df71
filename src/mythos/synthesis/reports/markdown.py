"""A report as Markdown, with its workings in an appendix. Whatever comes from data is escaped."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from mythos.synthesis.output.layout import Grid, as_text, escaped, markdown_table, visible
from mythos.synthesis.reports import pages
from mythos.synthesis.reports.notes import Note
from mythos.synthesis.reports.prose import Prose, Span
from mythos.synthesis.reports.report import Finding, Report
from mythos.synthesis.reports.words import word
from mythos.synthesis.reports.workings import Working
from mythos.synthesis.terms import Language


def markdown(report: Report) -> str:
    """Write a report as Markdown. A number in brackets after a figure names its working."""
    language = report.language
    paragraphs = [
        f"# {_sentence(report.title.prose.spans)}",
        "  \n".join(map(escaped, pages.head(report))),
        *_notes(report.title.notes, language),
    ]

    if summary := pages.summary(report):
        paragraphs.append(f"## {word('summary', language)}")
        paragraphs.append(
            "\n".join(f"- {escaped(question)} **{escaped(text)}**" for question, text in summary)
        )

    for entry in report.entries:
        paragraphs += _finding(entry, language) if isinstance(entry, Finding) else [_prose(entry.prose)]
        paragraphs += _notes(entry.notes, language)

    paragraphs += [f"## {word('workings', language)}", word("how", language)]
    for working in report.workings:
        paragraphs += _working(working, language)
    return "\n\n".join([*paragraphs, *_files(report)]) + "\n"


def _sentence(spans: Sequence[Span]) -> str:
    return "".join(map(_span, spans))


def _span(span: Span) -> str:
    text = escaped(span.text)
    emphasis = "*" * (2 * span.is_bold + span.is_italic)
    if emphasis and text.strip():
        text = re.sub(r"\S(?:.*\S)?", lambda words: f"{emphasis}{words[0]}{emphasis}", text)

    if span.kind == "unbound":
        return f"{text}†"
    warning = "⚠" if span.kind in {"doubted", "missing"} else ""
    return text + warning + (f" \\[{span.working}\\]" if span.working else "")


def _prose(prose: Prose) -> str:
    sentences = map(_sentence, prose.items)
    match prose.kind:
        case "heading":
            return f"{'#' * min(max(prose.level, 2), 5)} {_sentence(prose.spans)}"
        case "bullets":
            return "\n".join(f"- {sentence}" for sentence in sentences)
        case "numbered":
            return "\n".join(f"{number}. {sentence}" for number, sentence in enumerate(sentences, 1))
        case "paragraph":
            return _sentence(prose.spans)


def _notes(notes: Sequence[Note], language: Language) -> list[str]:
    lines = pages.note_lines(notes, language)
    return [
        f"> **{escaped(text)}**" if is_warning else f"*{escaped(text.strip())}*" for text, is_warning in lines
    ]


def _finding(finding: Finding, language: Language) -> Iterator[str]:
    answer = finding.asked.found
    if finding.level:
        yield f"{'#' * finding.level} {escaped(finding.asked.question)}"

    if finding.asked.working is None:
        refused = f"**{word('refused', answer['language'])}** {escaped(as_text(answer))}"
        yield f"> {refused}  \n> {escaped(pages.why_refused(finding))}"
        return

    for block, place in pages.cited_blocks(answer, language):
        if isinstance(block, Grid):
            yield markdown_table(block)
        else:
            yield "> " * block.is_quote + escaped(block.text) + (f" — {escaped(place)}" if place else "")

    working = f"{word('working', language)} [{finding.asked.working.number}]"
    yield f"*{escaped(' · '.join(filter(None, (pages.reading(finding), working))))}*"


def _working(working: Working, language: Language) -> Iterator[str]:
    yield f"### \\[{working.number}\\] {escaped(working.title)}"
    yield from map(escaped, working.lines)

    for step in working.steps:
        if step.name:
            yield f"**{escaped(word('step', language, name=step.name))}**"

        sql = visible(step.sql)
        fence = "`" * max(3, 1 + max(map(len, re.findall("`+", sql)), default=0))
        yield f"{fence}sql\n{sql}\n{fence}"

        for read in step.inputs:
            yield "  \n".join(map(escaped, (read.title, *read.lines)))
            if read.cells is not None:
                yield markdown_table(read.cells)
        yield escaped(step.result_title)
        yield markdown_table(step.result)


def _files(report: Report) -> Iterator[str]:
    yield f"## {word('read', report.language)}"
    if not report.sources:
        yield word("no table", report.language)
        return

    yield word("holds", report.language, digest=f"`{report.capture}`")
    yield markdown_table(pages.files_read(report))
    if report.skipped:
        yield word("skipped", report.language)
        yield "\n".join(f"- {escaped(part)}" for part in report.skipped)
