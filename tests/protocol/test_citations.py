"""Every numbered step of the protocol is cited beside its code, in the form that the reviewer's guide gives."""

import re
from collections import defaultdict
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs" / "reference" / "protocol.md").read_text(encoding="utf-8")
SOURCE = "\n".join(path.read_text(encoding="utf-8") for path in (ROOT / "src").rglob("*.py"))

HEADING = re.compile(r"#+ (\d+(?:\.\d+)?)\.? ")
ITEM = re.compile(r"\| (\d\d?|[a-z]) \||(\d+)\. |\* \(([a-z])\) ")
CITATION = re.compile(r"# (Protocol [\d.]+(?:, [\w ]+)?, step \w+):")

LIST_NAMES = {
    "5.3": ["", ""],  # The numbered checks, and the lettered reasons for which an organisation is affected.
    "6.3": ["", "Admitting an entry"],
    "7.2": ["", "Objection"],
    "10": [
        "Comes from the hub",
        "Evidence fits the grant",
        "",
        "Waiting for a quorum",
        "Lines of a share",
        "Opening",
        "Switching",
    ],
    "11": ["", "Presence"],
}
"""How the code tells apart the lists of a section that has several, in their order. The main list has no name."""


def lists_by_section():
    """Return the page's numbered and lettered lists, each as its labels, by the number of their section."""
    lists = defaultdict(list)
    section = None

    for line in PAGE.splitlines():
        if heading := HEADING.match(line):
            section = heading[1]
        elif item := ITEM.match(line):
            label = item[item.lastindex]
            if label in {"1", "a"}:
                lists[section].append([])

            # The checks of a grant go on after the list of objections, so find the list that this label continues.
            continued = [labels for labels in lists[section] if follows(label, labels)]
            continued[-1].append(label)

    return lists


def follows(label, labels):
    if not labels:
        return label in {"1", "a"}
    return int(label, 36) == int(labels[-1], 36) + 1 if label.isalpha() else labels[-1] == str(int(label) - 1)


def steps_of_the_page():
    steps = set()
    for section, lists in lists_by_section().items():
        for name, labels in zip(LIST_NAMES.get(section, [""]), lists, strict=True):
            place = f"{section}, {name}" if name else section
            steps |= {f"Protocol {place}, step {label}" for label in labels}
    return steps


def test_every_step_of_the_protocol_is_cited_in_the_code():
    steps = steps_of_the_page()
    assert "Protocol 7.2, step 38" in steps
    assert sorted(steps - set(CITATION.findall(SOURCE))) == []


def test_the_code_cites_no_step_that_the_protocol_lacks():
    assert sorted(set(CITATION.findall(SOURCE)) - steps_of_the_page()) == []
