"""The deployment for a directive drill: a log, a witness, a directive service and any number of hubs.

The three services run as separate processes, started with an operator's commands; the hubs are
`mythos.drills.hubs`. Everything lives in a temporary folder. The people are fictional, a quarter of each
kind:

    citizen    of the United States: no order of this drill concerns them
    foreign    citizen of another country, without an employer: refused until the order is lifted
    staff      foreign, of an entity that the second directive exempts
    stranger   nothing is known: refused for as long as a fact about them is needed
"""

from __future__ import annotations

import base64
import contextlib
import json
import subprocess
import sys
import time
from collections.abc import Generator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_json
from mythos._base.files import private_folder, write_private
from mythos._base.http import Peer
from mythos.errors import ProcessError
from mythos.evidence.client import LogClient
from mythos.evidence.estate import Holder, first_root, policy_text
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Directive, Grant, GrantRequest, HubIdentity, ModelIdentity
from mythos.evidence.roles import ROLES
from mythos.evidence.statement import Envelope, Subject
from mythos.home.layout import Home
from mythos.home.supervisor import Supervisor
from mythos.operations.deployment import start_services, temporary_deployment
from mythos.units import Digest, Instant

KINDS: Final = ("citizen", "foreign", "staff", "stranger")
MODEL: Final = "drill-model"
LEASE: Final = 5.0
"""Seconds that a hub may serve without contact with the owner."""
_WEIGHTS: Final = Digest.of(b"the weights of a drill")
_DAY: Final = 86_400.0
_MAX_HUB_KEYS: Final = 250  # a trust root must fit in one log entry, so further hubs share keys
_HEAD: Final = """id: {id}
authority: drill
kind: order
effective: {effective}
models: [{model}]
acts: [access]
cite: "a rehearsal; no order was given"
"""
_BODIES: Final = {
    "order": "who: {foreign_person_of: US}\neffect: refuse\n",
    "relief": "who: {entity_in: annex}\neffect: allow\nlists: {annex: [acme]}\n",
    "lifting": "who: {any: true}\neffect: allow\n",
}


@dataclass(slots=True)
class DirectiveDeployment:
    """The running deployment of a directive drill.

    Attributes:
        hubs: each hub's port and its users' API keys.
        kinds: each person's kind, one of `KINDS`.
    """

    home: Home
    owner: SigningKey
    log: LogClient
    service: Peer
    hubs: dict[str, dict[str, Any]]
    kinds: dict[str, str]

    def issue(self, name: str) -> tuple[str, float]:
        """Log a directive and notify the service. Return its ID and the time the log acknowledged it."""
        identity = f"drill-{name}"
        now = Instant.now()
        document = _HEAD.format(id=identity, effective=now, model=MODEL).encode() + _BODIES[name].encode()
        act = Directive(identity, "drill", base64.b64encode(document).decode(), now)
        entry = Envelope.sign(act.statement(Subject(identity, Digest.of(document))), self.owner).to_bytes()
        self.log.append([entry])
        logged = time.time()
        self.service.request("POST", "/v1/read")
        return identity, logged

    def coverage(self, identity: str, *, seconds: float) -> dict[str, Any]:
        """Poll a directive's status until it is complete or the timeout expires."""
        deadline = time.monotonic() + seconds
        while True:
            reply = self.service.request("GET", f"/v1/status/{identity}")
            document: dict[str, Any] = strict_json.loads(reply.body)
            if document.get("complete") or time.monotonic() > deadline:
                return document
            time.sleep(0.05)


@contextlib.contextmanager
def services(
    hubs: list[str], *, lease: float = LEASE
) -> Generator[tuple[DirectiveDeployment, dict[str, SigningKey]]]:
    """Start the log, witness and directive service, and yield them with keys for the caller's hubs.

    Raises:
        ProcessError: something did not start.
    """
    with (
        temporary_deployment() as (home, supervisor),
        LogClient(home.address("log")) as log,
        Peer(home.address("directives")) as service,
    ):
        keys = _create_trust(home, hubs)
        _start(home, supervisor, log, keys, hubs, lease)
        yield DirectiveDeployment(home, keys["owner"], log, service, {}, {}), {hub: keys[hub] for hub in hubs}


