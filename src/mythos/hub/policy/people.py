"""The people behind a hub's API keys, and the log of decisions about them.

A key's name is a person id. The person may have a tenant and, for a service account, an accountable person;
all of them must be allowed. All facts of an unlisted name are unknown.

Decision records are written in the background within a quarter of a second. A crash loses the last ones, but
the receipts still show those decisions. Each minute's Merkle root is logged after the minute ends: within
five minutes on a busy hub, or at the next start.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final, Protocol, cast

from mythos._base.bucket import TokenBucket
from mythos._base.files import append_line, private_folder
from mythos.access.identity.directory import Member
from mythos.access.identity.signals import email_subject, forget
from mythos.access.ledger import split_replica
from mythos.access.people import NONE, Entities, Person, json_lines, person, read_entities, time_field
from mythos.access.principals import Binding, Role, key_digest
from mythos.access.record import Record, join_minutes, minute_of, minute_root, read_records
from mythos.errors import AccessError
from mythos.evidence.policy import Policy
from mythos.evidence.statement import Statement, Subject
from mythos.units import Instant

__all__ = ["DecisionLog", "Minutes", "Orders", "People", "Posts"]

_GRACE_SECONDS: Final = 5.0  # after this, a finished minute gets no more records
DECISIONS_LOGGED: Final = "decisions-logged"
_MAX_MINUTES: Final = 256  # in one log entry

EVERY: Final = 300.0
SAVED: Final = 12
"""Roots are logged every `EVERY` seconds on average, with a burst of `SAVED` after a quiet period."""


@dataclass(frozen=True, slots=True)
class People:
    """Everyone a hub knows: persons, the principals behind each key name, and entities (organisations).

    Attributes:
        emails: by person id, the Shared Signals subjects for the addresses in the persons file.
        members: by person id, the users that directories have provisioned.
        directories: the tenants whose users a directory provisions.
        attested: by person id, the `attested_at` of the lines that have one.
    """

    persons: Mapping[str, Person] = field(default_factory=dict[str, Person])
    chains: Mapping[str, tuple[tuple[Role, str], ...]] = field(
        default_factory=dict[str, tuple[tuple[Role, str], ...]]
    )
    entities: Entities = field(default_factory=lambda: Entities({}, {}))
    emails: Mapping[str, tuple[str, ...]] = field(default_factory=dict[str, tuple[str, ...]])
    members: Mapping[str, Member] = field(default_factory=dict[str, Member])
    directories: frozenset[str] = frozenset()
    attested: Mapping[str, Instant] = field(default_factory=dict[str, Instant])

    @classmethod
    def read(cls, persons: bytes, entities: bytes) -> People:
        """Read the JSONL files. A person may also have `tenant`, `accountable`, `email` and `attested_at`.

        Raises:
            AccessError: a wrong line, or an id that two lines describe.
        """
        by_id: dict[str, Person] = {}
        chains: dict[str, tuple[tuple[Role, str], ...]] = {}
        emails: dict[str, tuple[str, ...]] = {}
        attested: dict[str, Instant] = {}
        for document, at in json_lines(persons, where="persons"):
            parsed = person(document, where=at)
            if parsed.id in by_id:
                raise AccessError(f"{at}: two lines describe one id", expected="one line a person")
            by_id[parsed.id] = parsed
            chains[parsed.id] = _chain(parsed.id, document, at)
            emails[parsed.id] = _email_subjects(document.get("email"))
            if document.get("attested_at") is not None:
                attested[parsed.id] = time_field(document["attested_at"], at, "attested_at")
        return cls(by_id, chains, read_entities(entities, where="entities"), emails, attested=attested)

    def provisioned(self, directories: frozenset[str], changed: Collection[Member]) -> People:
        """These people with users of directories added; a directory's facts replace the file's."""
        persons = dict(self.persons)
        chains = dict(self.chains)
        members = dict(self.members)
        for member in changed:
            name = member.person.id
            persons[name] = member.person
            members[name] = member
            chain: tuple[tuple[Role, str], ...] = self.chain(name)
            if member.tenant in persons and all(role != "tenant" for role, _ in chain):
                chain = (*chain, ("tenant", member.tenant))
            chains[name] = chain
        return replace(self, persons=persons, chains=chains, members=members, directories=directories)

    def is_deprovisioned(self, name: str) -> bool:
        """Whether a directory has deactivated, deleted or never created someone behind this key name."""
        if self.directories:
            for _, principal in self.chain(name):
                if principal in self.members and not self.members[principal].active:
                    return True
                # A key with a misspelt name would otherwise outlive its user.
                tenant, slash, _ = principal.partition("/")
                if slash and tenant in self.directories and principal not in self.persons:
                    return True
        return False

    def named_by(self, subjects: Collection[str]) -> list[str]:
        """The ids of persons who have one of these Shared Signals subjects as a further identifier."""
        wanted = set(subjects)
        return [
            *(name for name, emails in self.emails.items() if not wanted.isdisjoint(emails)),
            *(name for name, member in self.members.items() if not wanted.isdisjoint(member.subjects)),
        ]

    def chain(self, name: str) -> tuple[tuple[Role, str], ...]:
        """Return the principals behind a key's name (person, accountable person, tenant), nearest first."""
        return self.chains.get(name, (("person", name),))

    def without(self, forgotten: Collection[str]) -> People:
        """Return a copy in which the facts of these ids are unknown. Unlisted ids are ignored."""
        unknown = {name: forget(self.persons[name]) for name in forgotten if name in self.persons}
        return replace(self, persons={**self.persons, **unknown}) if unknown else self


