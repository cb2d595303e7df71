"""`mythos grant`: ask for a release, approve it, issue it, look at it, revoke it."""

from __future__ import annotations

import re
import secrets
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._options import END_USES, as_option, home_option, hub_option, json_option, log_option
from mythos.cli._output import emit, say
from mythos.errors import GrantError, HubError, InputError, NetworkError
from mythos.home.layout import Home, hub_folder
from mythos.home.party import act_once

if TYPE_CHECKING:
    from mythos.custody import Record, Refused
    from mythos.evidence.predicates import HubIdentity
    from mythos.units import Digest

_FILE = click.Path(path_type=Path, exists=True, dir_okay=False)
_USABLE = 3600.0  # seconds that a request must still run to be kept by a second call


def _tenant_uses(
    _context: click.Context, _parameter: click.Parameter, values: Sequence[str]
) -> dict[str, str]:
    uses: dict[str, str] = {}
    for value in values:
        tenant, _, use = value.partition("=")
        if not re.fullmatch("t-[0-9a-f]{16}", tenant):
            raise click.BadParameter("no names go into the log: use a pseudonym from `mythos watch tenants`")
        if use not in END_USES or uses.setdefault(tenant, use) != use:
            raise click.BadParameter(f"{tenant} needs exactly one of {', '.join(END_USES)}")
    return uses


@click.group()
def command() -> None:
    """Request, approve, issue and revoke a hub's permission to open sealed weights."""


