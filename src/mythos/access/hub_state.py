"""A hub's durable, append-only copy of the log entries that access decisions need.

Directives arrive as links of their chain (`mythos.access.follow`). Trust roots, model identities and
derivations arrive with them, and define who may sign and what models are called. Each entry is verified by
its own signatures, whoever delivered it.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from mythos._base.files import write_atomic
from mythos.access.follow import DirectiveSet, Link
from mythos.access.lineage import Lineage
from mythos.access.sync import News
from mythos.errors import AccessError, EvidenceError, MythosError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.note import VerifyKey, decode64, encode64
from mythos.evidence.policy import Policy, Trust, admit
from mythos.evidence.predicates import Derivation, ModelIdentity
from mythos.evidence.statement import Envelope

__all__ = ["FOLLOWED", "Followed"]

FOLLOWED: Final = frozenset({"trust-root", ModelIdentity.NAME, Derivation.NAME})
"""The kinds of log entry that are sent in full along with the directives."""

_OWNER_ROLE: Final = "owner"
_CHAIN_FILE: Final = "directives.json"
_ENTRIES_FILE: Final = "directives-beside.json"
_LIMIT: Final = 256 << 20
_MAX_REFUSALS: Final = 100


@dataclass(frozen=True, slots=True)
class Followed:
    """What a hub has received from the log. Immutable: `take` returns the next state.

    Attributes:
        policy: who may sign the first trust root.
        held: the chain of directives.
        entries: the other entries, by log index.
        size: how many log entries the owner had read at the last update.
        trusts: each trust root among the entries, with the log index from which it is in force.
        lineage: the names and parents of models, according to the entries.
        refused: why links were refused, the newest last; they changed nothing.
    """

    policy: Policy
    held: DirectiveSet = field(default_factory=DirectiveSet)
    entries: tuple[tuple[int, bytes], ...] = ()
    size: int = 0
    trusts: tuple[tuple[int, Trust], ...] = ()
    lineage: Lineage = field(default_factory=Lineage)
    refused: tuple[str, ...] = ()

    def owners(self) -> list[VerifyKey]:
        """The keys that may currently sign leases and updates: those of the role `owner`."""
        if not self.trusts:
            return []

        _, trust = self.trusts[-1]
        role = trust.roles.get(_OWNER_ROLE)
        if role is None:
            return []
        return [trust.keys[name] for name in sorted(role.keys)]

    def trust_at(self, index: int) -> Trust:
        """The trust root in force at an index of the log; raises `EvidenceError` before the first."""
        position = bisect_right(self.trusts, index, key=lambda item: item[0])
        if not position:
            raise EvidenceError(f"no trust root is in force at index {index}")
        return self.trusts[position - 1][1]

    def learn(self, entries: Iterable[tuple[int, bytes]]) -> Followed:
        """Verify and add trust roots, identities and derivations, skipping those already stored.

        The new state also has the trust roots in force and the lineage of models that follow from them.

        Raises:
            EvidenceError, AccessError: an entry is invalid, or is older than the last stored one.
        """
        stored_indexes = {index for index, _ in self.entries}
        added = sorted((index, data) for index, data in entries if index not in stored_indexes)
        if not added:
            return self

        trusts = list(self.trusts)
        last_stored_index = self.entries[-1][0] if self.entries else None
        for index, data in added:
            if last_stored_index is not None and index < last_stored_index:
                raise EvidenceError("a new entry is older than the last stored one", found=str(index))

            trust_before = trusts[-1][1] if trusts else None
            entry, trust_after = admit(self.policy, trust_before, index, data)
            if not entry.trusted or entry.act not in FOLLOWED:
                raise EvidenceError("an entry is untrusted or of an unexpected kind", found=str(entry.act))
            if entry.act == "trust-root":
                trusts.append((index, trust_after))

        combined = (*self.entries, *added)
        lineage = Lineage.from_statements([Envelope.parse(data).statement() for _, data in combined])
        return replace(self, entries=combined, trusts=tuple(trusts), lineage=lineage)

    def take(self, news: News) -> tuple[Followed, str, str]:
        """Apply an update. Return the new state, the outcome and its reason.

        The outcome is `applied`, `nothing`, `gap` or `fork`; only the last two have a reason. A refused link
        is noted in `refused`, and the links after it are not tried. Those before it stay applied, as they do
        before a gap or a fork.

        Raises:
            EvidenceError, FormatError, AccessError: the update is invalid; nothing was applied.
        """
        state = self.learn(news.entries)
        outcome = "nothing"

        for value in news.links:
            link = Link.from_dict(value)
            step = state.held.apply(link, state.trust_at(link.index))
            match step.outcome:
                case "applied":
                    state = replace(state, held=step.after)
                    outcome = "applied"
                case "refused":
                    refused = (*state.refused, f"place {link.position}: {step.reason}")
                    state = replace(state, refused=refused[-_MAX_REFUSALS:])
                    break
                case "gap" | "fork":
                    return state, step.outcome, step.reason
                case "replayed":
                    continue

        return replace(state, size=max(self.size, news.size)), outcome, ""

    def save(self, folder: Path, saved: Followed) -> None:
        """Write the state durably, before it is acknowledged. `saved` is the state already in the folder."""
        # Entries first: after a crash, the chain must not need a trust root that was not saved.
        if self.entries != saved.entries:
            entries = [[index, encode64(data)] for index, data in self.entries]
            write_atomic(folder / _ENTRIES_FILE, canonical({"entries": entries}), mode=0o600)
        self.held.save(folder / _CHAIN_FILE)

    @classmethod
    def load(cls, folder: Path, policy: Policy) -> Followed:
        """Load the saved state, or an empty one if nothing was saved.

        Raises:
            AccessError: the files are damaged or were tampered with.
        """
        empty = cls(policy)
        if not (folder / _CHAIN_FILE).exists():
            return empty

        try:
            document: Any = parse_canonical((folder / _ENTRIES_FILE).read_bytes(), _LIMIT)
            state = empty.learn((int(index), decode64(data)) for index, data in document["entries"])
            chain = DirectiveSet.from_bytes((folder / _CHAIN_FILE).read_bytes(), state.trust_at)

            last_index = max((index for index, _ in state.entries), default=-1)
            return replace(state, held=chain, size=max(chain.size, last_index + 1))
        except (MythosError, OSError, KeyError, TypeError, ValueError) as error:
            raise AccessError(
                f"this hub's copy of the directives is damaged: {folder / _CHAIN_FILE}",
                found=str(error)[:300],
                advice="Move the file away; the owner then has to admit the hub again "
                "(mythos directive serve --readmit HUB).",
            ) from error
