"""`mythos access directory`: manages the tenants' directories that push users to a hub by SCIM."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._options import as_option, home_option, json_option
from mythos.cli._output import emit, say
from mythos.errors import AccessError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.access.identity.directory import Member, Tenant

employers_option = click.option(
    "--employers",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="A JSON object that maps SCIM `organization` values to entity ids.",
)


def directory_file(home: Home, party: str) -> Path:
    """Where a host keeps provisioned users."""
    return home.party(party) / "directives" / "directory.db"


def read_employers(path: Path) -> dict[str, str]:
    """Read the file given to `--employers`."""
    from mythos.access.people import read_object

    employers = read_object(path.read_bytes(), where=path.name)
    if not all(isinstance(entity, str) and entity for entity in employers.values()):
        raise AccessError(f"{path.name} must map names to entity ids", expected='{"Acme KK": "acme"}')
    return employers


@click.group()
def directory() -> None:
    """Let a tenant's directory (Entra ID, Okta) push its users to `mythos serve --scim`."""


@directory.command()
@click.argument("tenant")
@click.option("--days", type=float, help="How long pushed facts stay valid. Default: 180.")
@employers_option
@click.option("--issuer", metavar="URL", help="Match this issuer's Shared Signals to users by externalId.")
@home_option
@as_option("host")
@json_option
def connect(
    tenant: str,
    days: float | None,
    employers: Path | None,
    issuer: str | None,
    home: Home,
    party: str,
    as_json: bool,
) -> None:
    r"""Print the bearer token for TENANT's directory.

    Running it again replaces the token. Users, and settings that you do not give, are kept.

    \b
    mythos access directory connect acme --days 90
    """
    from mythos.access.identity.directory import Tenant, open_directory

    given: dict[str, Any] = {
        "days": days,
        "issuer": issuer,
        "employers": employers and read_employers(employers),
    }
    changes = {name: value for name, value in given.items() if value is not None}
    with open_directory(directory_file(home, party), write=True) as store:
        token = store.connect(replace(store.tenants().get(tenant, Tenant(tenant)), **changes))
    say("The token is shown only once. The SCIM base URL is the hub's address followed by /scim/v2.")
    emit({"tenant": tenant, "token": token}, as_json=as_json, line=token)


@directory.command()
@click.argument("tenant")
@home_option
@as_option("host")
@json_option
def users(tenant: str, home: Home, party: str, as_json: bool) -> None:
    """List TENANT's users with their person ids, which are the names for their API keys."""
    from mythos.access.identity.directory import open_directory

    path = directory_file(home, party)
    _connected(path, tenant)
    with open_directory(path) as store:
        members = [member for member in store.members() if member.tenant == tenant]
    members.sort(key=lambda member: member.person.id)
    rows = [
        member.person.to_dict() | {"user_name": member.user_name, "state": _state(member)}
        for member in members
    ]
    emit({"users": rows}, as_json=as_json, line="\n".join(map(_describe, members)) or "no users yet")


@directory.command()
@click.argument("tenant")
@click.option("--person", metavar="ID", help="Only this person. Default: all of the tenant's users.")
@home_option
@as_option("host")
@json_option
def confirm(tenant: str, person: str | None, home: Home, party: str, as_json: bool) -> None:
    """Renew pushed facts after TENANT has checked them again.

    This restarts their validity and restores facts that a Shared Signal withdrew. It reactivates nobody.
    """
    from mythos.access.identity.directory import open_directory
    from mythos.units import Instant

    path = directory_file(home, party)
    settings = _connected(path, tenant)
    with open_directory(path, write=True) as store:
        count = store.confirm(settings, person, Instant.now())
    if person is not None and not count:
        raise AccessError(
            f"no user has the id {person!r}", advice=f"Run: mythos access directory users {tenant}"
        )
    emit({"confirmed": count}, as_json=as_json, line=f"users confirmed: {count}")


@directory.command()
@click.argument("tenant")
@click.confirmation_option(prompt="Erase this tenant's users and refuse their keys for good?")
@home_option
@as_option("host")
@json_option
def disconnect(tenant: str, home: Home, party: str, as_json: bool) -> None:
    """Revoke TENANT's token and erase its users. Their API keys are refused from then on."""
    from mythos.access.identity.directory import open_directory

    path = directory_file(home, party)
    settings = _connected(path, tenant)
    with open_directory(path, write=True) as store:
        store.disconnect(settings)
    emit({"disconnected": tenant}, as_json=as_json, line=f"{tenant} is disconnected")


def _connected(path: Path, name: str) -> Tenant:
    from mythos.access.identity.directory import open_directory

    if path.exists():
        with open_directory(path) as store:
            if tenant := store.tenants().get(name):
                return tenant
    raise AccessError(f"{name!r} has no directory", advice=f"Run: mythos access directory connect {name}")


def _state(member: Member) -> str:
    return "active" if member.active else "inactive" if member.user_name else "deleted"


def _describe(member: Member) -> str:
    known = [name for name, value in member.person.facts._asdict().items() if value is not None]
    facts = f"{', '.join(known)} until {member.person.verified_until}" if known else "no facts"
    return f"{member.person.id}  {_state(member)}  {facts}"
