"""The sentences with which a dossier opens: the worst thing, where the model may run, and its audits."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from mythos.dossier.build import Dossier
from mythos.dossier.concerns import audits, concerns
from mythos.dossier.parties import names_in
from mythos.dossier.passport import Passport
from mythos.dossier.values import show
from mythos.texts import Phrase, phrase
from mythos.wording.oversight import Notice, day
from mythos.wording.parties import country

_NAMED: Final = 3
"""How many hubs the summary names."""


@dataclass(frozen=True, slots=True)
class Summary:
    """Where things stand.

    Attributes:
        headline: the worst concern, or that there is none.
        further: the other concerns, worst first.
        permission: where the model may run.
        audit: the worst of the latest audits that raised no alarm; an alarm is among the concerns.
    """

    headline: Notice
    further: tuple[Notice, ...]
    permission: Phrase
    audit: Notice | None


def summary(dossier: Dossier) -> Summary:
    """Sum up a dossier."""
    passport = dossier.passport
    notices = concerns(passport)
    if dossier.problems:
        notices.insert(0, Notice("bad", phrase("oversight.concerns", "unverified")))
    if all(notice.tone == "plain" for notice in notices):
        notices.insert(0, Notice("good", _say("calm")))

    headline, *further = notices
    permission = _permission(passport, is_troubled=headline.tone == "bad")
    audit = next((notice for notice in audits(passport) if notice.tone != "bad"), None)
    return Summary(headline, tuple(further), permission, audit)


def _say(key: str, **values: str | Phrase | tuple[Phrase, ...]) -> Phrase:
    return phrase("oversight.lead", key, **values)


def _permission(passport: Passport, *, is_troubled: bool) -> Phrase:
    grants = passport.grants
    if not grants:
        return _say("ungranted")

    in_force = [reach for reach in passport.reach if grants[reach.grant].state == "granted"]
    if not in_force:
        ends = [
            status.last_lease_end for status in grants.values() if status.last_lease_end and not status.closed
        ]
        return _say("ending", time=show(str(max(ends)))) if ends else _say("ended")

    requests = {act.leaf: act.predicate["request"] for act in passport.trusted if act.kind == "grant"}
    countries = {reach.hub: requests[reach.grant]["hub"].get("country") for reach in in_force}

    names = names_in(passport)
    hubs: list[Phrase] = []
    for name, code in countries.items():
        hub = names.hub(name)
        hubs.append(_say("hub-in", hub=hub, country=country(code)) if code else hub)
    if len(hubs) > _NAMED:
        hubs[_NAMED:] = [_say("more", n=str(len(hubs) - _NAMED))]

    last_day = day(max(reach.closes for reach in in_force))
    return _say("runs-still" if is_troubled else "runs", hubs=tuple(hubs), day=last_day)
