"""A guest keeps its sealed model on a partition that its host can change."""

import random
import shutil

import pytest
from tests.custody.file_server import serving
from tests.custody.test_copy import sealed
from tests.pod.volumes import blank

from mythos.custody.integrity import check
from mythos.custody.sealed import read_manifest
from mythos.errors import SealError
from mythos.operations.pod.model import SealedCopy


@pytest.fixture
def served(tmp_path):
    return sealed(tmp_path, "www")


@pytest.fixture
def start(served, tmp_path):
    """Start the guest with an empty scratch folder, and require that it ends with the whole model."""
    scratch = tmp_path / "scratch"

    with serving(served) as server:

        def start_with(partition):
            shutil.rmtree(scratch, ignore_errors=True)
            scratch.mkdir()
            model = SealedCopy(server.address, scratch, lambda *_: None, partition)
            model.update({read_manifest(served).digest})

            assert read_manifest(scratch).digest == read_manifest(served).digest
            assert not check(scratch)[1]
            return model.warning

        yield start_with


def remove_sealed_files(folder):
    for file in folder.glob("*.sealed"):
        file.unlink()


def test_a_restart_downloads_no_sealed_file(start, served, tmp_path):
    partition = blank(tmp_path / "partition")
    assert start(partition) == ""

    remove_sealed_files(served)
    assert start(partition) == ""
    with pytest.raises(SealError):
        start(tmp_path / "none")


@pytest.mark.attack("host", "changes the model that a guest keeps on its disk", "it is downloaded again")
def test_a_changed_partition_is_repaired_from_the_server(start, tmp_path):
    partition = blank(tmp_path / "partition")
    start(partition)
    whole = partition.read_bytes()

    draw = random.Random(1)
    for position in (0, 7, 100, 5_000, *draw.sample(range(500_000), 2)):
        partition.write_bytes(whole[:position] + bytes([whole[position] ^ 1]) + whole[position + 1 :])
        assert start(partition) == ""


def test_a_new_seal_replaces_the_kept_one(start, served, tmp_path):
    partition = blank(tmp_path / "partition")
    start(partition)

    shutil.copytree(sealed(tmp_path, "next", release=2), served, dirs_exist_ok=True)
    start(partition)
    remove_sealed_files(served)
    start(partition)


def test_a_small_partition_gives_a_warning_and_a_missing_one_none(start, tmp_path):
    assert "mythos-model is too small" in start(blank(tmp_path / "partition", 4096))
    assert start(tmp_path / "none") == ""
