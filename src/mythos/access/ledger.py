"""Collects directives, acknowledgements and model names from the log in one pass.

The owner's service, `mythos directive status` and an auditor's replay all use this code, so they agree on the
directive set, on void links and on missing acknowledgements.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Any, Final

from mythos.access.directives import Directives
from mythos.access.follow import DirectiveSet, Link
from mythos.access.lineage import Lineage
from mythos.access.record import split_minutes
from mythos.errors import EvidenceError, MythosError
from mythos.evidence.client import LogClient
from mythos.evidence.lineage import descents, model_names
from mythos.evidence.monitor import Reading
from mythos.evidence.note import VerifyKey
from mythos.evidence.policy import Entry, Policy, Repeats, Trust, admit
from mythos.evidence.predicates import (
    DecisionRoot,
    Derivation,
    Directive,
    DirectiveAcknowledgement,
    Grant,
    Lease,
    ModelIdentity,
    Wiped,
)
from mythos.evidence.predicates.custody import MAX_REPLICAS
from mythos.evidence.trust import successor
from mythos.units import Digest, Instant

Documents = Callable[[Digest], bytes | None]

_FOLLOWED: Final = {
    kind.NAME: kind
    for kind in (
        DecisionRoot,
        Derivation,
        Directive,
        DirectiveAcknowledgement,
        Grant,
        Lease,
        ModelIdentity,
        Wiped,
    )
}


def replica_name(hub: str, replica: int) -> str:
    """Name a replica `HUB+N`, since it follows directives like a separate hub. No key name has a `+`."""
    return f"{hub}+{replica}" if replica else hub


def split_replica(name: str) -> tuple[str, int]:
    """Undo `replica_name`."""
    hub, plus, number = name.rpartition("+")
    is_replica_number = number.isdecimal() and len(number) <= 3
    if plus and is_replica_number:
        return hub, int(number)
    return name, 0


@dataclass(slots=True)
class Hub:
    """A hub's signing key, until when it can serve under each grant, and the statements it signed."""

    key: str
    grants: dict[Digest, Instant] = field(default_factory=dict[Digest, Instant])
    acknowledged: list[DirectiveAcknowledgement] = field(default_factory=list[DirectiveAcknowledgement])
    roots: list[DecisionRoot] = field(default_factory=list[DecisionRoot])

    def serves(self, now: Instant) -> bool:
        """Whether any of its leases is still valid."""
        return any(now < until for until in self.grants.values())


