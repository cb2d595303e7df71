"""Classifies columns by name and unit: amounts that add up, prices, and kinds of unit."""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Final

from mythos.synthesis.rules.names import heads
from mythos.synthesis.scales import split_scale
from mythos.synthesis.terms import Column, Table

_PRICES: Final = (
    "price", "unit", "rate", "ratio", "percent", "age", "score", "temperature", "satisfaction",
    "単価", "原価", "価格", "率", "年齢", "割合", "温度", "評価", "定価", "満足度", "点数",
)  # fmt: skip
_PIECES: Final = re.compile(
    r"\b(?:quantity|(?:number of )?(?:items|pieces|units|copies))\b|個数|数量|枚数|冊数"
)
_LEVELS: Final = (
    "limit", "balance", "stock", "hand", "level", "capacity", "point",
    "限度", "残高", "在庫", "与信", "能力", "発注点"
)  # fmt: skip
_KINDS: Final[dict[str, str]] = {
    unit: kind
    for kind, units in {
        "money": "jpy yen ¥ 円 千円 万円 百万円 億円 usd $ ドル dollar dollars eur euros € ユーロ",
        "piece": "個 unit units piece pieces pcs pc 台 本 枚 冊 箱 袋 ケース "
        "case cases box boxes items item 点 pallets"
        " pallet パレット lot lots ロット",
        "person": "人 名 people persons person",
        "time": "時間 hour hours h hrs 分 minute minutes min 日 day days 日間 か月 months 年 years",
        "weight": "kg kilos kilograms キロ キログラム g grams グラム t トン tonnes tons",
        "area": "ha hectare hectares ヘクタール m2 ㎡ 平方メートル 平米 sqm 坪",
        "distance": "km キロメートル kilometres kilometers m メートル metres",
        "power": "kwh kw mwh mw キロワット",
        "volume": "l リットル litres liters m3 立方メートル",
        "share": "% percent パーセント",
        "score": "点 point points",
        "age": "歳 age",
        "bed": "床 bed beds",
        "row": "件 回 便 社 店 店舗 通",
    }.items()
    for unit in units.split()
}
"""The kind of quantity that each unit measures."""
_SIZES: Final[dict[str, int]] = {
    unit: worth
    for worth, units in {
        1: "分 minute minutes min mins g gram grams グラム m メートル", 60: "時間 hour hours h hr hrs",
        1440: "日 day days 日間", 1000: "kg kilo kilos kilogram kilograms キロ キログラム km キロメートル",
        10**6: "t ton tons tonne tonnes トン",
    }.items()
    for unit in units.split()
}  # fmt: skip
"""The size of each unit in its kind's base unit: minutes, grams or metres."""
_SPELLINGS: Final = tuple(
    frozenset(units.split())
    for units in (
        "個 unit units piece pieces pcs pc 台 本 枚 冊 item items", "箱 box boxes", "ケース case cases",
        "pallet pallets パレット", "lot lots ロット", "人 名 people persons person", "か月 months",
        "年 years", "ha hectare hectares ヘクタール", "m2 ㎡ 平方メートル 平米 sqm", "kilometres kilometers",
        "kw キロワット", "l リットル litres liters", "m3 立方メートル", "% percent パーセント",
        "点 point points", "歳 age", "床 bed beds", "件 回 便 社 店 店舗 通",
    )
)  # fmt: skip
"""The ways to write one unit. Units that are not listed together differ by an unknown factor."""

_MONEY: Final[dict[str, tuple[str, int]]] = {
    **dict.fromkeys(("jpy", "yen", "¥", "円"), ("yen", 1)), "千円": ("yen", 1000), "万円": ("yen", 10**4),
    "百万円": ("yen", 10**6), "億円": ("yen", 10**8),
    **dict.fromkeys(("usd", "$", "ドル", "dollar", "dollars"), ("dollar", 1)),
    **dict.fromkeys(("eur", "€", "euro", "euros", "ユーロ"), ("euro", 1)),
}  # fmt: skip


def unit_ratio(unit: str | None, other: str) -> Decimal | None:
    """Return how many `other` make one `unit`, or None if they cannot be converted."""
    times, rest = split_scale(unit)
    if times > 1 and rest:
        ratio = unit_ratio(rest, other)
        return None if ratio is None else times * ratio

    own, said = (unit or "").lower(), other.lower()
    if unit_kind(own) == unit_kind(said) == "money":
        of, worth = _MONEY.get(own, (own, 1))
        return (
            Decimal(worth) / _MONEY.get(said, (said, 1))[1] if of == _MONEY.get(said, (said, 1))[0] else None
        )
    if own == said or any({own, said} <= spellings for spellings in _SPELLINGS):
        return Decimal(1)
    if unit_kind(own) == unit_kind(said) and own in _SIZES and said in _SIZES:
        return Decimal(_SIZES[own]) / _SIZES[said]
    return None


def unit_kind(unit: str | None) -> str:
    """Return the kind of quantity that a unit measures, or the unit itself if it is unknown."""
    lowered = (split_scale(unit)[1] or unit or "").lower()
    return _KINDS.get(lowered, lowered)


def is_money(column: Column) -> bool:
    """Whether the column's unit is a currency."""
    return unit_kind(column.unit) == "money"


def is_price(column: Column) -> bool:
    """Whether the column holds prices, rates or ages, whose sum means nothing."""
    return column.unit == "%" or (_name_contains(column, _PRICES) and not is_quantity(column))


def is_quantity(column: Column) -> bool:
    """Whether the column holds a number of items. 点数 is that for a sale, but a score for a test."""
    countable = unit_kind(column.unit) == "piece" or column.unit is None
    return (
        countable and _PIECES.search(" ".join(heads(column.name, column.description, whole=True))) is not None
    )


def adds_up(table: Table, column: Column) -> bool:
    """Whether the column can be summed. Amounts of events can; prices, balances and limits cannot."""
    event = any(c.type in {"date", "timestamp"} for c in table.columns) or bool(table.foreign_keys)
    numeric = column.type in {"integer", "decimal"}
    return numeric and event and not is_price(column) and not _name_contains(column, _LEVELS)


def _name_contains(column: Column, marks: tuple[str, ...]) -> bool:
    names = heads(column.name, column.description, whole=True)
    said = " ".join(name.partition(" at ")[0] for name in names)  # "value at selling price" is not a price
    words = set(re.findall(r"[a-z]+", said))
    return any(mark in words or (not mark.isascii() and mark in said) for mark in marks)
