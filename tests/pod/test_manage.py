"""Fetching a pod's key and sending it API keys. The network and the judgement of the evidence stand in."""

import asyncio
import contextlib
import json
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
from tests.estate import KEYS, POLICY_TEXT, WHEN

from mythos._base.http import Reply
from mythos.errors import AttestationError, CustodyError, HubError
from mythos.home.layout import Home
from mythos.hub import open_store
from mythos.operations.pod import manage

KEY = KEYS["host"].verify_key
PODS = [SimpleNamespace(hub="host", country="JP"), SimpleNamespace(hub="other", country="US")]


@pytest.fixture
def pod(monkeypatch):
    peer = Mock(address="pod")
    peer.request.return_value = Reply(200, "", json.dumps({"key": str(KEY), "evidence": "quote"}).encode())
    monkeypatch.setattr(manage, "Peer", lambda *_, **__: contextlib.nullcontext(peer))
    monkeypatch.setattr(manage.platforms, "with_pods", lambda *_: {"tokyo": SimpleNamespace(pods=PODS)})
    monkeypatch.setattr(manage, "judge", Mock(return_value=Mock(platform="tokyo")))
    monkeypatch.setattr(manage, "pod_of", Mock(return_value=PODS[0]))
    return peer


def test_a_card_rests_on_fresh_evidence_about_its_key(pod, tmp_path):
    card = manage.card(Mock(), "pod", "Hub KK", tmp_path / "card.json")

    assert (card.organisation, card.country, card.holder("host").key) == ("Hub KK", "JP", KEY)
    assert json.loads((tmp_path / "card.json").read_text()) == card.to_dict()

    nonce = pod.request.call_args.args[1].removeprefix("/card?nonce=")
    evidence, demands = manage.judge.call_args
    assert evidence[:2] == (b"quote", {"act": "card", "key": str(KEY)})
    assert (demands["asked"](nonce), demands["asked"]("0" * 64), demands["countries"]) == (
        True,
        False,
        {"JP"},
    )


@pytest.mark.parametrize("attested", [None, PODS[1]])
@pytest.mark.usefixtures("pod")
def test_only_the_hubs_own_pod_gets_a_card(tmp_path, attested):
    manage.pod_of.return_value = attested

    with pytest.raises(AttestationError, match="does not belong"):
        manage.card(Mock(), "pod", "Hub KK", tmp_path / "card.json")
    assert not (tmp_path / "card.json").exists()


def test_a_pod_without_evidence_is_quoted(pod, tmp_path):
    pod.request.return_value = Reply(200, "", b'{"stage": "opening"}')

    with pytest.raises(AttestationError, match="opening"):
        manage.card(Mock(), "pod", "Hub KK", tmp_path / "card.json")


def test_a_refusal_keeps_its_code_and_a_bounded_explanation(pod):
    pod.request.return_value = Reply(
        403, "", json.dumps({"message": "no", "code": "revoked", "found": "x" * 900}).encode()
    )

    with pytest.raises(CustodyError, match="pod: no") as raised:
        manage.ask(pod, "/share", b"body")
    assert (raised.value.code, raised.value.found) == ("revoked", "x" * 500)
    pod.request.assert_called_once_with("POST", "/share", b"body")


def test_api_keys_are_sent_signed_and_count_only_once_the_pod_took_them(tmp_path, monkeypatch):
    party = SimpleNamespace(home=Home(tmp_path / "home"), name="host", key=KEYS["host"], follower=Mock())
    with open_store(party.home.party("host"), exclusive=False) as store:
        secret = store.add_key("acme", "use", WHEN)
    party.home.policy.write_text(POLICY_TEXT)

    connection = AsyncMock()
    request = connection.peer.return_value.request
    request.side_effect = [(200, b""), (503, b"disk full")]
    monkeypatch.setattr(manage, "AttestedConnection", lambda url, *_: {"pod": connection}[url])

    assert asyncio.run(manage.send_keys(party, "pod/v1/", "tokyo")) == 1
    body = request.call_args.args[2]
    assert len(manage.signed_keys(body, "tokyo", KEY)) == 1
    assert secret.encode() not in body

    with pytest.raises(HubError, match="disk full"):
        asyncio.run(manage.send_keys(party, "pod", "tokyo"))
    assert connection.close.await_count == 2
