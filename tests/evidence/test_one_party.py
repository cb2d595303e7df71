"""What one party sends to the log, or signs as a witness, stops neither the log nor the verifier."""

import contextlib
import shutil
import tempfile
from dataclasses import replace
from pathlib import Path

import pytest
from starlette.applications import Starlette
from starlette.responses import PlainTextResponse
from starlette.routing import Route
from tests.custody import world as custody
from tests.estate import LOG, WEIGHTS, first_entry, key, running
from tests.waiting import wait_until

from mythos.errors import MalformedError, NotTrustedError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.client import LogClient
from mythos.evidence.estate import policy_text, with_newest_rules, with_witness
from mythos.evidence.log import Log
from mythos.evidence.note import Checkpoint, Note, cosign, encode64
from mythos.evidence.policy import Policy
from mythos.evidence.predicates import Share
from mythos.evidence.publish import Publisher
from mythos.evidence.statement import Envelope
from mythos.evidence.tiles import Projection
from mythos.evidence.verify import verify
from mythos.evidence.witness import Witness
from mythos.services.log import News, log_app
from mythos.services.witness import witness_app

from . import samples

NOW = custody.NOW.micros // 1_000_000


@pytest.mark.attack("approver", "logs a statement that readers cannot read", "malformed")
def test_the_log_refuses_every_kind_of_statement_with_a_field_that_readers_do_not_know(tmp_path):
    with contextlib.closing(Log.open(tmp_path, LOG, policy=samples.POLICY)) as log:
        first, *others = samples.whole_life()
        log.append([first])
        for data in others:
            statement = Envelope.parse(data).statement()
            unreadable = replace(statement, predicate=statement.predicate | {"urgent": True})
            with pytest.raises(MalformedError, match="urgent"):
                log.append([Envelope.sign(unreadable, *samples.signers(statement.act)).to_bytes()])
        assert log.size == 1


@pytest.mark.attack("two organisations", "abolish the notice period without notice", "not_agreed")
def test_the_log_refuses_a_new_trust_root_that_weakens_without_consent_but_restores_an_old_one(tmp_path):
    shortened = replace(custody.ROOT, version=2, notice_seconds=0).statement()
    data = Envelope.sign(shortened, custody.KEYS["root"], custody.KEYS["approver-a"]).to_bytes()
    with contextlib.closing(Log.open(tmp_path, LOG, policy=custody.POLICY)) as log:
        log.append([first_entry(custody.ROOT)])
        with pytest.raises(NotTrustedError, match="expected signed by B, D, Host") as refused:
            log.append([data])
        assert refused.value.code == "not_agreed"
        log.take_back([data])

    with contextlib.closing(Log.open(tmp_path, LOG, policy=custody.POLICY)) as log:
        assert log.trust.notice == 0


def verified(world, policy=custody.POLICY, checkpoint=None):
    dossier = {
        "formatVersion": 1,
        "kind": "dossier",
        "weights": str(WEIGHTS),
        "checkpoint": checkpoint or world.checkpoint(),
        "entries": [encode64(entry) for entry in world.held],
        "documents": {},
        "openings": [],
    }
    return verify(canonical(dossier), policy, now=NOW)


@pytest.mark.parametrize(("rules", "problems"), [(1, []), (2, ["quorum"])])
def test_two_of_three_witnesses_suffice_only_for_evidence_of_the_rules_1(rules, problems):
    third = key("third", cosigner=True).verify_key
    root = with_witness(custody.ROOT, third, "D", version=1, now=custody.NOW)
    root = with_newest_rules(root) if rules == 2 else root
    world = custody.World(held=[first_entry(root)])
    world.seal()

    report = verified(world, Policy.parse(policy_text(root)))
    assert [problem.code for problem in report.problems] == problems


@pytest.mark.parametrize("skew", [9 * 3600, -9 * 3600])
def test_the_clock_of_a_witness_that_no_quorum_needs_changes_no_verdict(skew):
    world = custody.World()
    world.granted()
    note = Note.parse(world.checkpoint())
    skewed = note.with_signatures([cosign(custody.WITNESSES[2], note.text, NOW + skew)])

    report = verified(world, checkpoint=str(skewed))
    assert report.verified
    assert report.cosigned == verified(world).cosigned


def test_the_verifier_counts_a_repeated_withdrawal_at_its_first_index():
    world = custody.World()
    grant = world.granted()
    world.act(custody.Revocation(grant, "not allowed yet", custody.NOW), "approver-b")
    revocation = world.held[-1]
    veto = replace(with_newest_rules(custody.ROOT, ["B"]), version=2)
    world.held += [first_entry(veto), revocation]

    [status] = verified(world).grants
    assert status.state == "granted"


