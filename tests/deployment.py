"""Build a test deployment: an owner, a sealed model, approvers with their shares, and a hub.

    memory_deployment(folder)                   the log is a list and the clock stands still
    served_deployment(world, model, folder)     the log, witnesses and release services answer on sockets
    run(deployment, grant, folder, act)         starts a hub under a grant of a served deployment

Keys and logs come from `tests.estate`. Tests of the operations and commands that make a deployment cannot use
this shortcut: `tests.custody.parties` calls the operations, and `tests.custody.homes` types the commands.
"""

import asyncio
import contextlib
import os
import secrets
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

import httpx
from tests.custody.world import KEYS, NOW, POLICY, World
from tests.estate import HPKE, grant_request, key, running
from tests.waiting import EVER

from mythos.custody import owner, read_manifest, request_digest
from mythos.custody.approver import Approver
from mythos.custody.engine_release import EngineRelease
from mythos.custody.follower import Follower
from mythos.custody.grant import Quorum, approvals_of, check_approvals
from mythos.custody.messages import ReleaseRequest, sign_message
from mythos.custody.seal import seal
from mythos.custody.sealed import SealManifest
from mythos.engines import LoadOptions
from mythos.evidence.client import LogClient
from mythos.evidence.predicates import Approval, Determination, GrantRequest, Leg, Platform, Predicate
from mythos.evidence.predicates import Release as ReleaseStatement
from mythos.evidence.statement import Envelope, Subject
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.backends.sealed import Release, Site
from mythos.hub.server import Settings, listen, serve
from mythos.hub.storage.store import open_store
from mythos.services.release import release_app
from mythos.units import Digest, Instant
from mythos.weights import identify

NAMES = ("approver-a", "approver-b")
SECRET = b"CANARY-WEIGHTS" * 500
ROUTE = (Leg("US", "JP", "access"),)
LEASE = 6000
HASTY = (sys.executable, "-I", str(Path(__file__).parent / "engines" / "hasty_engine.py"))


def seal_model(owner_folder, model, sealed, now, **options):
    """Seal a model, keep its keys in the owner's folder, and return the manifest."""
    keep = partial(owner.store_seal_keys, owner_folder)
    return seal(model, sealed, identity=identify(model), release=1, now=now, keep=keep, **options).manifest


def issue_grant(owner_folder, request, record, now, append, signer="owner"):
    """Log the grant of an approved request. Return its leaf hash and each approver's share deposit."""
    quorum = check_approvals(request, approvals_of(request, record, now), record, now)
    assert isinstance(quorum, Quorum)
    issue = owner.prepare(owner_folder, request, quorum, record.keys or {}, epoch=1)
    leaf = append(owner.grant_act(request, quorum, issue, now))
    return leaf, owner.deposits(issue, leaf, key(signer))


@dataclass
class MemoryDeployment:
    """A sealed model, its owner, two approvers, all over one log in memory."""

    world: World
    folder: Path
    manifest: SealManifest
    approvers: dict[str, Approver]
    deposits: dict[str, bytes]
    grant: Digest
    request: GrantRequest
    now: Instant = field(default=NOW)

    def ask(self, engine: EngineRelease, **changes: Any) -> bytes:
        message = ReleaseRequest(
            grant=self.grant, hub="host", engine_key=engine.public, nonce=os.urandom(16).hex(),
            evidence=None, requested_at=self.now,
        )  # fmt: skip
        return sign_message(replace(message, **changes), self.grant, KEYS["host"])

    def deposit(self) -> None:
        for name, approver in self.approvers.items():
            approver.deposit(self.deposits[KEYS[name].id])

    def released(self) -> list[str]:
        return [e.signers[0].partition("+")[0] for e, _ in self.world.record().all(ReleaseStatement)]