@contextlib.contextmanager
def with_hubs(
    hubs: int, streams: int, *, rate: float, real: Path | None, lease: float = LEASE
) -> Generator[DirectiveDeployment]:
    """Start services and hubs, and yield once every hub has its first lease.

    Raises:
        ProcessError: something did not start.
    """
    names = [f"hub-{number:02}" for number in range(hubs)]
    people = {f"p-{number:03}": KINDS[number // hubs % len(KINDS)] for number in range(streams)}
    with services(names, lease=lease) as (deployment, _):
        folder = deployment.home.path.parent
        config = _config(deployment.home, names, people, rate, real)
        argv = [sys.executable, "-m", "mythos.drills.hubs", "hubs", str(config)]
        with (folder / "run" / "hubs.log").open("wb") as output:
            process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            deployment.hubs = _ready(folder, names, process)
            deployment.kinds = people
            yield deployment
        finally:
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(20)
            process.kill()
            process.wait()


def _create_trust(home: Home, hubs: list[str]) -> dict[str, SigningKey]:
    """Create the keys, the trust root and the policy."""
    names = {name for holders, _ in ROLES.values() for name in holders}
    keys = {name: SigningKey.generate(name) for name in [*sorted(names), "log", *hubs[:_MAX_HUB_KEYS]]}
    holders = {name: Holder(key.verify_key, name) for name, key in keys.items() if name != "log"}
    keys |= {hub: keys[hubs[number % _MAX_HUB_KEYS]] for number, hub in enumerate(hubs)}
    witness = SigningKey.generate("witness", cosigner=True)
    for party, name in (("owner", "owner"), ("owner", "log"), *(("host", hub) for hub in hubs)):
        write_private(home.key(party, name), keys[name].to_text().encode())
    write_private(home.key("witness"), witness.to_text().encode())
    root = first_root(holders, keys["log"].verify_key, [witness.verify_key], verifier=None, now=Instant.now())
    role = root.roles["hub"]
    key_ids = (*role.keys, *(keys[hub].id for hub in hubs[:_MAX_HUB_KEYS]))
    root = replace(root, roles=root.roles | {"hub": replace(role, keys=key_ids)})
    write_private(home.policy, policy_text(root).encode())
    signers = [keys[name] for name in ROLES["root"][0]]
    write_private(home.party("owner") / "root.dsse", Envelope.sign(root.statement(), *signers).to_bytes())
    return keys


def _start(
    home: Home,
    supervisor: Supervisor,
    log: LogClient,
    keys: dict[str, SigningKey],
    hubs: list[str],
    lease: float,
) -> None:
    """Start the services, and log the trust root, the model's identity and the grants."""
    supervisor.start("directives", ["directive", "serve", "--lease", str(lease), "--home", str(home.path)])
    start_services(home, supervisor, "witness", "log", witnesses=["witness"])
    log.append([(home.party("owner") / "root.dsse").read_bytes()])
    now = Instant.now()
    identity = ModelIdentity(MODEL, "1", {}, "gguf", None, None, None, None, now)
    acts = [identity.statement(Subject(MODEL, _WEIGHTS))]
    acts += [_grant(hub, keys[hub], now).statement(Subject(MODEL, _WEIGHTS)) for hub in hubs]
    log.append([Envelope.sign(act, keys["owner"]).to_bytes() for act in acts])
    supervisor.await_ready("directives", home.address("directives"))


def _grant(hub: str, key: SigningKey, now: Instant) -> Grant:
    """Build a placeholder grant that registers a hub. This drill seals and releases nothing."""
    zero_digest = Digest(bytes(32))
    request = GrantRequest(
        version=1,
        model=MODEL,
        weights=_WEIGHTS,
        manifest=zero_digest,
        seal=zero_digest,
        hub=HubIdentity(hub, str(key.verify_key), hub),
        purpose="serve",
        legs=(),
        determination=zero_digest,
        not_before=now,
        not_after=now.plus(_DAY),
        lease_seconds=3600,
        max_opens=1,
        egress_bytes_per_day=1 << 30,
        retention_days=1,
        organisations_required=2,
        override=None,
        nonce=hub,
    )
    return Grant(request, (), (), 1, now)


def _config(home: Home, hubs: list[str], people: dict[str, str], rate: float, real: Path | None) -> Path:
    folder = private_folder(home.party("host") / "drill")
    until = str(Instant.now().plus(_DAY))
    lines: list[dict[str, Any]] = []
    for name, kind in people.items():
        facts = {
            "citizenships": ["US"] if kind == "citizen" else ["JP"],
            "permanent_residencies": [],
            "protected_in": [],
            "located_in": "JP",
            "entity": "acme" if kind == "staff" else "none",
            "verified_until": until,
        }
        lines.append({"id": name, **({} if kind == "stranger" else facts)})
    entity = {"id": "acme", "name": "Acme", "headquartered_in": "JP", "parent": "none"}
    files = {"persons": lines, "entities": [entity]}
    for name, content in files.items():
        write_private(folder / f"{name}.jsonl", "".join(json.dumps(line) + "\n" for line in content).encode())
    slots = -(-len(people) // len(hubs)) + 4
    config = {
        "hubs": {hub: list(people)[number :: len(hubs)] for number, hub in enumerate(hubs)},
        "folder": str(home.path.parent / "hubs"),
        "keys": str(home.key("host").parent),
        "policy": str(home.policy),
        "persons": str(folder / "persons.jsonl"),
        "entities": str(folder / "entities.jsonl"),
        "log": home.address("log"),
        "directives": home.address("directives"),
        "model": MODEL,
        "weights": str(_WEIGHTS),
        "rate": rate,
        "real": str(real) if real else None,
        "slots": slots,
    }
    write_private(folder / "config.json", json.dumps(config).encode())
    return folder / "config.json"


def _ready(folder: Path, hubs: list[str], process: subprocess.Popen[bytes]) -> dict[str, dict[str, Any]]:
    deadline = time.monotonic() + 120
    waiting = {hub: folder / "hubs" / hub / "ready.json" for hub in hubs}
    while not all(path.exists() for path in waiting.values()):
        if process.poll() is not None or time.monotonic() > deadline:
            output = (folder / "run" / "hubs.log").read_text(errors="replace").splitlines()[-5:]
            raise ProcessError("the hubs of the drill did not start: " + "\n".join(output))
        time.sleep(0.05)
    return {hub: strict_json.loads(path.read_bytes()) for hub, path in waiting.items()}
