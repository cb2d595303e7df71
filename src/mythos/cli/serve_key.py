"""`mythos serve-key`: create, list and revoke a hub's API keys."""

from __future__ import annotations

from dataclasses import asdict
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._options import as_option, home_option, hub_option, json_option
from mythos.cli._output import emit, say
from mythos.errors import InputError
from mythos.home.layout import Home, hub_folder

if TYPE_CHECKING:
    from mythos.hub.storage.store import Scope, Store

_MOST_DAYS = 36_500


@click.group()
def command() -> None:
    """Manage a hub's API keys, also while it runs."""


@command.command()
@click.option("--name", required=True, help="The tenant that the key belongs to.")
@click.option(
    "--scope",
    type=click.Choice(["use", "metrics", "operate"]),
    default="use",
    show_default=True,
    help="What the key may access. use: the API; metrics: only /metrics; operate: both, and the "
    "operator's pages.",
)
@click.option("--days", type=click.FloatRange(min=0, min_open=True), help="Expire after this many days.")
@click.option("--requests", type=click.IntRange(min=1), help="Limit on requests per minute.")
@click.option("--tokens", type=click.IntRange(min=1), help="Limit on input and output tokens per minute.")
@click.option("--at-once", type=click.IntRange(min=1), help="Limit on concurrent requests.")
@click.option(
    "--country", metavar="CC[,CC]", help="Refuse the key's requests unless the hub is in this country."
)
@home_option
@as_option("host")
@hub_option
@json_option
def new(
    name: str,
    scope: Scope,
    days: float | None,
    requests: int | None,
    tokens: int | None,
    at_once: int | None,
    country: str | None,
    home: Home,
    party: str,
    hub: str | None,
) -> None:
    r"""Create a key and print it once; the hub stores only its hash.

    \b
    mythos serve-key new --name acme
    mythos serve-key new --name acme --days 90 --requests 60 --tokens 100000 --at-once 4
    """
    from mythos.hub import open_store
    from mythos.hub.serving.residency import country_codes
    from mythos.hub.storage.quotas import Quota
    from mythos.units import Instant

    if not name.strip() or not name.replace("\u3000", " ").isprintable():
        raise InputError("--name must name the tenant, on one line", found=repr(name))
    if days is not None and not days <= _MOST_DAYS:
        advice = "Leave it out for a key that does not expire."
        raise InputError(f"--days must be at most {_MOST_DAYS}", found=str(days), advice=advice)
    if country is not None and not country_codes(country):
        raise InputError("--country takes ISO 3166-1 codes", expected="JP, or JP,KR", found=country)
    _require_hub(home, party)
    _warn_if_no_hub_is_here(home, party, hub)
    countries = country and ",".join(country_codes(country))
    now = Instant.now()
    ends = None if days is None else now.plus(days * 86_400)
    with open_store(hub_folder(home, party, hub), exclusive=False) as store:
        key = store.add_key(
            name, scope, now, ends=ends, quota=Quota(requests, tokens, at_once), countries=countries
        )
        missed = _propagate(store, home, party, hub)
    document = {"key": key, "id": key.split("-")[1], "tenant": name, "scope": scope, **missed}
    emit(document | ({"ends": str(ends)} if ends else {}), key)


def _require_hub(home: Home, party: str) -> None:
    """Refuse a party that has no key here while another hub has, since no hub would know the API key."""
    from mythos.home.peers import find_peers

    held = find_peers(home).parties
    hubs = [name for name in held if (home.path / name / "hub.db").exists()]
    if hubs and party not in held:
        raise InputError(
            f"this data directory has no hub {party!r}",
            expected=" or ".join(f"--as {name}" for name in hubs),
            code="no_party",
        )


def _warn_if_no_hub_is_here(home: Home, party: str, hub: str | None) -> None:
    """A key may be made before its hub's first start, so a mistyped name or machine cannot be refused."""
    from mythos.home.peers import find_peers
    from mythos.operations.serve.replicas import is_issuer

    peers = find_peers(home)
    listed = peers.listed(party)

    if listed and party not in peers.parties and not is_issuer(home, party):
        say(f"warning: the hub {party} runs on {listed.host}, and does not know a key that is made here")
    elif hub and not (home.path / party / "hubs" / hub).exists():
        say(f"warning: no hub {hub!r} has run here. Only `mythos serve --hub {hub}` will accept this key.")


@command.command(name="list")
@home_option
@as_option("host")
@hub_option
@json_option
def list_keys(home: Home, party: str, hub: str | None) -> None:
    """List the keys with their tenant, scope, limits and expiry."""
    from mythos.hub import open_store
    from mythos.operations.api_keys import fetch_for_issuer
    from mythos.units import Instant

    with open_store(hub_folder(home, party, hub), exclusive=False) as store:
        fetch_for_issuer(store, home, party)
        rows = store.issued_keys()
    now = Instant.now()
    listed: list[dict[str, Any]] = []
    for row in rows:
        over = row.ends is not None and row.ends.micros <= now.micros
        state = "revoked" if row.revoked else "ended" if over else "open"
        about = {"id": row.caller.key, "tenant": row.caller.tenant, "scope": row.caller.scope, "state": state}
        times = {"created": str(row.created), "ends": str(row.ends) if row.ends else None}
        listed.append(about | times | asdict(row.caller.quota) | {"countries": row.caller.countries})
    emit({"keys": listed}, "\n".join(map(_format_key, listed)) or "no keys yet")


def _format_key(key: dict[str, Any]) -> str:
    units = {"requests": "requests/min", "tokens": "tokens/min", "at_once": "at once"}
    limits = [f"{key[name]} {unit}" for name, unit in units.items() if key[name] is not None]
    limits += [f"only in {key['countries']}"] if key["countries"] else []
    ends = [f"until {key['ends'][:16]}Z"] if key["ends"] else []
    return "  ".join([key["id"], f"{key['state']:8}{key['scope']:9}{key['tenant']}", *ends, *limits])


@command.command()
@click.argument("identifier", metavar="ID")
@home_option
@as_option("host")
@hub_option
@json_option
def revoke(identifier: str, home: Home, party: str, hub: str | None) -> None:
    """Revoke the key with this ID (the part after `mk-`). The next request with it gets HTTP 401."""
    from mythos.hub import open_store
    from mythos.operations.api_keys import fetch_for_issuer
    from mythos.units import Instant

    with open_store(hub_folder(home, party, hub), exclusive=False) as store:
        fetch_for_issuer(store, home, party)
        if not store.revoke_key(identifier, Instant.now()):
            raise InputError("no such key, or it is already revoked", found=identifier)
        missed = _propagate(store, home, party, hub)
    line = f"{identifier} is revoked" + (", but not yet at every replica" if missed else "")
    emit({"id": identifier, "revoked": True, **missed}, line)


def _propagate(store: Store, home: Home, party: str, hub: str | None) -> dict[str, list[int]]:
    """Propagate a change of keys. Return the replicas that were not reached, as fields for `--json`."""
    from mythos.operations.api_keys import share_change

    missed = share_change(store, home, party, hub)
    return {"unreachedReplicas": missed} if missed else {}
