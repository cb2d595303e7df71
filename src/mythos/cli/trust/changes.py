"""`mythos trust add`, `remove`, `rotate`, `upgrade`, `draft`, `enact`: the next version of the trust root.

Each command writes an unsigned draft for `trust sign` and `trust publish`. Only `upgrade` also signs, with
this home's keys, and publishes if those are enough.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from mythos.cli._options import home_option, json_option, log_option
from mythos.cli._output import emit
from mythos.cli.trust.keys import OWN_WITNESS, cards_option, holder_of, named, own_witness, read_card
from mythos.errors import EvidenceError, InputError, NoTrustError, NotTrustedError
from mythos.evidence.estate import NOTICE
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.evidence.client import LogClient
    from mythos.evidence.predicates import TrustRoot
    from mythos.evidence.statement import Envelope
    from mythos.units import Instant

_F = TypeVar("_F", bound=Callable[..., Any])
_FILE: Final = click.Path(path_type=Path, exists=True, dir_okay=False)
_OUT: Final = click.Path(path_type=Path, dir_okay=False)


def notice_option(function: _F) -> _F:
    """Add `--notice SECONDS`; the function receives `notice: int`."""
    return click.option(
        "--notice",
        type=click.IntRange(min=0),
        default=NOTICE,
        show_default=True,
        metavar="SECONDS",
        help="The notice period for a change that an affected organisation has not signed.",
    )(function)


def draft_options(function: _F) -> _F:
    """Add `--draft`, `--out`, `--without`, `--home`, `--log` and `--json`."""
    options = (
        click.option(
            "--draft", "earlier", type=_FILE, help="Start from this draft instead of the current trust root."
        ),
        click.option("--out", type=_OUT, required=True, help="The file for the draft."),
        click.option(
            "--without",
            multiple=True,
            metavar="ORGANISATION",
            help="An organisation that cannot or will not sign. The change must then be announced first. "
            "Repeatable.",
        ),
        home_option,
        log_option,
        json_option,
    )
    for option in reversed(options):
        function = option(function)
    return function


@click.command()
@click.argument("name")
@click.option("--organisation", metavar="TEXT", help="The organisation responsible for a new key.")
@click.option("--role", "roles", multiple=True, help="A role to give the key. Repeatable.")
@click.option("--country", metavar="CC", help="The country of the hub that uses this key.")
@cards_option
@draft_options
def add(
    name: str,
    organisation: str | None,
    roles: Sequence[str],
    country: str | None,
    cards: Sequence[Path],
    earlier: Path | None,
    out: Path,
    without: Sequence[str],
    home: Home,
    log: str | None,
    as_json: bool,
) -> None:
    r"""Draft a trust root that adds the key NAME or gives it more roles. A witness needs no role.

    \b
    mythos trust add data-holder --organisation Clinic --role approver --role data-holder --out next.json
    mythos trust add auditor --card auditor.json --role approver --out next.json
    mythos trust add host --role sandbox --draft next.json --out next.json
    mythos trust sign next.json --out next.dsse
    """
    from mythos.evidence.estate import next_root, with_witness
    from mythos.evidence.note import VerifyKey

    current, root = begun(home, log, earlier)
    version, now = _next_version(current), _now()
    if organisation is None and not any(read_card(card).holder(name) for card in cards):
        holder = VerifyKey.parse(root.keys[_signing_key_id(root, name)].vkey)  # a known key keeps its details
    else:
        holder = holder_of(home, name, name, organisation or "", cards, country)
    key = holder if isinstance(holder, VerifyKey) else holder.key
    if not isinstance(holder, VerifyKey) and key.cosigns:
        updated, key_roles = (
            with_witness(root, key, holder.organisation, version=version, now=now),
            ["witness"],
        )
    elif not roles:
        raise InputError("no role given for the key", advice="Add --role NAME.")
    else:
        updated = next_root(root, holder, roles, version=version, now=now)
        key_roles = [role for role, definition in updated.roles.items() if key.id in definition.keys]
    drafted(updated, out, without, as_json, f"{name} is {', '.join(key_roles)}", key_roles)


@click.command()
@click.argument("name")
@draft_options
def remove(
    name: str,
    earlier: Path | None,
    out: Path,
    without: Sequence[str],
    home: Home,
    log: str | None,
    as_json: bool,
) -> None:
    r"""Draft a trust root without the key NAME (or NAME+HASH). Its approvals stop counting.

    If an organisation has no approver left, grants that depend on its approvals end. If it does not sign its
    own removal, use --without: the change is announced in the log and can take effect after the trust root's
    notice period.

    \b
    mythos trust remove auditor --out next.json
    mythos trust remove approver-b --without Ministry --out next.json
    """
    from mythos.evidence.estate import without_key

    current, root = begun(home, log, earlier)
    keyid = _resolve_key_id(root, name)
    updated = without_key(root, keyid, version=_next_version(current), now=_now())
    drafted(updated, out, without, as_json, f"{keyid} is removed")


@click.command()
@click.argument("name")
@cards_option
@draft_options
def rotate(
    name: str,
    cards: Sequence[Path],
    earlier: Path | None,
    out: Path,
    without: Sequence[str],
    home: Home,
    log: str | None,
    as_json: bool,
) -> None:
    r"""Draft a trust root that replaces the key NAME with a new key of the same name.

    Approvals by the old key remain valid, and running engines keep their lease.

    \b
    mythos keys rotate --as approver-b
    mythos trust rotate approver-b --out next.json
    mythos trust sign next.json --as approver-b --out next.dsse     # with both keys
    """
    from dataclasses import replace

    from mythos.evidence.estate import with_successor

    current, root = begun(home, log, earlier)
    former = _signing_key_id(root, name)
    key_info = root.keys[former]
    holder = holder_of(home, name, name, key_info.organisation, cards)
    if holder.key.id == former:
        raise InputError(
            f"there is no new key: {former} is already in the trust root", advice="Run: mythos keys rotate"
        )
    holder = replace(holder, country=key_info.country)
    updated = with_successor(root, former, holder, version=_next_version(current), now=_now())
    drafted(updated, out, without, as_json, f"{holder.key.id} replaces {former}")


@click.command()
@click.option(
    "--organisation",
    "organisations",
    multiple=True,
    metavar="NAME=TEXT",
    help="The organisation responsible for a witness, such as witness=Ministry. Repeatable.",
)
@notice_option
@click.option("--out", type=_OUT, help="Default: in the owner's home.")
@home_option
@log_option
@json_option
def upgrade(
    organisations: Sequence[str], notice: int, out: Path | None, home: Home, log: str | None, as_json: bool
) -> None:
    r"""Upgrade the trust root from format 1 to format 2. Safe to repeat.

    Signs with every key in this home and publishes if that is enough. Otherwise it writes a file and lists
    the parties that must still sign it, with one command each.

    \b
    mythos trust upgrade --organisation witness=Ministry
    mythos trust sign next.dsse --as approver-b --publish           # at the ministry
    """
    from dataclasses import replace

    from mythos._base.files import write_atomic
    from mythos.evidence import verifier
    from mythos.evidence.estate import in_format_2
    from mythos.evidence.note import VerifyKey
    from mythos.units import Digest

    current, _ = in_force(home, log)
    path = out or folder(home) / f"{_next_version(current)}.dsse"
    if current.notice_seconds is None:
        organisation_of, own = named(organisations), own_witness(home).verify_key
        key_organisations = {
            VerifyKey.parse(key.vkey).name: key.organisation for key in current.keys.values()
        }
        defaults = {
            "host-witness": key_organisations.get("host", "Host"),
            OWN_WITNESS: key_organisations.get("owner", "Owner"),
        }
        names = [VerifyKey.parse(text).name for text in current.witnesses]
        witnessing = {
            name: organisation_of.get(name, defaults.get(name, "Witness")) for name in (*names, own.name)
        }
        updated = in_format_2(current, witnessing, notice=notice, now=_now(), witnesses=[own])
        updated = replace(updated, verifier=Digest.of(verifier.build()))
        write_atomic(path, sign_with_all(home, updated).to_bytes())
        if waiting := waiting_for(path, current):
            document = describe(path) | {"waiting": waiting}
            emit(document, as_json=as_json, line=f"{path} needs more signatures: {waiting}")
            return
        append(home, log, path)
        current = updated
    write_atomic(home.policy, policy_of_log(home, log).encode())
    document = {"version": current.version, "notice": current.notice_seconds, "policy": str(home.policy)}
    emit(
        document,
        as_json=as_json,
        line=f"trust root {current.version} uses format 2; {home.policy} trusts it",
    )


@click.command()
@click.argument("document", type=_FILE)
@click.option("--out", type=_OUT, required=True, help="The file for the statement to sign.")
@json_option
def draft(document: Path, out: Path, as_json: bool) -> None:
    r"""Turn an edited predicate (JSON) into the statement for the root keys to sign.

    \b
    mythos trust show --json > next.json       # edit: version, roles, keys, witnesses
    mythos trust draft next.json --out next.statement
    mythos trust sign next.statement --as approver-a --out next.dsse
    mythos trust publish next.dsse
    """
    from mythos._base.files import write_atomic

    root = read_draft(document)
    write_atomic(out, root.statement().to_bytes())
    emit({"version": root.version, "path": str(out)}, as_json=as_json, line=f"drafted {out}")


@click.command()
@click.argument("announced", type=_FILE)
@click.option("--out", type=_OUT, required=True, help="The file for the statement to sign.")
@home_option
@log_option
@json_option
def enact(announced: Path, out: Path, home: Home, log: str | None, as_json: bool) -> None:
    r"""Draft the entry that brings an ANNOUNCED trust root into force after its notice period.

    The draft includes proof that the announcement was public for the whole period. The parties that signed
    the announcement sign and publish this draft too.

    \b
    mythos trust enact next.dsse --out now.json
    mythos trust sign now.json --as owner --out now.dsse
    """
    from mythos.evidence.client import LogClient

    envelope = read_envelope(announced.read_bytes())
    if envelope is None:
        raise InputError(f"{announced} is not a signed trust root", expected="the file that was published")
    with LogClient(log or home.address("log")) as client:
        updated = _with_notice(envelope, _announcement_checkpoint(announced), client)
    drafted(updated, out, updated.without, as_json, "in force once it is signed and published")


def in_force(home: Home, log: str | None) -> tuple[TrustRoot, list[TrustRoot]]:
    """Return the trust root in force according to the log, and any announced successors."""
    from mythos.evidence.predicates import TrustRoot

    roots = [TrustRoot.of(envelope.statement()) for envelope in _roots(home, log)]
    enacted = [root for root in roots if root.notice or not root.without]
    if not enacted:
        raise InputError("the log has no trust root yet", advice="Run: mythos trust publish")
    return enacted[-1], [root for root in roots if root not in enacted and root.version > enacted[-1].version]


def policy_of_log(home: Home, log: str | None) -> str:
    """Build a policy for this log from the trust roots that this home's current policy accepts."""
    from mythos.evidence.estate import policy_text
    from mythos.evidence.policy import Policy, admit
    from mythos.evidence.predicates import TrustRoot

    if not home.policy.exists():
        raise NoTrustError(
            f"no policy at {home.policy}", advice="Install one that you were given: mythos trust accept"
        )
    policy, trust, trusted_roots = Policy.parse(home.policy.read_bytes()), None, list[TrustRoot]()
    for envelope in _roots(home, log):
        entry, trust = admit(policy, trust, -1, envelope.to_bytes())
        if entry.trusted:
            trusted_roots.append(TrustRoot.of(entry.statement))
    return policy_text(*trusted_roots)


