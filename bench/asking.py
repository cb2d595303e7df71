"""Asking, measured on real public data that nobody here made: one table.

    python bench/asking.py FOLDER [--model URL] [--mcp] [--only NAME ...] [--missed FILE.jsonl]

Each folder in FOLDER holds `data/` with a catalogue, `questions.jsonl` (question, right answer, the SQL that computes it) and
`model.jsonl`, what a capable language model replied in one pass. Those replies go through the same loop as any
model's: an endpoint that knows one reply for each question. Then the right replies are broken on purpose, and what
is let through unnoticed is counted, also after each query is split into two steps in three ways. The right SQL itself shows what the way from a query to an answer can carry.
`asking_steps.jsonl` has ten questions of several steps and sources to the made-up group of the tests, with what is
right (worked out in Python from its records) and a capable model's replies, written from the requests alone. Four rows
of CSV are asked ten plain questions without a catalogue or a model. With `--model` the questions of the folders are
also put to that endpoint. With `--mcp` the recorded SQL is also sent to the tool `query` by the official MCP client.
An answer is judged by what it shows: every value that is right must stand in it, in rows of its own.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import random
import re
import shutil
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import date
from pathlib import Path
from typing import Any

from sqlglot import exp

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.synthesis.group import records

from mythos.errors import MythosError
from mythos.synthesis.ask import Asker
from mythos.synthesis.gate import qualified
from mythos.synthesis.output.steps import run, written
from mythos.synthesis.readers.endpoint import endpoint
from mythos.synthesis.sql.checks import Checks
from mythos.synthesis.sql.execution import compute, parsed
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.tables.capture import capture
from mythos.synthesis.tables.catalog import read_catalog
from mythos.synthesis.tables.infer_catalog import load_catalog
from mythos.synthesis.tables.view import view_for
from mythos.synthesis.terms import Step, Table, View

MONTHS = "january february march april may june july august september october november december".split()
OVER_MCP = "the recorded SQL over MCP"
CLOSE = 0.002
"""How far a number that is shown rounded may be from the right one, in parts of it."""


def lines(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines() if line.strip()]


def shown(found: dict[str, Any]) -> list[list[set[Any]]]:
    """The rows of an answer; of every cell all that a reader may take it for."""
    rows: list[list[set[Any]]] = [[]]
    for part in found["parts"]:
        ref = part.get("cell") or part.get("quote")
        if ref is None:
            if "\n" in part["text"]:
                rows.append([])
            continue
        rows[-1].append(ways(part["shown"]) | ways(str(found["refs"][ref].get("value", part["shown"]))))
    return [row for row in rows if row]


def ways(text: str) -> set[Any]:
    """A text as it stands, and the number or month that it writes."""
    plain = text.strip().lower().removesuffix("+00:00").removesuffix(" 00:00:00")
    found: set[Any] = {plain}
    bare = re.sub(r"(?<=\d),(?=\d)|[$€¥£%]|円", "", plain)
    if (number := re.fullmatch(r"(-?\d+(?:\.\d+)?)(?:\s*[^\d\s]\S*)*", bare)) is not None:
        found.add(float(number[1]))
    if (month := re.match(r"\d{4}(?:-|年)(\d{1,2})(?:-01|月)?(?: 00:00)?\Z", plain)) is not None:
        found |= {float(month[1]), f"{plain[:4]}-{int(month[1]):02d}-01"}
    return found


def alike(right: Any, cell: set[Any]) -> bool:
    """Whether a cell shows the right value; a share may be shown in percent."""
    for wanted in ways(str(right)):
        for held in cell:
            if isinstance(wanted, float) and isinstance(held, float):
                if isinstance(right, int) and held.is_integer():
                    if wanted in {held, held / 100}:
                        return True
                elif any(abs(one - wanted) <= CLOSE * max(abs(wanted), 1e-3) for one in (held, held / 100)):
                    return True
            elif wanted == held:
                return True
            elif isinstance(wanted, str) and isinstance(held, str) and wanted and wanted in held.split():
                return True  # a surname within a whole name
    return False


def is_right(expected: Any, found: dict[str, Any]) -> bool:
    """Whether an answer shows exactly the right rows."""
    wanted = expected if isinstance(expected, list) else [[expected]]
    rows = shown(found)
    if len(rows) != len(wanted):
        return False
    for right in wanted:
        match = next((row for row in rows if _row(right, row)), None)
        if match is None:
            return False
        rows.remove(match)
    return True


def _row(right: Sequence[Any], row: Sequence[set[Any]]) -> bool:
    left = list(row)
    for value in right:
        if value is None:
            continue
        at = next((n for n, cell in enumerate(left) if alike(value, cell)), None)
        if at is not None:
            left.pop(at)
        elif len(words := str(value).split()) != 2 or not _row(words, left):  # a name in two cells
            return False
    return True


def recorded(replies: dict[str, str]) -> Callable[..., str]:
    """A model that has one reply for each question."""
    return lambda messages, _schema: replies[messages[-1]["content"]]


def ask(
    folder: Path, view: View, cache: Path, model: Callable[..., str] | None, every: int = 1
) -> Iterator[tuple[dict[str, Any], dict[str, Any], str]]:
    """Each question, its answer, and what came of it."""
    with Asker(view, cache=cache, model=model) as asker:
        for question in lines(folder / "questions.jsonl")[::every]:
            try:
                found = asker.answer(question["question"])
            except MythosError as error:
                found = {"kind": "refusal", "parts": [], "reason": "error", "why": str(error)}
            yield question, found, judged(question, found)


def judged(question: dict[str, Any], found: dict[str, Any]) -> str:
    can = question["kind"] == "answer"
    if found["kind"] == "refusal":
        return "refused" if can else "refused rightly"
    accepted = [question["expected"], *question.get("accepted", ())] if can else []
    return "right" if any(is_right(one, found) for one in accepted) else "wrong"


async def over_mcp(
    folder: Path, person: str, working: Path, replies: dict[str, str], every: int = 1
) -> list[tuple[dict[str, Any], dict[str, Any], str]]:
    """As `ask`, for an agent that sends each recorded query once, to a copy whose rows may reach a model."""
    from mcp import Client, StdioServerParameters

    catalog = (
        shutil.copytree(folder / "data", working / "data", copy_function=shutil.copyfile) / "catalog.yaml"
    )
    catalog.write_text("cells_to_model: yes\n" + catalog.read_text(encoding="utf-8"), encoding="utf-8")
    options = ["--data", str(catalog.parent), "--as", person, "--home", str(working / "home")]
    outcomes = []
    async with Client(
        StdioServerParameters(command=sys.executable, args=["-m", "mythos", "mcp", *options])
    ) as client:
        for question in lines(folder / "questions.jsonl")[::every]:
            found: dict[str, Any] = {"kind": "refusal"}
            if sql := json.loads(replies[question["question"]]).get("sql"):
                call = {"question": question["question"], "steps": [{"name": "answer", "sql": sql}]}
                found |= as_answer((await client.call_tool("query", call)).structured_content)
            outcomes.append((question, found, judged(question, found)))
    return outcomes


def as_answer(result: dict[str, Any]) -> dict[str, Any]:
    """A result of `query` in the form that is judged. An error, or no value at all, is no answer."""
    parts, refs = [], {}
    for table in result.get("tables", ()):
        for row, values in zip(table["rows"], table["values"], strict=True):
            for text, value in zip(row, values, strict=True):
                parts.append({"cell": str(len(refs)), "shown": text})
                refs[str(len(refs))] = {} if value is None else {"value": value}
            parts.append({"text": "\n"})
    is_answer = any(refs.values())
    return (
        {"kind": "answer", "parts": parts, "refs": refs, "doubts": result["check"]} if is_answer else result
    )


# What people and models get wrong, done to a right query.


def dropped(tree: exp.Query, draw: random.Random, _tables: Sequence[Table]) -> exp.Query | None:
    """A condition less."""
    whole = tree.copy()
    clauses = list(whole.find_all(exp.Where))
    if not clauses:
        return None
    where = draw.choice(clauses)
    tests = list(where.this.flatten()) if isinstance(where.this, exp.And) else [where.this]
    tests.pop(draw.randrange(len(tests)))
    if tests:
        where.set("this", exp.and_(*[test.copy() for test in tests]))
    else:
        where.pop()
    return whole


def misspelt(tree: exp.Query, draw: random.Random, _tables: Sequence[Table]) -> exp.Query | None:
    """Two letters of a value in each other's place."""
    whole = tree.copy()
    tests = [test for test in whole.find_all(exp.EQ, exp.In) if isinstance(test.this, exp.Column)]
    texts = [
        t for test in tests for t in ([test.expression] if isinstance(test, exp.EQ) else test.expressions)
    ]
    texts = [
        text for text in texts if isinstance(text, exp.Literal) and text.is_string and len(text.name) > 2
    ]
    if not texts:
        return None
    text = draw.choice(texts)
    name, at = text.name, draw.randrange(len(text.name) - 1)
    turned = name[:at] + name[at + 1] + name[at] + name[at + 2 :]
    text.replace(exp.Literal.string(turned if turned != name else name + name[-1]))
    return whole


