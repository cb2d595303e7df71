"""Parses questions of one small, exact form into SQL, without a model. Every word must be understood.

    NUMBER [by COLUMN] [where COLUMN is VALUE] [in PERIOD] [top N]
    total amount by region in 2025          2025年の地域別の金額は？
    which region has the highest amount     金額が一番大きい地域は？
    how many customers; list the products   顧客は何社？ 商品の一覧

A question is split into the words of one table (its names and cell values) and of `form_words.txt`. If a word
is left over or does not fit the form, there is no result; nothing is guessed. The SQL is then checked and run
like a model's.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from functools import cache, partial
from importlib.resources import files
from typing import Final, Literal

from mythos.synthesis.scales import is_scaled, measure_of
from mythos.synthesis.sql.omissions import called
from mythos.synthesis.tables.columns import (
    QUANTITIES,
    SINCE,
    adds_up,
    as_written,
    bare,
    described,
    may_be_amount,
    spoken,
    without_note,
)
from mythos.synthesis.tables.periods import Period, period_at, with_years
from mythos.synthesis.terms import Column, Table, Texts, literal, quote
from mythos.synthesis.values import fold

_ROWS_PER_THING: Final = re.compile(r"\b(?:by|per|each)\b|ごと|別の?|毎")
"""Words in a table's description that show that it has several rows per thing, as in "sales by month"."""
_BUCKETS: Final = ("month", "quarter", "year")
_MONEY: Final = re.compile(
    r"(?:total |line |net )?(?:(?:order |sales? |invoice )?(?:amount|total)|cost|sales|revenue)|total price"
    r"|(?:売上|受注|注文|販売|請求|支払|合計)?金額|売上[高額]?|費用|合計"
)
_PERSON: Final = re.compile(
    r"(?:full )?name|(?:customer|client|employee|student|member|salesperson|(?:sales )?rep)(?: name)?"
    r"|assignee|氏名|名前|(?:顧客|社員|従業員|担当者?)名?"
)
_THING: Final = re.compile(r"(?:item|product)(?: name)?|(?:商品|製品)名?|品名|品目")
_PEOPLE: Final = re.compile(r"employee|staff|people|member|student|従業員|社員|名簿")
_INCOME: Final = "sales sale revenue 売上 売り上げ 売上高 売上金額".split()
_EXPENSES: Final = "expenses expense spending costs 経費 支出 費用".split()
_PARAPHRASES: Final = (
    (r"\bmost expensive\b", "highest price"),
    (r"\b(?:cheapest|least expensive)\b", "lowest price"),
    (r"\A(?=(?:一番|最も)(?:高い|安い)(?:商品|製品))", "価格が"),
    (r"\Awho is the oldest\b", "who has the highest age"),
    (r"\Awho is the youngest\b", "who has the lowest age"),
    (r"\b(?:earns?|is paid) the (most|least)\b", r"has the \1 salary"),
    (r"\bworks? in\b", "in"),
    (r"\A(.+?)の?一覧", r"list \1"),
    (r"\Awhat (did .+ spend)\b", r"how much \1"),
    (r"\bcosts the most\b", "has the highest costs"),
    (r"\b(?:best|top|biggest)(?: \d+)? (?:customer|client)s?(?=\W*\Z)", r"\g<0> by sales"),
    (r"\b(?:largest|biggest|smallest) order(?=\W*\Z)", r"\g<0> sales"),
    (r"\btotal (?:number of |(?=orders\W*\Z))", "number of "),
    (r"(?<![\d.,])(\d+)万(?=円)", r"\g<1>0000"),
)
"""Everyday wordings, each with its equivalent in the form's own words."""
_RANGE: Final = re.compile(r" ?(?:to|through|until|から|〜|~) ?")
_SELLING: Final = "sell sold 売れた 売れました".split()
_BUYING: Final = "spend spent buy bought 使った 使いました 買った 買いました".split()
_OPERATORS: Final = {
    **dict.fromkeys(("over", "above", "more than", "greater than", "を超える"), ">"),
    **dict.fromkeys(("under", "below", "less than", "未満"), "<"),
    **dict.fromkeys(("at least", "以上"), ">="),
    **dict.fromkeys(("at most", "以下"), "<="),
}
_BOUND: Final = re.compile(
    r"(?:({0}) )?(\d+(?:,\d\d\d)*(?:\.\d+)?)(?(1)|円?({0}))".format("|".join(_OPERATORS)), re.ASCII
)
_MEASURES: Final = {"integer", "decimal"}

