"""Decide whether llama.cpp copies the weights into huge pages or maps their memfd.

A memfd has scattered 4 KiB pages, which slows every pass over the weights by some per cent. The copy is in
memory from `malloc`, which `TUNABLES` makes ask for huge pages. Both exist until the memfd is closed, so the
copy is made only where memory is plentiful.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

from mythos._base.resources import free_memory, memory_limits, read_setting

TUNABLES: Final = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}
"""For the engine's environment: glibc 2.35 and newer then use transparent huge pages in `malloc`."""

_HEADROOM: Final = 8
"""Times the size of the weights that must be free."""


def benefits_from_huge_pages(size: int, root: Path = Path("/")) -> bool:
    """Tell whether weights of `size` bytes would get huge pages, and can be held twice for a moment."""
    setting = read_setting(root / "sys/kernel/mm/transparent_hugepage/enabled")
    is_offered = "[always]" in setting or ("[madvise]" in setting and _malloc_can_ask())
    if not is_offered:
        return False

    free_bytes = min([int(free_memory()), *memory_limits(root)])
    return size * _HEADROOM <= free_bytes


def _malloc_can_ask() -> bool:
    """Tell whether the C library is a glibc that knows `TUNABLES`."""
    try:
        description = os.confstr("CS_GNU_LIBC_VERSION") or ""
        major_and_minor = description.removeprefix("glibc ").split(".")[:2]
        return tuple(map(int, major_and_minor)) >= (2, 35)
    except (OSError, ValueError):  # another C library
        return False