def append(home: Home, log: str | None, path: Path) -> dict[str, Any]:
    """Append a signed trust root. Return its index and whether it is only an announcement."""
    from mythos._base.files import write_atomic
    from mythos.evidence.client import LogClient
    from mythos.evidence.predicates import TrustRoot

    data = path.read_bytes()
    envelope = read_envelope(data)
    if envelope is None:
        raise InputError(f"{path} is not a signed trust root", advice="Sign it: mythos trust sign")
    root = TrustRoot.of(envelope.statement())
    with LogClient(log or home.address("log")) as client:
        [appended] = client.append([data])
        if not root.without or root.notice:
            return {"index": appended.index}
        write_atomic(_announcement_checkpoint(path), client.wait(appended.index + 1).encode())
    return {"index": appended.index, "announced": True, "notice": f"{root.notice_seconds} s"}


def waiting_for(path: Path, before: TrustRoot | None) -> str:
    """Describe the signatures that a trust root still needs; empty if it can be published."""
    from mythos.evidence.note import VerifyKey
    from mythos.evidence.statement import Envelope
    from mythos.evidence.trust import Trust, rotate

    envelope = Envelope.parse(path.read_bytes())
    statement = envelope.statement()
    trust = None if before is None else Trust.parse(before.to_dict())
    first = Trust.parse(statement.predicate)
    keys: list[VerifyKey] = [first.keys[keyid] for keyid in sorted(first.roles["root"].keys)]
    try:
        rotate(trust, envelope, statement, keys, first.roles["root"].threshold)
    except NotTrustedError as error:
        return f"{error.expected}, found {error.found}"
    return ""