Kind = Literal["word", "column", "table", "value", "period", "number", "bound"]


@dataclass(frozen=True, slots=True)
class Token:
    """A token of a question: its kind, and the word, column or period that it stands for."""

    kind: Kind
    word: str = ""
    column: Column | None = None
    others: tuple[Column, ...] = ()
    """Other columns that contain the same value."""
    period: Period | None = None
    or_table: bool = False
    """The name of this column is also the table's: "total sales" adds, "how many sales" counts."""
    is_yen: bool = False
    """The number of this bound is followed by 円."""


class _Product(Column):
    """A virtual column for price times quantity, in a sales table without an amount. Its name is its SQL."""


@dataclass(slots=True)
class _QuerySpec:
    """The query that the tokens describe."""

    made: str = ""
    measure: Column | None = None
    group: Column | str | None = None
    counted: str = "*"
    values: dict[str, list[str]] = field(default_factory=dict[str, list[str]])
    """The texts that are named, by their column."""
    rank: str = ""
    most: int | None = None
    which: bool = False
    fiscal: bool = False
    tests: dict[str, str] = field(default_factory=dict[str, str])
    """The SQL conditions for at most one numeric bound and one period."""


@cache
def _words() -> tuple[dict[str, str], dict[str, list[str]]]:
    """Return the meaning of each word of the form, and the Japanese names of English column names."""
    meanings: dict[str, str] = {}
    japanese: dict[str, list[str]] = {}
    text = (files("mythos.synthesis.readers") / "form_words.txt").read_text(encoding="utf-8")
    for line in text.splitlines():
        kind, _, listed = line.partition(": ")
        if kind == "column":
            pairs = (pair.split("=") for pair in listed.split("; "))
            japanese = {english: translations.split() for english, translations in pairs}
        elif listed and not line.startswith("#"):
            for word in re.split(r", (?=.)", listed):
                meanings.setdefault(word, kind)
    return meanings, japanese


def sql_of(question: str, tables: Sequence[Table], texts: Texts, today: date) -> str | None:
    """The query of a question in this form.

    Args:
        question: in English or Japanese.
        tables: the tables that may be queried. A single table must account for every word.
        texts: returns the distinct values of a column.
        today: for periods such as "last month".

    Returns:
        The query; none where a word is not understood, or several tables would do.
    """
    normalized = re.sub(r"\s+", " ", fold(question).lower()).strip()
    if re.search(r"\b(?:first|last) (?:\d+ |(?=quarter))", normalized):
        return None  # ambiguous: by time or by size
    candidates: dict[str, bool] = {}
    alone = len(tables) == 1
    if alone:
        for pattern, plain in _PARAPHRASES:
            normalized = re.sub(pattern, plain, normalized)
    for table in tables:
        names = _names(table, texts)
        if alone:
            names |= _implied(table, names, normalized)
            if len(dates := _dates(table)) == 1:
                normalized = with_years(normalized, partial(texts, table, dates[0]))
        tokens = _tokenize(normalized, names, today)
        if tokens is not None and alone:
            tokens = _with_measure(table, _with_person(table, tokens))
        elif tokens and _needs_only_table(tokens):
            continue
        sql = (
            None
            if tokens is None or _elsewhere(table, tokens, tables, texts)
            else _query(table, tokens, alone=alone)
        )
        if sql is not None and tokens is not None:
            candidates[sql] = any(token.kind == "table" for token in tokens)
    named = [sql for sql, by_name in candidates.items() if by_name] or list(candidates)
    return named[0] if len(named) == 1 else None


