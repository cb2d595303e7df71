"""Find what a query omits from its question: a number, a cell value, a period's end.

A query with a forgotten condition is still valid, so only the question reveals it. Values, numbers and
periods are doubts: reported to the query's author and, if they remain, to the user.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from importlib.resources import files
from typing import Final

from sqlglot import exp

from mythos.synthesis.sql.trees import source_of
from mythos.synthesis.tables.columns import spoken
from mythos.synthesis.terms import Column, Finding, Table, Texts
from mythos.synthesis.values import era_year, fold

_LIST: Final = (files("mythos.synthesis.sql") / "plain_words.txt").read_text(encoding="utf-8")
PLAIN: Final = frozenset(w for line in _LIST.splitlines() if not line.startswith("#") for w in line.split())
_PLAIN_JA: Final = re.compile(
    r"何割?|全[部体]|件数?|合計|平均|一番|最も|最大|最小|最|上位|下位|数$|別$|ごと|毎|推移|教|見|全|総|各"
    r"|多|少|高|低|大|小|広|月|年|日|週|人|社|個|軒|円|額|名|今|誰|場合|一覧|順|比較|割合|率|起|売"
    r"|令和|平成|昭和|以[上下内]|未満|パーセント|万|^[差変増減割所超占]+$"
)
_OPEN: Final = {
    "end": r"\b(?:since|after|from|past|last|latest|on or|or later|within|ago|to date|newer)\b"
    r"|以降|以後|から|過去|直近|後に",
    "start": r"\b(?:before|until|till|up to|by the|so far|older|earlier)\b|以前|より|まで|前に",
}
"""Words that justify a period without an end, or without a start."""
_PERIOD: Final = re.compile(r"\d{4}|今年|去年|昨年|先月|今月|先週|\b(?:this|last|past|previous)\b")
_DAY: Final = re.compile(
    r"(?:jan|feb|mar|apr|may|june?|july?|aug|sept?|oct|nov|dec)[a-z]*\.? \d{1,2}(?:st|nd|rd|th)?\b"
)
_EXAMPLE: Final = re.compile(
    r"\((?:e\.?g\b|for example|such as|例)[^)]*\)|\([01] ?[-~〜] ?(?:5|10|100)\)|\w+ decimal(?:s| places?)"
)
"""Examples, rating scales and rounding instructions, which are not conditions."""
_ERA: Final = re.compile(r"(昭和|平成|令和) ?(\d{1,2}|元)")
_SPANS: Final = {"week": 7, "週": 7, "quarter": 3, "year": 12, "年間": 12, "hour": 60, "時間": 60}
"""A query may write 3 weeks as 21 days."""
_MAX_CATEGORIES: Final = 30
_WORD: Final = re.compile(r"[a-z0-9][a-z0-9'&.-]*|[ァ-ヺー]{2,}|[一-鿿々]+")
_NUMBER: Final = re.compile(r"(?<![\w.])(?<!\d,)\d[\d,]*(?:\.\d+)?(?![\d.]*\w*-)")
_COUNTED: Final = {w: str(n) for n, w in enumerate("two three four five six seven eight nine ten".split(), 2)}


class UnusedFinding(Finding):
    """A year or value of the question that no condition uses. A result that shows `text` answers it."""

    text = ""


def _unused(text: str, en: str, ja: str) -> UnusedFinding:
    doubt = UnusedFinding(en, ja)
    doubt.text = text
    return doubt


def doubts(tree: exp.Query, question: str, tables: dict[str, Table], texts: Texts) -> Iterator[str]:
    """Numbers, values and ends of periods that a question names and its query does not use.

    Args:
        tree: the query.
        question: as it was asked.
        tables: the tables by lower-case name.
        texts: returns the distinct values of a column.
    """
    normalized = _EXAMPLE.sub("", fold(question).lower())
    parts = [*tree.find_all(exp.Literal, exp.Boolean, exp.Table), *_columns_in_use(tree, tables)]
    written = fold(" ".join(part.name or part.sql() for part in parts)).lower()
    used = _used(tree, tables)
    headings = {column.name for table in used for column in table.columns if column.name.isdigit()}
    for column in tree.find_all(exp.Column):  # `change 2022-32` is about 2032
        written += "".join(f" {a}{b}" for a, b in re.findall(r"\b(19|20)\d\d[-–](\d\d)\b(?!-)", column.name))
    written += f" {_dated_by_title(used, tables)}"
    for era, year in _ERA.findall(normalized):  # 平成25年 is 2013
        written += f" {year}" if str(era_year(era, year)) in written else ""
    written += "".join(f" {era_year(era, year)}" for era, year in _ERA.findall(written))
    years = [one for one in re.findall(r"\d{4}", normalized) if one in headings]  # must match exactly
    for number in dict.fromkeys((*_numbers(normalized), *years)):
        spans = (
            re.findall(rf"\b{re.escape(number)} ?({'|'.join(_SPANS)})", normalized)
            if number.isdigit()
            else []
        )
        forms = [number, *(str(int(number) * _SPANS[span]) for span in spans)]
        if not (
            number in re.findall(r"\d+", written)
            if number in years
            else any(_holds(form, written) for form in forms)
        ):
            yield _unused(
                number if re.fullmatch(r"(?:19|20)\d\d", number) else "",
                f"The question says {number}, and the query does not use it.",
                f"質問にある {number} がクエリで使われていません。",
            )
    names = called(used)
    for phrase in sorted(_covered_phrases(tree, used), key=len, reverse=True):
        # `shipped weight` is not the status `shipped`, and `age` covers no part of `manager`.
        word_start = "(?<![a-z])" if phrase.isascii() else ""
        normalized = re.sub(word_start + re.escape(phrase), "|", normalized)
    for name in (fold(column.name).lower() for table in used for column in table.columns):
        begun = (name[:end] for end in range(len(name), 5, -1) if name[:end] in normalized)
        if not name.isascii() and (phrase := next(begun, "")):  # a survey's headings are sentences
            normalized = normalized.replace(phrase, "|")
    for table in used:
        for column in table.columns:
            if column.type in {"text", "code"} and not column.is_of_sums:
                yield from _values(table, column, texts, (normalized, written, names))
    yield from _open_ranges(tree, normalized, tables)


def _columns_in_use(tree: exp.Query, tables: dict[str, Table]) -> list[exp.Column]:
    """List the catalogue's columns that a query uses.

    A name that the author gave to a step's result is none of them, and nor is a column that a step passes on
    and that no later step reads.
    """
    columns = list(tree.find_all(exp.Column))
    unread: set[int] = set()

    for step in tree.find_all(exp.CTE):
        read = {column.name for column in columns if column.find_ancestor(exp.CTE) is not step}
        unread.update(id(output.unalias()) for output in step.selects if output.alias_or_name not in read)

    known = {column.name.lower() for table in _used(tree, tables) for column in table.columns}
    return [column for column in columns if column.name.lower() in known and id(column) not in unread]


def _dated_by_title(used: Sequence[Table], tables: dict[str, Table]) -> str:
    """Collect the titles of sheets without a time column. A year there needs no condition."""
    titled = [table for table in used if table.is_laid_out or table.header_row > 1]
    files = {table.file for table in titled if not _has_time_column(table)}
    of_files = [table for table in tables.values() if table.file in files]
    titles = [f" {table.file} {table.description.en}" for table in of_files if table in used or table.page]
    return fold(" ".join([*titles, *(t.columns[0].name for t in used if t.file in files)])).lower()


def _has_time_column(table: Table) -> bool:
    in_sheet = [column for column in table.columns if not column.of_file]
    return any(column.kind == "year" or column.type in {"date", "timestamp"} for column in in_sheet)


def _used(tree: exp.Expr, tables: dict[str, Table]) -> list[Table]:
    named = {table.name.lower() for table in tree.find_all(exp.Table)}
    return [table for name, table in tables.items() if name in named]


def _covered_phrases(tree: exp.Expr, used: Sequence[Table]) -> Iterator[str]:
    """The texts of a query and the names of its columns, as a question may write them."""
    columns = {column.name.lower() for column in tree.find_all(exp.Column)}
    texts = {text.name for text in tree.find_all(exp.Literal) if text.is_string and len(text.name) > 1}
    yield from (part for text in texts for part in fold(text).lower().split("%") if len(part) > 1)
    for column in (column for table in used for column in table.columns):
        labels = [words for code, words in column.values.items() if code in texts]
        labels += [column.description] if column.name.lower() in columns else []
        for words in labels:
            yield from (phrase for text in (words.en, words.ja) if len(phrase := clause(text)) > 1)


def clause(text: str) -> str:
    """Return the first clause of a description, which is the name without its explanation."""
    return re.split(r"[;；。(（,、]", fold(text).lower())[0].strip()


def _values(table: Table, column: Column, texts: Texts, context: tuple[str, str, str]) -> Iterator[str]:
    question, written, names = context
    description = (
        called([table]) + f"{spoken(column.name)} {column.description.en} {column.description.ja}".lower()
    )
    values = list(texts(table, column))
    is_prose = len(values) > _MAX_CATEGORIES and any("。" in text for text in values)
    if len(values) > 1 and not is_prose:  # a constant column selects nothing
        for text in values:
            named = any(
                stands(way, question) and way not in names and way not in description
                for way in column.spellings(text)
            )
            if named and text.lower() not in written:
                place = f"{table.name}.{column.name}"
                yield _unused(
                    text,
                    f"The question names {text!r}, a value of {place}, and the query does not use it.",
                    f"質問にある「{text}」（{place} の値）がクエリで使われていません。",
                )


def _open_ranges(tree: exp.Query, question: str, tables: dict[str, Table]) -> Iterator[str]:
    """Report date ranges with only one bound, unless the question asks for an open-ended one."""
    if not _PERIOD.search(question):
        return
    ends: dict[str, set[str]] = defaultdict(set)
    for test in tree.find_all(exp.GT, exp.GTE, exp.LT, exp.LTE):
        place = source_of(test.this, tables)
        dated = place is not None and place[1].type in {"date", "timestamp"}
        if dated and not isinstance(test.expression, exp.Column):
            ends[test.this.name].add("start" if isinstance(test, exp.GT | exp.GTE) else "end")
    for name, bounds in ends.items():
        missing = {"start", "end"} - bounds
        if len(missing) == 1 and not re.search(_OPEN[lacks := missing.pop()], question):
            yield Finding(
                f"The period of {name} has no {lacks}.",
                f"{name} の期間に{'始まり' if lacks == 'start' else '終わり'}がありません。",
            )


def hints(tree: exp.Query) -> Iterator[str]:
    """Tell a query's author about each rank or other window that an inner step computes and nothing uses."""
    used = {column.name.lower() for column in tree.find_all(exp.Column)}
    if not tree.is_star:
        for output in tree.find_all(exp.Alias):
            is_inner = isinstance(output.this, exp.Window) and output.find_ancestor(exp.CTE, exp.Subquery)
            if is_inner and output.alias.lower() not in used:
                yield f"{output.alias} is computed and never used: is a condition missing?"


