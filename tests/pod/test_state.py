"""A pod's state on a disk that its host can read, change, cut and replay, and that can lose power."""

import asyncio
import contextlib
import errno
import json
import os
import random
import signal
import subprocess
import sys
import threading
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.custody.world import World, refused
from tests.pod.volumes import Hub, blank
from tests.waiting import wait_until

from mythos._base.files import write_private
from mythos.custody.pod import blocks, roots
from mythos.custody.pod.blocks import BLOCK, Blocks, Layout
from mythos.custody.pod.disk import Disk
from mythos.errors import MythosError, NetworkError
from mythos.home.hubs import fact
from mythos.hub.policy.people import DECISIONS_LOGGED
from mythos.hub.storage import retention
from mythos.operations.pod import saved_home
from mythos.units import Instant

SECTOR = 512
LARGE = bytes(100_000)


class Power:
    """Cuts the power at a chosen write or sync. Each sector that was not synced is then kept or lost."""

    def __init__(self, monkeypatch, draw):
        self.steps_left = None
        self._draw = draw
        self._unsynced = []
        self._write = Disk.write
        monkeypatch.setattr(Disk, "write", lambda *arguments: self._noted_write(*arguments))
        monkeypatch.setattr(Disk, "sync", lambda disk: self._sync(disk))

    def _noted_write(self, disk, offset, data):
        self._step(disk)
        self._unsynced.append((offset, disk.read(offset, len(data)), bytes(data)))
        self._write(disk, offset, data)

    def _sync(self, disk):
        self._step(disk)
        self._unsynced.clear()

    def _step(self, disk):
        if self.steps_left == 0:
            disk.failure = MythosError("the power is off", code="power_cut")
        if disk.failure:
            raise disk.failure
        if self.steps_left is not None:
            self.steps_left -= 1

    def come_back(self, path):
        share_kept = self._draw.choice([0, 0.5, 0.95, 1])
        with path.open("r+b", buffering=0) as file:
            for offset, before, _ in reversed(self._unsynced):
                os.pwrite(file.fileno(), before, offset)
            for offset, _, after in self._unsynced:
                for start in range(0, len(after), SECTOR):
                    if self._draw.random() < share_kept:
                        os.pwrite(file.fileno(), after[start : start + SECTOR], offset + start)

        self._unsynced.clear()
        self.steps_left = None


@pytest.fixture
def disk(tmp_path):
    return blank(tmp_path / "disk")


@pytest.fixture
def log():
    return World()


def content(hub, names):
    """Everything that the random hubs below change: requests, a row, and a file."""
    note = hub.folder / "note"
    requests = {name: request for name in names if (request := hub.request(name)) is not None}
    return requests, fact(hub.folder, "row"), note.read_bytes() if note.exists() else b""


def work(hub, draw, names):
    """Change a little of everything."""
    name = draw.randbytes(12).hex()
    names.append(name)
    hub.answer({name: draw.randbytes(draw.choice([10, 9_000, 40_000]))})
    hub.store.erase_one(draw.choice(names), Instant.now())
    hub.store.set_fact("row", name.encode())
    if draw.random() < 0.3:
        (hub.folder / "note").unlink(missing_ok=True)
    else:
        write_private(hub.folder / "note", name.encode())


def tampered(draw, images):
    """Return the newest image, after one of the things that a host can do to it."""
    image = bytearray(images[-1])
    older = draw.choice(images)
    written = [at for at in range(0, len(image), BLOCK) if any(image[at : at + 16])]
    changed = [at for at in written if image[at : at + BLOCK] != older[at : at + BLOCK]] or written
    at = draw.choice(changed)

    match draw.choice(["older disk", "older block", "older root", "moved block", "bit", "hole", "cut"]):
        case "older disk":
            return older
        case "older block":
            image[at : at + BLOCK] = older[at : at + BLOCK]
        case "older root":
            image[: blocks.RESERVED] = older[: blocks.RESERVED]
        case "moved block":
            source = draw.choice(written)
            image[at : at + BLOCK] = image[source : source + BLOCK]
        case "bit":
            image[at + draw.randrange(100)] ^= 1
        case "hole":
            image[at : at + BLOCK] = bytes(BLOCK)
        case _:
            del image[max(at, BLOCK) :]
    return bytes(image)


