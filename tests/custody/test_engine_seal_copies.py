"""What an engine's seal says about its files, and what a copy of it reads, reports and needs room for."""

from collections import Counter
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest

from mythos.custody.copy import copy
from mythos.custody.inside import holders, seal_inside
from mythos.custody.sealed import LEAF, MANIFEST, SEGMENTS
from mythos.errors import QuorumSplitError, SealError

from .world import NOW, ROOT

PLAIN = {"c.json": b"{}", "a.gguf": bytes(1500), "b.safetensors": b"b"}


@cache
def sealed():
    organisations = ("A", "B")
    return seal_inside(
        PLAIN, name="m", hub="tokyo", organisations=organisations, root=ROOT, now=NOW, release=3, segment=1024
    )


def source(damaged_reads=0):
    reads = Counter()

    def read(name, start, length):
        reads[name] += 1
        data = sealed().files.get(name)
        if name == "c.json.sealed" and reads[name] <= damaged_reads:
            data = data[:-1]
        return data and data[start : start + length]

    return SimpleNamespace(read=read)


def test_each_file_has_its_format_and_a_key_of_this_release():
    manifest = sealed().manifest

    assert (manifest.hub, manifest.release, manifest.weights.name) == ("tokyo", 3, "m")
    assert [(file.path, file.format, file.dek_id, file.plaintext_bytes) for file in manifest.files] == [
        ("a.gguf", "gguf", "3.0", 1500),
        ("b.safetensors", "safetensors", "3.1", 1),
        ("c.json", "other", "3.2", 2),
    ]


def test_only_a_key_that_may_approve_and_can_receive_a_share_holds_one():
    first, second = holders(ROOT, "A")[1]
    without_hpke = replace(ROOT, keys=ROOT.keys | {first: replace(ROOT.keys[first], hpke=None)})
    without_approvers = replace(ROOT, roles={"owner": ROOT.roles["owner"]})

    organisation, keys = holders(without_hpke, "A")

    assert (organisation.threshold, list(keys)) == (1, [second])
    with pytest.raises(QuorumSplitError):
        holders(without_approvers, "A")


def test_a_copy_counts_all_files_and_asks_room_only_for_what_is_missing(tmp_path, monkeypatch):
    files = sealed().files
    first, second, third = (file.sealed_bytes for file in sealed().manifest.files)
    total = first + second + third
    (tmp_path / "a.gguf.sealed").write_bytes(files["a.gguf.sealed"])
    (tmp_path / "b.safetensors.sealed").write_bytes(bytes(second + 500))
    rooms = []
    steps = []
    monkeypatch.setattr("mythos.custody.copy.require_room", lambda _folder, size, _what: rooms.append(size))

    result = copy(source(), tmp_path, progress=lambda *step: steps.append(step))

    assert rooms == [third + len(files[MANIFEST]) + 4 * LEAF]
    assert steps == [(done, total) for done in (1024, first, first + second, total)]
    assert (result.kept, result.read) == (first, second + third)
    assert (tmp_path / "b.safetensors.sealed").read_bytes() == files["b.safetensors.sealed"]
    assert (tmp_path / SEGMENTS).stat().st_size == 4 * LEAF


def test_a_short_segment_is_read_three_times(tmp_path):
    with pytest.raises(SealError, match="segment 0 of 1"):
        copy(source(damaged_reads=3), tmp_path)

    assert copy(source(damaged_reads=2), tmp_path).manifest == sealed().manifest
