"""Build the offline verifier as one file: a reproducible archive of exactly the modules it needs.

The same sources give the same bytes on every machine (no compression, fixed times and modes), so the trust
root can pin its digest and anyone can rebuild and compare it.

    Path("mythos-verify.pyz").write_bytes(build())
"""

from __future__ import annotations

import io
import stat
import zipfile
from importlib.resources import files
from typing import Final

MODULES: Final = (
    "evidence/canonical_json.py",
    "evidence/completeness.py",
    "evidence/grants.py",
    "evidence/hardware_kinds.py",
    "evidence/index.py",
    "evidence/merkle.py",
    "evidence/note.py",
    "evidence/oversight.py",
    "evidence/policy.py",
    "evidence/policy_file.py",
    "evidence/prover.py",
    "evidence/statement.py",
    "evidence/trust.py",
    "evidence/trust_fields.py",
    "evidence/trust_platforms.py",
    "evidence/trust_rotation.py",
    "evidence/verify.py",
    "evidence/verify_common.py",
    "evidence/verify_dossier.py",
    "evidence/verify_log.py",
    "evidence/verify_receipt.py",
    "evidence/verify_report.py",
    "proof_errors.py",
    "units.py",
)
"""The verifier's source files, relative to `mythos/`. Its only dependency is `cryptography`."""

_PACKAGE: Final = '"""A part of Mythos: the offline verifier."""\n'
_MAIN: Final = "from mythos.evidence.verify import main\n\nmain()\n"
_ZIP_EPOCH: Final = (1980, 1, 1, 0, 0, 0)


def build() -> bytes:
    """The bytes of mythos-verify.pyz; run it with any Python from 3.11 that has `cryptography`."""
    source = files("mythos")
    members = {f"mythos/{name}": source.joinpath(name).read_bytes() for name in MODULES}
    members |= {"mythos/__init__.py": _PACKAGE.encode(), "mythos/evidence/__init__.py": _PACKAGE.encode()}
    members["__main__.py"] = _MAIN.encode()
    archive = io.BytesIO(b"")
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_STORED) as file:
        for name in sorted(members):
            info = zipfile.ZipInfo(name, _ZIP_EPOCH)
            info.create_system = 3
            info.external_attr = (stat.S_IFREG | 0o644) << 16
            file.writestr(info, members[name])
    return b"#!/usr/bin/env python3\n" + archive.getvalue()
