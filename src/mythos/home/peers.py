"""A data directory's role and its peers: the defaults of `--as`, `--log`, `--release` and the like.

    peers = find_peers(home)
    peers.parties               # ["approver-b", "witness"]
    peers.address("log")        # "https://developer.example:7000"

An address comes from the first of these that has it: a typed option (which the caller applies), mythos.toml,
the trust root's hosts, and a socket in the data directory. The hosts are known without asking the log. The
trust policy brings them, and `remember_peers` records those of every later trust root that is read.
A running service follows them: see `ListedAddress` and `ReleaseAddresses`.
"""

from __future__ import annotations

import contextlib
import ipaddress
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

from mythos._base.files import write_atomic
from mythos.evidence.addresses import LOG, Addresses, ListedAddress, Service
from mythos.evidence.note import decode64
from mythos.home.paths import HomePaths
from mythos.units import Digest

if TYPE_CHECKING:
    from mythos.evidence.trust import Trust

LEARNED: Final = "peers.txt"
"""The file in a home with the services of a trust root that is newer than the policy."""

_RELEASE_PREFIX: Final = "release-"
_KINDS: Final = {
    "owner": LOG,
    "approver-a": "release",
    "approver-b": "release",
    "host": "hub",
    "witness": "witness",
}
"""The kind of service that each party of a first trust root runs."""


@dataclass(frozen=True)
class Peers:
    """What a data directory knows about its own parties and the others.

    A service is called `log`, `release-KEYNAME`, or by the key name of its witness or hub.

    Attributes:
        home: the data directory.
        services: all services that the trust root lists, this machine's own included.
    """

    home: HomePaths
    services: tuple[Service, ...]

    @cached_property
    def parties(self) -> list[str]:
        """The parties whose private keys are in this data directory."""
        parties: list[str] = []
        for keys_folder in self.home.path.glob("*/keys"):
            party = keys_folder.parent.name
            if (keys_folder / f"{party}.key").exists():
                parties.append(party)

        return sorted(parties)

    @property
    def own(self) -> list[Service]:
        """The listed services whose keys are in this data directory."""
        key_names = {path.stem for path in self.home.path.glob("*/keys/*.key")}
        return [service for service in self.services if service.name in key_names]

    def party(self, usual: str) -> str:
        """Return the party that acts here in a command that is meant for `usual`, such as `host`.

        This is the default of `--as`. If the data directory lacks `usual`, and exactly one of its parties
        could take that role, that one acts.
        """
        if usual in self.parties:
            return usual

        if usual == "owner":  # Any party but a witness may sign a trust root, for example.
            candidates = [name for name in self.parties if self._kind_of(name) != "witness"]
        else:
            fitting_kinds = {_KINDS.get(usual), None}  # None is a party whose kind is not known.
            candidates = [name for name in self.parties if self._kind_of(name) in fitting_kinds]

        return candidates[0] if len(candidates) == 1 else usual

    def _kind_of(self, party: str) -> str | None:
        """Return the kind of service that a party runs: by the trust root, or else by the party's name."""
        listed_kinds = {service.name: service.kind for service in self.services}
        if party in listed_kinds:
            return listed_kinds[party]

        if party.endswith("witness"):
            return "witness"
        return _KINDS.get(party)

    def listed(self, service: str) -> Service | None:
        """Return what the trust root says about a service."""
        name = service.removeprefix(_RELEASE_PREFIX)
        for listed in self.services:
            if listed.name == name:
                return listed

        return None

    def address(self, service: str) -> str:
        """Return the address at which a service is reached."""
        if service in self._configured:
            return self._configured[service]

        listed = self.listed(service)
        if listed is None:
            return self.home.socket(service)

        home = replace(self.home, path=self.home.path.absolute())
        return ListedAddress(listed.address, partial(_listed_address, home, service))

    def listen_address(self, service: str) -> str:
        """Return the address on which one of this machine's services listens."""
        listed = self.listed(service)
        if listed is None:
            return self.home.socket(service)

        interface = interface_for(listed.host)
        if ":" in interface:  # A URL has an IPv6 address in brackets.
            interface = f"[{interface}]"

        return f"https://{interface}:{listed.port}"

    @property
    def releases(self) -> dict[str, str]:
        """The address of each approver's release service, by key name."""
        names = {service.name for service in self.services if service.kind == "release"}

        # If the log has no host, the first two approvers have none either, even if later parties do.
        if self.listed(LOG) is None:
            names |= {"approver-a", "approver-b"}

        # Others are in mythos.toml, or have a socket on this machine.
        sockets = self.home.runtime.glob(f"{_RELEASE_PREFIX}*.sock")
        with_socket = [path.stem for path in sockets]
        for service in (*self._configured, *with_socket):
            if service.startswith(_RELEASE_PREFIX):
                names.add(service.removeprefix(_RELEASE_PREFIX))

        return {name: self.address(_RELEASE_PREFIX + name) for name in sorted(names)}

    @property
    def witnesses(self) -> list[str]:
        """The addresses of the witnesses that the trust root lists with a host."""
        return [service.address for service in self.services if service.kind == "witness"]

    def host_name(self, service: str) -> str | None:
        """Return the listed host of a service as an HTTP request names it."""
        listed = self.listed(service)
        if listed is None:
            return None
        return f"[{listed.host}]" if ":" in listed.host else listed.host

    @property
    def issuers(self) -> dict[str, bytes]:
        """The certificate that signs each host's TLS certificates, in DER, by the host's name."""
        return {service.host: decode64(service.issuer) for service in self.services}

    @cached_property
    def _configured(self) -> Mapping[str, str]:
        """The addresses in mythos.toml.

        A home that runs every party (it has life.json) has no use for them. A restored copy must not use
        them, because they are its original's.
        """
        if not (self.home.path / "mythos.toml").exists() or (self.home.path / "life.json").exists():
            return {}

        from mythos.home.replicas import original_of  # an approver without this file loads neither module
        from mythos.home.settings import read_settings

        if original_of(self.home):
            return {}

        settings = read_settings(self.home)

        addresses: dict[str, str] = {}
        for release in settings.releases:
            name, _, address = release.partition("=")
            addresses[_RELEASE_PREFIX + name] = address

        if settings.log:
            addresses[LOG] = settings.log
        return addresses


