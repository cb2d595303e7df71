"""An action is logged exactly once, and nobody else can keep it out of the log."""

import hashlib
import secrets
import shutil

import pytest

from mythos.custody import EngineRelease, ReleaseRequest, sign_message
from mythos.errors import KeyReusedError
from mythos.evidence.predicates import Revocation
from mythos.evidence.statement import Envelope, Subject
from mythos.units import Digest

from .parties import stage


@pytest.fixture(scope="module")
def made():
    with stage() as made:
        yield made


def statement(estate, reason):
    return Revocation(Digest.of(b"a grant"), reason, estate.now).statement(Subject("model", estate.weights))


def test_nobody_uses_up_an_actions_key_by_repeating_an_entry_under_its_name(made):
    estate = made.estate()
    owner = estate.party("owner")
    log = estate.network.log
    for guess in ("owner:an action", "an action"):
        log.append(log.entries(estate.law, estate.law + 1), guess)

    place = owner.act("an action", statement(estate, "first"))
    assert place.index == log.size - 1
    assert owner.act("an action", statement(estate, "second")).index == place.index


def test_nobody_who_knows_a_release_request_keeps_its_release_out_of_the_log(made):
    estate = made.estate()
    grant = estate.grant(("approver-a", "approver-b"))
    service = estate.services["approver-b"]
    request = ReleaseRequest(grant, "host", EngineRelease().public, secrets.token_hex(16), None, estate.now)
    message = sign_message(request, grant, estate.party("host").key)

    log = estate.network.log
    entries = log.entries(0, log.size)
    approval = next(entry for entry in entries if Envelope.parse(entry).signers == (service.key.id,))
    log.append([approval], f"release:{Digest.of(message).hex}:{service.key.id}")

    service.release(message)
    assert service.follower.update().opens(grant, service.key.id) == {Digest.of(message)}


def test_a_party_that_lost_its_outbox_does_not_act_twice(made):
    estate = made.estate()
    owner = estate.party("owner")
    owner.act("an action", statement(estate, "first"))

    shutil.rmtree(owner.home.party("owner") / "outbox")
    with pytest.raises(KeyReusedError, match="an action"):
        owner.act("an action", statement(estate, "second"))


def test_an_action_of_an_earlier_release_is_not_logged_again(made):
    estate = made.estate()
    owner = estate.party("owner")
    envelope = Envelope.sign(statement(estate, "first"), owner.key).to_bytes()
    saved = owner.home.party("owner") / "outbox" / f"{hashlib.sha256(b'an action').hexdigest()}.dsse"
    saved.write_bytes(envelope)
    [place] = estate.network.log.append([envelope], "owner:an action")

    assert owner.act("an action", statement(estate, "second")).index == place.index
