"""Read options from a server's command line, in the spellings that vLLM, SGLang and llama-server accept."""

from __future__ import annotations

import itertools
import re
from collections.abc import Sequence
from typing import Final

_OTHER_SPELLINGS: Final = {
    "--tensor-parallel-size": "-tp --tp --tp-size --tensor-parallel",
    "--pipeline-parallel-size": "-pp --pp --pp-size --pipeline-parallel",
    "--data-parallel-size": "-dp --dp --dp-size",
    "--data-parallel-size-local": "-dpl",
    "--data-parallel-rank": "-dpn",
    "--data-parallel-start-rank": "-dpr",
    "--data-parallel-external-lb": "-dpe",
    "--data-parallel-hybrid-lb": "-dph",
    "--prefill-context-parallel-size": "-pcp",
    "--speculative-config": "-sc",
    "--parallel": "-np",
    "--ctx-size": "-c",
    "--hf-repo": "-hf",
    "--model-draft": "-md",
}


def _usual_spellings() -> dict[str, str]:
    """Turn `_OTHER_SPELLINGS` around, so that each other spelling leads to the usual one."""
    usual: dict[str, str] = {}
    for name, spellings in _OTHER_SPELLINGS.items():
        for spelling in spellings.split():
            usual[spelling] = name
    return usual


_USUAL_SPELLINGS: Final = _usual_spellings()


def option_name(word: str) -> str:
    """Return the usual spelling of the option that a word names, such as `--a-b` for `--a_b=1`."""
    name, _, _value = word.partition("=")
    name = name.replace("_", "-")
    return _USUAL_SPELLINGS.get(name, name)


def option_value(words: Sequence[str], option: str) -> str | None:
    """Return the last value of an option, written as `--a=1` or as `--a 1`; None if it is not given."""
    value = None
    for word, next_word in itertools.pairwise([*words, ""]):  # the "" gives the last word a pair too
        if option_name(word) == option:
            _name, equals_sign, attached_value = word.partition("=")
            value = attached_value if equals_sign else next_word
    return value


def option_number(words: Sequence[str], option: str) -> int | None:
    """Return the last value of an option if that is a whole number, and not a placeholder or a word."""
    value = option_value(words, option) or ""
    return int(value) if re.fullmatch("[0-9]{1,15}", value) else None
