"""Find everything in the log about a request's model or its recipient.

A revocation binds only the same weights at the same hub. People need to see more than that, because a new
release or a new name for a hub would otherwise hide the past. Whoever approves and whoever revokes both use
this one definition of "related".
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from mythos.custody.record import Record, hub_name
from mythos.evidence.note import VerifyKey
from mythos.evidence.policy import Entry
from mythos.evidence.predicates import Grant, GrantRequest, Seal
from mythos.units import Digest


@dataclass(frozen=True, slots=True)
class Relations:
    """The names and digests under which a request's model and recipient have appeared in the log.

    Attributes:
        model: the names and weights' digests of all releases, following any renaming.
        hubs: the names of all keys that the recipient's organisation has or had.
    """

    model: frozenset[str | Digest]
    hubs: frozenset[str]

    @classmethod
    def of(cls, request: GrantRequest, record: Record) -> Self:
        """Collect the names and digests from the seals, grants and trust roots of a record."""
        links: list[set[str | Digest]] = [{g.request.model, g.request.weights} for _, g in record.all(Grant)]
        links += [{s.name, s.digest} for entry, _ in record.all(Seal) for s in entry.statement.subjects]
        model: set[str | Digest] = {request.model, request.weights}
        while True:
            further = [link for link in links if link & model and not link <= model]
            if not further:
                break
            model = model.union(*further)

        own = VerifyKey.parse(request.hub.key)
        held = [(key, t.organisations[keyid]) for _, t in record.trusts for keyid, key in t.keys.items()]
        organisations = {name for key, name in held if key.name == own.name or key.public == own.public}
        keys = [own, *(key for key, name in held if name in {request.hub.organisation, *organisations})]
        return cls(frozenset(model), frozenset(k.name for k in keys))

    def is_about_model(self, entry: Entry) -> bool:
        """Tell whether a statement is about any release of the model."""
        return any(self.model & {subject.name, subject.digest} for subject in entry.statement.subjects)

    def includes(self, other: GrantRequest) -> bool:
        """Tell whether another request is for the same model or the same recipient."""
        return other.weights in self.model or hub_name(other) in self.hubs
