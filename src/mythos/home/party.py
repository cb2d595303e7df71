"""A party (owner, approver, host or witness): its keys, its view of the log, and idempotent logging.

with Party(Home(Path(".mythos")), "owner") as owner:
    place = owner.act(f"revocation:{leaf}", act.statement(subject))
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Self

from mythos._base.files import private_folder, write_private
from mythos.custody.follower import Follower
from mythos.custody.record import Record
from mythos.errors import EvidenceError, MalformedError, MythosError, NoTrustError
from mythos.evidence.client import Appended, LogClient, idempotency_key
from mythos.evidence.monitor import Monitor, Reading
from mythos.evidence.note import SigningKey
from mythos.evidence.policy import Policy, Trust
from mythos.evidence.statement import Envelope, Statement
from mythos.home.keys import own_keys, signing_key
from mythos.home.layout import Home
from mythos.home.peers import find_peers, remember_peers
from mythos.home.revocable import RevocableListWriter

WITNESSED_LOG_CACHE: Final = "judged-log.json"
"""The file in a party's folder that caches the log as read up to a witnessed checkpoint."""

REVOCATIONS: Final = "revocations"
"""The folder in a home for revocations that no witness has cosigned yet."""

LOG_CACHE: Final = "read-log.json"
"""The file in a home that caches its own log up to the last entry, whether witnessed or not."""

READ_DECISIONS: Final = "read-decisions.json"
"""The same cache for a reader that also keeps the Merkle roots of access decisions."""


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
        for key in keys:
            if key.id in record.keys:
                return key

        return keys[0]  # The trust root lists none of them, so the newest is used.

    def client(self, timeout: float = 30.0) -> LogClient:
        """Connect to the log service."""
        self.home.use_tls()  # The CLI does this too, but a Ray worker has no CLI.

        address = self.log or self.home.address("log")
        client = LogClient(address, timeout=timeout)
        return self._connections.enter_context(client)

    def follower(self, client: LogClient | None = None, *, own: bool = True) -> Follower:
        """Return a verifying log reader. Its cache is in the party's folder if `own`, else in the home."""
        cache_owner = self.name if own else None
        return follower(self.home, client or self.client(), cache_owner)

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

        def sign() -> bytes:
            unsigned = statement() if callable(statement) else statement
            return Envelope.sign(unsigned, signer).to_bytes()

        return act_once(self.home, self.name, self.log, name, sign, signer=signer)


def release_services(home: Home) -> dict[str, str]:
    """Return the addresses of the approvers' release services, by key name."""
    return find_peers(home).releases


class _HomeFollower(Follower):
    """A log reader that stores what commands need without verifying a view: hosts, and grants in force."""

    def __init__(self, home: Home, client: LogClient, cache: Path) -> None:
        super().__init__(
            client,
            policy_of(home),
            cache,
            revocations=home.path / REVOCATIONS,
            reread=lambda: policy_of(home),
        )
        self._home = home
        self._trust_of_stored_hosts: Trust | None = None
        self._revocable = RevocableListWriter(cache)

    def update(self, *, at_least: int = 0) -> Record:
        """Refresh the view, and store its hosts and its grants in force where those may have changed."""
        try:
            record = super().update(at_least=at_least)
        except MythosError:
            with suppress(EvidenceError):  # A revocation that is stored meanwhile changes the list too.
                self._revocable.follow(self.remembered())
            raise

        if record.trust is not self._trust_of_stored_hosts:
            remember_peers(self._home, record.trust)
            self._trust_of_stored_hosts = record.trust

        self._revocable.follow(record)
        return record


def follower(
    home: Home, client: LogClient, party: str | None = None, mirrors: Sequence[str] = ()
) -> Follower:
    """Return a log reader that verifies under this home's policy and caches in the party's folder."""
    if mirrors:
        from mythos.evidence.mirror import Mirror, Mirrored  # a release service loads it only if needed

        client = Mirrored(client.address, [Mirror(address) for address in mirrors])

    cache_folder = home.party(party) if party else home.path
    return _HomeFollower(home, client, cache_folder / WITNESSED_LOG_CACHE)


def policy_of(home: Home) -> Policy:
    """Load this home's trust policy."""
    if not home.policy.exists():
        advice = "The owner makes one with `mythos trust init`; others install it with `mythos trust accept`."
        raise NoTrustError(f"no policy at {home.policy}", advice=advice)
    return Policy.parse(home.policy.read_bytes())


def acts_of(home: Home, log: str | None) -> list[Envelope]:
    """Return the log's statements ("acts"), except those about traffic. A home caches its own log.

    Traffic is a hub's routine entries, such as batches of receipts. `log` is the address of another log, or
    None for the home's own.
    """
    # Anybody can append an entry again, so each is taken only once, in the order of the log.
    reading = read_log(home, log)
    distinct_entries = dict.fromkeys(entry for _, entry in reading.acts)

    envelopes: list[Envelope] = []
    for entry in distinct_entries:
        with suppress(MalformedError):  # Only a dishonest log holds such an entry.
            envelopes.append(Envelope.parse(entry))

    return envelopes


def read_log(home: Home, log: str | None, *, decisions: bool = False) -> Reading:
    """Read the log to its last entry; with `decisions`, keep the Merkle roots of access decisions too."""
    kept_traffic = ("decision-root",) if decisions else ()
    cache_name = READ_DECISIONS if decisions else LOG_CACHE

    with LogClient(log or home.address("log")) as client:
        # The home's policy and cache are about its own log. Another log is read without either.
        policy = None
        cache = None
        if log is None and home.policy.exists():
            policy = policy_of(home)
            cache = home.path / cache_name

        monitor = Monitor(client, policy, cache, witnessed=False, keep=kept_traffic)
        return monitor.read(client.checkpoint("acknowledged"))


def outbox_file(home: Home, party: str, name: str) -> Path:
    """Return the file for the statement of a party's action. A repeat of the action finds it there."""
    outbox = private_folder(home.party(party) / "outbox")
    return outbox / f"{hashlib.sha256(name.encode()).hexdigest()}.dsse"


def repeat_or_correction(party: Party, name: str, still_holds: Callable[[Statement], bool]) -> str:
    """Name the newest version of an action if its statement still holds, and otherwise the next version."""
    while outbox_file(party.home, party.name, correction := f"{name}:corrected").exists():
        name = correction

    path = outbox_file(party.home, party.name, name)
    if not path.exists():
        return name

    signed = Envelope.parse(path.read_bytes()).statement()
    return name if still_holds(signed) else correction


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
    envelope_path = outbox_file(home, party, name)
    key_path = envelope_path.with_suffix(".idempotency")

    # The idempotency key is saved too, because it derives from the signer, which may be replaced.
    if not envelope_path.exists():
        envelope = make()
        write_private(key_path, idempotency_key(signer, name).encode())
        write_private(envelope_path, envelope)

    # An earlier release saved no key, and sent the statement under the action's name.
    key = key_path.read_text(encoding="utf-8") if key_path.exists() else f"{party}:{name}"

    with LogClient(log or home.address("log")) as client:
        [appended] = client.append([envelope_path.read_bytes()], key)
        return appended
