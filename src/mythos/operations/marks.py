"""Trace leaked weights to a hub's watermark, and write a hub's copy again."""

from __future__ import annotations

import logging
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from mythos.errors import InputError, WeightsError
from mythos.home.layout import Home
from mythos.marks.detect import Finding, find_marks, open_suspect
from mythos.marks.embed import Original, write_copy
from mythos.marks.registry import Registry
from mythos.operations.sealing import Stages
from mythos.units import Digest
from mythos.weights import identify, resolve

_LOG: Final = logging.getLogger(__name__)


def find(
    home: Home, party: str, file: Path, model: str, stages: Stages, more_hubs: Sequence[str] = ()
) -> tuple[Finding, Original]:
    """Test a suspect file for the marks of every copy of `model` that this home made, and of `more_hubs`."""
    try:
        suspect, registry = open_suspect(file), Registry(home.path / party)
    except WeightsError as error:  # its exit status would read as "no mark"
        raise InputError(
            error.message, expected=error.expected, found=error.found, advice=error.advice
        ) from error
    original = _open(home, model, stages)
    code, copies = registry.code(original.tensors), registry.copies()
    hubs = sorted({*more_hubs, *(copy.hub for copy in copies if copy.tensors == original.tensors)})
    if not hubs:
        raise InputError(
            f"no marked copy was made from {model}",
            expected=" or ".join(sorted({f"{copy.name} ({copy.original})" for copy in copies})),
            found=str(original.root),
            advice="Give --original the weights that `mythos seal --mark` was given.",
        )
    with stages("comparing") as report:
        return find_marks(suspect, original, code, hubs, report), original


def regenerate(home: Home, party: str, model: str, hub: str, out: Path, stages: Stages) -> Digest:
    """Write the plain weights that were sealed for a hub again, bit for bit."""
    if out.exists() or out.is_symlink():
        raise InputError(f"{out} already exists", advice="Choose another --out.")
    registry, original = Registry(home.path / party), _open(home, model, stages)
    code = registry.code(original.tensors)
    sealed = next((c for c in registry.copies() if (c.original, c.hub) == (original.root, hub)), None)
    if sealed is None:
        raise InputError(
            f"no marked copy of {model} was sealed for the hub {hub!r}",
            found=str(original.root),
            advice="See which were: mythos mark list",
        )
    if out.resolve().is_relative_to(original.path.resolve()):  # it would change the original's digest
        raise InputError(f"{out} is inside the original", advice="Choose another --out.")
    for name in original.left_out:
        _LOG.warning("left out of the copy, since it may hold unmarked weights: %s", name)
    out.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=f".{out.name}.", dir=out.parent) as folder:
        path = Path(folder) / original.path.resolve().name
        with stages("marking") as report:
            write_copy(original, code, hub, path, report)
        with stages("hashing the copy") as report:
            files = identify(path, progress=report)
        if files.root != sealed.weights:
            raise WeightsError(
                "the copy differs from the sealed one", expected=str(sealed.weights), found=str(files.root)
            )
        path.chmod(0o700 if path.is_dir() else 0o600)
        path.rename(out)
    return files.root


def _open(home: Home, model: str, stages: Stages) -> Original:
    path = resolve(model, home.cache)
    with stages("hashing") as report:
        return Original.open(path, report)
