"""Manage a confidential pod, which has no shell access: fetch its public key, and send it API keys."""

from __future__ import annotations

import json
import secrets
from pathlib import Path
from typing import Any, Final

from msgspec import msgpack

from mythos._base.files import write_atomic
from mythos._base.http import Peer
from mythos.client.attested import AttestedConnection
from mythos.client.connection import Requirements
from mythos.client.receipts import json_object
from mythos.custody.hardware import Makers, platforms
from mythos.custody.hardware.evidence import judge
from mythos.errors import AttestationError, BadSignatureError, CustodyError, HubError
from mythos.evidence.approved_platforms import pod_of
from mythos.evidence.canonical_json import Json
from mythos.evidence.estate import Card, PublicKey
from mythos.evidence.note import VerifyKey
from mythos.home.party import Party, policy_of
from mythos.hub import open_store
from mythos.units import Instant

KEYS: Final = "/v1/keys"
KEYS_LIMIT: Final = 16 << 20  # bytes: over 100,000 keys
_SIGNATURE: Final = 64


def ask(peer: Peer, path: str, body: bytes = b"") -> Json:
    """Ask for a JSON object. Raises `CustodyError` with the code and the explanation of a refusal."""
    reply = peer.request("POST" if body else "GET", path, body)
    document = json_object(reply.body)
    if reply.status != 200:
        message = f"{peer.address}: {document.get('message', f'HTTP {reply.status}')}"
        details = {name: str(document.get(name, ""))[:500] for name in ("expected", "found", "advice")}
        raise CustodyError(message[:300], code=str(document.get("code", ""))[:40], **details)
    return document


def card_about(key: VerifyKey) -> Json:
    """Return the data that evidence for a hub's key is bound to."""
    return {"act": "card", "key": str(key)}


def card(party: Party, url: str, organisation: str, out: Path, makers: Makers | None = None) -> Card:
    """Write a pod's public key to a card, if fresh attestation shows that a pod of the trust root holds it.

    Raises:
        AttestationError: the evidence is missing or does not show that.
    """
    nonce = secrets.token_hex(32)
    root = party.follower(own=False).update().root
    with Peer(url, timeout=60) as peer:
        shown = ask(peer, f"/card?nonce={nonce}")
    if "evidence" not in shown:
        raise AttestationError(
            "the pod offers no key", found=json.dumps(shown)[:300], code="evidence_missing"
        )
    key = VerifyKey.parse(str(shown.get("key")))
    known = platforms.with_pods(root, key.name)
    countries = {pod.country for platform in known.values() for pod in platform.pods if pod.hub == key.name}
    evidence = str(shown["evidence"]).encode(errors="replace")
    about = card_about(key)
    proven = judge(
        evidence, about, known, Instant.now(), asked=nonce.__eq__, makers=makers, countries=countries
    )
    pod = pod_of(known[proven.platform], proven.quote.registers)
    if pod is None or pod.hub != key.name:
        raise AttestationError(
            "the attested pod does not belong to this hub", found=key.name, code="other_measurement"
        )
    made = Card(1, organisation, pod.country, (PublicKey(str(key), None),), ())
    write_atomic(out, (json.dumps(made.to_dict(), indent=1) + "\n").encode())
    return made


async def send_keys(party: Party, url: str, hub: str, makers: Makers | None = None) -> int:
    """Send the party's API keys, as hashes, to its attested pod. Return their number once it has saved them.

    Raises:
        HubError: the pod refuses them.
    """
    with open_store(party.home.party(party.name), exclusive=False) as store:
        table = msgpack.encode(rows := store.key_table())
    demands = Requirements(policy=policy_of(party.home))
    connection = AttestedConnection(
        url.rstrip("/").removesuffix("/v1"),
        demands,
        party.follower(),
        lambda _proven, _platform: None,
        makers,
    )
    try:
        signed = party.key.sign(_signed(hub, table)) + table
        status, body = await (await connection.peer()).request("POST", KEYS, signed, seconds=120)
    finally:
        await connection.close()
    if status != 200:
        raise HubError("the pod has not taken the keys", found=body.decode(errors="replace")[:300])
    return len(rows)


def signed_keys(body: bytes, hub: str, operator: VerifyKey) -> list[Any]:
    """Read what `send_keys` sent. Raises `BadSignatureError` unless the operator signed it for this hub."""
    if not operator.verify(body[:_SIGNATURE], _signed(hub, body[_SIGNATURE:])):
        raise BadSignatureError(f"the keys are not signed by {operator.id} for {hub}")
    return msgpack.decode(body[_SIGNATURE:])


def _signed(hub: str, table: bytes) -> bytes:
    return b"mythos api keys\0" + hub.encode() + b"\0" + table
