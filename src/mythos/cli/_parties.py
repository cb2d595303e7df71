"""Load a party's keys, its trust policy and its view of the log."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from mythos.cli._shared import Home, check_party
from mythos.errors import InputError, NoTrustError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from mythos.custody.approver import Follower, KeyPair
    from mythos.custody.keys import HpkePrivateKey
    from mythos.evidence.client import LogClient
    from mythos.evidence.monitor import Reading
    from mythos.evidence.note import SigningKey
    from mythos.evidence.policy import Policy
    from mythos.evidence.statement import Envelope

JUDGED: Final = "judged-log.json"
"""The file in a party's folder that caches the log as read up to a witnessed checkpoint."""

READ_DECISIONS: Final = "read-decisions.json"
READ: Final = "read-log.json"
"""The file in a home that caches its own log as read up to the last entry."""


def signing_key(home: Home, party: str) -> SigningKey:
    """Load a party's signing key (mode 0600). If it is missing, the error says how to create it."""
    from mythos._base.files import read_private
    from mythos.evidence.note import SigningKey

    check_party(home, party)
    path = home.key(party)
    if not path.exists():
        raise InputError(f"no key {path}", advice=f"Make it: mythos keys new --as {party}")
    return SigningKey.parse(read_private(path).decode())


def own_keys(home: Home, party: str, name: str | None = None) -> list[SigningKey]:
    """Load a party's current signing key, followed by its rotated keys, newest first."""
    from mythos._base.files import read_private
    from mythos.evidence.note import SigningKey

    check_party(home, party)
    path = home.key(party, name)
    if not path.exists():
        raise InputError(
            f"no key {path}", advice=f"Make it: mythos keys new --as {party} --name {name or party}"
        )
    former = sorted(path.parent.glob(f"{path.stem}.former-*.key"), reverse=True)
    return [SigningKey.parse(read_private(key_path).decode()) for key_path in (path, *former)]


def key_pairs(home: Home, party: str) -> list[KeyPair]:
    """Load a party's current signing and HPKE key pair, followed by its rotated pairs."""
    from mythos._base.files import read_private
    from mythos.custody.approver import KeyPair
    from mythos.custody.keys import HpkePrivateKey
    from mythos.evidence.note import SigningKey

    path = home.key(party)
    paths = (path, *sorted(path.parent.glob(f"{path.stem}.former-*.key"), reverse=True))
    return [
        KeyPair(
            SigningKey.parse(read_private(key_path).decode()),
            HpkePrivateKey.parse(read_private(key_path.with_suffix(".hpke")).decode()),
        )
        for key_path in paths
        if key_path.with_suffix(".hpke").exists()
    ]


def hpke_key(home: Home, party: str) -> HpkePrivateKey:
    """Load a party's HPKE key (mode 0600). If it is missing, the error says how to create it."""
    from mythos._base.files import read_private
    from mythos.custody.keys import HpkePrivateKey

    path = home.key(party).with_suffix(".hpke")
    if not path.exists():
        raise InputError(f"no HPKE key {path}", advice=f"Make it: mythos keys new --as {party} --hpke")
    return HpkePrivateKey.parse(read_private(path).decode())


def release_services(home: Home) -> dict[str, str]:
    """Return the addresses of this home's release services, by approver key name."""
    local = {path.stem.removeprefix("release-") for path in home.runtime.glob("release-*.sock")}
    return {name: home.address(f"release-{name}") for name in {"approver-a", "approver-b"} | local}


def log_client(home: Home, log: str | None) -> LogClient:
    """The log service; the connection is closed when the command ends."""
    import click

    from mythos.evidence.client import LogClient

    client = LogClient(log or home.address("log"))
    if context := click.get_current_context(silent=True):
        context.call_on_close(client.close)
    return client


def follower(
    home: Home, client: LogClient, party: str | None = None, mirrors: Sequence[str] = ()
) -> Follower:
    """Follow the log under this home's policy, saving progress in the party's folder."""
    from mythos.custody.approver import Follower

    if mirrors:
        from mythos.evidence.mirror import Mirror, Mirrored

        client = Mirrored(client.address, [Mirror(key_path) for key_path in mirrors])
    return Follower(client, policy_of(home), (home.party(party) if party else home.path) / JUDGED)


def policy_of(home: Home) -> Policy:
    """Load this home's trust policy."""
    from mythos.evidence.policy import Policy

    if not home.policy.exists():
        raise NoTrustError(f"no policy at {home.policy}", advice="Make one: mythos trust init")
    return Policy.parse(home.policy.read_bytes())


def acts_of(home: Home, log: str | None) -> list[Envelope]:
    """Return all statements in the log except those about traffic. A home caches those of its own log."""
    from mythos.evidence.statement import Envelope

    return [Envelope.parse(data) for _, data in read_log(home, log).acts]


def read_log(home: Home, log: str | None, *, decisions: bool = False) -> Reading:
    """Read the log up to its last acknowledged entry; with `decisions`, including the decision roots."""
    from mythos.evidence.monitor import Monitor

    is_own_log = log is None and home.policy.exists()
    path = home.path / (READ_DECISIONS if decisions else READ) if is_own_log else None
    keep = ("decision-root",) if decisions else ()
    with log_client(home, log) as client:
        monitor = Monitor(client, policy_of(home) if is_own_log else None, path, witnessed=False, keep=keep)
        return monitor.read(client.checkpoint("acknowledged"))
