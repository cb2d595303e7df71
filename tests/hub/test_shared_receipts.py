"""Two replicas find, erase and hand over each other's receipts through their encrypted channel."""

import asyncio
from types import SimpleNamespace

import httpx
import pytest
from tests.estate import KEYS, POLICY, WEIGHTS
from tests.hub.proving_log import ProvingLog
from tests.waiting import without_waiting

from mythos.errors import NetworkError
from mythos.evidence.monitor import Monitor
from mythos.hub.protocol.errors import ApiError
from mythos.hub.replicas.peers import ISSUER, ReplicaPeers
from mythos.hub.replicas.receipts import SharedReceipts
from mythos.hub.storage.receipts import Commitment, Erased, Pending, Vault
from mythos.hub.storage.store import Store

ADDRESSES = ("replica:0", "replica:1")


@pytest.fixture
def pair(tmp_path, monkeypatch):
    """Two replicas. One that is taken out of `apps` is down."""
    pair = SimpleNamespace(apps={}, receipts=[], stops=[asyncio.Event(), asyncio.Event()])
    stores = [Store(tmp_path / f"{number}.db") for number in range(2)]
    log = ProvingLog()

    def peer(url, **_):
        async def post(path, body, **_):
            if (app := pair.apps.get(int(url[-1]))) is None:
                raise NetworkError("no answer")
            async with httpx.AsyncClient(transport=httpx.ASGITransport(app)) as client:
                response = await client.post(f"http://replica{path}", content=body)
            return response.status_code, response.content

        return SimpleNamespace(post=post)

    monkeypatch.setattr("mythos.hub.replicas.peers.AsyncPeer", peer)
    monkeypatch.setattr("mythos.hub.storage.receipts.LogClient", lambda _address: log)
    for number, store in enumerate(stores):
        peers = ReplicaPeers(number, ADDRESSES, KEYS["host"], lambda: KEYS["owner"])
        vault = Vault(bytes([number]) * 32)
        receipts = SharedReceipts(
            store, vault, KEYS["host"], "", Monitor(log, POLICY), peers, pair.stops[number]
        )
        pair.receipts.append(receipts)
        pair.apps[number] = peers.app(receipts.handlers | {"state": lambda _: asyncio.sleep(0, "serving")})

    yield pair
    for store in stores:
        store.close()


async def answer(receipts, name):
    facts = {section: {} for section in ("engine", "clocks", "hub", "lease", "decision")}
    await receipts.begin(name, "acme", Commitment("m", WEIGHTS, b"{}", facts))
    await receipts.finish(name, b"Hi", {}, {})


def test_any_replica_fetches_and_erases_a_receipt_for_its_tenant_alone(pair):
    async def scenario(other, maker):
        await answer(maker, "a-r1")
        assert isinstance(await other.fetch("a-r1", "acme"), Pending)

        await maker.publish()
        assert await other.fetch("a-r1", "acme") == await maker.fetch("a-r1", "acme")
        assert [await other.fetch("a-r1", "stranger"), await other.erase("a-r1", "stranger")] == [None, None]
        assert isinstance(erased := await other.erase("a-r1", "acme"), Erased)
        assert await maker.fetch("a-r1", "acme") == erased

        del pair.apps[1]
        assert await other.fetch("b-r0", "acme") is None
        with pytest.raises(ApiError, match="replica_unreachable"):
            await other.fetch("a-r1", "acme")

    without_waiting(scenario(*pair.receipts))


def test_a_stopping_replica_leaves_its_receipts_and_erasures_with_the_other(pair):
    async def scenario(other, maker):
        for name in ("erased-r1", "proven-r1"):
            await answer(maker, name)
        await maker.publish()
        outcomes = {"erased-r1": await maker.erase("erased-r1", "acme")}
        outcomes["proven-r1"] = await maker.fetch("proven-r1", "acme")
        await answer(maker, "last-r1")

        await maker.hand_over()
        assert [await maker.transcript(1, 1), await maker.transcript(2, 0)] == [None, None], (
            "a transcript has one holder"
        )
        del pair.apps[1]
        await other.publish()
        assert {name: await other.fetch(name, "acme") for name in outcomes} == outcomes
        assert isinstance(await other.fetch("last-r1", "acme"), bytes)

    without_waiting(scenario(*pair.receipts))


@pytest.mark.parametrize("obstacle", ["the other stops too", "it may be a clone"])
def test_receipts_stay_where_they_cannot_be_handed_over(pair, obstacle):
    async def scenario(maker):
        await answer(maker, "a-r1")
        await maker.publish()
        maker.hold(held=obstacle == "it may be a clone")
        if obstacle == "the other stops too":
            pair.stops[0].set()

        await maker.hand_over()
        return await maker.transcript(1, 0)

    assert without_waiting(scenario(pair.receipts[1]))[3]["answer"] == b"Hi"


def test_a_fronts_secret_opens_reports_and_no_receipts(pair):
    front = ReplicaPeers(ISSUER, ADDRESSES, KEYS["owner"])
    assert without_waiting(front.poll("state")) == ["serving", "serving"]
    assert without_waiting(front.poll("handover-ticket")) == [None, None]
    assert without_waiting(ReplicaPeers(ISSUER, ADDRESSES, KEYS["root"]).poll("state")) == [None, None]
    with pytest.raises(NetworkError, match=r"issuer\.secret"):
        without_waiting(front.ask(0, "fetch", ["a-r0", "acme"]))
