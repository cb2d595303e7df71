"""Sealing appears whole or not at all; opening hands out what was sealed or nothing."""

import errno
import fcntl
import mmap
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.waiting import killed_at
from tests.weights.made import gguf, safetensors

from mythos._base.linux import memory_file
from mythos.custody import owner
from mythos.custody.integrity import check
from mythos.custody.memory import wipe
from mythos.custody.reader import PlainStream, decrypt_files, open_into, open_into_memfd, readers_of
from mythos.custody.seal import Sealed, finished, seal
from mythos.custody.sealed import SealedFile, read_manifest
from mythos.errors import InputError, MachineError, SealError, WeightsError
from mythos.units import Digest, Instant
from mythos.weights import identify

from .world import refused

NOW = Instant.parse("2026-06-12T12:00:00Z")
SMALL = 1024
CANARY = b"CANARY-e3b0c442-WEIGHTS"


def model(tmp_path: Path, **files: bytes) -> Path:
    folder = tmp_path / "model"
    folder.mkdir()
    for name, data in (files or {"weights": os.urandom(5000), "config": b"{}", "empty": b""}).items():
        (folder / name).write_bytes(data)
    return folder


def sealed(source: Path, out: Path, *, segment: int = SMALL, hub: str = "*", release: int = 1) -> Sealed:
    identity = identify(source)
    return seal(
        source,
        out,
        identity=identity,
        release=release,
        hub=hub,
        keep=lambda _: None,
        now=NOW,
        segment=segment,
    )


def opened(folder: Path, file: SealedFile, dek: bytes | bytearray) -> bytes:
    buffer = memoryview(bytearray(file.plaintext_bytes))
    open_into(file.within(folder), file, dek, buffer)
    descriptor = open_into_memfd(file.within(folder), file, dek)
    try:
        found = os.pread(descriptor, file.plaintext_bytes + 1, 0)
    finally:
        os.close(descriptor)
    assert found == bytes(buffer)
    return found


def test_every_file_comes_back(tmp_path: Path) -> None:
    source = model(tmp_path)
    seen: list[tuple[int, int]] = []
    result = seal(
        source, tmp_path / "out", identity=identify(source), release=1, keep=lambda _: None, now=NOW,
        segment=SMALL, progress=lambda a, b: seen.append((a, b)),
    )  # fmt: skip
    manifest, problems = check(tmp_path / "out")
    assert problems == ()
    assert manifest == result.manifest
    assert seen[-1] == (5002, 5002)
    for file in manifest.files:
        assert opened(tmp_path / "out", file, result.deks[file.dek_id]) == (source / file.path).read_bytes()
    assert len({bytes(dek) for dek in result.deks.values()}) == 3


def test_a_single_file_seals_like_a_folder(tmp_path: Path) -> None:
    source = model(tmp_path, one=os.urandom(3000)) / "one"
    result = sealed(source, tmp_path / "out")
    assert [f.path for f in result.manifest.files] == ["one"]
    assert opened(tmp_path / "out", result.manifest.files[0], result.deks["1.0"]) == source.read_bytes()


def test_the_memfd_can_never_change(tmp_path: Path) -> None:
    result = sealed(model(tmp_path, w=b"x" * 3000), tmp_path / "out")
    file = result.manifest.files[0]
    descriptor = open_into_memfd(file.within(tmp_path / "out"), file, result.deks["1.0"])
    try:
        assert fcntl.fcntl(descriptor, 1034) & 0xF == 0xF  # F_GET_SEALS: write, grow, shrink and seal
        assert fcntl.fcntl(descriptor, fcntl.F_GETFD) & fcntl.FD_CLOEXEC
        for attempt in (
            lambda: os.write(descriptor, b"y"),
            lambda: os.ftruncate(descriptor, 1),
            lambda: os.ftruncate(descriptor, 1 << 20),
            lambda: mmap.mmap(descriptor, 3000, mmap.MAP_SHARED, mmap.PROT_WRITE),
        ):
            with pytest.raises(OSError):
                attempt()
        assert Path(f"/proc/self/fd/{descriptor}").read_bytes() == b"x" * 3000
    finally:
        os.close(descriptor)


