"""The kinds of doubt (a warning that a table may have been misread), and which answers each affects."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final, Literal, NamedTuple

from mythos.synthesis.terms import Doubt, DoubtKind, Language, Table, Words


class Kind(NamedTuple):
    """A kind of doubt.

    Attributes:
        affects: `cells` is every answer that uses the doubt's rows and columns. `scans` spares answers that
            only look rows up by their labels. `sums` is only answers that add, count or rank rows. A doubt
            about the `scale` is shown with the caption, and `nothing` is never shown.
        en: the sentence, in which `{row}`, `{column}` and `{text}` are filled in.
    """

    affects: Literal["cells", "scans", "sums", "scale", "nothing"]
    en: str
    ja: str


KINDS: Final[dict[DoubtKind, Kind]] = {
    "hidden sheet": Kind("cells", "Its sheet is hidden.", "非表示のシートです。"),
    "continued": Kind(
        "scans",
        "The next page seems to hold more of its rows, which were not read.",
        "次のページの続きは読めていません。",
    ),
    "shifted": Kind(
        "cells",
        "Some of its figures stand under no heading: their rows may be shifted.",
        "見出しの列から外れた数値があり、その行は列がずれているかもしれません。",
    ),
    "several figures": Kind(
        "cells", "Column {text} has several figures in a cell.", "{text}列は1つのセルに複数の数値があります。"
    ),
    "hidden rows": Kind(
        "scans",
        "Hidden rows, such as row {row}, are among its rows.",
        "非表示の行（{row}行目など）も含みます。",
    ),
    "repeated header": Kind(
        "scans",
        "Its header stands again in row {row}; what follows was read as more of its rows.",
        "{row}行目で見出しが繰り返されます。同じ表の続きとして読みました。",
    ),
    "split": Kind(
        "scans", "Row {text} was taken to begin another table.", "{text}行目からは別の表として読みました。"
    ),
    "below": Kind(
        "scans",
        "From row {row} on, its rows may be figures below the table.",
        "{row}行目以降は表の行ではないかもしれません。",
    ),
    "unlabelled": Kind(
        "scans", "Many of its rows have figures and no label.", "見出しのない行が多くあります。"
    ),
    "vertical labels": Kind(
        "cells",
        "Column {text} spells its labels downwards, a letter in each row: they name no row.",
        "{text}列の見出しは1文字ずつ縦に書かれており、行の名前には使えません。",
    ),
    "partial labels": Kind(
        "cells",
        "Column {text} labels only some rows, and may mean those around them, too.",
        "{text}列の見出しがどの行までを指すかは不明です。",
    ),
    "no heading": Kind(
        "cells", "Column {text} has no heading of its own.", "{text}列に固有の見出しがありません。"
    ),
    "format": Kind(
        "cells",
        "“{column}” is read without its formats ({text}).",
        "「{column}」は表示形式（{text}）を除いた値です。",
    ),
    "percentages": Kind(
        "scans", "“{column}” has rows of percentages.", "「{column}」には百分率の行があります。"
    ),
    "percentage rows": Kind("scans", "Some of its rows are percentages.", "一部の行は百分率です。"),
    "double count": Kind(
        "sums",
        "Its rows add up to more than their total: a sum or a ranking may count some twice.",
        "行の和が合計を上回ります。合計や順位では重複するおそれがあります。",
    ),
    "indented": Kind(
        "sums",
        "Indented rows stand below row {row}, which may be their total: a sum or a ranking may count twice.",
        "{row}行目は、その下の字下げされた行の合計かもしれません。合計や順位では重複するおそれがあります。",
    ),
    "unmarked total": Kind(
        "sums",
        "Row {row} looks like a total, but the layout does not declare it as one.",
        "{row}行目は合計の行に見えますが、レイアウトでは合計と宣言されていません。",
    ),
    "brackets": Kind(
        "cells",
        "Figures in brackets in “{column}”, such as {text}, were read as negative. If that is"
        " right, give the column `brackets: negative`, and otherwise `brackets: positive`.",
        "「{column}」の括弧付きの数値（{text} など）は負の数として読みました。"
        "正しければ列に `brackets: negative`、違えば `brackets: positive` を指定してください。",
    ),
    # The checks of a query look at marked sums row by row, so no general warning is needed.
    "marked sums": Kind(
        "nothing", "Some rows are marked as sums of others.", "ほかの行の合計である行があります。"
    ),
    "unit": Kind("scale", "Its figures are as printed: {text}.", "数値は表のままです（{text}）。"),
    "currency": Kind(
        "scale",
        "Its amounts are in {text}, and its title may scale them.",
        "通貨は {text} です（桁は表題による）。",
    ),
}
_FIELDS: Final = {"row": r"(?P<row>[1-9]\d{0,9})", "column": "(?P<column>[^“”「」]+)", "text": "(?P<text>{})"}


def sentence(doubt: Doubt, language: Language) -> str:
    """Return the sentence that describes a doubt."""
    kind = KINDS[doubt.kind]
    row = re.split(r"\D", doubt.rows.strip())[0]
    template = kind.ja if language == "ja" else kind.en
    return template.format(row=row, column=", ".join(doubt.columns), text=doubt.text)


def doubted(table: Table, *doubts: Doubt) -> Table:
    """Add doubts to a table."""
    return replace(table, doubts=(*doubts, *table.doubts))


def with_released_doubts(table: Table) -> Table:
    """Convert the sentences that release 0.3 wrote into `doubt` to `doubts`. The owner's own text stays."""
    doubts: list[Doubt] = []
    en = table.doubt.en
    ja = table.doubt.ja
    if en or ja:
        for name, kind in KINDS.items():
            text = ".+?" if name in {"unit", "format"} else r"[A-Z\d, ]+"
            english = _pattern(kind.en, text) + r"(?= [A-Z“]|\s*\Z)"
            japanese = _pattern(kind.ja, text)
            for found in list(re.finditer(english, en)) or re.finditer(japanese, ja):
                fields = found.groupdict()
                doubt = Doubt(
                    name, f"{fields['row']}-" if "row" in fields else "", text=fields.get("text", "")
                )
                doubts.append(replace(doubt, columns=_released_columns(table, name, fields.get("column"))))
            en = re.sub(english, "", en)
            ja = re.sub(japanese, "", ja)
    return replace(doubted(table, *doubts), doubt=Words(ja.strip(), en.strip())) if doubts else table


def _pattern(template: str, text: str) -> str:
    return re.sub(r"\\\{(\w+)\\\}", lambda field: _FIELDS[field[1]].replace("{}", text), re.escape(template))


def _released_columns(table: Table, kind: DoubtKind, named: str | None) -> tuple[str, ...]:
    if kind in {"vertical labels", "partial labels"}:
        return tuple(column.name for column in table.columns[:1])
    if kind == "no heading":
        lettered = re.compile(r" ?\(?(?:column [A-Z]+|[A-Z]+列)\)?\Z")
        shared = {lettered.sub("", c.name) for c in table.columns if lettered.search(c.name)}
        return tuple(c.name for c in table.columns if lettered.sub("", c.name) in shared and not c.is_text)
    return (named,) if named else ()
