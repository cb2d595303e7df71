"""Checks and runs the SQL steps and quotes that a model wrote, for `readers.model` and for agents."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.gate import parse, whole_text
from mythos.synthesis.output.steps import PlanResult, final, run
from mythos.synthesis.readers.prompt import Reply, glossary
from mythos.synthesis.sql.checks import Checks
from mythos.synthesis.sql.constants import check_constants
from mythos.synthesis.sql.omissions import UnusedFinding
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.spellings import UnmatchedFinding
from mythos.synthesis.terms import Finding, Language, Passage, Step, View, literal
from mythos.synthesis.text.passages import Passages


@dataclass(frozen=True, slots=True)
class Runner:
    """Runs replies over one person's tables and documents.

    Attributes:
        trusts: whether the model is capable. If so, a fault that may be intended gives only a warning.
    """

    view: View
    cells: QuerySandbox
    checks: Checks
    documents: Passages
    trusts: bool = True

    def run(
        self, reply: Reply, question: str, passages: Sequence[Passage] = (), approved: Sequence[str] = ()
    ) -> tuple[PlanResult, list[str]]:
        """Check and run a reply; return its reading, and hints for the model.

        Args:
            reply: the steps and quotes.
            question: what they are to answer.
            passages: the passages that the model was shown.
            approved: the queries that it was shown, whose constants it may use.

        Raises:
            DataError: a fault, to be sent back to the model.
        """
        doubts: list[str] = []
        hints: list[str] = []
        quotes = tuple(self.documents.quoted(citation, passages) for citation in reply.quote)
        given = [question, *glossary(self.view, "en"), *(table.name for table in self.view.tables)]
        given += [*(quote.text for quote in quotes), *approved]
        quoted = " ".join(
            quote.text for quote, cited in zip(quotes, reply.quote, strict=True) if not cited.condition
        )

        def check(step: Step, tree: exp.Query) -> Step:
            if step.name.lower() in {table.name.lower() for table in self.view.tables}:
                raise DataError(f"the step {step.name} has the name of a table", code="reply")
            unfilled = self.cells.allowed(whole_text(tree.transform(_without_cell)))
            check_constants(parse(step.sql), " ".join(given), quoted)
            texts = [(text, text.name) for text in tree.find_all(exp.Literal)]
            answers_all = final(reply.steps) == [step] and not quotes and "{{" not in unfilled
            findings = self.checks.of(tree, question, is_part=not answers_all)
            for fault in findings.faults:
                if fault not in findings.guessed or not self.trusts:
                    raise DataError(fault, code="check")
            doubts.extend((*findings.guessed, *findings.doubts, *findings.losses))
            hints.extend(findings.hints if self.trusts else ())
            for text, before in texts:  # keep the spellings that the checks corrected
                step = replace(step, sql=step.sql.replace(literal(before), literal(text.name)))
            return step

        read = run(reply.steps, self.cells, self.view.catalog.today, check)
        quotes = tuple(
            quote
            for quote, citation in zip(quotes, reply.quote, strict=True)
            if not citation.condition or read.shows(citation.condition)
        )
        quotes = tuple({str(quote.source): quote for quote in quotes}.values())  # two may widen to one
        if (reply.quote or reply.look) and not quotes:
            read = replace(read, lacks_quote=True)  # not for the model: it reveals something about the rows
        kept = (
            one
            for one in doubts
            if not (isinstance(one, UnusedFinding) and one.text and read.shows(one.text))
        )
        return replace(read, quotes=quotes, doubts=tuple(dict.fromkeys(kept))), hints


def cells_seen(view: View, checks: Checks) -> dict[str, Sequence[str]]:
    """List the texts, by `table.column`, of the tables whose catalogue lets a model see them."""
    return {
        f"{table.name}.{column.name}": checks.sample(table, column)
        for table in view.tables
        if table.cells_to_model
        for column in table.columns
        if column.is_text
    }


def for_person(read: PlanResult, language: Language) -> PlanResult:
    """Translate a reading's doubts for the person, and add example values that a model may not see."""

    def said(doubt: str) -> str:
        if isinstance(doubt, UnmatchedFinding):
            return doubt.with_offer(language)
        return doubt.ja if language == "ja" and isinstance(doubt, Finding) else doubt

    return replace(read, doubts=tuple(map(said, read.doubts)))


def _without_cell(node: exp.Expr) -> exp.Expr:
    """Put the placeholder of a filled-in cell back, so that no message for the model quotes the cell."""
    return exp.Literal.string(node.meta["placeholder"]) if "placeholder" in node.meta else node