@command.command()
@click.option("--weights", required=True, metavar="DIGEST", help="The weights' digest.")
@click.option("--name", required=True, help="The model's name.")
@click.option(
    "--sealed",
    type=click.Path(path_type=Path, exists=True, file_okay=False),
    required=True,
    help="The sealed folder.",
)
@click.option("--hub", required=True, metavar="NAME", help="The hub's key name in the trust root.")
@click.option(
    "--purpose",
    default="serve",
    show_default=True,
    metavar="serve|adapt|export:HUB",
    help="What the hub may do with the weights. export:HUB reseals them for another hub.",
)
@click.option(
    "--end-use", type=click.Choice(END_USES), help="What tenants use the model for. `mythos watch` checks it."
)
@click.option(
    "--tenant-use",
    "tenant_uses",
    multiple=True,
    callback=_tenant_uses,
    metavar="PSEUDONYM=USE",
    help="Another end use for one tenant; the others' is then civil by default. Repeatable.",
)
@click.option(
    "--determination",
    type=int,
    required=True,
    metavar="INDEX",
    help="The log index printed by `mythos regimes determine --append`.",
)
@click.option(
    "--days", type=click.IntRange(1, 3650), default=30, show_default=True, help="How long the grant runs."
)
@click.option(
    "--lease",
    default=86_400,
    show_default=True,
    help="Seconds that the hub may keep the weights open without a renewal.",
)
@click.option("--opens", default=1000, show_default=True, help="How often the weights may be opened.")
@click.option("--egress", default=1 << 30, show_default=True, help="Bytes that may leave the hub in a day.")
@click.option("--retention", default=7, show_default=True, help="Days that transcripts are kept.")
@click.option("--organisations", default=2, show_default=True, help="How many organisations must approve.")
@click.option(
    "--required",
    multiple=True,
    metavar="ORGANISATION",
    help="An organisation that must approve, release and renew. Repeatable.",
)
@click.option(
    "--revoked-by",
    type=click.Choice(["approvers", "owner"]),
    default="approvers",
    show_default=True,
    help="Whether each approving organisation may revoke the grant, or only the owner.",
)
@click.option(
    "--head-age",
    type=click.IntRange(min=60),
    metavar="SECONDS",
    help="Refuse renewals when the last witnessed checkpoint is older than this. Default: six hours.",
)
@click.option(
    "--hardware",
    multiple=True,
    metavar="PLATFORM",
    help="Require attestation as this platform. Repeat to allow several.",
)
@click.option(
    "--software-only",
    is_flag=True,
    help="Require no attestation. The host's administrator can then read the weights.",
)
@click.option(
    "--older-release", metavar="REASON", help="The reason for granting a release older than the newest."
)
@click.option(
    "--override",
    metavar="'NAME: REASON'",
    help="Who takes responsibility for overriding a legal finding, and why.",
)
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), required=True, help="The request file to write."
)
@click.option("--new", is_flag=True, help="Make a new request even when OUT holds a usable one.")
@home_option
@log_option
@json_option
def request(
    weights: str,
    name: str,
    sealed: Path,
    hub: str,
    purpose: str,
    end_use: str | None,
    tenant_uses: dict[str, str],
    determination: int,
    days: int,
    lease: int,
    opens: int,
    egress: int,
    retention: int,
    organisations: int,
    required: Sequence[str],
    revoked_by: str,
    head_age: int | None,
    hardware: Sequence[str],
    software_only: bool,
    older_release: str | None,
    override: str | None,
    out: Path,
    new: bool,
    home: Home,
    log: str | None,
    as_json: bool,
) -> None:
    r"""Write a request for exactly one release; nothing is signed yet. Safe to repeat.

    \b
    mythos grant request --weights sha256:… --name my-model --sealed sealed/my-model --hub host \
        --determination 4 --days 30 --out request.json
    """
    from dataclasses import replace

    from mythos._base.files import write_atomic
    from mythos.cli._session import log_client
    from mythos.custody import read_manifest, read_request, request_digest
    from mythos.custody.approval import SOFTWARE_ONLY, check_new, check_request, request_bytes
    from mythos.custody.sealed import ANY_HUB
    from mythos.evidence.predicates import Determination, GrantRequest, Seal
    from mythos.home.party import follower
    from mythos.units import Digest, Instant

    client = log_client(home, log)
    known = min(determination + 1, client.status()["acknowledged"])  # it may have been logged just now
    record = follower(home, client).update(at_least=known)
    seal = read_manifest(sealed)
    manifest = seal.digest
    if seal.hub not in {ANY_HUB, hub}:
        raise GrantError(
            "sealed for another hub",
            expected=f"--hub {seal.hub}",
            found=hub,
            code="other_hub",
            advice=f"Have it sealed for that one: --hub {seal.hub} --purpose export:{hub}",
        )
    leaf = next((Digest(e.leaf) for e, s in record.all(Seal) if s.manifest == manifest), None)
    law = next(((Digest(e.leaf), d) for e, d in record.all(Determination) if e.index == determination), None)
    if leaf is None or law is None:
        raise InputError(
            f"the log does not contain the {('seal' if leaf is None else 'determination')}",
            expected=f"the seal with manifest {manifest}" if leaf is None else f"index {determination}",
            advice="Run `mythos seal` again; it logs what it made."
            if leaf is None
            else "See: mythos log show",
        )
    named = (record.root.platforms if record.root else None) or {}
    if bool(hardware) == software_only and (hardware or named):
        raise InputError(
            "give exactly one of --hardware and --software-only",
            found=f"the trust root names {', '.join(named) or 'no platform'}",
        )
    now = Instant.now()
    new_request = GrantRequest(
        version=3,
        model=name,
        weights=Digest.parse(weights),
        manifest=manifest,
        seal=leaf,
        hub=_hub(record, hub),
        purpose=purpose,
        legs=law[1].legs,
        determination=law[0],
        not_before=now,
        not_after=now.plus(days * 86_400),
        lease_seconds=lease,
        max_opens=opens,
        egress_bytes_per_day=egress,
        retention_days=retention,
        organisations_required=organisations,
        override=override,
        nonce=secrets.token_hex(16),
        release=seal.release,
        older_release=older_release,
        required_organisations=tuple(sorted(set(required))),
        approvers_revoke=revoked_by == "approvers",
        head_seconds=head_age,
        hardware=tuple(hardware),
        software_only=not hardware,
        end_use=end_use or ("civil" if tenant_uses else None),
        tenant_uses=tenant_uses or None,
    )
    if out.exists() and not new:
        existing = read_request(out.read_bytes())
        timed = {"not_before": existing.not_before, "not_after": existing.not_after, "nonce": existing.nonce}
        new_request = (
            existing
            if replace(new_request, **timed) == existing and existing.not_after.since(now) > _USABLE
            else new_request
        )
    refused = check_request(new_request, record) or check_new(new_request, record)
    if refused is not None:
        raise _refusal(refused)
    write_atomic(out, request_bytes(new_request))
    if new_request.software_only:
        say(f"the host is granted as {SOFTWARE_ONLY}")
    document = {
        "request": str(out),
        "digest": str(request_digest(new_request)),
        "notAfter": str(new_request.not_after),
    }
    emit(document, as_json=as_json, line=f"{out}: request {document['digest']} until {new_request.not_after}")


