"""A log that does not answer is read from copies of its files, and nobody is deceived by one."""

import shutil
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from unittest.mock import Mock

import pytest

from mythos._base.http import Reply
from mythos.errors import EvidenceError, InconsistentError, LogError, NetworkError
from mythos.evidence.client import LogClient
from mythos.evidence.merkle import leaf_hash, pack, verify_consistency
from mythos.evidence.mirror import Mirror, Mirrored
from mythos.evidence.monitor import Monitor
from mythos.evidence.note import Checkpoint, Note, cosign
from mythos.evidence.prover import Tree
from mythos.evidence.tiles import Projection

from . import samples

NOBODY = "unix:/nowhere"


def entries(count: int) -> list[bytes]:
    first = samples.signed(samples.TRUST)
    return [first, *(b'{"n":%d}' % number for number in range(count - 1))]


def publish(folder: Path, data: list[bytes], *sizes: int, seconds: int = samples.NOW) -> None:
    """Static files as the log writes them, grown through these sizes; the last one is witnessed."""
    folder.mkdir(exist_ok=True)
    tree, old = Tree(map(leaf_hash, data)), 0
    for size in sizes:
        note = Checkpoint(samples.ORIGIN, size, tree.root(size)).sign(samples.LOG)
        Projection(folder).publish(
            Tree(map(leaf_hash, data[:size])), lambda a, b: data[a:b], old, size, str(note)
        )
        cosigned = note.with_signatures([cosign(w, note.text, seconds) for w in samples.WITNESSES])
        (folder / "witnessed").write_text(str(cosigned))
        old = size


