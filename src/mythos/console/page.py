"""The layout, shared elements and translations of the console's pages."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from importlib.resources import files
from typing import Any, Final, Literal, cast

from starlette.requests import Request

from mythos._base import strict_yaml
from mythos.dossier.markup import Html, join, tag
from mythos.dossier.values import show

Language = Literal["en", "ja"]

COOKIE: Final = "language"
_PLACEHOLDER: Final = re.compile(r"\{([a-z]+)\}")
SIGNS: Final = {"clear": "✓", "paper": "!", "open": "?", "barred": "✕"}
_PAGES: Final = {
    "case": "/",
    "life": "/console/life",
    "audits": "/console/audits",
    "directives": "/console/directives",
    "chat": "/console/chat",
    "ask": "/console/ask",
    "served": "/console/served",
    "operation": "/console/operation",
}


def load(name: str) -> dict[str, Any]:
    """Load a YAML file shipped with this package."""
    data = files("mythos.console").joinpath(name).read_bytes()
    return cast("dict[str, Any]", strict_yaml.loads(data, where=name))


WORDS: Final = load("words.yaml")


def language_of(request: Request) -> Language:
    """The language that the visitor chose, or else the browser's preferred one."""
    chosen = request.query_params.get("language") or request.cookies.get(COOKIE)
    if chosen in {"en", "ja"}:
        return cast("Language", chosen)
    first = request.headers.get("accept-language", "").split(",")[0].strip().lower()
    return "ja" if first.startswith("ja") else "en"


class Words:
    """The sentences of one section of `words.yaml` in one language."""

    language: Language

    def __init__(self, section: str, language: Language) -> None:
        self._section, self.language = WORDS[section], language

    def __call__(self, key: str, **values: Html | str) -> Html:
        """A sentence; values are escaped unless they are markup."""
        parts = _PLACEHOLDER.split(self._section[key][self.language])
        return join(values[part] if n % 2 else part for n, part in enumerate(parts))

    def template(self, key: str) -> str:
        """The raw sentence, with its placeholders left for a script to fill in."""
        return self._section[key][self.language]


@dataclass(frozen=True, slots=True)
class Visitor:
    """The person viewing a page.

    Attributes:
        language: the language to render in.
        name: their tenant, if they are signed in.
        pages: the pages in their navigation.
        live: whether the example's people can send requests to this hub.
        operates: whether they are signed in as an operator.
        door: whether to offer a sign-in link.
    """

    language: Language
    name: str = ""
    pages: tuple[str, ...] = ("case",)
    live: bool = False
    operates: bool = False
    door: bool = True


def field(kind: str, name: str, value: str = "", **more: str) -> Html:
    """An input element."""
    return Html(tag("input", type=kind, name=name, value=value, **more).removesuffix("</input>"))


def mark(tone: str) -> Html:
    """A symbol that repeats a status colour for colour-blind readers. Screen readers skip it."""
    return tag("span", SIGNS.get(tone, "•"), cls="sign", **{"aria-hidden": "true"})


def banner(tone: str, headline: Html, *more: Html | str) -> Html:
    """A prominent one-line status."""
    return tag(
        "div", mark(tone), tag("strong", headline), tag("span", *more), cls=f"verdict {tone}", role="status"
    )


def table(
    heads: Sequence[str], rows: Iterable[Sequence[Html | str]], say: Words, numbers: Collection[str] = ()
) -> Html:
    """A table whose rows are named by their first cell; on a small screen each row is a card.

    Args:
        heads: the keys of the column titles.
        rows: the cells of each row.
        say: translates the column titles.
        numbers: the columns that hold numbers.
    """
    # Screen readers no longer see a table once CSS lays it out as cards, unless the roles are explicit.
    kinds = [("count" if head in numbers else "", str(say(head))) for head in heads]
    titles = (tag("th", title, scope="col", role="columnheader", cls=kind) for kind, title in kinds)
    lines = (
        tag(
            "tr",
            tag("th", row[0], scope="row", role="rowheader"),
            *(
                tag(
                    "td",
                    tag("span", cell),
                    role="cell",
                    cls=f"{kind} none" if cell == "–" else kind,
                    **{"data-head": title},
                )
                for cell, (kind, title) in zip(row[1:], kinds[1:], strict=True)
            ),
            role="row",
        )
        for row in rows
    )
    head = tag("thead", tag("tr", *titles, role="row"), role="rowgroup")
    return tag("div", tag("table", head, tag("tbody", *lines, role="rowgroup"), role="table"), cls="wide")


def countries(codes: Iterable[str]) -> Html:
    """Country codes, which console.js replaces with localised names."""
    return join((tag("span", code, **{"data-country": code}) for code in codes), ", ")


def moment(at: str) -> Html:
    """A `<time>` element with a readable timestamp."""
    return tag("time", show(at), datetime=at)


def command(text: str) -> Html:
    """A command on lines of its own; the browser adds a button that copies it."""
    return tag("pre", tag("code", text), cls="command")


def lines(text: str) -> Html:
    """Escape multi-line text, keeping its line breaks, for `<pre>` and `<textarea>`."""
    return join(text.split("\n"), "\n")


def again(say: Words, seconds: int) -> dict[str, str]:
    """Attributes that make console.js refresh an element while the page is visible. It needs an id."""
    return {"data-again": str(seconds), "data-lost": str(Words("frame", say.language)("lost"))}


def frame(title: str, body: Html, *, here: str, visitor: Visitor, address: str = "?") -> bytes:
    """Wrap a page's body in a complete document, with navigation and the language switch.

    Args:
        title: shown in the browser's tab.
        body: the main content.
        here: the navigation entry to mark as current.
        visitor: the current visitor.
        address: the page's query string, which the language switch keeps.
    """
    language = visitor.language
    names, say = Words("pages", language), Words("frame", language)
    links = (
        tag("a", names(name), href=_PAGES[name], **({"aria-current": "page"} if name == here else {}))
        for name in visitor.pages
    )
    other = "ja" if language == "en" else "en"
    switch = f"{address}{'' if address.endswith('?') else '&'}language={other}"
    account = tag("a", say("sign-in"), href="/console/sign-in") if visitor.door else Html()
    if visitor.name:
        who = tag("bdi", visitor.name)
        who = tag("span", say("operator", name=who)) if visitor.operates else who
        leave = tag("button", say("sign-out"), type="submit")
        account = tag("form", who, leave, method="post", action="/console/sign-out", cls="door")
    head = tag(
        "header",
        tag("a", "Mythos", href="/", cls="mark"),
        tag("nav", *links, **{"aria-label": str(say("pages"))}),
        account,
        tag("a", say("language"), href=switch, cls="switch", lang=other, hreflang=other),
    )
    return join(
        (
            Html(f'<!DOCTYPE html>\n<html lang="{language}">\n<head>\n<meta charset="utf-8">\n'),
            Html('<meta name="viewport" content="width=device-width, initial-scale=1">\n'),
            Html('<meta name="color-scheme" content="light dark">\n<link rel="icon" href="data:,">\n'),
            Html('<link rel="stylesheet" href="/console/console.css">\n'),
            Html('<script src="/console/console.js" defer></script>\n'),
            tag("title", f"{title} · Mythos"),
            Html("\n</head>\n<body>\n"),
            tag("a", say("skip"), href="#content", cls="skip"),
            head,
            Html("\n"),
            tag(
                "main",
                body,
                id="content",
                **{"data-copy": str(say("copy")), "data-copied": str(say("copied"))},
                **({"data-tenant": visitor.name} if visitor.name else {}),
            ),
            Html("\n</body>\n</html>\n"),
        )
    ).encode()