def _occurs(word: str, names: str) -> bool:
    """Like `near`, but also as a singular or within a compound such as `countrylanguage`."""
    singular = re.sub(r"ies\Z", "y", word).removesuffix("s")
    return near(word, names) or near(singular, names) or (len(singular) > 4 and singular in names)


def vocabulary(one: exp.Expr, tree: exp.Expr, tables: dict[str, Table]) -> str:
    """Join the names, descriptions and literals of everything that the expression `one` uses."""
    columns = {column.name.lower() for column in one.find_all(exp.Column)}
    texts = {text.name for text in one.find_all(exp.Literal)}
    terms = [*texts, *columns]
    for table in _used(tree, tables):
        terms += [called([table])] if one is tree else []
        for column in table.columns:
            if column.name.lower() in columns:
                terms += [column.name, column.description.en, column.description.ja, *column.also]
                terms += [f"{words.en} {words.ja}" for code, words in column.values.items() if code in texts]
    return " ".join(f"{spoken(text)} {text.lower()}" for text in terms)


def called(tables: Iterable[Table]) -> str:
    """Join the names, descriptions and aliases of the tables into one lower-case text."""
    descriptions = (
        f"{spoken(t.name)} {t.description.en} {t.description.ja} {' '.join(t.also)}" for t in tables
    )
    return " ".join(descriptions).lower()


