"""The sampler hook checks llama.cpp's memory before it writes there. A stand-in plays the library."""

import ctypes
from types import SimpleNamespace

import pytest

from mythos.engines import native
from mythos.errors import EngineError

STOCK_APPLY = 1234


@pytest.mark.parametrize(
    ("permissions", "start", "accept", "cause"),
    [
        ("r--p", 0, 0, "read-only"),
        ("r-xp", 0, 0, "read-only"),
        ("rw-p", 1, 0, "read-only"),
        ("rw-p", -64, 0, "read-only"),
        ("rw-p", 0, 1, "another layout"),
        ("rw-p", 0, 0, "cannot be replaced"),
        ("rw-p", -63, 0, "cannot be replaced"),
    ],
)
def test_a_sampler_that_is_read_only_or_unknown_is_refused_and_left_as_it_was(
    monkeypatch, permissions, start, accept, cause
):
    interface = (ctypes.c_void_p * 3)(0, accept, STOCK_APPLY)
    sampler = ctypes.c_void_p(ctypes.addressof(interface))
    freed = []
    library = SimpleNamespace(
        llama_sampler_init_mirostat_v2=lambda *_: ctypes.addressof(sampler),
        llama_sampler_apply=lambda _, candidates: setattr(candidates, "selected", 1),
        llama_sampler_free=freed.append,
    )
    monkeypatch.setattr(native, "_library", lambda: library)

    first = sampler.value + start
    maps = f"10-20 rw-p 0 00:00 0\n{first:x}-{first + 64:x} {permissions} 0 00:00 0 /wheel/llama.so\n"
    monkeypatch.setattr(native, "Path", lambda _: SimpleNamespace(read_bytes=maps.encode))

    with pytest.raises(EngineError) as refused:
        native.SamplerHook()

    assert cause in refused.value.found
    assert (interface[2], freed) == (STOCK_APPLY, [ctypes.addressof(sampler)])