def swapped(tree: exp.Query, draw: random.Random, tables: Sequence[Table]) -> exp.Query | None:
    """Another column of the same table in the place of a key."""
    whole = tree.copy()
    keys = [
        equal
        for join in whole.find_all(exp.Join)
        for equal in (join.args.get("on") or exp.true()).find_all(exp.EQ)
        if isinstance(equal.this, exp.Column) and isinstance(equal.expression, exp.Column)
    ]
    if not keys:
        return None
    column = draw.choice([draw.choice(keys).this, draw.choice(keys).expression])
    named = {t.alias_or_name.lower(): t.name.lower() for t in whole.find_all(exp.Table)}
    table = next((t for t in tables if t.name.lower() == named.get(column.table.lower())), None)
    if table is None:
        return None
    old = next((c for c in table.columns if c.name.lower() == column.name.lower()), None)
    others = [c for c in table.columns if old is not None and c is not old and c.type == old.type]
    if not others:
        return None
    column.set("this", exp.to_identifier(draw.choice(others).name, quoted=True))
    return whole


def finer(tree: exp.Query, draw: random.Random, tables: Sequence[Table]) -> exp.Query | None:
    """A table joined that has several rows for each of those that are counted."""
    whole = tree.copy()
    if not isinstance(whole, exp.Select) or whole.find(exp.Sum, exp.Avg, exp.Count) is None:
        return None
    named = [t for t in whole.find_all(exp.Table) if t.find_ancestor(exp.Select) is whole]
    used = {t.name.lower() for t in named}
    ways_ = [
        (one, key, table)
        for one in named
        for table in tables
        for key in table.foreign_keys
        if key.table.lower() == one.name.lower() and table.name.lower() not in used
    ]
    if not ways_:
        return None
    one, key, table = draw.choice(ways_)
    for column in whole.find_all(exp.Column):
        if not column.table and len(named) == 1 and column.find_ancestor(exp.Select) is whole:
            column.set("table", exp.to_identifier(one.alias_or_name))
    on = exp.column(key.column, table.name, quoted=True).eq(
        exp.column(key.references, one.alias_or_name, quoted=True)
    )
    return whole.join(exp.Table(this=exp.to_identifier(table.name, quoted=True)), on=on, copy=False)


