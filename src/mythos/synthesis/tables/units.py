"""Infer column units from a table's title, its number formats, or a neighbouring column of units.

A guess only labels a figure. A scale becomes part of the unit, as in `million USD`, and multiplies nothing.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from mythos.synthesis.layout.sheets import HUNDREDTHS, THOUSANDS
from mythos.synthesis.scales import is_scaled, may_follow_number, measure_of, split_scale
from mythos.synthesis.tables.columns import QUANTITIES, bare, spoken
from mythos.synthesis.tables.conventions import MONEY
from mythos.synthesis.tables.doubts import doubted
from mythos.synthesis.tables.formats import MILLIONS
from mythos.synthesis.terms import Column, Doubt, Table, quote
from mythos.synthesis.values import UNIT, fold

if TYPE_CHECKING:
    import duckdb

_JAPANESE: Final = re.compile(
    r"単位(?: ?[:;] ?| |(?=[\d千百万億円人件%]))([^\s)\]]+)|\(((?:1,?000|[千百万億]*)[円人件台戸])\)"
)
_ENGLISH: Final = re.compile(
    r"(?i)(?:\bin|\(|units?:|(?<!\S)(?=[$€£] ?[tmb]|thousands\Z|\w+ ?/ ?percent"
    r"|thousands? (?:tonnes|hectares))) ?"
    r"(?P<sign>[$€£¥]|USD|EUR|GBP|JPY)? ?(?P<times>thousand|[mb]illion)s?\b"
    r"(?: of)?(?: (?:US )?(?P<money>dollars|pounds|euros?|yen|USD|EUR|GBP|JPY|CHF|tonnes|hectares))?"
    r"(?P<but>[^)]*except[^)]*)?"
    r"|(?:\bunits?: ?|\bin )(?P<alone>USD|EUR|GBP|JPY)\b"
)
_SHORT: Final = re.compile(r"(?i)([$€£]) ?(m|bn|'?000)(?:'?s)?(?![\w,.']\w|\w)")
_SHORT_TIMES: Final = {"m": "million", "bn": "billion", "000": "thousand", "'000": "thousand"}
_TIMES: Final = {"thousand": 10**3, "million": 10**6, "billion": 10**9}
_PHYSICAL: Final = r"\b(?<!column )(?:[kMGT]Wh?|[GTP]J|[kM]toe|MMcf|Bcf|(?:MM)?Btu)\b"
_UNKNOWN: Final = re.compile(
    rf"(?<=\()(?:1,?000 )?[^()\d]{{0,40}}(?:{_PHYSICAL}|(?i:\b(?:dollars|cents|euros|pence|barrels|gallons"
    rf"|lit(?:re|er)s|cubic|tons|tonnes|hectares|acres)\b))[^()\d]{{0,40}}(?=\))|(?<!per )(?<!/){_PHYSICAL}"
)
"""Units that are only repeated in the answer, and not interpreted."""
_OTHER: Final = re.compile(
    r"(?i)%|\b(?:percent\w*|rate|ratio|index|rank|per)\b|\A\W*years?\W*\Z|率|比|割合|指数|順位|当た?り"
)
"""Column names to which a table's unit does not apply. For those in `_UNSURE` it may not apply."""
_UNSURE: Final = re.compile(r"(?i)\b(?:share|(?<!\d )years?(?! (?:\d{4}|ended .*\d|to date)))\b")
_OWN: Final = re.compile(
    r"(?i)[(【](?![-+–−/△▲]+\)|[a-f]\)|\w*(?:audit|stat|revis|estimat)ed)[^()\d]+[)】]\Z"
)
_COUNTS: Final = re.compile(r"(?i)\b(?:count|number|employees)\b")
_NAMED: Final = re.compile(r"(?<=単位:)\w+\((\w+)\)(?:[、,]\w*[率比]\(%\))*")
"""Matches `単位:人数(人)、伸率(%)`, which counts as one unit because rates get none."""
_PAY: Final = re.compile(r"(?i)\b(?:wages?|salary|pay|earnings|income|price)\b")
_PER_UNIT: Final = re.compile(r"(?i)\bper\b(?! ?cent)|\bEPS\b|当た?り|単価")
"""Names of amounts to which a table's scale does not apply. For those in `_MAYBE_PER_UNIT` it may not."""
_MAYBE_PER_UNIT: Final = re.compile(
    r"(?i)\b(?:price|average|(?<!fixed.)(?<!floating.)(?<!variable.)(?<!interest.)rate)s?\b|価格|平均"
)
_CURRENCY: Final = re.compile(r"(?:currency|ccy|curr|währung|通貨)(?: ?(?:code|コード|単位))?\Z")
_MEASURE: Final = re.compile(r"(?:\buom|unit of measure(?:ment)?|単位)\Z")
_PAID: Final = re.compile(r"amount|price|cost|total|revenue|sales|金額|単価|価格")


