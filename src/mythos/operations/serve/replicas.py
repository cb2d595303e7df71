"""Connect the replicas of a hub (the setting `peers`), and synchronise their API keys."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Callable, Sequence
from typing import Final

from mythos._base.files import read_private
from mythos.errors import HomeError, InputError
from mythos.evidence.note import SigningKey
from mythos.home.keys import own_keys
from mythos.home.layout import Home
from mythos.home.replicas import original_of
from mythos.home.settings import FILE, HomeSettings, read_settings
from mythos.hub.front.addresses import hub_addresses
from mythos.hub.front.model_hub import ModelHub, closing_hubs
from mythos.hub.replicas.keys import SharedKeys
from mythos.hub.replicas.peers import ISSUER, ReplicaPeers
from mythos.hub.storage.store import Store

_ISSUER_SECRET: Final = "issuer.secret"  # noqa: S105 (a file's name)
_SECRET_LENGTH: Final = 32


def peers_of(
    settings: HomeSettings, key: SigningKey, issuer: Callable[[], SigningKey | None] = lambda: None
) -> ReplicaPeers | None:
    """Return the replicas of a hub; None if it is alone."""
    number = settings.replica_number
    addresses = settings.peers
    if not addresses:
        return None
    _refuse_names(addresses)
    if number >= len(addresses) or len(set(addresses)) < len(addresses):
        raise InputError(
            f"peers in {FILE} must name every replica once, this one too",
            expected=f"at least {number + 1} different addresses",
            found=", ".join(addresses)[:300],
        )
    return ReplicaPeers(number, addresses, key, issuer)


def _refuse_names(addresses: Sequence[str]) -> None:
    if any("=" in address for address in addresses):
        raise InputError(
            f"peers in {FILE} names models, as only a front does",
            advice="At a hub, write HOST:PORT alone. At a front, also set models.",
        )


def hubs_behind(home: Home, party: str, settings: HomeSettings) -> list[ModelHub]:
    """Return the hubs of a front, or raise if its settings or its secret are wrong."""
    _refuse_copy(home)
    addresses = hub_addresses(settings.models, settings.peers)

    key = issuer_key(home, party)
    if key is None:
        raise InputError(
            f"a front needs the file {home.key(party).with_name(_ISSUER_SECRET)}",
            advice=f"Write at least {_SECRET_LENGTH} random characters there, with the mode 0600, and put "
            "the same file beside each hub's key.",
        )

    home.use_tls()
    return [ModelHub(address, key) for address in addresses]


def _refuse_copy(home: Home) -> None:
    if original := original_of(home):
        raise InputError(f"this home is a copy, and its peers are those of {original}")


def issuer_key(home: Home, party: str) -> SigningKey | None:
    """Derive a key from the secret that the replicas share with a key issuer, if this home has one.

    Raises:
        HomeError: others can read the secret, or it is too short.
    """
    path = home.key(party).with_name(_ISSUER_SECRET)
    if not path.exists():
        return None
    if len(secret := read_private(path).strip()) < _SECRET_LENGTH:
        raise HomeError(f"{path} is too short", expected=f"at least {_SECRET_LENGTH} random characters")
    return SigningKey("issuer", hashlib.sha256(secret).digest())


def is_issuer(home: Home, party: str) -> bool:
    """Whether this home manages the API keys of replicas without having the hub's key."""
    if not home.key(party).with_name(_ISSUER_SECRET).exists():
        return False
    return not home.key(party).exists() or bool(read_settings(home).models)  # a front's key signs only usage


def share_keys(home: Home, party: str, store: Store) -> dict[int, str]:
    """Merge a hub's API keys with those of its other replicas. Return the cause for each that was missed."""

    async def exchange(peers: ReplicaPeers | None) -> dict[int, str]:
        if peers is None:
            return {}
        try:
            return await SharedKeys(store, peers).exchange()
        finally:
            await peers.close()

    settings = read_settings(home)
    if settings.models:
        return asyncio.run(_share_with_hubs(hubs_behind(home, party, settings), store, settings.peers))
    if not settings.peers:
        return {}

    _refuse_copy(home)
    _refuse_names(settings.peers)
    if is_issuer(home, party) and (key := issuer_key(home, party)):
        return asyncio.run(exchange(ReplicaPeers(ISSUER, settings.peers, key)))
    newest, *former = own_keys(home, party)
    missed = asyncio.run(exchange(peers_of(settings, newest)))
    if missed and former:  # until the trust root lists a new key, the replicas use the one before it
        again = asyncio.run(exchange(peers_of(settings, former[0])))
        return {number: cause for number, cause in missed.items() if number in again}
    return missed


async def _share_with_hubs(hubs: list[ModelHub], store: Store, peers: Sequence[str]) -> dict[int, str]:
    """Merge a front's keys with its hubs'. Those that were missed are numbered by their place in `peers`."""
    async with closing_hubs(hubs):
        outcomes = await asyncio.gather(*(SharedKeys(store, hub.replicas).exchange() for hub in hubs))

    channels = [item.rpartition("=")[2] for item in peers]
    return {
        channels.index(hub.address.channels[number]): cause
        for hub, missed in zip(hubs, outcomes, strict=True)
        for number, cause in missed.items()
    }