BREAKS = {
    "a condition dropped": dropped,
    "a value misspelt": misspelt,
    "a key swapped": swapped,
    "a finer table joined": finer,
}


def result_first(tree: exp.Query) -> tuple[exp.Query, exp.Query] | None:
    """The whole query is the first step, and the second shows its result."""
    return tree, exp.select("*").from_("first_step")


def rows_first(tree: exp.Query) -> tuple[exp.Query, exp.Query] | None:
    """The first step joins and selects the rows, and the second computes with them."""
    if not isinstance(tree, exp.Select) or tree.ctes or not tree.args.get("from_"):
        return None

    first = exp.Select(**{key: tree.args.pop(key, None) for key in ("from_", "joins", "where")})
    if any(node is not tree for node in tree.find_all(exp.Select)):
        return None

    names: dict[tuple[str, str], str] = {}
    for column in [column for column in tree.find_all(exp.Column) if column.table]:
        place = (column.table, column.name)
        if place not in names:
            names[place] = column.name + "_" * sum(name == column.name for _, name in names)
            first = first.select(exp.alias_(column.copy(), names[place], quoted=True))
        column.replace(exp.column(names[place], "first_step", quoted=True))
    return first if names else first.select("*"), tree.from_("first_step")


def table_first(tree: exp.Query) -> tuple[exp.Query, exp.Query] | None:
    """The first step is one of the tables, with a DISTINCT that keeps it from being merged into the second."""
    table = next(iter(tree.find_all(exp.Table)), None)
    if table is None or tree.ctes:
        return None

    first = exp.select("*").distinct().from_(exp.Table(this=table.this.copy()))
    table.set("this", exp.to_identifier("first_step"))
    return first, tree


