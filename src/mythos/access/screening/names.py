"""Romanises names, and computes keys that different romanisations of a name share.

Each script has its own reader (rules for kana and Hangul, dictionaries for kanji and hanzi, tables for
Cyrillic and Arabic), because general transliterators read Japanese kanji as Mandarin. `fold` merges spellings
that differ between systems (Gim, Kim; Hsu, Xu; Saitou, Saito). `skeleton` keeps only consonants, because
Arabic omits short vowels.

Sources: Revised Romanization of Korean (2000), Hepburn as in ISO 3602 loose, BGN/PCGN Russian 1947, Hans Wehr
consonants, the Wade-Giles table of the Library of Congress.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable, Iterator
from functools import cache, lru_cache
from pathlib import Path
from typing import Any, Final

MAX_NAME: Final = 200
"""Longer names are truncated, and reported by `unread`."""

_KANA: Final = dict(
    zip(
        "アイウエオカキクケコガギグゲゴサシスセソザジズゼゾタチツテトダヂヅデドナニヌネノハヒフヘホバビブベボパピプペポ"
        "マミムメモヤユヨラリルレロワヰヱヲンヴァィゥェォ",
        (
            "a i u e o ka ki ku ke ko ga gi gu ge go sa shi su se so za ji zu ze zo ta chi tsu te to "
            "da ji zu de do na ni nu ne no ha hi fu he ho ba bi bu be bo pa pi pu pe po ma mi mu me mo "
            "ya yu yo ra ri ru re ro wa i e o n vu a i u e o"
        ).split(),
        strict=True,
    )
)
_SMALL: Final = {"ャ": "a", "ュ": "u", "ョ": "o"}
_INITIALS: Final = "g kk n d tt r m b pp s ss - j jj ch k t p h".split()
_MEDIALS: Final = "a ae ya yae eo e yeo ye o wa wae oe yo u wo we wi yu eu ui i".split()
_FINALS: Final = ["", *"k k k n n n t l k m l l l p l m p p t t ng t t k t p t".split()]
_SURNAMES: Final = {
    "김": "kim",
    "이": "lee",
    "박": "park",
    "최": "choi",
    "정": "jung",
    "강": "kang",
    "조": "cho",
    "윤": "yoon",
    "임": "lim",
    "신": "shin",
    "유": "yoo",
    "노": "roh",
    "우": "woo",
    "문": "moon",
    "구": "koo",
    "안": "ahn",
}
"""Surnames whose customary spelling differs from the Revised Romanization."""
_CYRILLIC: Final = dict(
    zip(
        "абвгдеёжзийклмнопрстуфхцчшщъыьэюяіїєґў",
        "a b v g d e e zh z i i k l m n o p r s t u f kh ts ch sh shch  y  e yu ya i i e g u".split(" "),
        strict=True,
    )
)
_ARABIC: Final = (
    dict(
        zip(
            "ابتثجحخدذرزسشصضطظعغفقكلمنهويىةءأإآؤئپچژگ",
            "a b t th j h kh d dh r z s sh s d t z a gh f q k l m n h w y a a  a i a w y p ch zh g".split(
                " "
            ),
            strict=True,
        )
    )
    | {"\u06a9": "k", "\u06cc": "y", "\u06d2": "y", "\u06c1": "h", "\u06be": "h"}  # Persian and Urdu
    | dict.fromkeys("\u0640\u064b\u064c\u064d\u0651\u0652", "")
    | {"\u064e": "a", "\u064f": "u", "\u0650": "i"}
)
_GREEK: Final = dict(
    zip(
        "αβγδεζηθικλμνξοπρσςτυφχψω",
        "a v g d e z i th i k l m n x o p r s s t y f kh ps o".split(),
        strict=True,
    )
)
_LOOKALIKES: Final = str.maketrans(
    "аеорсухіјѕһԁԛԝӏАВЕКМНОРСТХУІЈЅԌԚԜοινρυαΑΒΕΖΗΙΚΜΝΟΡΤΥΧ",
    "aeopcyxijshdqwlABEKMHOPCTXYIJSGQWoivpuaABEZHIKMNOPTYX",
)
_INVISIBLE: Final = frozenset("\u115f\u1160\u3164\uffa0")
"""Hangul fillers, which are invisible although Unicode classes them as letters."""
_WADE_GILES: Final = (
    ("zh", "ch"),
    ("q", "ch"),
    ("j", "ch"),
    ("x", "hs"),
    ("z", "ts"),
    ("c", "ts"),
    ("r", "j"),
    ("b", "p"),
    ("d", "t"),
    ("g", "k"),
)
_WADE_FINALS: Final = (
    ("ian", "ien"),
    ("ie", "ieh"),
    ("ue", "ueh"),
    ("ong", "ung"),
    ("si", "ssu"),
    ("zi", "tzu"),
    ("ci", "tzu"),
    ("shi", "shih"),
    ("zhi", "chih"),
    ("chi", "chih"),
    ("ri", "jih"),
    ("you", "yu"),
    ("yi", "i"),
    ("er", "erh"),
)
_FOLDS: Final = (
    ("[^a-z ]", ""),
    ("shch|sch|sh|hs|ss", "s"),
    ("q(?=[iu])", "c"),
    ("kh|gh|ck|q", "k"),
    ("tch|tsch|zh|ch|ts|tz|dz|dj|j|z", "c"),
    ("x", "s"),
    ("ph|f|v|w", "w"),
    ("dh|th|d", "t"),
    ("b", "p"),
    ("ng", "n"),
    ("g", "k"),
    ("l", "r"),
    ("y(?=[aeou])", ""),
    ("y|ee|ii|ie|ei|ea", "i"),
    ("oo|ou|uu|eu|wo|w(?=o)", "u"),
    ("eo|oh|ow|oe|o", "u"),
    ("aa|ah|ae|ai(?= |$)|e", "a"),
    (r"(.)\1+", r"\1"),
    ("(?<=[aiu])h(?= |$)|(?<=[a-z])h(?=[^aiu ]|$)", ""),
)
_ARTICLE: Final = re.compile(r"(?<![\w'-])(?:[ae]l[- ]|\u0627\u0644)(?=\S{4})", re.IGNORECASE)
_GERMAN_ENDING: Final = re.compile(r"\w{3}(?:[oe]wa?|witsch)\b", re.IGNORECASE)
_GERMAN: Final = {"tsch": "ch", "sch": "sh", "ch": "kh", "w": "v", "j": "i"}
_TITLES: Final = re.compile(
    r"^\s*(?:(?:mrs?|ms|miss|dr|prof|sir|herr|frau|mme)[.\s]+)+|(?:[,\s]+(?:jr|sr|ph\.?d|esq)\.?|様|御中)\s*$",
    re.IGNORECASE,
)
_CONTINUATION: Final = "[\x80-\xbf" + bytes(range(0x80, 0xA0)).decode("cp1252", "ignore") + "]"
_GARBLED: Final = re.compile(f"[?\ufffd]|[ÃÄÅÎÏÐÑØÙ]{_CONTINUATION}|[ã-í]{_CONTINUATION}{{2}}")
"""Letters that were lost by saving in a legacy encoding, or by reading UTF-8 as Windows-1252."""
_COMPILED: Final = tuple((re.compile(pattern), to) for pattern, to in _FOLDS)


def latin(text: str) -> str:
    """Reduce text to unaccented lower-case letters and single spaces."""
    plain = unicodedata.normalize("NFKD", text.translate(_SPECIAL_LETTERS)).casefold()
    kept = "".join(c for c in plain if not unicodedata.category(c).startswith("M"))
    return " ".join(re.sub(r"[^a-z]+", " ", re.sub("['’ʼ`ʻ-]", "", kept)).split())


_SPECIAL_LETTERS: Final = str.maketrans(
    {"ł": "l", "Ł": "l", "ø": "o", "Ø": "o", "đ": "d", "Đ": "d", "æ": "ae", "ı": "i", "ß": "ss"}
)


@lru_cache(64)
def forms(name: str) -> tuple[str, ...]:
    """Every Latin form of a name, the likeliest first; empty when no letter of it can be read."""
    romanised = dict.fromkeys(form for form in map(latin, _read(_plain(name))) if form)
    spaced = (re.sub(r"\b([a-z]) (?=[a-z]\b)", r"\1", form) for form in tuple(romanised))  # J o h n
    return tuple(romanised | dict.fromkeys(spaced))


def rewritings(name: str) -> set[str]:
    """How others may write a name: without Arabic articles or hyphens, or in English for German spelling."""
    name = name[:MAX_NAME]
    english = name
    if _GERMAN_ENDING.search(name):
        english = re.sub("|".join(_GERMAN), lambda letters: _GERMAN[letters[0]], name.lower())
    return {_ARTICLE.sub("", name), name.replace("-", " "), english} - {name}


def without_titles(name: str) -> str:
    """A name without the forms of address that customer records have, such as "Dr." or "Jr."."""
    return _TITLES.sub("", name[:MAX_NAME])


def lacks_japanese_reading(name: str) -> bool:
    """Whether a name has kanji while the dictionary of the extra `ja` is not installed."""
    return not name.isascii() and "han" in _scripts(name[:MAX_NAME]) and _sudachi() is None


def is_arabic(name: str) -> bool:
    """Whether a name has letters of the Arabic script, which omits short vowels."""
    return not name.isascii() and "arabic" in _scripts(name[:MAX_NAME])


@lru_cache(64)
def without_legal_form(name: str) -> str:
    """A company's name without `GmbH`, `ООО` or 株式会社 before or after it; empty where it has none."""
    plain = _plain(name)
    core = plain
    for _ in range(2):  # one before the name, one after it
        core = _legal().sub("", core).strip(" ,.«»„“”\"'")
    return core if core and core != plain else ""


