"""The safetensors header: eight bytes of length, then JSON, then the tensors without gaps.

Source: the format section of the safetensors README and its reference reader, which limits the header to
100 MB, refuses overlaps and holes, and wants the whole file covered.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from math import prod
from pathlib import Path
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos.errors import FormatError, WeightsError
from mythos.units import Bytes
from mythos.weights.header import Header, Tensor
from mythos.weights.placeholders import refuse_page

SINGLE: Final = "model.safetensors"
"""The name of a model's weights, if they are one file."""
INDEX: Final = "model.safetensors.index.json"
"""The name of the file that lists the shards otherwise."""

HEADER_LIMIT: Final = 100_000_000
_LENGTH_BYTES: Final = 8
_MAX_NUMBER: Final = (1 << 63) - 1
BITS: Final = {
    "BOOL": 8,
    "U8": 8,
    "I8": 8,
    "F8_E5M2": 8,
    "F8_E4M3": 8,
    "F8_E8M0": 8,
    "F4": 4,
    "F6_E2M3": 6,
    "F6_E3M2": 6,
    "I16": 16,
    "U16": 16,
    "F16": 16,
    "BF16": 16,
    "I32": 32,
    "U32": 32,
    "F32": 32,
    "I64": 64,
    "U64": 64,
    "F64": 64,
    "C64": 64,
    "F8_E4M3FNUZ": 8,
    "F8_E5M2FNUZ": 8,
}
"""Bits per number. A tensor of an unlisted type is assumed to fill its byte range."""

_TYPE: Final = re.compile(r"[A-Z][A-Z0-9_]{0,39}\Z", re.ASCII)


def read_safetensors(path: Path) -> Header:
    """Read and check a safetensors header; tensor bytes are not read.

    Raises:
        FormatError: the header has an impossible length, duplicate keys, a shape that does not fill its
            range, a gap or an overlap.
        WeightsError: the file ends before its last tensor, or is no model at all.
    """
    refuse_page(path)
    with open(path, "rb") as file:

        def read(offset: int, length: int) -> bytes:
            return os.pread(file.fileno(), length, offset)

        return parse_safetensors(read, path.stat().st_size, path.name)


def parse_safetensors(read: Callable[[int, int], bytes], size: int, where: str) -> Header:
    """Do as `read_safetensors` does, for `size` bytes that `read(offset, length)` provides.

    It takes no path, so that a sealed file can be read while it is decrypted. `where` names it in errors.
    """
    length = int.from_bytes(read(0, _LENGTH_BYTES), "little")
    max_length = min(size - _LENGTH_BYTES, HEADER_LIMIT)
    if length > max_length:
        raise FormatError(
            f"{where}: the header length is impossible",
            expected=f"at most {max(0, max_length)} bytes",
            found=f"{length}",
        )

    entries = read_json(read(_LENGTH_BYTES, length), where)
    metadata = _metadata(entries.pop("__metadata__", None), where)

    data_start = _LENGTH_BYTES + length
    tensors = [_tensor(name, entry, data_start) for name, entry in entries.items()]
    # An empty tensor must come before another that begins at the same offset, or it would seem to overlap.
    tensors.sort(key=lambda tensor: (tensor.offset, tensor.size))
    _require_exact_cover(tensors, data_start, size, where)

    return Header("safetensors", metadata, tuple(tensors), data_start)


def _metadata(value: Any, where: str) -> dict[str, str]:
    """Return a header's `__metadata__`, which must map text to text."""
    if value is None:  # the reference reader takes null for no metadata
        return {}

    if isinstance(value, dict):
        metadata = cast("dict[str, Any]", value)
        if all(isinstance(item, str) for item in metadata.values()):
            return metadata
    raise FormatError(f"{where}: __metadata__ must map text to text")


def _require_exact_cover(tensors: list[Tensor], data_start: int, size: int, where: str) -> None:
    """Require that each byte after the header belongs to exactly one of these tensors, which are sorted."""
    end = data_start
    for tensor in tensors:
        if tensor.offset != end:
            raise FormatError(
                f"{where}: {tensor.name!r} overlaps another tensor or leaves a gap",
                expected=f"its first byte at {end}",
                found=f"{tensor.offset}",
            )
        end += tensor.size

    if end > size:
        raise WeightsError(f"{where} is cut short", expected=f"{end} bytes", found=f"{size}")
    if end < size:
        raise FormatError(f"{where} has bytes that belong to no tensor", expected=f"{end}", found=f"{size}")


def read_json(raw: bytes, where: str) -> dict[str, Any]:
    """Parse a JSON object without duplicate keys; `FormatError` for anything else."""
    body = strict_json.loads(raw, where=f"{where}: the header")
    # JSON allows white space before the brace, but the safetensors format does not.
    if not isinstance(body, dict) or raw[:1] != b"{":
        raise FormatError(f"{where}: the header is not a JSON object")
    return cast("dict[str, Any]", body)


def _tensor(name: str, entry: Any, data_start: int) -> Tensor:
    """Check one entry of the header, whose offsets count from `data_start`."""
    subject = f"tensor {name[:100]!r}"
    try:
        dtype = entry["dtype"]
        shape = entry["shape"]
        begin, end = entry["data_offsets"]
        numbers: list[Any] = [*shape, begin, end]
        if set(entry) != {"dtype", "shape", "data_offsets"} or not isinstance(dtype, str):
            raise ValueError("unexpected keys")
    except (TypeError, KeyError, ValueError) as error:
        raise FormatError(f"{subject} is not described", expected="dtype, shape and data_offsets") from error

    are_integers = set(map(type, numbers)) == {int}  # unlike `isinstance`, this refuses true and false
    if not are_integers or min(numbers) < 0 or max(numbers) > _MAX_NUMBER or begin > end:
        raise FormatError(f"{subject} has an impossible shape or range", found=str(numbers)[:100])

    if _TYPE.match(dtype) is None:
        raise FormatError(f"{subject} has an impossible type", found=repr(dtype[:40]))

    if dtype in BITS:
        needed_bits = prod(shape) * BITS[dtype]
        range_bits = (end - begin) * 8
        if needed_bits != range_bits:
            raise FormatError(
                f"{subject} does not fill its range", expected=f"{needed_bits} bits", found=f"{range_bits}"
            )

    return Tensor(name, dtype, tuple(shape), data_start + begin, Bytes(end - begin))
