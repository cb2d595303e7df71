"""The verdicts at the top of a dossier: answers to a lawyer's first questions, computed from the log."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final

from mythos.dossier.acts import Act
from mythos.dossier.concerns import audits, concerns
from mythos.dossier.parties import names_in
from mythos.dossier.passport import Passport, determinations
from mythos.dossier.reach import Reach, State, is_closed
from mythos.dossier.values import show
from mythos.evidence.predicates import TrustRoot
from mythos.evidence.predicates.regimes import Determination
from mythos.regimes.pack import shipped
from mythos.regimes.verdict import Verdict as LegalVerdict
from mythos.texts import Phrase, clean, phrase
from mythos.units import Instant
from mythos.wording.hardware import software_weaknesses
from mythos.wording.oversight import Tone
from mythos.wording.parties import PartyNames, country, route

CONCERN: Final = "concern"
"""The question of the verdicts that warn a reader. There is one for each concern, worst first."""

_ORDER: Final = (
    CONCERN,
    "identity",
    "place",
    "allowed",
    "revoked",
    "reach",
    "basis",
    "audit",
    "law",
    "compute",
    "missing",
)
_NAMED: Final = 3
"""How many grants a verdict names. The table of grants has them all."""
_LEGAL_TONES: Final[dict[str, Tone]] = {"barred": "bad", "clear": "good"}


@dataclass(frozen=True, slots=True)
class Verdict:
    """A question, its answer, its tone (`good`, `open`, `bad`, `plain`) and the acts that support it."""

    question: str
    tone: Tone
    answer: Phrase
    acts: tuple[int, ...] = ()


def verdicts(passport: Passport) -> tuple[Verdict, ...]:
    """Return the verdicts in the order of the JSON document. New ones must be added at the end."""
    return (
        _identity(passport),
        *_law(passport),
        _with_exposure(_readable(passport), passport),
        _revoked(passport),
        _compute(passport),
        _missing(passport),
        _place(passport),
        _allowed(passport),
        _basis(passport),
        _audit(passport),
        *(Verdict(CONCERN, notice.tone, notice.sentence, notice.acts) for notice in concerns(passport)),
    )


def for_readers(passport: Passport) -> list[Verdict]:
    """The verdicts, in the order in which a page or a terminal shows them."""
    return sorted(verdicts(passport), key=lambda verdict: _ORDER.index(verdict.question))


def _answer(key: str, **values: str | Phrase | tuple[Phrase, ...]) -> Phrase:
    return phrase("dossier.verdicts", key, **values)


def _identity(passport: Passport) -> Verdict:
    acts = passport.of("model-identity")
    if not acts:
        return Verdict("identity", "bad", _answer("identity-unknown"))
    answer = _answer(
        "identity-known" if passport.version else "identity-unversioned",
        name=passport.name,
        version=passport.version,
        by=", ".join(acts[-1].organisations),
    )
    return Verdict("identity", "plain", answer, (acts[-1].index,))


def _law(passport: Passport) -> list[Verdict]:
    acts = determinations(passport)
    return [_determined(act) for act in acts] or [Verdict("law", "open", _answer("law-none"))]


def _determined(act: Act) -> Verdict:
    verdict = LegalVerdict.of(Determination.from_dict(act.predicate))
    values = {"route": route(act.predicate["legs"]), "on": verdict.on}
    answer = _LegalAnswer("dossier.verdicts", "law-is", values, verdict)
    return Verdict("law", _LEGAL_TONES.get(verdict.kind, "open"), answer, (act.index,))


@dataclass(frozen=True, slots=True)
class _LegalAnswer(Phrase):
    """A route and its date, followed by the legal verdict and a note on how recent the law is."""

    verdict: LegalVerdict

    def text(self, language: str, shown: Callable[[str], str] = clean) -> str:
        """Give the whole answer in a language, with each kind of reason on a line of its own."""
        values = {**self.values, "verdict": self.verdict.headline(language), "law": ""}
        headline = Phrase(self.section, self.key, values).text(language, shown).rstrip()

        sentences = [*self.verdict.reasons(language, shipped()), self.verdict.law_line(language)]
        return "\n".join([headline, *map(shown, sentences)])


def _readable(passport: Passport) -> Verdict:
    at = passport.witnessed.at if passport.witnessed else None
    grants = passport.grants
    last = tuple(reach.acts for reach in passport.reach)
    if not last:
        return Verdict("reach", "plain", _answer("reach-none"))
    names = names_in(passport)
    states = [(reach, reach.state(at)) for reach in passport.reach]
    leases = sorted(
        (reach for reach, state in states if state is State.READABLE), key=lambda one: one.until or Instant(0)
    )
    readable = list({reach.hub: reach for reach in leases}.values())  # each hub's longest lease
    allowed = [(reach, state) for reach, state in states if not is_closed(reach, grants[reach.grant])]
    unsure = [
        _answer("reach-hub", hub=names.hub(reach.hub), until=show(str(grants[reach.grant].last_lease_end)))
        for reach, state in allowed
        if state in {State.WIPED, State.ENDED} and reach.hub not in {other.hub for other in readable}
    ]
    open_leases = tuple(_until(reach, names) for reach in readable)
    if readable and unsure:
        answer = _answer("reach-both", hubs=open_leases, others=tuple(unsure))
        return Verdict("reach", "open", answer, last)
    if readable:
        return Verdict("reach", "plain", _answer("reach-open", hubs=open_leases), last)
    if unsure:
        return Verdict("reach", "open", _answer("reach-unconfirmed", hubs=tuple(unsure)), last)
    if hubs := names.hubs(reach.hub for reach, state in allowed if state is State.GRANTED):
        return Verdict("reach", "plain", _answer("reach-granted", hubs=hubs), last)
    return Verdict("reach", "plain", _answer("reach-over"), last)


def exposed_hubs(passport: Passport) -> list[str]:
    """Name the hubs that got the weights, or may still get them, without confidential hardware."""
    requests = {act.leaf: act.predicate["request"] for act in passport.trusted if act.kind == "grant"}
    return list(
        dict.fromkeys(reach.hub for reach in _used(passport) if not requests[reach.grant].get("hardware"))
    )


def _used(passport: Passport) -> list[Reach]:
    """List the grants under which a key share was released, or still can be."""
    grants = passport.grants
    return [reach for reach in passport.reach if reach.until or not grants[reach.grant].closed]


def _with_exposure(verdict: Verdict, passport: Passport) -> Verdict:
    """Add to the verdict on where the weights are readable whether confidential hardware protects them."""
    if hubs := exposed_hubs(passport):
        answer = _answer("reach-exposed", answer=verdict.answer, hubs=names_in(passport).hubs(hubs))
        return replace(verdict, tone="open", answer=answer)

    if not _used(passport):
        return verdict
    if _is_open_to_software(passport):
        return replace(verdict, tone="open", answer=_answer("reach-weakened", answer=verdict.answer))
    return replace(verdict, answer=_answer("reach-attested", answer=verdict.answer))


def _is_open_to_software(passport: Passport) -> bool:
    """Tell whether a grant's platform has had a weakness that needs only software since it was granted."""
    used_leaves = {reach.grant for reach in _used(passport)}
    grants = [act for act in passport.trusted if act.leaf in used_leaves]
    roots = [act for act in passport.trusted if act.kind == "trust-root"]

    for grant in grants:
        earlier = [root for root in roots if root.index < grant.index]
        for root in roots[max(len(earlier) - 1, 0) :]:
            defined = TrustRoot.from_dict(root.predicate).platforms or {}
            named = [defined[name] for name in grant.predicate["request"]["hardware"] if name in defined]
            if any(map(software_weaknesses, named)):
                return True

    return False


