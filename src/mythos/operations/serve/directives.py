"""Set up a hub's enforcement of directives (signed access orders), and its sources of facts about people."""

from __future__ import annotations

import asyncio
import logging
import signal
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from starlette.routing import Route

from mythos._base.extras import require
from mythos._base.files import private_folder
from mythos._base.proxy import authority
from mythos.access.identity.directory import open_directory
from mythos.access.ledger import replica_name
from mythos.errors import InputError
from mythos.evidence.addresses import LOG, Addresses, ListedAddress
from mythos.home.layout import Home
from mythos.home.party import Party, policy_of
from mythos.home.peers import find_peers
from mythos.home.settings import HomeSettings
from mythos.home.stored_view import stored_record
from mythos.hub.policy.directives import Enforcement
from mythos.hub.policy.people import Orders
from mythos.hub.policy.people_replica import PeopleReplica
from mythos.hub.policy.people_sync import PeopleSync
from mythos.hub.policy.signals import Signals, read_transmitter
from mythos.hub.serving.admission import Admission
from mythos.hub.storage.receipts import Receipts
from mythos.operations.people import directory_file

_LOG: Final = logging.getLogger(__name__)


def following_the_owner(party: Party, address: str) -> str:
    """Let a directive service's address move with the log, if it names a host that has or had the log.

    The trust root does not list that service. It runs beside the log, since both need the owner's keys.
    """
    log = find_peers(party.home).listed(LOG)
    if log is None or not address.startswith("https:"):
        return address

    log_hosts = {log.host}
    for _, trust in stored_record(party).trusts:
        log_hosts |= {service.host for service in Addresses.of(trust).services if service.kind == LOG}

    if urlsplit(address).hostname not in log_hosts:
        return address
    return ListedAddress(address, partial(_beside_the_log, Home(party.home.path.absolute()), address))


def _beside_the_log(home: Home, address: str) -> str:
    """Give an address the log's host, unless the trust root still lists the one that it has."""
    peers = find_peers(home)
    log = peers.listed(LOG)
    url = urlsplit(address)
    if log is None or url.hostname in peers.issuers:
        return address

    return url._replace(netloc=authority(log.host, url.port)).geturl()


def enforcement_factories(
    home: Home, party: str, settings: HomeSettings
) -> tuple[
    Callable[[Admission, Receipts], Enforcement] | None, Callable[[Enforcement], Sequence[Route]] | None
]:
    """Return factories for a hub's enforcement and identity routes; both `None` without `directives`.

    Raises:
        InputError: an option about people is given without a directive service.
        NoTrustError: the home has no policy to verify directives with.
        AccessError: the persons or entities file is invalid.
    """
    address = settings.directives
    persons = settings.persons
    entities = settings.entities
    transmitter = settings.signals
    scim = settings.scim
    replica = settings.replica
    directory = directory_file(home, party)
    received = directory.with_name("signals.jsonl")
    copies = PeopleReplica(directory, received, replica) if replica else None
    if copies and copies.recover():
        _LOG.warning("restored: later changes to provisioned users or Shared Signals, from the replica")
    if address is None:
        if persons or entities or transmitter or scim:
            raise InputError("--persons, --entities, --signals and --scim need --directives ADDRESS")
        _require_no_users(directory, "deactivated ones would not be refused")
        return None, None
    if len(settings.peers) > 1:
        _require_no_users(
            directory, "replicas do not share them, so deactivated ones would not be refused by all"
        )
    policy = policy_of(home)
    signals = _signals(received, transmitter)
    roster = PeopleSync(persons, entities, directory, signals)
    provisioning: Sequence[Route] = ()
    if scim:
        require("scim", "--scim")
        from mythos.hub.scim.endpoint import ScimEndpoint

        provisioning = ScimEndpoint(directory, roster.sync).routes()
    folder = home.party(party)

    def make(admission: Admission, receipts: Receipts) -> Enforcement:
        orders = Orders(address, policy, roster.people, replica_name(receipts.signer.name, receipts.replica))
        enforcement = Enforcement(orders, folder, receipts.signer, admission, receipts)
        roster.on_change = enforcement.meet
        roster.start_polling()
        if copies:
            copies.start_copying()
        asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, roster.try_reload)
        return enforcement

    def routes(enforcement: Enforcement) -> Sequence[Route]:
        return [*provisioning, *(signals.routes(enforcement) if signals else ())]

    return make, routes


def _require_no_users(directory: Path, why: str) -> None:
    """Keep a forgotten option from giving deactivated users their access back."""
    if not directory.exists():
        return
    with open_directory(directory) as store:
        if store.revision():
            raise InputError(
                f"this home has users from a directory, and {why}",
                advice="Use `mythos serve --directives ADDRESS` or `mythos up --scim`. To do without, revoke "
                f"their keys, then delete {directory} and its copy in the replica folder.",
            )


def _signals(received: Path, transmitter: Path | None) -> Signals | None:
    """Return the Shared Signals receiver, or `None` if no transmitter is configured.

    Raises:
        AccessError: the configuration is invalid.
    """
    if transmitter is None:
        if received.exists():
            _LOG.warning("warning: without --signals, facts that earlier signals withdrew are valid again")
        return None
    require("oidc", "--signals")
    private_folder(received.parent)
    return Signals(received, *read_transmitter(transmitter))
