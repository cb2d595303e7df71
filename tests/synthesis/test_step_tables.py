"""A step is a table: what is refused between tables is refused between steps, and units stay."""

import json
from datetime import date

import pytest

pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
from mythos.synthesis.ask import Asker
from mythos.synthesis.tables.catalog import parse_catalog
from mythos.synthesis.tables.view import view_for

pytestmark = pytest.mark.slow
CATALOG = """
people: [{id: p}]
tables:
- {name: targets, file: targets.csv, primary_key: [region],
   columns: [{name: region}, {name: target, type: integer, unit: USD}, {name: head}, {name: easter, description: {en: st}}]}
- {name: sales, file: sales.csv, foreign_keys: [{column: region, references: targets.region}],
   columns: [{name: region}, {name: day, type: date}, {name: amount, type: integer, unit: USD},
             {name: balance, type: integer}, {name: fee, type: integer, unit: JPY}, {name: clerk, type: code}]}
"""
BY_DAY = "SELECT region, day, SUM(amount) AS sold FROM sales GROUP BY 1, 2"
BY_REGION = "SELECT region, SUM(amount) AS sold FROM sales GROUP BY 1"
GOALS = "SELECT region, SUM(target) AS goal FROM targets GROUP BY 1"
JOINED = "FROM sales JOIN targets USING (region)"


@pytest.fixture(scope="module")
def ask(tmp_path_factory):
    folder = tmp_path_factory.mktemp("steps")
    (folder / "targets.csv").write_text("region,target,head,easter\nEast,1000,Ann,open\nWest,1000,Bo,shut\n")
    (folder / "sales.csv").write_text(
        "region,day,amount,balance,fee,clerk\nEast,2024-01-31,400,10,1,9\nEast,2024-02-29,500,20,2,10\n"
        "West,2024-01-31,450,30,3,9\nWest,2024-02-28,450,40,4,10\n"
    )
    replies = []
    view = view_for(parse_catalog(CATALOG, folder, today=date(2025, 1, 1)), "p")
    with Asker(view, cache=folder / "cache", model=lambda *_: replies[-1]) as asker:

        def ask(queries, question="How much?"):
            steps = [{"name": name, "sql": sql} for name, sql in zip("abc", queries, strict=False)]
            replies.append(json.dumps({"steps": steps}))
            return asker.answer(question)

        yield ask


@pytest.mark.parametrize(
    ("queries", "finding"),
    [
        ([BY_DAY, GOALS, "SELECT SUM(sold) / SUM(goal) FROM a JOIN b USING (region)"], "b.goal would be counted"),
        ([f"SELECT SUM(goal) FROM ({BY_DAY}) AS s JOIN ({GOALS}) AS t ON s.region = t.region"], "t.goal would be"),
        ([f"SELECT day, region, target {JOINED} GROUP BY 1, 2, 3", "SELECT SUM(target) FROM a"], "would be counted"),
        ([f"SELECT day, region, MAX(target) AS t {JOINED} GROUP BY 1, 2", "SELECT SUM(t) FROM a"], "would be counted"),
        ([f"SELECT DISTINCT day, region, target {JOINED}", "SELECT * FROM a LIMIT 9", "SELECT SUM(target) FROM b"], "would be counted"),
        ([f"SELECT amount, target {JOINED}", "SELECT SUM(target) FROM a WHERE amount <= (SELECT MAX(amount) FROM a)"], "would be counted"),
        (["SELECT day, SUM(balance) AS held FROM sales GROUP BY 1", "SELECT SUM(held) FROM a"], "over time"),
        ([BY_REGION, "SELECT SUM(fee) AS fees FROM sales", "SELECT sold + fees FROM a, b"], "cannot be added"),
        ([BY_REGION, "SELECT COUNT(*) FROM a JOIN targets ON a.region = targets.head"], "follows no key"),
        ([BY_REGION, "SELECT COUNT(*) FROM a WHERE region = 'Esat'"], "matches no cell"),
    ],
)  # fmt: skip
def test_a_mistake_is_noticed_in_any_step(ask, queries, finding):
    result = ask(queries)
    assert finding in " ".join([result.get("why", ""), *result.get("doubts", ())])


@pytest.mark.parametrize(
    ("queries", "cells"),
    [
        ([BY_REGION, GOALS, "SELECT 100.0 * SUM(sold) / SUM(goal) FROM a JOIN b USING (region)"], ["90%"]),
        ([f"SELECT DISTINCT region, target {JOINED}", "SELECT SUM(target) FROM a"], ["$2,000"]),
        (["SELECT AVG(amount) AS mean FROM sales", "SELECT MAX(amount) - AVG(mean) FROM sales, a"], ["$50"]),
        (["SELECT region, day, balance FROM sales QUALIFY ROW_NUMBER() OVER (PARTITION BY region ORDER BY day DESC) = 1", "SELECT SUM(balance) FROM a"], ["60"]),
        (["SELECT MAX(amount) AS top FROM sales", "SELECT region FROM sales JOIN a ON amount = top"], ["East"]),
        ([BY_REGION, "SELECT sold FROM a WHERE region = 'east'"], ["$900"]),
        (["SELECT DISTINCT clerk FROM sales", "SELECT MAX(clerk) FROM a"], ["10"]),
        (["SELECT SUM(amount) FROM sales UNION ALL SELECT SUM(target) FROM targets"], ["$1,800", "$2,000"]),
        (["SELECT amount AS n FROM sales UNION ALL SELECT target FROM targets", "SELECT MAX(n) FROM a"], ["$1,000"]),
        (["SELECT amount AS n FROM sales UNION ALL SELECT fee FROM sales", "SELECT MIN(n) FROM a"], ["1"]),
        (["SELECT SUM(amount) AS s FROM sales", "SELECT SUM(target) AS t FROM targets", "SELECT {{b.t}} - {{a.s}}"], ["$200"]),
    ],
)  # fmt: skip
def test_right_steps_pass_and_keep_their_units(ask, queries, cells):
    result = ask(queries)
    assert [part["shown"] for part in result["parts"] if "cell" in part] == cells, result
    assert "doubts" not in result


@pytest.mark.parametrize(
    "queries",
    [
        ["SELECT SUM(target) AS east_target FROM targets"],
        ["SELECT SUM(target) AS east_target FROM targets", "SELECT * FROM a"],
        ["SELECT DISTINCT * FROM targets", "SELECT SUM(target) FROM a"],
    ],
)
def test_the_names_in_a_step_do_not_stand_in_for_a_forgotten_condition(ask, queries):
    [doubt] = ask(queries, "What is the target of East?")["doubts"]
    assert "names 'East'" in doubt
