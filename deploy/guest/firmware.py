"""The guest's firmware: Debian's build of OVMF for Intel TDX, pinned by digest, with Secure Boot off.

Debian 13 has no such build, so the package comes from Debian unstable. It holds Microsoft's keys and would
refuse the unsigned guest, which is vouched for by its measurement instead.
"""

from __future__ import annotations

import struct
import subprocess
import uuid
from pathlib import Path
from typing import Final

import packages

PACKAGE: Final = packages.Package(
    "87123a9bf4dc1af7bbc48257a9b3db5933ff695167476d4fa48b705da1011fb1",
    "debian/pool/main/e/edk2/ovmf-inteltdx_2026.08%2bds-2_all.deb",
)
PUBLISHED_AT: Final = "20261227T135416Z"
"""A time at which Debian's archive had that package."""

FILE: Final = "usr/share/ovmf/OVMF.inteltdx.ms.fd"

# The file begins with a firmware volume, whose header is followed by the store of UEFI variables.
_VOLUME_HEADER_LENGTH: Final = struct.Struct("<48xH")
_STORE_HEADER: Final = struct.Struct("<16sI8x")
_AUTHENTICATED_STORE: Final = uuid.UUID("aaf32c78-947b-439a-a180-2e144ec37792").bytes_le
_ERASED: Final = b"\xff"


def pinned(cache: Path, scratch: Path) -> bytes:
    """Return the firmware that boots the guest. The package is unpacked into the new folder `scratch`."""
    package = packages.download(PACKAGE, PUBLISHED_AT, cache)
    subprocess.run(["dpkg-deb", "--extract", package, scratch], check=True)
    return without_variables((scratch / FILE).read_bytes())


def without_variables(firmware: bytes) -> bytes:
    """Erase the stored variables. Without a platform key among them, the firmware enforces no signatures."""
    (store,) = _VOLUME_HEADER_LENGTH.unpack_from(firmware)
    kind, size = _STORE_HEADER.unpack_from(firmware, store)
    if kind != _AUTHENTICATED_STORE:
        raise ValueError("the firmware does not begin with a store of variables")

    start = store + _STORE_HEADER.size
    end = store + size
    return firmware[:start] + _ERASED * (end - start) + firmware[end:]