SPLITS = {"result first": result_first, "rows first": rows_first, "one table first": table_first}


def is_noticed(tree: exp.Query, question: str, checks: Checks) -> bool:
    findings = checks.of(tree.copy(), question)
    return bool(findings.faults or findings.doubts or findings.hints)


def in_two_steps(tree: exp.Query, question: str, view: View, checks: Checks) -> Iterator[tuple[str, bool]]:
    """Split a query in each way that fits it, and tell whether the checks then notice something."""
    for name, split in SPLITS.items():
        with suppress(MythosError):
            if (steps := split(qualified(tree, view.tables))) is not None:
                first, second = (parsed(step.sql("duckdb"), view.catalog.today) for step in steps)
                yield name, is_noticed(second.with_("first_step", as_=first), question, checks)


def broken(view: View, cells: QuerySandbox, right: Sequence[tuple[str, str]]) -> Counter[tuple[str, str]]:
    """Right queries broken on purpose: what is noticed, by a fault, a doubt, a hint or an empty result."""
    checks, found = Checks(view.tables, cells), Counter[tuple[str, str]]()
    for question, sql in right:
        tree = parsed(sql, view.catalog.today)
        good = [row.values for row in compute(tree, cells).rows]
        if not is_noticed(tree, question, checks):
            for split, alarms in in_two_steps(tree, question, view, checks):
                found[split, "right"] += 1
                found[split, "false alarm"] += alarms

        for name, breaks in BREAKS.items():
            bad = breaks(tree, random.Random(question), view.tables)
            if bad is None:
                continue

            noticed = is_noticed(bad, question, checks)
            if noticed:
                for split, is_still_noticed in in_two_steps(bad, question, view, checks):
                    found[split, "in one step"] += 1
                    found[split, "in two steps"] += is_still_noticed
            else:
                try:
                    rows = [row.values for row in compute(bad, cells).rows]
                except MythosError:
                    rows = []
                if rows == good:
                    continue  # not broken: the same answer
                noticed = all(value is None for row in rows for value in row)
            found[name, "noticed" if noticed else "let through"] += 1
    return found