@dataclass(frozen=True, eq=False)
class ReleaseAddresses(Mapping[str, str]):
    """The address of each approver's release service by its key name, as the home knows it at each look.

    Attributes:
        typed: the addresses that were given as options, which win.
    """

    home: HomePaths
    typed: Mapping[str, str]
    _seen: dict[str, str] = field(default_factory=dict[str, str])

    def _read(self) -> dict[str, str]:
        # An approver that has left stays known, because an open engine may have its share.
        self._seen.update(find_peers(self.home).releases)
        return {**self._seen, **self.typed}

    def __getitem__(self, name: str) -> str:
        return self._read()[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._read())

    def __len__(self) -> int:
        return len(self._read())


def _listed_address(home: HomePaths, service: str) -> str | None:
    listed = find_peers(home).listed(service)
    return listed.address if listed else None


def find_peers(home: HomePaths) -> Peers:
    """Read a data directory's role and peers from its files. Nobody is asked over the network."""
    return Peers(home, _newest_addresses(home).services)


def remember_peers(home: HomePaths, trust: Trust | None) -> None:
    """Record the services of a verified trust root that is in force, unless newer ones are known."""
    recorded = _newest_addresses(home)
    if trust is None or trust.version <= recorded.version:
        return
    if not trust.hosts and not recorded.services:  # There is no address to add, and none to remove.
        return

    policy_line = _policy_line(_read_if_present(home.policy))
    lines = [policy_line, *Addresses.of(trust).lines()]
    text = "\n".join(lines) + "\n"

    with contextlib.suppress(OSError):  # A full or read-only disk must not stop a reader of the log.
        write_atomic(home.path / LEARNED, text.encode())


def interface_for(host: str) -> str:
    """Return the IP address on which to listen so that `host` reaches this machine.

    A loopback host stays on loopback. For any other host, the service listens on all interfaces.
    """
    try:
        address = ipaddress.ip_address("127.0.0.1" if host == "localhost" else host)
    except ValueError:  # The host is a DNS name.
        return "0.0.0.0"  # noqa: S104 (the other parties connect from their own machines)

    if address.is_loopback:
        return str(address)
    return "::" if address.version == 6 else "0.0.0.0"  # noqa: S104


def _newest_addresses(home: HomePaths) -> Addresses:
    """Return the newest services. Those that were learned under another policy do not count."""
    policy = _read_if_present(home.policy)
    learned = _read_if_present(home.path / LEARNED)

    if learned.startswith(_policy_line(policy)):
        return Addresses.parse(learned)
    return Addresses.parse(policy)


def _policy_line(policy: str) -> str:
    """Return the first line of peers.txt, which names the policy under which the rest was learned."""
    return f"# policy {Digest.of(policy.encode())}"


def _read_if_present(path: Path) -> str:
    """Return a file's text, which is empty if there is no such file."""
    try:
        return path.read_text(encoding="utf-8", errors="replace")
    except (FileNotFoundError, NotADirectoryError):
        return ""