def _needs_only_table(tokens: Sequence[Token]) -> bool:
    """Whether a token is clear only if the catalogue has no other table."""
    return any(token.or_table or token.kind == "bound" for token in tokens)


def _dates(table: Table) -> list[Column]:
    return [column for column in table.columns if column.type in {"date", "timestamp"}]


def _money(table: Table) -> list[Column]:
    numbers = [column for column in table.columns if column.type in _MEASURES]
    prices = [one for one in numbers if re.fullmatch("(?:unit )?price|単価|価格", bare(one.name))]
    quantities = [one for one in numbers if bare(one.name) in QUANTITIES and adds_up(one) == "yes"]
    if len(numbers) == 2 and prices and quantities and _has_events(table):
        return [_Product(f"{quote(prices[0].name)} * {quote(quantities[0].name)}", "decimal", adds_up="yes")]
    return [column for column in numbers if _MONEY.fullmatch(bare(column.name))]


def _number(column: Column) -> str:
    return column.name if isinstance(column, _Product) else quote(column.name)


def _is_label(column: Column | str | None) -> bool:
    """Whether a column names the people or things that rows are about."""
    return isinstance(column, Column) and any(one.fullmatch(bare(column.name)) for one in (_PERSON, _THING))


def _implied(table: Table, names: dict[str, Token], question: str) -> dict[str, Token]:
    """Return the words implied by a folder's only table: "sales" is its amount, "people" are its rows."""
    verbs = _verbs(table, question)
    implied = dict.fromkeys(verbs, Token("word", "verb"))
    if verbs and len(money := _money(table)) == 1:
        sells = _SELLING[0] in verbs and not re.search("cost|費用", bare(money[0].name))
        implied |= dict.fromkeys(
            _INCOME if sells else _EXPENSES, Token("column", column=money[0], or_table=True)
        )
        implied |= {"average order value": Token("column", "avg", money[0])} if sells else {}
    if _PEOPLE.search(called([table])) and len(table.primary_key) < 2:
        implied |= {"people": Token("table"), "人数": Token("word", "count")}
    return {word: token for word, token in implied.items() if names.get(word, Token("table")).kind == "table"}


def _with_person(table: Table, tokens: list[Token]) -> list[Token]:
    """Make "who" the one column that names people, unless the question has a column for it."""
    people = [column for column in table.columns if column.is_text and _PERSON.fullmatch(bare(column.name))]
    if Token("word", "who") not in tokens or len(people) != 1 or Token("column", column=people[0]) in tokens:
        return tokens
    return [Token("word", "which"), Token("column", column=people[0]), *tokens]


def _verbs(table: Table, question: str) -> Sequence[str]:
    """The verbs that are true of every row, so that they name no condition."""
    names = {bare(one.name).removesuffix("s") for one in (table, *table.columns)}
    if re.search("expense|purchase|経費|支出|仕入", table.name):
        return _BUYING
    sells = names & {"sale", "order", "revenue", "売上", "売上金額"} or re.search(
        "sales|売上|注文|受注", table.name
    )
    if sells or any(isinstance(column, _Product) for column in _money(table)):
        of_customers = (
            "customer" in names and "cost" not in names and not re.search(r"\b(?:we|i)\b", question)
        )
        return [*_SELLING, *_BUYING] if of_customers else _SELLING
    return _BUYING if names & {"cost", "expense", "purchase", "費用", "経費"} else []