def sign_with_all(home: Home, root: TrustRoot) -> Envelope:
    """Sign a trust root with every key in this home that it lists and whose signature may count."""
    from mythos._base.files import read_private
    from mythos.evidence.note import SigningKey
    from mythos.evidence.statement import Envelope

    paths = sorted(home.path.glob("*/keys/*.key"))
    local_keys = [
        SigningKey.parse(read_private(path).decode()) for path in paths if path.stem != "transcripts"
    ]
    root_key_ids = root.roles["root"].keys
    organisations = {
        root.keys[k.verify_key.id].organisation for k in local_keys if k.verify_key.id in root_key_ids
    }
    signers = [
        key
        for key in local_keys
        if (key_info := root.keys.get(key.verify_key.id)) is not None
        and (
            key.verify_key.id in root_key_ids
            or (root.version > 1 and key_info.organisation not in organisations)
        )
    ]
    return Envelope.sign(root.statement(), *signers)


def read_envelope(data: bytes) -> Envelope | None:
    """Parse an envelope, or return None if the bytes are not one."""
    from mythos.evidence.statement import Envelope

    try:
        return Envelope.parse(data)
    except EvidenceError:
        return None


def read_to_sign(path: Path) -> tuple[Envelope | None, bytes]:
    """Return the file's envelope (None if it is unsigned) and the payload to sign."""
    from mythos.evidence.statement import Statement

    data = path.read_bytes()
    if (envelope := read_envelope(data)) is not None:
        return envelope, envelope.payload
    try:
        return None, Statement.parse(data).to_bytes()
    except EvidenceError:
        return None, read_draft(path).statement().to_bytes()


