"""State volumes that releases wrote, before their first save and after each of two: 0.4.0's snapshots and 0.5.0's blocks."""

import base64
import json
import os
import random
import tarfile
from pathlib import Path

import pytest
from tests.custody.world import World, refused
from tests.pod.test_state import Power
from tests.pod.volumes import Hub

from mythos.custody.pod import snapshots
from mythos.custody.pod.blocks import Layout
from mythos.custody.pod.disk import Disk
from mythos.home.hubs import fact


class ReleasedVolume:
    """The disks in one archive, and the log as it was when each was written."""

    def __init__(self, name):
        with tarfile.open(Path(__file__).parents[1] / "golden" / "released" / name) as archive:
            self._files = {member.name: archive.extractfile(member).read() for member in archive}
        self.facts = json.loads(self._files["facts.json"])

    def disk_after(self, save, folder):
        (folder / "disk").write_bytes(self._files[f"{save}.disk"])
        return folder / "disk"

    def log_after(self, save):
        entries = self.facts["log"][: self.facts["logSizes"][save]]
        return World(held=[base64.b64decode(entry) for entry in entries])

    def assert_whole(self, hub, save):
        assert str(hub.key.verify_key) == self.facts["key"]
        assert fact(hub.folder, "save") == b"%d" % save
        assert hub.store.caller(self.facts["apiKey"]).tenant == "acme"
        assert hub.request("small") == b"a small request"
        assert hub.request("large") == b"a large request" * 2_000
        assert hub.request("erased") is None
        assert hub.store.was_asked_to_erase("erased")


SNAPSHOTS = ReleasedVolume("0.4.0/pod-volume.tar.xz")
BLOCKS = ReleasedVolume("0.5.0/guest-volume.tar.xz")


@pytest.mark.parametrize("save", [1, 2])
def test_a_released_volume_of_blocks_opens_whole_and_goes_on(save, tmp_path):
    disk = BLOCKS.disk_after(save, tmp_path)
    log = BLOCKS.log_after(save)
    with Hub(disk, log) as hub:
        BLOCKS.assert_whole(hub, save)
        hub.answer({"new": bytes(50_000)})
        hub.saved.save()

    with Hub(disk, log) as hub:
        hub.saved.save()
        BLOCKS.assert_whole(hub, save)
        assert hub.request("new") == bytes(50_000)


@pytest.mark.parametrize("save", [0, 1])
def test_an_older_released_volume_of_blocks_is_refused(save, tmp_path):
    with Hub(BLOCKS.disk_after(save, tmp_path), BLOCKS.log_after(2)) as hub, refused("state_rolled_back"):
        hub.saved.save()


@pytest.mark.parametrize("save", [1, 2])
def test_a_released_volume_opens_whole_and_goes_on(save, tmp_path):
    disk = SNAPSHOTS.disk_after(save, tmp_path)
    log = SNAPSHOTS.log_after(save)
    with Hub(disk, log) as hub:
        SNAPSHOTS.assert_whole(hub, save)
        assert not (hub.folder / "requests").exists()
        hub.answer({"new": bytes(50_000)})
        hub.saved.save()

    with Hub(disk, log) as hub:
        hub.saved.save()
        SNAPSHOTS.assert_whole(hub, save)
        assert hub.request("new") == bytes(50_000)

    # No snapshot is left that could hold an erased transcript, but 0.4.0 does not take the disk for blank.
    raw = Disk(disk)
    assert (snapshots.find(raw), snapshots.is_marked(raw)) == ([], True)
    raw.close()
    assert b'"salt"' not in disk.read_bytes()

    with Hub(SNAPSHOTS.disk_after(save, tmp_path), log) as hub, refused("state_rolled_back"):
        hub.saved.save()


def test_a_released_volume_whose_key_was_not_listed_yet_keeps_that_key(tmp_path):
    with Hub(SNAPSHOTS.disk_after(0, tmp_path), SNAPSHOTS.log_after(0)) as hub:
        hub.saved.save()
        assert str(hub.key.verify_key) == SNAPSHOTS.facts["key"]


@pytest.mark.parametrize("save", [0, 1])
def test_an_older_released_volume_is_refused(save, tmp_path):
    with (
        Hub(SNAPSHOTS.disk_after(save, tmp_path), SNAPSHOTS.log_after(2)) as hub,
        refused("state_rolled_back"),
    ):
        hub.saved.save()


def test_a_damaged_released_volume_is_left_as_it_is(tmp_path):
    disk = SNAPSHOTS.disk_after(0, tmp_path)
    damaged = bytearray(disk.read_bytes())
    damaged[len(damaged.rstrip(b"\0")) - 1] ^= 1
    disk.write_bytes(damaged)

    with refused("state_damaged"):
        Hub(disk, SNAPSHOTS.log_after(0))
    assert disk.read_bytes() == damaged


@pytest.mark.parametrize("save", [1, 2])
def test_a_power_cut_during_the_conversion_loses_nothing(save, tmp_path, monkeypatch):
    power = Power(monkeypatch, random.Random(save))
    power.steps_left = 10_000
    Hub(SNAPSHOTS.disk_after(save, tmp_path), SNAPSHOTS.log_after(save)).close()
    steps = 10_000 - power.steps_left

    for step in [*range(5), steps // 2, *range(steps - 10, steps)]:
        disk = SNAPSHOTS.disk_after(save, tmp_path)
        power.steps_left = step
        with refused("power_cut"):
            Hub(disk, SNAPSHOTS.log_after(save))
        power.come_back(disk)

        with Hub(disk, SNAPSHOTS.log_after(save)) as hub:
            hub.saved.save()
            SNAPSHOTS.assert_whole(hub, save)


@pytest.mark.parametrize("save", [1, 2])
@pytest.mark.parametrize("capacity", [10, 30])
def test_a_released_volume_that_is_too_full_to_convert_opens_once_it_is_enlarged(
    save, capacity, tmp_path, monkeypatch
):
    disk = SNAPSHOTS.disk_after(save, tmp_path)
    with monkeypatch.context() as nearly_full, refused("disk_full") as caught:
        nearly_full.setattr(Layout, "capacity", lambda *_: capacity)
        Hub(disk, SNAPSHOTS.log_after(save))
    assert "Enlarge the volume" in str(caught.value)

    os.truncate(disk, 3 << 20)
    with Hub(disk, SNAPSHOTS.log_after(save)) as hub:
        hub.saved.save()
        SNAPSHOTS.assert_whole(hub, save)