def _with_measure(table: Table, tokens: list[Token]) -> list[Token]:
    """Make the number explicit: "how much" is a table's one sum of money, "how many sold" its quantity."""
    words = {token.word for token in tokens if token.kind == "word"}
    numbers = [column for column in table.columns if column.type in _MEASURES]
    quantities = [column for column in numbers if bare(column.name) in QUANTITIES]
    named = [token.column for token in tokens if token.column and token.column.type in _MEASURES]
    if "count" in words:
        if any(token.kind == "bound" for token in tokens):
            return tokens if named or len(numbers) != 1 else [Token("column", column=numbers[0]), *tokens]
        tokens = [Token("table") if token.or_table else token for token in tokens]
        of_pieces = named == quantities or ("verb" in words and not named)
        if len(quantities) == 1 and of_pieces and Token("table") not in tokens:
            rest = [token for token in tokens if token != Token("word", "count")]
            rest = [one for one in rest if not (one.kind == "column" and _counts_pieces(one, tokens))]
            return [Token("word", "sum"), Token("column", column=quantities[0]), *rest]
        return tokens
    money = _money(table)
    ranks = "verb" in words and words & {"max", "min"} and any(token.kind == "column" for token in tokens)
    of_things = any(token.column and _THING.fullmatch(bare(token.column.name)) for token in tokens)
    if ranks and of_things and not named and len(quantities) == 1 and "money" not in words:
        money = quantities  # what sold the most is counted in pieces
    if (
        not named
        and len(money) == 1
        and (ranks or words & {"money", "sum", "avg"})
        and Token("table") not in tokens
    ):
        return [Token("column", column=money[0]), *tokens]
    return tokens


def _counts_pieces(token: Token, tokens: Sequence[Token]) -> bool:
    """Whether this is the "items" of "how many items were sold"; "products" may mean different ones."""
    follows = tokens[tokens.index(token) - 1] == Token("word", "count")
    return follows and token.column is not None and bare(token.column.name) == "item"


def _elsewhere(table: Table, tokens: Sequence[Token], tables: Sequence[Table], texts: Texts) -> bool:
    """Whether a value in the question also occurs in another table, which may be the one that is meant."""
    values = [(token.word, token.column) for token in tokens if token.kind == "value"]
    others = [(one, column) for one in tables if values and one is not table for column in one.columns]
    return any(
        own is not None and own.name != column.name and text in texts(one, column)
        for one, column in others
        if column.type in {"text", "code"}
        for text, own in values
    )


def is_only(question: str, names: Sequence[str], today: date) -> bool:
    """Whether a question consists of just one of these names and filler words."""
    normalized = re.sub(r"\s+", " ", fold(question).lower()).strip()
    tokens = _tokenize(normalized, {name.lower(): Token("table") for name in names if name}, today)
    words = [token for token in tokens or () if token.word not in {"silent", "what", "money", "worth"}]
    return len(words) == 1 and words[0].kind == "table"


def _names(table: Table, texts: Texts) -> dict[str, Token]:
    """Map each name and cell value of a table to its token."""
    meanings, japanese = _words()
    names: dict[str, list[Token]] = defaultdict(list)

    def add(aliases: Iterable[str], token: Token) -> None:
        for name in aliases:
            if token not in names[name]:
                names[name].append(token)

    add(_aliases(table.name, table, japanese), Token("table"))
    for column in table.columns:
        add(_aliases(column.name, column, japanese), Token("column", column=column))
        if column.type in {"text", "code"}:
            for text in texts(table, column):
                add(column.spellings(text) - meanings.keys(), Token("value", text, column))
                if _THING.fullmatch(bare(column.name)):
                    add({f"{text.lower()}s"} - meanings.keys(), Token("value", text, column))
    value_tokens: dict[str, Token] = {}
    for name, tokens in names.items():
        others = tuple(token.column for token in tokens[1:] if token.column is not None)
        is_unambiguous = len(tokens) == 1 or all(token.kind == "value" for token in tokens)
        if name and is_unambiguous:
            value_tokens[name] = replace(tokens[0], others=others)
        elif [token.kind for token in tokens] == ["table", "column"] and others[0].type in _MEASURES:
            value_tokens[name] = replace(tokens[1], or_table=True)
    return value_tokens


