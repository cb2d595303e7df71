"""A model reads the question, and everything that it writes is checked before it is run or shown.

    question + names ─▶ model ─▶ steps ─▶ gate ─▶ catalogue and cells ─▶ rows ─▶ answer
                          ▲                 │               │
                          └── one sentence ─┴───────────────┘        `TRIES` times at most

The question is put twice, the second time with tables and columns in reverse order. If the two readings give
different results, both are returned, and the person who asked chooses.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from mythos.errors import DataError, NetworkError
from mythos.synthesis.output.steps import PlanResult, fill, run
from mythos.synthesis.readers.endpoint import Complete
from mythos.synthesis.readers.prompt import Reply, messages, read_reply, schema
from mythos.synthesis.readers.reply_runner import Runner, cells_seen, for_person
from mythos.synthesis.sql.checks import Checks
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.terms import Language, Passage, Reason, View
from mythos.synthesis.text.passages import Passages

TRIES: Final = 3
_UNSURE: Final[dict[Language, str]] = {
    "en": "Asked again, the model said that the data cannot answer this.",
    "ja": "もう一度尋ねたところ、モデルはこのデータでは答えられないと判断しました。",
}
_LOOKED: Final = (
    "It has no quote yet. The passages found for it now stand first: give steps and quote together."
)
_ONLY_SEARCHED: Final = "The reply only asks for a search of the documents, and answers nothing yet"
_CLOSED: Final = re.compile(r"\bclosed: ?(\S+)")


@dataclass(frozen=True, slots=True)
class Refused:
    """Why the model gave no answer. If `final`, no other reader is tried."""

    reason: Reason
    why: str
    final: bool = False


@dataclass(slots=True)
class ModelReader:
    """Asks a model about one person's tables and documents.

    Attributes:
        like: finds approved questions that are similar to a given one.
        twice: whether the model is capable. If so, it gets feedback on its mistakes, and is asked a second
            time to compare the results. Otherwise it is asked once.
    """

    view: View
    cells: QuerySandbox
    checks: Checks
    documents: Passages
    complete: Complete
    like: Callable[[str], Sequence[Mapping[str, str]]] = field(default=lambda _question: ())
    twice: bool = True

    def read(self, question: str, language: Language) -> PlanResult | tuple[PlanResult, PlanResult] | Refused:
        """Return one reading (the steps and their results), two that disagree, or a refusal."""
        passages = self.documents.find(question)
        first = self._ask_model(question, language, passages)
        if isinstance(first, Refused) or not self.twice or not first.shown:
            return first
        second = self._ask_model(question, language, passages, first)
        if isinstance(second, Refused) and second.reason == "not_in_hub":
            return replace(first, doubts=(*first.doubts, _UNSURE[language]))
        if isinstance(second, Refused) or not second.shown or first.includes(second):
            return first
        return second if second.includes(first) else (first, second)

    def _ask_model(
        self, question: str, language: Language, passages: list[Passage], first: PlanResult | None = None
    ) -> PlanResult | Refused:
        """Get one reading from the model. Passages that it searches for are added to `passages`."""
        tried: list[tuple[str, str]] = []
        reported: set[str] = set()
        seen = cells_seen(self.view, self.checks)
        runner = Runner(self.view, self.cells, self.checks, self.documents, trusts=self.twice)
        for attempt in range(TRIES if self.twice else 1):
            request = messages(
                question,
                self.view,
                language,
                passages=passages,
                like=self.like(question),
                cells=seen,
                turned=first is not None,
                tried=tried,
            )
            try:
                text = self.complete(request, schema())
            except NetworkError as error:
                return Refused("cannot_plan", str(error))
            try:
                reply = read_reply(text)
                if reply.cannot:
                    return self._cannot(reply.cannot)
                if first is not None and reply.steps == first.steps:
                    return first
                if reply.look and not reply.quote:
                    hits = self._more_passages(reply)
                    if hits and attempt < TRIES - 1:
                        passages[:] = [*hits, *(one for one in passages if one not in hits)][:12]
                        tried.append((text, _LOOKED))
                        continue
                    if not reply.steps or attempt < TRIES - 1:  # else answer without a quote
                        raise DataError(_ONLY_SEARCHED, code="reply")
                read, hints = runner.run(
                    reply, question, passages, [one["sql"] for one in self.like(question)]
                )
                new = [one for one in (*read.doubts, *hints) if one not in reported]
                if not new or attempt == TRIES - 1:
                    return for_person(read, language)
                reported.update(new)
                tried.append((text, f"{new[0]} Keep your reply if it is right all the same."))
            except DataError as error:
                if error.code == "unread":  # a retry could only avoid the data that was asked for
                    return Refused("cannot_plan", error.message, final=True)
                tried.append((text, _feedback(error, text)))
        return Refused("cannot_plan", tried[-1][1])

    def _cannot(self, why: str) -> Refused:
        closed = _CLOSED.search(why)
        if closed is not None and closed[1].strip(".,") in self.view.closed:
            return Refused("not_permitted", closed[1].strip(".,"), final=True)
        return Refused("not_in_hub", why[:300], final=True)

    def _more_passages(self, reply: Reply) -> list[Passage]:
        look = reply.look
        if reply.steps and "{{" in look:
            look = fill(look, run(reply.steps, self.cells, self.view.catalog.today).results)
        return self.documents.find(look)


def _feedback(error: DataError, reply: str) -> str:
    """Word an error for the model, without the details of run-time errors, which may quote cells."""
    detail = error.found
    if error.code in {"query", "overflow"} and ("{{" in reply or not detail.startswith("Binder Error")):
        detail = detail.partition(":")[0]
    text = f"{error.message}; found {detail}" if detail else error.message
    return text if text.endswith((".", "?")) else f"{text}."