@command.command()
@click.argument("file", type=_FILE)
@click.option(
    "--max-lease", type=click.IntRange(min=1), metavar="SECONDS", help="A shorter lease than was asked for."
)
@click.option("--until", metavar="TIME", help="An earlier end than was asked for.")
@click.option("--yes", is_flag=True, help="Sign without asking; needed when there is no terminal.")
@home_option
@as_option("approver-a")
@log_option
@json_option
def approve(
    file: Path,
    max_lease: int | None,
    until: str | None,
    yes: bool,
    home: Home,
    party: str,
    log: str | None,
    as_json: bool,
) -> None:
    r"""Show the request in FILE, then sign and log your approval of it.

    \b
    mythos grant approve request.json --as approver-a
    """
    from mythos.cli._session import log_client
    from mythos.custody import read_request
    from mythos.custody.approval import check_new, check_request, describe
    from mythos.evidence import Envelope, Subject
    from mythos.evidence.predicates import Approval
    from mythos.home.party import follower, signing_key
    from mythos.units import Digest, Instant

    data = file.read_bytes()
    grant_request, key = read_request(data), signing_key(home, party)
    client = log_client(home, log)
    record = follower(home, client, party).update()
    shown = describe(data, record)
    for label, value in shown:
        say(f"  {label:10} {value}")
    refused = check_request(grant_request, record) or check_new(grant_request, record)
    if refused is not None:
        raise _refusal(refused)
    roles = record.trust.roles.items() if record.trust else ()
    role = next(
        (
            name
            for name, definition in roles
            if key.id in definition.keys and Approval.NAME in definition.acts
        ),
        "",
    )
    if not role:
        raise InputError(
            f"{key.id} is not an approver", expected="a key that has this role in the trust root"
        )
    if not yes:
        if not sys.stdin.isatty():
            raise InputError(
                "cannot ask for confirmation without a terminal",
                advice="Read the lines above, then add --yes.",
            )
        click.confirm(f"Sign this as {key.id}?", abort=True, err=True)
    act = Approval(
        request=Digest.of(data),
        role=role,
        organisation=record.organisation(key.id),
        not_before=grant_request.not_before,
        not_after=Instant.parse(until) if until else grant_request.not_after,
        max_lease_seconds=max_lease or grant_request.lease_seconds,
        override=grant_request.override,
        approved_at=Instant.now(),
    )
    statement = act.statement(Subject(grant_request.model, grant_request.weights))
    place = act_once(
        home, party, log, f"approval:{act.request}", lambda: Envelope.sign(statement, key).to_bytes()
    )
    client.wait(place.index + 1)
    logged = Approval.of(Envelope.parse(client.entries(place.index, place.index + 1)[0]).statement())
    if (until and logged.not_after > act.not_after) or (max_lease and logged.max_lease_seconds > max_lease):
        raise InputError(
            "you already approved this request with wider limits, and that approval stands",
            found=f"until {logged.not_after}, with leases of {logged.max_lease_seconds} s",
            advice="Ask for a new request, and revoke any grant that is issued for this one.",
        )
    document = {
        "request": str(act.request),
        "approval": f"sha256:{place.leaf_hash.hex()}",
        "organisation": act.organisation,
        "index": place.index,
        "shown": dict(shown),
    }
    emit(document, as_json=as_json, line=f"{act.organisation} approved {act.request}")