def _aliases(name: str, node: Table | Column, japanese: dict[str, list[str]]) -> Iterator[str]:
    """A table's or column's names, singular and plural."""
    short = bare(name)
    clauses = [
        re.split(r"[;；。(（,、]", text)[0].strip().lower()
        for text in (node.description.en, node.description.ja)
    ]
    for alias in dict.fromkeys(
        (as_written(name), spoken(name), short, *clauses, *(one.lower() for one in node.also))
    ):
        if not alias:
            continue
        one = alias.removesuffix("s") if alias.isascii() else alias
        yield from dict.fromkeys((alias, one, f"{one}s", f"{one[:-1]}ies" if one.endswith("y") else alias))
    if not node.description.ja:
        for key in (short, short.removesuffix("s")):
            yield from japanese.get(key, ())
        if not short.isascii():
            for english in (one for one in japanese if short in japanese[one]):
                yield from (english, f"{english}s")


def _tokenize(question: str, names: dict[str, Token], today: date) -> list[Token] | None:
    """Tokenize a question, longest match first; None if any part is unknown."""
    meanings, _ = _words()
    longest = max(map(len, (*names, *meanings)))
    tokens: list[Token] = []
    at = 0
    while at < len(question):
        if question[at] == " ":
            at += 1
            continue
        if bound := _BOUND.match(question, at):
            comparison = f"{_OPERATORS[bound[1] or bound[3]]} {bound[2].replace(',', '')}"
            tokens.append(Token("bound", comparison, is_yen=question.startswith("円", bound.end(2))))
            at = bound.end()
            continue
        period = period_at(question, at, today)
        if period is not None and _ends(question, end := at + len(period.text)):
            to = _RANGE.match(question, end)
            last = to and period_at(question, to.end(), today)
            if (
                to
                and last
                and last.start >= period.end
                and re.search(r"から|[〜~]|\bfrom \Z", to[0] + question[:at])
            ):
                period = replace(period, end=last.end)
                end = to.end() + len(last.text)
                end += len("まで") * question.startswith("まで", end)
            elif re.search(r"\b(?:from|to|by) \Z", question[:at]):
                return None  # one end of a longer period
            tokens.append(Token("period", period=period))
            at = end
            continue
        number = re.compile(r"\d+(?!\d|\.)").match(question, at)
        names_row = number and number[0] in names and tokens and tokens[-1].kind in {"table", "column"}
        if number is not None and not names_row:  # `order 1003`
            tokens.append(Token("number", number[0]))
            at = number.end()
            continue
        for end in range(min(len(question), at + longest), at, -1):
            piece = question[at:end]
            if (piece in names or piece in meanings) and _ends(question, end):
                tokens.append(names.get(piece) or Token("word", meanings[piece]))
                at = end
                break
        else:
            return None
    return tokens


def _ends(question: str, at: int) -> bool:
    """Whether a word may end here: not within an English word."""
    letters = re.compile(r"[a-z0-9]")
    return at >= len(question) or not (letters.match(question[at - 1]) and letters.match(question[at]))


def _query(table: Table, tokens: Sequence[Token], *, alone: bool) -> str | None:
    """Build SQL from the tokens, or None if one does not fit. `alone` (the only table) allows lookups."""
    named_columns = [token.column for token in tokens if token.kind == "column" and token.column]
    if Token("word", "verb") in tokens and not any(column.type in _MEASURES for column in named_columns):
        return None  # "sold" needs a numeric column
    spec = _QuerySpec()
    pieces = [
        one for one, after in zip(tokens, [*tokens, None][1:], strict=True) if not _is_filler(one, after)
    ]
    for at, token in enumerate(pieces):
        next_token = next((one for one in pieces[at + 1 :] if one.word != "is"), None)
        if token.kind == "column" and next_token is not None and token.column in _columns(next_token):
            pieces[pieces.index(next_token)] = replace(next_token, column=token.column, others=())
            continue  # `where region is Tokyo`
        if token.kind == "column" and at and token.column in _columns(pieces[at - 1]):
            continue  # `the Kanto region`
        before = pieces[at - 1].word if at and pieces[at - 1].kind == "word" else ""
        after = pieces[at + 1].word if at + 1 < len(pieces) and pieces[at + 1].kind == "word" else ""
        if alone and _is_counted(token, before, pieces[at + 1 :]) and spec.counted == "*":
            spec.counted = f"DISTINCT {quote(token.column.name if token.column else '')}"
        elif not _placed(spec, table, token, before, after):
            return None
    return _finished(spec, table, tokens, alone=alone)


