"""Recognise the draft models that lie beside a model, for speculative decoding.

A draft model is a model of its own, so its tensors may have the same names as the main model's. Nothing in a
file tells it from a second copy of the main weights, which must not reach a hub. So its path has to say so.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from mythos.custody.plaintext import PlainFile
from mythos.weights import format_of, read_header
from mythos.weights.contents import parent
from mythos.weights.header import Header

_DRAFT: Final = re.compile(r"draft|eagle|medusa|mtp|speculat", re.IGNORECASE)


def draft_headers(files: Mapping[str, PlainFile], loaded: Mapping[str, Header]) -> dict[str, Header]:
    """Read the headers of the draft models' weight files, by name.

    `loaded` are the files that a loader would read. One of those is a draft model only if it repeats the name
    of a tensor of the others, since a file such as `mtp.safetensors` can also be a shard of the main model.
    """
    named = [name for name, file in files.items() if _DRAFT.search(name) and format_of(file.path) != "other"]
    main_tensors = {tensor.name for name in loaded.keys() - set(named) for tensor in loaded[name].tensors}
    clashing = [name for name in named if name in loaded and _has_any(loaded[name], main_tensors)]

    # The other shards of a draft model go with the one that clashes.
    chosen = named if clashing else [name for name in named if name not in loaded]
    return {name: loaded.get(name) or read_header(files[name].path) for name in chosen}


def by_folder(headers: Mapping[str, Header]) -> list[dict[str, Header]]:
    """Group weight files by their folder, in which a matrix and its scales lie together."""
    folders: dict[str, dict[str, Header]] = {}
    for name, header in headers.items():
        folders.setdefault(parent(name), {})[name] = header
    return list(folders.values())


def _has_any(header: Header, tensors: set[str]) -> bool:
    return any(tensor.name in tensors for tensor in header.tensors)
