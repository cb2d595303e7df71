"""`mythos trust`: create, sign, publish and show the trust root, and manage the trust policy."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from mythos.cli._options import as_option, home_option, json_option, log_option
from mythos.cli._output import emit, say
from mythos.cli.trust import changes, platforms
from mythos.cli.trust.keys import (
    OWN_WITNESS,
    cards_option,
    holder_of,
    keys_of,
    named,
    own_witness,
    read_card,
    signing,
)
from mythos.errors import InputError, MythosError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.evidence.estate import Holder
    from mythos.evidence.note import VerifyKey
    from mythos.evidence.predicates import TrustRoot
    from mythos.evidence.statement import Envelope

_HOLDERS: Final = {
    "owner": ("owner", "Owner"),
    "root": ("owner", "Owner"),
    "approver-a": ("approver-a", "Organisation A"),
    "approver-b": ("approver-b", "Organisation B"),
    "host": ("host", "Host"),
}
_WITNESSES: Final = (("witness", "witness"), ("host", "host-witness"))
_FILE: Final = click.Path(path_type=Path, exists=True, dir_okay=False)
_OUT: Final = click.Path(path_type=Path, dir_okay=False)


@click.group()
def command() -> None:
    """Manage who may sign what: the trust root in the log and the reader's trust policy."""


for _change in (changes.add, changes.remove, changes.rotate, changes.upgrade, changes.draft, changes.enact):
    command.add_command(_change)
command.add_command(platforms.platform)


@command.command()
@home_option
@click.option(
    "--organisation",
    "organisations",
    multiple=True,
    metavar="NAME=TEXT",
    help="The organisation responsible for a key, such as approver-b=Ministry. Repeatable.",
)
@click.option(
    "--country",
    "countries",
    multiple=True,
    metavar="NAME=CC",
    help="The country of a hub, such as host=JP. Repeatable.",
)
@cards_option
@changes.notice_option
@json_option
def init(
    home: Home,
    organisations: Sequence[str],
    countries: Sequence[str],
    cards: Sequence[Path],
    notice: int,
    as_json: bool,
) -> None:
    r"""Create the first trust root, sign it with this home's keys and write trust.policy. Safe to repeat.

    Other parties send their public keys as cards (`mythos keys card`), then sign the file this command
    writes.

    \b
    mythos trust init --card ministry.json --card host.json --organisation owner=Developer
    mythos trust sign first.dsse --as approver-b          # at the ministry
    """
    from mythos._base.files import write_atomic
    from mythos.evidence import verifier
    from mythos.evidence.estate import DATA_CENTRE, first_root, next_root, policy_text
    from mythos.units import Digest, Instant

    path = changes.folder(home) / "1.dsse"
    if not path.exists():
        organisation_of, country_of = named(organisations), named(countries)
        holders = {
            name: holder_of(
                home, party, name, organisation_of.get(name, default), cards, country_of.get(name)
            )
            for name, (party, default) in _HOLDERS.items()
        }
        witnesses = _witnesses(home, holders, organisation_of, cards)
        root = first_root(
            holders,
            signing(home, "owner", "log").verify_key,
            list(witnesses),
            now=Instant.now(),
            notice=notice,
            witnessing={key.name: o for key, o in witnesses.items()},
            verifier=Digest.of(verifier.build()),
        )
        root = next_root(root, holders["host"].key, [DATA_CENTRE], version=1, now=root.issued_at)
        write_atomic(path, changes.sign_with_all(home, root).to_bytes())
        write_atomic(home.policy, policy_text(root).encode())
    document = changes.describe(path)
    line = f"trust root {document['version']}, signed by {', '.join(document['signers'])}; {home.policy}"
    if waiting := changes.waiting_for(path, None):
        document["waiting"] = waiting
        line += f"\nstill to sign {path}: {waiting}"
    emit(document, as_json=as_json, line=line)


def _witnesses(
    home: Home, holders: Mapping[str, Holder], organisation_of: Mapping[str, str], cards: Sequence[Path]
) -> dict[VerifyKey, str]:
    """Map witness keys to organisations: the owner's witness, those on cards and those in this home."""
    from mythos.evidence.note import VerifyKey

    defaults = {"witness": "Witness", "host-witness": holders["host"].organisation}
    witnesses = {
        own_witness(home).verify_key: organisation_of.get(OWN_WITNESS, holders["owner"].organisation)
    }
    for card in map(read_card, cards):
        witnesses |= {VerifyKey.parse(text): card.organisation for text in card.witnesses}
    for party, name in _WITNESSES:
        if len(witnesses) == 1 or (home.path / party / "keys" / f"{name}.key").exists():
            holder = holder_of(home, party, name, organisation_of.get(name, defaults[name]))
            witnesses[holder.key] = holder.organisation
    return witnesses


