"""An engine for a public, unencrypted model. It is confined like any engine, but has no lease.

    python -m mythos.engines.public FD

It reports the digest of exactly the bytes that it loads: the file is hashed while it is copied into memory.
"""

from __future__ import annotations

import hashlib
import os
import sys
from collections.abc import Callable
from typing import Final

from mythos._base.linux import freeze, memory_file
from mythos.engines.frames import Frame
from mythos.engines.process import Opened, run
from mythos.errors import LeaseError
from mythos.units import Digest

_CHUNK: Final = 4 << 20
_YEAR: Final = 366 * 86_400.0


class PublicCustodian:
    """Opens a plain file."""

    progress: Callable[[int, int], None] | None = None

    def hello(self) -> Frame:
        """Return no key, because a public model needs no release."""
        return {}

    def open(self, frame: Frame) -> Opened:
        """Copy the file that `path` names."""
        descriptor = memory_file("model")
        hashed = hashlib.sha256()
        with open(frame["path"], "rb", buffering=0) as source, os.fdopen(os.dup(descriptor), "wb") as copy:
            while data := source.read(_CHUNK):
                hashed.update(data)
                copy.write(data)
        freeze(descriptor)
        return Opened(descriptor, {"weights": str(Digest(hashed.digest()))})

    def renew(self, frame: Frame) -> Frame:
        """There is no lease to renew."""
        raise LeaseError("a public model has no lease", found=frame["kind"][:40])

    new_release_key = switch_grant = ask_anew = go_on = renew

    def held(self) -> Frame:
        """Return no release request, because there is none."""
        return {}

    def remaining(self) -> float:
        """Allow the engine to run for as long as its front does."""
        return _YEAR


def main() -> None:
    """Start on the descriptor named by the only argument."""
    run(int(sys.argv[1]), PublicCustodian)


if __name__ == "__main__":
    main()
