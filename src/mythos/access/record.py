"""Decisions that can be proven later: salted records, one Merkle root for each minute and hub.

A record holds a decision's inputs and result, plus 16 random bytes so that its leaf hash reveals nothing. The
hub keeps the records and logs a `decision-root`. To prove one decision it shows the record and an inclusion
proof. The record contains its minute, so it cannot be moved to another.
"""

from __future__ import annotations

import contextlib
import secrets
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final, cast

from mythos.access.decide import Decision
from mythos.access.follow import DirectiveSet
from mythos.access.people import NONE, Entities, Entity, Person, person
from mythos.errors import AccessError, MalformedError, MythosError, NotIncludedError
from mythos.evidence.canonical_json import canonical, fields, integer, items, parse_canonical, text
from mythos.evidence.merkle import leaf_hash, root, verify_inclusion
from mythos.evidence.note import decode64, encode64
from mythos.evidence.predicates import DecisionRoot, MinuteRoot
from mythos.evidence.prover import inclusion_proof
from mythos.units import Digest, Instant

MINUTE: Final = 60_000_000
RECORD_LIMIT: Final = 1 << 18
_SALT_BYTES: Final = 16
_RECORD_PREFIX: Final = b'{"act":'
"""Every record starts with these bytes, and they occur nowhere else in one."""


def minute_of(instant: Instant) -> Instant:
    """The beginning of an instant's minute (UTC)."""
    return Instant(instant.micros - instant.micros % MINUTE)


@dataclass(frozen=True, slots=True)
class Record:
    """One decision with all its inputs, so that anyone can replay it."""

    hub: str
    request: str
    model: str
    act: str
    lo: Instant
    hi: Instant
    size: int
    head: Digest
    log_size: int
    """How many entries of the log the hub had read, for names and derivations of models."""
    person: Person
    chain: tuple[Entity, ...]
    """The person's entity and its ancestors, as far as the hub knew them."""
    decision: Decision
    salt: str

    @classmethod
    def of(
        cls,
        held: DirectiveSet,
        entities: Entities,
        person: Person,
        decision: Decision,
        *,
        hub: str,
        request: str,
        model: str,
        act: str,
        lo: Instant,
        hi: Instant,
        log_size: int,
        salt: str | None = None,
    ) -> Record:
        """Record a decision. `salt` is 32 hex digits, random by default."""
        return cls(
            hub=hub,
            request=request,
            model=model,
            act=act,
            lo=lo,
            hi=hi,
            size=held.size,
            head=held.head,
            log_size=log_size,
            person=person,
            chain=ancestry(person, entities),
            decision=decision,
            salt=secrets.token_hex(_SALT_BYTES) if salt is None else salt,
        )

    @property
    def minute(self) -> Instant:
        """The minute of `lo`, under whose root the record is logged."""
        return minute_of(self.lo)

    def to_bytes(self) -> bytes:
        """The exact bytes of the leaf."""
        return canonical(
            {
                "hub": self.hub,
                "request": self.request,
                "model": self.model,
                "act": self.act,
                "minute": str(self.minute),
                "lo": str(self.lo),
                "hi": str(self.hi),
                "size": self.size,
                "head": str(self.head),
                "logSize": self.log_size,
                "person": self.person.to_dict(),
                "chain": [entity.to_dict() for entity in self.chain],
                "answer": self.decision.to_dict(self.person.id),
                "salt": self.salt,
            }
        )

    @property
    def leaf(self) -> bytes:
        """Its leaf hash."""
        return leaf_hash(self.to_bytes())

    @classmethod
    def parse(cls, data: bytes) -> Record:
        """Read a record; `Record.parse(r.to_bytes()) == r`, and any other bytes are refused."""
        try:
            record = _from_dict(cast("dict[str, Any]", parse_canonical(data, RECORD_LIMIT)))
            salt = bytes.fromhex(record.salt)
            has_salt = len(salt) >= _SALT_BYTES and salt.hex() == record.salt
            is_valid = has_salt and record.to_bytes() == data
        except (MythosError, KeyError, TypeError, ValueError) as error:
            raise AccessError("not a decision record", found=str(error)[:200]) from error

        if not is_valid:
            raise AccessError("not a decision record in canonical form with a salt of 16 bytes")
        return record


def _from_dict(value: dict[str, Any]) -> Record:
    answer = value["answer"]
    return Record(
        hub=text(value["hub"], what="hub"),
        request=text(value["request"], what="request"),
        model=text(value["model"], what="model"),
        act=text(value["act"], what="act"),
        lo=Instant.parse(value["lo"]),
        hi=Instant.parse(value["hi"]),
        size=integer(value["size"], what="size"),
        head=Digest.parse(value["head"]),
        log_size=integer(value["logSize"], what="logSize"),
        person=person(value["person"]),
        chain=tuple(Entity(**line) for line in value["chain"]),
        decision=Decision(answer["reason"], answer["directive"], tuple(answer["needs"]), answer["cite"]),
        salt=value["salt"],
    )