def _finished(spec: _QuerySpec, table: Table, tokens: Sequence[Token], *, alone: bool) -> str | None:
    """SQL for tokens that each have a place; None if together they could mean two things."""
    words = {token.word for token in tokens if token.kind == "word"}
    pieces_of = spec.measure is not None and bare(spec.measure.name) in QUANTITIES
    lacks_person = "who" in words and not isinstance(spec.group, Column)
    if lacks_person or ("worth" in words and pieces_of):
        return None
    if spec.counted != "*" and spec.values and any(bare(c.name) in QUANTITIES for c in table.columns):
        return None  # "how many items in the east" may ask for pieces
    lists = alone and spec.which and _is_label(spec.group) and not spec.made and not spec.rank
    if bounds := [token.word for token in tokens if token.kind == "bound"]:
        lists_rows = lists and not _has_events(table)
        of_rows = spec.counted == "*" and (spec.made == "count" or lists_rows)
        if spec.measure is None or not of_rows or len(bounds) > 1:
            return None  # with a sum, the bound could apply to the rows or to the sum
        if not _fits_bounds(spec.measure, tokens):
            return None
        spec.tests[spec.measure.name], spec.measure = f"{_number(spec.measure)} {bounds[0]}", None
    for column in (column for column in table.columns if len(spec.values.get(column.name, ())) > 1):
        if not alone or spec.made in {"sum", "count"} or spec.group is not None or spec.rank:
            return None  # several values could mean each or their total
        spec.group = column
    if (
        alone
        and spec.which
        and isinstance(spec.group, Column)
        and not (spec.made or spec.rank or spec.measure)
    ):
        listed = lists or not (spec.tests or spec.values or Token("table") in tokens)
        return (
            f"SELECT {quote(spec.group.name)}{_rows(spec, table)} GROUP BY 1 ORDER BY 1" if listed else None
        )
    lookup = _looked_up(spec, table) if alone or _names_key(spec, table) else None
    return lookup or _to_sql(spec, table)


def _fits_bounds(column: Column, tokens: Sequence[Token]) -> bool:
    """Whether a column's figures can be compared with the number of a bound as they are."""
    if is_scaled(column.unit):
        return False  # the bound could be in the column's scale or in none
    if not any(token.is_yen for token in tokens):
        return True

    unit_in_name = without_note(column.name).removeprefix(bare(column.name)).strip()
    unit = measure_of(column.unit or unit_in_name)
    return column.unit_in is None and unit.upper() in {"", "JPY"}


def _is_counted(token: Token, before: str, following: Sequence[Token]) -> bool:
    """Whether this is the column of "how many customers", "顧客数" or "店舗はいくつ"."""
    after = next((one.word for one in following if one.word != "is"), "")
    is_text = token.kind == "column" and token.column is not None and token.column.is_text
    count_follows = after == "count" and before not in {"by", "which", "what"}
    return is_text and (before == "count" or count_follows)


def _has_events(table: Table) -> bool:
    """Whether the rows are events, of which one person or product has many."""
    return any(not SINCE.search(described(column)) for column in _dates(table))


