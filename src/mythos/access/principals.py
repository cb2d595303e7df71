"""The principals of a request: a person or service account, its accountable person, and the tenant.

Every principal in the chain must be allowed. An API key is bound to exactly one chain, and only its hash is
stored. An unbound key grants no access.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Literal

from mythos.access.decide import Decider, Decision
from mythos.access.people import UNKNOWN, Person
from mythos.errors import AccessError
from mythos.units import Digest, Instant

Role = Literal["person", "service-account", "accountable", "tenant"]


@dataclass(frozen=True, slots=True)
class Binding:
    """Binds an API key to principals, by their ids in the persons file.

    `tenant` is the legal person that owns the key. `accountable` is the person responsible for a service
    account.
    """

    key: Digest
    subject: str
    tenant: str
    service_account: bool = False
    accountable: str | None = None

    def __post_init__(self) -> None:
        if self.service_account != (self.accountable is not None):
            raise AccessError(
                "a service account needs an accountable person, and no other principal may have one",
                expected="accountable exactly for service accounts",
                found=f"{self.subject!r}, accountable {self.accountable!r}",
            )

    @property
    def chain(self) -> tuple[tuple[Role, str], ...]:
        """The principals, nearest first."""
        if self.accountable is None:
            return (("person", self.subject), ("tenant", self.tenant))
        return (("service-account", self.subject), ("accountable", self.accountable), ("tenant", self.tenant))


def key_digest(key: str) -> Digest:
    """The hash under which an API key is stored. Keys are random, so no salt is needed."""
    return Digest(hashlib.sha256(b"mythos api key\n" + key.encode()).digest())


@dataclass(frozen=True, slots=True)
class Answer:
    """A chain's decision and its principal: the first who is refused, or else the nearest."""

    decision: Decision
    role: Role
    principal: str


def decide_chain(
    decider: Decider,
    chain: Iterable[tuple[Role, str]],
    people: Mapping[str, Person],
    model: str,
    act: str,
    lo: Instant,
    hi: Instant,
    *,
    located_in: str | None,
) -> Answer:
    """Decide for every principal; each must be allowed.

    Args:
        decider: applies the directives in force.
        chain: roles and ids, nearest first; the service account itself has the facts of its own line.
        people: persons by id; all facts of a missing id are unknown.
        model: the digest of the weights that will answer, after routing.
        act: access or transfer.
        lo: the lower bound of the current time.
        hi: its upper bound.
        located_in: the country of this request, or `None` if unknown. It replaces the stored location
            of everyone in the chain.
    """
    nearest: Answer | None = None
    for role, name in chain:
        stored = people.get(name, Person(name, UNKNOWN))
        located = stored._replace(facts=stored.facts._replace(located_in=located_in))

        answer = Answer(decider.decide(located, model, act, lo, hi), role, name)
        if not answer.decision.allowed:
            return answer
        if nearest is None:
            nearest = answer

    if nearest is None:
        raise AccessError("the request has no principal", expected="at least one principal")
    return nearest


__all__ = ["Answer", "Binding", "Role", "decide_chain", "key_digest"]
