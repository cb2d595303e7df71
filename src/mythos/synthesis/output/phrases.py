"""Describes a query in the catalogue's words and the question's language, for an answer's "read as" line.

SELECT region, SUM(amount) … WHERE order_date >= DATE '2024-04-01' GROUP BY region
─▶ total order amount by region, of orders, where order date is from 2024-04-01
─▶ 受注金額の合計、地域ごと（対象: 受注、条件: 受注日が2024-04-01以降）
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from sqlglot import exp

from mythos.synthesis.output.names import checked_name
from mythos.synthesis.sql.trees import (
    column_of,
    defined,
    definition,
    group_keys,
    inputs,
    is_hundred,
    is_join,
    origin,
    resolve,
    selected,
    sources,
)
from mythos.synthesis.tables.columns import bare, spoken, without_note
from mythos.synthesis.terms import Column, Language, Table

_TEMPLATES: Final[dict[type[exp.Expr], tuple[str, str]]] = {
    exp.Sum: ("total {0}", "{0}の合計"), exp.Avg: ("average {0}", "{0}の平均"),
    exp.Min: ("lowest {0}", "最小の{0}"), exp.Max: ("highest {0}", "最大の{0}"),
    exp.Median: ("median {0}", "{0}の中央値"), exp.Mode: ("most frequent {0}", "最も多い{0}"),
    exp.ArgMax: ("{0} of the highest {1}", "{1}が最大の{0}"),
    exp.ArgMin: ("{0} of the lowest {1}", "{1}が最小の{0}"),
    exp.CountIf: ("number where {0}", "{0}の件数"), exp.AnyValue: ("{0}", "{0}"),
    exp.StddevSamp: ("standard deviation of {0}", "{0}の標準偏差"),
    exp.StddevPop: ("population standard deviation of {0}", "{0}の母標準偏差"),
    exp.Corr: ("correlation of {0} and {1}", "{0}と{1}の相関係数"),
    exp.Stddev: ("standard deviation of {0}", "{0}の標準偏差"),
    exp.Add: ("{0} + {1}", "{0} + {1}"), exp.Sub: ("{0} - {1}", "{0} - {1}"),
    exp.Mul: ("{0} × {1}", "{0} × {1}"), exp.Div: ("{0} / {1}", "{0} / {1}"),
    exp.And: ("{0} and {1}", "{0}、{1}"), exp.Or: ("({0} or {1})", "（{0}または{1}）"),
    exp.Not: ("not ({0})", "（{0}）ではない"), exp.Paren: ("{0}", "{0}"),
    exp.EQ: ("{0} is {1}", "{0}が{1}"), exp.NEQ: ("{0} is not {1}", "{0}が{1}以外"),
    exp.GT: ("{0} is over {1}", "{0}が{1}より大きい"), exp.GTE: ("{0} is at least {1}", "{0}が{1}以上"),
    exp.LT: ("{0} is under {1}", "{0}が{1}未満"), exp.LTE: ("{0} is at most {1}", "{0}が{1}以下"),
    exp.Between: ("{0} is from {1} to {2}", "{0}が{1}から{2}まで"),
    exp.Like: ("{0} is like {1}", "{0}が{1}に似る"), exp.ILike: ("{0} is like {1}", "{0}が{1}に似る"),
    exp.Contains: ("{0} holds {1}", "{0}が{1}を含む"),
    exp.Is: ("{0} is {1}", "{0}が{1}"), exp.Null: ("blank", "空欄"),
    exp.Year: ("year of {0}", "{0}の年"), exp.Month: ("month of {0}", "{0}の月"),
    exp.Quarter: ("quarter of {0}", "{0}の四半期"), exp.Day: ("day of {0}", "{0}の日"),
    exp.Dayname: ("weekday of {0}", "{0}の曜日"), exp.Monthname: ("month of {0}", "{0}の月"),
    exp.DPipe: ("{0}{1}", "{0}{1}"), exp.Neg: ("-{0}", "-{0}"),
    exp.Lower: ("{0}", "{0}"), exp.Upper: ("{0}", "{0}"), exp.Trim: ("{0}", "{0}"),
    exp.Cast: ("{0}", "{0}"), exp.TryCast: ("{0}", "{0}"), exp.Round: ("{0}", "{0}"),
    exp.Coalesce: ("{0}", "{0}"), exp.Nullif: ("{0}", "{0}"), exp.Distinct: ("different {0}", "異なる{0}"),
    exp.Exists: ("there is {0}", "{0}がある"), exp.Filter: ("{0} {1}", "{0}（{1}）"),
    exp.Where: ("where {0}", "条件: {0}"), exp.GenerateSeries: ("dates from {0} to {1}", "{0}から{1}"),
    exp.Star: ("all columns", "すべての列"), exp.UnixToTime: ("{0}", "{0}"),
    exp.PercentileCont: ("quantile {1} of {0}", "{0}の{1}分位点"),
    exp.Quantile: ("quantile {1} of {0}", "{0}の{1}分位点"), exp.DateBin: ("{0} of {1}", "{1}の{0}"),
    exp.WithinGroup: ("{0} of {1}", "{1}の{0}"),
    exp.Lag: ("previous {0}", "前の{0}"), exp.Lead: ("next {0}", "次の{0}"),
    exp.Rank: ("rank", "順位"), exp.DenseRank: ("rank", "順位"), exp.RowNumber: ("position", "順番"),
}  # fmt: skip
"""The English and Japanese template for each kind of expression, filled with its operands."""
_AGGREGATES: Final[dict[type[exp.Expr], tuple[str, str]]] = {
    exp.Sum: ("total", "合計"), exp.Avg: ("average", "平均"), exp.Max: ("highest", "最大"),
    exp.Min: ("lowest", "最小"), exp.Median: ("median", "中央値"), exp.Count: ("count", "件数"),
}  # fmt: skip
_UNITS: Final = {
    "YEAR": "年", "QUARTER": "四半期", "MONTH": "月", "WEEK": "週", "DAY": "日", "HOUR": "時",
    "DAYOFWEEK": "曜日", "DOW": "曜日", "ISODOW": "曜日",
}  # fmt: skip
_DATED: Final[dict[type[exp.Expr], tuple[str, str]]] = {
    exp.GTE: ("{0} is from {1}", "{0}が{1}以降"), exp.GT: ("{0} is after {1}", "{0}が{1}より後"),
    exp.LT: ("{0} is before {1}", "{0}が{1}より前"), exp.LTE: ("{0} is up to {1}", "{0}が{1}まで"),
}  # fmt: skip
_MATCHES: Final = {
    (False, False): _TEMPLATES[exp.EQ], (False, True): ("{0} begins with {1}", "{0}が{1}で始まる"),
    (True, True): _TEMPLATES[exp.Contains], (True, False): ("{0} ends with {1}", "{0}が{1}で終わる"),
}  # fmt: skip
"""The templates for a LIKE pattern, by whether it starts and whether it ends with `%`."""
_TITLE_END: Final = 45
_COMBINED: Final[dict[type[exp.Expr], tuple[str, str]]] = {
    exp.Except: (" except ", "、ただし次を除く: "),
    exp.Intersect: (" that are also ", "、かつ次にも該当: "),
}


class Phrases:
    """Describes queries and their expressions in English or Japanese."""

    def __init__(self, tables: Sequence[Table], language: Language) -> None:
        self._tables = {table.name.lower(): table for table in tables}
        self._language: Language = language
        self._is_japanese = int(language == "ja")

    def read_as(self, tree: exp.Query) -> str:
        """Describe a whole query."""
        if not isinstance(tree, exp.Select):
            return _COMBINED.get(type(tree), (" and ", "と"))[self._is_japanese].join(
                self.read_as(side)
                for side in (tree.this, tree.args.get("expression"))
                if isinstance(side, exp.Query)
            )
        keys = group_keys(tree)
        measures = [self._output(output) for output in tree.expressions if output.unalias() not in keys]
        split = [self.of(key) for key in keys]
        parts = [self._list(measures or split)]
        if measures and split:
            parts.append(self._either("by {}", "{}ごと").format(self._list(split)))
        tables = self._list(dict.fromkeys(map(self._source, sources(tree))))
        if tables not in parts[0]:
            parts.append(self._either("of {}", "対象: {}").format(tables))
        parts += [self._either("where {}", "条件: {}").format(self.of(test)) for test in _conditions(tree)]
        parts += self._ranked(tree)
        return self._either(", ", "、").join(parts)

    def _output(self, output: exp.Expr) -> str:
        return self.of(output)

    def _step(self, query: exp.Query) -> str:
        return f"({self.read_as(query)})"

    def _ranked(self, tree: exp.Select) -> Iterable[str]:
        order = tree.args.get("order")
        limit = tree.args.get("limit")
        if order is not None and (limit is not None or tree.args.get("group") is None):
            first: exp.Ordered = order.expressions[0]
            phrase = self.of(selected(first.this, tree))
            falling = bool(first.args.get("desc"))
            yield self._either(
                "highest {} first" if falling else "lowest {} first",
                "{}の大きい順" if falling else "{}の小さい順",
            ).format(phrase)
        if (offset := tree.args.get("offset")) is not None:
            yield self._either("skipping {}", "先頭{}件を除く").format(self.of(offset.expression))
        if limit is not None:
            yield self._either("first {}", "上位{}件").format(limit.expression.sql(dialect="duckdb"))

    def _source(self, source: exp.Expr) -> str:
        if isinstance(source, exp.Table) and (table := self._tables.get(source.name.lower())):
            title = table.description.of(self._language) or spoken(table.name)
            # Keep the title's end, which has the year or the currency that tells sheets apart.
            is_long = table.is_laid_out and len(title) > 2 * _TITLE_END + 10
            return f"{title[:_TITLE_END]}…{title[-_TITLE_END:]}" if is_long else title
        query = definition(source)
        return self.of(source.this) if query is None else self._step(query)

    def _counted(self, count: exp.Expr) -> str:
        """What COUNT(*) counts: of joined tables, the one that no other refers to."""
        joined = sources(count.parent_select or count)
        tables = filter(None, (self._tables.get(source.name.lower()) for source in joined))
        parents = {key.table.lower() for table in tables for key in table.foreign_keys}
        return next(map(self._source, sorted(joined, key=lambda source: source.name.lower() in parents)), "")

    def of(self, one: exp.Expr) -> str:
        """Describe an expression."""
        match one:
            case exp.Alias() | exp.TimeToStr() | exp.Explode() | exp.Ordered():
                return self.of(one.this)
            case exp.Window():
                keys = self._list(map(self.of, one.args.get("partition_by") or ()))
                within = self._either(" within {}", "（{}内）").format(keys) if keys else ""
                return self.of(one.this) + within + self._window_order(one)
            case exp.Paren() if isinstance(one.this, exp.Add | exp.Sub | exp.Mul | exp.Div):
                return f"({self.of(one.this)})"
            case exp.Column():
                if column := column_of(one, self._tables):
                    return f"{self._table_of_year(one)} {self.named(column)}{_which_row(one)}".lstrip()
                return spoken(one.name) if origin(one) is one else self.of(origin(one))
            case exp.Literal() | exp.Boolean():
                return str(one.this)
            case exp.Query():
                return f"({self.read_as(one)})"
            case exp.Count():
                return self._count(one)
            case exp.Case():
                return self._case(one)
            case exp.In():
                return self._in(one)
            case exp.Is() if (column := column_of(one.this, self._tables)) and column.kind == "sums":
                plain = self._either("the row is no total", "合計の行を除く")
                return (
                    _TEMPLATES[exp.Not][self._is_japanese].format(plain) if one.args.get("negate") else plain
                )
            case _:
                return self._of_time(one) or self._share(one) or self._describe(one)

    def _window_order(self, window: exp.Window) -> str:
        """Describe the ordering of a rank or a running total."""
        if (order := window.args.get("order")) is None:
            return ""
        key = order.expressions[0]
        rising = (" by rising {}", "（{}の昇順）")
        falling = (" by falling {}", "（{}の降順）")
        return (falling if key.args.get("desc") else rising)[self._is_japanese].format(self.of(key))

    def names_simply(self, output: exp.Expr) -> bool:
        """Whether an output is a count of rows or one aggregate of a column, as the catalogue can name it."""
        value = (
            output.this.this
            if type(output) in _AGGREGATES and isinstance(output.this, exp.Cast)
            else output.this
        )
        return type(output) in _AGGREGATES and (
            isinstance(value, exp.Star) or bool(column_of(value, self._tables))
        )

    def heading(self, one: exp.Expr) -> str:
        """The heading of an output column, from the catalogue."""
        made = _AGGREGATES.get(type(one))
        if made and isinstance(one.this, exp.Star):
            return f"{self._counted(one)} ({made[self._is_japanese]})"
        if (
            made
            and isinstance(one.this.this if isinstance(one.this, exp.Cast) else one.this, exp.Column)
            and not isinstance(one, exp.Count)
        ):
            return f"{self._table_of_year(one.this) or self.of(one.this)} ({made[self._is_japanese]})"
        return self.of(one)

    def _table_of_year(self, one: exp.Expr) -> str:
        """Return the table's name if the column has a name like `2015`, which does not say what it holds."""
        place = resolve(one, self._tables)
        name = self._source(exp.table_(place[0].name)) if place and self.named(place[1]).isdigit() else ""
        return name if len(name) <= 60 else ""  # a long title is shown only once, as the source

    def outline(self, one: exp.Expr) -> str:
        """A heading without operators and constants: the columns that a value is computed from."""
        names = self._list(dict.fromkeys(map(self.named, inputs(one, self._tables))))
        return names and self._either("computed from ({})", "{}から計算").format(names)

    def _in(self, one: exp.In) -> str:
        query = one.args.get("query")
        inside = one.expressions or ([query] if query is not None else [])
        phrase = self._list([self._value(each, one.this) for each in inside], self._either(" or ", "か"))
        return self._either("{0} is {1}", "{0}が{1}").format(self.of(one.this), phrase)

    def _of_time(self, one: exp.Expr) -> str:
        match one:
            case exp.TimestampTrunc() | exp.DateTrunc():
                unit = one.args["unit"]
                of = one.this
            case exp.Extract():
                unit = one.this
                of = one.expression
            case exp.DateDiff():
                ends = self.of(one.expression), self.of(one.this)
                return self._either("{2}s from {0} to {1}", "{0}から{1}までの期間（{2}）").format(
                    *ends, self._unit(one.text("unit") or "day")
                )
            case exp.Interval():
                return f"{one.this.name} {self._unit(one.text('unit'))}".strip()
            case _:
                return ""
        return self._either("{0} of {1}", "{1}の{0}").format(self._unit(unit.name), self.of(of))

    def _unit(self, name: str) -> str:
        unit = name.upper().removesuffix("S")
        return _UNITS.get(unit, unit) if self._is_japanese else unit.lower()

    def _share(self, one: exp.Expr) -> str:
        """Describe `100 * AVG(CASE WHEN … THEN 1 ELSE 0 END)` and the like as a share or a count."""
        if isinstance(one, exp.Avg | exp.Sum) and (test := _marked(one.this)) is not None:
            english, japanese = (
                ("share where {}", "{}の割合")
                if isinstance(one, exp.Avg)
                else ("number where {}", "{}の件数")
            )
            return self._either(english, japanese).format(self.of(test))
        if isinstance(one, exp.Mul):
            sides = [
                side for side in (one.this, one.expression) if not is_hundred(side) and side.sql() != "1.0"
            ]
            return self.of(sides[0]) if len(sides) == 1 else ""
        return ""

    def _describe(self, one: exp.Expr) -> str:
        parts = [part for part in one.iter_expressions() if not isinstance(part, exp.DataType)]
        template = _TEMPLATES.get(type(one))
        if isinstance(one, exp.Binary) and len(parts) == 2:
            if (column := column_of(one.this, self._tables)) and column.type in {"date", "timestamp"}:
                template = _DATED.get(type(one), template)
            phrases = [self.of(parts[0]), self._value(parts[1], parts[0])]
            if isinstance(one, exp.Like | exp.ILike) and parts[1].is_string:
                template = _MATCHES[parts[1].name.startswith("%"), parts[1].name.endswith("%")]
                phrases[1] = phrases[1].strip("%").replace("%", "…")
        else:
            phrases = [self.of(part) for part in parts]
        if template is None or len(phrases) < template[self._is_japanese].count("{"):
            name = one.name if isinstance(one, exp.Anonymous) else type(one).__name__
            return f"{spoken(name)} {self._list(phrases)}".strip()
        phrase = re.sub(r"\Atotal (?=total\b)", "sum of ", template[self._is_japanese].format(*phrases))
        return _TEMPLATES[exp.Not][self._is_japanese].format(phrase) if one.args.get("negate") else phrase

    def _value(self, value: exp.Expr, beside: exp.Expr) -> str:
        """A literal, with a code replaced by its catalogue label."""
        column = column_of(beside, self._tables)
        words = (
            None if column is None or not isinstance(value, exp.Literal) else column.values.get(value.name)
        )
        return (words.of(self._language) if words else "") or self.of(value)

    def _count(self, one: exp.Count) -> str:
        if isinstance(one.this, exp.Distinct):
            phrase = self._list([self.of(each) for each in one.this.expressions])
            return self._either("number of different {}", "異なる{}の数").format(phrase)
        if isinstance(one.this, exp.Star):
            return self._either("number of {}", "{}の件数").format(self._counted(one))
        return self._either("number with {}", "{}がある件数").format(self.of(one.this))

    def _case(self, one: exp.Case) -> str:
        subject = "" if one.this is None else self._either("{} is ", "{}が").format(self.of(one.this))
        branches = [
            self._either("{0} where {1}", "{1}なら{0}").format(
                self.of(each.args["true"]), subject + self.of(each.this)
            )
            for each in one.args["ifs"]
        ]
        if (default := one.args.get("default")) is not None and not isinstance(default, exp.Null):
            branches.append(self._either("else {}", "ほかは{}").format(self.of(default)))
        return f"({self._list(branches)})"

    def named(self, column: Column) -> str:
        """Return a column's short name from the catalogue, without its explanation."""
        label = re.split(r"[;；。(（]", column.description.of(self._language))[0].strip()
        if label and len(label) <= 40 and not re.search(r"[:\d]", label):
            return label
        # A heading loses its unit only if the figures carry one.
        name = bare(column.name) if column.unit else without_note(column.name)
        return spoken(column.name) if name[-1:] in "-+/=" else name  # `増減(A)-(B)`

    def _list(self, phrases: Iterable[str], between: str = "") -> str:
        return (between or self._either(", ", "、")).join(phrases)

    def _either(self, english: str, japanese: str) -> str:
        return japanese if self._is_japanese else english


