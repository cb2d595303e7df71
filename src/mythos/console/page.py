"""Renders the console's pages from `templates/`, in the visitor's language."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any, Final

from mythos.access.directive import ANY_MODEL
from mythos.console.orders import MAX_LISTED
from mythos.console.visitor import SIGNS, Visitor
from mythos.dossier.values import show
from mythos.texts import Language, phrase
from mythos.texts.pages import SectionTexts, environment

DIRECTIVES: Final = "/console/directives"
_MAX_DECIDED: Final = 20_000
"""With more people than this, a page view does not compute everyone's decision."""

_PAGES: Final = {
    "hub": "/",
    "case": "/console/case",
    "life": "/console/life",
    "audits": "/console/audits",
    "directives": DIRECTIVES,
    "chat": "/console/chat",
    "ask": "/console/ask",
    "served": "/console/served",
    "operation": "/console/operation",
}


def _person_facts(names: Iterable[str], language: Language) -> str:
    return ", ".join(phrase("facts", name).text(language) for name in names)


_TEMPLATES: Final = environment(
    "mythos.console",
    ANY_MODEL=ANY_MODEL,
    HERE=DIRECTIVES,
    MAX_DECIDED=_MAX_DECIDED,
    MAX_LISTED=MAX_LISTED,
    PAGES=_PAGES,
    SIGNS=SIGNS,
    json=partial(json.dumps, ensure_ascii=False),
    person_facts=_person_facts,
    show=show,
)


def render(
    template: str, visitor: Visitor, /, query: Mapping[str, object] | None = None, **values: Any
) -> bytes:
    """Render `templates/TEMPLATE.html`.

    Args:
        template: its name. The first part also selects the navigation entry and the texts in `say`.
        visitor: the current visitor.
        query: the page's query, which the language switch keeps.
        values: what else the template reads.
    """
    here = template.partition("/")[0]
    language = visitor.language
    page = _TEMPLATES.get_template(f"{template}.html")
    return page.render(
        values,
        visitor=visitor,
        language=language,
        here=here,
        say=SectionTexts(here, language),
        query=query or {},
    ).encode()