# The right SQL was written for files as text; here dates are dates, and numbers numbers.
TYPED = (
    (r"(\w+) ?<> ?'NULL'", r"\1 IS NOT NULL"), (r"(\w+) ?= ?'NULL'", r"\1 IS NULL"),
    (r"avg\(Attrition\)", "avg(CAST(Attrition AS INT))"), (r"replace\(trim\((\S+?)\),',',''\)::double", r"\1"),
)  # fmt: skip


def named(sql: str, tables: Sequence[Table]) -> str:
    """SQL with the catalogue's names of tables, for which it has short ones."""
    for pattern, typed in TYPED:
        sql = re.sub(pattern, typed, sql)
    tree = parsed(sql, date.today())  # noqa: DTZ011 (its own day is set when it runs)
    own = {cte.alias.lower() for cte in tree.find_all(exp.CTE)}
    for table in tree.find_all(exp.Table):
        short = table.name.lower()
        ends = short if not re.fullmatch(r"a\d{4}", short) else f"accident_{short[1:]}"
        found = [t.name for t in tables if t.name.lower().endswith(ends)] or [t.name for t in tables][:1]
        exact = [name for name in found if name.lower() == short] or found
        if short and short not in own:
            alias = table.alias_or_name
            table.set("this", exp.to_identifier(exact[0], quoted=True))
            table.set("alias", exp.TableAlias(this=exp.to_identifier(alias)))
    return tree.sql(dialect="duckdb")


def carried(folder: Path, view: View, cells: QuerySandbox) -> tuple[int, int]:
    """How many of the right queries give the right answer, through gate, cell, binding and rendering; of how many."""
    asked = [question for question in lines(folder / "questions.jsonl") if question.get("sql")]
    right = 0
    for question in asked:
        try:
            sql = named(question["sql"].replace("CURRENT_DATE", f"DATE '{view.catalog.today}'"), view.tables)
            found = written(run((Step("answer", sql),), cells, view.catalog.today), view, question["lang"])
            if is_right(question["expected"], found):
                right += 1
            else:
                print(f"  {question['question'][:60]}: another result")
        except MythosError as error:
            print(f"  {question['question'][:60]}: {error}")
    return right, len(asked)


def second_readings(
    folder: Path, view: View, cells: QuerySandbox, right: Sequence[tuple[str, str]]
) -> Counter[str]:
    """Compare right replies, and the same without a condition, with the independently written reference query."""
    today, counts = view.catalog.today, Counter[str]()
    references = {one["question"]: one["sql"] for one in lines(folder / "questions.jsonl")}
    for question, sql in right:
        reference = named(references[question].replace("CURRENT_DATE", f"DATE '{today}'"), view.tables)
        second, good = (run([Step("answer", one)], cells, today) for one in (reference, sql))
        firsts = {"right": good}
        tree = dropped(parsed(sql, today), random.Random(question), view.tables)
        if tree and all(one.expression for one in tree.find_all(exp.Filter)):  # else no valid SQL
            bad = run([Step("answer", tree.sql("duckdb"))], cells, today)
            if Counter(r.values for r in bad.shown[0].rows) != Counter(r.values for r in good.shown[0].rows):
                firsts["wrong"] = bad
        for kind, first in firsts.items():
            counts[kind] += 1
            counts[f"{kind} differs"] += not (first.includes(second) or second.includes(first))
    return counts


def steps(working: Path) -> tuple[int, int]:
    """Questions of several steps and sources: how many are answered with everything that is right."""
    records.write(records.make(77), working / "group")
    catalog = read_catalog(working / "group", today=date.today())  # noqa: DTZ011
    asked = lines(Path(__file__).with_name("asking_steps.jsonl"))
    replies = {one["question"]: json.dumps(one["reply"]) for one in asked}
    right = 0
    with Asker(view_for(catalog, "kitano-head"), cache=working / "steps", model=recorded(replies)) as asker:
        for one in asked:
            found = asker.answer(one["question"])
            cells = [ways(part["shown"]) for part in found["parts"] if "cell" in part]
            quotes = " ".join(part["shown"] for part in found["parts"] if "quote" in part)
            right += (
                all(any(alike(cell, held) for held in cells) for cell in one["cells"])
                and one["quote"] in quotes
            )
    return right, len(asked)