@command.command()
@click.argument("file", type=_FILE)
@click.option(
    "--release",
    "releases",
    multiple=True,
    metavar="KEYNAME=ADDRESS",
    help="An approver's release service. Default: the home's own sockets. Repeatable.",
)
@click.option(
    "--shares",
    type=click.Path(path_type=Path, file_okay=False),
    help="Write the encrypted key shares to this folder instead of sending them.",
)
@click.option("--keys", type=_FILE, help="For an adapter made by `mythos sandbox`: its keys.json.")
@home_option
@as_option("owner")
@log_option
@json_option
def issue(
    file: Path,
    releases: Sequence[str],
    shares: Path | None,
    keys: Path | None,
    home: Home,
    party: str,
    log: str | None,
    as_json: bool,
) -> None:
    r"""Collect FILE's approvals, split a fresh key, log the grant and deposit the shares. Safe to repeat.

    \b
    mythos grant issue request.json
    mythos grant issue request.json --shares ./carry   # then: mythos release deposit carry/approver-b.share
    """
    from mythos._base.files import private_folder, write_atomic
    from mythos.cli._session import log_client
    from mythos.custody import Refused, owner, read_request, request_digest
    from mythos.custody.grant import approvals_of, check, check_approvals
    from mythos.custody.inside import Kept
    from mythos.evidence import Envelope, Subject
    from mythos.evidence.predicates import Grant
    from mythos.home.party import follower, signing_key
    from mythos.units import Digest, Instant

    grant_request, key, folder = read_request(file.read_bytes()), signing_key(home, party), home.party(party)
    client = log_client(home, log)
    view = follower(home, client, party)
    record, now = view.update(), Instant.now()
    quorum = check_approvals(
        grant_request, approvals_of(grant_request, record, now), record, max(now, record.time)
    )
    if isinstance(quorum, Refused):
        raise _refusal(quorum)
    if keys is not None:
        issued = Kept.parse(keys.read_bytes()).issue(grant_request.manifest, quorum)
        if isinstance(issued, Refused):
            raise _refusal(issued)
    else:
        epoch = 1 + sum(grant.request.manifest == grant_request.manifest for _, grant in record.all(Grant))
        issued = owner.prepare(folder, grant_request, quorum, record.keys, epoch=epoch)

    def make() -> bytes:
        act = owner.grant_act(grant_request, quorum, issued, Instant.now())
        return Envelope.sign(
            act.statement(Subject(grant_request.model, grant_request.weights)), key
        ).to_bytes()

    place = act_once(home, party, log, f"grant:{request_digest(grant_request)}", make)
    leaf = Digest(place.leaf_hash)
    granted = check(leaf, view.update(at_least=place.index + 1), now)
    if isinstance(granted, Refused):
        raise _refusal(granted)
    addresses = {name: address for name, _, address in (item.partition("=") for item in releases)}
    for approver, message in owner.deposits(issued, leaf, key).items():
        name = approver.partition("+")[0]
        if shares is not None:
            write_atomic(private_folder(shares) / f"{name}.share", message, mode=0o600)
        else:
            _deposit(addresses.get(name) or home.address(f"release-{name}"), message)
    document = {
        "grant": str(leaf),
        "index": place.index,
        "notAfter": str(granted.not_after),
        "leaseSeconds": granted.lease_seconds,
        "organisations": sorted({share.organisation for share in granted.shares}),
    }
    emit(document, as_json=as_json, line=f"grant {leaf} until {granted.not_after}")


@command.command()
@click.argument("target", metavar="FILE|GRANT")
@home_option
@log_option
@json_option
def show(target: str, home: Home, log: str | None, as_json: bool) -> None:
    """Show a request file, or a grant and whether it is valid now."""
    from mythos.cli._session import log_client
    from mythos.custody import Refused
    from mythos.custody.approval import describe
    from mythos.custody.grant import check
    from mythos.home.party import follower
    from mythos.units import Digest, Instant

    record = follower(home, log_client(home, log)).update()
    state: dict[str, Any] = {}
    if Path(target).is_file():
        data = Path(target).read_bytes()
    else:
        verdict = check(Digest.parse(target), record, Instant.now())
        data = _granted_request(Digest.parse(target), record)
        if isinstance(verdict, Refused):
            state = {"state": verdict.code, "reason": verdict.reason, "cite": verdict.cite}
        else:
            state = {
                "state": "granted",
                "opens": len(record.opens(verdict.leaf)),
                "until": str(verdict.not_after),
            }
            if verdict.request.hardware:
                state["proved"] = _last_attestation(verdict.leaf, record)
    shown = describe(data, record) if data else []
    lines = [f"  {label:10} {value}" for label, value in [*shown, *state.items()]]
    emit({**dict(shown), **state}, as_json=as_json, line="\n".join(lines))


@command.command()
@click.argument("grant")
@click.option("--wait", default=60.0, show_default=True, help="Seconds to wait for the hub's answer.")
@home_option
@as_option("host")
@hub_option
@json_option
def take(grant: str, wait: float, home: Home, party: str, hub: str | None, as_json: bool) -> None:
    r"""Switch this home's running hub to GRANT, a new grant for the same sealed weights.

    Its engine stays the same process: answers are not interrupted, and the weights are not opened again. A
    hub without an open engine, because its grant ended, opens one under this.

    \b
    mythos grant take sha256:… --as host
    """
    import json
    import time

    from mythos.hub import open_store
    from mythos.hub.backends.sealed import TAKE, TAKEN
    from mythos.units import Digest

    leaf = str(Digest.parse(grant))
    with open_store(hub_folder(home, party, hub), exclusive=False) as store:
        store.set_fact(TAKEN, b"")
        store.set_fact(TAKE, leaf.encode())
        deadline = time.monotonic() + wait
        while not (answer := store.fact(TAKEN)) and time.monotonic() < deadline:
            time.sleep(0.1)
    if not answer:
        raise HubError(
            f"the hub did not answer within {wait:g} s",
            advice="It will use the grant when it starts: mythos serve",
        )
    _, problem = json.loads(answer)
    if problem:
        raise GrantError("the hub could not switch and keeps its current grant", found=problem)
    emit({"grant": leaf, "taken": True}, as_json=as_json, line=f"the hub now runs under {leaf}")


