"""The GGUF header: metadata, then tensor descriptions, then aligned tensor data.

Source: the GGUF specification of the ggml project (versions 2 and 3, little-endian); block sizes from ggml.h,
commit d99724f2. Every count and length is checked against what is left of the file and against a
limit before anything of that size is read.
"""

from __future__ import annotations

import struct
from dataclasses import replace
from itertools import chain, pairwise, repeat
from math import prod
from pathlib import Path
from typing import BinaryIO, Final

from mythos.errors import FormatError, WeightsError
from mythos.units import Bytes
from mythos.weights.header import Header, Tensor
from mythos.weights.placeholders import refuse_page

HEADER_LIMIT: Final = 256 << 20
COUNT_LIMIT: Final = 1 << 20
KEY_LIMIT: Final = 65_535
NAME_LIMIT: Final = 64
DIMENSIONS: Final = 4

_MAGIC: Final = b"GGUF"
_MAGIC_AND_VERSION_BYTES: Final = 8
_VERSIONS: Final = frozenset({2, 3})
_DEFAULT_ALIGNMENT: Final = 32
_MIN_ALIGNMENT: Final = 8
_MAX_ALIGNMENT: Final = 1 << 20
_MAX_ELEMENTS: Final = (1 << 63) - 1
_UINT32: Final = "<I"
_UINT64: Final = "<Q"

# The types of metadata values.
_INT32_TYPE: Final = 5
_TEXT_TYPE: Final = 8
_ARRAY_TYPE: Final = 9
_SCALAR_FORMATS: Final = {
    0: "<B",
    1: "<b",
    2: "<H",
    3: "<h",
    4: "<I",
    5: "<i",
    6: "<f",
    7: "<?",
    10: "<Q",
    11: "<q",
    12: "<d",
}
_TYPE_NAMES: Final = {
    0: "u8",
    1: "i8",
    2: "u16",
    3: "i16",
    4: "u32",
    5: "i32",
    6: "f32",
    7: "bool",
    8: "text",
    10: "u64",
    11: "i64",
    12: "f64",
}

# The types of tokens that are not ordinary text.
CONTROL: Final = 3
USER_DEFINED: Final = 4

BLOCKS: Final = {  # type: (name, numbers in a block, bytes of a block)
    0: ("F32", 1, 4),
    1: ("F16", 1, 2),
    2: ("Q4_0", 32, 18),
    3: ("Q4_1", 32, 20),
    6: ("Q5_0", 32, 22),
    7: ("Q5_1", 32, 24),
    8: ("Q8_0", 32, 34),
    9: ("Q8_1", 32, 36),
    10: ("Q2_K", 256, 84),
    11: ("Q3_K", 256, 110),
    12: ("Q4_K", 256, 144),
    13: ("Q5_K", 256, 176),
    14: ("Q6_K", 256, 210),
    15: ("Q8_K", 256, 292),
    16: ("IQ2_XXS", 256, 66),
    17: ("IQ2_XS", 256, 74),
    18: ("IQ3_XXS", 256, 98),
    19: ("IQ1_S", 256, 50),
    20: ("IQ4_NL", 32, 18),
    21: ("IQ3_S", 256, 110),
    22: ("IQ2_S", 256, 82),
    23: ("IQ4_XS", 256, 136),
    24: ("I8", 1, 1),
    25: ("I16", 1, 2),
    26: ("I32", 1, 4),
    27: ("I64", 1, 8),
    28: ("F64", 1, 8),
    29: ("IQ1_M", 256, 56),
    30: ("BF16", 1, 2),
    34: ("TQ1_0", 256, 54),
    35: ("TQ2_0", 256, 66),
    39: ("MXFP4", 32, 17),
    40: ("NVFP4", 64, 36),
    41: ("Q1_0", 128, 18),
    42: ("Q2_0", 64, 18),
}
"""A tensor of an unlisted type is assumed to extend to the start of the next tensor."""