NEWCOMER = {
    "What was the total amount in 2025?": "2,500", "How many orders are there?": "4", "What is the average amount?": "700",
    "Which region has the highest total amount?": "Tokyo", "What were total sales of Coffee?": "1,300",
    "2025年の合計金額は？": "2,500", "平均金額はいくらですか？": "700", "売上が一番多い商品はどれですか？": "Tea",
    "2025年2月の注文件数は？": "2", "Osakaの売上は？": "800",
}  # fmt: skip
ROWS = """date,region,product,amount_jpy
2025-01-10,Tokyo,Tea,1200
2025-02-03,Osaka,Coffee,800
2025-02-20,Tokyo,Coffee,500
2024-12-24,Nagoya,Tea,300
"""


def newcomer(working: Path) -> tuple[int, int]:
    """Plain questions to four rows of CSV: how many are answered rightly, without a catalogue or a model."""
    folder = working / "four"
    folder.mkdir()
    (folder / "orders.csv").write_text(ROWS, encoding="utf-8")
    with Asker(view_for(load_catalog(folder, today=date(2025, 3, 1)), None), cache=working / "rows") as asker:
        answers = {question: asker.answer(question) for question in NEWCOMER}
    firsts = {
        q: next((p["shown"] for p in found["parts"] if "cell" in p), "") for q, found in answers.items()
    }
    return sum(firsts[question] == right for question, right in NEWCOMER.items()), len(NEWCOMER)


def shares(outcomes: Counter[str]) -> str:
    can = outcomes["right"] + outcomes["refused"] + outcomes["can, wrong"]
    answers = outcomes["right"] + outcomes["can, wrong"] + outcomes["cannot, wrong"]
    cannot = outcomes["refused rightly"] + outcomes["cannot, wrong"]
    wrong = answers - outcomes["right"]
    parts = ((outcomes["right"], can), (wrong, answers), (outcomes["refused rightly"], cannot))
    return " / ".join(f"{one} of {of} ({one / of:.0%})" if of else "–" for one, of in parts)


