"""A party (owner, approver, host or witness): its keys, its view of the log, and idempotent logging.

with Party(Home(Path(".mythos")), "owner") as owner:
    place = owner.act(f"revocation:{leaf}", act.statement(subject))
"""

from __future__ import annotations

import hashlib
import os
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, Self

from mythos._base.files import private_folder, write_private
from mythos.custody.follower import Follower
from mythos.custody.keys import HpkePrivateKey, KeyPair
from mythos.custody.record import Record
from mythos.errors import HomeError, InputError, MalformedError, NoTrustError
from mythos.evidence.client import Appended, LogClient, idempotency_key
from mythos.evidence.monitor import Monitor, Reading
from mythos.evidence.note import SigningKey
from mythos.evidence.policy import Policy, Trust
from mythos.evidence.statement import Envelope, Statement
from mythos.evidence.stores import read_key, read_secret
from mythos.home.keys import own_keys, signing_key
from mythos.home.layout import Home
from mythos.home.peers import find_peers, remember_peers

WITNESSED_LOG_CACHE: Final = "judged-log.json"
"""The file in a party's folder that caches the log as read up to a witnessed checkpoint."""

REVOCATIONS: Final = "revocations"
"""The folder in a home for revocations that no witness has cosigned yet."""

_LOOK_SECONDS: Final = 1.0

READ_DECISIONS: Final = "read-decisions.json"
LOG_CACHE: Final = "read-log.json"
"""The file in a home that caches its own log up to the last entry, whether witnessed or not."""


@dataclass(frozen=True, slots=True)
class Party:
    """A party that signs and logs with the keys of `name`. As a context manager it closes its connections.

    Attributes:
        log: the log's address, or None for the one that the home knows.
    """

    home: Home
    name: str
    log: str | None = None
    _connections: ExitStack = field(default_factory=ExitStack, init=False, repr=False, compare=False)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._connections.close()

    @property
    def key(self) -> SigningKey:
        """The party's signing key."""
        return signing_key(self.home, self.name)

    def key_in(self, record: Record) -> SigningKey:
        """Return the key that the trust root lists: after a rotation the old one, until it lists the new."""
        keys = own_keys(self.home, self.name)
        return next((key for key in keys if key.id in record.keys), keys[0])

    def client(self, timeout: float = 30.0) -> LogClient:
        """Connect to the log service."""
        self.home.use_tls()  # the CLI does this too, but a Ray worker has no CLI
        return self._connections.enter_context(
            LogClient(self.log or self.home.address("log"), timeout=timeout)
        )

    def follower(self, client: LogClient | None = None, *, own: bool = True) -> Follower:
        """Return a verifying log reader. Its cache is in the party's folder if `own`, else in the home."""
        return follower(self.home, client or self.client(), self.name if own else None)

    def act(
        self, name: str, statement: Statement | Callable[[], Statement], *, key: SigningKey | None = None
    ) -> Appended:
        """Sign a statement and append it exactly once, even if the program is killed and run again.

        Args:
            name: identifies the action, such as `seal:sha256:…`. It must not contain a time.
            statement: the statement, or a function that builds it. The function is not called on a retry.
            key: signs instead of the party's newest key.
        """
        signer = key or self.key

        def make() -> bytes:
            unsigned = statement() if callable(statement) else statement
            return Envelope.sign(unsigned, signer).to_bytes()

        return act_once(self.home, self.name, self.log, name, make, signer=signer)


class FollowingKey(SigningKey):
    """A signing key for a long-running process. After a rotation it switches to the newly listed key."""

    def __init__(self, party: Party, view: Follower) -> None:
        self.__dict__.update(party=party, view=view, key=party.key, next_look=0.0)

    def __getattr__(self, name: str) -> Any:
        # No field of this object is ever set, so every one of them is looked up here.
        state = self.__dict__
        trust = state["view"].trust
        if trust is not None and state["key"].id not in trust.keys and time.monotonic() >= state["next_look"]:
            # The new key's file may arrive after the trust root that lists it, so keep looking for it.
            with suppress(InputError, HomeError):
                state["key"] = state["party"].key_in(state["view"].remembered())
            state["next_look"] = 0.0 if state["key"].id in trust.keys else time.monotonic() + _LOOK_SECONDS
        return getattr(state["key"], name)


def key_pairs(home: Home, party: str) -> list[KeyPair]:
    """Load a party's current signing and HPKE key pair, followed by its rotated pairs."""
    path = home.key(party)
    paths = (path, *sorted(path.parent.glob(f"{path.stem}.former-*.key"), reverse=True))
    return [
        KeyPair(read_key(key_path), HpkePrivateKey.parse(read_secret(key_path.with_suffix(".hpke")).decode()))
        for key_path in paths
        if key_path.with_suffix(".hpke").exists()
    ]


