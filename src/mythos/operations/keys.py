"""Create, rotate and list a party's keys, and exchange public keys as "cards" (small JSON files)."""

from __future__ import annotations

import glob
import hmac
import json
import logging
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from mythos._base import strict_json
from mythos._base.files import read_private, write_atomic, write_private
from mythos.access.countries import country as checked_country
from mythos.custody.keys import HPKE_SUITE, HpkePrivateKey
from mythos.errors import EvidenceError, InputError
from mythos.evidence import stores
from mythos.evidence.estate import Card, Holder, PublicKey
from mythos.evidence.note import SigningKey, VerifyKey
from mythos.evidence.predicates import HpkeKey
from mythos.evidence.recovery import RECOVERY, ROOT_KEY
from mythos.evidence.stores import keystore, tls_key
from mythos.evidence.stores.base import StoreAddress
from mythos.home.keys import own_keys
from mythos.home.layout import PARTIES, Home, check_party
from mythos.home.party import Party
from mythos.operations import hosts

_LOG: Final = logging.getLogger(__name__)

OWN_WITNESS: Final = "owner-witness"
"""The key name of the owner's witness, which runs inside the log service."""


@dataclass(frozen=True, slots=True)
class KeyInfo:
    """A key on disk: its public half, its HPKE key if it receives shares, and the ID that it replaces."""

    key: VerifyKey
    path: Path
    hpke: HpkeKey | None = None
    former: str | None = None


def new(
    party: Party,
    name: str | None = None,
    *,
    key_name: str | None = None,
    kind: str | None = None,
    hpke: bool = False,
    recovery: bool = False,
) -> KeyInfo:
    """Make a signing key, or return the one that exists.

    Args:
        party: whose key it is.
        name: its name on disk. Default: the party's.
        key_name: the name inside the key. Default: `name`.
        kind: `note` or `cosigner`. Default: a cosigner if the name ends with `witness`.
        hpke: also make a key for receiving shares.
        recovery: also make a spare key, with which the organisation can replace a lost one.
    """
    check_party(party.home, party.name)
    path = party.home.key(party.name, name)
    if recovery:
        spare = party.home.key(party.name, party.name + RECOVERY)
        if not spare.with_suffix(".pub").exists():  # its private half may be offline already
            new(party, spare.stem)
            if not _warn_of_shared_store(party):
                _LOG.info("move %s off this machine; bring it back only to replace a lost key", spare)
    if not path.exists():
        cosigner = kind == "cosigner" if kind else path.stem.endswith("witness")
        lost = path.with_suffix(".pub")  # the successor of a lost key keeps its name
        key_name = key_name or (lost.read_text(encoding="utf-8").partition("+")[0] if lost.exists() else None)
        _write(path, key_name or path.stem, cosigner=cosigner)
    key = stores.read_key(path).verify_key
    write_atomic(path.with_suffix(".pub"), f"{key}\n".encode())
    if not hpke:
        return KeyInfo(key, path)
    if not path.with_suffix(".hpke").exists():
        _write_hpke(path.with_suffix(".hpke"))
    return KeyInfo(key, path, _publish_hpke(path))


def rotate(party: Party, name: str | None = None) -> KeyInfo:
    """Replace a key with a new one, and keep the old one beside it."""
    former = own_keys(party.home, party.name, name)
    path = party.home.key(party.name, name)
    archived = path.with_name(f"{path.stem}.former-{len(former):03}.key")
    private = None
    if path.with_suffix(".hpke").exists():
        private = path.with_suffix(".hpke")
        write_private(archived.with_suffix(".hpke"), private.read_bytes())
    write_private(archived, path.read_bytes())
    if private:  # replaced, never removed: a release service may start at this moment
        _write_hpke(private)
    key = _write(path, former[0].name, cosigner=former[0].verify_key.cosigns)
    write_atomic(path.with_suffix(".pub"), f"{key}\n".encode())
    return KeyInfo(key, path, private and _publish_hpke(path), former[0].id)