@command.command()
@click.argument("grant")
@click.option("--reason", required=True, help="Why; this is written to the log.")
@home_option
@as_option("owner")
@log_option
@json_option
def revoke(grant: str, reason: str, home: Home, party: str, log: str | None, as_json: bool) -> None:
    """End GRANT: no further release or renewal; a hub that can reach the log ends its engine at once.

    The owner can revoke. So can each approving organisation, unless the request said --revoked-by owner.
    """
    document = revoke_grant(home, party, log, grant, reason)
    line = f"revoked; readable at the hub until {document['readableUntil']} at most"
    emit(document, as_json=as_json, line=line)


def revoke_grant(home: Home, party: str, log: str | None, grant: str, reason: str) -> dict[str, Any]:
    """Sign and log a revocation; return its index and until when the weights can still be read."""
    from mythos.cli._session import log_client
    from mythos.evidence import Envelope, Subject
    from mythos.evidence.predicates import Grant, Revocation
    from mythos.home.party import follower, signing_key
    from mythos.units import Digest, Instant

    leaf, key = Digest.parse(grant), signing_key(home, party)
    with log_client(home, log) as client:
        record = follower(home, client, party).update()
    logged = record.act(leaf, Grant)
    if logged is None:
        raise InputError("the log contains no such grant", found=grant, advice="See: mythos log show")
    if not record.may_revoke([key.verify_key.id], leaf):
        others = ", or an organisation that approved it" * logged[1].request.approvers_revoke
        raise GrantError(
            f"{key.verify_key.id} may not revoke this grant", expected=f"the owner{others}", code="other_role"
        )
    grant_request = logged[1].request
    act = Revocation(leaf, reason, Instant.now())
    statement = act.statement(Subject(grant_request.model, grant_request.weights))
    # Not waited for: whoever can read it obeys it, witnessed or not.
    place = act_once(home, party, log, f"revocation:{leaf}", lambda: Envelope.sign(statement, key).to_bytes())
    readable = Instant.now().plus(grant_request.lease_seconds)
    return {
        "grant": grant,
        "index": place.index,
        "readableUntil": str(min(readable, grant_request.not_after)),
    }


def _last_attestation(leaf: Digest, record: Record) -> str:
    """Describe the host's latest attestation, as logged by an approver."""
    from mythos.evidence.predicates import Release

    releases = [release for _, release in record.all(Release) if release.grant == leaf and release.platform]
    return f"{releases[-1].platform}, by evidence {releases[-1].evidence}" if releases else "nothing yet"


def _granted_request(leaf: Digest, record: Record) -> bytes:
    from mythos.custody.approval import request_bytes
    from mythos.evidence.predicates import Grant

    logged = record.act(leaf, Grant)
    return request_bytes(logged[1].request) if logged else b""


def _hub(record: Record, name: str) -> HubIdentity:
    from mythos.evidence.predicates import HubIdentity

    keys = [key for keyid, key in record.keys.items() if keyid.partition("+")[0] == name]
    if len(keys) != 1:
        raise InputError(f"the trust root names no hub {name!r}", expected="one key of that name")
    return HubIdentity(name, keys[0].vkey, keys[0].organisation, keys[0].country)


def _deposit(address: str, message: bytes) -> None:
    import json

    from mythos._base.http import Peer

    with Peer(address) as peer:
        reply = peer.request("POST", "/v1/share", message)
    if reply.status == 200:
        return
    try:
        problem = json.loads(reply.body)
        refusal = GrantError(problem["message"], found=problem["found"], code=problem["code"])
    except (ValueError, KeyError, TypeError) as error:
        raise NetworkError(
            f"the release service at {address} answered with HTTP {reply.status}",
            advice="Check the address given with --release, then run this command again.",
        ) from error
    raise refusal


def _refusal(refused: Refused) -> GrantError:
    return GrantError(refused.reason, found=refused.cite, code=refused.code)