@cache
def _legal() -> re.Pattern[str]:
    lines = Path(__file__).with_name("legal_forms.txt").read_text(encoding="utf-8").splitlines()
    written = [part.strip() for line in lines if not line.startswith("#") for part in line.split("|")]
    known = {unicodedata.normalize("NFKC", one) for one in written if one}
    joined = "|".join(re.escape(one) for one in sorted(known, key=len, reverse=True))
    dense = "|".join(re.escape(one) for one in known if _script(one.strip("()")[0]) in {"han", "hangul"})
    return re.compile(
        rf"^(?:{joined})(?=[\s,\"«„“])|(?<=[\s,\"»“”])(?:{joined})\.?$|^(?:{dense})|(?:{dense})$",
        re.IGNORECASE,
    )


def unread(name: str) -> bool:
    """Whether part of a name cannot be compared, so that the absence of hits does not clear it."""
    scripts = _scripts(_plain(name))
    return len(name) > MAX_NAME or "other" in scripts or not forms(name) or bool(_GARBLED.search(name))


def _plain(name: str) -> str:
    shown = (c for c in name[:MAX_NAME] if c not in _INVISIBLE and unicodedata.category(c) != "Cf")
    return " ".join(unicodedata.normalize("NFKC", "".join(shown)).split())


def _scripts(text: str) -> set[str]:
    """The scripts in a text, ignoring modifier letters such as typographic apostrophes."""
    return {_script(c) for c in text if c.isalpha() and unicodedata.category(c) != "Lm"}


