"""Which of the vendors' files a folder holds, and which of them complete a bare report."""

from dataclasses import replace
from pathlib import Path

import pytest

from mythos.custody.hardware import Makers
from mythos.custody.hardware.evidence import Evidence, GpuEvidence, encoded
from mythos.custody.hardware.machine import COLLATERAL, PUBLISHED, SavedReport, VendorFiles
from mythos.errors import InputError, MachineError

from .makers import Nvidia
from .world import NOW

BARE = Evidence(1, "tdx", (), "", (), (), "", ())
WITH_GPU = replace(BARE, gpus=(GpuEvidence("", (), "on"),))
COMPLETE = replace(WITH_GPU, collateral="Intel's", statuses=encoded([b"good"]))


def test_a_folders_files_are_sorted_by_kind_without_copies_and_unfinished_ones(tmp_path):
    revocations = Nvidia.root.revoke()
    (tmp_path / "root.pem").write_text(Nvidia.root.pem)
    (tmp_path / "root.der").write_bytes(Nvidia.root.der)
    (tmp_path / "list.tmp").write_bytes(revocations)
    (tmp_path / ".list.tmp").write_bytes(Nvidia.root.revoke(Nvidia.root))
    (tmp_path / "gpu.ocsp").write_bytes(b"\x30\x82good")
    (tmp_path / COLLATERAL).write_text("{}")
    (tmp_path / "older").mkdir()

    expected = VendorFiles(str(tmp_path), [Nvidia.root.der], [revocations], "{}", [b"\x30\x82good"])
    assert VendorFiles.read(tmp_path) == expected


def test_published_evidence_is_unpacked_only_if_it_is_alone(tmp_path):
    published = replace(COMPLETE, certificates=encoded([b"chain"]), revocations=encoded([b"list"]))
    (tmp_path / PUBLISHED).write_bytes(published.to_bytes())

    assert VendorFiles.read(tmp_path) == VendorFiles(PUBLISHED, [b"chain"], [b"list"], "Intel's", [b"good"])

    (tmp_path / COLLATERAL).write_text("newer")
    assert VendorFiles.read(tmp_path).collateral == "newer"


def test_a_quote_needs_collateral_and_gets_nvidias_responses_only_with_a_gpu():
    files = VendorFiles.of(COMPLETE)

    assert files.complete(WITH_GPU, Makers(), NOW) == COMPLETE
    assert files.complete(BARE, Makers(), NOW) == replace(BARE, collateral="Intel's")
    with pytest.raises(MachineError, match=COLLATERAL):
        replace(files, collateral="").complete(BARE, Makers(), NOW)


def test_a_saved_report_loses_what_ages_and_has_to_include_the_gpus_asked_for():
    assert SavedReport(Path(), saved=COMPLETE).report({}, (), gpus=True) == WITH_GPU
    assert SavedReport(Path(), saved=BARE).report({}, (), gpus=False) == BARE
    with pytest.raises(InputError, match="no GPU"):
        SavedReport(Path(), saved=BARE).report({}, (), gpus=True)