Parts = list[bytes]


def flipped(data: bytes, at: int) -> bytes:
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]


def attack(who: str, what: str, code: str, change: Callable[[Parts, Parts], Parts]) -> Any:
    return pytest.param(change, code, id=what, marks=pytest.mark.attack(who, what, code))


@pytest.mark.parametrize("form", ["gguf", "safetensors"])
@pytest.mark.parametrize(
    ("change", "code"),
    [
        attack(
            "carrier", "changes the header of a file", "seal_header", lambda a, _: [b"\0" + a[0][1:], *a[1:]]
        ),
        attack("carrier", "flips a bit of its salt", "seal_key", lambda a, _: [flipped(a[0], 9), *a[1:]]),
        attack(
            "carrier",
            "flips a bit of the weights",
            "seal_segment",
            lambda a, _: [*a[:2], flipped(a[2], 0), *a[3:]],
        ),
        attack("carrier", "cuts the last segment off", "seal_size", lambda a, _: a[:-1]),
        attack("carrier", "appends a segment", "seal_size", lambda a, _: [*a, a[-1]]),
        attack("carrier", "empties a file", "seal_size", lambda *_: []),
        attack(
            "carrier",
            "exchanges two tensors of one shape",
            "seal_segment",
            lambda a, _: [a[0], a[2], a[1], *a[3:]],
        ),
        attack(
            "carrier",
            "repeats a segment in another's place",
            "seal_segment",
            lambda a, _: [*a[:2], a[1], *a[3:]],
        ),
        attack(
            "carrier",
            "takes a segment from another shard",
            "seal_segment",
            lambda a, b: [*a[:2], b[2], *a[3:]],
        ),
        attack("carrier", "exchanges two shards of one size", "seal_key", lambda _, b: b),
    ],
)
def test_each_kind_of_tampering_with_a_sealed_file_is_refused_with_its_error_code(
    tmp_path: Path, form: str, change: Callable[[Parts, Parts], Parts], code: str
) -> None:
    tensor = {"w": {"dtype": "U8", "shape": [4096], "data_offsets": [0, 4096]}}
    header = gguf([("w", (1024,), 0, 0)], data=0) if form == "gguf" else safetensors(tensor, 0)
    source = model(tmp_path, **{f"{name}.{form}": header + os.urandom(4096) for name in "ab"})
    result, out = sealed(source, tmp_path / "out"), tmp_path / "out"
    raws = [file.within(out).read_bytes() for file in result.manifest.files]
    parts = [[raw[at : at + SMALL] for at in range(0, len(raw), SMALL)] for raw in raws]
    file = result.manifest.files[0]
    file.within(out).write_bytes(b"".join(change(*parts)))
    with refused(code):
        opened(out, file, result.deks[file.dek_id])
    assert file.path in {problem.where for problem in check(out)[1]}