def read_gguf(path: Path) -> Header:
    """Read and check a GGUF header; tensor bytes are not read.

    Raises:
        FormatError: the file is not GGUF 2 or 3, or has an impossible count or length, a duplicate name, or
            tensors that overlap or are not aligned.
        WeightsError: the file ends before its header or its last tensor, or is no model at all.
    """
    refuse_page(path)
    size = path.stat().st_size

    with open(path, "rb") as file:
        reader = _Reader(file, size, path.name)
        magic = reader.take(len(_MAGIC))
        version = reader.integer(_UINT32) if magic == _MAGIC else None
        if version is None or version not in _VERSIONS:
            raise FormatError(f"{path.name} is not GGUF", expected="GGUF version 2 or 3, little-endian")

        tensor_count = reader.count("tensors")
        key_count = reader.count("metadata keys")

        metadata: dict[str, str | int | float | bool] = {"GGUF.version": version}
        for _ in range(key_count):
            key = reader.text(KEY_LIMIT)
            if key in metadata:
                raise FormatError(f"{path.name}: the key {key[:100]!r} appears twice")
            metadata[key] = reader.value()

        descriptions = [reader.tensor() for _ in range(tensor_count)]

    alignment = _alignment(metadata.get("general.alignment", _DEFAULT_ALIGNMENT), path.name)
    padding = -reader.position % alignment  # The tensor data begins at the next multiple of the alignment.
    data_start = reader.position + padding

    tensors = _place_tensors(descriptions, data_start, alignment, size, path.name)
    return Header("gguf", metadata, tensors, data_start)


def _alignment(value: object, where: str) -> int:
    """Return the alignment that the metadata states, if it is a power of two within the limits."""
    # A power of two has exactly one bit set.
    if type(value) is not int or not _MIN_ALIGNMENT <= value <= _MAX_ALIGNMENT or value.bit_count() != 1:
        raise FormatError(f"{where}: an impossible alignment", found=str(value))
    return value


def read_tokens(path: Path) -> list[tuple[str, int]]:
    """Return the tokenizer's tokens with their types. Special tokens such as `<|im_start|>` are `CONTROL`.

    Raises:
        FormatError, WeightsError: as `read_gguf`.
    """
    with open(path, "rb") as file:
        tokens, _ = tokenizer_of(file, path.stat().st_size, path.name)
    return tokens


def tokenizer_of(file: BinaryIO, size: int, name: str) -> tuple[list[tuple[str, int]], list[str]]:
    """Read from an open file of this size the tokens, as `read_tokens` does, and the chat templates.

    It takes no path, so that a sealed file can be read while it is decrypted.
    """
    reader = _Reader(file, size, name)
    reader.take(_MAGIC_AND_VERSION_BYTES)
    reader.count("tensors")
    key_count = reader.count("metadata keys")

    words: list[str] = []
    token_types: list[int] = []
    templates: list[str] = []
    for _ in range(key_count):
        key = reader.text(KEY_LIMIT)
        if key == "tokenizer.ggml.tokens":
            words = reader.texts()
        elif key == "tokenizer.ggml.token_type":
            token_types = reader.integers()
        elif key.startswith("tokenizer.chat_template"):
            templates.append(str(reader.value()))
        else:
            reader.value()

    padded_types = chain(token_types, repeat(0))  # a token without a type is undefined, which is 0
    return list(zip(words, padded_types, strict=False)), templates