def read_records(data: bytes) -> list[Record]:
    """Parse a hub's decision log, one record per line.

    A partial record, left by a full disk or a crash, is skipped, whether it ends the file or the next record
    follows on the same line.

    Raises:
        AccessError: any other line is not a record.
    """
    *lines, unfinished = data.split(b"\n")
    records = [Record.parse(_without_torn_start(line)) for line in lines if line]

    if unfinished:
        with contextlib.suppress(AccessError):
            records.append(Record.parse(unfinished))
    return records


def _without_torn_start(line: bytes) -> bytes:
    """Cut off what stands before a line's last record, if that is the beginning of another record."""
    start = line.rfind(_RECORD_PREFIX)
    if start <= 0:
        return line

    is_torn_record = _RECORD_PREFIX.startswith(line[:start][: len(_RECORD_PREFIX)])
    return line[start:] if is_torn_record else line


def ancestry(person: Person, entities: Entities) -> tuple[Entity, ...]:
    """A person's entity and its known ancestors, nearest first."""
    chain: list[Entity] = []
    entity_id = person.facts.entity
    while entity_id is not None and entity_id != NONE and entity_id in entities.lines:
        entity = entities.lines[entity_id]
        chain.append(entity)
        entity_id = entity.parent
    return tuple(chain)


def minute_root(records: Sequence[Record]) -> DecisionRoot:
    """Build the `decision-root` over one hub's records for one minute, in order."""
    if len({(record.hub, record.minute) for record in records}) != 1:
        raise AccessError(
            "the records are not all from one minute of one hub", expected="records that share both"
        )
    first = records[0]
    tree = Digest(root([record.leaf for record in records]))
    return DecisionRoot(first.hub, first.minute, first.minute.plus(60), tree, len(records))


def join_minutes(roots: Sequence[DecisionRoot]) -> DecisionRoot:
    """Combine a hub's roots for several minutes into one predicate. A single root is returned as it is."""
    if len(roots) == 1:
        return roots[0]

    minutes = tuple(MinuteRoot(minute.from_, minute.root, minute.count) for minute in roots)
    combined = Digest(root([leaf_hash(minute.root.value) for minute in roots]))
    count = sum(minute.count for minute in roots)
    return DecisionRoot(roots[0].hub, roots[0].from_, roots[-1].until, combined, count, minutes)


def split_minutes(act: DecisionRoot) -> tuple[DecisionRoot, ...]:
    """The inverse of `join_minutes`.

    Raises:
        MalformedError: the minutes do not match the combined root.
    """
    if not act.minutes:
        return (act,)
    minutes = tuple(
        DecisionRoot(act.hub, minute.from_, minute.from_.plus(60), minute.root, minute.count)
        for minute in act.minutes
    )
    if len(minutes) < 2 or join_minutes(minutes) != act:
        raise MalformedError("the minutes of a decision root do not match the root", found=str(act.from_))
    return minutes


def prove(records: Sequence[Record], request: str) -> bytes:
    """The proof of one decision: its record and the path to the root of its minute.

    Args:
        records: a hub's records, including all of the decision's minute in their original order.
        request: the id of the request that was decided.

    Raises:
        AccessError: no record, or several, of that request.
    """
    matches = [record for record in records if record.request == request]
    if len(matches) != 1:
        raise AccessError("no such decision", expected=f"one record of {request!r}", found=f"{len(matches)}")
    [record] = matches

    same_minute = [other for other in records if other.hub == record.hub and other.minute == record.minute]
    index = same_minute.index(record)
    path = inclusion_proof([other.leaf for other in same_minute], index)

    hashes = [encode64(step) for step in path]
    return canonical({"record": encode64(record.to_bytes()), "index": index, "hashes": hashes})


def open_proof(proof: bytes, root_of: Callable[[str, Instant], DecisionRoot | None]) -> Record:
    """Verify a proof against a logged root and return its record.

    Args:
        proof: what `prove` made.
        root_of: the logged root of a hub's minute.

    Raises:
        EvidenceError: not a proof, no root was logged for its minute, or the path does not lead there.
        AccessError: the record is malformed.
    """
    document = fields(parse_canonical(proof, RECORD_LIMIT * 2), "record", "index", "hashes", what="the proof")
    record = Record.parse(decode64(text(document["record"], what="record")))

    logged = root_of(record.hub, record.minute)
    if logged is None:
        raise NotIncludedError("no root was logged for this minute", found=f"{record.hub} {record.minute}")

    hashes = [decode64(text(step, what="a hash")) for step in items(document["hashes"], what="hashes")]
    index = integer(document["index"], what="index")
    verify_inclusion(record.leaf, index, logged.count, hashes, logged.root.value)
    return record