@dataclass(slots=True)
class Ledger:
    """The access state of a log. Pass it every entry in order, or a monitor's readings.

    Attributes:
        policy: the reader's trust policy.
        documents: looks up a directive that was logged only by its digest.
        held: the current directive set, which every hub should have.
        hubs: by name, with an entry for each replica that a grant allows.
        problems: entries that were ignored because they are untrusted or inconsistent.
    """

    policy: Policy
    documents: Documents = lambda _digest: None
    held: DirectiveSet = field(default_factory=DirectiveSet)
    size: int = 0
    hubs: dict[str, Hub] = field(default_factory=dict[str, Hub])
    problems: list[str] = field(default_factory=list[str])
    _trusts: list[tuple[int, Trust]] = field(default_factory=list[tuple[int, Trust]])
    _repeats: Repeats = field(default_factory=Repeats, init=False, repr=False, compare=False)
    _names: list[tuple[int, str, str]] = field(default_factory=list[tuple[int, str, str]])
    _parents: list[tuple[int, str, list[str]]] = field(default_factory=list[tuple[int, str, list[str]]])

    @classmethod
    def read(cls, policy: Policy, entries: Iterable[bytes], documents: Documents | None = None) -> Ledger:
        """Build a ledger from all entries, starting at index 0."""
        ledger = cls(policy, documents) if documents else cls(policy)
        for data in entries:
            ledger.add(data)
        return ledger

    @classmethod
    def fetch(cls, client: LogClient, policy: Policy, documents: Documents | None = None) -> Ledger:
        """Build a ledger from a log service's current entries."""
        return cls.read(policy, client.entries(0, client.status()["acknowledged"]), documents)

    def add(self, data: bytes) -> None:
        """Apply the next entry."""
        self._add(self.size, data)
        self.size += 1

    def follow(self, reading: Reading) -> list[tuple[int, bytes]]:
        """Apply the entries of a monitor's latest reading, and return those that caused no problem."""
        accepted: list[tuple[int, bytes]] = []
        for index, data in reading.acts:
            problems_before = len(self.problems)
            self._add(index, data)
            if len(self.problems) == problems_before:
                accepted.append((index, data))

        self.size = reading.frontier.size
        return accepted

    def _add(self, index: int, data: bytes) -> None:
        """Verify an entry, follow a change of the trust root, and apply the entry if it concerns access.

        An invalid entry is noted in `problems` and raises nothing, so that the rest of the log is still read.
        """
        trust_before = self._trusts[-1][1] if self._trusts else None
        try:
            entry, trust = admit(self.policy, trust_before, index, data)
            if trust is not trust_before:
                self._trusts.append((index, trust))
                if trust_before is not None:
                    self._rotate_keys(trust_before, trust)

            if entry.act != Directive.NAME:  # the chain of directives refuses a repeat itself, and records it
                entry = self._repeats.judge(entry)
            if entry.trusted and entry.act in _FOLLOWED:
                self._apply(entry, _FOLLOWED[entry.act].of(entry.statement), trust)
        except MythosError as error:
            self.problems.append(f"entry {index}: {error}")

    def _rotate_keys(self, before: Trust, after: Trust) -> None:
        for hub in self.hubs.values():
            hub.key = successor(before, after, hub.key) or hub.key

    def trust_at(self, index: int) -> Trust:
        """The trust root in force at an index of the log; raises `EvidenceError` before the first."""
        roots_so_far = bisect_right(self._trusts, index, key=lambda item: item[0])
        if not roots_so_far:
            raise EvidenceError(f"no trust root is in force at index {index}")
        return self._trusts[roots_so_far - 1][1]

    def lineage_at(self, size: int) -> Lineage:
        """Model names and parents according to the first `size` entries."""
        identities = [(name, digest) for index, name, digest in self._names if index < size]
        derivations = [(digest, parents) for index, digest, parents in self._parents if index < size]
        return Lineage.of(identities, derivations)

    def _apply(self, entry: Entry, act: Any, trust: Trust) -> None:
        """Record what a trusted entry says about directives, models or hubs. `act` is its predicate."""
        match act:
            case Directive():
                self._add_directive(entry, act, trust)
            case ModelIdentity():
                names = model_names(entry.statement)
                self._names += [(entry.index, name, str(digest)) for digest, name in names.items()]
            case Derivation():
                edges = descents(entry.statement)
                self._parents += [(entry.index, str(edge.child), [str(edge.parent)]) for edge in edges]
            case Grant():
                self._add_grant(Digest(entry.leaf), act)
            case Lease():
                self._set_end_of_serving(entry, act, act.until)
            case Wiped():
                self._set_end_of_serving(entry, act, act.wiped_at)
            case DecisionRoot() if act.replica:  # its decision records carry the replica's name
                self._add_from_hub(entry, replace(act, hub=replica_name(act.hub, act.replica), replica=0))
            case DirectiveAcknowledgement() | DecisionRoot():
                self._add_from_hub(entry, act)
            case _:
                pass

    def _set_end_of_serving(self, entry: Entry, act: Lease | Wiped, end: Instant) -> None:
        """Note until when a hub can serve. A revocation ends only renewals, so it changes nothing here."""
        for name, hub in self.hubs.items():
            _, replica = split_replica(name)
            is_signer = hub.key in entry.signers and replica == act.replica
            if is_signer and act.grant in hub.grants:
                hub.grants[act.grant] = end

    def _add_from_hub(self, entry: Entry, act: DirectiveAcknowledgement | DecisionRoot) -> None:
        """Keep a hub's acknowledgement or decision roots by minute; note a problem if another key signed.

        A name that the ledger does not know yet belongs to its first signer, until a grant names a key.
        """
        hub = self.hubs.setdefault(act.hub, Hub(entry.signers[0]))
        if hub.key not in entry.signers:
            self.problems.append(f"entry {entry.index}: not signed by the hub {act.hub!r}")
        elif isinstance(act, DecisionRoot):
            hub.roots += split_minutes(act)
        else:
            hub.acknowledged.append(act)

    def _add_grant(self, leaf: Digest, act: Grant) -> None:
        """Register each replica that a grant allows as a hub, with its current key and the grant's expiry.

        If a name passes to another key, its acknowledgements are dropped. Its decision roots are dropped only
        if it never had a grant, since no granted hub signed them then.
        """
        # The hub's key may have been rotated since the request.
        key = VerifyKey.parse(act.request.hub.key).id
        for before, after in pairwise(trust for _, trust in self._trusts):
            key = successor(before, after, key) or key

        for replica in range(min(act.request.replicas, MAX_REPLICAS)):
            hub = self.hubs.setdefault(replica_name(act.request.hub.name, replica), Hub(key))
            if hub.key != key:  # what another key signed under this name does not speak for the new holder
                hub.acknowledged.clear()
                if not hub.grants:
                    hub.roots.clear()

            hub.key = key
            hub.grants[leaf] = act.request.not_after

    def _add_directive(self, entry: Entry, act: Directive, trust: Trust) -> None:
        """Append a logged directive to the chain, and note a problem if the link is refused or void."""
        document = None
        if act.document is None:
            document = self.documents(entry.statement.subjects[0].digest)

        link = Link(len(self.held.links), entry.index, self.held.head, entry.data, document)
        step = self.held.apply(link, trust)
        self.held = step.after
        if step.reason:
            self.problems.append(f"entry {entry.index}: {step.reason}")


