"""A model's life as the console shows it, from logs with fixed keys and times."""

import re
from collections.abc import Callable
from typing import Any, cast

from tests.dossier.conftest import WEIGHTS, Story, passport, story

from mythos.console.life_page import life_page
from mythos.console.visitor import Visitor
from mythos.dossier.passport import Passport
from mythos.hub import Serving
from mythos.hub.protocol.errors import Problem
from mythos.units import Instant

__all__ = ["passport", "story"]
Make = Callable[..., Passport]
OPEN = Serving(
    cast("Any", None),
    "model",
    WEIGHTS,
    "build",
    {"grant": "sha256:ab"},
    Instant.parse("2026-11-23T10:00:00Z"),
)
CLOSED = Problem(503, "The lease ended.", "lease_ended")


def steps(page: bytes) -> list[str]:
    line = page.decode().partition('class="life">')[2].partition("</ol>")[0]
    return [re.sub("<[^>]+>", " ", step) for step in line.split("</li>")[:-1]]


def test_the_first_missing_step_says_whose_turn_it_is(story: Story, passport: Make) -> None:
    story.trust()
    story.identity()
    story.compute()
    found = steps(life_page(passport(story), CLOSED, Visitor("en")))
    assert len(found) == 10
    assert "Example Models Inc." in found[0]
    assert ["Waits for the owner" in step for step in found].index(True) == 2
    assert all("Later" in step for step in found[3:])


def test_a_whole_life_names_who_signed_and_until_when_it_is_open(story: Story, passport: Make) -> None:
    story.live()
    page = life_page(passport(story), OPEN, Visitor("ja")).decode()
    approval, grant = steps(page.encode())[4:6]
    assert "Regional Hub KK" in approval
    assert "Regional Hub KK" in grant
    assert 'datetime="2026-11-23T10:00:00Z"' in page
    assert "mythos grant revoke sha256:ab" in page
    assert "/console/life/revoke" not in page
    assert b"/console/life/revoke" in life_page(passport(story), OPEN, Visitor("en"), signs=True)


def test_what_somebody_called_a_model_stays_text(story: Story, passport: Make) -> None:
    story.name = "<script>alert(1)</script>\u202e"
    story.live()
    page = life_page(passport(story), CLOSED, Visitor("en")).decode()
    assert "<script>alert" not in page
    assert "\u202e" not in page
    assert "The lease ended." in page


def test_a_determination_without_coverage_is_not_green(story: Story, passport: Make) -> None:
    story.live()
    page = life_page(passport(story), OPEN, Visitor("en")).decode()
    before, found, _ = page.partition("does not record which countries and subjects were examined")
    assert found
    assert before.rpartition("<li")[2].startswith(' class="open"')


def test_the_page_claims_neither_secrecy_nor_a_wipe_that_the_log_does_not_show(
    story: Story, passport: Make
) -> None:
    story.live()
    assert b"administrator can read the weights" in life_page(passport(story), OPEN, Visitor("en"))
    revoked = life_page(passport(story), Problem(503, "Revoked.", "revoked"), Visitor("en"))
    assert b"does not yet show that the hub wiped" in revoked

    still_open = life_page(passport(story), OPEN, Visitor("en"))
    assert revoked.count(b'<p class="label">') == still_open.count(b'<p class="label">') - 1


def test_a_revocation_and_the_wipe_after_it_end_the_steps(story: Story, passport: Make) -> None:
    grant = story.live()
    assert len(steps(life_page(passport(story), OPEN, Visitor("en")))) == 10

    story.revocation(grant)
    story.wiped(grant)
    revocation, wipe = steps(life_page(passport(story), CLOSED, Visitor("en")))[10:]
    assert re.search("Revocation.*Example Models Inc.*Reason: contract ended", revocation)
    assert "Wiped" in wipe
