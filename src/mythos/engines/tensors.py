"""The tensors of a sealed checkpoint as PyTorch tensors, decrypted when they are asked for."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

import torch

from mythos.custody import SealedCheckpoint
from mythos.errors import WeightsError

_DTYPES: Final = {
    "BOOL": "bool",
    "U8": "uint8",
    "I8": "int8",
    "U16": "uint16",
    "I16": "int16",
    "U32": "uint32",
    "I32": "int32",
    "U64": "uint64",
    "I64": "int64",
    "F16": "float16",
    "BF16": "bfloat16",
    "F32": "float32",
    "F64": "float64",
    "C64": "complex64",
    "F8_E4M3": "float8_e4m3fn",
    "F8_E4M3FNUZ": "float8_e4m3fnuz",
    "F8_E5M2": "float8_e5m2",
    "F8_E5M2FNUZ": "float8_e5m2fnuz",
    "F8_E8M0": "float8_e8m0fnu",
    "F4": "float4_e2m1fn_x2",
}


def load_tensor(checkpoint: SealedCheckpoint, name: str) -> torch.Tensor:
    """Decrypt one tensor into the memory that PyTorch then uses.

    Raises:
        SealError: a segment that holds it was changed.
        WeightsError: PyTorch has no such number type.
    """
    entry = checkpoint.tensors[name]
    dtype = _dtype(checkpoint, name)
    shape = list(entry.shape)
    if entry.dtype == "F4":  # safetensors counts numbers, PyTorch counts pairs
        shape[-1] //= 2
    if entry.size == 0:
        return torch.empty(shape, dtype=dtype, device="cpu")
    return torch.frombuffer(checkpoint.read_tensor(name), dtype=dtype).reshape(shape)


@dataclass(frozen=True, slots=True)
class LazyTensor:
    """Stands in for a tensor until it is indexed, as a slice from `safetensors.safe_open` does."""

    checkpoint: SealedCheckpoint
    name: str

    def __getitem__(self, index: Any) -> torch.Tensor:
        return load_tensor(self.checkpoint, self.name)[index]

    @property
    def dtype(self) -> torch.dtype:
        """The number type."""
        return _dtype(self.checkpoint, self.name)

    def is_floating_point(self) -> bool:
        """Transformers asks this when config.json names no number type."""
        return self.dtype.is_floating_point


def _dtype(checkpoint: SealedCheckpoint, name: str) -> torch.dtype:
    stored = checkpoint.tensors[name].dtype
    dtype = getattr(torch, _DTYPES.get(stored, ""), None)
    if dtype is None:
        raise WeightsError(f"tensor {name[:100]!r} has a number type that PyTorch lacks", found=stored)
    return dtype
