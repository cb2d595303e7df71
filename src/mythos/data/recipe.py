"""Build a training corpus from the Japanese and English manuals in Debian packages, recording each licence.

By default only permissively licensed manuals are used. Those under GPL and GFDL are optional, as are the
packages in `sources.csv`, which include translated program messages from PyPI. A Japanese page and its
English version share a `twin` key, which keeps them in the same training or validation split. Packages are
fetched with `apt-get download` and `pip download`; nothing is installed.
"""

from __future__ import annotations

import ast
import csv
import gzip
import json
import re
import subprocess
import sys
import zipfile
import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date
from html.parser import HTMLParser
from importlib.resources import files
from pathlib import Path
from typing import Final

from mythos._base.files import write_atomic
from mythos.data.nfkc import nfkc
from mythos.data.rights import OptOut, Record
from mythos.errors import DataError, NetworkError
from mythos.units import Digest

BLOCKS: Final = {
    "p",
    "li",
    "dt",
    "dd",
    "tr",
    "pre",
    "h1",
    "h2",
    "h3",
    "h4",
    "h5",
    "div",
    "table",
    "br",
    "section",
}
SKIPPED: Final = {"script", "style", "nav", "head", "header", "footer", "aside", "button", "svg", "noscript"}
CHROME: Final = re.compile(
    r"toplang|bottomlang|page-header|sphinxsidebar|navheader|navfooter|related|quickview|footer|topmenu|path"
)
INLINE: Final = re.compile(
    r"</?(?:span|a|em|b|i|code|tt|strong|cite|var|dfn|small|font|kbd|samp|abbr|q|u)(?: [^<>]*)?>"
)
"""Inline tags, which are most of a manual's tags. Stripping them makes parsing two to three times as fast."""

SCRIPTS: Final = re.compile(r"<(su[bp])(?: [^<>]*)?>([^<>]*)</\1>", re.IGNORECASE)

WRAPPED: Final = re.compile(r"(?<=[\u3000-\u9fff]) (?=[\u3000-\u9fff])")
"""Spaces between Japanese characters, which come from line breaks."""

VOID: Final = {"img", "br", "hr", "meta", "link", "input", "col", "area", "base", "wbr", "source"}
SHORTEST: Final = 300
PAGE: Final = 8 << 20
PERMISSIVE: Final = {
    "Apache-2.0": "License: Apache-2.0",
    "MPL-2.0": "License: MPL-2.0",
    "blessing": "License: public-domain",
    "PSF-2.0": "PYTHON SOFTWARE FOUNDATION LICENSE VERSION 2",
    "PostgreSQL": "License: PostgreSQL",
}
"""Licences of the permissive subset, and words that a package's copyright file must have for them."""


PYPI: Final = "pypi:"


@dataclass(frozen=True, slots=True)
class Source:
    """Where a package keeps one language's pages, and the licence that its copyright file gives.

    Attributes:
        package: the name of a Debian package, or `pypi:NAME` for a package from PyPI.
        folder: the path of the pages in the package. It contains `{version}` for a metapackage (`resolve`).
        words: text that the copyright file must contain; "" to use the text in `PERMISSIVE`.
        terms: the Debian package whose copyright file holds for this one too; "" for its own.
    """

    package: str
    folder: str
    pattern: str
    language: str
    family: str
    licence: str | None
    words: str = ""
    terms: str = ""

    @property
    def copyleft(self) -> bool:
        """Whether the licence is not a permissive one. None (it differs by page) counts as copyleft."""
        return self.licence not in PERMISSIVE and self.licence not in {"MIT", "BSD-2-Clause", "BSD-3-Clause"}