@given(st.data())
def test_any_flip_wipes_everything(tmp_path: Path, data: st.DataObject) -> None:
    out = tmp_path / "out"
    if not out.exists():
        test_any_flip_wipes_everything.result = sealed(model(tmp_path, w=CANARY * 200), out)  # type: ignore[attr-defined]
    result: Sealed = test_any_flip_wipes_everything.result  # type: ignore[attr-defined]
    file, dek = result.manifest.files[0], result.deks["1.0"]
    raw = bytearray(file.within(out).read_bytes())
    bit = data.draw(st.integers(0, len(raw) * 8 - 1))
    raw[bit // 8] ^= 1 << bit % 8
    bad = tmp_path / "bad"
    bad.write_bytes(raw)
    before = len(list(Path("/proc/self/fd").iterdir()))
    buffer = memoryview(bytearray(b"\xaa" * file.plaintext_bytes))
    with pytest.raises(SealError, match="w: "):
        open_into(bad, file, dek, buffer)
    assert bytes(buffer) == bytes(len(buffer))
    with pytest.raises(SealError, match="w: "):
        open_into_memfd(bad, file, dek)
    assert len(list(Path("/proc/self/fd").iterdir())) == before


@pytest.mark.parametrize("change", [-1, +1, -SMALL, +SMALL, None])
def test_any_other_length_is_refused(tmp_path: Path, change: int | None) -> None:
    result = sealed(model(tmp_path, w=os.urandom(5000)), tmp_path / "out")
    file = result.manifest.files[0]
    path = file.within(tmp_path / "out")
    raw = path.read_bytes()
    path.write_bytes(b"" if change is None else raw[:change] if change < 0 else raw + raw[-change:])
    with pytest.raises(SealError, match=r"w: the sealed file was truncated or extended"):
        open_into_memfd(path, file, result.deks["1.0"])


def test_the_error_names_file_and_segment(tmp_path: Path) -> None:
    result = sealed(model(tmp_path, w=os.urandom(5000)), tmp_path / "out")
    file = result.manifest.files[0]
    path = file.within(tmp_path / "out")
    raw = bytearray(path.read_bytes())
    raw[3 * SMALL + 5] ^= 1
    path.write_bytes(raw)
    with pytest.raises(SealError, match=r"w: segment 3 of 5 cannot be decrypted"):
        open_into_memfd(path, file, result.deks["1.0"])
    _, [problem] = check(tmp_path / "out")
    assert (problem.code, problem.where) == ("ciphertext", "w")


@pytest.mark.attack("carrier", "passes off the file of another model, release or hub", "seal_key")
def test_a_file_sealed_for_another_path_model_release_or_hub_does_not_decrypt(tmp_path: Path) -> None:
    """Rename, splice, other model, other release, other hub: the key commits to all of it."""
    source = model(tmp_path, a=os.urandom(3000), b=os.urandom(3000))
    base = sealed(source, tmp_path / "base")
    a, b = base.manifest.files
    with refused("seal_key"):
        opened(tmp_path / "base", a, base.deks[b.dek_id])
    shutil.copy(b.within(tmp_path / "base"), a.within(tmp_path / "base"))
    with refused("seal_key"):
        opened(tmp_path / "base", a, base.deks[a.dek_id])
    for other in (
        sealed(source, tmp_path / "again"),
        sealed(source, tmp_path / "next", release=2),
        sealed(source, tmp_path / "hub", hub="elsewhere"),
    ):
        theirs = other.manifest.files[0]
        with refused("seal_key"):
            open_into_memfd(a.within(tmp_path / "base"), theirs, other.deks[theirs.dek_id])


@pytest.mark.parametrize("field", ["path", "format", "dek_id", "hub", "release", "plaintext", "weights"])
@pytest.mark.attack("carrier", "lies about a file's name, format, length, release or hub", "seal_key")
def test_a_sealed_file_does_not_decrypt_if_any_field_of_its_associated_data_is_changed(
    tmp_path: Path, field: str
) -> None:
    from dataclasses import replace

    from mythos.custody.sealed import binding

    result = sealed(model(tmp_path, w=os.urandom(2000)), tmp_path / "out")
    file, manifest = result.manifest.files[0], result.manifest
    bound = {
        "weights": manifest.weights.root, "release": 1, "hub": "*", "path": "w", "form": file.format,
        "plaintext": 2000, "segment": SMALL, "dek_id": file.dek_id,
    }  # fmt: skip
    assert binding(**bound) == file.associated_data  # type: ignore[arg-type]
    name = "form" if field == "format" else field
    other = {"release": 2, "plaintext": 1999, "weights": Digest(bytes(32))}.get(name, "elsewhere")
    wrong = replace(file, associated_data=binding(**{**bound, name: other}))  # type: ignore[arg-type]
    with refused("seal_key"):
        opened(tmp_path / "out", wrong, result.deks[file.dek_id])


@pytest.mark.attack("owner", "seals bytes that two keys open, each to another model", "seal_key")
def test_a_data_key_that_does_not_match_the_key_commitment_is_refused(tmp_path: Path) -> None:
    from dataclasses import replace

    result = sealed(model(tmp_path, w=os.urandom(2000)), tmp_path / "out")
    file = replace(result.manifest.files[0], key_commitment=Digest(bytes(32)))
    with refused("seal_key"):
        open_into_memfd(file.within(tmp_path / "out"), file, result.deks[file.dek_id])


def test_refuses_what_is_not_the_identified_model(tmp_path: Path) -> None:
    source = model(tmp_path, a=b"1" * 100, b=b"2" * 100)
    identity = identify(source)
    (source / "b").write_bytes(b"3" * 100)
    with pytest.raises(WeightsError, match="b is not the file"):
        seal(source, tmp_path / "out", identity=identity, release=1, keep=lambda _: None, now=NOW)
    assert sorted(p.name for p in tmp_path.iterdir()) == ["model"]
    (source / "b").unlink()
    with pytest.raises(WeightsError, match="missing"):
        seal(source, tmp_path / "out", identity=identity, release=1, keep=lambda _: None, now=NOW)
    (source / "b").symlink_to(source / "a")
    with pytest.raises(WeightsError, match="plain file"):
        seal(source, tmp_path / "out", identity=identity, release=1, keep=lambda _: None, now=NOW)


def test_refuses_a_folder_that_holds_something(tmp_path: Path) -> None:
    source = model(tmp_path, a=b"1")
    (tmp_path / "out").mkdir()
    (tmp_path / "out" / "thesis.txt").write_text("mine")
    with pytest.raises(InputError, match="not empty"):
        sealed(source, tmp_path / "out")
    assert (tmp_path / "out" / "thesis.txt").read_text() == "mine"
    (tmp_path / "free").mkdir()
    sealed(source, tmp_path / "free")


def test_nothing_appears_when_the_keys_cannot_be_kept(tmp_path: Path) -> None:
    source = model(tmp_path, a=b"1" * 3000)

    def keep(result: Sealed) -> None:
        assert not (tmp_path / "out").exists()
        raise PermissionError(errno.EACCES, "no")

    with pytest.raises(PermissionError):
        seal(source, tmp_path / "out", identity=identify(source), release=1, keep=keep, now=NOW)
    assert sorted(p.name for p in tmp_path.iterdir()) == ["model"]


@pytest.mark.parametrize("when", ["before", "during"])
def test_a_full_disk_leaves_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, when: str) -> None:
    source = model(tmp_path, a=os.urandom(9000))
    written = 0
    real = os.write

    def write(descriptor: int, data: memoryview) -> int:
        nonlocal written
        written += len(data)
        if written > 4000:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return real(descriptor, data)

    if when == "during":
        monkeypatch.setattr(os, "write", write)
    else:
        usage = shutil.disk_usage(tmp_path)._replace(free=100)
        monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    with pytest.raises(MachineError, match=r"is full.*Nothing was kept|too little room"):
        sealed(source, tmp_path / "out")
    monkeypatch.undo()
    assert sorted(p.name for p in tmp_path.iterdir()) == ["model"]
    sealed(source, tmp_path / "out")