def read_entries(path: Path) -> tuple[dict[str, bytes], list[bytes]]:
    """Return the bytes of each metadata entry by its key, and those of each tensor's description.

    The parts of a split model are joined from these bytes, since `read_gguf` drops the items of arrays. The
    file must have passed `read_gguf`.
    """
    with open(path, "rb") as file:
        reader = _Reader(file, path.stat().st_size, path.name)
        reader.take(_MAGIC_AND_VERSION_BYTES)
        tensor_count = reader.count("tensors")
        key_count = reader.count("metadata keys")

        # A first pass finds where each entry ends.
        keys: list[str] = []
        boundaries = [reader.position]
        for _ in range(key_count):
            keys.append(reader.text(KEY_LIMIT))
            reader.value()
            boundaries.append(reader.position)
        for _ in range(tensor_count):
            reader.tensor()
            boundaries.append(reader.position)

        file.seek(boundaries[0])
        entries = [file.read(end - start) for start, end in pairwise(boundaries)]

    metadata_entries = dict(zip(keys, entries[:key_count], strict=True))
    return metadata_entries, entries[key_count:]


def _place_tensors(
    descriptions: list[Tensor], data_start: int, alignment: int, size: int, where: str
) -> tuple[Tensor, ...]:
    """Check that the tensors are aligned, lie in the file and do not overlap.

    The offsets of the descriptions count from `data_start`, and those of the result from the file's start.
    """
    by_offset = sorted(descriptions, key=lambda tensor: tensor.offset)
    next_offsets = [tensor.offset for tensor in by_offset[1:]]
    next_offsets.append(size - data_start)  # The last tensor is followed by the end of the file.

    placed: dict[str, Tensor] = {}
    end = 0
    for tensor, next_offset in zip(by_offset, next_offsets, strict=False):
        if tensor.name in placed:
            raise FormatError(f"{where}: the tensor {tensor.name!r} appears twice")
        if tensor.offset % alignment or tensor.offset < end:
            raise FormatError(
                f"{where}: {tensor.name!r} overlaps another tensor or is not aligned",
                expected=f"a multiple of {alignment} from {end}",
                found=f"{tensor.offset}",
            )

        # A tensor of a type that `BLOCKS` lacks has no size yet, and is taken to reach the next tensor.
        tensor_size = tensor.size or Bytes(max(1, next_offset - tensor.offset))
        placed[tensor.name] = replace(tensor, offset=data_start + tensor.offset, size=tensor_size)
        end = tensor.offset + tensor_size

    if descriptions and data_start + end > size:  # the first part of a split model may hold metadata alone
        raise WeightsError(f"{where} is cut short", expected=f"{data_start + end} bytes", found=f"{size}")

    return tuple(placed[tensor.name] for tensor in descriptions)