_HTTPD: Final = "usr/share/doc/apache2-doc/manual"
_OFFICE: Final = "usr/share/libreoffice/help"
_DOC: Final = "usr/share/doc"
_REFERENCE: Final = "usr/share/debian-reference"
_MOVED: Final = {_REFERENCE: f"{_DOC}/debian-reference-common/docs"}
"""Folders that moved between Debian 12 and Debian 13, from old path to new."""
SOURCES: Final = (
    Source("apache2-doc", f"{_HTTPD}/ja", "*.html", "ja", "httpd", "Apache-2.0"),
    Source("apache2-doc", f"{_HTTPD}/en", "*.html", "en", "httpd", "Apache-2.0"),
    Source("libreoffice-help-ja", f"{_OFFICE}/ja/text", "*.html", "ja", "libreoffice", "MPL-2.0"),
    Source("libreoffice-help-en-us", f"{_OFFICE}/en-US/text", "*.html", "en", "libreoffice", "MPL-2.0"),
    Source("sqlite3-doc", f"{_DOC}/sqlite3", "*.html", "en", "sqlite", "blessing"),
    Source("python3-doc", f"{_DOC}/python{{version}}/html", "*.html", "en", "python", "PSF-2.0"),
    Source(
        "postgresql-doc",
        f"{_DOC}/postgresql-doc-{{version}}/html",
        "*.html",
        "en",
        "postgresql",
        "PostgreSQL",
    ),
    Source("manpages-ja", "usr/share/man/ja", "*.gz", "ja", "man", None),
    Source("manpages-ja-dev", "usr/share/man/ja", "*.gz", "ja", "man", None),
    Source("manpages", "usr/share/man", "*.gz", "en", "man", None),
    Source("manpages-dev", "usr/share/man", "*.gz", "en", "man", None, terms="manpages"),
    Source("debian-reference-ja", _REFERENCE, "*.ja.html", "ja", "debian", "GPL-2.0-or-later"),
    Source("debian-reference-en", _REFERENCE, "*.en.html", "en", "debian", "GPL-2.0-or-later"),
)


def more_sources() -> tuple[Source, ...]:
    """Read the optional sources, most of them English, from `sources.csv`."""
    text = (files("mythos.data") / "sources.csv").read_text(encoding="utf-8")
    return tuple(Source(**row) for row in csv.DictReader(text.splitlines()))


@dataclass(frozen=True, slots=True)
class Page:
    """A page of a manual; `record` names its package."""

    id: str
    language: str
    record: str
    text: str


@dataclass(frozen=True, slots=True)
class Corpus:
    """Pages, and the record of each package they came from."""

    pages: tuple[Page, ...]
    records: dict[str, Record]


class _Html(HTMLParser):
    """Collects the text of a page, a line for each block, without the site's own navigation."""

    def __init__(self) -> None:
        super().__init__()
        self.parts: list[str] = []
        self._open: list[tuple[str, bool]] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        if tag in BLOCKS:
            self.parts.append("\n")
        if tag not in VOID:
            named = " ".join(value or "" for key, value in attrs if key in {"class", "id", "role"})
            self._open.append((tag, tag in SKIPPED or bool(CHROME.search(named))))

    def handle_endtag(self, tag: str) -> None:
        if any(name == tag for name, _ in self._open):
            while self._open.pop()[0] != tag:
                pass
        if tag in BLOCKS:
            self.parts.append("\n")

    def handle_data(self, data: str) -> None:
        if not any(skipped for _, skipped in self._open):
            kept = any(tag == "pre" for tag, _ in self._open)
            self.parts.append(data if kept else data.replace("\n", " "))


def _sub_or_superscript(match: re.Match[str]) -> str:
    """Write 2<sup>31</sup> as 2^31, not 231. Ordinals, footnotes and trade marks need no sign."""
    sign = "^" if match[1].lower() == "sup" else "_"
    text = match[2].strip()
    if re.fullmatch(r"st|nd|rd|th|TM|\W*|\[.*\]|&\w+;", text):
        return match[2]
    return sign + (text if re.fullmatch(r"-?\w+", text) else f"({text})")


def from_html(text: str) -> str:
    """The text of an HTML page."""
    page = _Html()
    page.feed(SCRIPTS.sub(_sub_or_superscript, INLINE.sub("", text)))
    return "".join(page.parts)


def from_roff(text: str) -> str:
    """The text of a man page, without roff requests and font escapes."""
    lines = [
        re.sub(r"^\.\s*[A-Z]{1,2}\s+", "", line)
        for line in text.splitlines()
        if not line.startswith(('.\\"', "'"))
    ]
    kept = [line for line in lines if not re.match(r"\.\s*[a-z]", line)]
    return re.sub(r'\\f.|\\&|\\\||"', "", "\n".join(kept)).replace("\\-", "-").replace("\\e", "\\")


def from_catalogue(text: str) -> str:
    """The translations of a program's messages (gettext), a line each."""
    messages = re.findall(r'^msgstr(?:\[0\])? ((?:".*"\n?)+)', text, re.MULTILINE)
    return "\n".join("".join(map(ast.literal_eval, message.splitlines())) for message in messages[1:])


READERS: Final = {".gz": from_roff, ".po": from_catalogue}
"""Text extractors by file suffix. Source code is taken as it is, and other files are read as HTML."""

CODE: Final = "code"
LONGEST: Final = 200_000
"""The size limit for a source file; longer ones are generated tables."""