class Readings(Phrases):
    """Describes queries in numbered steps, referring to an earlier step's columns by their aliases."""

    def __init__(self, tables: Sequence[Table], language: Language, question: str) -> None:
        super().__init__(tables, language)
        self._question = question
        self._steps: dict[str, int] = {}
        self._has_steps = False

    def of_steps(self, trees: Sequence[exp.Query]) -> str:
        """Write a line for each query, and for each that it reads."""
        inner = (
            definition(source) for tree in trees for s in tree.find_all(exp.Select) for source in sources(s)
        )
        self._has_steps = any(query is not None for query in inner)
        for tree in trees:
            self._step(tree)
        lines = [f"{number}. {reading}" for reading, number in self._steps.items()]
        return "\n".join(lines if len(lines) > 1 else self._steps)

    def of(self, one: exp.Expr) -> str:
        """Describe an expression, or give its alias if an earlier step computed it."""
        earlier = defined(one)
        name = "" if earlier is None else self._name(earlier)
        if not name or earlier is None:
            return super().of(one)

        # Two steps may give their columns one name, as nine months and six months of one figure.
        beside = (one.parent_select or one).find_all(exp.Column)
        is_ambiguous = any(other.name == one.name and other.table != one.text("table") for other in beside)
        if is_ambiguous and earlier.parent_select is not None:
            return self._either("“{0}” of {1}", "{1}の“{0}”").format(name, self._step(earlier.parent_select))
        return f"“{name}”"

    def _name(self, output: exp.Expr) -> str:
        is_computed = not isinstance(origin(output.unalias()), exp.Column)
        return checked_name(output, self._question) if self._question and is_computed else ""

    def _output(self, output: exp.Expr) -> str:
        phrase = self.of(output)
        name = self._name(output)
        computed = sum(bool(self._name(other)) for other in (output.parent_select or output).expressions)
        is_needed = name and (self._has_steps or computed > 1) and phrase != f"“{name}”"
        return f"“{name}” = {phrase}" if is_needed else phrase

    def _step(self, query: exp.Query) -> str:
        reading = " ".join(self.read_as(query).split())  # numbers the steps that it reads first
        return self._either("step {}", "手順{}").format(self._steps.setdefault(reading, len(self._steps) + 1))

    def _counted(self, count: exp.Expr) -> str:
        counted = super()._counted(count)
        return re.sub(r"\Astep \d+\Z", r"rows of \g<0>", counted)


