"""The page on a model's life: signed steps, lease, where the weights are readable, and six verdicts."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from mythos.console.page import Visitor, Words, banner, command, field, frame
from mythos.dossier.acts import KINDS, Act
from mythos.dossier.markup import Html, both, join, tag, words
from mythos.dossier.passport import Passport, when
from mythos.dossier.routes import draw
from mythos.dossier.values import show
from mythos.dossier.verdicts import verdicts
from mythos.hub import Serving
from mythos.hub.protocol.fields import Problem

STEPS: Final = {
    "model-identity": "owner",
    "training-compute": "owner",
    "determination": "owner",
    "seal": "owner",
    "approval": "approvers",
    "grant": "owner",
    "release": "approvers",
    "opened": "host",
    "lease": "approvers",
    "receipt-batch": "host",
}
"""The kinds of statement in a model's life, in order, and the party that makes each."""

_MARKS: Final = {"good": "✓", "open": "?", "bad": "✕", "plain": "•"}
_TONES: Final = {"good": "clear", "open": "open", "bad": "barred", "plain": ""}


def life_page(
    passport: Passport, serving: Serving | Problem, visitor: Visitor, *, signs: bool = False
) -> bytes:
    """Render a model's passport with the hub's current state; `signs` in a rehearsal, which can revoke."""
    say = Words("life", visitor.language)
    version = (say("version", version=tag("bdi", passport.version)), " ") if passport.version else ()
    body = join(
        (
            tag("p", say("kicker"), cls="kicker"),
            tag("h1", tag("bdi", passport.name or str(passport.weights))),
            tag("p", *version, tag("code", str(passport.weights)), cls="note"),
            _lease(passport, serving, say, signs=signs),
            _timeline(passport, say),
            _verdicts(passport, say),
            _map(passport, say),
            tag("p", tag("a", say("dossier"), href="/console/dossier")),
            tag("p", _as_of(passport, say), cls="note"),
        )
    )
    return frame(str(say("title")), body, here="life", visitor=visitor)


def unread(problem: str, visitor: Visitor) -> bytes:
    """The page shown, with the reason, while no dossier is available."""
    say = Words("life", visitor.language)
    status = tag("p", problem, cls="problem", role="status")
    return frame(str(say("title")), join((tag("h1", say("title")), status)), here="life", visitor=visitor)


def _lease(passport: Passport, serving: Serving | Problem, say: Words, *, signs: bool) -> Html:
    """Show when the lease expires and how to revoke the grant before then."""
    revoked = {act.predicate.get("grant") for act in passport.revocations}
    if isinstance(serving, Problem):
        last_revoked = any(act.predicate.get("grant") in revoked for act in passport.of("opened")[-1:])
        if serving.code != "revoked" and not (serving.code == "release_refused" and last_revoked):
            return banner("barred", say("closed"), tag("span", serving.message, lang="en"))
        again = (tag("p", say("again")), command("mythos up --case tokyo --new-grant")) if signs else ()
        return join((banner("barred", say("closed"), say("wiped")), *again))
    until = str(serving.until)
    moment = tag("time", show(until), datetime=until, **{"data-left": say.template("left")})
    grant = str(serving.lease["grant"])
    if grant in revoked:
        revocation = tag("p", say("revoked"))
    else:
        revocation = tag(
            "details",
            tag("summary", say("revoke")),
            tag("p", say("revoke-effect")),
            _revoke_form(grant, say) if signs else Html(),
            tag("p", say("revoke-command")),
            command(f"mythos grant revoke {grant} --reason TEXT"),
        )
    return join((banner("clear", say("open"), say("until", time=moment)), revocation))


def _revoke_form(grant: str, say: Words) -> Html:
    return tag(
        "form",
        field("hidden", "grant", grant),
        tag("label", say("reason"), **{"for": "reason"}),
        field("text", "reason", id="reason", required="required", maxlength="200", pattern=r".*\S.*"),
        tag("button", say("revoke-now"), type="submit", cls="act"),
        method="post",
        action="/console/life/revoke",
        cls="actions",
    )


def _timeline(passport: Passport, say: Words) -> Html:
    """The steps in order; the first that is missing says whose turn it is."""
    by_kind = {kind: passport.of(kind) for kind in STEPS}
    missing = [kind for kind, acts in by_kind.items() if not acts]
    items = (
        _step(kind, acts, passport.traffic.get(kind, 0) or len(acts), say, is_next=kind in missing[:1])
        for kind, acts in by_kind.items()
    )
    return tag("section", tag("h2", say("steps")), tag("ol", *items, cls="life"))


def _step(kind: str, acts: Sequence[Act], times: int, say: Words, *, is_next: bool) -> Html:
    # The dossier calls every lease a renewal, but the first one is not.
    title = tag("b", say("lease") if kind == "lease" else KINDS[kind]["title"][say.language])
    if not acts:
        status = say("waits", who=say(STEPS[kind])) if is_next else say("later")
        return tag("li", title, tag("span", status), cls="open" if is_next else "later")
    last = acts[-1]
    signers = dict.fromkeys(name for act in acts for name in act.organisations)
    count = [tag("span", say("times", n=str(times)))] if times > 1 else []
    signed = tag("bdi", ", ".join(signers))
    return tag("li", title, signed, tag("time", show(when(last)), datetime=when(last)), *count, cls="clear")


def _verdicts(passport: Passport, say: Words) -> Html:
    items = (
        tag(
            "li",
            tag("p", words("verdicts", verdict.question), cls="label"),
            tag("p", _mark(verdict.tone), both(verdict.answer)),
            _missing(passport) if verdict.question == "missing" else Html(),
            cls=_TONES[verdict.tone],
        )
        for verdict in verdicts(passport)
    )
    return tag("section", tag("h2", say("verdicts")), tag("ul", *items, cls="verdicts"))


def _mark(tone: str) -> Html:
    return tag("span", _MARKS[tone], cls="sign", **{"aria-hidden": "true"})


def _missing(passport: Passport) -> Html:
    return tag("ul", *(tag("li", words("missing", code)) for code in passport.missing))


def _map(passport: Passport, say: Words) -> Html:
    if not passport.reach:
        return Html()
    at = passport.witnessed.at if passport.witnessed else None
    name = {"aria-label": str(say("map"))}
    picture = tag("div", draw(passport.reach, at), cls="map", tabindex="0", role="group", **name)
    return tag("section", tag("h2", say("map")), picture)


def _as_of(passport: Passport, say: Words) -> Html:
    if passport.witnessed is None:
        return say("unwitnessed", size=str(passport.size))
    names = ", ".join(passport.witnessed.names)
    return say("as-of", size=str(passport.size), time=show(str(passport.witnessed.at)), witnesses=names)
