"""`mythos keys`: make and show the keys of a party."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from mythos.cli._options import as_option, home_option, json_option
from mythos.cli._output import emit
from mythos.errors import InputError
from mythos.home.layout import PARTIES, Home, check_party


@click.group()
def command() -> None:
    """Make and show keys: Ed25519 to sign or to cosign, HPKE to receive key shares."""


@command.command()
@home_option
@as_option("owner")
@click.option("--name", help="The key's name on disk and in the trust root. Default: the party.")
@click.option("--key-name", help="The name inside the key (the origin of a log). Default: NAME.")
@click.option(
    "--kind",
    type=click.Choice(["note", "cosigner"]),
    help="What it may sign. Default: cosigner when NAME ends with `witness`, else note.",
)
@click.option("--hpke", is_flag=True, help="Also create an HPKE key, for receiving key shares.")
@json_option
def new(
    home: Home,
    party: str,
    name: str | None,
    key_name: str | None,
    kind: str | None,
    hpke: bool,
    as_json: bool,
) -> None:
    r"""Make a signing key for PARTY; a key that exists is kept and shown.

    \b
    mythos keys new --as owner --name log --key-name hub.example/log
    mythos keys new --as approver-a --hpke
    """
    from mythos._base.files import read_private, write_atomic, write_private
    from mythos.evidence.note import SigningKey

    check_party(home, party)
    file_name = name or party
    path = home.key(party, file_name)
    if not path.exists():
        cosigner = kind == "cosigner" if kind else file_name.endswith("witness")
        key = SigningKey.generate(key_name or file_name, cosigner=cosigner)
        write_private(path, f"{key.to_text()}\n".encode())
    key = SigningKey.parse(read_private(path).decode())
    write_atomic(path.with_suffix(".pub"), f"{key.verify_key}\n".encode())
    document: dict[str, Any] = {"name": file_name, "key": str(key.verify_key), "path": str(path)}
    if hpke:
        document["hpke"] = _hpke(path)
    emit(document, as_json=as_json, line=f"{key.verify_key}  ({path})")


def _hpke(path: Path) -> dict[str, str]:
    """Return the HPKE public key that goes with a signing key, creating the pair if needed."""
    from mythos._base.files import read_private, write_atomic, write_private
    from mythos.custody.keys import HPKE_SUITE, HpkePrivateKey

    private = path.with_suffix(".hpke")
    if not private.exists():
        write_private(private, f"{HpkePrivateKey.generate().to_text()}\n".encode())
    public = str(HpkePrivateKey.parse(read_private(private).decode()).public)
    write_atomic(path.with_suffix(".hpke.pub"), f"{public}\n".encode())
    return {"suite": HPKE_SUITE, "publicKey": public}


@command.command()
@home_option
@as_option("owner")
@click.option("--name", help="Which of PARTY's keys. Default: the party's own.")
@json_option
def rotate(home: Home, party: str, name: str | None, as_json: bool) -> None:
    r"""Replace PARTY's key with a new one. The old key is kept next to it.

    Services keep signing with the old key until a trust root lists the new one. Shares that were wrapped to
    the old key can still be opened.

    \b
    mythos keys rotate --as approver-b
    mythos trust rotate approver-b --out next.json
    """
    from mythos._base.files import write_atomic, write_private
    from mythos.evidence.note import SigningKey
    from mythos.home.party import own_keys

    former, path = own_keys(home, party, name), home.key(party, name)
    archived = path.with_name(f"{path.stem}.former-{len(former):03}.key")
    new_key = SigningKey.generate(former[0].name, cosigner=former[0].verify_key.cosigns)
    private = path.with_suffix(".hpke")
    if private.exists():
        write_private(archived.with_suffix(".hpke"), private.read_bytes())
    write_private(archived, path.read_bytes())
    if private.exists():
        private.unlink()
    write_private(path, f"{new_key.to_text()}\n".encode())
    write_atomic(path.with_suffix(".pub"), f"{new_key.verify_key}\n".encode())
    document: dict[str, Any] = {
        "key": str(new_key.verify_key),
        "former": former[0].verify_key.id,
        "path": str(path),
    }
    if archived.with_suffix(".hpke").exists():
        document["hpke"] = _hpke(path)
    emit(document, as_json=as_json, line=f"{new_key.verify_key} replaces {document['former']}")


@command.command()
@home_option
@as_option("owner")
@click.option(
    "--organisation", required=True, metavar="TEXT", help="The organisation responsible for these keys."
)
@click.option("--country", metavar="CC", help="The country of this party's hub.")
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), required=True, help="The file for the card."
)
@json_option
def card(home: Home, party: str, organisation: str, country: str | None, out: Path, as_json: bool) -> None:
    r"""Write PARTY's public keys to a file for whoever drafts the trust root. It contains no secrets.

    \b
    mythos keys new --as approver-b --hpke
    mythos keys card --as approver-b --organisation Ministry --out ministry.json
    """
    import json

    from mythos._base.files import write_atomic
    from mythos.access.countries import country as checked
    from mythos.custody.keys import HPKE_SUITE
    from mythos.evidence.estate import Card, PublicKey
    from mythos.evidence.note import VerifyKey
    from mythos.evidence.predicates import HpkeKey

    keys: list[PublicKey] = []
    witnesses: list[str] = []
    for path in sorted(home.key(party).parent.glob("*.pub")):
        if path.name.endswith(".hpke.pub"):
            continue
        text = path.read_text(encoding="utf-8").strip()
        if VerifyKey.parse(text).cosigns:
            witnesses.append(text)
            continue
        hpke_path = path.with_suffix(".hpke.pub")
        hpke = (
            HpkeKey(HPKE_SUITE, hpke_path.read_text(encoding="utf-8").strip()) if hpke_path.exists() else None
        )
        keys.append(PublicKey(text, hpke))
    if not keys and not witnesses:
        raise InputError(f"{party} has no keys here", advice=f"Make one: mythos keys new --as {party}")
    country_code = checked(country, where="--country") if country else None
    key_card = Card(1, organisation, country_code, tuple(keys), tuple(witnesses))
    write_atomic(out, (json.dumps(key_card.to_dict(), indent=1) + "\n").encode())
    key_ids = [VerifyKey.parse(text).id for text in (*(key.vkey for key in keys), *witnesses)]
    document = {"path": str(out), "organisation": organisation, "keys": key_ids}
    emit(document, as_json=as_json, line=f"{out}: {organisation} is responsible for {', '.join(key_ids)}")


@command.command("list")
@home_option
@json_option
def list_keys(home: Home, as_json: bool) -> None:
    """List the public keys of every party in this home."""
    others = sorted({path.parent.name for path in home.path.glob("*/keys")} - set(PARTIES))
    keys = [
        {"party": party, "name": path.stem, "key": path.read_text(encoding="utf-8").strip()}
        for party in (*PARTIES, *others)
        for path in sorted((home.path / party / "keys").glob("*.pub"))
        if not path.name.endswith(".hpke.pub")
    ]
    if not keys:
        raise InputError(f"no keys in {home.path}", advice="Make one: mythos keys new --as owner")
    lines = "\n".join(f"{item['party']:12} {item['name']:14} {item['key']}" for item in keys)
    emit({"keys": keys}, as_json=as_json, line=lines)