def _current(passport: Passport) -> tuple[list[Act], bool]:
    """Return the grants in force, or else the newest that has ended, and whether they are in force."""
    status = passport.grants
    acts = [act for act in passport.trusted if act.kind == "grant" and act.leaf in status]
    in_force = [act for act in acts if status[act.leaf].state == "granted"]
    return in_force or acts[-1:], bool(in_force)


def _about_grants(passport: Passport, question: str, describe: Callable[[Act], Phrase]) -> Verdict:
    acts, in_force = _current(passport)
    if not acts:
        return Verdict(question, "plain", _answer(f"{question}-none"))
    described = list({one.text("en"): one for one in map(describe, reversed(acts))}.values())
    more = [_answer("more", n=str(len(described) - _NAMED))] if described[_NAMED:] else []
    answer = _answer(question + ("-now" if in_force else "-ended"), grants=(*described[:_NAMED], *more))
    return Verdict(question, "plain", answer, tuple(act.index for act in acts))


def _place(passport: Passport) -> Verdict:
    def describe(act: Act) -> Phrase:
        hub = act.predicate["request"]["hub"]
        key = "place-hub" if hub.get("country") else "place-unstated"
        return _answer(
            key, hub=hub["name"], operator=hub["organisation"], country=country(hub.get("country") or "")
        )

    return _about_grants(passport, "place", describe)


