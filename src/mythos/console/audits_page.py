"""The page on audits: what auditors logged about the served model, for a reader who is no engineer."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from mythos.console.page import render
from mythos.console.visitor import Visitor
from mythos.dossier.acts import Act
from mythos.dossier.parties import watch_acts
from mythos.evidence.oversight import DRIFT, DRIFT_SUITE, reviews
from mythos.watch.drift.evidence import clusters_in

_TONES: Final = {
    "licensed-model": "clear",
    "no-drift": "clear",
    "too-few": "open",
    DRIFT: "paper",
    "incomplete": "open",
    "hub-unreachable": "open",
    "missing-transcript": "barred",
    "changed-model": "barred",
    "hidden-message": "barred",
    "unstated": "open",
    "withdrawn": "open",
}
_SHOWN: Final = 24


def audits_page(audits: Sequence[Act], incidents: Sequence[Act], visitor: Visitor) -> bytes:
    """Render the latest verdicts on model and end use, then alarms and audits, newest first."""
    alarms = [act for act in incidents if act.predicate["kind"] in _TONES]
    states = {str(leaf): review for leaf, review in reviews(watch_acts(incidents)).items()}
    withdrawn = [alarm for alarm in alarms if states.get(str(alarm.leaf)) == "withdrawn"]
    withdrawn_audits = {(alarm.predicate["kind"], alarm.predicate["reportedAt"]) for alarm in withdrawn}

    def result(audit: Act) -> str:
        verdict = audit.predicate["verdict"]
        if (verdict, audit.predicate["auditedAt"]) in withdrawn_audits:
            return "withdrawn"
        return "unstated" if verdict == "licensed-model" and "tokens" not in audit.predicate else verdict

    waiting = [act for act in alarms if str(act.leaf) not in states]
    drifting = [act for act in waiting if act.predicate["kind"] == DRIFT]
    of_model = [act for act in audits if act.predicate["suite"] != DRIFT_SUITE]
    of_use = [act for act in audits if act.predicate["suite"] == DRIFT_SUITE]
    waiting_first = sorted(alarms, key=lambda act: (str(act.leaf) in states, -act.index))
    clusters = [
        (topic, count, act.index)
        for act in drifting[::-1][:_SHOWN]
        for topic, count in clusters_in(act.predicate["description"]).items()
    ]
    return render(
        "audits",
        visitor,
        audits=list(audits),
        of_model=of_model,
        of_use=of_use,
        alarms=waiting_first,
        states=states,
        result=result,
        waiting=waiting,
        drifting=drifting,
        clusters=clusters,
        tones=_TONES,
        DRIFT=DRIFT,
        SHOWN=_SHOWN,
    )