def names_one(question: str, table: Table, others: Sequence[Table]) -> bool:
    """Whether a question names a table by a word that is not one of the others'."""
    words = [w for w in _WORD.findall(fold(question).lower()) if len(w) > 2 or not w.isascii()]
    own = called([table])
    theirs = called(others)
    return any(_occurs(word, own) and not _occurs(word, theirs) for word in words)


def near(word: str, other: str) -> bool:
    """Whether the text `other` contains the word's stem or, in Japanese, two adjacent characters of it."""
    if word.isascii():
        return re.search(rf"(?<![a-z]){re.escape(word[: max(4, len(word) - 3)])}", other) is not None
    bare = _PLAIN_JA.sub("", word)
    return any(bare[at : at + 2] in other for at in range(max(1, len(bare) - 1)))


def _numbers(question: str) -> Iterator[str]:
    bare = _DAY.sub(" ", question)
    for match in _NUMBER.finditer(bare):
        yield match[0].replace(",", "")
    for word in re.findall(
        r"(?<!\bthe )(?<!\bthese )(?<!\bthose )\b[a-z]+", bare
    ):  # "the two" counts nothing
        if word in _COUNTED:
            yield _COUNTED[word]


def _holds(number: str, written: str) -> bool:
    """Whether a query's text has the number: exactly, off by one, as a fraction, or scaled up."""
    if not number.isdigit():
        return number in written
    wanted = int(number)
    if re.search(rf"\b[01]{re.escape(str(Decimal(wanted) / 100)[1:])}0?\b", written) and 0 < wanted < 100:
        return True  # a percentage as a fraction
    numbers = {int(one) for one in re.findall(r"\d+", written)[:500]}
    return bool(numbers & {wanted, wanted + 1, wanted - 1}) or any(
        n >= 100 * wanted > 0 == n % wanted for n in numbers
    )


def stands(text: str, question: str) -> bool:
    """Whether a question contains a text as whole words."""
    if f"'{text}'" in question or f'"{text}"' in question:
        return True
    if text not in question or len(text) < 2 or text in PLAIN or text.isdigit():
        return False
    if not text.isascii():
        return True
    ending = "(?:s|es)?" if len(text) > 3 else ""
    return re.search(rf"(?<![a-z0-9]){re.escape(text)}{ending}(?![a-z0-9])", question) is not None