@dataclass(slots=True)
class KeyPairs:
    """A cache of a party's `key_pairs`, for a service that needs them several times in each request."""

    home: Home
    party: str
    _read: tuple[object, list[KeyPair]] = (None, [])

    def __call__(self) -> list[KeyPair]:
        """Return the pairs, reloaded if a key file changed. A PKCS#11 token must be present each time."""
        with os.scandir(self.home.path / self.party / "keys") as files:
            own = (file for file in files if file.name.startswith(f"{self.party}."))
            version = {(file.name, file.inode(), file.stat().st_ctime_ns) for file in own}
        if self._read[0] != version:
            self._read = version, key_pairs(self.home, self.party)
        pairs = self._read[1]
        if pairs and (store := getattr(pairs[0].key, "store", None)):  # a `StoredKey`
            store.unlock()
        return pairs


def hpke_key(home: Home, party: str) -> HpkePrivateKey:
    """Load a party's HPKE key (mode 0600). If it is missing, the error says how to create it."""
    path = home.key(party).with_suffix(".hpke")
    if not path.exists():
        raise InputError(f"no HPKE key {path}", advice=f"Make it: mythos keys new --as {party} --hpke")
    return HpkePrivateKey.parse(read_secret(path).decode())


def release_services(home: Home) -> dict[str, str]:
    """Return the addresses of the approvers' release services, by key name."""
    return find_peers(home).releases


class _HomeFollower(Follower):
    """A log reader that tells its data directory the hosts of each new trust root."""

    def __init__(self, home: Home, client: LogClient, cache: Path) -> None:
        revocations = home.path / REVOCATIONS
        super().__init__(
            client, policy_of(home), cache, revocations=revocations, reread=lambda: policy_of(home)
        )
        self._home = home
        self._told: Trust | None = None

    def update(self, *, at_least: int = 0) -> Record:
        record = super().update(at_least=at_least)
        if record.trust is not self._told:
            remember_peers(self._home, record.trust)
            self._told = record.trust
        return record


def follower(
    home: Home, client: LogClient, party: str | None = None, mirrors: Sequence[str] = ()
) -> Follower:
    """Return a log reader that verifies under this home's policy and caches in the party's folder."""
    if mirrors:
        from mythos.evidence.mirror import Mirror, Mirrored  # a release service loads it only if needed

        client = Mirrored(client.address, [Mirror(address) for address in mirrors])
    path = (home.party(party) if party else home.path) / WITNESSED_LOG_CACHE
    return _HomeFollower(home, client, path)


def policy_of(home: Home) -> Policy:
    """Load this home's trust policy."""
    if not home.policy.exists():
        advice = "The owner makes one with `mythos trust init`; others install it with `mythos trust accept`."
        raise NoTrustError(f"no policy at {home.policy}", advice=advice)
    return Policy.parse(home.policy.read_bytes())


def acts_of(home: Home, log: str | None) -> list[Envelope]:
    """Return the log's statements ("acts"), except those about traffic. A home caches its own log."""
    envelopes: list[Envelope] = []
    for data in dict.fromkeys(data for _, data in read_log(home, log).acts):  # anybody can repeat an entry
        with suppress(MalformedError):  # only a dishonest log holds such an entry
            envelopes.append(Envelope.parse(data))
    return envelopes


def read_log(home: Home, log: str | None, *, decisions: bool = False) -> Reading:
    """Read the log to its last entry; with `decisions`, keep the Merkle roots of access decisions too."""
    is_own_log = log is None and home.policy.exists()
    path = home.path / (READ_DECISIONS if decisions else LOG_CACHE) if is_own_log else None
    keep = ("decision-root",) if decisions else ()
    with LogClient(log or home.address("log")) as client:
        monitor = Monitor(client, policy_of(home) if is_own_log else None, path, witnessed=False, keep=keep)
        return monitor.read(client.checkpoint("acknowledged"))


def act_once(
    home: Home, party: str, log: str | None, name: str, make: Callable[[], bytes], *, signer: SigningKey
) -> Appended:
    """Append a statement exactly once, even if the command is killed and run again.

    The signed bytes are saved in the party's outbox before they are sent. A retry of the same action sends
    the same bytes, and the log returns their existing index.

    Args:
        home: the home.
        party: the party whose outbox is used.
        log: the log's address, or None for the home's own.
        name: identifies the action, such as `seal:sha256:…`. It must not contain a time.
        make: builds and signs the envelope; called only when the outbox has none.
        signer: the key that `make` signs with.
    """
    outbox = private_folder(home.party(party) / "outbox")
    envelope_path = outbox / f"{hashlib.sha256(name.encode()).hexdigest()}.dsse"
    key_path = envelope_path.with_suffix(".idempotency")  # saved, because the signer may be replaced
    if not envelope_path.exists():
        envelope = make()
        write_private(key_path, idempotency_key(signer, name).encode())
        write_private(envelope_path, envelope)

    # An earlier release saved no key, and sent the statement under the action's name.
    key = key_path.read_text(encoding="utf-8") if key_path.exists() else f"{party}:{name}"
    with LogClient(log or home.address("log")) as client:
        return client.append([envelope_path.read_bytes()], key)[0]