def _email_subjects(value: Any) -> tuple[str, ...]:
    addresses = cast("list[Any]", value) if isinstance(value, list) else [value]
    return tuple(email_subject(address) for address in addresses if isinstance(address, str))


def _chain(name: str, document: Mapping[str, Any], at: str) -> tuple[tuple[Role, str], ...]:
    tenant = document.get("tenant")
    accountable = document.get("accountable")
    for word, value in (("tenant", tenant), ("accountable", accountable)):
        if value is not None and (not isinstance(value, str) or not value or value == NONE):
            raise AccessError(f"{at}: {word}", expected="the id of a person line", found=repr(value)[:80])
    binding = Binding(key_digest(name), name, tenant or name, accountable is not None, accountable)
    nearest: dict[str, tuple[Role, str]] = {}
    for role, known in binding.chain:
        nearest.setdefault(known, (role, known))
    return tuple(nearest.values())


@dataclass(frozen=True, slots=True)
class Orders:
    """Where a hub gets its directives, and the people to whom it applies them.

    Attributes:
        address: the owner's directive service.
        policy: the trust policy, which says who may sign the first trust root.
        people: the people behind the API keys.
        hub: the hub's name in its grant. Default: the name of its key.
    """

    address: str
    policy: Policy
    people: People = field(default_factory=People)
    hub: str = ""


class Posts(Protocol):
    """Signs statements and queues them durably for the log (see `Receipts.post`)."""

    async def post(self, statements: list[Statement], **facts: bytes) -> None:
        """Store the statements and facts atomically, until the log accepts them."""
        ...

    async def fact(self, name: str) -> bytes | None:
        """Return a fact that was stored by `post`."""
        ...


class DecisionLog:
    """The decision records of a hub, one file for each minute and one line for each record.

    All methods but `write` belong to the hub's loop. `mythos access prove` and `report` read the files.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = private_folder(folder / "decisions")
        self._pending: list[Record] = []
        self._unlogged = {Instant(int(path.stem)) for path in self._folder.glob("*.records")}
        self._pace = TokenBucket(SAVED, EVERY)

    def add(self, record: Record) -> None:
        """Queue a decision for writing."""
        self._pending.append(record)
        self._unlogged.add(record.minute)

    @property
    def pending(self) -> bool:
        """Whether `write` has something to do."""
        return bool(self._pending)

    def write(self) -> None:
        """Write the pending records to disk. May run in a thread, one call at a time.

        Raises:
            OSError: the disk is full; what is not written yet is still pending.
        """
        taken, self._pending = self._pending, []
        minutes: dict[Instant, list[Record]] = {}
        for record in taken:
            minutes.setdefault(record.minute, []).append(record)
        try:
            for minute in list(minutes):
                append_line(self._path(minute), *(record.to_bytes() for record in minutes[minute]))
                del minutes[minute]
        finally:
            self._pending = [record for left in minutes.values() for record in left] + self._pending

    def read(self, minute: Instant) -> list[Record]:
        """The records of a minute, in their order."""
        return read_records(self._path(minute).read_bytes())

    async def close(self, posts: Posts, now: Instant) -> int:
        """Log the roots of finished minutes in one entry, and return their number.

        Call `write` first: pending records are not included.
        """
        logged = int(await posts.fact(DECISIONS_LOGGED) or b"-1")
        self._unlogged = {minute for minute in self._unlogged if minute.micros > logged}
        finished = sorted(minute for minute in self._unlogged if now.since(minute) >= 60 + _GRACE_SECONDS)[
            :_MAX_MINUTES
        ]
        seconds = now.micros / 1_000_000
        if not finished or self._pace.wait_time(seconds):
            return 0
        roots = [minute_root(records) for records in map(self.read, finished) if records]
        if roots:
            act = join_minutes(roots)
            hub, replica = split_replica(act.hub)  # a dossier looks for roots under the grant's name
            statement = replace(act, hub=hub, replica=replica).statement(
                Subject(f"{act.hub} {act.from_}", act.root)
            )
            await posts.post([statement], **{DECISIONS_LOGGED: str(finished[-1].micros).encode()})
            self._pace.take(seconds)
        return len(roots)

    def _path(self, minute: Instant) -> Path:
        return self._folder / f"{minute_of(minute).micros:020d}.records"


Minutes = DecisionLog
"""The name in release 0.1.0."""