def read_draft(path: Path) -> TrustRoot:
    """Read an edited predicate and check that it is self-consistent."""
    from mythos.evidence.predicates import TrustRoot
    from mythos.evidence.trust import Trust

    try:
        root = TrustRoot.from_dict(json.loads(path.read_bytes()))
    except ValueError as error:
        raise InputError(f"{path} is not JSON", found=str(error)) from error
    Trust.parse(root.to_dict())
    return root


def describe(path: Path) -> dict[str, Any]:
    """Summarise a signed trust root."""
    from mythos.evidence.statement import Envelope
    from mythos.units import Digest

    data = path.read_bytes()
    envelope = Envelope.parse(data)
    predicate = envelope.statement().predicate
    return {
        "version": predicate["version"],
        "format": 2 if "noticeSeconds" in predicate else 1,
        "signers": list(envelope.signers),
        "verifier": predicate["verifier"],
        "path": str(path),
        "digest": str(Digest.of(data)),
    }


def lines(root: TrustRoot) -> list[str]:
    """Format a trust root for display: who may sign what, with which keys."""
    output = [f"trust root {root.version} of {root.log.origin}, {root.issued_at}"]
    if root.notice_seconds is not None:
        output[0] += (
            "; thresholds count organisations, a change that one has not signed needs "
            f"{root.notice_seconds} s of notice"
        )
    for name, role in root.roles.items():
        output.append(f"  {name:12} {role.threshold} of {', '.join(role.keys)}: {', '.join(role.acts)}")
    for keyid, key in root.keys.items():
        location = f", hub in {key.country}" if key.country else ""
        output.append(f"  {key.organisation} is responsible for {keyid}{location}")
    for keyid, organisation in (root.witness_organisations or {}).items():
        output.append(f"  {organisation} witnesses with {keyid}")
    for name, platform in (root.platforms or {}).items():
        minimum = ", ".join(f"{part} {version}" for part, version in platform.least.items())
        gpus = f", {platform.gpus} graphics processors" if platform.gpus else ""
        output.append(
            f"  {name} may open what is granted to it: {platform.kind}, firmware from {minimum}{gpus}"
        )
        for image in platform.images:
            output.append(
                "    image " + ", ".join(f"{register} {value}" for register, value in image.items())
            )
    if root.without:
        output.append(f"  NOT SIGNED by {', '.join(root.without)}")
    return output


