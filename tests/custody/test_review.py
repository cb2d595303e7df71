"""What an approver is shown: every term, the owner's facts under its own law, and all that is related."""

import contextlib
import re
from dataclasses import replace

import pytest
from tests.weights.test_formats import GOOD

from mythos.custody import read_request
from mythos.custody.hardware.platforms import WEAKNESSES
from mythos.custody.recipe import WALLS
from mythos.errors import MythosError
from mythos.evidence.predicates import GrantRequest, Incident
from mythos.evidence.statement import Envelope
from mythos.operations import grants, inbox
from mythos.operations.grants import lifecycle
from mythos.texts import TEXTS
from mythos.wording.request import RequestContext, describe_request
from mythos.wording.terms import rows

from .parties import FACTS, stage
from .test_consent import PLATFORM, changed_copies
from .test_recipe import RECIPE
from .world import World, refused


@pytest.fixture(scope="module")
def staged():
    with stage() as made:
        yield made


@pytest.fixture
def estate(staged):
    return staged.estate()


def described(request, language="en"):
    terms = describe_request(request, RequestContext(None, None, {"tokyo": PLATFORM}))
    return [term.sentence.text(language) for term in terms if term.label != "digest"]


def full_request():
    return World().modern(
        version=3, hardware=("tokyo",), recipe=replace(RECIPE, devices=("a.com/gpu=0",)), replicas=2,
        end_use="civil", tenant_uses={"t-1": "defence"}, withheld=("logprobs",), parent_tokens_per_day=5,
        required_organisations=("Ministry",), head_seconds=600, override="A: because", egress_bytes_per_day=99,
    )  # fmt: skip


def test_every_term_of_a_request_changes_what_is_shown():
    request, silent = full_request(), set()
    for path, document in changed_copies(request.to_dict()):
        with contextlib.suppress(MythosError):
            if described(GrantRequest.from_dict(document)) == described(request):
                silent.add(path[0])
    # These are no terms, or they name entries of the log, whose content is shown instead.
    assert silent <= {"version", "nonce", "seal", "determination", "release"}


def test_a_guarantee_is_stated_only_where_the_host_has_to_prove_something():
    attested = full_request()
    promised = " ".join(described(replace(attested, hardware=(), software_only=True)))
    assert "nothing proves that this host does" in promised
    assert "are the host's promise" in promised
    assert not re.search("promise|SOFTWARE ONLY", " ".join(described(attested)))


def test_the_catalogue_has_every_weakness_and_isolation_level_and_no_markup():
    assert {name: TEXTS["request"][f"weak-{name}"]["en"] for name in WEAKNESSES} == WEAKNESSES
    assert all(f"walls-{level}" in TEXTS["request"] for level in WALLS)
    assert not re.search("[<>&]", str(TEXTS["request"]))
    assert not re.search(r"\b(the|is|of)\b", " ".join(described(full_request(), "ja")))


@pytest.mark.attack("owner", "forges a row of the request with a line break in a name", "shown as text")
def test_a_line_break_in_a_name_cannot_forge_a_row_of_the_request_that_approvers_see():
    request = replace(full_request(), model="m\n  law        nothing bars it")
    assert "\n" not in dict(rows(describe_request(request, RequestContext(None, None, {}))))["model"]


def test_an_approver_sees_the_facts_and_the_inbox_does_not(estate):
    file = estate.request(determination=estate.determine_facts())
    shown = dict(grants.review(estate.party("approver-b"), file).shown)
    assert len(shown["facts"].splitlines()) == len(FACTS)
    assert "3e24" in shown["facts"]
    assert shown["law"].startswith("Judged again here under the law that ships with Mythos")
    assert not any(b"3e24" in Envelope.parse(message).payload for message in estate.network.messages)
    record = estate.party("host").follower().update()
    digest = inbox.read(estate.party("host"), record).facts[0].facts
    assert inbox.stated_facts(estate.party("host"), record, digest) is None


@pytest.mark.attack("owner", "leaves out the pack of law that an approver has installed", "barred")
@pytest.mark.parametrize("override", [None, "Counsel: about something else"])
@pytest.mark.parametrize("sent", [True, False])
def test_an_approvers_own_law_pack_can_bar_a_request_that_the_owners_determination_allows(
    estate, override, sent
):
    estate.install_hold("approver-b")
    file = estate.request(determination=estate.determine_facts(), override=override)
    estate.network.messages *= sent
    estate.approve("approver-a", file)
    assert "MINISTRY-HOLD" in dict(grants.review(estate.party("approver-b"), file).shown)["law"]
    with refused("barred"):
        estate.approve("approver-b", file)


def test_an_override_of_the_same_finding_is_accepted(estate):
    estate.install_hold("approver-b", "owner")
    file = estate.request(determination=estate.determine_facts(), override="Counsel: licence 7")
    assert "licence 7" in estate.approve("approver-b", file)


@pytest.mark.attack("owner", "logs a clear determination for facts that the law objects to", "needs_fact")
def test_a_determination_that_does_not_follow_from_its_facts_is_refused(estate):
    honest = estate.determine_facts(ops=None, flop=None, recipient_listed=None, end_use=None)
    record = estate.party("owner").follower().update()
    [law] = [law for entry, law in record.all(lifecycle.Determination) if entry.index == honest]
    forged = estate.log(replace(law, needs=(), review=(), barred=False), "owner").index
    with refused("needs_fact"):
        estate.approve("approver-b", estate.request(determination=forged))


def test_without_the_facts_an_approver_is_told_so(estate):
    assert "has not sent you the facts" in estate.approve("approver-b", estate.request())


@pytest.mark.attack("owner", "hides a revocation behind a new release or a new name", "shown to approvers")
@pytest.mark.parametrize(
    ("name", "hub", "related"),
    [
        ("model", "host", True),
        ("model", "abroad", True),
        ("other", "host-2", True),
        ("other", "abroad", False),
    ],
)
def test_a_revocation_is_shown_for_the_same_model_or_the_same_recipient(estate, name, hub, related):
    estate.add_hub("host-2", "Operator")
    estate.add_hub("abroad", "Another operator")
    first = estate.grant()
    terms = estate.seal(name, GOOD + b"\0" * 32, release=2) | {"hub": hub}
    second = estate.grant(**terms)
    revoked = estate.revoke("approver-b", first, "licence withdrawn")
    assert [granted.leaf for granted in revoked.remaining] == [second] * related
    assert any(f"grant {second.hex[:12]} of" in line for line in estate.warnings) == related
    estate.log(Incident("leak", "high", "host", "a copy was found", (), estate.now, estate.now), "approver-a")
    estate.determine(barred=True)
    file = estate.request(**terms)
    shown = estate.approve("approver-a", file)
    assert ("licence withdrawn" in shown, "a copy was found" in shown) == (related, related)
    assert ("Another determination" in shown) == (name == "model")
    assert (estate.state(second), read_request(file.read_bytes()).hub.name) == ("granted", hub)