def _which_row(column: exp.Column) -> str:
    """Tell apart the rows of a table that is joined with itself."""
    joined = sources(column.parent_select or column)
    own = next((source for source in joined if source.alias_or_name.lower() == column.table.lower()), None)
    twins = [source for source in joined if own and isinstance(own, exp.Table) and source.name == own.name]
    return f" [{chr(ord('A') + twins.index(own))}]" if own and len(twins) > 1 else ""


def _marked(one: exp.Expr) -> exp.Expr | None:
    """The condition of `CASE WHEN … THEN 1 ELSE 0 END`."""
    if not isinstance(one, exp.Case) or len(one.args["ifs"]) != 1 or one.this is not None:
        return None
    then = one.args["ifs"][0].args["true"]
    other = one.args.get("default")
    numbers = [float(each.name) for each in (then, other) if isinstance(each, exp.Literal) and each.is_number]
    return one.args["ifs"][0].this if numbers == [1.0, 0.0] else None


def _conditions(tree: exp.Select) -> Iterable[exp.Expr]:
    """Everything that filters rows, including conditions written into a join."""
    for on in filter(None, (join.args.get("on") for join in tree.args.get("joins") or ())):
        yield from (test for test in (on.flatten() if isinstance(on, exp.And) else [on]) if not is_join(test))
    yield from (tree.args[name].this for name in ("where", "having", "qualify") if tree.args.get(name))