@lru_cache(1 << 16)
def fold(form: str) -> str:
    """Return the key that different spellings share, for a result of `forms`."""
    return " ".join(_fold_word(word) for word in form.split())


@cache
def _fold_word(word: str) -> str:
    for pattern, to in _COMPILED:
        word = pattern.sub(to, word)
    return word


def skeleton(folded: str) -> str:
    """The consonants of each word of a folded form, with the words sorted."""
    return " ".join(sorted(re.sub("[aeiouw h]", "", word) for word in folded.split()))


def _read(text: str) -> Iterator[str]:
    scripts = _scripts(text)
    has_lookalikes = "latin" in scripts and not scripts.isdisjoint({"cyrillic", "greek"})
    if has_lookalikes:
        yield text.translate(_LOOKALIKES)  # letters that only look alike
    if "hangul" in scripts:
        yield from _korean(text)
    if "han" in scripts or "kana" in scripts:
        yield from _japanese(text)
    if "han" in scripts and "kana" not in scripts:
        yield from _chinese(text)
    for script, table in (("cyrillic", _CYRILLIC), ("arabic", _ARABIC), ("greek", _GREEK)):
        if script in scripts:
            letters = unicodedata.normalize("NFD", text) if script == "greek" else text
            spelled = "".join(table.get(c, c) for c in letters.casefold())
            yield spelled.replace("oy", "ou") if script == "greek" else spelled
    if "latin" in scripts and not has_lookalikes:
        yield text


