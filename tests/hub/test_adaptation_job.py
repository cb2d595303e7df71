"""What the front of an adaptation job stores, checks and logs. Engine, approvers and log are stand-ins."""

import asyncio
import errno
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.deployment import seal_model
from tests.estate import KEYS, WHEN, ZERO
from tests.waiting import without_waiting

from mythos.custody.inside import EPOCH, WrappedKeys
from mythos.custody.keys import Keyring
from mythos.engines import Ended
from mythos.errors import GrantError, InputError, MythosError, NetworkError, SealError
from mythos.evidence.note import encode64
from mythos.evidence.predicates import Evaluation
from mythos.evidence.statement import Envelope, Subject
from mythos.hub import adaptation
from mythos.units import Digest, Instant

GOLDEN = Path(__file__).parents[1] / "golden"
DONE = {"kind": "done"}


class Job:
    """An engine that sends `frames`, of which a number is a pause; also its release and the hub's outbox."""

    def __init__(self, folder):
        self.place = adaptation.Place(folder / "jobs", "log", folder / "out")
        self.renewals = []
        self.progress = []
        self.posted = []
        self.revoked_after = 10**6

    def do(self, *frames, **options):
        self.frames = frames
        follower = SimpleNamespace(monitor=None)
        work = adaptation.work(self.place, None, KEYS["host"], follower, self.progress.append, **options)
        return without_waiting(work)

    async def open(self):
        self.ended = asyncio.get_running_loop().create_future()
        return SimpleNamespace(
            engine=SimpleNamespace(ended=self.ended, close=self.end), process=self, until=WHEN.plus(100)
        )

    async def end(self):
        if not self.ended.done():
            self.ended.set_result(Ended("closed", ""))
        return self.ended.result()

    async def ask_for(self, *_):
        for frame in self.frames:
            if isinstance(frame, Exception):
                raise frame
            if isinstance(frame, int):
                await asyncio.wait([self.ended], timeout=frame)
            else:
                yield (
                    {"kind": "failed", "message": "", "code": "engine_ended"} if self.ended.done() else frame
                )

    async def renew(self, serving):
        if error := self.renewals.pop(0):
            raise error
        return SimpleNamespace(until=serving.until.plus(100))

    async def revoked(self):
        return await asyncio.sleep(self.revoked_after, Ended("revoked", "by an approver"))

    async def wiped(self, serving, ended):
        self.wipe = (serving.until.since(WHEN), ended.detail)

    async def post(self, statements):
        self.posted += statements

    async def publish(self):
        return 0

    async def run(self):
        pass

    def close(self):
        pass


@pytest.fixture
def job(tmp_path, monkeypatch):
    job = Job(tmp_path)
    monkeypatch.setattr(Instant, "now", lambda: WHEN)
    monkeypatch.setattr(adaptation, "Release", lambda *_: job)
    monkeypatch.setattr(adaptation, "Receipts", lambda *_: job)
    return job


@pytest.fixture(scope="module")
def adapter(tmp_path_factory):
    folder = tmp_path_factory.mktemp("adapter")
    (folder / "owner").mkdir(mode=0o700)
    (folder / "adapter.bin").write_bytes(b"weights")
    manifest = seal_model(folder / "owner", folder / "adapter.bin", folder / "sealed", WHEN, segment=1024)

    frames = []
    for path in (folder / "sealed").iterdir():
        frames += [file(path.name, part) for part in (path.read_bytes()[:5], path.read_bytes()[5:])]
    return SimpleNamespace(manifest=manifest, frames=frames)


def file(name, data=b""):
    return {"file": name, "data": encode64(data)}


def keys(manifest):
    keyring = Keyring.wrap(
        {"0" * 32: bytearray(32)}, bytearray(32), manifest=manifest, hub="host", epoch=EPOCH
    )
    shares = (("0a1b2c3d", "regulator", b"share"),)
    return file("keys.json", WrappedKeys(manifest, keyring.to_bytes(), shares).to_bytes())


def test_a_finished_job_is_moved_into_place_and_logged_under_its_last_lease(job, adapter):
    job.renewals = [NetworkError("no answer"), GrantError("not now"), None]

    done = job.do({"step": 1}, 160, *adapter.frames, keys(adapter.manifest.digest), DONE)

    assert done.manifest == adapter.manifest
    assert {path.name for path in job.place.out.iterdir()} == {"sealed", "keys.json"}
    assert [(statement.act, statement.subjects[0].digest) for statement in job.posted] == [
        (act, adapter.manifest.weights.root) for act in ("model-identity", "seal")
    ]
    assert (job.progress, job.wipe) == ([{"step": 1}], (200, "the work is over"))

    with pytest.raises(InputError, match="not empty"):
        job.do(DONE)


