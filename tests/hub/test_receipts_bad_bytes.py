"""A hub's receipts beside a log that answers with bad bytes, or that refuses the hub's key."""

import asyncio
import contextlib
import time

import pytest
from tests.custody.relay import Relay
from tests.estate import key
from tests.hub.test_receipts import answer

from mythos._base.http import Peer
from mythos.errors import NotTrustedError
from mythos.evidence.client import LogClient
from mythos.evidence.monitor import Monitor
from mythos.evidence.verify import verify
from mythos.hub.storage.receipts import Receipts, Vault
from mythos.hub.storage.store import Store


@pytest.fixture(autouse=True)
def _no_pauses(monkeypatch):
    monkeypatch.setattr("mythos.hub.storage.receipts._GATHER", 0)
    monkeypatch.setattr("mythos.hub.storage.receipts._RETRY_SECONDS", 0)


@pytest.fixture(scope="module")
def relay(world):
    def forward(request):
        with Peer(world.log) as log:
            reply = log.request(request.method, request.path, request.body or None)
        return reply.status, reply.body

    with Relay(forward) as relay:
        yield relay


@contextlib.contextmanager
def hub_receipts(folder, signer, address, policy):
    with contextlib.closing(Store(folder / "hub.db")) as store, LogClient(address) as log:
        receipts = Receipts(store, Vault(bytes(32)), signer, address, Monitor(log, policy))
        with contextlib.closing(receipts):
            yield receipts


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("route", ["/v1/append", "/wait", "/v1/inclusion"])
def test_bad_answers_of_the_log_neither_stop_a_hub_nor_spoil_a_receipt(tmp_path, world, relay, route, seed):
    async def scenario(receipts):
        relay.spoil(["garbled", "garbled", "refusal", "page", "repeated"], seed, route=route)
        enough = relay.spoilt + 12
        publishing = asyncio.create_task(receipts.run())
        await answer(receipts, "r", b"an answer")

        async with asyncio.timeout(60):
            while not isinstance(file := await receipts.fetch("r", "acme"), bytes):
                assert not publishing.done(), publishing.exception()
                if relay.spoilt >= enough:
                    relay.mend()
                await asyncio.sleep(0.01)

        publishing.cancel()
        return file

    with hub_receipts(tmp_path, world.host, relay.address, world.policy) as receipts:
        file = asyncio.run(scenario(receipts))
    assert verify(file, world.policy, now=int(time.time()), answer=b"an answer").verified


def test_a_hub_stops_if_the_witnessed_trust_root_lacks_its_key(tmp_path, world):
    async def scenario(receipts):
        await answer(receipts, "r", b"an answer")
        async with asyncio.timeout(60):
            await receipts.run()

    with (
        hub_receipts(tmp_path, key("stranger"), world.log, world.policy) as receipts,
        pytest.raises(NotTrustedError, match="names no such key"),
    ):
        asyncio.run(scenario(receipts))
