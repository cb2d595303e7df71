"""The weights that a model's loader reads, and whether all of them are there.

A downloaded folder often holds the same weights more than once: `consolidated.safetensors` beside
`model.safetensors`, several precisions, a subfolder in another layout. A loader such as Transformers reads
one set: `model.safetensors`, or the files that its index names. This module reports on that set alone.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Any, Final, cast

from mythos.errors import FormatError, WeightsError
from mythos.weights.formats import format_of, read_header
from mythos.weights.header import Header
from mythos.weights.manifest import model_files
from mythos.weights.placeholders import refuse_page, refuse_pointer, refuse_unfinished
from mythos.weights.safetensors import HEADER_LIMIT, INDEX, SINGLE, read_json

_INDEX_END: Final = ".index.json"
_PART: Final = re.compile(r"(.+)-([0-9]{5})-of-([0-9]{5})(\.[A-Za-z]+)\Z", re.ASCII)
_READABLE: Final = frozenset({".gguf", ".safetensors"})
_OTHER: Final = frozenset({".bin", ".pt", ".pth", ".ckpt", ".onnx"})
"""Suffixes of weight files that are hashed but not parsed."""
_NEVER_PAGES: Final = _OTHER | {".json", ".model"}
"""Files that cannot be HTML unless a download failed. A README, by contrast, may start with HTML."""


@dataclass(frozen=True, slots=True)
class Contents:
    """The headers of a model's weight files, by relative name; empty if none has a readable format."""

    headers: Mapping[str, Header]

    @property
    def formats(self) -> list[str]:
        """The formats of the readable weights: `gguf` or `safetensors`."""
        return sorted({header.format for header in self.headers.values()})

    @property
    def metadata(self) -> dict[str, str | int | float | bool]:
        """The metadata of the headers."""
        return {key: value for header in self.headers.values() for key, value in header.metadata.items()}

    @property
    def tensors(self) -> int:
        """The number of tensors, counting one that is stored in several precisions once."""
        return len(self._shapes())

    @property
    def parameters(self) -> int:
        """Numbers in all tensors; tied weights are counted as often as one file stores them."""
        return sum(self._shapes().values())

    def _shapes(self) -> dict[tuple[str, ...], int]:
        # Safetensors in different folders are different models. GGUF files there are precisions of one.
        return {
            (parent(name) if header.format == "safetensors" else "", tensor.name, str(tensor.shape)): (
                tensor.elements
            )
            for name, header in self.headers.items()
            for tensor in header.tensors
        }


def read_contents(path: Path) -> Contents:
    """Read the headers of the weights in a file or folder.

    Raises:
        WeightsError: a part is missing or truncated, or a file is a Git LFS pointer or a web page.
        FormatError: a header or an index is inconsistent.
    """
    files = dict(model_files(path))
    for name, file in files.items():
        refuse_unfinished(file)
        never = path.is_file() or PurePosixPath(name).suffix in _NEVER_PAGES
        (refuse_page if never else refuse_pointer)(file)
    headers = {name: read_header(files[name]) for name in loaded(files)}
    _refuse_split(headers)
    return Contents(headers)


def loaded(files: Mapping[str, Path]) -> list[str]:
    """Return the weight files that a loader reads: the top folder's if they have standard names, else all.

    Args:
        files: all files of the model by name.

    Raises:
        WeightsError: a part that an index or another part names is missing.
    """
    by_folder: dict[str, list[str]] = {}
    for name in sorted(files):
        by_folder.setdefault(parent(name), []).append(name)

    folders = [""] if files.keys() & {SINGLE, INDEX} else sorted(by_folder)
    return [name for folder in folders for name in _loaded_of(files, folder, by_folder[folder])]


def parent(name: str) -> str:
    """The folder of a file name, with its slash; empty for the top."""
    return name[: name.rfind("/") + 1]


def _loaded_of(files: Mapping[str, Path], folder: str, here: list[str]) -> list[str]:
    if folder + SINGLE in files:
        return [folder + SINGLE]
    indices = [name for name in here if name.endswith(_INDEX_END)]
    if indices:
        return [part for part in _indexed(files, indices) if _is_read(files[part])]
    readable = [name for name in here if _is_read(files[name])]
    complete: set[tuple[str, ...]] = set()
    for name in readable:
        if (part := _PART.match(name)) and part.group(1, 3, 4) not in complete:
            stem, _, count, suffix = part.groups()
            complete.add((stem, count, suffix))
            parts = [f"{stem}-{number:05}-of-{count}{suffix}" for number in range(1, int(count) + 1)]
            _refuse_missing(files, parts, f"{name} is one part; it needs")
    return readable


def _indexed(files: Mapping[str, Path], indices: list[str]) -> list[str]:
    """Return the parts of the first set of weights that is there. No set may be there only in part."""
    # If both safetensors and PyTorch have an index, the PyTorch shards are often left out on purpose.
    preferred = [name for name in indices if ".safetensors." in name] or indices[:1]
    parts = {name: [parent(name) + part for part in _parts(files[name])] for name in preferred}

    # So is one of two sets of safetensors, such as Mistral's `consolidated` beside `model`.
    begun = [name for name in preferred if not files.keys().isdisjoint(parts[name])] or preferred
    for name in begun:
        _refuse_missing(files, parts[name], f"{name} names")
    return parts[begun[0]]


def _is_read(file: Path) -> bool:
    return file.suffix in _READABLE or format_of(file) != "other"


def _parts(index: Path) -> list[str]:
    """The files that a weights index names; empty for any other index."""
    if index.stat().st_size > HEADER_LIMIT:
        raise FormatError(f"{index.name} is too large", expected=f"at most {HEADER_LIMIT} bytes")
    return shards_of(read_json(index.read_bytes(), index.name), index.name)


def shards_of(index: Mapping[str, Any], where: str) -> list[str]:
    """The file names in the `weight_map` of a parsed index."""
    names: Any = index.get("weight_map", {})
    if not isinstance(names, dict) or any(
        not isinstance(name, str) for name in cast("dict[str, object]", names).values()
    ):
        raise FormatError(f"{where}: weight_map must map tensors to files")
    return sorted(set(cast("dict[str, str]", names).values()))


def _refuse_missing(files: Mapping[str, Path], parts: list[str], who: str) -> None:
    if missing := [part for part in parts if part not in files]:
        more = f" and {len(missing) - 1} more" if len(missing) > 1 else ""
        raise WeightsError(
            "the model is incomplete",
            expected=f"{missing[0][:200]}{more}: {who} {len(parts)} files",
            found=f"{len(parts) - len(missing)} of them",
            advice="Finish the download, and give the folder that contains all parts.",
        )


def _refuse_split(headers: Mapping[str, Header]) -> None:
    """Refuse an incomplete split GGUF, recognised by its header regardless of the file name."""
    numbers: dict[tuple[str, object], set[object]] = {}
    for name, header in headers.items():
        split = (parent(name), header.metadata.get("split.count"))
        numbers.setdefault(split, set()).add(header.metadata.get("split.no"))

    for name, header in headers.items():
        count = header.metadata.get("split.count")
        siblings = numbers[parent(name), count]
        if type(count) is int and len(siblings) < count:
            raise WeightsError(
                "the model is incomplete",
                expected=f"{count} parts, as {name} says",
                found=f"{len(siblings)}",
                advice="Finish the download, and give the folder that contains all parts.",
            )
