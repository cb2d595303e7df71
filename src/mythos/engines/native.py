"""llama.cpp's C interface through ctypes: a sampler written in Python, a vocabulary, and a sequence's logits.

This is the only file that knows the layout of the library's structs. It is checked before use.

The library's server accepts no custom sampler, but it has one that the hub never offers: Mirostat 2, which
receives all logits unfiltered. `SamplerHook` replaces that sampler's `apply` function and uses its seed as
the handle of a request. Batching and the prompt cache remain the server's, and a request for the stock
sampler runs none of this code.
"""

from __future__ import annotations

import contextlib
import ctypes
import functools
import importlib
import importlib.metadata
import itertools
import weakref
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from ctypes import POINTER, c_bool, c_char_p, c_float, c_int32, c_int64, c_size_t, c_uint32, c_void_p
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Final

import numpy as np
from llguidance import LLTokenizer, TokenizerWrapper

from mythos.engines.contract import Logits
from mythos.engines.generation import set_environment
from mythos.errors import EngineError, InputError

VERSION: Final = "2026.10.11549"
"""The release of xllamacpp whose structs are described here."""

CACHE_TYPES: Final = 30, 1
"""Of the KV cache: bfloat16 keys and float16 values. With float16 keys the library picks attention kernels by
batch size, and they round differently. Bfloat16 values would be converted row by row, which is slow."""

_BATCH_TOKENS: Final = 128
_TOKEN_DATA: Final = np.dtype([("id", "i4"), ("logit", "f4"), ("p", "f4")])
_MODEL_FLAGS_WORD: Final = 18
"""The 32-bit word of llama_model_params whose first byte is `vocab_only`."""
_DEFAULT_MODEL_FLAGS: Final = 1 << 16
_VOCAB_ONLY: Final = 1
_MAX_TOKEN_BYTES: Final = 4096
_LIKELIEST_TOKEN: Final = 1  # of the three in `SamplerHook._probe`
_LEAST_LIKELY_TOKEN: Final = 2
_SENTENCEPIECE: Final = 1
_BYTE_ATTRIBUTE: Final = 1 << 5  # an attribute of tokens
_SILENCE: Final = ctypes.CFUNCTYPE(None, c_int32, c_char_p, c_void_p)(lambda *_: None)
_CONTEXT_FIELDS: Final = {  # llama_context_params: the index of the 32-bit word, and its default
    "n_ctx": (0, 512),
    "n_batch": (1, 2048),
    "n_ubatch": (2, 512),
    "n_threads": (7, 4),
    "n_threads_batch": (8, 4),
    "type_k": (26, 1),
    "type_v": (27, 1),
}


class _Candidates(ctypes.Structure):
    """llama_token_data_array."""

    _fields_ = [("data", c_void_p), ("size", c_size_t), ("selected", c_int64), ("sorted", c_bool)]


class _Interface(ctypes.Structure):
    """The beginning of llama_sampler_i."""

    _fields_ = [("name", c_void_p), ("accept", c_void_p), ("apply", c_void_p)]


class _Params(ctypes.Structure):
    """Room for llama_model_params or llama_context_params, which are passed by value."""

    _fields_ = [("words", c_int32 * 128)]


class _Batch(ctypes.Structure):
    """llama_batch."""

    _fields_ = [
        ("n_tokens", c_int32),
        ("token", c_void_p),
        ("embd", c_void_p),
        ("pos", c_void_p),
        ("n_seq_id", c_void_p),
        ("seq_id", c_void_p),
        ("logits", c_void_p),
    ]


_SIGNATURES: Final[dict[str, tuple[Any, ...]]] = {  # the result, then the arguments
    "llama_sampler_init_mirostat_v2": (c_void_p, c_uint32, c_float, c_float),
    "llama_sampler_get_seed": (c_uint32, c_void_p),
    "llama_sampler_apply": (None, c_void_p, POINTER(_Candidates)),
    "llama_sampler_free": (None, c_void_p),
    "llama_model_default_params": (_Params,),
    "llama_context_default_params": (_Params,),
    "llama_model_load_from_file": (c_void_p, c_char_p, _Params),
    "llama_model_get_vocab": (c_void_p, c_void_p),
    "llama_model_free": (None, c_void_p),
    "llama_init_from_model": (c_void_p, c_void_p, _Params),
    "llama_free": (None, c_void_p),
    "llama_vocab_n_tokens": (c_int32, c_void_p),
    "llama_vocab_is_eog": (c_bool, c_void_p, c_int32),
    "llama_token_to_piece": (c_int32, c_void_p, c_int32, c_char_p, c_int32, c_int32, c_bool),
    "llama_vocab_type": (c_int32, c_void_p),
    "llama_vocab_get_attr": (c_int32, c_void_p, c_int32),
    "llama_vocab_bos": (c_int32, c_void_p),
    "llama_tokenize": (c_int32, c_void_p, c_char_p, c_int32, c_void_p, c_int32, c_bool, c_bool),
    "llama_log_set": (None, c_void_p, c_void_p),
    "llama_get_memory": (c_void_p, c_void_p),
    "llama_memory_clear": (None, c_void_p, c_bool),
    "llama_memory_seq_rm": (c_bool, c_void_p, c_int32, c_int32, c_int32),
    "llama_memory_seq_pos_min": (c_int32, c_void_p, c_int32),
    "llama_decode": (c_int32, c_void_p, _Batch),
    "llama_get_logits_ith": (POINTER(c_float), c_void_p, c_int32),
}