@lru_cache(1 << 14)
def _script(character: str) -> str:
    name = unicodedata.name(character, "")
    for start, script in _SCRIPTS:
        if name.startswith(start):
            return script
    return "other"


_SCRIPTS: Final = (
    ("LATIN", "latin"),
    ("CYRILLIC", "cyrillic"),
    ("GREEK", "greek"),
    ("ARABIC", "arabic"),
    ("HANGUL", "hangul"),
    ("HIRAGANA", "kana"),
    ("KATAKANA", "kana"),
    ("CJK", "han"),
)


def romaji(kana: str) -> str:
    """Kana in loose Hepburn; long vowels stay written out."""
    text = "".join(chr(ord(c) + 0x60) if "ぁ" <= c <= "ゖ" else c for c in kana)
    out: list[str] = []
    double = False
    for c in text:
        sound = _KANA.get(c, "")
        if c == "ッ":
            double = True
            continue
        if c in _SMALL and out:
            stem = out.pop()[:-1]
            sound = (stem if stem in {"sh", "ch", "j"} else stem + "y") + _SMALL[c]
        elif c in "ァィゥェォ" and out and len(out[-1]) > 1:
            sound = out.pop()[:-1] + sound
        elif c == "ー":
            sound = ""
        elif not sound:
            sound = c
        out.append((sound[:1] if double else "") + sound)
        double = False
    return "".join(out)


def _korean(text: str) -> Iterator[str]:
    words = text.split() if " " in text else [text[:1], text[1:]] if 1 < len(text) <= 4 else [text]
    romanised_words = [_syllables(word) for word in words]
    usual = [_SURNAMES.get(word, spelled) for word, spelled in zip(words, romanised_words, strict=True)]
    yield " ".join(usual)
    yield " ".join(romanised_words)


def _syllables(word: str) -> str:
    out: list[str] = []
    for c in word:
        code = ord(c) - 0xAC00
        if not 0 <= code < 11_172:
            out.append(c)
            continue
        initial, medial, final = code // 588, code % 588 // 28, code % 28
        out.append((_INITIALS[initial] + _MEDIALS[medial] + _FINALS[final]).replace("-", ""))
    return "".join(out)


def _japanese(text: str) -> Iterator[str]:
    reader = _sudachi()
    if reader is None:
        if all(_script(c) == "kana" for c in text if c.isalpha()):
            yield romaji(text)
        return
    spelled = " ".join(romaji(word) for word in reader(text))
    if not any(_script(c) == "han" for c in spelled):
        yield spelled


@cache
def _sudachi() -> Callable[[str], list[str]] | None:
    """Readings of kanji by SudachiPy's dictionary (extra `ja`); `None` where it is not installed."""
    try:
        from sudachipy import Dictionary, SplitMode
    except ImportError:
        return None
    tokenizer: Any = Dictionary().tokenizer(SplitMode.A)  # pyright: ignore[reportUnknownMemberType,reportAttributeAccessIssue]

    def read(text: str) -> list[str]:
        words = [(str(word.surface()), str(word.reading_form())) for word in tokenizer.tokenize(text)]
        return [
            reading if reading and reading != "キゴウ" else surface
            for surface, reading in words
            if surface.strip()
        ]

    return read


def _chinese(text: str) -> Iterator[str]:
    try:
        from pypinyin import lazy_pinyin
    except ImportError:
        return
    words = text.split() if " " in text else [text[:1], text[1:]] if len(text) <= 3 else [text[:2], text[2:]]
    spelled = [[str(s) for s in lazy_pinyin(word)] for word in words if word]
    yield " ".join("".join(word) for word in spelled)
    yield " ".join("".join(map(wade_giles, word)) for word in spelled)


def wade_giles(pinyin: str) -> str:
    """A syllable of pinyin as Wade-Giles writes it, without its apostrophe."""
    for end, other in _WADE_FINALS:
        if pinyin == end:
            return other
    for end, other in _WADE_FINALS[:4]:
        if pinyin.endswith(end):
            pinyin = pinyin.removesuffix(end) + other
            break
    for start, other in _WADE_GILES:
        if pinyin.startswith(start):
            return other + pinyin.removeprefix(start)
    return pinyin