@pytest.mark.slow
def test_a_killed_seal_leaves_nothing_that_looks_finished(tmp_path: Path) -> None:
    source = model(tmp_path, a=os.urandom(64 << 20))
    script = """
import signal, sys
from pathlib import Path
from mythos.custody import owner
from mythos.custody.seal import seal
from mythos.units import Instant
from mythos.weights import identify
source, out, home = map(Path, sys.argv[1:])
signal.signal(signal.SIGXFSZ, signal.SIG_DFL)
seal(source, out, identity=identify(source), release=1, now=Instant.now(), segment=65536,
     keep=lambda sealed: owner.keep(home, sealed))
"""
    out, home = tmp_path / "out", tmp_path / "home"
    home.mkdir(mode=0o700)
    for size in (1000, 30 << 20, 64 << 20):
        argv = [sys.executable, "-c", script, str(source), str(out), str(home)]
        assert subprocess.run(argv, preexec_fn=killed_at(size)).returncode == -signal.SIGXFSZ
        assert finished(out, identify(source).root, 1) is None
    seal(
        source, out, identity=identify(source), release=1, now=NOW,
        keep=lambda result: owner.store_seal_keys(home, result),
    )  # fmt: skip
    manifest = finished(out, identify(source).root, 1)
    assert manifest is not None
    assert owner.has_keys(home, manifest.digest)
    assert check(out)[1] == ()
    assert sorted(p.name for p in tmp_path.iterdir()) == ["home", "model", "out"]


