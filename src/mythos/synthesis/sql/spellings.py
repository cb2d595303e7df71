"""Correct a query's string literals to the spelling in the cells, and report those that match no cell."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from difflib import get_close_matches
from typing import Final

from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.sql.omissions import stands
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import Tables, excludes, text_filters
from mythos.synthesis.terms import Column, Finding, Language, Table, language_of, literal, quote
from mythos.synthesis.values import fold

_MAX_COMPARED: Final = 3_000
_MAX_OFFERED: Final = 8
_DENIAL: Final = re.compile(
    r"\b(?:no[nt]?|never|without|outside|except|exclud\w+|other|besides|apart)\b|n't|以外|除|ない|未"
)
_TOTALS: Final = ("total", "計", "総数", "全国", "全体")


class UnmatchedFinding(Finding):
    """The finding that a string literal matches no cell.

    Attributes:
        offered: values that do exist. They are shown to the person, never to the model.
        is_hint: only the model is told, because it excluded a value that the question does not exclude.
    """

    offered: Sequence[str] = ()
    is_hint = False

    def with_offer(self, language: Language) -> str:
        """Return the message for the person who asked, with examples of existing values."""
        listed = ", ".join(self.offered)
        if language == "ja":
            return f"{self.ja}値の例: {listed}" if listed else self.ja
        return f"{self} It has: {listed}" if listed else self


def corrected(
    tree: exp.Query, tables: Tables, cells: QuerySandbox, question: str
) -> Iterator[UnmatchedFinding]:
    """Correct literals that differ from a cell only in case, and report unmatched ones that may matter.

    A model that sees no cells lists spellings (`IN ('USA', 'US')`) and excludes totals as a precaution. That
    is harmless unless the question names the text, a cell is similar to it, or nothing at all is selected.
    """
    asked = fold(question).lower()
    for table, column, texts in text_filters(tree, tables):
        missing = [text for text in texts if not _matches(table, column, text, cells)]
        if not missing:
            continue
        values = _frequent(table, column, cells)
        listed = {text.name for text in texts}
        others = {cell.lower(): cell for cell in values if cell not in listed}
        japanese = language_of(" ".join(values)) == "ja"
        all_missing = len(missing) == len(texts) and not _is_spare(texts[0], tables, cells)
        is_unasked = excludes(texts[0]) and not _DENIAL.search(asked)
        for text in missing:
            near = [others[cell] for cell in get_close_matches(text.name.lower(), others, cutoff=0.75)]
            is_meant = bool(near) or (_is_named(text, asked) and not _is_respelt(text, tables, cells, asked))
            if (all_missing or is_meant) and text.name not in _alternatives(text, tables, cells):
                name = text.meta.get("placeholder", text.name)
                place = f"{table.name}.{column.name}"
                why = ", whose cells are in Japanese." if japanese and name.isascii() else "."
                why = _elsewhere(table, column, text, tables, cells) or why
                doubt = UnmatchedFinding(
                    f"'{name}' matches no cell of {place}{why}",
                    f"「{name}」は {place} のどの値とも一致しません。",
                )
                offered = list(dict.fromkeys([*near, *values]))
                doubt.offered = [*offered[:_MAX_OFFERED], *["…"] * (len(offered) > _MAX_OFFERED)]
                doubt.is_hint = is_unasked and not is_meant and not (japanese and name.isascii())
                yield doubt


def _is_named(text: exp.Literal, asked: str) -> bool:
    return stands(fold(text.name).lower().strip("%"), asked)


def _is_respelt(text: exp.Literal, tables: Tables, cells: QuerySandbox, asked: str) -> bool:
    """Whether enough alternative spellings match to cover the values named, as in `'FY5' OR 'R5'`."""
    named = {
        other.name for *_, texts in _sibling_tests(text, tables) for other in texts if _is_named(other, asked)
    }
    return len(named) <= len({*_alternatives(text, tables, cells)})


def _is_spare(text: exp.Literal, tables: Tables, cells: QuerySandbox) -> bool:
    """Whether a failed comparison is harmless: it excludes totals, or an alternative in its OR matches."""
    test = text.parent or text
    if excludes(text):
        return any(word in other.name.lower() for word in _TOTALS for other in test.find_all(exp.Literal))
    return bool(_alternatives(text, tables, cells))


def _sibling_tests(text: exp.Literal, tables: Tables) -> list[tuple[Table, Column, list[exp.Literal]]]:
    """List the comparisons of the OR that a text stands in, and of the same text in a UNION's other parts."""
    either = text.parent or text
    while isinstance(either.parent, exp.Or | exp.Paren):
        either = either.parent
    beside = [*text_filters(either, tables)]
    union = text.find_ancestor(exp.Union)
    while union is not None and isinstance(union.parent, exp.Union):
        union = union.parent
    if union:
        beside += [test for test in text_filters(union, tables) if test[2] == [text]]
    return beside