class _StatedUnit(NamedTuple):
    """A unit stated in a text: its wording (`said`), and the parsed unit, which is empty if unclear."""

    said: str
    unit: str = ""
    times: int = 1
    is_whole: bool = True  # of `Million Cubic Feet`, only the million is understood


def _spelled(text: str) -> str:
    text = _SHORT.sub(lambda short: f" {short[1]} {_SHORT_TIMES[short[2].lower()]}", fold(text))
    return _NAMED.sub(r"\1", re.sub(r"(?<!\w)['’]000s?\b", "in thousands", text))


def _stated(text: str) -> _StatedUnit | None:
    text = _spelled(text)
    unknown = "".join(_UNKNOWN.findall(text)[:1])
    if (english := _ENGLISH.search(text)) is not None:
        times = (english["times"] or "").lower()
        unit = " ".join(filter(None, (times, english["sign"] or english["money"] or english["alone"])))
        said = sorted({other[0].strip("( ").removesuffix(" of") for other in _ENGLISH.finditer(text)})
        unit = "" if english["but"] or said[1:] else unit
        is_part = unit and said[0] in unknown and not unknown.endswith(said[0])
        return _StatedUnit(unknown if is_part else "; ".join(said), unit, _TIMES.get(times, 1), not is_part)
    if (japanese := _JAPANESE.search(text)) is not None:
        unit = re.sub(r"^1,?000", "千", japanese[1] or japanese[2]).replace("100万", "百万")
        is_mixed = re.search(r"[、,・/(]|^[^\w%]|^\d", unit) or len(unit) > 12
        return _StatedUnit(japanese[2] or japanese[0], "" if is_mixed else unit)
    return _StatedUnit(unknown, is_whole=False) if unknown else None


def states_unit(text: str) -> bool:
    """Tell whether a text names a unit or a scale in words that the rules know."""
    return _stated(text) is not None


def with_caption(table: Table, caption: str) -> Table:
    """Give the figures the unit in their caption. If some cannot take it, record its wording as a doubt."""
    figures = [c for c in table.columns if c.type in {"integer", "decimal"} and not c.kind]
    given, lost = _of_headings(figures)
    given |= {column.name: column for column in figures if is_scaled(column.unit)}
    rest = [column for column in figures if column.name not in given]
    stated = None
    if rest:
        stated = _stated(caption) or _stated(" ".join(_UNKNOWN.findall(table.sheet or "")))
    if stated:
        counted = "numbers in" in fold(caption).lower()
        measured = {column.name: _measured(column, stated, counted=counted) for column in rest}
        is_placed = all(measured.values()) or any(column.unit == stated.unit for column in given.values())
        given |= {name: column for name, column in measured.items() if column}
        lost = [words for words in lost if words != stated.said]
        if not is_placed or (stated.unit and not stated.is_whole):
            lost.insert(0, stated.said)

    for name, column in given.items():
        if column.unit and not may_follow_number(column.unit):  # the catalogue would be refused
            lost.append(column.unit)
            given[name] = replace(column, unit=None)
    return _as_printed(replace(table, columns=tuple(given.get(c.name, c) for c in table.columns)), lost)


