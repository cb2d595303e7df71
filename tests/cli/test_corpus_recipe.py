"""`mythos data recipe` gathers the chosen manuals, and writes and counts the corpus after balancing it."""

from datetime import date
from pathlib import Path
from types import SimpleNamespace

import pytest


@pytest.mark.parametrize(("options", "pages"), [("--copyleft", 9), ("--more --english 0", 4)])
def test_english_is_limited_only_if_asked_even_to_nothing(mythos, stand_in, options, pages):
    chosen = stand_in("data.recipe.choose", [])
    gathered = stand_in("data.recipe.gather", SimpleNamespace(pages=range(9)))
    written = stand_in("data.recipe.write", "digest")
    stand_in("data.recipe.balanced", SimpleNamespace(pages=range(4)))
    stand_in("data.recipe.sizes", does=lambda given: {"en": len(given.corpus.pages)})

    done = mythos(f"data recipe --out m --family httpd --family git --on 2026-06-12 --json {options}")

    assert (chosen.copyleft, chosen.more, chosen.families) == (pages == 9, pages == 4, ("httpd", "git"))
    assert (date(2026, 6, 12) in vars(gathered).values(), Path("m") in vars(written).values()) == (True, True)
    assert (len(written.corpus.pages), done.json["pages"]) == (pages, pages)
    assert done.json["bytes"] == {"en": str(pages)}
