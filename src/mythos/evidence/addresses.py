"""The services that a trust root lists, and the lines that carry them in a trust policy.

A party needs the log's address and TLS issuer before it can read a trust root from that log, so the policy
repeats them. They are comments there, because the policy's format has no line for them:

    # trust-root 1
    # service log log https://developer.example:7000 MIIB…
    # service release approver-b https://ministry.example:7002 MIIB…
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, Self

from mythos.evidence.trust import Trust
from mythos.evidence.trust_fields import HOST_NAME

LOG: Final = "log"
"""The name and the kind of the log's service. Every other service has the name of its key."""

_VERSION_LINE: Final = re.compile(r"^# trust-root ([0-9]{1,15})$", re.MULTILINE)
_SERVICE_LINE: Final = re.compile(
    rf"^# service ([a-z]+) (\S+) https://\[?({HOST_NAME})\]?:([0-9]{{1,5}}) ([A-Za-z0-9+/=]+)$", re.MULTILINE
)


class ListedAddress(str):
    """An address from the trust root, which can be looked up again, since a later root may move its service.

    It is a string so that it passes wherever a typed address does. Whoever keeps a connection for long calls
    `present_address` before using it.
    """

    __slots__ = ("look_up",)
    look_up: Callable[[], str | None]

    def __new__(cls, address: str, look_up: Callable[[], str | None]) -> Self:
        """Join an address with the function that returns the present one, or None if it is not listed."""
        listed = super().__new__(cls, address)
        listed.look_up = look_up
        return listed

    def __getnewargs__(self) -> tuple[str, Callable[[], str | None]]:  # pyright: ignore[reportIncompatibleMethodOverride]
        return str(self), self.look_up


def present_address(address: str) -> str:
    """Return where the trust root now has the service at this address. A typed address never moves."""
    if not isinstance(address, ListedAddress):
        return address

    return ListedAddress(address.look_up() or address, address.look_up)


@dataclass(frozen=True, slots=True)
class Service:
    """Where a party listens.

    Attributes:
        kind: `log`, `witness`, `release`, `hub`, or `client` for a key whose roles need no service.
        name: the name of its key, or `log`.
        host: a DNS name or an IP address.
        port: its HTTPS port.
        issuer: the certificate (DER, in base64) that signs the host's TLS certificates.
    """

    kind: str
    name: str
    host: str
    port: int
    issuer: str

    @property
    def address(self) -> str:
        """The URL at which the other parties reach it."""
        host = f"[{self.host}]" if ":" in self.host else self.host  # a URL has an IPv6 address in brackets
        return f"https://{host}:{self.port}"


@dataclass(frozen=True, slots=True)
class Addresses:
    """The services of one version of the trust root. Version 0 stands for no trust root."""

    version: int = 0
    services: tuple[Service, ...] = ()

    @classmethod
    def of(cls, trust: Trust) -> Self:
        """List the services whose keys belong to the organisation that runs their host."""
        services: list[Service] = []

        for host in trust.hosts:
            for name, port in sorted(host["ports"].items()):
                kind = _service_kind(trust, host["organisation"], name)
                if kind is not None:
                    services.append(Service(kind, name, host["name"], port, host["issuer"]))

        return cls(trust.version, tuple(services))

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read the lines that `lines` wrote, and pass over all others."""
        version_line = _VERSION_LINE.search(text)
        version = int(version_line[1]) if version_line else 0

        services = [
            Service(kind, name, host, int(port), issuer)
            for kind, name, host, port, issuer in _SERVICE_LINE.findall(text)
        ]
        return cls(version, tuple(services))

    def lines(self) -> list[str]:
        """Format the services as comments of a policy."""
        lines = [f"# trust-root {self.version}"]
        for service in self.services:
            lines.append(f"# service {service.kind} {service.name} {service.address} {service.issuer}")
        return lines


def _service_kind(trust: Trust, organisation: str, name: str) -> str | None:
    """Return what an organisation's key of this name serves, or None if it has no such key."""
    # Protocol 5.2, `Host`: `log` counts only if the host's organisation has any key.
    own_keyids = {keyid for keyid, holder in trust.organisations.items() if holder == organisation}
    if name == LOG:
        return LOG if own_keyids else None

    # Protocol 5.2, `Host`: another service counts only if it has a witness or a key of that name.
    if any(key.name == name and trust.witnessing.get(key.id) == organisation for key in trust.witnesses):
        return "witness"
    named_keyids = {keyid for keyid in own_keyids if trust.keys[keyid].name == name}
    if not named_keyids:
        return None

    # A root does not state a service's kind. It follows from the statements that the key may sign.
    acts: set[str] = set()
    for role in trust.roles.values():
        if role.keys & named_keyids:
            acts.update(role.acts)

    if "approval" in acts:
        return "release"
    if acts & {"opened", "receipt-batch"}:
        return "hub"
    return "client"
