"""The program on the page "Failure drills" rebuilds a log that was restored from an older copy."""

import shutil
import subprocess
import sys

import pytest
from tests.manual import ROOT, blocks

from mythos.drills.deployment import drill_deployment, set_up_deployment

PAGE = ROOT / "docs" / "operator" / "failure-drills.md"


@pytest.mark.slow
def test_the_printed_program_restores_every_bundle_and_the_witnesses_cosign_again(tmp_path):
    [program] = [block.text for block in blocks(PAGE) if "open_log" in block.text]

    with drill_deployment() as deployment:
        set_up_deployment(deployment)
        deployment.stop("log")
        shutil.copytree(deployment.home.log, tmp_path / "copy")

        deployment.start("log")
        size = deployment.append(*(deployment.usage() for _ in range(600))).size
        deployment.log.wait(size, timeout=60)
        deployment.stop("log")

        shutil.move(deployment.home.log, tmp_path / "log.before")
        shutil.move(tmp_path / "copy", deployment.home.log)
        (tmp_path / ".mythos").symlink_to(deployment.home.path)

        printed = subprocess.check_output([sys.executable, "-c", program], cwd=tmp_path, text=True)
        assert printed == f"{size} of {size} entries\n"

        deployment.start("log")
        deployment.append(deployment.usage())
        deployment.log.wait(size + 1, timeout=60)
        assert deployment.size("witnessed") == size + 1
