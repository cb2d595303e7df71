"""An installed `mythos`, and one home that has lived through `mythos up --once`.

Tests take this environment and the model that other tests have fetched. With every extra, `test_life.py` instead
builds the wheel, installs it into an empty environment and lets that fetch the model.
"""

import compileall
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from tests.estate import free_port
from tests.release.party import build

ROOT = Path(__file__).parents[2]


@dataclass(frozen=True)
class Installed:
    """A `mythos` as a process."""

    python: Path

    def run(self, *argv: str, env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [str(self.python), "-m", "mythos", *argv],
            capture_output=True,
            text=True,
            env={**os.environ, **(env or {})},
            stdin=subprocess.DEVNULL,
            cwd="/",
        )

    def json(self, *argv: str) -> dict[str, Any]:
        done = self.run(*argv, "--json")
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)


HERE = Installed(Path(sys.executable))


@pytest.fixture(scope="module")
def installed() -> Installed:
    return HERE


def from_wheel(folder: Path) -> Installed:
    """Build the wheel and install it into an empty environment."""
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check"]
    subprocess.run(
        [*pip, "wheel", "-q", "--no-deps", "--no-build-isolation", "-w", str(folder), str(ROOT)], check=True
    )
    (wheel,) = folder.glob("mythos_hub-*.whl")
    subprocess.run([sys.executable, "-m", "venv", str(folder / "venv")], check=True)
    python = folder / "venv" / "bin" / "python"
    inside = [str(python), "-m", "pip", "--disable-pip-version-check", "install", "-q"]
    subprocess.run([*inside, "--require-hashes", "-r", str(ROOT / "lock" / "core.txt")], check=True)
    subprocess.run([*inside, "--no-deps", str(wheel)], check=True)
    return Installed(python)


@pytest.fixture(scope="session")
def dist(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A release of this checkout. The ministry's packages lie in it too, since a test's hosts reach no index."""
    compileall.compile_dir(
        ROOT / "src", quiet=1
    )  # the hosts' users cannot, and would compile at every command

    folder = tmp_path_factory.mktemp("release") / "dist"
    build.build_release(ROOT, folder)

    download = ["download", "--quiet", "--no-deps", "--require-hashes", "-r", ROOT / "lock" / "party.txt"]
    subprocess.run([sys.executable, "-m", "pip", *download, "--dest", folder], check=True)
    return folder


@dataclass(frozen=True)
class Lived:
    """A home after one `mythos up --once`, and what that printed."""

    installed: Installed
    home: Path
    document: dict[str, Any]
    shown: str


@pytest.fixture(scope="module")
def lived(installed: Installed, request: pytest.FixtureRequest) -> Iterator[Lived]:
    folder = Path(tempfile.mkdtemp(prefix="mythos-e2e-"))
    home = folder / "home"
    if installed is HERE:
        home.mkdir(mode=0o700)
        model: Path = request.getfixturevalue("smollm2")
        shutil.copytree(model.parent, home / "cache" / model.parent.name)
        (home / "cache").chmod(0o700)
    argv = ("up", "--home", str(home), "--port", str(free_port()), "--model", "smollm2", "--json")
    (folder / "tmp").mkdir()
    done = installed.run(*argv, "--once", "What is a witness?", env={"TMPDIR": str(folder / "tmp")})
    if "no network" in done.stderr.lower():
        pytest.skip(f"hardware missing: the network that holds the model ({done.stderr.strip()[-200:]})")
    assert done.returncode == 0, done.stderr
    yield Lived(installed, home, json.loads(done.stdout), done.stderr)
    shutil.rmtree(folder, ignore_errors=True)