@command.command()
@click.argument("statement", type=_FILE)
@home_option
@as_option("owner")
@click.option("--name", help="Which of PARTY's keys. Default: root for the owner, else the party's own.")
@click.option(
    "--out",
    type=_OUT,
    help="The file that collects the signatures. Default: STATEMENT, if it is already signed.",
)
@click.option("--publish", "append", is_flag=True, help="Append it to the log too, once enough have signed.")
@log_option
@json_option
def sign(
    statement: Path,
    home: Home,
    party: str,
    name: str | None,
    out: Path | None,
    append: bool,
    log: str | None,
    as_json: bool,
) -> None:
    r"""Show a trust root, decoded from the exact bytes to be signed, and sign it.

    STATEMENT is a draft, a statement written by `trust draft`, or a file that others have already signed.

    If this home has no policy yet, signing the first trust root writes one that trusts it. Compare the keys
    shown with those that the parties gave you in person.

    \b
    mythos trust sign next.dsse --as approver-b --publish
    """
    from mythos._base.files import write_atomic
    from mythos.evidence.estate import policy_text
    from mythos.evidence.predicates import TrustRoot
    from mythos.evidence.statement import Envelope, Statement

    existing, payload = changes.read_to_sign(statement)
    out = out or (statement if existing else None)
    if out is None:
        raise InputError("no output file for the signatures", advice="Add --out FILE.")
    if out.exists() and out != statement:
        existing = Envelope.parse(out.read_bytes())
    root = TrustRoot.of(Statement.parse(payload))
    say("\n".join(changes.lines(root)))
    if existing is not None and existing.payload != payload:
        raise InputError(
            f"{out} contains signatures for a different trust root", advice="Choose another --out."
        )
    signed = existing or Envelope(payload, ())
    for key in keys_of(home, party, name or ("root" if party == "owner" else party), root, log):
        signed = signed.add_signature(key)
    write_atomic(out, signed.to_bytes())
    if root.version == 1 and not home.policy.exists():
        write_atomic(home.policy, policy_text(root).encode())
        say(f"{home.policy} now trusts this trust root")
    document = changes.describe(out)
    if append:
        document |= changes.append(home, log, out)
    emit(document, as_json=as_json, line=f"{out}: signed by {', '.join(document['signers'])}")


@command.command()
@click.argument("envelope", type=_FILE, required=False)
@home_option
@log_option
@json_option
def publish(envelope: Path | None, home: Home, log: str | None, as_json: bool) -> None:
    """Append a signed trust root to the log (default: the one that `trust init` made)."""
    path = envelope or changes.folder(home) / "1.dsse"
    if not path.exists():
        raise InputError(f"no trust root at {path}", advice="Make it: mythos trust init")
    document = changes.describe(path) | changes.append(home, log, path)
    line = f"trust root {document['version']} logged at index {document['index']}"
    if document.get("announced"):
        line += f"; announced only: it can be enacted after {document['notice']}"
    emit(document, as_json=as_json, line=line)


@command.command()
@home_option
@log_option
@json_option
def show(home: Home, log: str | None, as_json: bool) -> None:
    """Show the current trust root: roles, keys, organisations and witnesses. --json prints its predicate."""
    current, announced = changes.in_force(home, log)
    lines = changes.lines(current)
    for root in announced:
        lines += ["", "ANNOUNCED, not in force:", *changes.lines(root)]
    emit(current.to_dict(), as_json=as_json, line="\n".join(lines))


@command.command()
@click.option(
    "--out", type=_OUT, help="Write the policy to this file, to share it. Default: update this home's policy."
)
@home_option
@log_option
@json_option
def policy(out: Path | None, home: Home, log: str | None, as_json: bool) -> None:
    r"""Write a trust policy for this log with its current witnesses.

    Send the file to a newcomer over a channel that nobody else controls. They should compare the keys in it.

    \b
    mythos trust policy                              # after a change of witnesses
    mythos trust policy --out newcomer.policy        # there: mythos trust accept newcomer.policy
    """
    from mythos._base.files import write_atomic

    text = changes.policy_of_log(home, log)
    write_atomic(out or home.policy, text.encode())
    emit({"path": str(out or home.policy), "policy": text}, as_json=as_json, line=text.rstrip())


@command.command()
@click.argument("file", type=_FILE)
@home_option
@json_option
def accept(file: Path, home: Home, as_json: bool) -> None:
    """Install FILE, a policy or a first trust root that you were given, as this home's trust policy."""
    from mythos._base.files import write_atomic
    from mythos.evidence.estate import policy_text
    from mythos.evidence.policy import Policy
    from mythos.evidence.predicates import TrustRoot

    data = file.read_bytes()
    envelope: Envelope | None = changes.read_envelope(data)
    if envelope is not None:
        root: TrustRoot = TrustRoot.of(envelope.statement())
        if root.version != 1:
            raise InputError(
                "not the first trust root",
                expected="version 1",
                found=f"version {root.version}",
                advice="Ask for the policy: mythos trust policy --out FILE",
            )
        data = policy_text(root).encode()
    try:
        accepted = Policy.parse(data)
    except MythosError as error:
        raise InputError(
            f"{file} is neither a policy nor a signed trust root", found=str(error)[:200]
        ) from error
    write_atomic(home.policy, data)
    document: dict[str, Any] = {
        "path": str(home.policy),
        "logs": [str(key) for key in accepted.logs],
        "roots": [str(key) for key in accepted.roots],
        "witnesses": [str(key) for key in accepted.witnesses.values()],
    }
    listing = "\n".join(f"  {key}" for name in ("logs", "roots", "witnesses") for key in document[name])
    emit(document, as_json=as_json, line=f"{home.policy} trusts:\n{listing}")