def move_to_store(party: Party, store: str) -> list[Path]:
    """Move a party's keys, and its future ones, into a key store. Return those that cannot be moved."""
    check_party(party.home, party.name)
    if (source := StoreAddress.parse(store).attributes.get("pin-source")) and (
        Path(source).resolve().is_relative_to(party.home.path.resolve())
    ):
        raise InputError(f"{source} is inside the home, so every backup would contain this secret")
    stayed = keystore.move(party.home.party(party.name), store)
    tls_key.encrypt(party.home.tls, party.home.party(party.name))
    _warn_of_shared_store(party)
    return stayed


def _store_of(home: Home, party: str) -> str | None:
    """Name the store of a party's keys. Two folders that depend on the same secret get the same name."""
    address = keystore.address_for(home.path / party / "keys" / f"{party}.key")
    if address is None or address.kind == "pkcs11":
        return address and str(address)
    source = address.attributes.get("pin-source")
    return f"the passphrase in {source}" if source else f"the passphrase of {home.path / party}"


def _warn_of_shared_store(party: Party, offline: Home | None = None) -> bool:
    """Warn, and return true, if the party's spare key is in the same key store as its main key."""
    home = offline or party.home
    store = _store_of(party.home, party.name)
    spare = home.key(party.name, party.name + RECOVERY)
    if store is None or not spare.exists() or not keystore.is_stored(spare):
        return False
    if _store_of(home, party.name) != store:
        return False
    _LOG.warning(
        "warning: the spare key %s would be lost with %s, like the key that it is to replace, even if you "
        "move its file. %s",
        spare.stem,
        store,
        f"Give {home.path} a store of its own." if offline else "Keep it apart with --offline FOLDER.",
    )
    return True


def keys_by_store(parties: Sequence[Party], offline: Home | None = None) -> dict[str, set[str]]:
    """Group the IDs of these parties' keys by the passphrase or token that they depend on."""
    groups: dict[str, set[str]] = {}
    for party in parties:
        for home in filter(None, (party.home, offline)):
            for path, text in _public_keys(home.path / party.name / "keys").items():
                private = path.with_suffix(".key")
                if (
                    private.exists()
                    and keystore.is_stored(private)
                    and (store := _store_of(home, party.name))
                ):
                    groups.setdefault(store, set()).add(VerifyKey.parse(text).id)
    return groups


def _keep_offline(party: Party, offline: Home) -> None:
    """Create or move a party's root-signing and spare keys in the home `offline`. Public halves stay here."""
    here = party.home.path.resolve()
    there = offline.path.resolve()
    if there.is_relative_to(here):
        raise InputError(f"{offline.path} is inside the home", advice="Name a folder on a removable disk.")
    signs = party.name == "owner" or _approves(party)
    for name in (*[root_key_name(party)] * signs, party.name + RECOVERY):
        path = party.home.key(party.name, name)
        target = offline.key(party.name, name)
        if path.exists():
            if (seed := keystore.seed_in(path)) is None:
                _LOG.warning(
                    "%s cannot be exported from its token. Add another key, then `trust remove` this one",
                    name,
                )
                continue
            key = stores.read_key(path).verify_key
            if target.exists() and stores.read_key(target).verify_key != key:
                raise InputError(f"{target} and {path} are different keys", advice="Name another folder.")
            keystore.write_key(target, key.name, seed=seed)
            path.unlink()
        elif path.with_suffix(".pub").exists() and not target.exists():
            _LOG.info("the private key %s is already stored elsewhere, so it was not moved", name)
            continue
        write_atomic(path.with_suffix(".pub"), f"{new(Party(offline, party.name), name).key}\n".encode())


def root_key_name(party: Party) -> str:
    """Return the name of the party's dedicated key for signing trust roots. That key need not exist."""
    return "root" if party.name == "owner" else party.name + ROOT_KEY


def _approves(party: Party) -> bool:
    return party.name != "host" and not party.name.endswith("witness")


def _write_hpke(path: Path) -> None:
    keystore.write_secret(path, f"{HpkePrivateKey.generate().to_text()}\n".encode())


