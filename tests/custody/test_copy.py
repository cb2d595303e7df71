"""A sealed folder is copied once, however often the copy is stopped, and nothing wrong is ever kept."""

import random
import shutil
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from mythos.custody import sources
from mythos.custody.copy import copy
from mythos.custody.integrity import check
from mythos.custody.seal import seal
from mythos.custody.sealed import MANIFEST, SEGMENTS
from mythos.custody.sources import FolderSource, open_source
from mythos.errors import InputError, MachineError, NetworkError, SealError
from mythos.units import Digest
from mythos.weights import identify

from .file_server import serving
from .world import NOW, refused

SEGMENT = 1024


@dataclass
class Counted:
    """A source that counts what is read of it, and can break off or change what it sends."""

    folder: FolderSource
    most: int = 1 << 40
    change: Callable[[str, int, bytes], bytes] = lambda _, __, data: data
    read_bytes: int = 0
    lacks: frozenset[str] = field(default_factory=frozenset)

    def read(self, name: str, start: int, length: int) -> bytes | None:
        data = None if name in self.lacks else self.folder.read(name, start, length)
        if name.endswith(".sealed") and data is not None:
            if self.read_bytes + len(data) > self.most:
                raise KeyboardInterrupt
            self.read_bytes += len(data)
            return self.change(name, start, data)
        return data


def sealed(tmp_path: Path, name: str = "sealed", release: int = 1) -> Path:
    model = tmp_path / "model"
    if not model.exists():
        model.mkdir()
        for part, size in (("a.bin", 300_000), ("b.bin", 200_000), ("empty", 0)):
            (model / part).write_bytes(random.Random(part).randbytes(size))
    seal(
        model, tmp_path / name, identity=identify(model), release=release, now=NOW, segment=SEGMENT,
        keep=lambda _: None,
    )  # fmt: skip
    return tmp_path / name


def same(one: Path, other: Path) -> bool:
    files = [
        {p.relative_to(top): p.read_bytes() for p in top.rglob("*") if p.is_file()} for top in (one, other)
    ]
    return files[0] == files[1]


