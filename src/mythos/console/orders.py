"""The logic behind the directive pages, built on that of `mythos directive` and `mythos access`.

The console signs nothing. A hub runs at a host that is bound by directives, so a browser session there must
never be enough to lift one. The console prepares the exact bytes, and the key holder signs them on their own
machine. The exception is a rehearsal (a local demo): a directive service started with `--sign`, on the
private socket of a data directory in which one person has every key.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final, cast
from urllib.parse import quote

from mythos._base import strict_json
from mythos._base.http import Peer
from mythos._base.tls import PARTIES
from mythos.access.decide import Plan, explained
from mythos.access.directive import Directive
from mythos.access.follow import DirectiveSet
from mythos.access.lineage import Lineage
from mythos.access.people import UNKNOWN, Person
from mythos.access.preview import examine, preview
from mythos.errors import NetworkError
from mythos.evidence.addresses import present_address
from mythos.hub.policy.directives import Enforcement
from mythos.hub.policy.people import People
from mythos.hub.serving.admission import Admission
from mythos.hub.storage.receipts import Receipts
from mythos.units import Instant

MAX_LISTED: Final = 200
"""The most people that one page lists."""

EnforcementFactory = Callable[[Admission, Receipts], Enforcement]


def ask_service(service: str, method: str, path: str, body: bytes = b"") -> dict[str, Any] | None:
    """Call the directive service and return its JSON, or None if a GET finds nothing.

    Raises:
        NetworkError: the service is unreachable or refuses the request.
    """
    with Peer(present_address(service), timeout=30 if body else 5, tls=PARTIES) as peer:
        reply = peer.request(method, path, body)
    if reply.status == 404 and method == "GET":
        return None
    result = cast("dict[str, Any]", strict_json.loads(reply.body))
    if reply.status != 200:
        raise NetworkError("the directive service refuses", found=str(result.get("message", reply.status)))
    return result


@dataclass(frozen=True, slots=True)
class Snapshot:
    """An immutable view of the hub's directives and people at one moment."""

    held: DirectiveSet
    names: Lineage
    people: People
    now: Instant
    model: str
    """The digest or name of the served model."""

    def preview(self, draft: Directive, sessions: Mapping[tuple[str, str], int]) -> dict[str, Any]:
        """Preview and lint a draft, like `mythos directive preview`.

        Raises:
            AccessError: the draft contradicts the existing directives.
        """
        law = self.held.law
        entities = self.people.entities
        people = (self._person(name) for name in self.people.persons)
        report = preview(
            draft, law, people, entities, self.names, self.now, sessions=sessions, named=MAX_LISTED
        )
        findings = examine(draft, law, entities, self.names, self.now)
        return report | {"findings": [finding.to_dict() for finding in findings]}

    def company(self, entity: str | None) -> str | None:
        """Return an organisation's display name, or its id if it has none."""
        line = self.people.entities.lines.get(entity or "")
        return (line.name if line else None) or entity

    def decision(self, name: str) -> list[dict[str, Any]]:
        """The decision for each principal behind a key, nearest first. The first refusal decides."""
        plan = self._plan()
        chain = self.people.chain(name)
        return [{"role": role} | explained(plan, self._person(one), self.now) for role, one in chain]

    def refused(self, names: Iterable[str]) -> Iterator[dict[str, Any]]:
        """Yield the refusing decision for each of `names` whom this hub refuses now."""
        plan = self._plan()
        for name in names:
            for _, one in self.people.chain(name):
                answer = plan.decide(self._person(one), self.now)
                if not answer.allowed:
                    yield answer.to_dict(name)
                    break

    def _plan(self) -> Plan:
        model = self.names.model(self.model)
        return Plan(self.held.law, self.people.entities, model, "access", self.now, self.now)

    def _person(self, name: str) -> Person:
        """A person as the hub sees them: without a location, which a request does not reveal."""
        known = self.people.persons.get(name, Person(name, UNKNOWN))
        return Person(name, known.facts._replace(located_in=None), known.verified_until)


