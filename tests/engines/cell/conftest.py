import json
import random
import shutil
import tempfile
from pathlib import Path

import pytest
from tests.engines.cell.cells import Weights, stand_in

from mythos.engines.cell.walls import probe


@pytest.fixture(scope="package")
def public():
    """A folder that a cell's user can enter, which pytest's are not."""
    if (walls := probe()).bubblewrap is None:
        pytest.skip(f"program missing: bubblewrap with namespaces ({walls.lacking})")
    folder = Path(tempfile.mkdtemp(prefix="mythos-test-"))
    folder.chmod(0o755)
    yield folder
    shutil.rmtree(folder)


@pytest.fixture
def room(public):
    folder = Path(tempfile.mkdtemp(dir=public))
    folder.chmod(0o755)
    return folder


@pytest.fixture
def recipe(room):
    return stand_in(room)


@pytest.fixture(scope="package")
def weights(public):
    """Nested folders, an empty file, more names than one listing holds, and many small segments."""
    tokens = {"added_tokens": [{"content": "<|im_start|>", "special": True}, {"content": "<think>"}]}
    files = {
        "config.json": b"{}",
        "tokenizer.json": json.dumps(tokens).encode(),
        "empty": b"",
        "a/b/重み.bin": random.Random(1).randbytes(3_000_001),
        **{f"many/{'shard-' * 30}{number}": bytes([number]) for number in range(30)},
    }
    for name, data in files.items():
        (public / "plain" / name).parent.mkdir(parents=True, exist_ok=True)
        (public / "plain" / name).write_bytes(data)
    return Weights.of(public / "plain", public / "sealed", segment=50_000)
