"""What the log's routes answer while its entries are acknowledged, published and witnessed to different sizes."""

import asyncio
from types import SimpleNamespace

import pytest
from starlette.testclient import TestClient
from tests.estate import LOG, MemoryLog

from mythos.evidence.merkle import leaf_hash, unpack
from mythos.evidence.note import Note
from mythos.evidence.proof import Proof
from mythos.evidence.prover import Tree
from mythos.services import log as service
from mythos.services import while_serving

ENTRIES = [b"entry %d" % number for number in range(7)]


@pytest.fixture
def log():
    """Seven entries, of which five are published and three witnessed."""
    sizes = {"acknowledged": 7, "published": 5, "witnessed": 3}
    notes = {state: Note.parse(MemoryLog(ENTRIES[:size]).checkpoint()) for state, size in sizes.items()}
    log = SimpleNamespace(key=LOG, size=7, stopped="", entries=MemoryLog(ENTRIES).entries, notes=notes)
    log.inclusion = Tree(map(leaf_hash, ENTRIES)).inclusion
    publisher = SimpleNamespace(size=sizes.get, checkpoint=notes.get, witnesses=dict, problem="a slow disk")
    log.get = TestClient(service.log_app(log, None, publisher, service.News())).get
    return log


@pytest.mark.parametrize(
    ("path", "size"),
    [
        ("/checkpoint", 5), ("/checkpoint?state=witnessed", 3), ("/checkpoint?state=acknowledged", 7),
        ("/wait?size=3&timeout=0", 3), ("/wait?size=4&timeout=0", None),
        ("/wait?size=5&state=published&timeout=0", 5), ("/wait?size=6&state=published&timeout=0", None),
    ],
)  # fmt: skip
def test_the_checkpoint_is_the_published_one_and_a_wait_is_for_the_witnessed_one(log, path, size):
    reply = log.get(path)

    if size is None:
        assert (reply.status_code, reply.json()["code"]) == (503, "timeout")
        assert "a slow disk" in reply.text
    else:
        assert reply.text.splitlines()[1] == str(size)


def test_only_a_witnessed_entry_has_a_proof(log):
    assert Proof.parse(log.get("/v1/proof?index=2").text).verify(leaf_hash(ENTRIES[2])).size == 3
    assert log.get("/v1/proof?index=3").json()["code"] == "not_witnessed"

    del log.notes["witnessed"]
    for path in ("/v1/proof?index=0", "/checkpoint?state=witnessed"):
        assert log.get(path).json()["code"] == "not_witnessed"


def test_the_status_has_each_size_and_a_stop_comes_before_other_problems(log):
    status = log.get("/v1/status").json()
    assert [status[name] for name in ("acknowledged", "published", "witnessed", "problem")] == [
        7,
        5,
        3,
        "a slow disk",
    ]

    log.stopped = "a witness contradicts it"
    assert log.stopped in log.get("/v1/status").json()["problem"]


@pytest.mark.parametrize(
    ("end", "limit", "last"), [(4, 99, 4), (99, 99, 7), (7, 18, 3), (7, 19, 5), (1, 99, 1)]
)
def test_entries_are_sent_in_pages_until_the_end_or_the_size_limit(log, monkeypatch, end, limit, last):
    monkeypatch.setattr(service, "PAGE", 2)  # of 18 bytes, with the entries' lengths
    monkeypatch.setattr(service, "RESPONSE_BYTES", limit)

    assert unpack(log.get(f"/v1/entries?start=1&end={end}").content) == ENTRIES[1:last]


@pytest.mark.parametrize(("query", "seconds"), [({}, 30), ({"timeout": "2.5"}, 2.5), ({"timeout": "61"}, 60)])
def test_a_wait_lasts_at_most_a_minute(query, seconds):
    assert service._seconds(SimpleNamespace(query_params=query)) == seconds


def test_a_long_poll_ends_and_is_cancelled_when_the_service_shuts_down():
    async def poll():
        leaving = asyncio.Event()
        request = SimpleNamespace(app=SimpleNamespace(state=SimpleNamespace(leaving=leaving)))
        answered = await while_serving(request, asyncio.sleep(0, "news"), "nothing")

        leaving.set()
        given_up = await while_serving(request, asyncio.sleep(20, "news"), "nothing")
        await asyncio.sleep(0)
        return answered, given_up, len(asyncio.all_tasks())

    assert asyncio.run(poll()) == ("news", "nothing", 1)


def test_only_tiles_are_served_from_the_logs_folder_and_only_they_may_be_cached(log):
    files = dict.fromkeys(["tile/0/000", "tile/entries/x001/002.p/7", "tile/0/000.tmp", "tile/log.db"], b"x")
    client = TestClient(service.log_app(log, SimpleNamespace(read=files.get), None, service.News()))

    replies = [client.get(f"/{name}") for name in (*files, "tile/0/001")]

    assert [reply.status_code for reply in replies] == [200, 200, 404, 404, 404]
    assert "cache-control" not in replies[-1].headers
    assert log.get("/checkpoint").headers["cache-control"] == "no-cache"
