"""A test that needs more than its tier has fails, and says which marker it needs."""

import re
import subprocess
import sys

import pytest

CONFTEST = """
from tests.tiers import TierGuard

def pytest_configure(config):
    config.pluginmanager.register(TierGuard())
"""
TESTS = """
import subprocess
import pytest
from tests.tiers import need_root

@pytest.fixture(scope="module")
def server():
    subprocess.run(["true"])

@pytest.mark.slow
def test_marked(server): pass

def test_through_a_fixture(server): pass

def test_by_itself(): subprocess.run(["true"])

def test_heavy(): pytest.skip("extra missing: torch")

def test_import(): pytest.importorskip("absent")

@pytest.mark.slow
def test_root(): need_root("to mount")

@pytest.mark.long
def test_marked_root(): need_root("to mount")

def test_quick(): pass
"""


@pytest.mark.slow
def test_a_test_that_needs_more_than_its_tier_has_fails(root, tmp_path):
    (tmp_path / "conftest.py").write_text(CONFTEST)
    (tmp_path / "test_sample.py").write_text(TESTS)

    environment = {"PYTHONPATH": str(root), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(
        [sys.executable, "-m", "pytest"], cwd=tmp_path, env=environment, capture_output=True, text=True
    )

    failed = re.findall(r"FAILED \S+::test_(\w+)", done.stdout)
    assert failed == ["through_a_fixture", "by_itself", "heavy", "import", "root"]
    assert "mark it with @pytest.mark.slow" in done.stdout
