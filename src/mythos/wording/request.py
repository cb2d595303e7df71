"""Describe a request, from the bytes that an approval signs and from what the log says about them.

Every sentence about a guarantee is chosen by the request's own fields. For example, a limit is called the
host's promise when the request demands no attestation.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from mythos.errors import MythosError
from mythos.evidence.grants import RequestTerms
from mythos.evidence.note import VerifyKey
from mythos.evidence.predicates import Determination, GrantRequest, Platform, Seal
from mythos.evidence.predicates.custody import WITHHELD
from mythos.regimes.pack import Pack
from mythos.regimes.verdict import Verdict
from mythos.texts import Phrase
from mythos.units import Bytes
from mythos.wording.hardware import known, platform_terms, recipe_terms
from mythos.wording.terms import CountryCode, DigestText, Term, Timestamp, duration, say, translated


@dataclass(frozen=True, slots=True)
class RequestContext:
    """What a request refers to in the log. Whatever the reader's log lacks is None.

    Attributes:
        platforms: what the platforms that it names allow.
        newer: the seal of the model's newest release, if that is newer than the request's.
        law: gives titles to the rules that the determination names.
        veto: the organisations that may revoke any grant.
    """

    seal: Seal | None
    determination: Determination | None
    platforms: Mapping[str, Platform]
    newer: Seal | None = None
    law: Pack | None = None
    veto: tuple[str, ...] = ()


def describe_request(request: GrantRequest, context: RequestContext) -> list[Term]:
    """Say which model goes to whom, where, for how long, under which law and on what hardware."""
    terms = RequestTerms.parse(request.to_dict())
    return [
        Term("digest", "digests", say("text", text=str(terms.digest))),
        *_model(request, context),
        *_recipient(request),
        *_hardware(request, context),
        *_law(request, context),
        *_period(request, terms.head_seconds),
        *_limits(request),
        *_quorum(request, context.veto),
    ]


def verdict_sentence(determination: Determination, law: Pack | None = None) -> Phrase:
    """Give the verdict of a determination, with its reasons."""
    return translated(lambda language: Verdict.of(determination).summary(language, law))


def _model(request: GrantRequest, context: RequestContext) -> Iterator[Term]:
    yield Term("model", "model", say("model", name=request.model, digest=DigestText(request.weights)))
    if context.seal is None:
        yield Term("release", "model", say("seal-absent"), warns=True)
    elif newer := context.newer:
        reason = request.older_release or say("no-reason")
        values = {"n": context.seal.release, "newest": newer.release, "time": Timestamp(newer.sealed_at)}
        yield Term("release", "model", say("release-older", reason=reason, **values), warns=True)
    else:
        yield Term("release", "model", say("release", n=context.seal.release))
    yield Term("seal", "digests", say("manifest", digest=str(request.manifest)))


def _recipient(request: GrantRequest) -> Iterator[Term]:
    hub = request.hub
    (purpose, _, to) = request.purpose.partition(":")
    try:
        key = VerifyKey.parse(hub.key).id
    except MythosError:  # A dossier must also show a logged grant whose key is malformed.
        key = hub.key
    yield Term("hub", "recipient", say("recipient", organisation=hub.organisation, hub=hub.name, keyid=key))
    yield Term("purpose", "recipient", known(f"purpose-{purpose}", purpose, hub=to))
    use = request.end_use
    yield Term("end use", "recipient", say("use", use=known(f"use-{use}", use)) if use else say("no-use"))
    for tenant, use in (request.tenant_uses or {}).items():
        yield Term("end use", "recipient", say("tenant-use", tenant=tenant, use=known(f"use-{use}", use)))
    place = say("country", country=CountryCode(hub.country)) if hub.country else say("no-country")
    yield Term("country", "place", place, warns=not hub.country)
    for leg in request.legs:
        ends = {"start": CountryCode(leg.from_), "end": CountryCode(leg.to)}
        yield Term("route", "place", known(f"leg-{leg.act}", leg.act, **ends))


def _hardware(request: GrantRequest, context: RequestContext) -> Iterator[Term]:
    if not request.hardware:
        yield Term("host", "hardware", say("software-only"), warns=True)
    if len(request.hardware) > 1:
        yield Term("host", "hardware", say("any-platform"))
    for name in request.hardware:
        if name in context.platforms and context.platforms[name].machines != ():
            yield from platform_terms(name, context.platforms[name])
        else:
            yield Term("host", "hardware", say("no-platform", platform=name), warns=True)
    if request.recipe:
        yield from recipe_terms(request.recipe)


def _law(request: GrantRequest, context: RequestContext) -> Iterator[Term]:
    if (law := context.determination) is None:
        yield Term("law", "law", say("law-absent"), warns=True)
    else:
        verdict = Verdict.of(law)
        sentence = say("law", day=law.on, verdict=verdict_sentence(law, context.law))
        yield Term("law", "law", sentence, warns=verdict.kind != "clear")
        if applying := [finding.cite for finding in law.instruments if finding.outcome == "applies"]:
            yield Term("law", "law", say("law-applies", cites="; ".join(applying)))
        yield Term("gaps", "law", translated(verdict.law_line), warns=verdict.law_warns)
    override = say("override", text=request.override) if request.override else say("no-override")
    yield Term("override", "law", override, warns=bool(request.override))


def _period(request: GrantRequest, head_seconds: int) -> Iterator[Term]:
    yield Term("time", "period", duration(round(request.not_after.since(request.not_before))))
    yield Term(
        "time", "dates", say("dates", start=Timestamp(request.not_before), end=Timestamp(request.not_after))
    )
    lease = say("lease" if request.hardware else "lease-promised", lease=duration(request.lease_seconds))
    yield Term("lease", "period", lease)
    yield Term("lease", "limits", say("opens", n=request.max_opens))
    delay = duration(head_seconds + request.lease_seconds)
    yield Term("renewed on", "period", say("renewed", age=duration(head_seconds), delay=delay))
    if request.replaces:
        yield Term("replaces", "period", say("replaces", grant=DigestText(request.replaces)))


def _limits(request: GrantRequest) -> Iterator[Term]:
    egress = request.egress_bytes_per_day
    kept = duration(request.retention_days * 86_400)
    yield Term("egress", "limits", say("egress", egress=Bytes(egress).human, kept=kept))
    if request.replicas > 1:
        part = Bytes(egress // request.replicas).human
        yield Term("replicas", "limits", say("replicas", n=request.replicas, part=part))
    if request.purpose == "serve":
        for name in WITHHELD:
            yield Term(
                "reveals", "limits", say(f"{name}-{'withheld' if name in request.withheld else 'shown'}")
            )
        tokens = request.parent_tokens_per_day
        yield Term("reveals", "limits", say("parent-any") if tokens is None else say("parent", tokens=tokens))
    enforced = say("limits-attested" if request.hardware else "limits-promised")
    yield Term("host", "limits", enforced, warns=not request.hardware)


def _quorum(request: GrantRequest, veto: tuple[str, ...]) -> Iterator[Term]:
    required = ", ".join(request.required_organisations)
    yield Term("quorum", "quorum", say("quorum", n=request.organisations_required))
    yield Term("quorum", "quorum", say("required", names=required) if required else say("none-required"))

    revokers = say("all-revoke" if request.approvers_revoke else "owner-revokes")
    if veto and not request.approvers_revoke:
        revokers = say("veto-revokes", names=", ".join(veto))
    yield Term("revoked by", "quorum", revokers, warns=not request.approvers_revoke)