def _of_headings(figures: Sequence[Column]) -> tuple[dict[str, Column], list[str]]:
    """Give columns the unit in their own heading; list the units that may be meant for others, too."""
    given = dict[str, Column]()
    lost = list[str]()
    stated = {column.name: _stated(column.name) for column in figures}
    # Headings that differ in digits alone are of one series, and a unit over the first is that of all.
    without_unit = {re.sub(r"\d", "0", name) for name, own in stated.items() if own is None}
    for column in figures:
        if (own := stated[column.name]) is None or is_scaled(column.unit) or column.unit == "%":
            continue
        after = _spelled(column.name).rpartition(own.said)[2]
        is_name = re.fullmatch(_PHYSICAL, own.said) and not after.startswith(")")  # `kWh price`
        if own.unit and own.times == 1 and re.search(r"\A[^)\]]*\w", after) and own.said.isascii():
            continue  # `income in EUR k`: the answer shows the heading, and no currency sign
        if is_name or _OTHER.search(after) or (column.unit and own.times == 1):
            continue
        form = re.sub(r"\d", "0", column.name)
        is_glued = re.search(r"[^\W\d]", after) and [*stated.values()].count(own) == 1 < len(stated)
        if is_glued or any(other in form for other in without_unit if "0" in other):
            lost.append(own.said)
        elif own.unit and MONEY.fullmatch(column.unit or ""):
            given[column.name] = _in_scale(column, own.unit)
        elif column.unit is None and (own.unit or not own.is_whole):
            given[column.name] = replace(column, unit=own.unit if own.is_whole else own.said)
        else:
            lost.append(own.said)
    return given, lost


def _measured(column: Column, stated: _StatedUnit, *, counted: bool) -> Column | None:
    """Give a column its table's unit unless that is meant for other columns. Return None if unsure."""
    name = column.name
    unit = stated.unit
    if is_scaled(unit) and _is_money(column):
        if _PER_UNIT.search(name) or (counted and _PAY.search(name)):
            return column
        # Without its currency sign, a figure claims no scale, and the caption stands beside it.
        return replace(column, unit=None) if _MAYBE_PER_UNIT.search(name) else _in_scale(column, unit)

    is_pay = counted and _PAY.search(name)
    is_other = (unit != "%" and _OTHER.search(name)) or is_pay
    is_count = not counted and _COUNTS.search(name)
    if unit and (is_other or column.unit == "%"):
        return column
    if not unit or is_count or _UNSURE.search(name):
        is_exempt = is_count and (MONEY.search(unit) or not unit.isascii())
        return column if is_exempt else None
    if column.unit is None:
        counts = unit.endswith("円") and re.search("(?<![減指])数|人員", name)
        return column if counts or _OWN.search(fold(name)) else replace(column, unit=unit)
    multiplies = stated.times > 1 or unit[0] in "千百万億"
    return None if multiplies and not _OWN.search(fold(name)) else column


def _is_money(column: Column) -> bool:
    return column.unit != "%" and MONEY.fullmatch(column.unit or "") is not None


def _in_scale(column: Column, stated_unit: str) -> Column:
    """Put the scale of a stated unit before the currency of a column's cells."""
    rest = split_scale(stated_unit)[1]
    if measure_of(stated_unit) == measure_of(column.unit) and not rest.islower():
        return replace(column, unit=stated_unit)
    return replace(column, unit=f"{stated_unit.removesuffix(rest).strip()} {column.unit}")


def with_unit_nearby(table: Table, caption: str, nearby: str) -> Table:
    """If a table names no unit, record that of its sections or of the table above as a doubt."""
    stated = None if _stated(" ".join([caption, *(c.name for c in table.columns)])) else _stated(nearby)
    return _as_printed(table, [stated.said] if stated else [])


def _as_printed(table: Table, units: Sequence[str]) -> Table:
    """Add the units that an answer has to name below its figures."""
    said = "; ".join(dict.fromkeys(units))[:80]
    return doubted(table, Doubt("unit", text=said)) if said else table