@pytest.mark.parametrize("size", [1, 255, 256, 257, 600])
def test_a_copy_gives_the_entries_and_proofs_of_its_head(tmp_path: Path, size: int) -> None:
    data = entries(size)
    publish(tmp_path / "m", data, max(1, size // 2), size)
    mirror = Mirror(str(tmp_path / "m"))
    head = Checkpoint.parse(mirror.checkpoint().split("\n\n")[0] + "\n")
    assert head.size == size
    assert mirror.entries(0, 1 << 40) == data
    assert mirror.entries(size - 1, size) == data[-1:]
    tree = Tree(map(leaf_hash, data))
    for old in {1, size // 2 or 1, size}:
        verify_consistency(old, size, mirror.consistency(old, size), tree.root(old), tree.root(size))


def test_the_freshest_copy_stands_in_for_a_log_that_is_away(tmp_path: Path) -> None:
    data = entries(300)
    publish(tmp_path / "old", data, 40)
    publish(tmp_path / "new", data, 40, 300)
    files = partial(SimpleHTTPRequestHandler, directory=str(tmp_path / "new"))
    with ThreadingHTTPServer(("127.0.0.1", 0), files) as server:
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        addresses = [str(tmp_path / "old"), str(tmp_path / "gone"), f"http://127.0.0.1:{server.server_port}"]
        log = Mirrored(NOBODY, [Mirror(one) for one in addresses])
        assert Monitor(log, samples.POLICY).read(log.checkpoint("witnessed")).frontier.size == 300
        for mirror in log.mirrors:
            mirror.close()
        server.shutdown()
    with pytest.raises(NetworkError):
        log.checkpoint("witnessed")  # the copy that is left is older than what was seen
    with pytest.raises(NetworkError):
        Mirrored(NOBODY, []).checkpoint("witnessed")


@pytest.mark.attack("log", "shows another history in a copy than in its service", "inconsistent")
def test_a_mirror_with_a_forked_history_is_refused(tmp_path: Path) -> None:
    data = entries(30)
    publish(tmp_path / "m", data, 20)
    log = Mirrored(NOBODY, [Mirror(str(tmp_path / "m"))])
    monitor = Monitor(log, samples.POLICY)
    monitor.read(log.checkpoint("witnessed"))
    shutil.rmtree(tmp_path / "m")
    publish(tmp_path / "m", [data[0], *data[2:], b"{}"], 25)
    with pytest.raises(InconsistentError):
        monitor.read(log.checkpoint("witnessed"))


def test_a_damaged_copy_says_so(tmp_path: Path) -> None:
    publish(tmp_path / "m", entries(30), 30)
    tile = tmp_path / "m" / "tile" / "entries" / "000.p" / "30"
    tile.write_bytes(tile.read_bytes().replace(b'"n":5', b'"n":6'))
    log = Mirrored(NOBODY, [Mirror(str(tmp_path / "m"))])
    with pytest.raises(EvidenceError):
        Monitor(log, samples.POLICY).read(log.checkpoint("witnessed"))
    tile.unlink()
    with pytest.raises(LogError, match="no tile/entries"):
        log.entries(0, 30)


@pytest.mark.parametrize("kept", [0, 29])
def test_a_mirror_whose_bundle_lacks_entries_is_refused_and_not_read_for_ever(
    tmp_path: Path, kept: int
) -> None:
    data = entries(30)
    publish(tmp_path / "m", data, 30)
    (tmp_path / "m" / "tile" / "entries" / "000.p" / "30").write_bytes(pack(data[:kept]))
    log = Mirrored(NOBODY, [Mirror(str(tmp_path / "m"))])

    with pytest.raises(LogError, match=f"is incomplete; expected 30 entries; found {kept}"):
        Monitor(log, samples.POLICY).read(log.checkpoint("witnessed"))


def test_a_mirror_with_only_the_standards_files_serves_what_is_asked_and_no_more(tmp_path: Path) -> None:
    data = entries(7)
    publish(tmp_path, data, 7)
    (tmp_path / "witnessed").replace(tmp_path / "checkpoint")
    mirror = Mirror(str(tmp_path))

    assert mirror.checkpoint() == (tmp_path / "checkpoint").read_text()
    assert mirror.entries(2, 4) == data[2:4]
    with pytest.raises(LogError, match="is behind"):
        mirror.consistency(3, 8)
    with pytest.raises(LogError, match="only witnessed"):
        mirror.checkpoint("published")


def test_a_log_service_as_a_mirror_is_asked_for_its_witnessed_checkpoint(monkeypatch) -> None:
    text = str(Checkpoint(samples.ORIGIN, 1, bytes(32)).sign(samples.LOG))
    replies = {"/checkpoint?state=witnessed": Reply(200, "", text.encode())}
    peer = Mock(request=lambda _method, path: replies.get(path, Reply(404, "", b"")))
    monkeypatch.setattr("mythos.evidence.mirror.Peer", lambda *_, **__: peer)
    mirror = Mirror("https://mirror.example")

    assert mirror.checkpoint() == text
    mirror.close()
    peer.close.assert_called_once()


def test_the_mirror_that_was_cosigned_last_gives_the_proofs_until_the_service_is_back(
    tmp_path: Path, monkeypatch
) -> None:
    data = entries(7)
    publish(tmp_path / "old", data, 7, seconds=samples.NOW + 1)
    publish(tmp_path / "new", data, 7)
    note = Note.parse((tmp_path / "new" / "witnessed").read_text())
    newest = str(note.with_signatures([cosign(samples.WITNESSES[0], note.text, samples.NOW + 2)]))
    (tmp_path / "new" / "witnessed").write_text(newest)

    monkeypatch.setattr(LogClient, "checkpoint", Mock(side_effect=[str(note), NetworkError("away"), newest]))
    monkeypatch.setattr(LogClient, "consistency", lambda _, *sizes: sizes)
    log = Mirrored(
        f"unix:{tmp_path}/log", [Mirror(str(tmp_path / name)) for name in ("old", "new")]
    ).another()

    assert [log.checkpoint("witnessed"), log.checkpoint("witnessed")] == [str(note), newest]
    assert log.consistency(3, 7) == Tree(map(leaf_hash, data)).consistency(3, 7)

    log.checkpoint("witnessed")
    assert log.consistency(3, 7) == (3, 7)