def clean(text: str, seen: set[str]) -> str:
    """Normalise Unicode and spaces, and drop lines of 16 or more characters that the corpus already has."""
    kept: list[str] = []
    for raw in nfkc(text).replace("\u00b6", "").splitlines():
        line = WRAPPED.sub("", re.sub(r"\s+", " ", raw)).strip()
        if len(line) >= 16:
            if line in seen:
                continue
            seen.add(line)
        if line:
            kept.append(line)
    return "\n".join(kept)


def is_in(language: str, text: str) -> bool:
    """Whether a text is in a language. Japanese needs over 8 % kana; English under 1 %, and "the" often."""
    if language == CODE:
        return len(text) <= LONGEST
    kana = sum("\u3041" <= c <= "\u30ff" for c in text) / len(text)
    if language == "ja":
        return kana > 0.08
    words = re.findall(r"[^\W\d_]+", text.lower())
    return kana < 0.01 and words.count("the") * 60 > len(words)


def pages(root: Path, source: Source, seen: set[str]) -> Iterator[Page]:
    """The pages of one unpacked source, in the order of their paths."""
    folder = root / source.package / source.folder
    if not folder.is_dir():
        folder = root / source.package / _MOVED.get(source.folder, source.folder)
    if not folder.is_dir():
        raise DataError(
            f"{source.package} has no folder {source.folder}", advice="Choose other sources with --family."
        )
    for path in sorted(folder.rglob(source.pattern)):
        inside = path.relative_to(folder)
        if (source.family == "man" and not inside.parts[0].startswith("man")) or path.is_symlink():
            continue
        with gzip.open(path) if path.suffix == ".gz" else open(path, "rb") as file:
            raw = file.read(PAGE).decode("utf-8", errors="replace")
        text = raw if source.language == CODE else clean(READERS.get(path.suffix, from_html)(raw), seen)
        if len(text) >= SHORTEST and is_in(source.language, text):
            name = re.sub(r"(\.(ja|en))?\.(html|gz)$", "", inside.as_posix())
            yield Page(f"{source.family}/{name}", source.language, source.package, text)


def record(root: Path, source: Source, deb: str, on: date) -> Record:
    """Build the rights record of an unpacked package, with the digest of its copyright file as `terms`.

    Raises:
        DataError: the package has no copyright file, or one that does not name this licence.
    """
    named = source.terms or source.package
    folder = root / named / _DOC / named
    name = "copyright"
    if source.package.startswith(PYPI):
        folder = next((root / source.package).glob("*.dist-info"))
        name = "METADATA"
    if not (folder / name).exists():
        raise DataError(f"{source.package} says nothing about its licence", expected=f"{folder.name}/{name}")
    data = (folder / name).read_bytes()
    words = source.words or PERMISSIVE.get(source.licence or "", "")
    if words.encode() not in data:
        raise DataError(
            f"the copyright file of {source.package} has changed",
            expected=words,
            found=str(Digest.of(data)),
            advice="Read it; its licence may have changed.",
        )
    terms = str(Digest.of(data))
    return Record(
        source=f"{PYPI if source.package.startswith(PYPI) else 'debian:'}{deb}",
        licence=source.licence,
        terms=terms,
        copied_on=on,
        opt_out=OptOut("none", "none", "none"),
        subject="none",
        residency=("*",),
        evidence=(str(Digest.of((root / deb).read_bytes())),),
    )


def choose(*, copyleft: bool, families: Sequence[str] = (), more: bool = False) -> tuple[Source, ...]:
    """Select sources by licence and family (empty: all). `more` or any family adds those of `sources.csv`."""
    known = SOURCES + (more_sources() if more or families else ())
    licensed = [source for source in known if copyleft or not source.copyleft]
    return tuple(source for source in licensed if not families or source.family in families)


def resolve(source: Source) -> Source:
    """Follow a metapackage to this Debian release's version: python3-doc to python3.13-doc.

    Raises:
        NetworkError: apt does not know the package.
    """
    if "{version}" not in source.folder:
        return source
    command = ["apt-cache", "show", "--no-all-versions", source.package]
    try:
        control = subprocess.run(command, capture_output=True, text=True, timeout=600).stdout
    except (OSError, subprocess.SubprocessError):
        control = ""
    match = re.search(r"^Depends: ([a-z-]+(\d[\d.]*)[a-z-]*)", control, re.MULTILINE)
    if match is None:
        raise NetworkError(
            f"cannot find the package {source.package}", advice="Run on Debian with a mirror: apt-get update."
        )
    return replace(source, package=match[1], folder=source.folder.format(version=match[2]))


