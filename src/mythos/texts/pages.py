"""Jinja2 for every page: whatever a template prints is escaped, and its hidden characters are written out.

Templates have `Words(section, language)`, `TEXTS`, and the filters `translated`, `verbatim`, `lines` and
`thousands`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final

from jinja2 import ChoiceLoader, Environment, PackageLoader, StrictUndefined
from markupsafe import Markup, escape

from mythos.texts import TEXTS, clean, translated

_PLACEHOLDER: Final = re.compile(r"\{([a-z]+)\}")


class SectionTexts:
    """The sentences of one section in one language, as markup."""

    def __init__(self, section: str, language: str) -> None:
        self._section = TEXTS[section]
        self.language = language

    def __call__(self, key: str, /, **values: object) -> Markup:
        """Give a sentence; values are escaped unless they are markup."""
        parts = _PLACEHOLDER.split(self.template(key))
        return join(values[part] if n % 2 else part for n, part in enumerate(parts))

    def template(self, key: str) -> str:
        """Give the raw sentence, with its placeholders left for a script to fill in."""
        return self._section[key][self.language]

    def templates(self) -> dict[str, str]:
        """Give all raw sentences by key."""
        return {key: self.template(key) for key in self._section}


def environment(*packages: str, **helpers: Any) -> Environment:
    """Load the templates in the packages' folders `templates`; `helpers` are names that all can use."""
    pages = Environment(
        loader=ChoiceLoader([PackageLoader(package) for package in packages]),
        autoescape=True,
        finalize=_shown,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        auto_reload=False,
    )
    filters: dict[str, Any] = {
        "join": join,  # Jinja's own would escape its items without cleaning them
        "translated": translated,
        "verbatim": escape,  # for the value of a field, which has to come back as it was
        "lines": _lines,
        "thousands": "{:,}".format,
    }
    names: dict[str, Any] = {"Words": SectionTexts, "TEXTS": TEXTS, **helpers}
    pages.filters.update(filters)
    pages.globals.update(names)
    return pages


def _shown(value: object) -> Markup:
    return value if isinstance(value, Markup) else escape(clean(str(value)))


def join(parts: Iterable[object], between: str = "") -> Markup:
    """Join markup and text, which is cleaned and escaped."""
    return escape(between).join(map(_shown, parts))


def _lines(text: str) -> Markup:
    """Keep the line breaks of a text, for `<pre>` and `<textarea>`."""
    return join(text.split("\n"), "\n")