class _Reader:
    """Reads the values of a header from a file of `size` bytes, and never beyond `HEADER_LIMIT`."""

    def __init__(self, file: BinaryIO, size: int, where: str) -> None:
        self._file = file
        self._limit = min(size, HEADER_LIMIT)
        self._where = where
        self.position = 0

    def take(self, count: int) -> bytes:
        """Read this many bytes. Every other method reads through this one, which checks the limit."""
        if count > self._limit - self.position:
            raise WeightsError(
                f"{self._where} ends inside its header, or the header is too long",
                expected=f"{count} bytes more",
                found=f"{self._limit - self.position}",
            )

        self.position += count
        return self._file.read(count)

    def number(self, struct_format: str) -> int | float | bool:
        """Read one value in this format of the module `struct`."""
        data = self.take(struct.calcsize(struct_format))
        return struct.unpack(struct_format, data)[0]

    def integer(self, struct_format: str) -> int:
        return int(self.number(struct_format))

    def count(self, what: str) -> int:
        """Read how many things follow; `what` names them in an error."""
        count = self.integer(_UINT64)
        if count > COUNT_LIMIT:
            raise FormatError(
                f"{self._where}: too many {what}", expected=f"at most {COUNT_LIMIT}", found=f"{count}"
            )
        return count

    def text(self, limit: int) -> str:
        """Read a string of at most `limit` bytes, which must be UTF-8."""
        length = self.integer(_UINT64)
        if length > limit:
            raise FormatError(
                f"{self._where}: a string is too long", expected=f"at most {limit}", found=f"{length}"
            )

        try:
            return self.take(length).decode()
        except UnicodeDecodeError as error:
            raise FormatError(f"{self._where}: a string is not UTF-8", found=f"byte {error.start}") from error

    def value(self) -> str | int | float | bool:
        """Read a metadata value with its type. An array is skipped, and described as `type[count]`."""
        value_type = self.integer(_UINT32)
        if value_type == _TEXT_TYPE:
            return self.text(HEADER_LIMIT)
        if value_type == _ARRAY_TYPE:
            return self._skip_array()

        if value_type not in _SCALAR_FORMATS:
            raise FormatError(f"{self._where}: an unknown metadata type", found=f"{value_type}")
        return self.number(_SCALAR_FORMATS[value_type])

    def texts(self) -> list[str]:
        """Read an array of strings. Bytes that are not UTF-8 are replaced."""
        if not self._begins_array_of(_TEXT_TYPE):
            raise FormatError(f"{self._where}: its tokens are not strings")

        texts: list[str] = []
        for _ in range(self.count("tokens")):
            length = self.integer(_UINT64)
            texts.append(self.take(length).decode(errors="replace"))
        return texts

    def integers(self) -> list[int]:
        """Read an array of 32-bit numbers, which is how a file gives the types of its tokens."""
        if not self._begins_array_of(_INT32_TYPE):
            raise FormatError(f"{self._where}: its token types are not numbers")

        count = self.count("kinds of tokens")
        array = struct.Struct(f"<{count}i")
        return list(array.unpack(self.take(array.size)))

    def _begins_array_of(self, expected_item_type: int) -> bool:
        """Read the type of the next value, and tell whether it is an array of these items."""
        value_type = self.integer(_UINT32)
        item_type = self.integer(_UINT32)
        return value_type == _ARRAY_TYPE and item_type == expected_item_type

    def _skip_array(self) -> str:
        """Read past an array, and return only its type and length, as `type[count]`."""
        item_type = self.integer(_UINT32)
        count = self.integer(_UINT64)

        if item_type in _SCALAR_FORMATS:
            self.take(count * struct.calcsize(_SCALAR_FORMATS[item_type]))
        elif item_type == _TEXT_TYPE:
            self._skip_texts(count)
        else:
            raise FormatError(f"{self._where}: an array of an unknown type", found=f"{item_type}")

        return f"{_TYPE_NAMES[item_type]}[{count}]"

    def _skip_texts(self, count: int) -> None:
        """Read past so many texts. A count that the file cannot hold is refused at once."""
        fewest_bytes = count * struct.calcsize(_UINT64)  # even an empty text has its length
        if fewest_bytes > self._limit - self.position:
            raise WeightsError(f"{self._where}: an array is longer than the file", found=f"{count} texts")

        for _ in range(count):
            length = self.integer(_UINT64)
            self.take(length)

    def tensor(self) -> Tensor:
        """Read a tensor's description. Its size is 0 if `BLOCKS` does not list its type."""
        name = self.text(NAME_LIMIT)
        dimensions = self.integer(_UINT32)
        if not 1 <= dimensions <= DIMENSIONS:
            raise FormatError(f"{self._where}: {name!r} has {dimensions} dimensions", expected="1 to 4")

        shape = tuple(self.integer(_UINT64) for _ in range(dimensions))
        tensor_type = self.integer(_UINT32)
        offset = self.integer(_UINT64)

        # Numbers are stored in blocks of a fixed size, and each row must consist of whole blocks.
        dtype, block_elements, block_bytes = BLOCKS.get(tensor_type, (f"type {tensor_type}", 1, 0))
        elements = prod(shape)
        if not 0 < elements <= _MAX_ELEMENTS or shape[0] % block_elements:
            raise FormatError(
                f"{self._where}: {name!r} has an impossible shape",
                expected=f"a first extent that is a multiple of {block_elements}",
                found=str(shape),
            )

        block_count = elements // block_elements
        return Tensor(name, dtype, shape, offset, Bytes(block_count * block_bytes))