def test_finished_knows_its_own_seal(tmp_path: Path) -> None:
    source = model(tmp_path, a=b"1")
    sealed(source, tmp_path / "out")
    root = identify(source).root
    assert finished(tmp_path / "nothing", root, 1) is None
    assert finished(tmp_path / "out", root, 1) == read_manifest(tmp_path / "out")
    with pytest.raises(InputError, match="another seal"):
        finished(tmp_path / "out", root, 2)
    with pytest.raises(InputError, match="another seal"):
        finished(tmp_path / "out", Digest(bytes(32)), 1)


@pytest.mark.attack("thief", "searches the sealed folder for weights and keys", "nothing found")
def test_no_plain_byte_reaches_the_sealed_folder(tmp_path: Path) -> None:
    source = model(tmp_path, w=CANARY * 1000, config=CANARY)
    result = sealed(source, tmp_path / "out")
    secrets = [CANARY, *(bytes(dek) for dek in result.deks.values())]
    for path in (tmp_path / "out").rglob("*"):
        if path.is_file():
            data = path.read_bytes()
            assert not any(secret in data for secret in secrets), path
    assert "bytearray" not in repr(result)


def test_wrong_calls_are_refused(tmp_path: Path) -> None:
    result = sealed(model(tmp_path, w=b"x" * 100), tmp_path / "out")
    file = result.manifest.files[0]
    path = file.within(tmp_path / "out")
    for buffer in (memoryview(bytearray(99)), memoryview(bytes(100))):
        with pytest.raises(InputError, match="buffer"):
            open_into(path, file, result.deks["1.0"], buffer)
    with pytest.raises(SealError, match="no sealed file"):
        open_into_memfd(tmp_path / "nothing", file, result.deks["1.0"])
    (tmp_path / "link").symlink_to(path)
    with pytest.raises(SealError, match="no sealed file"):
        open_into_memfd(tmp_path / "link", file, result.deks["1.0"])


def test_wipe_leaves_zeroes() -> None:
    memory = bytearray(b"secret" * 500_000)
    wipe(memory)
    assert memory == bytes(len(memory))


def test_files_are_decrypted_side_by_side_and_a_bad_segment_stops_all(tmp_path):
    sizes = {"a.bin": 0, "b.bin": 1000, "sub/c.bin": 77_777}
    for name, size in sizes.items():
        (tmp_path / "m" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "m" / name).write_bytes(os.urandom(size))
    out = tmp_path / "sealed"
    made = seal(
        tmp_path / "m", out, identity=identify(tmp_path / "m"), release=1, keep=lambda _: None,
        now=Instant.now(), segment=256,
    )  # fmt: skip
    readers, told = readers_of(out, made.manifest, made.deks), []
    targets = {reader: memory_file("plain") for reader in readers.values()}
    decrypt_files(targets, lambda *counts: told.append(counts))
    for name, reader in readers.items():
        assert os.pread(targets[reader], 1 << 20, 0) == (tmp_path / "m" / name).read_bytes()
        assert PlainStream(reader).readall() == (tmp_path / "m" / name).read_bytes()
    assert max(told) == (78_777, 78_777)
    with (out / "sub/c.bin.sealed").open("r+b") as file:
        os.pwrite(file.fileno(), bytes(16), 5000)
    with pytest.raises(SealError, match="segment 19 of"):
        decrypt_files(targets)
    for descriptor in targets.values():
        os.close(descriptor)