def test_only_what_is_missing_is_read_again(tmp_path: Path) -> None:
    """Stopped in the middle, and once more: together not a segment more than the folder holds."""
    there, here = sealed(tmp_path), tmp_path / "copy"
    size = sum(path.stat().st_size for path in there.rglob("*.sealed"))
    sources = [
        Counted(FolderSource(there), most=size // 3),
        Counted(FolderSource(there), most=size // 3),
        Counted(FolderSource(there)),
    ]
    for source in sources[:2]:
        with pytest.raises(KeyboardInterrupt):
            copy(source, here, jobs=1)
        assert not (here / MANIFEST).exists(), "half a copy is no sealed folder"
    done = copy(sources[2], here)
    assert same(there, here)
    assert sum(source.read_bytes for source in sources) == size
    assert (done.read, done.kept) == (sources[2].read_bytes, size - sources[2].read_bytes)


def test_a_damaged_segment_is_named_and_alone_replaced(tmp_path: Path) -> None:
    there, here = sealed(tmp_path), tmp_path / "copy"
    copy(FolderSource(there), here)
    damaged = bytearray((here / "a.bin.sealed").read_bytes())
    damaged[7 * SEGMENT + 5] ^= 1
    (here / "a.bin.sealed").write_bytes(damaged)
    (here / "b.bin.sealed").write_bytes((there / "b.bin.sealed").read_bytes()[: 3 * SEGMENT + 9])
    _, problems = check(here)
    assert [p.code for p in problems] == ["ciphertext", "size"]
    assert "segment 7 of" in problems[0].message
    source = Counted(FolderSource(there))
    copy(source, here)
    assert same(there, here)
    rest = (there / "b.bin.sealed").stat().st_size - 3 * SEGMENT
    assert source.read_bytes == SEGMENT + rest


@pytest.mark.attack(
    "carrier", "sends another segment than was sealed to a copy that goes on", "segment_differs"
)
def test_copying_a_sealed_folder_refuses_an_altered_segment_and_can_be_resumed(tmp_path: Path) -> None:
    """A flipped byte, a segment of an older release, an empty answer: each is refused, the rest is kept."""
    there, older, here = sealed(tmp_path), sealed(tmp_path, "older", 2), tmp_path / "copy"
    lies: list[Callable[[str, int, bytes], bytes]] = [
        lambda _, start, data: data if start != 5 * SEGMENT else bytes([data[0] ^ 1]) + data[1:],
        lambda name, start, data: data if start != 5 * SEGMENT else FolderSource(older).read(name, start, len(data)) or b"",
        lambda _, start, data: data if start != 5 * SEGMENT else b"",
    ]  # fmt: skip
    for change in lies:
        with refused("segment_differs"):
            copy(Counted(FolderSource(there), change=change), here)
        assert not (here / MANIFEST).exists()
    copy(FolderSource(there), here)
    assert same(there, here)


def test_what_an_older_release_left_is_replaced_and_a_whole_one_is_not(tmp_path: Path) -> None:
    there, older, here = sealed(tmp_path), sealed(tmp_path, "older", 2), tmp_path / "copy"
    with pytest.raises(KeyboardInterrupt):
        copy(Counted(FolderSource(older), most=100_000), here, jobs=1)
    copy(FolderSource(there), here)
    assert same(there, here)
    with pytest.raises(InputError, match="another seal"):
        copy(FolderSource(older), here)
    with refused("other_seal"):
        copy(FolderSource(older), tmp_path / "new", manifest=check(there)[0].digest)
    with pytest.raises(SealError):
        copy(FolderSource(tmp_path / "model"), tmp_path / "new")


@pytest.mark.parametrize("digests", ["missing", "wrong"])
def test_without_digests_whole_files_are_compared(tmp_path: Path, digests: str) -> None:
    """A seal of an older release has none; a mirror that changes them only slows the copy."""
    there, here = sealed(tmp_path), tmp_path / "copy"
    whole = (there / SEGMENTS).read_bytes()
    if digests == "wrong":
        (there / SEGMENTS).write_bytes(whole[:-40])
    source = Counted(FolderSource(there), lacks=frozenset({SEGMENTS} if digests == "missing" else ()))
    copy(source, here)
    assert (here / SEGMENTS).read_bytes() == whole
    assert check(here)[1] == ()
    again = Counted(FolderSource(there), lacks=source.lacks)
    copy(again, here)
    assert again.read_bytes == 0
    with refused("segment_differs"):
        copy(
            Counted(FolderSource(there), lacks=source.lacks, change=lambda *a: bytes(len(a[2]))),
            tmp_path / "other",
        )


def test_any_address_that_fsspec_reads(tmp_path: Path) -> None:
    import fsspec

    there = sealed(tmp_path)
    store = fsspec.filesystem("memory")
    store.put(str(there), "/bucket/my-model", recursive=True)
    done = copy(open_source("memory://bucket/my-model"), tmp_path / "copy")
    assert same(there, tmp_path / "copy")
    assert done.manifest.digest == Digest.of((there / MANIFEST).read_bytes())
    with refused("seal_missing"):
        copy(open_source("memory://bucket/other"), tmp_path / "new")
    for address in (str(tmp_path / "none"), "nothing://known"):
        with pytest.raises(InputError):
            open_source(address)


def test_half_a_manifest_is_completed(tmp_path: Path) -> None:
    there, here = sealed(tmp_path), tmp_path / "copy"
    copy(FolderSource(there), here)
    (here / MANIFEST).write_bytes((there / MANIFEST).read_bytes()[:100])
    assert copy(FolderSource(there), here).read == 0
    assert same(there, here)


@pytest.fixture(params=["the pod's", "the command's"])
def web_source(request, monkeypatch):
    """Opens an address in one of the two ways, with short pauses between attempts."""
    monkeypatch.setattr(sources, "_FIRST_PAUSE", 0.001)
    if request.param == "the command's":
        pytest.importorskip("aiohttp")
        return lambda address: nullcontext(open_source(address))
    return sources.HttpSource


@pytest.mark.slow
def test_a_copy_completes_when_one_request_in_ten_fails(tmp_path, web_source):
    there = sealed(tmp_path)
    failures = ["cut", 503, "hang up", 429, 500, 408]
    with serving(there, failures) as server, web_source(server.address) as source:
        copy(source, tmp_path / "copy")
    assert same(there, tmp_path / "copy")


@pytest.mark.slow
def test_a_segment_that_arrives_damaged_is_read_again(tmp_path, web_source):
    there = sealed(tmp_path)
    with serving(there, ["damage"], every=100) as server, web_source(server.address) as source:
        copy(source, tmp_path / "copy")
    assert same(there, tmp_path / "copy")


@pytest.mark.slow
def test_connections_are_used_again(tmp_path, web_source):
    with serving(sealed(tmp_path)) as server, web_source(server.address) as source:
        copy(source, tmp_path / "copy", jobs=4)
    assert next(server.requests) > 400
    assert len(server.connections) <= 4


@pytest.mark.slow
@pytest.mark.parametrize(("failure", "message"), [(403, "refuses to send"), ("no ranges", "range requests")])
def test_a_lasting_refusal_ends_the_copy_at_once(tmp_path, web_source, failure, message):
    with (
        serving(sealed(tmp_path), [failure], every=1) as server,
        web_source(server.address) as source,
        pytest.raises(NetworkError, match=message),
    ):
        copy(source, tmp_path / "copy")


@pytest.mark.slow
def test_a_source_that_makes_no_progress_is_given_up_and_the_copy_resumes(tmp_path, web_source, monkeypatch):
    monkeypatch.setattr(sources, "PATIENCE", 0.02)
    there = sealed(tmp_path)
    with (
        serving(there, [None] * 100 + [503] * 100_000, every=1) as server,
        web_source(server.address) as source,
        pytest.raises(NetworkError, match=r"a\.bin\.sealed could not be read.*503"),
    ):
        copy(source, tmp_path / "copy")
    assert copy(FolderSource(there), tmp_path / "copy").kept >= 90 * SEGMENT


def test_too_little_disk_is_refused_before_any_segment_is_read(tmp_path, monkeypatch):
    there = sealed(tmp_path)
    usage = shutil.disk_usage(tmp_path)._replace(free=300_000)
    source = Counted(FolderSource(there))
    with monkeypatch.context() as patch:
        patch.setattr(shutil, "disk_usage", lambda _: usage)
        with pytest.raises(MachineError, match="too little room"):
            copy(source, tmp_path / "copy")
    assert source.read_bytes == 0

    with pytest.raises(KeyboardInterrupt):
        copy(Counted(FolderSource(there), most=300_000), tmp_path / "copy", jobs=1)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    copy(source, tmp_path / "copy")
    assert same(there, tmp_path / "copy")


def test_large_lists_are_read_in_pieces(tmp_path, monkeypatch):
    monkeypatch.setattr("mythos.custody.copy.SEGMENT", 500)
    there = sealed(tmp_path)
    copy(FolderSource(there), tmp_path / "copy")
    (tmp_path / "copy/a.bin.sealed").write_bytes((there / "a.bin.sealed").read_bytes()[:-1])
    assert copy(FolderSource(there), tmp_path / "copy").read <= SEGMENT


def test_a_copy_takes_only_the_expected_seal_undamaged_and_overwrites_no_other(tmp_path: Path) -> None:
    (tmp_path / "model").mkdir()
    (tmp_path / "model" / "a.bin").write_bytes(b"weights")
    source = FolderSource(sealed(tmp_path))

    with refused("other_seal"):
        copy(source, tmp_path / "copy", manifest=Digest.of(b"another seal"))
    with pytest.raises(InputError, match="holds another seal"):
        copy(source, sealed(tmp_path, "second", release=2))

    for lacks in (frozenset(), frozenset({SEGMENTS})):
        with pytest.raises(SealError):
            copy(Counted(source, change=lambda _, __, data: data[::-1], lacks=lacks), tmp_path / "copy")
        assert not (tmp_path / "copy" / MANIFEST).exists()