def _rows(spec: _QuerySpec, table: Table) -> str:
    tests = [
        f"{quote(name)} = {literal(texts[0])}"
        if len(texts) == 1
        else f"{quote(name)} IN ({', '.join(map(literal, texts))})"
        for name, texts in spec.values.items()
    ]
    where = " AND ".join([*tests, *spec.tests.values()])
    return f" FROM {quote(table.name)}" + (f" WHERE {where}" if where else "")


def _names_key(spec: _QuerySpec, table: Table) -> bool:
    """Whether the question names a row by its key, as in "sku 007"."""
    return len(table.primary_key) == 1 and table.primary_key[0] in spec.values


def _looked_up(spec: _QuerySpec, table: Table) -> str | None:
    """Build a lookup: the price or age of a named row, or the row with the highest or lowest value."""
    if spec.measure is None or spec.made or spec.counted != "*":
        return None
    number = _number(spec.measure)
    adds = adds_up(spec.measure) != "no"
    labels = [column for column in table.columns if column.name in spec.values and _is_label(column)]
    named = labels or _names_key(spec, table)
    if named and not spec.rank and not spec.which and spec.group is None and not (adds and _dates(table)):
        return (
            f"SELECT SUM({number}) AS value{_rows(spec, table)}"
            if adds
            else f"SELECT {number}{_rows(spec, table)} GROUP BY 1"
        )
    if spec.rank and isinstance(spec.group, Column) and _is_label(spec.group) and not adds:
        if may_be_amount(spec.measure, table) and _has_events(table):
            return None
        ranked = f"ORDER BY value {'ASC' if spec.rank == 'min' else 'DESC'} LIMIT {spec.most or 1}"
        shown = f"{quote(spec.group.name)}, {spec.rank.upper()}({number}) AS value"
        return f"SELECT {shown}{_rows(spec, table)} GROUP BY 1 {ranked}"
    return None


def _is_filler(token: Token, after: Token | None) -> bool:
    """Whether a word is filler; before a grouping column, `what` means `which`."""
    if token.word == "what" and after is not None and after.column is not None:
        return after.column.type in _MEASURES
    if token.word == "what":
        return after is None or after.kind != "table"
    return token.word in {"silent", "money", "verb", "who", "worth"}


def _columns(token: Token) -> tuple[Column | None, ...]:
    """The columns that hold a value."""
    return (token.column, *token.others) if token.kind == "value" else ()


def _placed(spec: _QuerySpec, table: Table, token: Token, before: str, after: str) -> bool:
    column = token.column
    split = before in {"by", "which", "what"} or after == "after_by"
    spec.which |= token.word in {"which", "what"}
    match token.kind:
        case "word" if token.word in _BUCKETS:
            spec.group, free = token.word, spec.group is None
            return free and (split or before in {"", "max"})
        case "word" if token.word in {"sum", "avg", "count"}:
            free = spec.made in {"", token.word}
            spec.made = token.word
            return free
        case "word" if token.word == "top":
            spec.rank = spec.rank or "max"  # the top of the lowest are the lowest
            return True
        case "word" if token.word in {"max", "min", "bottom"}:
            free = not spec.rank or token.word in {spec.rank, "bottom"}
            spec.rank = "min" if token.word == "bottom" else token.word
            return free
        case "number":
            spec.most, free = int(token.word), spec.most is None
            return free and before in {"top", "bottom"}
        case "period" if token.period is not None:
            test = _within(table, token.period)
            spec.fiscal |= token.period.start.month == 4 and token.period.end.month == 4
            return bool(test) and spec.tests.setdefault("", test) == test
        case "value" if column is not None and not token.others:
            spec.values[column.name] = list(dict.fromkeys([*spec.values.get(column.name, ()), token.word]))
            return spec.group is not column
        case "column" if column is not None and column.type in _MEASURES and column.kind != "year":
            free = spec.measure in (None, column)
            spec.made = token.word or spec.made
            spec.measure = column
            return free
        case "column" if column is not None:
            free = spec.group in (None, column) and (split or bool(spec.rank) or after in {"max", "min"})
            spec.group = column
            return free
        case "value":
            return False
        case "table":
            return not split  # grouping by a table needs a named column
        case _:
            return True


