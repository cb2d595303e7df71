"""What the Markdown and the HTML of a report share: its head, its summary, and the wording of its notes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from mythos.synthesis.output.layout import Grid, Line, blocks
from mythos.synthesis.reports.notes import Note, without_remarks
from mythos.synthesis.reports.report import Finding, Passage, Report
from mythos.synthesis.reports.words import word
from mythos.synthesis.reports.workings import place_of_quote
from mythos.synthesis.terms import Language


def head(report: Report) -> list[str]:
    """Say who asked and when, and count what the reader must not overlook."""
    language = report.language
    asked = len(report.asked)
    refused = sum(entry.found["kind"] == "refusal" for entry in report.asked)
    doubted = sum(entry.found["kind"] == "answer" and "doubts" in entry.found for entry in report.asked)
    passages = [entry for entry in (report.title, *report.entries) if isinstance(entry, Passage)]
    kinds = [span.kind for passage in passages for span in passage.prose.spans]

    lines = [word("asked", language, person=report.person, today=report.today)]
    counts = {"doubted": doubted, "unbound": kinds.count("unbound")}
    if report.is_authored:
        findings = [entry for entry in report.entries if isinstance(entry, Finding)]
        counts["failed"] = kinds.count("missing") + sum(own.asked.working is None for own in findings)
    else:
        lines.append(word("counts", language, asked=asked, answered=asked - refused, refused=refused))
    return lines + [word(key, language, count=count) for key, count in counts.items() if count]


def summary(report: Report) -> list[tuple[str, str]]:
    """Of a list of questions, pick those whose answer is one line, and needs no warning or note beside it."""
    lines: list[tuple[str, str]] = []
    for entry in report.entries:
        if isinstance(entry, Finding) and entry.asked.working is not None and not entry.notes:
            match list(blocks(entry.asked.found)):
                case [Line(text, False)]:
                    lines.append((entry.asked.question, text))
                case _:
                    continue
    return lines if not report.is_authored and len(lines) < len(report.asked) else []


def cited_blocks(answer: Mapping[str, Any], language: Language) -> Iterator[tuple[Grid | Line, str]]:
    """List an answer's tables and lines without its remarks. A quotation comes with its file and page."""
    quotes = [part for part in answer["parts"] if "quote" in part]
    for block in blocks(without_remarks(answer)):
        if quotes and isinstance(block, Line) and quotes[0]["shown"] in block.text:
            yield block, place_of_quote(answer["refs"][quotes.pop(0)["quote"]], language)
        else:
            yield block, ""


def reading(finding: Finding) -> str:
    """Say how a question of one step was read. For several steps, the workings say that."""
    answer = finding.asked.found
    working = finding.asked.working
    if not finding.level or working is None or len(working.steps) != 1 or "\n" in answer["read_as"]:
        return ""

    text: str = answer["read_as"]
    if limit := answer.get("limit"):  # it is among the notes
        text = text.replace(f" ({limit})", "").replace(f"（{limit}）", "")
    return word("read as", answer["language"]) + text


def note_lines(notes: Sequence[Note], language: Language) -> list[tuple[str, bool]]:
    """Word the notes of one place, each with whether it is a warning. Those printed above are only named."""
    lines: list[tuple[str, bool]] = []
    for is_warning in (True, False):
        lead = word("check", language) if is_warning else ""
        own = [note for note in notes if note.is_warning == is_warning]
        for note in own:
            if not note.is_repeated:
                working = f" [{note.working}]" if note.working else ""
                lines.append((f"({note.label}) {lead}{note.text}{working}", is_warning))

        if repeated := sorted(f"({note.label})" for note in own if note.is_repeated):
            lines.append((lead + word("see", language, labels=", ".join(repeated)), is_warning))
    return lines


def why_refused(finding: Finding) -> str:
    """Give a refusal's reason, after what was asked if no heading says that."""
    answer = finding.asked.found
    is_named = finding.level or finding.asked.question[:100] in answer["why"]
    asked = "" if is_named else finding.asked.question
    return ": ".join(filter(None, (asked, answer["reason"], answer["why"])))


def files_read(report: Report) -> Grid:
    """List the tables that were used, with their files and digests."""
    header = [word(key, report.language) for key in ("table", "file", "digest")]
    return Grid([header, *map(list, report.sources)], [False] * 3)
