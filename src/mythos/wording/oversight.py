"""Say in plain words which incidents stand and what audits found, for dossiers, `verify` and `status`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, Literal

from mythos.evidence.oversight import ALARMS, DRIFT, LatestAudit, Oversight, WatchAct
from mythos.texts import TEXTS, Phrase, phrase
from mythos.wording.parties import PartyNames

Tone = Literal["good", "open", "bad", "plain"]
TONES: Final[tuple[Tone, ...]] = ("bad", "open", "plain", "good")
"""From the worst to the best."""

_GRAVE: Final = (*ALARMS, DRIFT)
_MINOR: Final = ("hub-unreachable", "engine-ended")
_PASSES: Final = ("licensed-model", "no-drift")
_LONGEST_QUOTE: Final = 160


@dataclass(frozen=True, slots=True)
class Notice:
    """Something that a reader must be told, with the indices of the log entries that show it."""

    tone: Tone
    sentence: Phrase
    acts: tuple[int, ...] = ()

    def cited(self) -> str:
        """Give the sentence for a terminal, followed by its newest log entry."""
        entry = f" [log entry {self.acts[0]}]" if self.acts else ""
        return self.sentence.text("en") + entry


def worst_first(notices: Iterable[Notice]) -> list[Notice]:
    """Sort notices by their tone, and otherwise keep their order."""
    return sorted(notices, key=lambda notice: TONES.index(notice.tone))


def incident_notices(oversight: Oversight, names: PartyNames) -> list[Notice]:
    """Describe the standing incidents, worst first.

    Those of one kind by one signer about one hub share a notice, so that many crashes hide no alarm.
    """
    groups: dict[tuple[object, ...], list[WatchAct]] = {}
    for act in oversight.incidents:
        kind = act.result if act.result in (*_GRAVE, *_MINOR) else "other"
        groups.setdefault((kind, act.hub, act.signer_names), []).append(act)

    ordered = sorted(groups.values(), key=lambda acts: _rank(acts[-1]))
    return [_incident_notice(acts, names) for acts in ordered]


def _rank(incident: WatchAct) -> int:
    if incident.result in _GRAVE:
        return _GRAVE.index(incident.result)
    return len(_GRAVE) + (incident.result in _MINOR)


def _incident_notice(acts: Sequence[WatchAct], names: PartyNames) -> Notice:
    newest = acts[-1]
    kind = newest.result
    values = {"by": names.signers(newest.signers), "hub": names.hub(newest.hub), "day": day(newest.time)}

    if kind in (*_GRAVE, *_MINOR):
        sentence = phrase("oversight.incidents", kind, **values)
    else:
        text = quoted(newest.text("description"))
        sentence = phrase("oversight.incidents", "other", **values, text=text, kind=quoted(kind))

    if len(acts) > 1:
        sentence = phrase("oversight.incidents", "repeated", sentence=sentence, n=str(len(acts)))

    tone = "open" if kind in _MINOR else "bad"
    return Notice(tone, sentence, tuple(act.index for act in reversed(acts)))


def audit_notices(oversight: Oversight, names: PartyNames, hubs: Mapping[str, str]) -> list[Notice]:
    """Describe the latest audits, and the hubs whose answers nobody has audited, worst first.

    `hubs` are those that may have answered: the name in each one's grant, by the name of its key.
    """
    notices = [_audit_notice(audit, oversight, names) for audit in reversed(oversight.audits)]

    audited = {audit.act.hub for audit in oversight.audits if not audit.is_of_end_use}
    unaudited = [hub for key, hub in hubs.items() if audited.isdisjoint((key, hub))]
    if not audited:
        notices.insert(0, Notice("open" if hubs else "plain", phrase("oversight.audits", "never")))
    elif unaudited:
        notices.insert(0, Notice("open", phrase("oversight.audits", "never-at", hubs=names.hubs(unaudited))))

    return worst_first(notices)


def _audit_notice(audit: LatestAudit, oversight: Oversight, names: PartyNames) -> Notice:
    act = audit.act
    verdict = audit.verdict
    if verdict == "licensed-model" and "tokens" not in act.body:
        verdict = "unstated"

    if verdict in TEXTS["oversight.verdicts"]:
        result = phrase("oversight.verdicts", verdict)
    else:
        result = phrase("oversight.audits", "unknown-verdict", verdict=quoted(verdict))

    auditor = names.signers(act.signers)
    key = "of-end-use" if audit.is_of_end_use else "of-answers"
    sentence = phrase(
        "oversight.audits", key, by=auditor, hub=names.hub(act.hub), day=day(act.time), result=result
    )

    tone: Tone = "bad" if verdict in _GRAVE else "open"
    if verdict in _PASSES:
        if any(incident.hub == act.hub and incident.result in _GRAVE for incident in oversight.incidents):
            sentence = phrase("oversight.audits", "alarm-stands", sentence=sentence)
        elif auditor == names.organisation(act.hub):
            sentence = phrase("oversight.audits", "own-hub", sentence=sentence)
        else:
            tone = "good"

    return Notice(tone, sentence, (act.index,))


def day(time: object) -> str:
    """Return the date of a time in RFC 3339."""
    return str(time)[:10]


def quoted(text: str) -> str:
    """Shorten a signer's own words, so that they cannot push anything else off the first screen."""
    return text if len(text) <= _LONGEST_QUOTE else text[:_LONGEST_QUOTE] + "…"
