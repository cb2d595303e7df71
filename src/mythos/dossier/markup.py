"""The Jinja environment of the dossier's page, which renders each sentence in English and in Japanese."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import partial
from typing import Any, Final, cast

from markupsafe import Markup, escape

from mythos.dossier.values import show
from mythos.texts import LANGUAGES, TEXTS, Phrase, clean, phrase
from mythos.texts.pages import environment
from mythos.wording.terms import CountryCode, Timestamp

_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d")

_ISOLATE: Final = ("\u2068", "\u2069")
"""First strong isolate and its end: right-to-left text cannot reorder the sentence around it (UAX 9)."""


def _sentence(section: str, key: str, values: Mapping[str, object] | None = None) -> Phrase:
    """Look up one of the dossier's sentences for a template, with the values that fill its gaps."""
    values = values or {}
    arguments = {name: _phrase_or_text(value) for name, value in values.items()}
    return phrase(f"dossier.{section}", key, **arguments)


def _phrase_or_text(value: Any) -> Any:
    """Keep phrases, which are translated later, and turn anything else into text."""
    if isinstance(value, Phrase | tuple):
        return cast("Phrase | tuple[Phrase, ...]", value)
    return str(value)


def _translations(sentence: Phrase) -> dict[str, str]:
    return {language: sentence.text(language, partial(_display_value, language)) for language in LANGUAGES}


def _display_value(language: str, value: str) -> str:
    """Show a value from the log: a country by its name, a time to the second, and nothing hidden."""
    if isinstance(value, CountryCode) and value in TEXTS["countries"]:
        value = TEXTS["countries"][value][language]
    elif isinstance(value, Timestamp):
        value = show(str(value))

    return clean(value).join(_ISOLATE)


def _keep_dates_whole(text: str) -> Markup:
    """Escape a sentence, and mark its dates, which a browser would otherwise break at a hyphen."""
    marked = _DATE.sub(r'<span class="date">\g<0></span>', str(escape(text)))
    return Markup(marked)  # noqa: S704 (it was escaped above)


TEMPLATES: Final = environment(
    "mythos.dossier", LANGUAGES=LANGUAGES, show=show, sentence=_sentence, translations=_translations
)
TEMPLATES.filters["whole_dates"] = _keep_dates_whole