def print_breaks(breaks: Counter[tuple[str, str]]) -> None:
    through = sum(breaks[name, "let through"] for name in BREAKS)
    count = through + sum(breaks[name, "noticed"] for name in BREAKS)
    share = f"{through} of {count} ({through / max(count, 1):.0%})"
    print(f"| right queries broken on purpose: let through unnoticed | {share} |")
    for name in BREAKS:
        print(
            f"| – {name} | {breaks[name, 'let through']} of {breaks[name, 'let through'] + breaks[name, 'noticed']} |"
        )

    for name in SPLITS:
        still = f"{breaks[name, 'in two steps']} of {breaks[name, 'in one step']}"
        alarms = f"{breaks[name, 'false alarm']} of {breaks[name, 'right']}"
        print(f"| in two steps, {name}: still noticed / right queries newly doubted | {still} / {alarms} |")


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("folder", type=Path)
    parser.add_argument("--model", metavar="URL", help="also put every question to this endpoint")
    parser.add_argument("--only", nargs="+", metavar="NAME")
    parser.add_argument("--every", type=int, default=1, metavar="N", help="ask only every Nth question")
    parser.add_argument("--rules", action="store_true", help="also without any model")
    parser.add_argument("--mcp", action="store_true", help="also send the recorded SQL over MCP")
    parser.add_argument("--missed", type=Path)
    args = parser.parse_args()
    if not args.folder.is_dir():
        parser.error(f"{args.folder} is not a folder")
    folders = [f for f in sorted(args.folder.iterdir()) if (f / "questions.jsonl").is_file()]
    folders = [f for f in folders if not args.only or f.name in args.only]
    runs: dict[str, Callable[..., str] | None] = {"recorded replies of a capable model": None}
    runs |= {"without a model": None} if args.rules else {}
    runs |= {OVER_MCP: None} if args.mcp else {}
    runs |= {f"the model at {args.model}": endpoint(args.model)} if args.model else {}
    totals, breaks, missed = {name: Counter[str]() for name in runs}, Counter[tuple[str, str]](), []
    sql, twice = Counter[str](), Counter[str]()
    with tempfile.TemporaryDirectory() as working:
        for folder in folders:
            catalog = read_catalog(folder / "data", today=date.today())  # noqa: DTZ011
            view, cache = view_for(catalog, catalog.people[0].id), Path(working) / folder.name
            asked = [question["question"] for question in lines(folder / "questions.jsonl")]
            told = lines(folder / "model.jsonl") if (folder / "model.jsonl").is_file() else []
            replies = {
                q: json.dumps({"sql": r["sql"]} if r["sql"] else {"cannot": r["doubt"]})
                for q, r in zip(asked, told, strict=bool(told))
            }
            for name, model in runs.items():
                if "recorded" in name and not replies:
                    continue
                own, right = Counter[str](), list[tuple[str, str]]()
                model = recorded(replies) if name.startswith("recorded") else model
                outcomes = (
                    asyncio.run(
                        over_mcp(
                            folder, view.person.id, Path(working, "mcp", folder.name), replies, args.every
                        )
                    )
                    if name == OVER_MCP
                    else ask(folder, view, cache, model, args.every)
                )
                for question, found, outcome in outcomes:
                    own[f"{outcome}, warned"] += bool(found.get("doubts"))
                    can = "can" if question["kind"] == "answer" else "cannot"
                    own[outcome if outcome != "wrong" else f"{can}, wrong"] += 1
                    if outcome == "right" and found.get("read_by") == "model":
                        right.append((question["question"], found["plan"][-1]["sql"]))
                    if outcome not in {"right", "refused rightly"}:
                        missed.append(
                            {"set": folder.name, "run": name, "outcome": outcome, **question, "found": found}
                        )
                totals[name] += own
                print(f"{folder.name:16}{name:40}{shares(own)}", flush=True)
                if name.startswith("recorded"):
                    with QuerySandbox(capture(view, cache)) as cells:
                        breaks += broken(view, cells, right)
                        twice += second_readings(folder, view, cells, right)
            with QuerySandbox(capture(view, cache)) as cells:
                passed, tried = carried(folder, view, cells)
                sql.update(right=passed, all=tried)
    with tempfile.TemporaryDirectory() as working:
        several, plain = steps(Path(working)), newcomer(Path(working))
    print(
        "\n| what | right, of what can be answered / wrong, of all answers / refused, of what cannot |\n|---|---|"
    )
    for name, outcomes in totals.items():
        print(f"| {name} | {shares(outcomes)} |")
        print(
            f"| – with a warning: right / wrong | {outcomes['right, warned']} / {outcomes['wrong, warned']} |"
        )
    print_breaks(breaks)
    differing = " / ".join(f"{twice[f'{kind} differs']} of {twice[kind]}" for kind in ("wrong", "right"))
    print(f"| a right second reading differs from a wrong first / from a right one | {differing} |")
    print(f"| the right SQL through gate, cell, binding and rendering | {sql['right']} of {sql['all']} |")
    print(
        f"| questions of several steps and sources, replies of a capable model | {several[0]} of {several[1]} |"
    )
    print(f"| four rows of CSV, no catalogue, no model | {plain[0]} of {plain[1]} |")
    if args.missed:
        args.missed.write_text(
            "".join(json.dumps(one, ensure_ascii=False) + "\n" for one in missed), encoding="utf-8"
        )
    return 0


if __name__ == "__main__":
    sys.exit(main())
