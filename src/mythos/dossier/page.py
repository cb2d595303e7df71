"""Render dossier.html: a printable page for lawyers, without scripts or network requests.

It shows a summary, the verdicts, their evidence, the fields that laws require, and what is not proven. The
page depends only on the dossier, so anyone with dossier.json can regenerate it instead of trusting it.
"""

from __future__ import annotations

from typing import Any, Final

from mythos import __version__
from mythos._base import strict_json
from mythos.dossier.acts import KINDS, Act
from mythos.dossier.build import Dossier
from mythos.dossier.forms import answer, forms, shown_to
from mythos.dossier.parties import names_in
from mythos.dossier.passport import Level, Passport, determinations, facts, level, when
from mythos.dossier.summary import summary
from mythos.dossier.values import total
from mythos.dossier.verdicts import CONCERN, exposed_hubs, for_readers
from mythos.regimes.pack import shipped
from mythos.regimes.verdict import NOT_APPLYING, fact_words
from mythos.texts import LANGUAGES, clean
from mythos.units import Digest
from mythos.wording.parties import route

NEWEST: Final = 3
"""How many acts of each kind are shown. Older ones are only counted here; dossier.json has them."""

STEPS: Final = 400
"""The most rows in the timeline."""

_MARKS: Final = {"good": "✓", "open": "?", "bad": "✕", "plain": "•"}
_HELPERS: Final[dict[str, Any]] = {
    "KINDS": KINDS, "MARKS": _MARKS, "NEWEST": NEWEST, "NOT_APPLYING": NOT_APPLYING,
    "STEPS": STEPS, "Level": Level,
    "facts": facts, "level_of": level, "total": total, "when": when,
}  # fmt: skip


def render(dossier: Dossier, *, audience: str) -> str:
    """The page for one of `forms.AUDIENCES`; fields of other audiences are left out."""
    from mythos.dossier.grant_terms import grant_terms
    from mythos.dossier.markup import TEMPLATES  # Jinja2 would slow down every command that reads a passport
    from mythos.dossier.routes import draw

    passport = dossier.passport
    granted = [act for act in passport.trusted if act.kind == "grant" and act.about(passport.family)]
    return TEMPLATES.get_template("dossier.html").render(
        dossier=dossier,
        passport=passport,
        audience=audience,
        name=passport.name or passport.weights,
        at=passport.witnessed.at if passport.witnessed else None,
        digest=Digest.of(dossier.evidence),
        summary=summary(dossier),
        verdicts=[verdict for verdict in for_readers(passport) if verdict.question != CONCERN],
        names=names_in(passport),
        rule_title=_rule_title,
        fact_title=_fact_title,
        route=route,
        attested=any(act.predicate["request"].get("hardware") for act in granted),
        exposed=exposed_hubs(passport),
        determinations=[
            (act, _obligations(dossier.documents.get(act.predicate["document"])))
            for act in determinations(passport)
        ],
        grants=passport.grants,
        terms=[(act, grant_terms(act, passport.trusted)) for act in granted[-NEWEST:]],
        timeline=_timeline(passport),
        forms=[
            (
                form,
                [(field, answer(passport, field)) for field in form["fields"] if shown_to(field, audience)],
            )
            for form in forms()
        ],
        by_kind={kind: [act for act in passport.trusted if act.kind == kind] for kind in KINDS},
        version=__version__,
        draw=draw,
        **_HELPERS,
    )


def _rule_title(name: str) -> dict[str, str] | None:
    """Return a rule's title in each language. The log has none, so only this release's rules do."""
    for rule in shipped().instruments:
        if rule.id == name:
            return {language: rule.title.say(language) for language in LANGUAGES}
    return None


def _fact_title(name: str) -> dict[str, str]:
    return {language: clean(fact_words(name, language, shipped())) for language in LANGUAGES}


def _obligations(document: bytes | None) -> dict[str, list[str]]:
    """Read the obligations by instrument from a full determination; empty for any other document."""
    try:
        parsed: Any = strict_json.loads(document or b"{}")
        return {item["id"]: [str(line) for line in item["obligations"]] for item in parsed["instruments"]}
    except (ValueError, KeyError, TypeError):
        return {}


def _timeline(passport: Passport) -> list[list[Act]]:
    """List the acts in order. Periodic acts of one kind share a row, at the position of the first."""
    rows: dict[str, list[Act]] = {}
    for act in passport.trusted:
        rows.setdefault(act.kind if "periodic" in KINDS[act.kind] else str(act.index), []).append(act)
    return list(rows.values())
