"""The law that a home goes by: the shipped instruments, amended by the pack that was installed there."""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path

from mythos._base.files import private_folder, write_private
from mythos.errors import MythosError, RegimeError
from mythos.evidence.note import VerifyKey
from mythos.home.layout import Home
from mythos.regimes import Pack, shipped
from mythos.regimes.signed import Signed


def law_file(home: Home) -> Path:
    """Return the file with a line of the keys that the trust root named on installing, then the pack."""
    return home.path / "installed-law"


def law_of(home: Home, folder: Path | None = None) -> Pack:
    """Return the home's law as it is now, with the user's own instruments in `folder` beside it.

    Raises:
        RegimeError: the installed pack is damaged. Older law never stands in for it.
    """
    path = law_file(home)
    try:
        pack = _opened(path.read_bytes()) if path.exists() else shipped()
    except (MythosError, UnicodeError) as error:
        raise RegimeError(
            f"the law in {path} cannot be used",
            found=error.message if isinstance(error, MythosError) else "not text",
            advice="Install the pack again: mythos regimes pack install FILE",
        ) from error
    return pack if folder is None else pack.with_folder(folder)


def installed(home: Home) -> tuple[Signed, list[VerifyKey]]:
    """Read the installed pack's file and its publishers' keys."""
    return _split(law_file(home).read_bytes())


def keep(home: Home, signed: Signed, keys: Iterable[VerifyKey]) -> None:
    """Make a verified pack the home's law, in one step."""
    private_folder(home.path)
    write_private(law_file(home), " ".join(map(str, keys)).encode() + b"\n" + signed.to_bytes())


def _split(data: bytes) -> tuple[Signed, list[VerifyKey]]:
    keys, _, rest = data.partition(b"\n")
    return Signed.parse(rest), [VerifyKey.parse(key) for key in keys.decode().split()]


@lru_cache(1)  # a running hub asks every minute
def _opened(data: bytes) -> Pack:
    signed, keys = _split(data)
    return signed.open(keys)