def _within(table: Table, period: Period) -> str:
    """Return a period's condition on the table's only date or year column, or "" without one."""
    if len(dates := _dates(table)) == 1:
        if SINCE.search(described(dates[0])):
            return ""  # "salaries in 2024" does not mean those hired in 2024
        name = quote(dates[0].name)
        return f"{name} >= DATE '{period.start}' AND {name} < DATE '{period.end}'"
    years = [c for c in table.columns if c.kind == "year" or spoken(c.name) in {"year", "年"}]
    whole = (period.end.year - period.start.year, period.start.month, period.end.month) == (1, 1, 1)
    return f"{quote(years[0].name)} = {period.start.year}" if not dates and len(years) == 1 and whole else ""


def _is_unambiguous(spec: _QuerySpec, table: Table) -> bool:
    """Whether the pieces can mean one thing only."""
    made = spec.made
    measure = spec.measure
    group = spec.group
    if spec.which and group is None:
        return False
    if spec.rank == "min" and isinstance(group, str):
        return False
    if made and spec.rank and group is None:
        return False  # "the highest average" of what?
    if spec.fiscal and isinstance(group, str) and group != "month":
        return False  # fiscal and calendar quarters are numbered differently
    if measure is None:
        counted = made == "count" and not (spec.rank and group is None)
        one_each = len(table.primary_key) < 2 and not _ROWS_PER_THING.search(called([table]))
        is_clear_count = counted and (one_each or spec.counted != "*")
        return is_clear_count or made in {"sum", "avg"}
    is_dated = any(column.type in {"date", "timestamp"} or column.kind == "year" for column in table.columns)
    events = bool(table.foreign_keys) or is_dated
    pieces = bare(measure.name) in QUANTITIES and group is not None
    return made != "count" and (bool(made) or events or pieces or bool(spec.rank))


def _to_sql(spec: _QuerySpec, table: Table) -> str | None:
    measure = spec.measure
    group = spec.group
    made = spec.made
    if not _is_unambiguous(spec, table):
        return None
    if measure is None and made in {"sum", "avg"}:
        numbers = [c for c in table.columns if c.type in _MEASURES and adds_up(c) == "yes"]
        if len(numbers) != 1:
            return None
        measure = numbers[0]
    if measure is None:
        value = f"COUNT({spec.counted})"
        name = "count"
    elif spec.rank and group is None:
        value = f"{spec.rank.upper()}({_number(measure)})"
        name = "value"
    else:
        value = f"{made.upper() or 'SUM'}({_number(measure)})"
        name = "value"
    if isinstance(group, Column) and group.name in {key.column for key in table.foreign_keys}:
        return None  # the names of the groups are in another table
    key = _key(group, table)
    if key is None:
        return None
    of = _rows(spec, table)
    if not key:
        return None if spec.most else f"SELECT {value} AS {name}{of}"
    order = f"{name} {'ASC' if spec.rank == 'min' else 'DESC'}" if spec.rank else "1"
    limit = f" LIMIT {spec.most or 1}" if spec.rank else ""
    return f"SELECT {key}, {value} AS {name}{of} GROUP BY 1 ORDER BY {order}{limit}"


def _key(group: Column | str | None, table: Table) -> str | None:
    """What rows are grouped by; none where a table has no single date to group by."""
    if group is None:
        return ""
    if isinstance(group, Column):
        return quote(group.name)
    dates = _dates(table)
    years = [column for column in table.columns if column.kind == "year"]
    if group == "year" and not dates and len(years) == 1:
        return quote(years[0].name)
    return f"date_trunc('{group}', {quote(dates[0].name)})" if len(dates) == 1 else None
