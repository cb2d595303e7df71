"""docs/reference/protocol.md and its test vectors hold for Mythos and for the independent release service."""

import dataclasses
import json
import re
from functools import partial
from pathlib import Path
from typing import get_args

import pytest
from tests.protocol import generate, harness

from mythos.custody import messages
from mythos.custody.hardware.evidence import Evidence
from mythos.custody.keys import Keyring
from mythos.custody.pod.state_key import StateAnswer, StateRequest
from mythos.custody.presence import PresenceMessage
from mythos.custody.sharing import combine
from mythos.errors import QuorumSplitError
from mythos.evidence import predicates
from mythos.evidence.predicates.codec import Record, defaults, shape
from mythos.operations import inbox

PAGE = (Path(__file__).parents[2] / "docs" / "reference" / "protocol.md").read_text(encoding="utf-8")
SCENARIOS = harness.scenarios()
SHARES = json.loads((harness.VECTORS / "shares.json").read_bytes())
SERVICES = [
    pytest.param(harness.in_this_process, id="mythos"),
    pytest.param(partial(harness.as_program, harness.INDEPENDENT), id="independent", marks=pytest.mark.slow),
]


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
@pytest.mark.parametrize("start", SERVICES)
def test_a_service_gives_the_result_of_every_vector(start, scenario, tmp_path_factory):
    for patience in (0.1, 1):
        try:
            return harness.play(scenario, start, tmp_path_factory.mktemp("v"), patience)
        except harness.UnansweredError:
            continue  # on a busy machine, the service had not yet read this message or the one before
    return harness.play(scenario, start, tmp_path_factory.mktemp("v"), 10)


@pytest.mark.parametrize("case", SHARES["cases"], ids=lambda case: case["name"])
def test_shares_rebuild_the_key_only_as_specified(case):
    if not case["valid"]:
        with pytest.raises(QuorumSplitError):
            combine(case["shares"])
        return
    kek = combine(case["shares"])
    assert kek.hex() == SHARES["kek"]
    keys = Keyring.parse(SHARES["keyring"].encode()).open(kek)
    assert {name: key.hex() for name, key in keys.items()} == SHARES["dataKeys"]


def records_in(kind):
    """A record type, and all those that its fields contain."""
    if isinstance(kind, type) and issubclass(kind, Record):
        return {kind}.union(*(records_in(hint) for _, _, hint in shape(kind)))
    return set().union(*map(records_in, get_args(kind)))


def exchanged_records():
    logged = ("trust-root", "seal", "determination", "approval", "grant", "revocation", "release", "refused")
    sent = [
        kind
        for module in (messages, inbox)
        for kind in vars(module).values()
        if dataclasses.is_dataclass(kind) and kind.__module__ == module.__name__
    ]
    others = (PresenceMessage, Evidence, StateRequest, StateAnswer)
    kinds = set().union(*map(records_in, (*map(predicates.PREDICATES.get, logged), *sent, *others)))
    return {getattr(kind, "NAME", kind.__name__): kind for kind in kinds}


def test_the_page_has_every_field_of_every_record_with_its_default():
    specified = {}
    for name, section in re.findall(r"^#### `(.+)`\n((?:(?!#).*\n)+)", PAGE, re.MULTILINE):
        rows = re.findall(r"^\| `(\w+)` \| [^|]+ \|(?: `(.*?)`)? \|.*\|$", section, re.MULTILINE)
        specified[name] = dict(rows)
    implemented = {}
    for name, kind in exchanged_records().items():
        optional = {field: json.dumps(value) for field, value in defaults(kind).items()}
        implemented[name] = {field: optional.get(field, "") for _, field, _ in shape(kind)}
    assert specified == implemented


def test_every_code_that_the_page_demands_outside_attestation_has_a_vector_and_the_reverse():
    required = PAGE.partition("## 13. ")[0]
    tables = re.findall(r"^\| \| \w+ \| code \|\n((?:\|.*\n)+)", required, re.MULTILINE)
    cells = [row.split("|")[-2] for table in tables for row in table.splitlines()]
    demanded = {code for cell in cells for code in re.findall(r"`(\w+)`", cell)}
    tested = {step["response"].get("code") for scenario in SCENARIOS for step in scenario["steps"]} - {None}
    assert len(demanded) > 40
    assert demanded <= tested
    assert {code for code in tested if f"`{code}`" not in PAGE} == set()


def test_the_vectors_are_those_that_the_generator_describes():
    def outline(scenarios):
        steps = [(one["name"], step) for one in scenarios for step in one["steps"]]
        return sorted((name, step["name"], step["response"].get("code", "")) for name, step in steps)

    made = [one for path, file in generate.documents().items() if path.startswith("service/") for one in file]
    assert outline(made) == outline(SCENARIOS)