def _alternatives(text: exp.Literal, tables: Tables, cells: QuerySandbox) -> list[str]:
    """List the alternatives to this literal that match a cell."""
    beside = _sibling_tests(text, tables)
    return [
        other.name for table, own, texts in beside for other in texts if _matches(table, own, other, cells)
    ]


def _elsewhere(table: Table, column: Column, text: exp.Literal, tables: Tables, cells: QuerySandbox) -> str:
    """Say if the label is among the sheet's totals or in another column, as indented labels often are."""
    twin = tables.get(table.name.lower().removesuffix("_totals") + "_totals" * (not table.totals))
    places = [(table, other) for other in table.columns if other is not column and table.is_laid_out]
    if twin and twin.totals != table.totals:
        places += [(twin, other) for other in twin.columns]
    for there, other in [place for place in places if place[1].type == "text"][:_MAX_OFFERED]:
        if _matches(there, other, text, cells):
            return f", but one of {there.name}.{other.name}."
    return ""


def _matches(table: Table, column: Column, text: exp.Literal, cells: QuerySandbox) -> bool:
    """Whether a literal or pattern matches a cell. The literal is changed to the cell's spelling."""
    test = text.parent or text
    name = quote(column.name)
    operator = "LIKE" if isinstance(test, exp.Like | exp.ILike) else "="
    condition = f"lower({name}) {operator} lower({literal(fold(text.name))})"
    with suppress(DataError):
        rows = cells.run(f"SELECT DISTINCT {name} FROM {quote(table.name)} WHERE {condition}", limit=2).rows
        if (
            len(rows) == 1
            and isinstance(test.this, exp.Column)
            and not (operator == "LIKE" and "%" in text.name)
        ):
            text.set("this", str(rows[0][0]))
        elif rows:
            text.set("this", text.name if text.name.isascii() else fold(text.name))  # NFKC, like cells
        return bool(rows) or (not text.name.isascii() and _respaced(table, column, text, cells))
    return True


def _respaced(table: Table, column: Column, text: exp.Literal, cells: QuerySandbox) -> bool:
    """Insert the spaces that the matching cells have into a Japanese literal, if they all agree."""
    parts = [" ?".join(map(re.escape, part.replace(" ", ""))) for part in fold(text.name).split("%")]
    pattern = re.compile(".*?".join(f"({part})" for part in parts))
    matches = filter(None, map(pattern.fullmatch, _frequent(table, column, cells) if len(parts) < 6 else ()))
    spellings = {"%".join(match.groups()) for match in matches}
    if len(spellings) == 1:
        text.set("this", min(spellings))
    return len(spellings) == 1


def _frequent(table: Table, column: Column, cells: QuerySandbox) -> list[str]:
    """List a column's short texts, the most frequent first."""
    name = quote(column.name)
    sql = f"SELECT {name} FROM {quote(table.name)} WHERE length({name}) <= 60"
    sql += " GROUP BY 1 ORDER BY count(*) DESC, 1"
    with suppress(DataError):
        return [str(text) for (text,) in cells.run(sql, limit=_MAX_COMPARED).rows]
    return []