def _unsupported(found: str) -> EngineError:
    """Return the error for a build of llama.cpp that differs from the one this module was written for."""
    return EngineError(
        "this build of llama.cpp does not support re-checkable sampling",
        expected=f"xllamacpp {VERSION}",
        found=found,
        advice="Install that release from its wheel.",
    )


@functools.cache
def _library() -> ctypes.CDLL:
    """Load llama.cpp, and declare the types of the functions that are used here."""
    version = importlib.metadata.version("xllamacpp")
    if version != VERSION:
        raise _unsupported(version)

    set_environment()
    extension = importlib.import_module("xllamacpp.xllamacpp")
    library = ctypes.CDLL(extension.__file__)

    for name, (result_type, *argument_types) in _SIGNATURES.items():
        function = getattr(library, name, None)
        if function is None:
            raise _unsupported(f"no function {name}")
        function.restype = result_type
        function.argtypes = argument_types
    return library


def _writable(address: int) -> bool:
    """Tell whether this process may write to an address, without trying it, which could crash it.

    `SamplerHook` asks before it replaces a function pointer in llama.cpp's memory.
    """
    for line in Path("/proc/self/maps").read_bytes().splitlines():
        span, permissions = line.split()[:2]
        start, end = (int(part, 16) for part in span.split(b"-"))
        if start <= address < end:
            return b"w" in permissions
    return False


class SamplerHook:
    """Lets Python choose the tokens of a request. A process has one: use `sampler_hook()`."""

    def __init__(self) -> None:
        self._library = _library()
        self._handles = itertools.count()
        self._choosers: dict[int, Callable[[Logits], int]] = {}

        # The library keeps only the callback's address, so this attribute has to keep it alive.
        callback_type = ctypes.CFUNCTYPE(None, c_void_p, POINTER(_Candidates))
        self._callback = callback_type(self._apply)

        # For the test in `_install`, Python chooses the least likely token, which Mirostat never would.
        with self.choosing(lambda logits: int(logits.argmin())) as fields:
            # The two numbers are llama.cpp's defaults for Mirostat's target entropy and learning rate.
            sampler = self._library.llama_sampler_init_mirostat_v2(fields["seed"], 5.0, 0.1)
            try:
                self._install(sampler)
            finally:
                self._library.llama_sampler_free(sampler)

    def _install(self, sampler: int) -> None:
        """Replace `apply` in the interface that all Mirostat samplers share, with a test before and after."""
        # A sampler's struct begins with the pointer to its interface.
        interface_address = c_void_p.from_address(sampler).value or 0
        if not _writable(interface_address):
            raise _unsupported("a read-only sampler interface")

        interface = _Interface.from_address(interface_address)
        # If the layout is as described here, Mirostat has no `accept`, has an `apply`, and picks as expected.
        if interface.accept or not interface.apply or self._probe(sampler) != _LIKELIEST_TOKEN:
            raise _unsupported("another layout of the sampler structs")

        original_apply = interface.apply
        interface.apply = ctypes.cast(self._callback, c_void_p).value
        if self._probe(sampler) != _LEAST_LIKELY_TOKEN:
            interface.apply = original_apply
            raise _unsupported("a sampler that cannot be replaced")

    def _probe(self, sampler: int) -> int | None:
        """Return which of three tokens the sampler picks, when their logits lie far apart.

        `_install` learns from this whether Mirostat or Python chooses. None means that no token was selected.
        """
        rows = [(0, 0, 0), (_LIKELIEST_TOKEN, 50, 0), (_LEAST_LIKELY_TOKEN, -50, 0)]  # id, logit, probability
        tokens = np.array(rows, _TOKEN_DATA)
        candidates = _Candidates(data=tokens.ctypes.data, size=len(tokens), selected=-1)
        self._library.llama_sampler_apply(sampler, candidates)

        if not 0 <= candidates.selected < len(tokens):
            return None
        return int(tokens["id"][candidates.selected])

    @contextlib.contextmanager
    def choosing(self, chooser: Callable[[Logits], int]) -> Generator[dict[str, Any]]:
        """Yield the request fields that make the server call `chooser` for each token, on its own thread.

        They select Mirostat 2, whose `apply` this class has replaced. Its 32-bit seed carries the handle by
        which `_apply` finds the chooser, and a temperature of 1 leaves the logits unchanged.
        """
        handle = next(self._handles) % 2**31
        self._choosers[handle] = chooser
        try:
            yield {"mirostat": 2, "seed": handle, "temperature": 1.0}
        finally:
            del self._choosers[handle]

    def _apply(self, sampler: int, pointer: Any) -> None:
        """Select a token among the candidates. The library calls this in place of Mirostat."""
        candidates = pointer.contents
        candidates.selected = 0  # a cancelled request may take another step, and no selection would abort

        handle = self._library.llama_sampler_get_seed(sampler)
        chooser = self._choosers.get(handle)
        if chooser is None:
            return

        # The candidates are all tokens in the order of their ids, so the chosen id is also its index.
        array_type = ctypes.c_char * (candidates.size * _TOKEN_DATA.itemsize)
        tokens = np.frombuffer(array_type.from_address(candidates.data), _TOKEN_DATA)
        candidates.selected = chooser(tokens["logit"].copy())


