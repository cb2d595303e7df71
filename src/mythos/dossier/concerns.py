"""Find what a reader of a dossier would be misled by not seeing, and put the worst first.

Each function reads one kind of statement. `tests/dossier/test_concerns.py` lists every kind, with a log in
which it raises a concern or the reason why it never does.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from mythos.dossier.acts import Act
from mythos.dossier.parties import names_in, watch_acts
from mythos.dossier.passport import Passport, determinations, when
from mythos.dossier.reach import Reach, State
from mythos.evidence.grants import MARGIN
from mythos.evidence.oversight import Oversight, key_name
from mythos.texts import Phrase, phrase
from mythos.units import Bytes, Instant
from mythos.wording.oversight import Notice, audit_notices, day, incident_notices, quoted, worst_first
from mythos.wording.parties import PartyNames, route

_DAY: Final = 86_400
_ALARMING_KINDS: Final = frozenset({"audit", "incident", "unopened", "revocation", "?"})

_ROUTINE_REFUSALS: Final = frozenset({"revoked", "replaced", "expired"})
"""The codes with which a party only confirms that a grant has ended."""


def concerns(passport: Passport) -> list[Notice]:
    """List everything that speaks against the model's deployment, or that limits it, worst first."""
    names = names_in(passport)
    return worst_first(
        [
            *incident_notices(_oversight(passport), names),
            *_use_after_the_end(passport, names),
            *_too_much_output(passport, names),
            *_legal_findings(passport, names),
            *_revocations(passport, names),
            *_orders(passport, names),
            *_no_witnesses(passport),
            *_unreadable_alarms(passport),
            *_takedowns(passport),
            *_missing_wipes(passport, names),
            *_parties_passed_over(passport),
            *_refusals(passport),
            *_unclear_sites(passport),
        ]
    )


def audits(passport: Passport) -> list[Notice]:
    """Describe the latest audits, and the hubs that got the weights and were never audited, worst first."""
    hubs = {key_name(reach.key): reach.hub for reach in passport.reach if reach.until}
    return audit_notices(_oversight(passport), names_in(passport), hubs)


def _oversight(passport: Passport) -> Oversight:
    return Oversight.of(watch_acts(passport.trusted))


def _say(key: str, **values: str | Phrase | tuple[Phrase, ...]) -> Phrase:
    return phrase("oversight.concerns", key, **values)


def _about(key: str, act: Act, **values: str | Phrase | tuple[Phrase, ...]) -> Phrase:
    """Name a sentence about a statement, which can say who signed it and when."""
    return _say(key, by=", ".join(act.organisations), day=day(when(act)), **values)


def _all(passport: Passport, kind: str) -> list[Act]:
    """Return the trusted statements of a kind, also those about derived weights."""
    return [act for act in passport.trusted if act.kind == kind]


def _indices(acts: list[Act]) -> tuple[int, ...]:
    return tuple(act.index for act in reversed(acts))


def _is_signed_by_hub(act: Act, reach: Reach) -> bool:
    return key_name(reach.key) in map(key_name, act.signers)


def _use_after_the_end(passport: Passport, names: PartyNames) -> Iterator[Notice]:
    """Find hubs that opened the weights or answered when none of their leases could still run."""
    grants = passport.grants
    late: dict[str, list[Act]] = {}

    for act in (*_all(passport, "opened"), *_all(passport, "receipt-batch")):
        own = [
            reach for reach in passport.reach if _is_signed_by_hub(act, reach) and act.about({reach.weights})
        ]
        began = Instant.parse(act.predicate["openedAt" if act.kind == "opened" else "from"])
        ends = [grants[reach.grant].last_lease_end for reach in own]
        if own and all(end is None or began.since(end) > MARGIN for end in ends):
            late.setdefault(own[-1].hub, []).append(act)

    for hub, acts in late.items():
        yield Notice("bad", _about("after-the-end", acts[-1], hub=names.hub(hub)), _indices(acts))


def _too_much_output(passport: Passport, names: PartyNames) -> Iterator[Notice]:
    """Find hubs that state more output in one window than a whole day allows."""
    newest: dict[str, Act] = {}
    for act in _all(passport, "usage"):
        usage = act.predicate
        allowed = usage.get("bytesAllowedPerDay")
        seconds = Instant.parse(usage["until"]).since(Instant.parse(usage["from"]))
        if allowed is not None and usage["bytesOut"] > allowed and seconds <= _DAY:
            newest[key_name(usage["hub"])] = act

    for hub, act in newest.items():
        sent = Bytes(act.predicate["bytesOut"]).human
        allowed = Bytes(act.predicate["bytesAllowedPerDay"]).human
        sentence = _about("too-much-output", act, hub=names.hub(hub), sent=sent, allowed=allowed)
        yield Notice("bad", sentence, (act.index,))