def memory_deployment(
    tmp_path: Path, names: tuple[str, ...] = NAMES, platform: Platform | None = None, **changes: object
) -> MemoryDeployment:
    """With a platform the grant is for hardware that proves to be it."""
    world, folder = World(), tmp_path / "owner"
    if platform is not None:
        world.allow(vault=platform)
        changes = {"version": 3, "release": 1, "hardware": ("vault",), **changes}
    model = tmp_path / "weights.bin"
    model.write_bytes(SECRET)
    folder.mkdir(mode=0o700)
    manifest = seal_model(folder, model, tmp_path / "sealed", NOW, segment=1024)
    request = world.request(manifest=manifest.digest, **changes)
    for name in names:
        world.approve(request, name)
    grant, deposits = issue_grant(folder, request, world.record(), NOW, world.act)
    approvers: dict[str, Approver] = {}
    built = MemoryDeployment(world, folder, manifest, approvers, deposits, grant, request)
    for name in names:
        (tmp_path / name).mkdir(mode=0o700)
        approvers[name] = approver(tmp_path / name, name, built)
    return built


def approver(folder: Path, name: str, built: MemoryDeployment) -> Approver:
    follower = Follower(built.world, POLICY)  # type: ignore[arg-type]
    log: Any = built.world
    return Approver(folder, KEYS[name], HPKE[name], log, follower, clock=lambda: built.now)


@dataclass
class ServedDeployment:
    """A sealed model that two organisations can grant, and everything to do it with."""

    world: Any
    folder: Path
    sealed: Path
    weights: Digest
    approvers: dict[str, str]
    log: LogClient
    view: Follower
    seal: Digest
    law: Digest
    name: str = "smollm2"
    owner: str = "owner"

    def sealing(self, model: Path, sealed: Path, name: str = "smollm2") -> "ServedDeployment":
        """The same parties, with this model sealed and its route determined."""
        manifest = seal_model(self.folder, model, sealed, Instant.now())
        law = Determination(
            on="2026-11-23", legs=ROUTE, facts=Digest.of(b"f"), document=Digest.of(b"d"), instruments=(),
            barred=False, needs=(), review=(), pack_digest=Digest.of(b"p"), decided_at=Instant.now(),
        )  # fmt: skip
        new = replace(self, sealed=sealed, weights=manifest.weights.root, name=name)
        return replace(
            new, seal=new.append(manifest.predicate(), self.owner), law=new.append(law, self.owner)
        )

    def append(self, act: Predicate, signer: str) -> Digest:
        statement = act.statement(Subject(self.name, self.weights))
        [place] = self.log.append([Envelope.sign(statement, key(signer)).to_bytes()])
        self.log.wait(place.index + 1)
        return Digest(place.leaf_hash)

    def say(self, act: Predicate, signer: str) -> None:
        """Append without waiting for any witness."""
        statement = act.statement(Subject(self.name, self.weights))
        self.log.append([Envelope.sign(statement, key(signer)).to_bytes()])

    def grant(self, *, lease: int = LEASE, opens: int = 100, **terms: Any) -> Digest:
        """Approved by both, granted, and the shares deposited."""
        now = Instant.now()
        request = grant_request(
            model=self.name, weights=self.weights, manifest=read_manifest(self.sealed).digest, seal=self.seal,
            legs=ROUTE, determination=self.law, not_before=now, not_after=now.plus(EVER), lease_seconds=lease,
            max_opens=opens, nonce=secrets.token_hex(16), **terms,
        )  # fmt: skip
        keys = self.view.update().keys
        for name in self.approvers:
            self.append(
                Approval(
                    request=request_digest(request), role="approver", organisation=keys[key(name).id].organisation,
                    not_before=now, not_after=now.plus(EVER), max_lease_seconds=LEASE, override=None,
                    approved_at=now,
                ),
                name,
            )  # fmt: skip
        record = self.view.update()
        leaf, deposits = issue_grant(
            self.folder,
            request,
            record,
            max(Instant.now(), record.time),
            lambda act: self.append(act, self.owner),
            self.owner,
        )
        for approver, message in deposits.items():
            address = self.approvers[approver.partition("+")[0]]
            with httpx.Client(transport=httpx.HTTPTransport(uds=address.removeprefix("unix:"))) as client:
                assert client.post("http://a/v1/share", content=message).status_code == 200
        return leaf

    def options(self, grant: Digest) -> list[str]:
        """The options with which `mythos serve` opens this model."""
        places = [f"--grant={grant}", f"--sealed={self.sealed}", f"--log={self.world.log}"]
        releases = [f"--release={name}={address}" for name, address in self.approvers.items()]
        return [*places, *releases, "--threads=1", "--slots=1", "--context=256"]

    def acts(self, grant: Digest) -> list[str]:
        """The acts of the host and the approvers under a grant, in order."""
        found: list[str] = []
        for entry in self.log.entries(0, self.log.status()["acknowledged"]):
            statement = Envelope.parse(entry).statement()
            if str(grant) in {statement.predicate.get("grant"), *statement.predicate.get("acts", ())}:
                found.append(str(statement.act))
        return found

    def reasons(self, grant: Digest, acts: tuple[str, ...] = ("wiped", "refused")) -> list[str]:
        """What the statements of these kinds under a grant say."""
        statements = [
            Envelope.parse(e).statement() for e in self.log.entries(0, self.log.status()["acknowledged"])
        ]
        return [
            s.predicate["reason"] for s in statements if s.act in acts and s.predicate["grant"] == str(grant)
        ]