def _write(path: Path, name: str, *, cosigner: bool, seed: bytes | None = None) -> VerifyKey:
    if (
        path.name == "log.key"
        and path.with_suffix(".pub").exists()
        and not path.with_suffix(".first").exists()
    ):
        write_atomic(path.with_suffix(".first"), path.with_suffix(".pub").read_bytes())  # for `state_folder`
    return keystore.write_key(path, name, cosigner=cosigner, seed=seed)


def _publish_hpke(path: Path) -> HpkeKey:
    public = str(HpkePrivateKey.parse(stores.read_secret(path.with_suffix(".hpke")).decode()).public)
    write_atomic(path.with_suffix(".hpke.pub"), f"{public}\n".encode())
    return HpkeKey(HPKE_SUITE, public)


def _public_hpke(path: Path) -> HpkeKey | None:
    public = path.with_suffix(".hpke.pub")
    return HpkeKey(HPKE_SUITE, public.read_text(encoding="utf-8").strip()) if public.exists() else None


def _read_public(path: Path) -> VerifyKey:
    return VerifyKey.parse(path.read_text(encoding="utf-8").strip())


def _public_keys(folder: Path) -> dict[Path, str]:
    paths = (path for path in sorted(folder.glob("*.pub")) if not path.name.endswith(".hpke.pub"))
    return {path: path.read_text(encoding="utf-8").strip() for path in paths}


def prepare(
    party: Party, *, make: bool = False, store: str | None = None, offline: Home | None = None
) -> None:
    """Move a party's keys to `store` or `offline`, if given. With `make`, create any missing keys."""
    check_party(party.home, party.name)
    if offline:  # first, because a key cannot be exported from a PKCS#11 token
        _keep_offline(party, offline)
    if store:
        move_to_store(party, store)
    if offline:
        _warn_of_shared_store(party, offline)
    if make:
        new(party, hpke=_approves(party), recovery=True)


def card(
    party: Party,
    organisation: str,
    out: Path,
    *,
    country: str | None = None,
    host: str | None = None,
) -> Card:
    """Write a party's public keys to a file for whoever drafts the trust root.

    With `host`, the card also has this machine's name and TLS issuer, and an approver's has its witness.
    """
    public = _public_keys(party.home.key(party.name).parent)
    if not public:
        raise InputError(
            f"{party.name} has no keys here", advice=f"Make one: mythos keys new --as {party.name}"
        )
    witnesses = tuple(text for text in public.values() if VerifyKey.parse(text).cosigns)
    keys = tuple(
        PublicKey(text, _public_hpke(path)) for path, text in public.items() if text not in witnesses
    )
    country = checked_country(country, where="--country") if country else None
    made = Card(1, organisation, country, keys, witnesses)

    is_approver = party.name.startswith("approver")
    if country and is_approver:
        _LOG.warning("warning: --country says where a hub is, so it means nothing on an approver's card")

    if host is not None:
        is_hub = party.name.startswith(("host", "hub")) or (bool(country) and not is_approver)
        witness = None if is_hub else _witness_beside(party)
        machine = hosts.describe_host(
            party, organisation, host, is_hub=is_hub, witness=witness and witness.name
        )
        made = replace(made, host=machine, witnesses=(*witnesses, str(witness)) if witness else witnesses)
        if keystore.address_for(party.home.key(party.name)):
            tls_key.encrypt(party.home.tls, party.home.party(party.name))

    write_atomic(out, (json.dumps(made.to_dict(), indent=1) + "\n").encode())
    return made


def _witness_beside(party: Party) -> VerifyKey | None:
    """Return the key of an approver's witness, made on first use. The owner's witness runs inside the log."""
    if party.name in {"owner", "approver-a"} or not _approves(party):
        return None
    name = "witness" if party.name == "approver-b" else f"{party.name}-witness"
    party.home.party(name)  # the name is derived, so it needs no check for a typing error
    witness = Party(party.home, name)

    # A new witness key goes into the approver's key store. An existing one stays where it was put.
    store = keystore.uri_for(party.home.key(party.name))
    if store and not party.home.key(name).exists():
        move_to_store(witness, store)

    return new(witness).key


