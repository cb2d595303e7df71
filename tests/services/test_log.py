"""The log service with two real witness services over Unix sockets, and its command line beside it."""

import hashlib
import http.client
import json
import shutil
import tempfile
import threading
from pathlib import Path

import pytest
from starlette.applications import Starlette
from tests.estate import KEYS, LOG, WHEN, WITNESSES, served

from mythos._base.http import Peer
from mythos.errors import (
    InconsistentError,
    InputError,
    KeyReusedError,
    LogError,
    MalformedError,
    NotTrustedError,
    QuotaError,
)
from mythos.evidence import predicates as acts
from mythos.evidence.client import LogClient
from mythos.evidence.log import Quota
from mythos.evidence.merkle import joint_root, leaf_hash, unpack, verify_consistency, verify_inclusion
from mythos.evidence.note import Checkpoint, Note
from mythos.evidence.proof import Proof
from mythos.evidence.statement import Envelope, Subject
from mythos.services import serve
from mythos.units import Digest


def _act(number, key="host"):
    usage = acts.Usage("hub", WHEN, WHEN, number, number, None)
    return Envelope.sign(usage.statement(Subject("model", Digest.of(b"w"))), KEYS[key]).to_bytes()


def _evaluation(suite):
    statement = acts.Evaluation(suite, (), WHEN).statement(Subject("model", Digest.of(b"w")))
    return Envelope.sign(statement, KEYS["owner"]).to_bytes()


@pytest.fixture(scope="module")
def world():
    """A log with two witnesses that takes 2,000 entries of a signer; its next minute never begins."""
    folder = Path(tempfile.mkdtemp(prefix="mythos-test-"))
    with served(folder, quota=Quota(2_000, clock=lambda: 0.0)) as log:
        yield log
    shutil.rmtree(folder)


@pytest.fixture
def client(world):
    return world.client


def test_append_wait_and_prove(client):
    entry = _act(1)
    [place] = client.append([entry], "act 1")
    text = client.wait(place.index + 1)
    note = Note.parse(text)
    head = Checkpoint.parse(note.text)
    assert len(note.verified([LOG.verify_key, *(w.verify_key for w in WITNESSES)])) == 3
    assert place.leaf_hash == leaf_hash(entry)
    verify_inclusion(
        place.leaf_hash, place.index, head.size, client.inclusion(place.index, head.size), head.root
    )
    assert client.entries(place.index, place.index + 1) == [entry]
    proof = Proof.parse(client.proof(place.index))
    assert proof.verify(leaf_hash(entry)).size >= head.size
    assert client.append([entry], "act 1") == [place]


def test_one_proof_shows_several_entries(client):
    places = client.append([_act(number) for number in range(500, 540)])
    head = Checkpoint.parse(Note.parse(client.wait(places[-1].index + 1)).text)
    leaves = {place.index: place.leaf_hash for place in (places[3], places[17], places[18])}
    proof = client.joint(list(leaves), head.size)
    assert joint_root(leaves, head.size, proof) == head.root
    assert joint_root(leaves | {places[3].index: bytes(32)}, head.size, proof) != head.root


@pytest.mark.parametrize(
    "asked",
    [b"", b"[" * 9_999, b'{"indices":[1e999],"size":3}', b'{"indices":[-1],"size":3}', b'{"indices":[3],"size":3}',
     b'{"indices":[0],"size":999999999}', b'{"indices":0,"size":3}'],
)  # fmt: skip
def test_a_question_that_is_none_is_answered_with_400(client, asked):
    client.append([_act(number) for number in range(600, 604)])
    assert client.request("POST", "/v1/inclusion", asked).status == 400


def test_a_thousand_entries_in_one_call(client):
    entries = [_act(number) for number in range(1000, 2000)]
    places = client.append(entries)
    assert [p.index - places[0].index for p in places] == list(range(1000))
    assert client.entries(places[0].index, places[-1].index + 1) == entries
    old, new = places[0].index, places[-1].index + 1
    head = Checkpoint.parse(Note.parse(client.wait(new)).text)
    proof = client.consistency(old, head.size)
    with pytest.raises(InconsistentError):
        verify_consistency(old, head.size, proof, b"\0" * 32, head.root)


def test_static_files_are_served(world, client):
    [*_, last] = client.append([_act(number) for number in range(3000, 3300)])
    client.wait(last.index + 1, "published")
    for path, kind in (
        ("/checkpoint", "text/plain"),
        ("/tile/0/000", "application/octet-stream"),
        ("/tile/entries/000", "application/octet-stream"),
    ):
        reply = client.request("GET", path)
        assert (reply.status, reply.content_type) == (200, kind), path
    assert unpack(client.request("GET", "/tile/entries/000").body)[0] == world.first
    for path in (
        "/tile/0/999",
        "/tile/0/../../log.db",
        "/tile/../lock",
        "/tile/0/1",
        "/tile/0/000.p/0000",
        "/tile//etc/passwd",
    ):
        assert client.request("GET", path).status == 404, path


