"""Find the keys for a trust root, in this home or on the cards that other parties sent."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from mythos.errors import EvidenceError, InputError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.evidence.estate import Card, Holder
    from mythos.evidence.note import SigningKey
    from mythos.evidence.predicates import TrustRoot

_F = TypeVar("_F", bound=Callable[..., Any])
OWN_WITNESS: Final = "owner-witness"
"""The key name of the owner's witness, which runs inside the log service."""


def cards_option(function: _F) -> _F:
    """Add `--card FILE`; the function receives `cards: Sequence[Path]`."""
    return click.option(
        "--card",
        "cards",
        multiple=True,
        type=click.Path(path_type=Path, exists=True, dir_okay=False),
        help="Another party's public keys, written by `mythos keys card`. Repeatable.",
    )(function)


def named(items: Sequence[str]) -> dict[str, str]:
    """Parse `NAME=TEXT` options into a dictionary."""
    pairs = dict(item.split("=", 1) for item in items if "=" in item)
    if wrong := [item for item in items if "=" not in item]:
        raise InputError("the option value has no '='", expected="NAME=TEXT", found=wrong[0][:80])
    return pairs


def signing(home: Home, party: str, name: str) -> SigningKey:
    """Load one of a party's private keys. If it is missing, the error says how to create it."""
    from mythos._base.files import read_private
    from mythos.evidence.note import SigningKey

    path = home.key(party, name)
    if not path.exists():
        raise InputError(f"no key {path}", advice=f"Make it: mythos keys new --as {party} --name {name}")
    return SigningKey.parse(read_private(path).decode())


def own_witness(home: Home, party: str = "owner") -> SigningKey:
    """The key of the owner's own witness, made on first use."""
    from mythos._base.files import write_atomic, write_private
    from mythos.evidence.note import SigningKey

    path = home.key(party, OWN_WITNESS)
    if not path.exists():
        key = SigningKey.generate(OWN_WITNESS, cosigner=True)
        write_private(path, f"{key.to_text()}\n".encode())
        write_atomic(path.with_suffix(".pub"), f"{key.verify_key}\n".encode())
    return signing(home, party, OWN_WITNESS)


def holder_of(
    home: Home,
    party: str,
    name: str,
    organisation: str,
    cards: Sequence[Path] = (),
    country: str | None = None,
) -> Holder:
    """Find a key by name, first on the cards and then in this home.

    Raises:
        InputError: the key was not found.
    """
    from mythos.access.countries import country as checked
    from mythos.custody.keys import HPKE_SUITE
    from mythos.evidence.estate import Holder
    from mythos.evidence.predicates import HpkeKey

    for path in cards:
        holder = read_card(path).holder(name)
        if holder is not None:
            return holder
    if not (home.path / party / "keys" / f"{name}.key").exists():
        raise InputError(
            f"no key {name!r}, neither here nor on a card",
            advice=f"If {name} belongs to another organisation, ask it to run `mythos keys card --as "
            f"{party} --organisation NAME --out {party}.json`, then add --card {party}.json. To "
            f"create the key here: mythos keys new --as {party} --name {name}",
        )
    public = home.key(party, name).with_suffix(".hpke.pub")
    hpke = HpkeKey(HPKE_SUITE, public.read_text(encoding="utf-8").strip()) if public.exists() else None
    country_code = checked(country, where=f"the country of {name}") if country else None
    return Holder(signing(home, party, name).verify_key, organisation, hpke, country_code)


def read_card(path: Path) -> Card:
    """Read a party's card."""
    from mythos.evidence.estate import Card

    try:
        return Card.from_dict(json.loads(path.read_bytes()))
    except (ValueError, EvidenceError) as error:
        raise InputError(
            f"{path} is not a valid key card", found=str(error)[:200], advice="Make one: mythos keys card"
        ) from error


def keys_of(home: Home, party: str, name: str, root: TrustRoot, log: str | None) -> list[SigningKey]:
    """Return the keys a party signs a trust root with: its current key and, in a rotation, the old one.

    Args:
        home: the home.
        party: the signing party.
        name: the name of the key file.
        root: the trust root to sign.
        log: the log's address, to look up whether the trust root in force still lists an old key.
    """
    from mythos.cli.trust.changes import in_force
    from mythos.home.party import own_keys

    first, *former = own_keys(home, party, name)
    if root.version == 1 or not former:
        return [first]
    known = root.keys.keys() | in_force(home, log)[0].keys.keys()
    return [key for key in (first, *former) if key.verify_key.id in known] or [first]