def read_card(path: Path) -> Card:
    """Read a party's card."""
    try:
        return Card.from_dict(strict_json.loads(path.read_bytes()))
    except (ValueError, EvidenceError) as error:
        raise InputError(
            f"{path} is not a valid key card", found=str(error)[:200], advice="Make one: mythos keys card"
        ) from error


def list_keys(home: Home) -> list[tuple[str, str, str, str]]:
    """List the party, name and public half of every key in a home, and how its private half is stored."""
    others = sorted({path.parent.name for path in home.path.glob("*/keys")} - set(PARTIES))
    keys = [
        (party, path.stem, text, keystore.place_of(key) if key.exists() else "not here")
        for party in (*PARTIES, *others)
        for path, text in _public_keys(home.path / party / "keys").items()
        for key in [path.with_suffix(".key")]
    ]
    if not keys:
        raise InputError(f"no keys in {home.path}", advice="Make one: mythos keys new --as owner")
    return keys


def own_witness(party: Party) -> SigningKey:
    """Load the key of the owner's own witness, which is made on first use.

    It is derived from the log's key, so that restoring a backup from before this key existed gives the same
    key again, which the trust root recovered from the replica lists. If the log's key is in a key store,
    nothing can be derived from it, and a random key is generated.
    """
    path = party.home.key(party.name, OWN_WITNESS)
    log = party.home.key(party.name, "log")
    if not path.exists():
        if log.exists() and not keystore.is_stored(log):
            seed = hmac.digest(read_private(log).strip(), f"mythos {OWN_WITNESS}".encode(), "sha256")
            _write(path, OWN_WITNESS, cosigner=True, seed=seed)
        new(party, OWN_WITNESS)
    return own_keys(party.home, party.name, OWN_WITNESS)[0]


def find_spare_keys(home: Home, cards: Sequence[Path], holders: Mapping[str, Holder]) -> list[Holder]:
    """Find the recovery and offline keys that go with these keys: on their cards, or in this home."""
    found: list[Holder] = []
    wanted = {holder.key.name for holder in holders.values()}
    offline = {name + ROOT_KEY for name in wanted}
    for card in map(read_card, cards):
        keys = [VerifyKey.parse(text) for text in (*(key.vkey for key in card.keys), *card.witnesses)]
        if any(key.name in wanted for key in keys):
            extra = (key for key in keys if key.name.endswith(RECOVERY) or key.name in offline)
            found += [Holder(key, card.organisation) for key in extra]
    for name, holder in holders.items():
        paths = (home.path / name / "keys" / f"{name}{end}.pub" for end in (RECOVERY, ROOT_KEY))
        found += [Holder(_read_public(path), holder.organisation) for path in paths if path.exists()]
    return list({holder.key: holder for holder in reversed(found)}.values())


def holder_of(
    party: Party, name: str, organisation: str, cards: Sequence[Path] = (), country: str | None = None
) -> Holder:
    """Find a key by name, first on the cards and then in the party's folder.

    Raises:
        InputError: the key was not found.
    """
    for path in cards:
        if holder := read_card(path).holder(name):
            return holder
    path = party.home.path / party.name / "keys" / f"{name}.key"
    if not path.exists() and not name.endswith(RECOVERY):  # `root` and `log` are in the owner's folder
        path = next((other for other in party.home.path.glob("*/keys/*.key") if other.stem == name), path)
    if not path.exists() and (name == "root" or name.endswith((RECOVERY, ROOT_KEY))):  # it may be offline
        path = next(party.home.path.glob(f"*/keys/{glob.escape(name)}.pub"), path)
    if not path.exists():
        raise InputError(
            f"no key {name!r}, neither here nor on a card",
            advice=f"If {name} belongs to another organisation, ask it to run `mythos keys card --as "
            f"{party.name} --organisation NAME --out {party.name}.json`, then add --card {party.name}.json. "
            f"To create the key here: mythos keys new --as {party.name} --name {name}",
        )
    key = _read_public(path) if path.suffix == ".pub" else stores.read_key(path).verify_key
    code = checked_country(country, where=f"the country of {name}") if country else None
    return Holder(key, organisation, _public_hpke(path), code)
