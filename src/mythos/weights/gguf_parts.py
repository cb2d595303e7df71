"""Join the parts of a split GGUF model into the one file that an engine serves. No tensor's bytes change."""

from __future__ import annotations

import os
import struct
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from mythos.errors import WeightsError
from mythos.weights.gguf import read_entries, read_gguf

_CHUNK: Final = 4 << 20


def join_parts(parts: Sequence[Path], target: Path) -> Path:
    """Write the parts, in their order, to `target` and return it. The first part has the metadata.

    Raises:
        FormatError, WeightsError: a part is damaged, or they are not one model.
    """
    headers = [read_gguf(part) for part in parts]
    alignment = int(headers[0].metadata.get("general.alignment", 32))
    tensors = [tensor for header in headers for tensor in header.tensors]
    places = [(header.metadata.get("split.no"), header.metadata.get("split.count")) for header in headers]
    if places != [(number, len(parts)) for number in range(len(parts))] or len(tensors) != headers[
        0
    ].metadata.get("split.tensors.count"):
        raise WeightsError(f"the parts of {target.name} do not make one model")
    entries = [read_entries(part) for part in parts]
    metadata = [entry for key, entry in entries[0][0].items() if not key.startswith("split.")]
    head = [b"GGUF", struct.pack("<IQQ", 3, len(tensors), len(metadata)), *metadata]
    offset = 0
    for tensor, description in zip(tensors, (item for _, items in entries for item in items), strict=True):
        head.append(description[:-8] + struct.pack("<Q", offset))  # a description ends with its offset
        offset += tensor.size + -tensor.size % alignment
    with target.open("wb") as joined:
        joined.writelines(head)
        for part, header in zip(parts, headers, strict=True):
            with part.open("rb") as source:
                for tensor in header.tensors:
                    joined.write(bytes(-joined.tell() % alignment))
                    source.seek(tensor.offset)
                    for done in range(0, tensor.size, _CHUNK):
                        joined.write(source.read(min(_CHUNK, tensor.size - done)))
        joined.write(bytes(-joined.tell() % alignment))
        joined.flush()
        os.fsync(joined.fileno())
    return target
