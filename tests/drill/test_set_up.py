"""How a drill's deployment is set up, and how it handles its services, which are simulated."""

import signal
from types import SimpleNamespace
from unittest.mock import MagicMock, Mock, call

import pytest
from tests.estate import KEYS, WEIGHTS, MemoryLog

from mythos._base.http import Reply
from mythos.drills import deployment
from mythos.drills.deployment import DrillDeployment, expect, refused, set_up_deployment
from mythos.evidence.statement import Envelope
from mythos.weights import read_gguf


def test_the_setup_allows_the_sealed_weights_and_notes_how_long_it_took(home, clock, monkeypatch):
    acts = Mock()  # each of these waits for a disk or a served log
    acts.sealing.seal.return_value.subject.digest = WEIGHTS
    acts.start_services.side_effect = lambda *_, **__: clock.sleep(2)
    for name in ("keys", "trust", "sealing", "start_services"):
        monkeypatch.setattr(deployment, name, getattr(acts, name))
    monkeypatch.setattr(deployment, "signing_key", lambda _, party: KEYS[party])
    log = MemoryLog()
    wait = Mock(side_effect=lambda _: clock.sleep(0.5))
    parties = DrillDeployment(home, None, None, SimpleNamespace(append=log.append, wait=wait))

    set_up_deployment(parties)

    assert (parties.pace, parties.weights, parties.law, wait.call_args) == (2.5, WEIGHTS, 1, call(2))
    law = Envelope.parse(log.held[1]).statement()
    assert (law.predicate["barred"], law.predicate["needs"]) == (False, [])
    assert [subject.digest for subject in law.subjects] == [WEIGHTS]

    order = [name for name, _, _ in acts.mock_calls if name != "keys.new"]
    assert order == ["trust.init", "start_services", "trust.publish", "sealing.seal"]
    assert [new.args[1] for new in acts.keys.new.mock_calls if new.kwargs["hpke"]] == [
        "approver-a",
        "approver-b",
    ]
    services = {"witness", "host-witness", "log", "release-approver-a", "release-approver-b"}
    assert set(acts.start_services.call_args.args[2:]) == services

    owner, model, sealed = acts.sealing.seal.call_args.args
    assert (owner.name, len(read_gguf(model).tensors), sealed.parent) == ("owner", 1, home.party("host"))


def test_a_stopped_service_is_waited_for_and_forgotten_and_a_signalled_one_is_not(home):
    log, witness = Mock(), Mock()
    parties = DrillDeployment(home, SimpleNamespace(running={"log": log, "witness": witness}), None, None)

    parties.stop("log", signal.SIGKILL)
    parties.signal("witness", signal.SIGSTOP)

    assert log.mock_calls == [call.send_signal(signal.SIGKILL), call.wait(10)]
    assert witness.mock_calls == [call.send_signal(signal.SIGSTOP)]
    assert list(parties.supervisor.running) == ["witness"]


def test_a_log_gets_the_chosen_witnesses_and_an_approver_the_chosen_time(home, monkeypatch):
    monkeypatch.setattr(deployment, "start_services", start := Mock())
    monkeypatch.setattr(deployment, "Peer", peer := MagicMock())
    parties = DrillDeployment(home, None, None, None)

    parties.start("log", witnesses=["witness"])
    parties.ask("approver-b", "/v1/renew", b"message", seconds=3)

    assert start.call_args == call(home, None, "log", witnesses=["witness"])
    assert peer.call_args == call(home.address("release-approver-b"), timeout=3)
    assert peer().__enter__().request.call_args == call("POST", "/v1/renew", b"message")


@pytest.mark.parametrize(("status", "code"), [(200, ""), (403, "revoked"), (503, "revoked")])
def test_only_status_200_is_no_refusal(status, code):
    reply = Reply(status, "", b'{"message": "no", "found": "", "code": "revoked"}')
    assert refused(lambda: expect(reply)) == code
