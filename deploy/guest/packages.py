"""Pin the Debian packages of the guest and of the tools that build it, and download them by digest.

python deploy/guest/packages.py     resolves them anew with this machine's apt, and rewrites packages.lock
"""

from __future__ import annotations

import hashlib
import os
import re
import subprocess
import sys
import tempfile
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final
from urllib.parse import unquote

HERE: Final = Path(__file__).resolve().parent
LOCK: Final = HERE / "packages.lock"
RELEASE: Final = "trixie"
SUITES: Final = {"debian": RELEASE, "debian-security": f"{RELEASE}-security"}
TOOLS: Final = (
    "?essential apt apt-utils mkosi systemd-repart systemd-ukify erofs-utils dosfstools mtools zstd".split()
)

MIRROR: Final = os.environ.get("MIRROR") or "http://deb.debian.org"
"""Every file is checked against the lock, so neither the mirror nor the connection has to be trusted."""
ARCHIVE: Final = "https://snapshot.debian.org/archive"
"""Debian's mirrors drop a package when it is superseded. This archive keeps it."""


@dataclass(frozen=True)
class Package:
    """A package's file, by its path on a mirror."""

    sha256: str
    path: str


def read_lock() -> tuple[str, list[Package]]:
    """Return the time at which the lock was resolved, and its packages."""
    heading, *lines = LOCK.read_text(encoding="utf-8").splitlines()
    return heading.split()[-1], [Package(*line.split()) for line in lines]


def download_all(cache: Path) -> list[Path]:
    """Bring every package of the lock into the cache, and return the files."""
    resolved_at, packages = read_lock()

    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(lambda package: download(package, resolved_at, cache), packages))


def download(package: Package, resolved_at: str, cache: Path) -> Path:
    """Bring one package into the cache, from a mirror or from Debian's archive as it was at that time."""
    cache.mkdir(parents=True, exist_ok=True)
    file = cache / unquote(package.path.rpartition("/")[2])
    if file.exists() and hashlib.sha256(file.read_bytes()).hexdigest() == package.sha256:
        return file

    archive, _, path = package.path.partition("/")
    failures: list[str] = []
    for url in (f"{MIRROR}/{archive}/{path}", f"{ARCHIVE}/{archive}/{resolved_at}/{path}"):
        try:
            with urllib.request.urlopen(url, timeout=120) as reply:  # noqa: S310 (the digest is checked)
                data = reply.read()
        except OSError as error:
            failures.append(f"{url}: {error}")
            continue

        if hashlib.sha256(data).hexdigest() == package.sha256:
            file.write_bytes(data)
            return file
        failures.append(f"{url}: it does not have the digest that {LOCK.name} lists")

    sys.exit(
        "\n  ".join(["A pinned package could not be downloaded. MIRROR names another mirror.", *failures])
    )


def resolve() -> list[Package]:
    """Ask apt which files an empty system would install. apt checks Debian's signatures on their digests."""
    [guest] = re.findall(r"^Packages=(.+)$", (HERE / "mkosi.conf").read_text(encoding="utf-8"), re.MULTILINE)
    keyring = "/usr/share/keyrings/debian-archive-keyring.gpg"
    sources = [f"deb [signed-by={keyring}] {MIRROR}/{name} {suite} main\n" for name, suite in SUITES.items()]

    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "sources.list").write_text("".join(sources), encoding="utf-8")
        Path(folder, "lists", "partial").mkdir(parents=True)
        Path(folder, "status").touch()

        options = {
            "Dir::Etc::SourceList": f"{folder}/sources.list",
            "Dir::Etc::SourceParts": "-",
            "Dir::State": folder,
            "Dir::State::Status": f"{folder}/status",
            "Dir::Cache": folder,
            "APT::Architecture": "amd64",
            "APT::Install-Recommends": "false",
            "Acquire::ForceHash": "sha256",
        }
        apt = ["apt-get", "--quiet", *(f"--option={name}={value}" for name, value in options.items())]
        subprocess.run([*apt, "update", "--error-on=any"], check=True)
        listing = subprocess.check_output(
            [*apt, "install", "--print-uris", *TOOLS, *guest.split(",")], text=True
        )

    files = re.findall(rf"^'{re.escape(MIRROR)}/(\S+)' \S+ \d+ SHA256:(\w+)", listing, re.MULTILINE)
    return [Package(sha256, path) for path, sha256 in sorted(files)]


if __name__ == "__main__":
    lock = [f"# Resolved by packages.py at {datetime.now(UTC):%Y%m%dT%H%M%SZ}"]
    lock += [f"{package.sha256} {package.path}" for package in resolve()]
    LOCK.write_text("\n".join(lock) + "\n", encoding="utf-8")