def fetch(root: Path, package: str) -> str:
    """Download and unpack one package into `root/PACKAGE`, and return the archive's file name.

    Raises:
        NetworkError: no mirror, or no such package.
    """
    if package.startswith(PYPI):
        return _fetch_wheel(root, package)
    for command in (["apt-get", "download", "-q", package], ["dpkg", "-x", "", str(root / package)]):
        if command[0] == "dpkg":
            command[2] = next(path.name for path in sorted(root.glob(f"{package}_*.deb")))
        try:
            subprocess.run(command, cwd=root, check=True, capture_output=True, timeout=600)
        except (OSError, subprocess.SubprocessError) as error:
            raise NetworkError(
                f"cannot get the package {package}",
                found=str(getattr(error, "stderr", b"") or error)[:200],
                advice="Run on Debian with a mirror: apt-get update.",
            ) from error
    return next(path.name for path in sorted(root.glob(f"{package}_*.deb")))


def _fetch_wheel(root: Path, package: str) -> str:
    folder = root / f"{package}.whl"
    command = [sys.executable, "-m", "pip", "download", "--quiet", "--no-deps", "--only-binary=:all:"]
    command += ["--disable-pip-version-check", f"--dest={folder}", package.removeprefix(PYPI)]
    try:
        subprocess.run(command, check=True, capture_output=True, timeout=600)
        [wheel] = folder.glob("*.whl")
    except (OSError, subprocess.SubprocessError, ValueError) as error:
        raise NetworkError(
            f"cannot get the package {package}", found=str(getattr(error, "stderr", b"") or error)[:200]
        ) from error
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(root / package)
    wheel.rename(root / wheel.name)
    return wheel.name


def gather(chosen: Sequence[Source], root: Path, on: date, progress: Callable[[str], None]) -> Corpus:
    """Download the packages into `root` and read their pages, reporting progress to `progress`."""
    root.chmod(0o755)
    chosen = [resolve(source) for source in chosen]
    files: dict[str, str] = {}
    for package in dict.fromkeys(
        name for source in chosen for name in (source.package, source.terms) if name
    ):
        progress(package)
        files[package] = fetch(root, package)
    records = {s.package: record(root, s, files[s.package], on) for s in chosen}
    seen: set[str] = set()
    all_pages = [page for source in chosen for page in pages(root, source, seen)]
    for package in sorted(records.keys() - {page.record for page in all_pages}):
        progress(f"{package}: this version of the package has no usable pages")
    return Corpus(tuple(all_pages), records)


def balanced(corpus: Corpus, most: float) -> Corpus:
    """Keep all Japanese pages and up to `most` times as many bytes of English, translated pages first."""
    japanese = [page for page in corpus.pages if page.language == "ja"]
    twins = {page.id for page in japanese}
    budget = most * sum(len(page.text.encode()) for page in japanese)
    english = [page for page in corpus.pages if page.language == "en"]
    kept: list[Page] = []
    for page in sorted(english, key=lambda p: (p.id not in twins, zlib.crc32(p.id.encode()))):
        budget -= len(page.text.encode())
        if budget < 0:
            break
        kept.append(page)
    return replace(corpus, pages=(*japanese, *kept))


def sizes(corpus: Corpus) -> dict[str, int]:
    """Bytes of UTF-8 by package and language."""
    sums: dict[str, int] = {}
    for page in corpus.pages:
        key = f"{page.record}/{page.language}"
        sums[key] = sums.get(key, 0) + len(page.text.encode())
    return sums


def write(corpus: Corpus, out: Path) -> Digest:
    """Write `documents.jsonl` and `records.yaml` for `mythos data admit`; return the first file's digest.

    Ids must be unique, so the language is appended to each. A page and its translation share a `twin` key.
    """
    out.mkdir(parents=True, exist_ok=True)
    languages: dict[str, set[str]] = {}
    for page in corpus.pages:
        languages.setdefault(page.id, set()).add(page.language)
    lines = "".join(
        json.dumps(
            {
                "id": f"{page.id}.{page.language}",
                "language": page.language,
                "record": page.record,
                "text": page.text,
            }
            | ({"twin": page.id} if len(languages[page.id]) > 1 else {}),
            ensure_ascii=False,
        )
        + "\n"
        for page in corpus.pages
    ).encode()
    write_atomic(out / "documents.jsonl", lines)
    records = {name: one.document() for name, one in corpus.records.items()}
    # JSON is YAML: the strict reader takes it as it is.
    write_atomic(out / "records.yaml", json.dumps(records, ensure_ascii=False, indent=1).encode() + b"\n")
    return Digest.of(lines)
