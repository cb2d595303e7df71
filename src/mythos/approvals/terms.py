"""Show the terms of a request on the console's pages, and compare them with those of the last grant."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from markupsafe import Markup

from mythos.custody import Record
from mythos.custody.record import hub_name
from mythos.custody.related import Relations
from mythos.evidence.predicates import Grant, GrantRequest
from mythos.home import names
from mythos.texts import Language, clean
from mythos.units import Instant
from mythos.wording.terms import CountryCode, DigestText, Term, Timestamp


@dataclass(frozen=True, slots=True)
class Paragraph:
    """A term as HTML."""

    topic: str
    text: Markup
    warns: bool


def paragraphs(terms: Iterable[Term], language: Language) -> list[Paragraph]:
    """Render terms. The catalogue's sentences are the product's own, and every value in them is escaped."""
    return [
        Paragraph(term.topic, Markup(term.sentence.text(language, _value)), term.warns)  # noqa: S704
        for term in terms
    ]


def _value(value: str) -> Markup:
    match value:
        case CountryCode():
            return Markup('<span data-country="{0}">{0}</span>').format(clean(value))
        case Timestamp():
            return moment(Instant.parse(value))
        case DigestText():
            return Markup("{}").format(names.short(value))
        case _:
            return Markup("<bdi>{}</bdi>").format(clean(value))


def moment(at: Instant) -> Markup:
    """Show a time to the minute, in UTC."""
    return Markup('<time datetime="{}">{} UTC</time>').format(at, f"{at.datetime:%Y-%m-%d %H:%M}")


def last_granted(request: GrantRequest, record: Record) -> GrantRequest | None:
    """Find the latest earlier grant to the same recipient, preferring one of the same model."""
    earlier = [grant.request for _, grant in record.all(Grant)]
    related = Relations.of(request, record)
    earlier = earlier[: earlier.index(request)] if request in earlier else earlier
    to_recipient = [other for other in earlier if hub_name(other) in related.hubs]
    same = [other for other in to_recipient if other.weights in related.model]
    return next(reversed(same or to_recipient), None)


def differences(old: list[Paragraph], new: list[Paragraph]) -> tuple[list[Paragraph], list[Paragraph]]:
    """Return the sentences that were removed and added. Dates and digests always differ, and are left out."""
    before, after = ([term for term in side if term.topic not in {"dates", "digests"}] for side in (old, new))
    return [term for term in before if term not in after], [term for term in after if term not in before]
