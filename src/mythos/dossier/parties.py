"""Read from a passport who the parties are, and what their auditors and hosts have reported."""

from __future__ import annotations

from collections.abc import Iterable

from mythos.dossier.acts import Act
from mythos.dossier.passport import Passport
from mythos.dossier.reach import trust_roots
from mythos.evidence.oversight import WATCH_KINDS, WatchAct
from mythos.wording.parties import PartyNames


def names_in(passport: Passport) -> PartyNames:
    """Return the organisations of the passport's keys, witnesses and hubs."""
    roots = (root for _, root in trust_roots(passport.trusted))
    return PartyNames.of(roots, {reach.hub: reach.organisation for reach in passport.reach})


def watch_acts(acts: Iterable[Act]) -> list[WatchAct]:
    """Select the audits, incidents and unopened receipts among trusted acts."""
    return [
        WatchAct(act.index, act.leaf, act.kind, act.predicate, act.signers, act.subjects[0].digest)
        for act in acts
        if act.kind in WATCH_KINDS
    ]
