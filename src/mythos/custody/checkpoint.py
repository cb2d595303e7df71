"""A sealed Hugging Face folder, decrypted one tensor at a time.

    with SealedCheckpoint(folder, manifest, deks) as checkpoint:
        config = checkpoint.read_json("config.json")
        data = checkpoint.read_tensor("model.norm.weight")    # decrypts only the segments that hold it

Every byte is authenticated before it is returned or parsed.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, Self, cast

from mythos._base import strict_json
from mythos.custody.memory import allocate
from mythos.custody.reader import SealedReader, readers_of
from mythos.custody.sealed import SealManifest
from mythos.errors import FormatError, InputError, WeightsError
from mythos.weights import Tensor
from mythos.weights.contents import shards_of
from mythos.weights.safetensors import INDEX, SINGLE, parse_safetensors

TEXT_LIMIT: Final = 100_000_000
"""The size limit for a configuration, an index or a tokenizer."""


class SealedCheckpoint:
    """The files and tensors of a sealed folder. Threads may share it.

    Args:
        folder: the sealed folder.
        manifest: its manifest.
        deks: the data keys by id, which the caller may wipe afterwards.

    Attributes:
        tensors: the tensors of `model.safetensors`, or of the shards that its index names, in file order.

    Raises:
        SealError: a sealed file is missing or was changed.
        WeightsError, FormatError: the files do not make up one safetensors checkpoint.
    """

    def __init__(self, folder: Path, manifest: SealManifest, deks: Mapping[str, bytes | bytearray]) -> None:
        self._readers = readers_of(folder, manifest, deks)
        self.tensors: dict[str, Tensor] = {}
        self._shard_of: dict[str, str] = {}

        shards = [SINGLE] if SINGLE in self else shards_of(self.read_json(INDEX), INDEX)
        for shard in shards:
            self._list_tensors(shard)

    def _list_tensors(self, shard: str) -> None:
        """Read a shard's header, and note its tensors. No other shard may have one of them."""
        reader = self._reader(shard)
        header = parse_safetensors(reader.read, reader.file.plaintext_bytes, shard)

        for tensor in header.tensors:
            first_shard = self._shard_of.setdefault(tensor.name, shard)
            if first_shard != shard:
                raise FormatError(f"tensor {tensor.name[:100]!r} is in both {first_shard} and {shard}")

            self.tensors[tensor.name] = tensor

    def __contains__(self, file: str) -> bool:
        return file in self._readers

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Drop the keys. Tensors that were read stay valid."""
        self._readers = {}

    def read_tensor(self, name: str) -> memoryview:
        """Return the bytes of one tensor, in new memory that the caller owns."""
        tensor = self.tensors[name]
        reader = self._reader(self._shard_of[name])

        memory = allocate(tensor.size)
        reader.read_into(tensor.offset, memory)
        return memory

    def read_text(self, file: str) -> str:
        """Return the text of a UTF-8 file in the folder."""
        reader = self._reader(file)
        if reader.file.plaintext_bytes > TEXT_LIMIT:
            raise FormatError(f"{file} is too large", expected=f"at most {TEXT_LIMIT} bytes")

        try:
            return reader.read(0, TEXT_LIMIT).decode("utf-8-sig")
        except UnicodeDecodeError:
            raise FormatError(f"{file} is not UTF-8") from None

    def read_json(self, file: str, *, optional: bool = False) -> dict[str, Any]:
        """Return the JSON object in a file, or an empty one if the file is `optional` and absent."""
        if optional and file not in self:
            return {}

        document = strict_json.loads(self.read_text(file), where=file, duplicates=True)
        if not isinstance(document, dict):
            raise FormatError(f"{file} is not a JSON object")

        return cast("dict[str, Any]", document)

    def _reader(self, file: str) -> SealedReader:
        """Return the reader of a file, if the folder has the file and the checkpoint is still open."""
        if not self._readers:
            raise InputError("the sealed checkpoint is closed")
        if file not in self._readers:
            raise WeightsError(f"the sealed folder has no {file[:200]}")

        return self._readers[file]