@pytest.mark.parametrize(
    ("fault", "message"),
    [("file", "not whole"), ("keys", "something else"), ("subject", "something else"), ("acts", "more said")],
)
def test_nothing_is_kept_or_signed_that_does_not_match_the_seal(job, adapter, fault, message):
    subject = Subject("adapter", ZERO if fault == "subject" else adapter.manifest.weights.root)
    statement = Evaluation("suite", (), WHEN).statement(subject)
    frames = [*adapter.frames, keys(ZERO if fault == "keys" else adapter.manifest.digest)]
    if fault == "file":
        frames += [file(frame["file"], b"x") for frame in adapter.frames if ".json" not in frame["file"]]

    with pytest.raises(SealError, match=message):
        job.do(*frames, DONE | {"statements": [encode64(statement.to_bytes())]})
    assert (job.posted, job.place.out.exists()) == ([], False)


def test_the_engines_statements_are_signed_only_if_the_compute_is_the_ledgers(job, adapter):
    lines = (GOLDEN / "compute" / "ledger-1.jsonl").read_text().splitlines()
    head = Digest.parse("sha256:" + (GOLDEN / "compute" / "ledger-1.sha256").read_text().strip())
    acts = ["training-run", "training-compute", "evaluation", "derivation"]

    statements = []
    for act in acts:
        golden = Envelope.parse((GOLDEN / "evidence" / f"{act}.v1.dsse").read_bytes()).statement()
        record = {"recordDigest": str(head)} if act == "training-compute" else {}
        subjects = (Subject("adapter", adapter.manifest.weights.root),)
        statement = replace(golden, subjects=subjects, predicate=golden.predicate | record)
        statements.append(encode64(statement.to_bytes()))
    output = [*adapter.frames, keys(adapter.manifest.digest), DONE | {"statements": statements}]

    with pytest.raises(SealError, match="ledger"):
        job.do(*({"ledger": line} for line in lines[:-1]), *output)

    (job.place.out / "compute.ledger").unlink()
    job.do(*({"ledger": line} for line in lines), *output)
    assert [statement.act for statement in job.posted] == [*acts, "model-identity", "seal"]


@pytest.mark.parametrize("name", ["sub/file", ".hidden"])
def test_the_engine_may_name_only_plain_files(job, name):
    with pytest.raises(SealError, match="leaves its folder"):
        job.do(file(name), DONE)


@pytest.mark.parametrize(
    ("end", "kind", "code"),
    [
        ({"kind": "failed", "message": "", "code": "grant_ended"}, "LeaseError", "grant_ended"),
        ({"kind": "failed", "message": "", "code": "engine_ended"}, "EngineError", "engine_ended"),
        (OSError(errno.EDQUOT, "quota"), "HubError", "disk_full"),
    ],
)
def test_a_job_that_ends_early_leaves_only_its_ledger(job, end, kind, code):
    with pytest.raises(MythosError) as error:
        job.do({"ledger": "one"}, file("part"), keys(ZERO), 60, {"ledger": "two"}, end, renew=False)

    assert (type(error.value).__name__, error.value.code) == (kind, code)
    assert {path.name: path.read_text() for path in job.place.out.iterdir()} == {
        "compute.ledger": "one\ntwo\n"
    }


@pytest.mark.parametrize("revoked_after", [10, 1000])
def test_a_revocation_in_the_log_or_from_an_approver_ends_the_work(job, revoked_after):
    job.revoked_after = revoked_after
    job.renewals = [GrantError("revoked", code="revoked")]

    with pytest.raises(GrantError) as error:
        job.do(60, DONE)
    assert (error.value.code, job.wipe) == ("revoked", (100, "the grant was revoked"))


def test_a_lease_is_renewed_at_half_its_time_also_after_a_failure_of_the_disk(job):
    job.renewals = [OSError("no disk"), None, None]

    with pytest.raises(OSError, match="unreadable"):
        job.do(199, OSError(errno.EIO, "unreadable"))

    assert job.wipe == (200, "the work is over")


def test_a_job_fails_if_the_log_does_not_take_its_statements(job, adapter):
    async def publish():
        raise NetworkError("no answer")

    job.publish = publish

    with pytest.raises(NetworkError):
        job.do(*adapter.frames, keys(adapter.manifest.digest), DONE)


def test_an_engine_that_falls_silent_has_not_finished(job):
    with pytest.raises(MythosError, match="nothing more"):
        job.do(file("part"))

    assert not job.place.out.exists()
