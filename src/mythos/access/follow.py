"""The directives that a hub follows: an append-only hash chain inside the log.

Each directive in the log is one link, and names the previous head. Applying a link has one of five outcomes:

    applied    it extends the head; the new set is in force, and must be on disk before it is acknowledged
    replayed   the set already has it, byte for byte; nothing changes
    gap        earlier links are missing: pull from `len(set.links)`
    refused    its signers may not sign for this authority; nothing changes
    fork       another signed link has this position, or it continues another history: stop serving

A link's leaf is signed but its position is not, so links must arrive over the owner's authenticated channel.

The set's version follows the log index of its last link, and no step shortens the set. A link that is signed
but invalid (a reused id, an unknown id in `supersedes`) is *void*: it stays in the chain and has no effect,
for everyone who reads the log.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final, Literal, cast

from mythos._base.files import write_atomic
from mythos.access.directive import Directive
from mythos.access.directives import Directives
from mythos.errors import AccessError, EvidenceError, FormatError, InputError, MythosError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import decode64, encode64
from mythos.evidence.policy import Trust
from mythos.evidence.predicates import Directive as DirectivePredicate
from mythos.evidence.predicates import DirectiveAcknowledgement
from mythos.evidence.statement import Envelope
from mythos.units import Digest, Instant

GENESIS: Final = Digest.of(b"mythos directive chain v1\n")
STATE_LIMIT: Final = 256 << 20


@dataclass(frozen=True, slots=True)
class Link:
    """A directive's log leaf, with its position in the chain, its log index and the previous head.

    `document` is set when the statement holds the digest alone (a large or a confidential document).
    """

    position: int
    index: int
    before: Digest
    leaf: bytes
    document: bytes | None = None

    @property
    def head(self) -> Digest:
        """The head of the chain after this link."""
        return Digest.of(self.before.value + self.index.to_bytes(8) + leaf_hash(self.leaf))

    def to_dict(self) -> dict[str, Any]:
        """The JSON form, for transfer and storage."""
        return {
            "position": self.position,
            "index": self.index,
            "before": str(self.before),
            "leaf": encode64(self.leaf),
            "document": None if self.document is None else encode64(self.document),
        }

    @classmethod
    def from_dict(cls, value: Any) -> Link:
        """The inverse of `to_dict`; raises `FormatError`."""
        try:
            document = value["document"]
            return cls(
                int(value["position"]),
                int(value["index"]),
                Digest.parse(value["before"]),
                decode64(value["leaf"]),
                None if document is None else decode64(document),
            )
        except (KeyError, TypeError, ValueError, InputError, EvidenceError) as error:
            raise FormatError("not a link of the directive chain", found=repr(value)[:120]) from error


@dataclass(frozen=True, slots=True)
class Step:
    """The outcome of applying a link, and the resulting set (unchanged unless the link was applied)."""

    outcome: Literal["applied", "replayed", "gap", "refused", "fork"]
    after: DirectiveSet
    directive: Directive | None = None
    reason: str = ""


@dataclass(frozen=True, slots=True)
class DirectiveSet:
    """A hub's chain of directives. Immutable: `apply` returns the next one."""

    links: tuple[Link, ...] = ()
    law: Directives = field(default_factory=lambda: Directives({}))
    void: tuple[tuple[int, str], ...] = ()
    """Log indexes of void links, and why."""
    issued: tuple[tuple[int, Instant], ...] = ()
    """The log index and the stated time of issue of each directive."""

    @property
    def head(self) -> Digest:
        """The hash of the whole chain."""
        return self.links[-1].head if self.links else GENESIS

    @property
    def size(self) -> int:
        """The version: one more than the log index of the last link; 0 before the first."""
        return self.links[-1].index + 1 if self.links else 0

    def apply(self, link: Link, trust: Trust) -> Step:
        """Verify a link and append it if it extends the chain.

        This set stays unchanged: the returned step has the outcome and the next set. A rightly signed link
        with an invalid directive is `applied` too, but as void and with a reason.

        Args:
            link: the received link.
            trust: the trust root in force at the link's index of the log.
        """
        length = len(self.links)
        if link.position > length:
            return Step("gap", self, reason=f"links {length} to {link.position - 1} are missing")

        is_position_taken = link.position < length
        if is_position_taken and _is_same_link(link, self.links[link.position]):
            return Step("replayed", self)

        try:
            act, document = read_link(link, trust)
        except MythosError as error:
            return Step("refused", self, reason=str(error))

        extends_head = link.before == self.head and link.index >= self.size
        if is_position_taken or not extends_head:
            return Step(
                "fork", self, reason=f"the link at position {link.position} belongs to another history"
            )

        extended = replace(
            self, links=(*self.links, link), issued=(*self.issued, (link.index, act.issued_at))
        )
        try:
            directive = _parse_document(act, document)
            law = self.law.plus(link.index, directive)
        except (AccessError, FormatError) as error:
            void = (*self.void, (link.index, str(error)))
            return Step("applied", replace(extended, void=void), reason=str(error))

        return Step("applied", replace(extended, law=law), directive)

    def to_bytes(self) -> bytes:
        """Serialise the set for the state file."""
        return canonical({"head": str(self.head), "links": [link.to_dict() for link in self.links]})

    @classmethod
    def from_bytes(cls, data: bytes, trust_at: Callable[[int], Trust]) -> DirectiveSet:
        """Read a state file, and verify each link again as if it had just arrived.

        Args:
            data: the file.
            trust_at: the trust root in force at an index of the log.

        Raises:
            AccessError: a link is missing, changed or signed by the wrong keys; the file is damaged or
                was tampered with.
        """
        try:
            document: dict[str, Any] = parse_canonical(data, STATE_LIMIT)
            links = [Link.from_dict(value) for value in cast("list[Any]", document["links"])]
            stored_head = document["head"]
        except (EvidenceError, FormatError, KeyError, TypeError) as error:
            raise AccessError("the directive state is damaged", found=str(error)[:200]) from error

        state = cls()
        for link in links:
            step = state.apply(link, trust_at(link.index))
            if step.outcome != "applied":
                raise AccessError("the directive state is damaged", found=f"{step.outcome}: {step.reason}")
            state = step.after

        if str(state.head) != stored_head:
            raise AccessError(
                "the directive state is damaged", expected=str(stored_head), found=str(state.head)
            )
        return state

    def save(self, path: Path) -> None:
        """Write the state durably. This must happen before the set is acknowledged or used for serving."""
        write_atomic(path, self.to_bytes(), mode=0o600)


