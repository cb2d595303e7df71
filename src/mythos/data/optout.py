"""Find machine-readable opt-outs from AI training (robots.txt, TDMRep, C2PA) for a downloaded document.

A capture is the files and headers that were saved with the download. An opt-out is also called a reservation.

found = read(Capture("https://example.jp/a", robots=data, tdmrep=ABSENT, headers=head, page=body))
found.opt_out                       # OptOut(robots="reserved", tdmrep="none", c2pa=None)

The parsers take bytes and fetch nothing. They are conservative: a reservation anywhere counts, an unreadable
file makes the answer unknown, and "none" requires that every source was checked.
"""

from __future__ import annotations

import html
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import date
from pathlib import Path
from typing import Any, Final, cast
from urllib.parse import unquote, urlsplit

from mythos._base import strict_json
from mythos.data import embedded
from mythos.data.c2pa import c2pa
from mythos.data.rights import OptOut, Record, Reserved
from mythos.errors import InputError
from mythos.units import Digest

LIMIT: Final = 512 << 10
"""The most bytes of a site's file or of headers. RFC 9309 asks for at least 500 KiB of a robots.txt."""

ABSENT: Final = None
"""The source was checked, and the server has no such file (404)."""


class _NotChecked:
    """The source was not checked."""


NOT_CHECKED: Final = _NotChecked()
Captured = bytes | None | _NotChecked

_CRAWLERS: Final = Path(__file__).with_name("crawlers.txt").read_text("ascii").splitlines()
AGENTS: Final = frozenset(line for line in _CRAWLERS if not line.startswith("#"))
"""User-agent tokens of crawlers that collect training text."""