@functools.cache
def sampler_hook() -> SamplerHook:
    """Install the hook, once.

    Raises:
        EngineError: the library is not the one that this file describes.
    """
    return SamplerHook()


class Vocabulary:
    """The tokenizer of a GGUF file, without its weights. Threads may share it."""

    def __init__(self, path: Path) -> None:
        library = _library()
        self._library = library

        params = library.llama_model_default_params()
        if params.words[_MODEL_FLAGS_WORD] != _DEFAULT_MODEL_FLAGS:
            raise _unsupported("another layout of the model parameters")
        params.words[_MODEL_FLAGS_WORD] |= _VOCAB_ONLY

        model = library.llama_model_load_from_file(bytes(path), params)
        if not model:
            raise EngineError(f"llama.cpp could not load {path.name}")
        weakref.finalize(self, library.llama_model_free, model)

        self._pointer = library.llama_model_get_vocab(model)
        self.size: int = library.llama_vocab_n_tokens(self._pointer)
        if library.llama_vocab_type(self._pointer) == _SENTENCEPIECE:
            self._require_every_byte()

        self.end_tokens = {
            token for token in range(self.size) if library.llama_vocab_is_eog(self._pointer, token)
        }

    def _require_every_byte(self) -> None:
        """Refuse a SentencePiece tokenizer that lacks a token for one of the 256 bytes.

        The library throws at a character that it cannot spell, which through ctypes ends the process.
        """
        byte_tokens = 0
        for token in range(self.size):
            if self._library.llama_vocab_get_attr(self._pointer, token) & _BYTE_ATTRIBUTE:
                byte_tokens += 1

        if byte_tokens < 256:
            raise EngineError("this tokenizer cannot spell every byte, so its answers cannot be re-checked")

    @property
    def table(self) -> LLTokenizer:
        """Return the tokens as llguidance needs them."""
        return self._table

    @functools.cached_property
    def _table(self) -> LLTokenizer:
        """Build the table only when the first grammar needs it, because that takes about a second."""
        spellings: list[bytes] = []
        for token in range(self.size):
            spelling = b"" if token in self.end_tokens else self.token_bytes(token)
            spellings.append(spelling or b"\xff<[%d]>" % token)  # a first byte 0xFF marks a control token

        tokens = _Tokens(
            tokens=spellings,
            eos_token_id=min(self.end_tokens, default=0),
            bos_token_id=None,
            encode=self.encode,
        )
        return LLTokenizer(TokenizerWrapper(tokens))

    def encode(self, text: str, *, start: bool = False) -> list[int]:
        """Tokenise a text with its control words; with `start`, after the model's start token, if any."""
        data = text.encode()
        ids = np.empty(3 * len(data) + 4, np.int32)  # SentencePiece may spell a space as three bytes

        parse_control_words = True
        count = self._library.llama_tokenize(
            self._pointer, data, len(data), ids.ctypes.data, len(ids), start, parse_control_words
        )
        if count < 0:
            raise InputError("The prompt cannot be tokenised.")
        return ids[:count].tolist()

    def prompt_tokens(self, rendered: str, body: Mapping[str, Any]) -> list[int]:
        """Tokenise a request's own `prompt`, or else the one `rendered` from its messages.

        Raises:
            InputError: it is empty, or holds an unknown token.
        """
        prompt: str | list[int] = body.get("prompt", rendered)
        tokens = self.encode(prompt, start=True) if isinstance(prompt, str) else prompt

        start_token = self._library.llama_vocab_bos(self._pointer)
        if "prompt" not in body and tokens[:2] == [start_token, start_token]:
            del tokens[0]  # the template has written the start token too

        if not tokens:
            raise InputError("The prompt is empty.")
        if max(tokens) >= self.size:
            raise InputError(f"The prompt holds token {max(tokens)}; this model has {self.size} tokens.")
        return tokens

    def token_bytes(self, token: int) -> bytes:
        """Return the bytes that a token adds to an answer. The library aborts on an unknown token."""
        buffer = ctypes.create_string_buffer(_MAX_TOKEN_BYTES)
        spell_control_words = False
        length = self._library.llama_token_to_piece(
            self._pointer, token, buffer, len(buffer), 0, spell_control_words
        )
        return ctypes.string_at(buffer, max(length, 0))