def _is_same_link(received: Link, stored: Link) -> bool:
    """Compare two links without their documents, whose digests are in their leaves."""
    return (received.index, received.before, received.leaf) == (stored.index, stored.before, stored.leaf)


def acknowledge(
    held: DirectiveSet, hub: str, *, streams_cut: int, persons_refused: int, clock: Instant, now: Instant
) -> DirectiveAcknowledgement:
    """Build the acknowledgement to sign once a set is saved, in force, and its refused streams have ended.

    Args:
        held: the set in force.
        hub: the hub's name in the grant.
        streams_cut: streams that this set ended.
        persons_refused: persons whose streams those were.
        clock: the lower bound of the current time, from the signed lease.
        now: the hub's wall clock, for information only.
    """
    if not held.links:
        raise InputError("an empty set needs no acknowledgement", expected="at least one link")
    return DirectiveAcknowledgement(
        hub, held.links[-1].index, held.head, streams_cut, persons_refused, clock, now
    )


def read_link(link: Link, trust: Trust) -> tuple[DirectivePredicate, bytes]:
    """Verify a link's signatures, and return its statement and the exact bytes of its document.

    If the trust root has a directive role named after the authority, only that role may sign for it.

    Raises:
        EvidenceError: not a directive's envelope, or its signatures do not verify.
        AccessError: the signers may not speak for the authority, or the document is missing or is not the one
            that was signed.
    """
    envelope = Envelope.parse(link.leaf)
    signers = envelope.verify(trust.keys.values())
    statement = envelope.statement()
    act = DirectivePredicate.of(statement)

    if not _may_speak_for(act.authority, signers, trust):
        raise AccessError(
            f"nobody who may speak for {act.authority!r} signed this directive",
            expected=f"the role {act.authority!r} of the trust root, or one that may sign directives",
            found=", ".join(envelope.signers)[:200],
        )

    document = link.document if act.document is None else decode64(act.document, what="the document")
    signed_digest = statement.subjects[0].digest
    if document is None or Digest.of(document) != signed_digest:
        raise AccessError(
            "the directive's document is missing or is not the signed one",
            expected=str(signed_digest),
            found="nothing" if document is None else str(Digest.of(document)),
        )
    return act, document


def _may_speak_for(authority: str, signers: Collection[str], trust: Trust) -> bool:
    role = trust.roles.get(authority)
    if role is None or DirectivePredicate.NAME not in role.acts:
        return trust.may(signers, DirectivePredicate.NAME)
    return len(role.keys.intersection(signers)) >= role.threshold


def _parse_document(act: DirectivePredicate, document: bytes) -> Directive:
    directive = Directive.parse(document, where=f"directive {act.id}")
    if (directive.id, directive.authority) != (act.id, act.authority):
        raise AccessError(
            "the statement and its document name different directives",
            expected=f"{act.id} of {act.authority}",
            found=f"{directive.id} of {directive.authority}",
        )
    return directive
