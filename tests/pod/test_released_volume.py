"""Volumes that release 0.4.0 wrote: before its first save, and with the newest snapshot in each half."""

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

with tarfile.open(Path(__file__).parents[1] / "golden/released/0.4.0/pod-volume.tar.xz") as archive:
    FILES = {member.name: archive.extractfile(member).read() for member in archive}
FACTS = json.loads(FILES["facts.json"])


def disk_after(save, folder):
    (folder / "disk").write_bytes(FILES[f"{save}.disk"])
    return folder / "disk"


def log_after(save):
    return World(held=[base64.b64decode(entry) for entry in FACTS["log"][: FACTS["logSizes"][save]]])


def assert_whole(hub, save):
    assert str(hub.key.verify_key) == FACTS["key"]
    assert fact(hub.folder, "save") == b"%d" % save
    assert hub.store.caller(FACTS["apiKey"]).tenant == "acme"
    assert hub.request("small") == b"a small request"
    assert hub.request("large") == b"a large request" * 2_000
    assert hub.request("erased") is None
    assert hub.store.was_asked_to_erase("erased")


@pytest.mark.parametrize("save", [1, 2])
def test_a_released_volume_opens_whole_and_goes_on(save, tmp_path):
    disk = disk_after(save, tmp_path)
    log = log_after(save)
    with Hub(disk, log) as hub:
        assert_whole(hub, save)
        assert not (hub.folder / "requests").exists()
        hub.answer({"new": bytes(50_000)})
        hub.saved.save()

    with Hub(disk, log) as hub:
        hub.saved.save()
        assert_whole(hub, save)
        assert hub.request("new") == bytes(50_000)

    # No snapshot is left that could hold an erased transcript, but 0.4.0 does not take the disk for blank.
    raw = Disk(disk)
    assert (snapshots.find(raw), snapshots.is_marked(raw)) == ([], True)
    raw.close()
    assert b'"salt"' not in disk.read_bytes()

    with Hub(disk_after(save, tmp_path), log) as hub, refused("state_rolled_back"):
        hub.saved.save()


def test_a_released_volume_whose_key_was_not_listed_yet_keeps_that_key(tmp_path):
    with Hub(disk_after(0, tmp_path), log_after(0)) as hub:
        hub.saved.save()
        assert str(hub.key.verify_key) == FACTS["key"]


@pytest.mark.parametrize("save", [0, 1])
def test_an_older_released_volume_is_refused(save, tmp_path):
    with Hub(disk_after(save, tmp_path), log_after(2)) as hub, refused("state_rolled_back"):
        hub.saved.save()


def test_a_damaged_released_volume_is_left_as_it_is(tmp_path):
    disk = disk_after(0, tmp_path)
    damaged = bytearray(disk.read_bytes())
    damaged[len(damaged.rstrip(b"\0")) - 1] ^= 1
    disk.write_bytes(damaged)

    with refused("state_damaged"):
        Hub(disk, log_after(0))
    assert disk.read_bytes() == damaged


@pytest.mark.parametrize("save", [1, 2])
@pytest.mark.slow
def test_a_power_cut_during_the_conversion_loses_nothing(save, tmp_path, monkeypatch):
    power = Power(monkeypatch, random.Random(save))
    power.steps_left = 10_000
    Hub(disk_after(save, tmp_path), log_after(save)).close()
    steps = 10_000 - power.steps_left

    for step in [*range(5), steps // 2, *range(steps - 10, steps)]:
        disk = disk_after(save, tmp_path)
        power.steps_left = step
        with refused("power_cut"):
            Hub(disk, log_after(save))
        power.come_back(disk)

        with Hub(disk, log_after(save)) as hub:
            hub.saved.save()
            assert_whole(hub, save)


@pytest.mark.parametrize("save", [1, 2])
@pytest.mark.parametrize("capacity", [10, 30])
def test_a_released_volume_that_is_too_full_to_convert_opens_once_it_is_enlarged(
    save, capacity, tmp_path, monkeypatch
):
    disk = disk_after(save, tmp_path)
    with monkeypatch.context() as nearly_full, refused("disk_full") as caught:
        nearly_full.setattr(Layout, "capacity", lambda *_: capacity)
        Hub(disk, log_after(save))
    assert "Enlarge the volume" in str(caught.value)

    os.truncate(disk, 3 << 20)
    with Hub(disk, log_after(save)) as hub:
        hub.saved.save()
        assert_whole(hub, save)
