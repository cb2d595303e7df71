"""Find the words that delimit a model's turns, which must not keep that meaning inside a message.

A tokenizer's flag `special` does not say which they are. DeepSeek leaves its markers of roles unflagged, and
some templates write markers that are not tokens at all. Nor is every added token a marker: Gemma's include
HTML tags and runs of spaces, which a message must keep.

A template is only searched and never rendered, because a cell's custodian runs nothing that a model brings.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import Final

_INSIDE_TURNS: Final = frozenset(
    "<think> </think> <tools> </tools> <tool_call> </tool_call> <tool_response> </tool_response>".split()
)
"""Tags that the hub and its clients write into messages on purpose, and that templates look for there."""

_ROLES: Final = ("system", "user", "assistant")
_TURN_WORDS: Final = frozenset({*_ROLES, "sys", "human", "bot", "inst", "turn"})
_BAR: Final = re.compile(r"<\||\|>|\uff5c")
_TAG: Final = re.compile(r"""<<\w+>>|<</\w+>>|<[^<>\s'"{}]{1,40}>|\[/?[A-Z_]{2,40}\]""")
_ASSEMBLED: Final = re.compile(r"""<\|(?:['"]|\{\{)""")  # as in '<|' + message.role + '|>'
_PUNCTUATION: Final = re.compile(r"[^\w\s\u2581]")  # SentencePiece writes U+2581 for a space


def turn_markers(unflagged: Iterable[str], templates: Collection[str]) -> set[str]:
    """Return the words that delimit turns, beside those that the tokenizer flags.

    They are escaped in a tenant's messages, which could otherwise forge the turn of another role.

    Args:
        unflagged: the tokenizer's added tokens that are not flagged as special.
        templates: the sources of the model's chat templates. There are none if the server builds the prompt
            in code, as for DeepSeek-V4; every added token in brackets then counts.
    """
    source = "\n".join(templates)
    markers = {tag for tag in _TAG.findall(source) if _looks_like_marker(tag)}
    if _ASSEMBLED.search(source):  # the template builds its markers from pieces, so none appears whole
        markers.update(f"<|{role}|>" for role in _ROLES)

    for token in filter(_is_markup, unflagged):
        is_used = token in source if source else token.startswith(("<", "["))
        if is_used or _looks_like_marker(token):
            markers.add(token)
    return markers - _INSIDE_TURNS


def _looks_like_marker(word: str) -> bool:
    """Tell whether a word has the bars of `<|end|>`, or names a role as `[INST]` and `</user>` do."""
    if _BAR.search(word):
        return True

    parts = re.split("[^a-z]", word.lower())
    return not _TURN_WORDS.isdisjoint(parts)


def _is_markup(token: str) -> bool:
    """Tell whether a token has both letters and punctuation, as a tag does.

    This leaves out plain words, spaces and operators, which occur in any template and in any text.
    """
    has_letter = any(character.isalpha() for character in token)
    return has_letter and bool(_PUNCTUATION.search(token))