def _legal_findings(passport: Passport, names: PartyNames) -> Iterator[Notice]:
    """Find the routes that the law bars or leaves in doubt, and the grants that were made in spite of it."""
    grants = passport.grants
    for act in _all(passport, "grant"):
        request = act.predicate["request"]
        status = grants.get(act.leaf)
        if request.get("override") and status and not status.closed:
            hub = names.hub(request["hub"]["name"])
            yield Notice("bad", _say("overridden", hub=hub, reason=quoted(request["override"])), (act.index,))

    for act in determinations(passport):
        finding = act.predicate
        legs = route(finding["legs"])
        if finding["barred"] or finding.get("embargoes"):
            yield Notice("bad", _say("barred", route=legs, day=day(finding["on"])), (act.index,))
        elif finding["review"]:
            yield Notice("open", _say("needs-review", route=legs), (act.index,))


def _revocations(passport: Passport, names: PartyNames) -> Iterator[Notice]:
    """Describe the newest revocation at each hub."""
    revocations = {act.index: act for act in passport.revocations}
    newest = {
        reach.hub: revocations[reach.revoked] for reach in passport.reach if reach.revoked in revocations
    }

    for hub, act in newest.items():
        sentence = _about("revoked", act, hub=names.hub(hub), reason=quoted(act.predicate["reason"]))
        yield Notice("bad", sentence, (act.index,))


def _orders(passport: Passport, names: PartyNames) -> Iterator[Notice]:
    """Name the newest order about the model, and the hubs that may be serving without having confirmed it."""
    orders = _all(passport, "directive")
    if not orders:
        return

    order = orders[-1]
    confirmations = [
        act for act in _all(passport, "directive-acknowledgement") if act.predicate["index"] >= order.index
    ]

    grants = passport.grants
    serving = [reach for reach in passport.reach if reach.opened and not grants[reach.grant].closed]
    silent = [
        reach.hub for reach in serving if not any(_is_signed_by_hub(act, reach) for act in confirmations)
    ]

    if silent:
        yield Notice("open", _about("order-unconfirmed", order, hubs=names.hubs(silent)), (order.index,))
    else:
        yield Notice("plain", _about("order", order), (order.index,))


def _no_witnesses(passport: Passport) -> Iterator[Notice]:
    if passport.witnessed is None:
        yield Notice("bad", _say("unwitnessed"))


def _unreadable_alarms(passport: Passport) -> Iterator[Notice]:
    acts = [act for act in passport.distrusted if act.kind.partition("/")[0] in _ALARMING_KINDS]
    if acts:
        yield Notice("open", _say("unreadable-alarm"), _indices(acts))


def _takedowns(passport: Passport) -> Iterator[Notice]:
    models = set(map(str, (*passport.family, *passport.parents)))
    acts = [act for act in _all(passport, "takedown") if not models.isdisjoint(act.predicate["models"])]
    if acts:
        yield Notice(
            "open", _about("takedown", acts[-1], reason=quoted(acts[-1].predicate["reason"])), _indices(acts)
        )


def _missing_wipes(passport: Passport, names: PartyNames) -> Iterator[Notice]:
    """Find hubs that held the weights, may no longer hold them, and have not said that they are gone."""
    if passport.witnessed is None:
        return

    grants = passport.grants
    newest = {reach.hub: reach for reach in passport.reach if reach.opened}
    unwiped = [
        reach
        for reach in newest.values()
        if grants[reach.grant].closed and reach.state(passport.witnessed.at) is State.ENDED
    ]
    if unwiped:
        hubs = names.hubs(reach.hub for reach in unwiped)
        yield Notice("open", _say("not-wiped", hubs=hubs), tuple(reach.acts for reach in unwiped))


def _parties_passed_over(passport: Passport) -> Iterator[Notice]:
    for act in _all(passport, "trust-root"):
        if absent := act.predicate.get("without"):
            yield Notice("open", _about("passed-over", act, who=", ".join(absent)), (act.index,))


def _refusals(passport: Passport) -> Iterator[Notice]:
    """Quote the newest refusal of each organisation, so that a hub's own cannot bury an approver's."""
    by_organisation: dict[tuple[str, ...], list[Act]] = {}
    for act in _all(passport, "refused"):
        if act.predicate["code"] not in _ROUTINE_REFUSALS:
            by_organisation.setdefault(act.organisations, []).append(act)

    for acts in by_organisation.values():
        yield Notice(
            "open", _about("refused", acts[-1], reason=quoted(acts[-1].predicate["reason"])), _indices(acts)
        )


def _unclear_sites(passport: Passport) -> Iterator[Notice]:
    newest = {act.predicate["site"]: act for act in _all(passport, "served")}
    for act in newest.values():
        doubtful = act.predicate["doubtful"]
        hours = act.predicate["missingHours"]
        if doubtful or hours:
            yield Notice(
                "open", _about("site-unclear", act, doubtful=str(doubtful), hours=str(hours)), (act.index,)
            )