def status(ledger: Ledger, directive: str, now: Instant) -> dict[str, Any] | None:
    """Report which hubs have acknowledged a directive; `None` if it is not in the log.

    An acknowledgement of a later directive counts too, if its head matches the log. A hub without one is
    `red` until its lease ends, and then `stopped`. One that acknowledged another head stays `red`.
    """
    held = ledger.held
    index = next((index for index, known in held.law.known.items() if known.id == directive), None)
    if index is None:
        return None

    heads = {link.index: link.head for link in held.links}
    hubs = [_status_of_hub(name, hub, index, heads, now) for name, hub in sorted(ledger.hubs.items())]
    return {
        "issued_at": str(dict(held.issued)[index]),
        "hubs": hubs,
        "complete": all(hub["state"] != "red" for hub in hubs),
        "index": index,
        "superseded": _superseded(directive, held.law),
    }


def _status_of_hub(
    name: str, hub: Hub, index: int, heads: Mapping[int, Digest], now: Instant
) -> dict[str, Any]:
    """Report on one hub and the directive at `index`. `heads` are those of the log's chain, by index.

    The hub is `green` if it acknowledged this directive or a later one, and always with the log's head. One
    other head makes it `red`. Without an acknowledgement it is `red` while it can serve, then `stopped`.
    """
    signed = [act for act in hub.acknowledged if act.index >= index]
    matching = [act for act in signed if heads.get(act.index) == act.head]

    if signed:
        state = "green" if len(matching) == len(signed) else "red"
    else:
        state = "red" if hub.serves(now) else "stopped"

    status: dict[str, Any] = dict.fromkeys(("acknowledged_at", "streams_cut", "persons_refused"))
    if matching:
        first = matching[0]
        status["acknowledged_at"] = str(first.acknowledged_at)
        status["streams_cut"] = first.streams_cut
        status["persons_refused"] = first.persons_refused
    return {"hub": name, **status, "state": state}


def _superseded(directive: str, law: Directives) -> dict[str, str] | None:
    # A directive without a window never takes effect, and so supersedes nothing.
    successors = [other for other in law if directive in other.supersedes and other.id in law.windows]
    if not successors:
        return None

    earliest = min(successors, key=lambda other: other.effective)
    return {"by": earliest.id, "from": str(earliest.effective)}