def test_errors_travel_with_their_names(client):
    client.append([_act(5)], "key 5")
    for call, error in (
        (lambda: client.append([b"{}"]), MalformedError),
        (lambda: client.append([_act(1, "owner")]), NotTrustedError),
        (lambda: client.append([_act(6)], "key 5"), KeyReusedError),
        (lambda: client.append([_act(7)], "k" * 300), InputError),
        (lambda: client.inclusion(10**6, 10**7), InputError),
        (lambda: client.consistency(0, 1), InputError),
        (lambda: client.wait(10**9, "witnessed", 0.01), LogError),
        (lambda: client.proof(10**9), LogError),
    ):
        with pytest.raises(error):
            call()
    reply = client.request("GET", "/v1/inclusion?index=x&size=1")
    assert (reply.status, json.loads(reply.body)["error"]) == (400, "MalformedError")
    assert client.request("GET", "/wait?size=1&state=believed").status == 400
    for timeout in ("", "-1", "nan", "1e9", "inf"):
        assert client.request("GET", f"/wait?size=1&timeout={timeout}").status == 400
    assert client.request("POST", "/v1/append", b"\0\5abc").status == 400
    assert client.request("POST", "/v1/append", b"").status == 400


def test_a_signer_that_floods_is_held_up(client):
    client.append([_evaluation(str(number)) for number in range(1500)])
    with pytest.raises(QuotaError, match="at most 2000 entries a minute"):
        client.append([_evaluation(str(number)) for number in range(1500, 2100)])
    assert client.request("GET", "/healthz").status == 200


def test_many_waiters_do_not_hold_up_appends(client, world):
    size = client.status()["acknowledged"]
    with_next, asking = [], threading.Semaphore(0)

    def wait():
        with LogClient(world.log) as own:
            asking.release()
            with_next.append(own.wait(size + 1, "witnessed", 60))

    threads = [threading.Thread(target=wait) for _ in range(60)]
    for thread in threads:
        thread.start()
        asking.acquire()
    client.append([_act(90_000)])
    for thread in threads:
        thread.join()
    assert len(with_next) == 60


def test_status_tells_the_three_states_and_every_witness(client, world):
    client.wait(client.status()["acknowledged"])
    found = client.status()
    assert found["origin"] == LOG.name
    assert found["acknowledged"] == found["published"] == found["witnessed"]
    assert set(found["witnesses"]) == set(world.witnesses)
    assert found["problem"] == ""


def test_a_request_over_the_limit_is_refused_while_it_is_read(world, monkeypatch):
    monkeypatch.setattr("mythos.services.log.MAX_BODY", 1000)
    with (
        LogClient(world.log) as own,
        pytest.raises(QuotaError, match="request is too large"),
    ):
        own.append([b"x" * 900, b"x" * 900])


def test_the_witness_service_speaks_the_specification(world):
    world.client.wait(1)
    with Peer(world.witnesses[0]) as peer:
        assert peer.request("GET", "/key").body.decode() == f"{WITNESSES[0].verify_key}\n"
        assert peer.request("POST", "/add-checkpoint", b"nonsense").status == 400
        assert peer.request("POST", "/add-checkpoint", b"x" * 200_000).status == 400
        assert peer.request("GET", f"/checkpoint?origin={LOG.name}").status == 200
        assert peer.request("GET", "/checkpoint?origin=other").status == 404
        for origin, status in ((LOG.name, 200), ("other", 404)):
            monitored = peer.request("GET", f"/{hashlib.sha256(origin.encode()).hexdigest()}/checkpoint")
            assert monitored.status == status
        assert peer.request("GET", f"/{LOG.name}/checkpoint").status == 404
        assert peer.request("GET", "/add-checkpoint").status == 405


def test_an_address_to_serve_on_is_checked():
    for address in ("", "tcp:1", "http://host", "ftp://127.0.0.1:1"):
        with pytest.raises(InputError, match="invalid listen address"):
            serve(Starlette(), address)


def test_a_plain_http_client_needs_nothing_of_ours(world):
    import socket

    link = http.client.HTTPConnection("localhost")
    link.sock = socket.socket(socket.AF_UNIX)
    link.sock.connect(world.log.removeprefix("unix:"))
    link.request("GET", "/checkpoint")
    answer = link.getresponse()
    assert answer.status == 200
    assert answer.read().startswith(b"log.example\n")
    link.close()
