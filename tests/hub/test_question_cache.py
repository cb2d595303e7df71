"""What a question's process keeps of a person's earlier rows, and which documents it may use."""

import os
from types import SimpleNamespace

from mythos.hub.asking import worker


def test_a_change_of_catalogue_or_records_discards_the_captures(tmp_path):
    cache = tmp_path / "cache"
    cache.mkdir()

    def captures():
        return worker._capture_folder(worker._rules_digest(tmp_path), cache)

    for name in ("catalog.yaml", "records.yaml"):
        rows = captures() / "rows"
        rows.touch()
        assert list(captures().iterdir()) == [rows]

        (tmp_path / name).write_text("changed")
        assert list(captures().iterdir()) == []
        assert not rows.exists()


def test_only_the_last_capture_and_the_newest_index_stay(tmp_path):
    for name in ("last.duckdb", "earlier.duckdb", "digests.json"):
        (tmp_path / name).touch()
    for name, modified in (("a.index", 1), ("b.index", 3), ("c.index", 2)):
        (tmp_path / name).mkdir()
        os.utime(tmp_path / name, (modified, modified))

    worker._prune_cache(tmp_path, "last")

    assert {path.name for path in tmp_path.iterdir()} == {"last.duckdb", "digests.json", "b.index"}


def test_a_right_holds_for_its_document_and_purpose_and_no_rights_allow_nothing():
    first, second = (SimpleNamespace(file=name) for name in ("a.pdf", "b.pdf"))
    decide = worker._decide({"quote": ["a.pdf"]})

    assert (decide(first, "quote"), decide(second, "quote"), decide(first, "train")) == (True, False, False)
    assert not worker._decide({})(first, "quote")
    assert worker._decide(None) is None