def folder(home: Home) -> Path:
    """The owner's folder of published trust roots."""
    from mythos._base.files import private_folder

    return private_folder(home.party("owner") / "trust")


def _roots(home: Home, log: str | None) -> list[Envelope]:
    from mythos.home.party import acts_of

    return [envelope for envelope in acts_of(home, log) if envelope.statement().act == "trust-root"]


def begun(home: Home, log: str | None, earlier: Path | None) -> tuple[TrustRoot, TrustRoot]:
    """Return the trust root in force and the one that the draft starts from."""
    current, _ = in_force(home, log)
    return current, read_draft(earlier) if earlier else current


def _resolve_key_id(root: TrustRoot, name: str) -> str:
    """Resolve a key name or ID to the key ID."""
    key_ids = [*root.keys, *(root.witness_organisations or {})]
    matches = [keyid for keyid in key_ids if name in {keyid, keyid.rpartition("+")[0]}]
    if len(matches) != 1:
        raise InputError(
            f"the trust root has {len(matches)} keys called {name!r}",
            expected="one",
            found=", ".join(matches or key_ids),
        )
    return matches[0]


def _signing_key_id(root: TrustRoot, name: str) -> str:
    """Resolve a key name or ID to the key ID, refusing a witness's key."""
    keyid = _resolve_key_id(root, name)
    if keyid not in root.keys:
        raise InputError(
            f"{keyid} is a witness, which has no roles and cannot be rotated in one step",
            advice=f"To replace it, add the new key with `mythos trust add {name} --card FILE`, "
            f"then run `mythos trust remove {keyid}`.",
        )
    return keyid


def _with_notice(envelope: Envelope, since: Path, client: LogClient) -> TrustRoot:
    """Attach proof that the notice period has passed to an announced trust root."""
    from dataclasses import replace

    from mythos.evidence.note import Checkpoint, Note, encode64
    from mythos.evidence.predicates import Notice, Signed, TrustRoot

    data = envelope.to_bytes()
    [appended] = client.append([data])  # idempotent: returns the announcement's existing index
    if not since.exists():
        raise InputError(
            f"the cosigned checkpoint from the day of the announcement is missing: {since}",
            advice="Any checkpoint that covers it will do: one from a dossier, a receipt or a witness.",
        )
    text = since.read_text(encoding="utf-8")
    hashes = client.inclusion(appended.index, Checkpoint.parse(Note.parse(text).text).size)
    notice = Notice(
        signatures=tuple(Signed(keyid, encode64(signature)) for keyid, signature in envelope.signatures),
        index=appended.index,
        hashes=tuple(map(encode64, hashes)),
        since=text,
        until=client.checkpoint("witnessed"),
    )
    return replace(TrustRoot.of(envelope.statement()), notice=notice)


def _announcement_checkpoint(path: Path) -> Path:
    """The file that stores the first checkpoint to include an announcement."""
    return path.with_name(f"{path.name}.announced")


def drafted(
    root: TrustRoot, out: Path, without: Sequence[str], as_json: bool, summary: str, roles: Sequence[str] = ()
) -> None:
    """Write an unsigned draft and print what it changes."""
    from dataclasses import replace

    from mythos._base.files import write_atomic

    root = replace(root, without=tuple(sorted(without)))
    write_atomic(out, json.dumps(root.to_dict(), indent=1).encode())
    document = {"version": root.version, "path": str(out), "roles": list(roles)}
    emit(document, as_json=as_json, line=f"{out}: version {root.version}; {summary}")


def _next_version(current: TrustRoot) -> int:
    return current.version + 1


def _now() -> Instant:
    from mythos.units import Instant

    return Instant.now()
