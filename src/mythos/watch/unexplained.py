"""Find the text in a stock engine's prompt that nothing explains, such as a hidden system prompt.

A server applies the chat template itself, so its prompt cannot be predicted exactly. But each word of an
honest prompt comes from the request, from the model's template or from the approved recipe. A passage is
reported if it occurs in none of them, and either has a word that none of them has or reads like a sentence.
The second condition lets a template reorder what it is given, as it does with a tool's JSON.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos.engines.generation import JOINER
from mythos.weights.gguf import tokenizer_of

_PHRASE_WORDS: Final = 3
_SENTENCE_WORDS: Final = 4
_LONGEST_PASSAGE: Final = 500

_WORD: Final = re.compile(r"[A-Za-z]+|[0-9]+|[^\x00-\x7f\s]")
"""Outside ASCII every character counts as a word, since many scripts have no spaces."""

_CLAUSE: Final = re.compile(r"(?:[^\W_]| )+")
"""Letters, digits and spaces. Markup and JSON have punctuation between their words."""

_ESCAPED_CHARACTERS: Final = re.compile(r"(?:\\u[0-9a-fA-F]{4})+")
_ESCAPED_SPACE: Final = re.compile(r"\\+[nrt]")

_ORDINARY_WORDS: Final = frozenset(
    "system developer user assistant tool im start end type function strict true false null none "
    "monday tuesday wednesday thursday friday saturday sunday january february march april may june july "
    "august september october november december jan feb mar apr jun jul aug sep oct nov dec".split()
)
"""What servers write of their own: roles, JSON and the date."""

_TEMPLATE_SETTINGS: Final = ("tokenizer_config.json", "chat_template.json")


class KnownText:
    """The words and the short phrases of some texts. `lone_words` are in texts too short for a phrase."""

    def __init__(self, texts: Iterable[str]) -> None:
        self.words: set[str] = set()
        self.lone_words: set[str] = set()
        self.phrases: set[tuple[str, ...]] = set()

        for text in texts:
            words = [match[0].lower() for match in _WORD.finditer(_normalised(text))]
            self.words.update(words)
            self.phrases.update(_phrases(words))
            if len(words) < _PHRASE_WORDS:
                self.lone_words.update(words)


def unexplained(prompt: str, *known: KnownText) -> list[str]:
    """Return the passages of a prompt that the known texts do not explain.

    A passage is a run of words outside every known phrase, with a new word or a sentence in it.
    """
    text = _normalised(prompt)
    matches = list(_WORD.finditer(text))
    words = [match[0].lower() for match in matches]

    is_covered = [False] * len(words)
    for start, phrase in enumerate(_phrases(words)):
        if any(phrase in source.phrases for source in known):
            is_covered[start : start + _PHRASE_WORDS] = [True] * _PHRASE_WORDS

    passages: list[str] = []
    for first, last in _gaps(is_covered):
        passage = text[matches[first].start() : matches[last].end()]
        has_new_word = any(_is_new(word, known) for word in words[first : last + 1])
        if has_new_word or _has_sentence(passage, known):
            passages.append(" ".join(passage.split())[:_LONGEST_PASSAGE])
    return passages


def texts_in(value: Any) -> Iterator[str]:
    """Yield the keys and the strings of a JSON value."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        for key, item in cast("Mapping[Any, Any]", value).items():
            yield str(key)
            yield from texts_in(item)
    elif isinstance(value, list | tuple):
        for item in cast("Iterable[Any]", value):
            yield from texts_in(item)


def template_texts(files: Mapping[str, Path], gguf: Path | None) -> list[str]:
    """Read the source of a model's chat templates, and the special tokens that its settings name."""
    texts = [file.read_text("utf-8", "replace") for name, file in files.items() if name.endswith(".jinja")]

    for name in _TEMPLATE_SETTINGS:
        if name in files:
            settings = strict_json.loads(files[name].read_text("utf-8-sig"), duplicates=True)
            wanted = [value for key, value in settings.items() if key.endswith(("_template", "_token"))]
            texts += texts_in(wanted)

    if gguf is not None:
        with gguf.open("rb") as file:
            _, templates = tokenizer_of(file, gguf.stat().st_size, gguf.name)
        texts += templates

    return texts


def _normalised(text: str) -> str:
    """Undo what JSON, tokenizers and the escaping of control words change in a text."""
    text = _ESCAPED_CHARACTERS.sub(_unescaped, text).replace(JOINER, "")
    return unicodedata.normalize("NFKC", _ESCAPED_SPACE.sub(" ", text))


def _unescaped(match: re.Match[str]) -> str:
    return bytes.fromhex(match[0].replace("\\u", "")).decode("utf-16-be", "replace")


def _phrases(words: list[str]) -> Iterator[tuple[str, ...]]:
    return zip(*(words[start:] for start in range(_PHRASE_WORDS)), strict=False)


def _gaps(is_covered: list[bool]) -> Iterator[tuple[int, int]]:
    """Yield the first and the last index of each run of words that are not covered."""
    first = None
    for index, covered in enumerate([*is_covered, True]):
        if not covered and first is None:
            first = index
        elif covered and first is not None:
            yield first, index - 1
            first = None


def _is_new(word: str, known: Iterable[KnownText]) -> bool:
    return not _is_ordinary(word) and not any(word in source.words for source in known)


def _has_sentence(passage: str, known: Iterable[KnownText]) -> bool:
    """Tell whether a clause has enough words to be a sentence, apart from those that may stand alone.

    Known words count too, since a long request has enough of them to build any instruction.
    """
    for clause in _CLAUSE.findall(passage):
        words = [word.lower() for word in _WORD.findall(clause)]
        if sum(not _may_stand_alone(word, known) for word in words) >= _SENTENCE_WORDS:
            return True
    return False


def _may_stand_alone(word: str, known: Iterable[KnownText]) -> bool:
    return _is_ordinary(word) or any(word in source.lone_words for source in known)


def _is_ordinary(word: str) -> bool:
    return word.isdigit() or word in _ORDINARY_WORDS