def test_a_repeated_entry_does_not_add_to_the_verifiers_count_of_acts():
    world = custody.World()
    world.granted()
    acts = verified(world).acts

    world.held.append(world.held[-1])

    assert verified(world).acts == acts


@pytest.fixture
def folder():
    path = Path(tempfile.mkdtemp(prefix="mythos-test-"))  # a socket's path must be short
    yield path
    shutil.rmtree(path)


@contextlib.contextmanager
def log_with(folder, witness):
    """Serve a log that asks one witness, and wait for that witness's refusal."""
    log = Log.open(folder / "log", LOG, policy=samples.POLICY)
    log.append(samples.whole_life()[:3])
    news = News()
    projection = Projection(folder / "log")
    publisher = Publisher(log, projection, samples.POLICY, [f"unix:{folder}/w"], news.notify)

    apps = {folder / "w": witness, folder / "l": log_app(log, projection, publisher, news)}
    with running(apps), LogClient(f"unix:{folder}/l") as client:
        wait_until(lambda: "answered 4" in str(client.status()["witnesses"]))
        yield client


@pytest.mark.parametrize("refusal", [(422, "text/plain"), (409, "text/x.tlog.size"), (409, "text/plain")])
@pytest.mark.parametrize(
    "shown",
    [
        "",
        str(Checkpoint(LOG.name, 99, bytes(32)).sign(key(LOG.name, family="other"))),
        str(Checkpoint("other.example", 99, bytes(32)).sign(LOG)),
    ],
    ids=["nothing", "signed by another key", "of another log"],
)
def test_a_witness_refusal_without_proof_of_a_fork_does_not_stop_the_log(folder, refusal, shown):
    def refuse(_request):
        return PlainTextResponse("99\n", refusal[0], {"content-type": refusal[1]})

    routes = [
        Route("/add-checkpoint", refuse, methods=["POST"]),
        Route("/{log}/checkpoint", lambda _request: PlainTextResponse(shown)),
    ]
    with log_with(folder, Starlette(routes=routes)) as client:
        assert client.append(samples.whole_life()[3:4])[0].index == 3
        assert client.status()["problem"] == ""


@pytest.mark.parametrize("size", [2, 3, 99])
def test_a_checkpoint_of_its_own_key_that_the_log_lacks_stops_it_and_its_status_says_so(folder, size):
    witness = Witness(folder / "w.db", samples.WITNESSES[0], {LOG.name: [LOG.verify_key]})
    other = Checkpoint(LOG.name, size, bytes(32)).sign(LOG)
    assert witness.add_checkpoint(f"old 0\n\n{other}".encode(), seconds=1).status == 200

    with contextlib.closing(witness), log_with(folder, witness_app(witness)) as client:
        assert "the log has stopped" in client.status()["problem"]


def test_an_unproven_signature_does_not_make_a_trust_root_a_repeat():
    """A root may carry a line of a retired root key, which nobody verifies and anybody can add."""
    world = custody.World()
    retired = custody.KEYS["approver-b"]
    successor = key("approver-b2")
    world.approve(world.request(), "approver-b")
    copied = Envelope.parse(world.held[-1]).signatures
    world.rotate("approver-b", successor)
    assert retired.verify_key in custody.POLICY.roots

    with_veto = replace(with_newest_rules(world.record().root, ["B"]), version=3)
    genuine = Envelope.sign(with_veto.statement(), custody.KEYS["root"], successor)
    world.held.append(replace(genuine, signatures=tuple(sorted(genuine.signatures + copied))).to_bytes())

    assert verified(world).trust.veto == ("B",)
    assert world.record().trust.veto == ("B",)


def test_an_owner_cannot_hide_a_renewing_organisation_by_listing_its_approver_twice():
    world = custody.World()
    request = world.modern()
    names = ("approver-a", "approver-b", "approver-d")
    approvals = [world.approve(request, name, revocations=()) for name in names]
    listed = [(name, custody.ORGANISATIONS[name]) for name in names]
    listed += [("approver-a", "Nobody"), ("approver-d", "Nobody")]
    shares = tuple(
        Share(approver=custody.KEYS[name].id, organisation=organisation, digest=WEIGHTS)
        for name, organisation in listed
    )
    grant = world.grant(request, *approvals, shares=shares)

    withheld = custody.signed(custody.Revocation(grant, "unlawful", custody.NOW), "approver-b")
    status = world.record().recall([withheld]).status(grant, {"approver-b": custody.NOW})

    # A and D have not heard of the revocation, and are a quorum.
    assert status.state == "revoked"
    assert status.last_lease_end == request.not_after
