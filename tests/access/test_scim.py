"""A directory's users as persons: what is not said, or not active, is unknown."""

import json
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from mythos.access.identity.scim import ENTERPRISE, LIST, PERSON, PERSON_TEXT, USER, read_users, users_in
from mythos.access.people import UNKNOWN, Facts
from mythos.cli import access
from mythos.errors import AccessError

from .made import at

NOW = at("2026-06-12T12:00:00Z")
ALICE: dict[str, Any] = {
    "schemas": [USER, ENTERPRISE, PERSON],
    "id": "alice",
    "active": True,
    "userName": "alice@example.com",
    ENTERPRISE: {"organization": "Acme KK"},
    PERSON: {"citizenships": ["JP"], "permanent_residencies": [], "verified_until": "2026-07-01T00:00:00Z"},
}


def read(document, **how):
    return read_users(document, tenant="t", entities={"Acme KK": "acme"}, now=NOW, days=90, **how)


def test_a_user_is_a_person_of_the_tenant():
    [alice] = read(ALICE)
    assert (alice.id, alice.facts.citizenships, alice.facts.entity) == ("t/alice", ("JP",), "acme")
    assert alice.facts.permanent_residencies == ()
    assert alice.facts.protected_in is None
    assert alice.verified_until == at("2026-07-01T00:00:00Z")


def test_facts_hold_no_longer_than_they_are_believed():
    [alice] = read(ALICE | {PERSON: ALICE[PERSON] | {"verified_until": "2030-01-01T00:00:00Z"}})
    assert alice.verified_until == NOW.plus(90 * 86_400)


@pytest.mark.parametrize(
    "change", [{"active": False}, {"active": "False"}, {"active": None}, {PERSON: None}, {PERSON: "JP"}]
)
def test_who_is_not_active_or_not_described_is_unknown(change):
    [alice] = read(ALICE | change)
    assert alice.facts == UNKNOWN


@pytest.mark.parametrize("active", ["True", "true", "TRUE", True])
def test_active_may_be_text(active):
    assert read(ALICE | {"active": active}) == read(ALICE)


@pytest.mark.parametrize("active", ["yes", "", 1, []])
def test_an_active_that_says_nothing_is_refused(active):
    with pytest.raises(AccessError, match="active is wrong"):
        read(ALICE | {"active": active})


@pytest.mark.parametrize("name", ["Active", "ACTIVE"])
def test_names_are_the_same_in_any_case(name):
    user = {name: False, "ID": "alice", "Schemas": ALICE["schemas"], PERSON.upper(): ALICE[PERSON]}
    assert [one.facts for one in read(user)] == [UNKNOWN]
    [alice] = read(user | {name: True})
    assert alice.facts.citizenships == ("JP",)
    with pytest.raises(AccessError, match="active appears twice"):
        read(ALICE | {name: False})
    with pytest.raises(AccessError, match="citizenships appears twice"):
        read(ALICE | {PERSON: {"citizenships": ["JP"], "Citizenships": ["US"]}})


@pytest.mark.parametrize("word", ["none", "Nobody"])
def test_only_the_table_says_that_somebody_has_no_employer(word):
    user = ALICE | {ENTERPRISE: {"organization": word}}
    assert read(user)[0].facts.entity is None
    [alice] = read_users(user, tenant="t", entities={word: "none"}, now=NOW, days=90)
    assert alice.facts.entity == "none"


def test_an_employer_that_is_in_no_table_is_unknown():
    [alice] = read(ALICE | {ENTERPRISE: {"organization": "Somebody"}})
    assert alice.facts.entity is None


@pytest.mark.parametrize(
    "document",
    [
        {},
        {"schemas": [USER]},
        {"schemas": ["x"], "id": "a"},
        {"schemas": [LIST], "Resources": 3},
        {"schemas": [LIST], "Resources": [ALICE, ALICE]},
        {"schemas": [LIST], "Resources": ["a"]},
        ALICE | {PERSON: {"citizenship": ["JP"]}},
        ALICE | {PERSON: {"citizenships": ["jp"]}},
        ALICE | {PERSON: {"citizenships": "JP"}},
        ALICE | {PERSON: {"verified_until": "soon"}},
    ],
)
def test_what_is_no_user_is_refused_whole(document):
    with pytest.raises(AccessError):
        read(document)


def test_every_page_of_an_export_is_needed():
    first = {"schemas": [LIST], "totalResults": 2, "Resources": [ALICE]}
    second = first | {"startIndex": 2, "Resources": [ALICE | {"id": "bob"}]}
    assert [person.id for person in read(first, pages=[second])] == ["t/alice", "t/bob"]
    with pytest.raises(AccessError, match="only 1 of 2 users"):
        read(first)
    with pytest.raises(AccessError, match="appears twice"):
        read(first, pages=[first])


def test_facts_as_text():
    text = {"citizenships": "JP, PR", "permanent_residencies": "none", "protected_in": ""}
    [alice] = read(ALICE | {PERSON: None, PERSON_TEXT: text})
    assert alice.facts == Facts(("JP", "US"), (), None, "acme", None)
    with pytest.raises(AccessError, match="both extensions"):
        read(ALICE | {PERSON_TEXT: text})


def test_the_command(tmp_path: Path) -> None:
    (tmp_path / "u.json").write_text(json.dumps({"schemas": [LIST], "Resources": [ALICE]}))
    (tmp_path / "e.json").write_text('{"Acme KK": "acme"}')
    arguments = [
        "import",
        str(tmp_path / "u.json"),
        "--tenant",
        "t",
        "--scim",
        "--out",
        str(tmp_path / "p.jsonl"),
    ]
    CliRunner().invoke(
        access.command, [*arguments, "--employers", str(tmp_path / "e.json")], catch_exceptions=False
    )
    [line] = (tmp_path / "p.jsonl").read_text().splitlines()
    assert json.loads(line)["entity"] == "acme"
    assert json.loads(line)["email"] == ["alice@example.com"]


def test_an_export_has_a_limited_and_readable_number_of_users(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("mythos.access.identity.scim.MAX_USERS", 2)
    page = {"schemas": [LIST], "Resources": [ALICE]}

    assert len(users_in([page] * 2)) == 2
    with pytest.raises(AccessError, match="too many users"):
        users_in([page] * 3)
    with pytest.raises(AccessError, match="totalResults is not a number"):
        users_in([page | {"totalResults": "many"}])


def test_employers_for_a_table_are_reported_as_unused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("people.csv").write_text("id\nalice\n")
    Path("e.json").write_text("{}")

    command = "import people.csv --tenant t --employers e.json --out p.jsonl"
    result = CliRunner().invoke(access.command, command, catch_exceptions=False)

    assert result.exit_code == 0
    assert "--employers is not used" in result.stderr


@pytest.mark.parametrize("totals", [(3, 2), (2, 3)])
def test_an_export_must_have_as_many_users_as_any_of_its_pages_announces(totals: tuple[int, int]) -> None:
    pages = [{"schemas": [LIST], "totalResults": total, "Resources": [ALICE]} for total in totals]
    with pytest.raises(AccessError, match="only 2 of 3 users"):
        users_in(pages)