@contextlib.contextmanager
def served_deployment(
    world: Any, model: Path, folder: Path, names=NAMES, owner="owner", model_name="smollm2"
) -> Iterator[ServedDeployment]:
    for name in ("owner", *names):
        (folder / name).mkdir(mode=0o700)
    log = LogClient(world.log)
    approvers, apps, clients = {}, {}, [log]
    for name in names:
        client = LogClient(world.log)
        clients.append(client)
        approver = Approver(folder / name, key(name), HPKE[name], client, Follower(client, world.policy))
        path = str(folder / f"{name[-1]}.sock")
        approvers[name], apps[path] = f"unix:{path}", release_app(approver)
    nothing, view = Digest(bytes(32)), Follower(log, world.policy)
    empty = ServedDeployment(world, folder / "owner", folder, nothing, approvers, log, view, nothing, nothing)
    with running(apps):
        yield replace(empty, owner=owner).sealing(model, folder / "sealed", model_name)
    for client in clients:
        client.close()


@dataclass
class RunningHub:
    """A hub over sealed weights."""

    parts: Any
    client: httpx.AsyncClient
    release: Release
    stop: asyncio.Event

    async def ask(self) -> httpx.Response:
        messages = [{"role": "user", "content": "What is the capital of Japan?"}]
        body = {"messages": messages, "temperature": 0, "max_tokens": 8}
        return await self.client.post("/v1/chat/completions", json=body)


def run(
    estate: ServedDeployment, grant: Digest, folder: Path, act: Callable[[RunningHub], Any],
    *, engine: tuple[str, ...] = HASTY, release: type[Release] = Release, instance: str = "", slots: int = 1,
) -> None:  # fmt: skip
    """Start a hub under a grant, do something with it, stop it."""

    async def scenario() -> None:
        (folder / "keys").mkdir(exist_ok=True)
        made: list[Release] = []

        def make(receipts: Any) -> Release:
            load = LoadOptions(context=1024, slots=1, batch=128)
            site = Site(
                grant, estate.sealed, estate.approvers, folder, load, engine=engine, instance=instance
            )
            made.append(release(site, estate.world.host, estate.view, receipts))
            return made[0]

        settings = Settings(folder, estate.world.log, estate.world.host, slots=slots)
        sock, stop = listen("127.0.0.1", 0), asyncio.Event()
        url = f"http://127.0.0.1:{sock.getsockname()[1]}"
        parts = asyncio.get_running_loop().create_future()
        serving = asyncio.create_task(serve(settings, sock, make, parts.set_result, stop))
        await asyncio.wait({serving, parts}, return_when=asyncio.FIRST_COMPLETED)
        if serving.done():
            serving.result()
        with open_store(folder, exclusive=False) as store:
            key = store.add_key("acme", "use", Instant.now())
        headers = {"Authorization": f"Bearer {key}"}
        try:
            async with httpx.AsyncClient(base_url=url, headers=headers, timeout=EVER) as client:
                await act(RunningHub(parts.result(), client, made[0], stop))
        finally:
            stop.set()
            await serving

    asyncio.run(scenario())


class EarlyRenewal(Release):
    """Tells the hub that the lease ends now, so that it is renewed at once."""

    async def open(self) -> Serving:
        serving = await super().open()
        self.until = serving.until
        return replace(serving, until=Instant.now())
