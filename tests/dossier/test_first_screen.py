"""The first screen says which model, where, who allowed it, whether it can be read, and what that rests on.

Each sentence is tested in a log where it would be false.
"""

import pytest
from tests.dossier.conftest import WITNESSES

from mythos.dossier.page import render
from mythos.dossier.verdicts import for_readers
from mythos.evidence.predicates import Platform


def answers(passport):
    assert all(verdict.answer.text("ja") for verdict in for_readers(passport))
    return {verdict.question: verdict.answer.text("en") for verdict in for_readers(passport)}


@pytest.fixture
def asking(story, monkeypatch):
    """Make the next grants ask for other terms."""

    def change(**terms):
        request = type(story).request(story)
        hub = request["hub"] | terms.pop("hub", {})
        monkeypatch.setattr(story, "request", lambda **_: request | terms | {"hub": hub})

    return change


def test_without_confidential_hardware_the_reader_is_told_who_can_read(story, passport, dossier):
    grant = story.live()
    said = answers(passport(story))
    assert list(said)[:6] == ["identity", "place", "allowed", "revoked", "reach", "basis"]
    assert "administrator can read the weights" in said["reach"]
    assert "only the host's word" in said["basis"]
    assert "country nobody has stated" in said["place"]
    assert said["allowed"].startswith("Approved by Example Models Inc., Regional Hub KK")
    assert "No hardware attests" in render(dossier(story), audience="all")
    story.revocation(grant)
    story.wiped(grant)
    said = answers(passport(story, at=story.clock.plus(10 * 86_400)))
    assert "could keep a copy" in said["reach"], "a revocation recalls no copy"
    assert said["place"].startswith("No grant is in force")
    assert "has ended" in said["allowed"]


def test_with_attested_hardware_the_premise_is_the_hardware(story, passport, dossier, asking):
    story.trust()
    asking(version=3, hardware=["tokyo"], hub={"country": "JP"})
    story.release(story.grant())
    said, page = answers(passport(story)), render(dossier(story), audience="all")
    assert "in Japan" in said["place"]
    assert "attested hardware" in said["reach"]
    assert "administrator" not in said["reach"] + said["basis"]
    assert "No hardware attests" not in page


GUEST = {"mrtd": "01" * 48, "rtmr1": "03" * 48, "rtmr2": "04" * 48}


@pytest.mark.parametrize(
    "platform",
    [
        Platform("sev-snp-milan", ({"measurement": "ab" * 48},), {"snp": 1}),
        Platform("tdx", (GUEST,), {"module": 1}, tolerated=("OutOfDate",)),
    ],
)
def test_a_weakness_that_needs_only_software_is_on_the_first_screen(story, passport, asking, platform):
    organisations = {witness.verify_key.id: name for name, witness in WITNESSES.items()}
    story.trust(
        platforms={"tokyo": platform.to_dict()}, noticeSeconds=86_400, witnessOrganisations=organisations
    )
    asking(version=3, hardware=["tokyo"], hub={"country": "JP"})
    story.release(story.grant())
    assert "by software alone" in answers(passport(story))["reach"]


def test_one_grant_without_hardware_decides_the_premise(story, passport, asking):
    story.live()
    asking(version=3, hardware=["tokyo"])
    story.release(story.grant())
    assert "administrator can read" in answers(passport(story))["reach"]


def test_a_grant_that_ended_unused_exposed_nothing(story, passport):
    story.trust()
    story.revocation(story.grant())
    assert "administrator" not in answers(passport(story))["reach"]


def test_an_override_and_a_missing_signature_are_named(story, passport, asking, monkeypatch):
    story.trust()
    asking(override="counsel's letter")
    story.grant()
    assert "overriding a legal finding: “counsel's letter”" in answers(passport(story))["allowed"]
    unsigned = {"leaf": "sha256:" + "0" * 64, "approver": "a+00000000", "organisation": "A Ministry"}
    monkeypatch.setattr(story, "approval", lambda *_: unsigned)
    story.grant()
    assert "A Ministry" not in answers(passport(story))["allowed"]


def test_without_witnesses_or_grants_nothing_is_claimed(story, passport):
    story.trust()
    story.identity()
    said = answers(passport(story, witnesses=()))
    assert "log's operator alone" in said["basis"]
    assert said["allowed"].startswith("Nobody")
    assert "hardware" not in said["reach"]


def test_the_forms_are_folded_unless_the_page_is_for_one_audience(story, dossier):
    story.live()
    assert "<details open>" not in render(dossier(story), audience="all")
    assert "<details open>" in render(dossier(story), audience="ai-office")