@pytest.mark.parametrize("seed", range(4))
def test_after_a_power_cut_at_any_write_a_pod_has_its_last_save_or_the_one_that_was_cut(
    disk, log, seed, monkeypatch
):
    draw = random.Random(seed)
    power = Power(monkeypatch, draw)
    monkeypatch.setattr(blocks, "_CACHED_NODES", 6)  # so that inner nodes are written between saves too
    names = []
    allowed = [({}, b"", b"")]
    cuts = 0

    for _ in range(15):
        with Hub(disk, log) as hub:
            hub.saved.save()
            allowed = [allowed[allowed.index(content(hub, names))]]

            cut_in_the_save = draw.random() < 0.7
            power.steps_left = None if cut_in_the_save else draw.randrange(40)
            with contextlib.suppress(MythosError):
                work(hub, draw, names)
                allowed.append(content(hub, names))
                power.steps_left = draw.randrange(30)
                hub.saved.save()
                del allowed[0]
            cuts += len(allowed) > 1 or power.steps_left == 0
        power.come_back(disk)

    assert cuts > 5


def test_a_power_cut_at_any_write_of_the_first_start_leaves_a_disk_that_starts(disk, log, monkeypatch):
    power = Power(monkeypatch, random.Random(1))
    power.steps_left = 10_000
    Hub(disk, log).close()
    steps = 10_000 - power.steps_left

    for step in [0, steps // 2, *range(steps - 12, steps)]:
        power.steps_left = step
        with refused("power_cut"):
            Hub(blank(disk), log)
        power.come_back(disk)
        Hub(disk, log).close()


@pytest.mark.parametrize("seed", range(3))
def test_whatever_the_host_does_to_the_disk_a_pod_has_its_last_save_or_stops(tmp_path, log, seed):
    draw = random.Random(seed)
    disk = blank(tmp_path / "disk", 2 << 20)
    names = []
    images = []
    with Hub(disk, log) as hub:
        for _ in range(6):
            work(hub, draw, names)
            images.append(disk.read_bytes())
            hub.saved.save()
            images.append(disk.read_bytes())
        expected = content(hub, names)

    outcomes = set()
    for _ in range(25):
        disk.write_bytes(tampered(draw, images))
        try:
            with Hub(disk, replace(log, held=[*log.held])) as hub:
                hub.saved.save()
                assert content(hub, names) == expected
        except MythosError as error:
            outcomes.add(error.code)
    assert {"state_damaged", "state_rolled_back"} <= outcomes
    assert outcomes <= {"state_damaged", "state_rolled_back", "state_locked"}


@pytest.mark.parametrize("seed", range(3))
def test_with_old_disks_and_a_log_that_is_cut_off_no_pod_goes_on_from_less_than_was_acknowledged(
    disk, log, seed
):
    draw = random.Random(seed)
    append = log.append
    images = []
    acknowledged = 0

    def cut_off(entries):
        if draw.random() < 0.5:
            append(entries)
        raise NetworkError("cut off")

    def start(image):
        disk.write_bytes(image)
        hub = Hub(disk, log)
        try:
            hub.saved.save()
        except MythosError:
            hub.close()
            raise
        assert int(fact(hub.folder, "value") or 0) >= acknowledged
        return hub

    hub = Hub(disk, log)
    for value in range(1, 20):
        images.append(disk.read_bytes())
        if draw.random() < 0.3:
            hub.close()
            try:
                hub = start(draw.choice(images))
            except MythosError:
                hub = start(images[-1])

        hub.store.set_fact("value", b"%d" % value)
        log.append = cut_off if draw.random() < 0.3 else append
        with contextlib.suppress(NetworkError):
            hub.saved.save()
            acknowledged = value
        log.append = append

    hub.close()
    assert acknowledged > 9


def test_an_old_disk_with_the_log_of_its_time_or_with_entries_left_out_is_refused(disk, log):
    with Hub(disk, log) as hub:
        hub.saved.save()
        older = disk.read_bytes()
        size = len(log.held)
        hub.saved.save()

    disk.write_bytes(older)
    with Hub(disk, replace(log, held=[*log.held], witnessed=size)) as hub, refused("timeout"):
        hub.saved.save()

    def without_the_later_head(start, end):
        return [entry for entry in log.entries(start, end) if entry != log.held[size]]

    with Hub(disk, log) as hub:
        hub.state._log = SimpleNamespace(append=log.append, entries=without_the_later_head)
        with pytest.raises(MythosError, match="do not match"):
            hub.saved.save()


def test_a_log_that_drops_the_head_stops_a_pod(disk, log):
    with Hub(disk, log) as hub:
        log.append = lambda _: [SimpleNamespace(index=0)]
        with pytest.raises(MythosError, match="lacks the state's head"):
            hub.saved.save()


def test_of_two_pods_with_one_state_the_second_to_save_stops(disk, log):
    with Hub(disk, log) as first:
        first.saved.save()
        copy = disk.with_name("copy")
        copy.write_bytes(disk.read_bytes())

        with Hub(copy, log) as second:
            second.saved.save()
            for _ in range(2):
                with refused("state_rolled_back"):
                    first.saved.save()
            second.saved.save()


def test_a_disk_that_does_not_open_is_left_as_it_is(disk, log):
    with Hub(disk, log) as hub:
        hub.answer({"r": b"a secret" * 5000}, said=b"a secret")
        hub.saved.save()
    whole = disk.read_bytes()
    assert not any(plain in whole for plain in (b"secret", b"acme", b"SQLite", b"PRIVATE"))

    with refused("state_locked"):
        Hub(disk, log, {"ab": b"1" * 32})
    assert disk.read_bytes() == whole

    without_roots = whole[:BLOCK] + bytes(blocks.RESERVED - BLOCK) + whole[blocks.RESERVED :]
    for damaged in (without_roots, whole[:-BLOCK], whole.replace(b'"number":1', b'"number":7')):
        disk.write_bytes(damaged)
        with refused("state_damaged"):
            Hub(disk, log)
        assert disk.read_bytes() == damaged


def test_a_missing_or_tiny_disk_is_named(disk, log):
    for size in (0, 4096, 600_000):
        with refused("disk_full") as caught:
            Hub(blank(disk, size), log)
        assert "Enlarge the volume" in str(caught.value)

    disk.unlink()
    with pytest.raises(MythosError, match="cannot be written or read"):
        Hub(disk, log)


def test_a_state_with_more_locks_than_a_root_holds_is_refused(disk, log):
    with refused("state_locked"):
        Hub(disk, log, {f"{number:016}": bytes(32) for number in range(2000)})


def test_a_pod_whose_disk_failed_once_stops_and_starts_again_from_its_last_save(disk, log, monkeypatch):
    def fail(_descriptor):
        raise OSError(errno.EIO, "Input/output error")

    signals = []
    monkeypatch.setattr(saved_home, "_SAVE", 0.001)
    monkeypatch.setattr(
        saved_home, "os", SimpleNamespace(getpid=int, kill=lambda _, sent: signals.append(sent))
    )

    with Hub(disk, log) as hub:
        hub.answer({"saved": b"first"})
        hub.saved.save()
        hub.answer({"lost": b"second"})
        with monkeypatch.context() as failing, refused("database_failed"):
            failing.setattr(os, "fdatasync", fail)
            hub.saved.save()

        with refused("database_failed"), hub.saved.saving(lambda _reason: None):
            wait_until(lambda: signals)
        assert signals == [signal.SIGTERM]

    with Hub(disk, log) as hub:
        hub.saved.save()
        assert (hub.request("saved"), hub.request("lost")) == (b"first", None)


def fill_up(hub, prefix, request):
    """Answer until the volume refuses, and return the receipts' ids."""
    names = []
    with refused("disk_full"):
        while True:
            hub.answer({f"{prefix}{len(names)}": request})
            names.append(f"{prefix}{len(names)}")
    return names


@pytest.mark.parametrize("size", [2_000, 12_000, 100_000])
def test_a_full_volume_refuses_answers_but_saves_and_has_room_again_after_the_retention(
    disk, log, size, monkeypatch
):
    monkeypatch.setattr(retention, "_ERASED_AT_ONCE", 7)
    with Hub(disk, log) as hub:
        first = fill_up(hub, "first", bytes(size))
        small = fill_up(hub, "small", b"{}")
        assert asyncio.run(hub.store.is_full())
        hub.store.add_key("acme", "use", Instant.now())
        hub.saved.save()

    with Hub(disk, log) as hub:
        hub.saved.save()
        assert hub.erase_all() == len(first) + len(small)
        hub.saved.save_changes()
        assert not asyncio.run(hub.store.is_full())

        # What stays of a receipt takes less than 1,000 bytes.
        second = fill_up(hub, "second", bytes(size))
        assert (len(first) - len(second) - 1) * size < 1_000 * (len(first) + len(small))
        assert all(hub.store.receipt(name).leaf for name in first)


def test_an_enlarged_volume_has_more_room_at_the_next_start(disk, log):
    with Hub(disk, log) as hub:
        first = fill_up(hub, "first", LARGE)
        hub.saved.save()

    os.truncate(disk, 2 * disk.stat().st_size + SECTOR)
    with Hub(disk, log) as hub:
        second = fill_up(hub, "second", LARGE)
        hub.saved.save()
    assert len(second) >= len(first)
    assert disk.stat().st_size == (8 << 20) + SECTOR

    with Hub(disk, log) as hub:
        assert all(hub.request(name) == LARGE for name in first + second)


def readable_with_the_states_key(path, key):
    """Return every block to which any root on the disk leads."""
    disk = Disk(path)
    plain = bytearray()
    for root in roots.find(disk):
        array = Blocks(disk, Layout(root.header.half), root.decrypt(key), root.header.blocks)
        for number in range(array.count):
            plain += array.read(number)
    disk.close()
    return plain


@pytest.mark.parametrize("by_the_tenant", [True, False])
def test_after_a_save_not_even_the_states_key_finds_an_erased_transcript(disk, log, by_the_tenant):
    requests = {f"r{number}": bytes(size) for number, size in enumerate([10, 2_000, 12_000, 40_000] * 5)}
    with Hub(disk, log) as hub:
        hub.answer(requests)
        hub.saved.save()
        transcripts = [hub.store.receipt(name).transcript for name in requests]
        pieces = [locked[at : at + 16] for locked in transcripts for at in range(0, len(locked) - 16, 400)]
        before = readable_with_the_states_key(disk, hub.state._key)
        assert sum(piece in before for piece in pieces) > 0.9 * len(pieces)

        if by_the_tenant:
            for name in requests:
                hub.store.erase_one(name, Instant.now())
        else:
            hub.erase_all()
        hub.saved.save_changes()

        after = readable_with_the_states_key(disk, hub.state._key)
        assert not any(piece in after for piece in pieces)


def test_a_large_request_whose_journal_line_never_came_is_dropped_later(disk, log, monkeypatch):
    with Hub(disk, log) as hub:
        location = asyncio.run(hub.store.keep("abandoned", LARGE))
        hub.answer({"answered": LARGE})
        hub.saved.save()
        assert hub.store.kept_request("abandoned", location) == LARGE

        later = Instant.now().plus(3600)
        monkeypatch.setattr(Instant, "now", lambda: later)
        hub.saved.save()
        assert hub.store.kept_request("abandoned", location) is None
        assert hub.request("answered") == LARGE


def test_traffic_stays_out_of_memory_and_a_save_writes_only_what_changed(tmp_path, log, monkeypatch):
    disk = blank(tmp_path / "disk", 64 << 20)
    with Hub(disk, log) as hub:
        hub.answer({f"large{number}": LARGE for number in range(50)})
        hub.answer({f"small{number}": bytes(2_000) for number in range(200)})
        decisions = hub.folder / "directives/decisions"
        decisions.mkdir(parents=True)
        for minute in (1, 2):
            (decisions / f"{minute:020}.records").write_bytes(LARGE if minute == 1 else b"open")
        hub.store.set_fact(DECISIONS_LOGGED, b"1")
        hub.saved.save()
        assert sum(path.stat().st_size for path in hub.memory.rglob("*") if path.is_file()) < 1_000

        heads = len(log.held)
        hub.saved.save_changes()
        assert len(log.held) == heads

        offsets = set()
        write = Disk.write
        monkeypatch.setattr(Disk, "write", lambda *all_: (offsets.add(all_[1]), write(*all_)))
        hub.answer({"another": b"{}"})
        hub.saved.save()
        assert len(offsets) < 30

    with Hub(disk, log) as hub:
        assert [path.read_bytes() for path in hub.folder.rglob("*.records")] == [b"open"]
        assert hub.store._db.execute("SELECT content FROM pod_archive").fetchall() == [(LARGE,)]


def test_a_save_never_falls_into_another_threads_transaction(disk, log):
    stop = threading.Event()
    with Hub(disk, log) as hub:

        def write():
            while not stop.is_set():
                value = os.urandom(20_000)
                hub.store.post([], {"first": value, "second": value})

        writer = threading.Thread(target=write)
        writer.start()
        try:
            for _ in range(10):
                assert hub.store.caller("mk-no-key") is None
                hub.saved.save()
        finally:
            stop.set()
            writer.join()

    with Hub(disk, log) as hub:
        assert fact(hub.folder, "first") == fact(hub.folder, "second") != b""
        assert hub.store._db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]


@pytest.mark.slow
def test_the_benchmark_of_a_save_runs_at_its_smallest_size(tmp_path):
    program = Path(__file__).parents[2] / "bench" / "pod_state.py"
    arguments = ["--transcripts", "2", "--saves", "1", "--folder", tmp_path, "--json"]
    done = subprocess.run([sys.executable, program, *arguments], capture_output=True, text=True)

    assert not done.stderr
    assert all(result["ratio"]["memory_mb"] < 1.5 for result in json.loads(done.stdout).values())