def without_doubtful_currency(table: Table, title: str) -> Table:
    """Remove the currency from amounts that the title may scale in words that were not understood.

    Under "Amounts in EUR k", 770 is not €770. The answer then shows the bare figure beside the title.
    """
    stated = _stated(title)
    is_understood = not re.search(r"\w", _ENGLISH.sub("", _spelled(title))) or _JAPANESE.search(fold(title))
    if is_understood or (stated and stated.times > 1):
        return table
    columns = list[Column]()
    currencies = dict[str, list[str]]()
    for column in table.columns:
        # A heading that names the currency, and nothing after it, is that column's whole caption.
        is_own = re.search(rf"[(\[【]{MONEY.pattern}[)\]】]\Z", fold(column.name), re.IGNORECASE)
        if column.is_figure and _is_money(column) and not is_own:
            currencies.setdefault(column.unit or "", []).append(column.name)
            column = replace(column, unit=None)
        columns.append(column)
    doubts = (Doubt("currency", columns=tuple(names), text=unit) for unit, names in currencies.items())
    return doubted(replace(table, columns=tuple(columns)), *doubts)


def with_formats(table: Table, signs: Mapping[str, frozenset[str]]) -> Table:
    """Take a column's unit from its number format. Add a doubt if its cells have different formats."""
    columns = list[Column]()
    mixed = list[str]()
    for column in table.columns:
        shown = signs.get(column.name, ()) if column.type in {"integer", "decimal"} else ()
        named = {*shown} - {""}
        changes = dict[str, Any]()
        if {*shown} == {HUNDREDTHS}:
            changes = {"unit": "%", "scale": Decimal(100)}
        elif named == {HUNDREDTHS}:  # these cells are read as they are shown
            mixed += [] if re.search("(?i)%|％|per ?cent|rate|率", column.name) else [column.name]
        elif len(named) > 1 or named & {THOUSANDS, MILLIONS}:
            changes = {"adds_up": "no"} if len(named) > 1 else {}
            listed = ", ".join(sorted(named)).replace(HUNDREDTHS, "%")
            table = doubted(table, Doubt("format", columns=(column.name,), text=listed))
        elif len(shown) == 1 and named and column.unit is None:
            changes = {"unit": named.pop()}
        columns.append(replace(column, **changes))
    if len(mixed) < 4:
        for name in mixed:
            table = doubted(table, Doubt("percentages", columns=(name,)))
    if len(mixed) >= 4:  # one doubt instead of one per column
        table = doubted(table, Doubt("percentage rows", columns=tuple(mixed)))
    return replace(table, columns=tuple(columns))


def with_unit_columns(database: duckdb.DuckDBPyConnection, rows: str, table: Table) -> Table:
    """Tie amounts to a column of currencies, and quantities to a column of units."""
    currency = measure = None
    for at, column in enumerate(table.columns):
        if column.is_text:
            cell = f"trim(CAST({quote(str(at))} AS VARCHAR))"
            name = spoken(fold(column.name))
            found = database.execute(
                f"SELECT DISTINCT {cell} FROM (SELECT DISTINCT {quote(str(at))} FROM {rows} OFFSET 0) "
                f"WHERE {cell} <> '' LIMIT 40"
            ).fetchall()
            texts = [fold(text) for (text,) in found]
            if _CURRENCY.search(name) or (len(texts) > 1 and all(map(MONEY.fullmatch, texts))):
                currency = currency or column.name
            elif _MEASURE.search(name) or (name in {"unit", "units"} and any(map(UNIT.fullmatch, texts))):
                measure = measure or column.name

    def tied(column: Column) -> Column:
        if column.type not in {"integer", "decimal"} or column.kind or column.unit:
            return column
        name = spoken(column.name)
        if bare(column.name) in QUANTITIES or re.search(r"\b(?:quantity|qty|weight|count)\b|[数量]\Z", name):
            return replace(column, unit_in=measure)
        if any(map(MONEY.fullmatch, name.upper().split())) or re.search(r"\b(?:rate|days|age)\b", name):
            return column  # `amount_usd` is converted
        priced = measure and _PAID.search(name) and any(bare(c.name) in QUANTITIES for c in table.columns)
        return replace(column, unit_in=currency or (None if priced else measure))

    return replace(table, columns=tuple(map(tied, table.columns)))