_NO_TRAINING: Final = re.compile(r"\b(?:ai-train\s*=\s*no|train-ai\s*=\s*n)\b", re.IGNORECASE)
# Hostile input can make html.parser raise or hang, but not these patterns. They also match in HTML comments.
_META: Final = re.compile(r"<meta\b([^<>]{0,4096})", re.IGNORECASE)
_ATTRIBUTE: Final = re.compile(r"([a-z-]{1,32})\s{0,8}=\s{0,8}(\"[^\"]*\"|'[^']*'|[^\s\"'>]+)", re.IGNORECASE)
_ENCODED_SLASH: Final = re.compile("%2F", re.IGNORECASE)
_NOAI: Final = re.compile(r"\bno(?:image)?ai\b", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class Capture:
    """The files saved when a document was downloaded. Each is bytes, `ABSENT` or `NOT_CHECKED` (not checked).

    Attributes:
        url: where the document was downloaded from.
        robots: `/robots.txt`.
        tdmrep: `/.well-known/tdmrep.json`.
        headers: the HTTP response headers, one per line, as `curl -D` writes them.
        page: the document, if it is HTML, PDF or EPUB; otherwise `ABSENT`.
        asset: the document, if it is an image, audio or video, which may hold C2PA; `ABSENT` if it is text.
    """

    url: str
    robots: Captured = NOT_CHECKED
    tdmrep: Captured = NOT_CHECKED
    headers: Captured = NOT_CHECKED
    page: Captured = NOT_CHECKED
    asset: Captured = NOT_CHECKED


@dataclass(frozen=True, slots=True)
class OptOutFindings:
    """The reservations found in the captures, with the captures' digests as evidence."""

    opt_out: OptOut
    evidence: tuple[Digest, ...]

    def into(self, record: Record, on: date) -> Record:
        """The record, updated with these findings and the date of the copy.

        An existing reservation is kept, even if the new capture has none.
        """
        old = record.opt_out
        new = self.opt_out
        joined = OptOut(
            _keep_reservation(old.robots, new.robots),
            _keep_reservation(old.tdmrep, new.tdmrep),
            _keep_reservation(old.c2pa, new.c2pa),
        )
        evidence = dict.fromkeys((*record.evidence, *map(str, self.evidence)))
        return replace(record, opt_out=joined, copied_on=on, evidence=tuple(evidence))


def _keep_reservation(old: Reserved | None, new: Reserved | None) -> Reserved | None:
    return "reserved" if "reserved" in {old, new} else new


def read(capture: Capture) -> OptOutFindings:
    """Find the opt-outs from training in the files that were saved with a document.

    Raises:
        InputError: `capture.url` is not an http or https URL with a host.
    """
    try:
        where = urlsplit(capture.url)
    except ValueError as error:
        raise InputError(
            "not an address", expected="https://HOST/PATH", found=type(error).__name__
        ) from error
    if where.scheme not in {"http", "https"} or not where.hostname:
        raise InputError(
            "not an http or https address", expected="https://HOST/PATH", found=where.scheme[:20]
        )
    path = (where.path or "/") + (f"?{where.query}" if where.query else "")
    head = None if isinstance(capture.headers, _NotChecked) else _headers(capture.headers or b"")
    metas = None if isinstance(capture.page, _NotChecked) else _metas(capture.page or b"")
    files = (capture.robots, capture.tdmrep, capture.headers, capture.page, capture.asset)
    return OptOutFindings(
        OptOut(
            robots=_combine(_file(capture.robots, path, robots), _tags(head, metas)),
            tdmrep=_combine(
                _file(capture.tdmrep, path, tdmrep),
                _reservation(head),
                _reservation(metas),
                _embedded(capture, where.path, head),
            ),
            c2pa=None if isinstance(capture.asset, _NotChecked) else c2pa(capture.asset),
        ),
        tuple(Digest.of(one) for one in files if isinstance(one, bytes)),
    )


def _embedded(capture: Capture, path: str, head: Named | None) -> Reserved | None:
    """The reservation inside a PDF or EPUB; unknown if the copy is one but its bytes were not given."""
    copies = (capture.page, capture.asset)
    documents = [copy for copy in copies if isinstance(copy, bytes) and embedded.is_document(copy)]
    if documents:
        return _combine(*map(embedded.reservation, documents))
    media_type = (head or {}).get("content-type", [""])[-1].lower()  # the last one, after any redirects
    by_name = path.lower().endswith((".pdf", ".epub")) and "html" not in media_type
    return None if by_name or "pdf" in media_type or "epub" in media_type else "none"


def _combine(*results: Reserved | None) -> Reserved | None:
    """Reserved if any source says so; `none` only if every source was checked."""
    return "reserved" if "reserved" in results else None if None in results else "none"


def _file(captured: Captured, path: str, parse: Any) -> Reserved | None:
    if isinstance(captured, _NotChecked):
        return None
    result: Reserved | None = "none" if captured is None else parse(captured, path)
    return result


def robots(data: bytes, path: str, agents: Iterable[str] = AGENTS) -> Reserved | None:
    """Whether a robots.txt disallows a path for training crawlers (RFC 9309).

    Reserved when the path is closed to everyone (`*`) or to any of `agents`, or when a line of any group says
    `Content-Signal: ai-train=no` or `Content-Usage: train-ai=n`. None if it is too long or binary.
    """
    if len(data) > LIMIT or b"\0" in data:
        return None
    text = data.decode("utf-8", "replace").removeprefix("\ufeff")
    wanted = {"*", *(agent.lower() for agent in agents)}
    groups: dict[str, list[tuple[str, str]]] = {}
    named: list[str] = []
    in_agent_lines = False
    for line in re.split(r"\r\n?|\n", text):
        key, colon, value = line.partition("#")[0].partition(":")
        key = key.strip().lower()
        value = value.strip()
        if not colon:
            continue
        if key == "user-agent":
            named = [*named, _token(value)] if in_agent_lines else [_token(value)]
            in_agent_lines = True
        elif key in {"content-signal", "content-usage"}:
            if _NO_TRAINING.search(value):
                return "reserved"
        elif key in {"allow", "disallow"}:
            in_agent_lines = False
            for name in named:
                groups.setdefault(name, []).append((key, value))
    return "reserved" if any(_disallowed(groups.get(name, []), path) for name in wanted) else "none"


def _token(value: str) -> str:
    return "*" if value == "*" else value.lower().split("/")[0].replace(" ", "-")


def _disallowed(rules: list[tuple[str, str]], path: str) -> bool:
    """The longest matching rule decides; `allow` wins a tie."""
    # RFC 9309 distinguishes %2F from /. To be conservative, `disallow` rules treat them as equal.
    exact = _ENCODED_SLASH.sub("%252F", path)

    def applies(key: str, pattern: str) -> bool:
        if key == "allow":
            return matches(_ENCODED_SLASH.sub("%252F", pattern), exact)
        return matches(pattern, path)

    matching = [
        (len(unquote(value).encode()), key == "allow")
        for key, value in rules
        if value and applies(key, value)
    ]
    return bool(matching) and not max(matching)[1]


def matches(rule: str, path: str) -> bool:
    """Whether a pattern with `*` and an optional final `$` matches a path's start, without backtracking."""
    anchored = rule.endswith("$")
    first, *rest = map(unquote, rule.removesuffix("$").split("*"))
    decoded = unquote(path)
    if not decoded.startswith(first):
        return False
    at = len(first)
    for n, piece in enumerate(rest):
        if anchored and n == len(rest) - 1:
            return len(decoded) - len(piece) >= at and decoded.endswith(piece)
        at = decoded.find(piece, at)
        if at < 0:
            return False
        at += len(piece)
    return at == len(decoded) if anchored else True


def tdmrep(data: bytes, path: str) -> Reserved | None:
    """Whether a tdmrep.json has a rule for the path with a value other than 0. None if it is malformed."""
    try:
        rules = strict_json.loads(data, duplicates=True) if len(data) <= LIMIT else None
    except ValueError:
        return None
    if not isinstance(rules, list):
        return None
    result: Reserved = "none"
    for rule in cast("list[Any]", rules):
        if not isinstance(rule, dict):
            return None
        fields = cast("dict[str, Any]", rule)
        where = fields.get("location")
        if not isinstance(where, str) or not where.startswith(("/", "*")):
            return None
        if matches(where, path) and not _zero(fields.get("tdm-reservation")):
            result = "reserved"
    return result


def _zero(value: object) -> bool:
    return not isinstance(value, bool) and str(value).strip() == "0"


Named = Mapping[str, list[str]]


def _headers(data: bytes) -> Named | None:
    return None if len(data) > LIMIT else _grouped(_lines(data.decode("latin-1")))


def _lines(text: str) -> Iterator[tuple[str, str]]:
    for line in text.splitlines():
        name, colon, value = line.partition(":")
        if colon:
            yield name, value


def _metas(data: bytes) -> Named | None:
    """The `meta` elements of a page, by name; None if it has NUL bytes (UTF-16)."""
    if embedded.is_document(data):
        return {}
    if b"\0" in data[:LIMIT]:
        return None
    tags = _META.finditer(data.decode("utf-8", "replace"))
    return _grouped(_meta(tag[1]) for tag in tags)


def _meta(tag: str) -> tuple[str, str]:
    attributes = {key.lower(): html.unescape(value.strip("\"'")) for key, value in _ATTRIBUTE.findall(tag)}
    return attributes.get("name") or attributes.get("http-equiv") or attributes.get(
        "property"
    ) or "", attributes.get("content", "")


def _grouped(pairs: Iterable[tuple[str, str]]) -> Named:
    groups: dict[str, list[str]] = {}
    for name, value in pairs:
        groups.setdefault(name.strip().lower(), []).append(value.strip())
    return groups


def _reservation(fields: Named | None) -> Reserved | None:
    if fields is None:
        return None
    return "none" if all(_zero(value) for value in fields.get("tdm-reservation", ())) else "reserved"


def _tags(head: Named | None, metas: Named | None) -> Reserved | None:
    """Find opt-outs in `X-Robots-Tag`, `Content-Usage`, `Content-Signal` and `<meta name=robots>`."""
    fields = [*(head or {}).items(), *(metas or {}).items()]
    for name, values in fields:
        for value in values:
            if name in {"robots", "x-robots-tag"} and _NOAI.search(value):
                return "reserved"
            if name in {"content-usage", "content-signal"} and _NO_TRAINING.search(value):
                return "reserved"
    return "none"
