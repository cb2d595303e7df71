"""Write tests/slow.txt, the tests that `make test` leaves out, from the durations of a run on an idle machine.

make test-all PYTEST="--numprocesses 2 --dist loadfile --junitxml durations.xml"
python tests/record_slow.py durations.xml
"""

import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from xml.etree import ElementTree

CASE = 0.15
"""Seconds from which one case of a test makes the test slow."""
TEST = 0.5
"""Seconds from which all cases of a test together do."""
IMPORTANT_CASE = 1.0
"""Seconds from which one case makes an attack test slow, or a test of the trusted core or of verdicts."""
TRUSTED_CORE = ("custody", "evidence", "pod", "services", "hub/test_auth")
"""These have to notice each refusal that `bench/refusals.py` removes."""
VERDICTS = ("regimes", "dossier", "access", "watch", "client")
IMPORTANT = tuple(f"tests/{name}" for name in (*TRUSTED_CORE, *VERDICTS))
ALWAYS_QUICK = ("tests/protocol", "tests/test_style")
"""Of these tests, `make test` leaves out only those that are marked in their source."""


def attack_tests() -> set[str]:
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", "-m", "attack"]
    listing = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    return {line.partition("[")[0] for line in listing.splitlines() if "::" in line}


def is_slow(name: str, times: list[float], attacks: set[str]) -> bool:
    if name.startswith(ALWAYS_QUICK):
        return False
    if name in attacks or name.startswith(IMPORTANT):
        return max(times) > IMPORTANT_CASE
    return max(times) > CASE or sum(times) > TEST


def slow_tests(reports: list[Path], attacks: set[str]) -> list[str]:
    durations = defaultdict(list)
    for case in (case for report in reports for case in ElementTree.parse(report).iter("testcase")):
        module, _, group = case.attrib["classname"].partition(".Test")
        place = module.replace(".", "/") + ".py" + (f"::Test{group}" if group else "")
        durations[f"{place}::{case.attrib['name'].partition('[')[0]}"].append(float(case.attrib["time"]))
    return sorted(name for name, times in durations.items() if is_slow(name, times, attacks))


if __name__ == "__main__":
    names = slow_tests([Path(name) for name in sys.argv[1:]], attack_tests())
    Path(__file__).with_name("slow.txt").write_text("".join(f"{name}\n" for name in names), encoding="utf-8")
