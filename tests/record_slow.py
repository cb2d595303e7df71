"""Write tests/slow.txt, the tests that `make test` leaves out. Run it on an idle machine:

    .venv/bin/python tests/record_slow.py

It measures each test, and fills the time of `make test` with those that run the most rarely tested lines for
each second. A test that cannot run here, because an extra is missing, stays in the list or out of it.
"""

import heapq
import json
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).parents[1]
SLOW = ROOT / "tests" / "slow.txt"

BUDGET = 335
"""Seconds for the chosen tests, as they are measured: both workers together, and slowed by the tracer."""
CHEAP = 0.1
"""Seconds below which a test is always chosen. Such tests check edges, which lines do not tell apart."""
CHEAP_CASE = 0.02
"""The same for each case of a table."""
CHEAP_IF_IMPORTANT = 0.4
"""The same for a test of an attack, the trusted core or a verdict."""
ALWAYS_QUICK = (
    "tests/client/test_attested.py",
    "tests/marks/test_commands.py::test_an_original_that_is_taken_for_another",
    "tests/protocol/test_vectors.py",
    "tests/regimes/test_cases.py::test_our_own_cases",
    "tests/regimes/test_verdict.py",
    "tests/released/test_surface.py",
    "tests/test_docs.py",
    "tests/test_style.py",
    "tests/test_texts.py",
)
"""These check data, texts or one important branch, so the lines that they run do not show their worth."""
REPEAT = 0.6
"""The part of its worth that a line keeps each time that a chosen test runs it."""

TRUSTED_CORE = ("custody", "evidence", "services", "hub/http/auth")
VERDICTS = ("regimes", "dossier", "access", "watch", "client")
IMPORTANT_LINE = 5
"""The worth of a line of the trusted core or of a verdict. That of any other line is 1."""


@dataclass
class Measurements:
    """`seconds` and `lines` have the shared fixtures too; `fixtures` has each test that passed."""

    seconds: Counter = field(default_factory=Counter)
    lines: dict = field(default_factory=lambda: defaultdict(set))
    fixtures: dict = field(default_factory=dict)
    cases: dict = field(default_factory=dict)
    important: set = field(default_factory=set)

    def add(self, report):
        self.seconds.update(report["seconds"])

        for name, files in report["lines"].items():
            for file, lines in files.items():
                self.lines[name].update((file, line) for line in lines)

        for name, test in report["tests"].items():
            self.fixtures[name] = set(test["fixtures"])
            self.cases[name] = test["cases"]
            if test["is_attack"] or name.removeprefix("tests/").startswith(TRUSTED_CORE + VERDICTS):
                self.important.add(name)


class Choice:
    """The tests and fixtures that are chosen so far."""

    def __init__(self, measured):
        self.measured = measured
        self.chosen = set()
        self.seconds = 0.0
        self.runs = Counter()

    def additions(self, test):
        return ({test} | self.measured.fixtures[test]) - self.chosen

    def cost(self, test):
        return sum(self.measured.seconds[name] for name in self.additions(test))

    def worth_per_second(self, test):
        worth = 0.0
        for name in self.additions(test):
            for file, line in self.measured.lines[name]:
                weight = IMPORTANT_LINE if file.startswith(TRUSTED_CORE + VERDICTS) else 1
                worth += weight * REPEAT ** self.runs[file, line]
        return worth / self.cost(test)

    def is_certain(self, test):
        limit = CHEAP_IF_IMPORTANT if test in self.measured.important else CHEAP
        limit = max(limit, CHEAP_CASE * self.measured.cases[test])
        return test.startswith(ALWAYS_QUICK) or self.cost(test) < limit

    def take(self, test):
        self.seconds += self.cost(test)
        for name in self.additions(test):
            self.runs.update(self.measured.lines[name])
            self.chosen.add(name)


def quick_tests(measured, budget):
    choice = Choice(measured)
    queue = []

    def offer(tests):
        for test in sorted(tests - choice.chosen):
            if choice.is_certain(test):
                choice.take(test)
            else:
                heapq.heappush(queue, (-choice.worth_per_second(test), test))

    offer(measured.fixtures.keys())
    while queue:
        rank, test = heapq.heappop(queue)
        if test in choice.chosen or choice.seconds + choice.cost(test) > budget:
            continue

        # Tests that were chosen since this one was ranked may have lowered its worth.
        if choice.worth_per_second(test) < -rank:
            offer({test})
            continue

        # A fixture is paid for once, so its other users become cheaper.
        paid = choice.additions(test)
        choice.take(test)
        offer({other for other, fixtures in measured.fixtures.items() if fixtures & paid})

    return choice.chosen & measured.fixtures.keys()


def measure():
    command = [sys.executable, "-m", "pytest", "-p", "tests.measuring", "--numprocesses=2", "--dist=loadfile"]
    command += ["-m", "not soak and (attack or not (slow or long))"]

    measured = Measurements()
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([*command, f"--measurements={folder}"], cwd=ROOT, check=True)
        for path in Path(folder).iterdir():
            measured.add(json.loads(path.read_text()))
    return measured


def still_exists(test):
    path = ROOT / test.partition("::")[0]
    function = test.rpartition("::")[2]
    return path.exists() and f"def {function}(" in path.read_text(encoding="utf-8")


def record(measured):
    recorded = set(filter(still_exists, SLOW.read_text(encoding="utf-8").split()))
    slow = (recorded | measured.fixtures.keys()) - quick_tests(measured, BUDGET)
    SLOW.write_text("".join(f"{test}\n" for test in sorted(slow)), encoding="utf-8")


if __name__ == "__main__":
    record(measure())