def _allowed(passport: Passport) -> Verdict:
    """Say who approved, from the signed approvals in the log rather than the list in the owner's grant."""
    signed = {str(act.leaf): act.organisations for act in passport.trusted if act.kind == "approval"}

    def describe(act: Act) -> Phrase:
        request = act.predicate["request"]
        names = (name for one in act.predicate["approvals"] for name in signed.get(one["leaf"], ()))
        approvers = ", ".join(dict.fromkeys(names)) or _answer("allowed-nobody")
        values = {"who": approvers, "hub": request["hub"]["name"], "until": show(request["notAfter"])}
        if request.get("override"):
            return _answer("allowed-override", **values, override=request["override"])
        return _answer("allowed-by", **values)

    verdict = _about_grants(passport, "allowed", describe)
    overridden = any(act.predicate["request"].get("override") for act in _current(passport)[0])
    return replace(verdict, tone="open") if overridden else verdict


def _basis(passport: Passport) -> Verdict:
    """Say which parties the other verdicts have to trust."""
    if (witnessed := passport.witnessed) is None:
        return Verdict("basis", "bad", _answer("basis-unwitnessed"))
    host = "exposed" if exposed_hubs(passport) else "attested" if _used(passport) else "none"
    answer = _answer(
        "basis-log",
        names=names_in(passport).witnesses(witnessed.names),
        at=show(str(witnessed.at)),
        host=_answer(f"basis-{host}"),
    )
    return Verdict("basis", "open" if host == "exposed" else "plain", answer)


def _audit(passport: Passport) -> Verdict:
    """Give the latest audits, with the tone of the worst."""
    notices = audits(passport)
    answer = notices[0].sentence
    for notice in notices[1:_NAMED]:
        answer = _answer("audit-next", answer=answer, next=notice.sentence)
    if notices[_NAMED:]:
        answer = _answer("audit-more", answer=answer, n=str(len(notices) - _NAMED))

    acts = tuple(index for notice in notices for index in notice.acts)
    return Verdict("audit", notices[0].tone, answer, acts)


def _until(reach: Reach, names: PartyNames) -> Phrase:
    return _answer("reach-hub", hub=names.hub(reach.hub), until=show(str(reach.until)))


def _revoked(passport: Passport) -> Verdict:
    if acts := passport.revocations:
        on = show(acts[-1].predicate["revokedAt"])
        grants = passport.grants.values()
        named = {act.predicate["grant"] for act in acts}
        count = sum(status.state == "revoked" or str(status.grant) in named for status in grants)
        answer = _answer("revoked-yes", n=str(count), on=on)

        is_binding = all(status.binding for status in grants if status.revocation)
        answer = _answer("revoked-binding" if is_binding else "revoked-advisory", answer=answer)

        if hubs := sorted({status.terms.hub for status in grants if status.state == "granted"}):
            answer = _answer("revoked-others", answer=answer, hubs=names_in(passport).hubs(hubs))
        return Verdict("revoked", "bad", answer, tuple(act.index for act in acts))
    if (at := passport.clear_until) is None:
        return Verdict("revoked", "open", _answer("revoked-unknown"))
    if passport.unheard:
        return Verdict(
            "revoked", "open", _answer("revoked-unheard", at=show(str(at)), who=", ".join(passport.unheard))
        )
    return Verdict("revoked", "good", _answer("revoked-no", at=show(str(at))))


def _compute(passport: Passport) -> Verdict:
    compute = passport.compute
    if passport.marking and compute.figure.source == "unknown":
        original = ", ".join(map(str, passport.parents))
        return Verdict("compute", "open", phrase("compute", "dossier-copy", original=original), compute.acts)

    tone: Tone = "plain" if compute.figure.complete else "open"
    return Verdict("compute", tone, compute.sentence(passport.of("determination")), compute.acts)


def _missing(passport: Passport) -> Verdict:
    count = len(passport.missing)
    answer = _answer("missing-some", n=str(count)) if count else _answer("missing-none")
    return Verdict("missing", "open" if count else "good", answer)
