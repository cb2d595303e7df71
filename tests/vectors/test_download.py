"""The list of outside vectors is complete, and a download keeps only what has the listed digest."""

import hashlib
import http.server
import threading
from functools import partial

from tests.vectors.download import Vector, download_all, listed


def test_the_list_has_the_digests_of_the_vectors_that_the_tests_read(vectors):
    downloaded = [vector for vector in listed() if (vectors / vector.name).exists()]
    assert downloaded
    assert [vector.name for vector in downloaded if not vector.is_in(vectors)] == []

    for part in ("attestation", "merkle", "model-signing"):
        present = {str(path.relative_to(vectors)) for path in (vectors / part).rglob("*") if path.is_file()}
        assert present <= {vector.name for vector in listed()}


def test_a_changed_or_missing_file_is_named_and_not_kept(tmp_path):
    published = tmp_path / "published"
    published.mkdir()
    (published / "right").write_bytes(b"report")
    (published / "changed").write_bytes(b"another report")
    digest = hashlib.sha256(b"report").hexdigest()

    handler = partial(http.server.SimpleHTTPRequestHandler, directory=published)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        address = f"http://127.0.0.1:{server.server_port}"
        wanted = [Vector(f"a/{name}", f"{address}/{name}", digest) for name in ("right", "changed", "gone")]
        changed, gone = download_all(wanted, tmp_path / "kept")
        server.shutdown()

    assert "/changed does not have the digest" in changed
    assert "/gone could not be downloaded" in gone
    assert [path.name for path in (tmp_path / "kept" / "a").iterdir()] == ["right"]
