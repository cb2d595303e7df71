"""The witness service called without a socket."""

import hashlib

import pytest
from starlette.testclient import TestClient

from mythos._base.files import write_private
from mythos.evidence.clock import SteadyClock
from mythos.evidence.note import COSIGNATURE, Checkpoint, Note, SigningKey
from mythos.evidence.witness import AddCheckpoint, Witness
from mythos.home.layout import Home
from mythos.operations import witness_service
from mythos.services.witness import witness_app

LOG, KEY = SigningKey("log.example", b"\1" * 32), SigningKey("w", b"\2" * 32, COSIGNATURE)


@pytest.fixture
def clock():
    return [1_700_000_000.9]


@pytest.fixture
def service(tmp_path, clock):
    witness = Witness(tmp_path / "w.db", KEY, {LOG.name: [LOG.verify_key]})
    with TestClient(witness_app(witness, lambda: clock[0])) as client:
        yield client
    witness.close()


def _body(size, root=b"\1" * 32):
    return AddCheckpoint(0, (), Checkpoint(LOG.name, size, root).sign(LOG)).to_bytes()


def test_a_cosignature_carries_the_clocks_second(service):
    reply = service.post("/add-checkpoint", content=_body(3))
    assert (reply.status_code, reply.headers["content-type"]) == (200, "text/plain")
    note = Note.parse(_body(3).partition(b"\n\n")[2] + reply.content)
    assert [s.time for s in note.verified([KEY.verify_key])] == [1_700_000_000]
    assert service.get("/checkpoint", params={"origin": LOG.name}).text == str(note)


def test_a_conflict_tells_its_size_with_the_specifications_type(service):
    service.post("/add-checkpoint", content=_body(3))
    reply = service.post("/add-checkpoint", content=_body(4))
    assert (reply.status_code, reply.text, reply.headers["content-type"]) == (409, "3\n", "text/x.tlog.size")


def test_a_clock_that_jumped_back_cosigns_nothing(service, clock):
    service.post("/add-checkpoint", content=_body(3))
    clock[0] -= 3600
    again = AddCheckpoint(3, (), Checkpoint(LOG.name, 3, b"\1" * 32).sign(LOG)).to_bytes()
    assert service.post("/add-checkpoint", content=again).status_code == 503


def test_a_clock_that_leapt_ahead_cosigns_nothing(tmp_path):
    now = [1_800_000_000.0, 50.0]
    steady = SteadyClock(0, wall=lambda: now[0], boot=lambda: now[1])
    witness = Witness(tmp_path / "w.db", KEY, {LOG.name: [LOG.verify_key]})
    with TestClient(witness_app(witness, steady)) as client:
        assert client.post("/add-checkpoint", content=_body(3)).status_code == 200
        now[0] += 2 * 86_400
        again = AddCheckpoint(3, (), Checkpoint(LOG.name, 3, b"\1" * 32).sign(LOG)).to_bytes()
        reply = client.post("/add-checkpoint", content=again)
    assert reply.status_code == 503
    assert "leapt ahead by 2 days 0 hours" in reply.text
    assert witness.latest == 1_800_000_000
    witness.close()


def test_a_log_that_is_added_while_the_witness_runs_is_found_by_its_hash(tmp_path):
    logs = {}
    witness = Witness(tmp_path / "w.db", KEY, logs)
    route = f"/{hashlib.sha256(LOG.name.encode()).hexdigest()}/checkpoint"

    with TestClient(witness_app(witness, lambda: 1_700_000_000)) as client:
        assert client.get(route).status_code == 404
        logs[LOG.name] = [LOG.verify_key]
        client.post("/add-checkpoint", content=_body(3))
        assert client.get(route).text.startswith(f"{LOG.name}\n3\n")
    witness.close()


def test_a_policy_that_cannot_be_read_is_a_passing_fault_of_the_witness(tmp_path):
    home = Home(tmp_path / "home")
    write_private(home.key("witness"), KEY.to_text().encode())
    home.policy.write_text(f"log {LOG.verify_key}\nquorum none\n")

    with TestClient(witness_service.witness(home, "witness")) as client:
        home.policy.unlink()
        assert client.get(f"/{'0' * 64}/checkpoint").status_code == 503


def test_what_is_not_there_is_404(service):
    assert service.get("/checkpoint", params={"origin": "other"}).status_code == 404
    assert service.get("/").status_code == 404
