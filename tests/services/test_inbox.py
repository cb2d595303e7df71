"""The inbox passes on what a key of the trust root signed, and keeps the newest of each signer."""

import os

import pytest
from starlette.applications import Starlette
from starlette.testclient import TestClient
from tests.estate import ROOT, WEIGHTS, WHEN, signed

from mythos.errors import NotTrustedError
from mythos.evidence.merkle import unpack
from mythos.evidence.predicates import Revocation
from mythos.evidence.statement import Subject
from mythos.evidence.trust import Trust
from mythos.services import inbox
from mythos.units import Digest

TRUST = Trust.parse(ROOT.to_dict())


def message(signer, number=0):
    return signed(Revocation(WEIGHTS, f"number {number}", WHEN), Subject("model", WEIGHTS), by=[signer])


def test_the_newest_messages_of_each_signer_are_sent_oldest_first(tmp_path, monkeypatch):
    monkeypatch.setattr(inbox, "KEPT", 2)
    messages = [message("host"), *(message("owner", number) for number in range(3))]

    with TestClient(Starlette(routes=inbox.inbox_routes(tmp_path / "inbox", lambda: TRUST))) as client:
        for second, data in enumerate(messages):
            assert client.post("/v1/inbox", content=data).json() == {"digest": str(Digest.of(data))}
            [path] = tmp_path.rglob(f"{Digest.of(data).hex}.dsse")
            os.utime(path, (second, second))

        assert unpack(client.get("/v1/inbox").content) == [messages[0], *messages[2:]]


@pytest.mark.parametrize(("trust", "signer"), [(TRUST, "stranger"), (None, "owner")])
def test_a_message_that_no_trusted_key_signed_is_not_kept(tmp_path, trust, signer):
    client = TestClient(Starlette(routes=inbox.inbox_routes(tmp_path / "inbox", lambda: trust)))

    with pytest.raises(NotTrustedError):
        client.post("/v1/inbox", content=message(signer))
    assert client.get("/v1/inbox").content == b""
