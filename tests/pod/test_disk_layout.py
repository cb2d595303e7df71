"""Where blocks and roots lie on a pod's disk, and which version outlives the next one's writes."""

from contextlib import closing

import pytest

from mythos.custody.pod import roots
from mythos.custody.pod.blocks import BLOCK, EMPTY, RESERVED, Blocks, Layout
from mythos.custody.pod.disk import Disk

HALF = RESERVED + 90 * BLOCK


@pytest.fixture
def disk(tmp_path):
    with (tmp_path / "disk").open("wb") as file:
        file.truncate(2 * HALF)
    with closing(Disk(tmp_path / "disk")) as disk:
        yield disk


def test_both_sides_of_all_nodes_fill_an_enlarged_disk_without_overlap():
    offsets = [Layout(HALF).offset(rank, side) for rank in range(92) for side in (0, 1)]

    assert sorted(offsets) == [
        *range(RESERVED, HALF, BLOCK),
        *range(HALF + RESERVED, 2 * HALF + 4 * BLOCK, BLOCK),
    ]


@pytest.mark.parametrize(("growth", "blocks"), [(-1, 0), (0, 83), (2 * BLOCK - 1, 83), (2 * BLOCK, 84)])
def test_the_capacity_leaves_room_for_a_path_of_six_inner_nodes_and_one_more_per_71_blocks(growth, blocks):
    assert Layout(HALF).capacity(2 * HALF + growth) == blocks


def test_a_finished_version_outlives_any_number_of_writes_to_the_next(disk):
    blocks = Blocks(disk, Layout(HALF))
    blocks.write(80, b"a" * BLOCK)
    blocks.write(0, b"b" * BLOCK)
    finished = Blocks(disk, Layout(HALF), blocks.finish_version(), blocks.count)
    assert not blocks.changed

    for letter in (b"c", b"d"):
        blocks.write(80, letter * BLOCK)
    assert blocks.changed
    blocks.finish_version()

    assert [finished.read(number)[:1] for number in (0, 1, 80, 81)] == [b"b", b"\0", b"a", b"\0"]
    assert blocks.read(80) == b"d" * BLOCK


def test_a_root_is_durable_before_it_counts_and_counts_before_the_old_one_is_erased(disk, monkeypatch):
    old, new = (
        roots.Root.encrypt(slot, roots.Header(slot + 1, {}, 0, "", HALF, 0), EMPTY, b"key") for slot in (0, 1)
    )
    old.write(disk)
    found_at_each_sync = []
    monkeypatch.setattr(disk, "sync", lambda: found_at_each_sync.append(roots.find(disk)))

    new.write(disk)

    assert found_at_each_sync == [[old], [new, old], [new]]
    assert (new.decrypt(b"key"), new.decrypt(b"other")) == (EMPTY, None)
