import os
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mythos._base import files, linux
from mythos.errors import FormatError, HomeError
from mythos.home.layout import Home


def test_a_write_that_fails_leaves_the_old_file_and_nothing_else(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "head"
    files.write_atomic(path, b"old")

    def full(_descriptor: int) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(OSError, match="No space"):
        files.write_atomic(path, b"new")
    assert path.read_bytes() == b"old"
    assert [entry.name for entry in tmp_path.iterdir()] == ["head"]


def test_two_threads_that_replace_one_file_at_once_do_not_mix_their_bytes(tmp_path, monkeypatch):
    path = tmp_path / "head"
    contents = [b"long" * 100, b"short"]
    both_have_written = threading.Barrier(2, timeout=10)
    monkeypatch.setattr(os, "fsync", lambda _descriptor: both_have_written.wait())
    monkeypatch.setattr(files, "sync_folder", lambda _folder: None)

    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda data: files.write_atomic(path, data), contents))

    assert path.read_bytes() in contents


def test_a_key_that_others_may_read_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "owner.key"
    files.write_private(path, b"secret")
    assert files.read_private(path) == b"secret"
    path.chmod(0o640)
    with pytest.raises(HomeError, match="other users can read") as caught:
        files.read_private(path)
    assert "chmod 600" in str(caught.value)
    assert "secret" not in str(caught.value)


def test_a_key_has_a_bounded_size(tmp_path: Path) -> None:
    path = tmp_path / "owner.key"
    files.write_private(path, b"x" * 11)
    with pytest.raises(FormatError, match="too large"):
        files.read_private(path, limit=10)


def test_a_missing_key_is_a_home_error(tmp_path: Path) -> None:
    with pytest.raises(HomeError, match="cannot read"):
        files.read_private(tmp_path / "none")


def test_a_folder_open_to_others_is_refused(tmp_path: Path) -> None:
    folder = files.private_folder(tmp_path / "a" / "b")
    assert folder.stat().st_mode & 0o777 == 0o700
    folder.chmod(0o755)
    with pytest.raises(HomeError, match="other users can access"):
        files.private_folder(folder)


def test_a_file_in_the_way_of_a_folder_is_said(tmp_path: Path) -> None:
    (tmp_path / "a").write_text("")
    with pytest.raises(HomeError, match="cannot make"):
        files.private_folder(tmp_path / "a" / "b")


@pytest.mark.parametrize(
    ("refused", "error"),
    [(lambda flags: not flags & 8, 13), (lambda flags: flags & 8, 22), (lambda _: False, 0)],
)
def test_memory_is_had_on_hardened_hosts_and_on_old_kernels(monkeypatch, refused, error):
    """With vm.memfd_noexec=2 a memfd must say that it is never executed; before Linux 6.3 it cannot."""
    made = linux.call

    def create(call: str, name: bytes, flags: int) -> int:
        if refused(flags):
            raise OSError(error, os.strerror(error))
        return made(call, name, flags & ~8)

    monkeypatch.setattr(linux, "call", create)
    descriptor = linux.memory_file("weights")
    os.write(descriptor, b"x")
    linux.freeze(descriptor)
    with pytest.raises(PermissionError):
        os.write(descriptor, b"y")
    assert not os.get_inheritable(descriptor)
    os.close(descriptor)


def test_a_refused_memory_file_says_why(monkeypatch):
    def create(*_) -> int:
        raise OSError(24, "Too many open files")

    monkeypatch.setattr(linux, "call", create)
    with pytest.raises(OSError, match="Too many open files"):
        linux.memory_file("weights")


def _full_after(monkeypatch, room: int) -> None:
    """A disk that takes so many bytes more, as the system does it: part of a write, then an error."""
    write, left = os.write, [room]

    def partly(descriptor: int, data: memoryview) -> int:
        if not left[0]:
            raise OSError(28, "No space left on device")
        written = write(descriptor, data[: left[0]])
        left[0] -= written
        return written

    monkeypatch.setattr(os, "write", partly)


@pytest.mark.parametrize("room", [0, 1, 5, 11])
def test_lines_are_added_all_or_none(tmp_path, monkeypatch, room):
    path = tmp_path / "lines"
    files.append_line(path, b"first")
    _full_after(monkeypatch, room)
    with pytest.raises(OSError, match="No space"):
        files.append_line(path, b"second", b"third")
    assert path.read_bytes() == b"first\n"
    monkeypatch.undo()
    files.append_line(path, b"second", b"third")
    assert path.read_bytes() == b"first\nsecond\nthird\n"
    assert path.stat().st_mode & 0o777 == 0o600


@given(
    st.lists(st.binary(max_size=9).map(lambda line: line.replace(b"\n", b"")), max_size=4),
    st.integers(0, 200_000),
)
def test_what_a_crash_left_behind_the_last_whole_line_is_cut_off(tmp_path_factory, lines, torn):
    path = tmp_path_factory.mktemp("lines") / "lines"
    whole = b"".join(line + b"\n" for line in lines)
    path.write_bytes(whole + b"x" * torn)
    files.append_line(path, b"next")
    assert path.read_bytes() == whole + b"next\n"


def test_writers_of_lines_take_turns(tmp_path):
    path = tmp_path / "lines"
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: files.append_line(path, b"%d" % n * 1000), range(80)))
    assert sorted(path.read_bytes().split()) == sorted(b"%d" % n * 1000 for n in range(80))


def test_a_lock_is_held_by_one(tmp_path):
    held = files.lock(tmp_path / "lock")
    with pytest.raises(BlockingIOError):
        files.lock(tmp_path / "lock")
    os.close(held)
    os.close(files.lock(tmp_path / "lock"))
    with pytest.raises(FileNotFoundError):
        files.lock(tmp_path / "other", make=False)


def test_a_folder_for_sockets_that_another_user_made_first_is_refused(tmp_path, monkeypatch):
    monkeypatch.delenv("XDG_RUNTIME_DIR", raising=False)
    home = Home(tmp_path)
    own_folder = home.runtime
    own_folder.rmdir()

    # The home's user is now somebody else than the owner of the folders that this process makes.
    user = os.getuid()
    planted = own_folder.with_name(own_folder.name.replace(f"-{user}-", f"-{user + 1}-"))
    planted.mkdir(mode=0o700)
    monkeypatch.setattr(os, "getuid", lambda: user + 1)

    try:
        with pytest.raises(HomeError, match="belongs to another user"):
            home.socket("log")
    finally:
        planted.rmdir()


def test_a_private_folder_must_be_writable(tmp_path, monkeypatch):
    monkeypatch.setattr("os.access", lambda *_, **__: False)

    with pytest.raises(HomeError, match="cannot write into"):
        files.private_folder(tmp_path / "home")
