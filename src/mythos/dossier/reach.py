"""Track a grant's *reach*: where its weights are readable, and until when they must be assumed to be.

granted ──release──▶ readable ──wiped by the grant's own hub──▶ wiped
   │                    └──lease end and MARGIN passed────────▶ ended
   └──grant ended or revoked before any release───────────────▶ unused

The host logs wipes and renewed leases, so those states rest on its own statements. `mythos.evidence.grants`
decides whether a grant has ended, and until when the approvers allow a lease.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from mythos.dossier.acts import Act, cited_grant
from mythos.errors import MythosError
from mythos.evidence.grants import MARGIN, GrantAct, GrantHistory, GrantStatus, WitnessedTime
from mythos.evidence.note import VerifyKey
from mythos.evidence.oversight import key_name
from mythos.evidence.trust import Trust
from mythos.units import Digest, Instant


class State(StrEnum):
    """The state of one grant's weights."""

    GRANTED = "granted"
    UNUSED = "unused"
    READABLE = "readable"
    ENDED = "ended"
    WIPED = "wiped"


@dataclass(frozen=True, slots=True)
class Reach:
    """What one grant allows: a hub, a route, and until when its weights may be readable there.

    `until` is the end of the last lease, or `None` before any share was released. `closes` is the end of the
    grant itself. `live`, `last` and `revoked` are log indexes: of the last act that started or extended a
    lease, of the last wipe, and of the revocation. The grant counts as wiped only when every decryption was
    wiped.
    """

    grant: Digest
    index: int
    weights: Digest
    hub: str
    key: str
    organisation: str
    legs: tuple[tuple[str, str, str], ...]
    lease_seconds: int
    closes: Instant
    until: Instant | None = None
    opens: frozenset[int] = frozenset()
    opened: int = 0
    wipes: int = 0
    live: int = -1
    last: int = -1
    revoked: int | None = None

    def state(self, at: Instant | None) -> State:
        """Return the state at a witnessed time. Without one, nothing is assumed to have expired.

        `WIPED` needs a wipe for every decryption, and no release, opening or lease after the last wipe.
        Otherwise weights that were released count as `READABLE` until the lease has surely ended.
        """
        if self.until is None:
            has_grant_ended = self.revoked is not None or _is_surely_after(at, self.closes)
            return State.UNUSED if has_grant_ended else State.GRANTED

        # Approvers log their releases and the hub its openings, so the higher count is the safe one.
        decryptions = max(len(self.opens), self.opened)
        is_wiped_since_last_lease = self.last > self.live
        if self.wipes >= decryptions and is_wiped_since_last_lease:
            return State.WIPED

        return State.ENDED if _is_surely_after(at, self.until) else State.READABLE

    @property
    def acts(self) -> int:
        """The index of the act that determines the state."""
        return max(self.index, self.live, self.last)


def reaches(acts: Iterable[Act], family: Collection[Digest]) -> tuple[Reach, ...]:
    """Every grant over these weights, after all trusted acts of the log, in order."""
    grants: dict[str, Reach] = {}
    for act in acts:
        if act.kind == "grant" and Digest.parse(act.predicate["request"]["weights"]) in family:
            grants[str(act.leaf)] = _initial_reach(act)
            continue

        leaf = cited_grant(act)
        if leaf in grants:
            grants[leaf] = _after_act(grants[leaf], act)

    return tuple(grants.values())


def trust_roots(acts: Iterable[Act]) -> list[tuple[int, Trust]]:
    """Return the trust roots among trusted acts, with their indices."""
    return [(act.index, Trust.parse(act.predicate)) for act in acts if act.kind == "trust-root"]


def statuses(acts: Sequence[Act], at: WitnessedTime | None) -> dict[Digest, GrantStatus]:
    """Return the status of every grant among trusted acts, by its leaf hash."""
    logged = (GrantAct(act.index, act.leaf, act.kind, act.predicate, act.signers) for act in acts)
    history = GrantHistory(logged, trust_roots(acts))
    return {leaf: history.status(leaf, at) for leaf in history.grants}


def is_closed(reach: Reach, status: GrantStatus) -> bool:
    """Tell whether all leases of a grant have ended.

    The host's own report of a wipe counts only after a revocation made by Mythos 0.2.0 or earlier, which no
    approver confirmed.
    """
    if status.closed:
        return True

    is_unconfirmable = status.revocation is not None and not status.revocation.body.get("bindsHub")
    return is_unconfirmable and reach.state(at=None) is State.WIPED


def _is_signed_by_hub(reach: Reach, act: Act) -> bool:
    """Tell whether the grant's hub signed, with that key or with one of the same name that replaced it."""
    if reach.key in act.signers:
        return True

    has_same_name = key_name(reach.key) in map(key_name, act.signers)
    return has_same_name and reach.organisation in act.organisations


def _is_surely_after(at: Instant | None, end: Instant) -> bool:
    """Whether a witnessed time is after an end by more than clocks may differ."""
    return at is not None and at > end.plus(MARGIN)


def _initial_reach(act: Act) -> Reach:
    """Return the reach of a grant under which nothing has happened yet.

    If the hub's key cannot be read, `key` is empty and matches no signer.
    """
    request = act.predicate["request"]
    hub = request["hub"]
    try:
        key = VerifyKey.parse(hub["key"]).id
    except MythosError:
        key = ""

    return Reach(
        grant=act.leaf,
        index=act.index,
        weights=Digest.parse(request["weights"]),
        hub=hub["name"],
        key=key,
        organisation=hub["organisation"],
        legs=tuple((leg["from"], leg["to"], leg["act"]) for leg in request["legs"]),
        lease_seconds=request["leaseSeconds"],
        closes=Instant.parse(request["notAfter"]),
    )


def _after_act(reach: Reach, act: Act) -> Reach:
    """Return a grant's reach after one more act.

    A release or a lease can extend `until`, and an opening sets it only if nothing has yet. Releases,
    openings and wipes are tallied, so that `state` can tell whether every decryption was wiped. Only the
    grant's own hub can wipe.
    """
    body = act.predicate
    match act.kind:
        case "release":
            until = Instant.parse(body["leaseUntil"])
            reach = replace(reach, opens=reach.opens | {body["open"]})
        case "lease":
            until = Instant.parse(body["until"])
        case "opened":
            until = reach.until or Instant.parse(body["openedAt"]).plus(reach.lease_seconds)
            reach = replace(reach, opened=reach.opened + 1)
        case "wiped" if _is_signed_by_hub(reach, act):
            return replace(reach, wipes=reach.wipes + 1, last=act.index)
        case _:
            return reach

    if reach.until is not None:
        until = max(reach.until, until)
    return replace(reach, until=until, live=act.index)