class Orders:
    """The directives that a running hub obeys, and the service that they come from.

    Args:
        service: the service's address.
        signs: whether it runs with `--sign`.
    """

    def __init__(self, service: str, *, signs: bool = False) -> None:
        self.service = service
        self.signs = signs
        self._enforcement: Enforcement | None = None

    def watched(self, make: EnforcementFactory) -> EnforcementFactory:
        """Wrap the factory of the hub's `Enforcement`, so that this object can read its state."""

        def watching(admission: Admission, receipts: Receipts) -> Enforcement:
            self._enforcement = made = make(admission, receipts)
            return made

        return watching

    @property
    def trouble(self) -> str:
        """Why directive enforcement stops this hub from serving, or an empty string."""
        enforcement = self._enforcement
        return "" if enforcement is None else enforcement.halted or enforcement.denied

    def snapshot(self, model: str, now: Instant) -> Snapshot:
        """Capture the current state. Call this on the hub's event loop."""
        enforcement = self._enforcement
        if enforcement is None:
            return Snapshot(DirectiveSet(), Lineage(), People(), now, model)
        return Snapshot(
            enforcement.followed.held, enforcement.followed.lineage, enforcement.people, now, model
        )

    def reach(self, directive: str) -> dict[str, Any] | None:
        """A directive's rollout status, like `mythos directive status`. Raises `NetworkError`."""
        return ask_service(self.service, "GET", f"/v1/status/{quote(directive, safe='')}")

    def answers(self) -> bool:
        """Whether the service is reachable. Without it the hub stops serving within seconds."""
        try:
            with Peer(present_address(self.service), timeout=3, tls=PARTIES) as peer:
                return peer.request("GET", "/healthz").status == 200
        except NetworkError:
            return False

    def issue(self, document: bytes) -> dict[str, Any]:
        """Have exact bytes signed and logged; raises `NetworkError`."""
        return ask_service(self.service, "POST", "/v1/issue", document) or {}

    def revoke(self, grant: str, reason: str) -> None:
        """Have a grant's revocation signed and logged; raises `NetworkError`."""
        ask_service(self.service, "POST", f"/v1/revoke/{quote(grant, safe='')}", reason.encode())


def sessions(admission: Admission) -> Counter[tuple[str, str]]:
    """Count the requests in progress by (caller, model)."""
    return Counter((one.asking.principals[-1], one.asking.model) for one in admission.live.values())


def compose(fields: Mapping[str, str], known: DirectiveSet, now: Instant) -> bytes:
    """Build a directive's text from form fields. Validation is left to `Directive.parse`."""
    word = fields.get("who", "")
    given = [part.strip() for part in fields.get("of", "").split(",")]
    values = [part for part in given if part]
    lists = {}
    match word:
        case "any":
            who: Any = True
        case "foreign_person_of":
            who = ", ".join(values).upper()
        case "entity_in":
            who = "named"
            lists = {"lists": {"named": values}}
        case _:
            who = [value.upper() for value in values]
    authority = fields.get("authority", "").strip()
    prefix = f"{authority or 'order'}-{str(now)[:10]}"
    names = (prefix, *(f"{prefix}-{n}" for n in range(2, len(known.law) + 3)))
    unused_id = next(name for name in names if name not in known.law.by_id)
    document: dict[str, Any] = {
        "id": unused_id,
        "authority": authority,
        "kind": "order",
        # By default now, rounded up to a whole second.
        "effective": _utc_timestamp(fields.get("effective", ""))
        or str(Instant(-(-now.micros // 1_000_000) * 1_000_000)),
        "ends": _utc_timestamp(fields.get("ends", "")),
        "models": [fields.get("model", "")],
        "acts": ["access"],
        "who": {word: who},
        "effect": fields.get("effect", ""),
        **lists,
        "cite": fields.get("cite", "").strip() or None,
    }
    lines = (f"{key}: {json.dumps(value, ensure_ascii=False)}\n" for key, value in document.items())
    return "".join(lines).encode()


def _utc_timestamp(given: str) -> str | None:
    """Complete a `datetime-local` value (YYYY-MM-DDTHH:MM) as a UTC timestamp."""
    return f"{given}:00Z" if len(given) == 16 else given or None