class _Tokens(SimpleNamespace):
    """A tokenizer in the form that llguidance's wrapper takes."""

    def __call__(self, text: bytes) -> list[int]:
        return self.encode(text.decode(errors="replace"))


class Model:
    """A GGUF model that computes logits for an auditor. Not thread-safe; close it after use."""

    def __init__(self, path: Path, context: int, threads: int) -> None:
        library = _library()
        self._library = library
        library.llama_log_set(_SILENCE, None)
        context_params = _context_params(context, threads)

        self._model = library.llama_model_load_from_file(bytes(path), library.llama_model_default_params())
        self._context = library.llama_init_from_model(self._model, context_params) if self._model else None
        if not self._context:
            self.close()
            raise EngineError(f"llama.cpp could not load {path.name}")

        self._cached: list[int] = []  # the tokens in the KV cache
        self.size: int = library.llama_vocab_n_tokens(library.llama_model_get_vocab(self._model))

    def close(self) -> None:
        """Free the model."""
        self._library.llama_free(self._context)
        self._library.llama_model_free(self._model)
        self._context = self._model = None

    def logits(
        self, prompt: Sequence[int], answer: Sequence[int], batch: int = _BATCH_TOKENS
    ) -> Iterator[Logits]:
        """Yield the logits from which each token of `answer` was chosen, computed `batch` at a time."""
        if not answer:
            return

        # The logits at a position choose the token after it.
        tokens = [*prompt, *answer[:-1]]
        first_wanted = len(prompt) - 1
        first_uncached = self._reuse(tokens[:first_wanted])

        for start in range(first_uncached, len(tokens), batch):
            ids = np.array(tokens[start : start + batch], np.int32)
            is_wanted = np.arange(start, start + len(ids)) >= first_wanted

            step = _Batch(len(ids), ids.ctypes.data, logits=is_wanted.ctypes.data)
            status = self._library.llama_decode(self._context, step)
            if status != 0:
                raise EngineError("llama.cpp could not compute the logits", found=f"status {status}")
            self._cached += ids.tolist()

            for index in np.flatnonzero(is_wanted).tolist():
                row = self._library.llama_get_logits_ith(self._context, index)
                yield np.ctypeslib.as_array(row, (self.size,)).copy()

    def _reuse(self, prefix: list[int]) -> int:
        """Keep the part of the KV cache that `prefix` begins with, and return its length.

        Those tokens need not be computed again. The cache holds a single sequence, whose number is 0.
        """
        kept = 0
        for token, cached_token in zip(prefix, self._cached, strict=False):
            if token != cached_token:
                break
            kept += 1

        # Recurrent and sliding-window models cannot go back to an earlier position.
        memory = self._library.llama_get_memory(self._context)
        has_beginning = self._library.llama_memory_seq_pos_min(memory, 0) == 0
        was_cut = has_beginning and self._library.llama_memory_seq_rm(memory, 0, kept, -1)  # -1: the end
        if not was_cut:
            self._library.llama_memory_clear(memory, 0)
            kept = 0

        del self._cached[kept:]
        return kept


def _context_params(context: int, threads: int) -> _Params:
    """Fill in llama_context_params, whose fields are addressed by position.

    Each must hold its known default first. Otherwise the struct has another layout, and a wrong field would
    be overwritten.
    """
    key_type, value_type = CACHE_TYPES
    values = {
        "n_ctx": context,
        "n_batch": _BATCH_TOKENS,
        "n_ubatch": _BATCH_TOKENS,
        "n_threads": threads,
        "n_threads_batch": threads,
        "type_k": key_type,
        "type_v": value_type,
    }

    params = _library().llama_context_default_params()
    for name, (word, default) in _CONTEXT_FIELDS.items():
        if params.words[word] != default:
            raise _unsupported(f"another layout of the context parameters at {name}")
        params.words[word] = values[name]
    return params
