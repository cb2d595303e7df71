"""How fast weights are sealed and opened, beside what the machine itself can do, in one run.

    python bench/custody.py [--megabytes N] [--folder DIR] [--width N] [--rounds N]

CPU seconds of this process, so neighbours count little; bytes are 10^6 a megabyte and the figures are GB/s of
one core, the best of five. The first rows are the ceiling: AES-256-GCM over a 4 MiB buffer that stays in the
cache, a copy of memory, SHA-256. Tink is the stock Python package on the same bytes. A folder of four shards is
then sealed on all cores, beside `openssl speed`, and opened into tensors, beside safetensors (extra `torch`).
"""

import argparse
import ctypes
import hashlib
import importlib
import io
import json
import math
import os
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from mythos.custody import SealedCheckpoint
from mythos.custody.integrity import check
from mythos.custody.keys import HpkePrivateKey
from mythos.custody.reader import open_into, open_into_memfd
from mythos.custody.seal import seal
from mythos.custody.sharing import Organisation, combine, split
from mythos.custody.stream import SEGMENT
from mythos.units import Instant
from mythos.weights import identify

ROUNDS = 5


def cpu(call: Callable[[], object]) -> float:
    """The least CPU seconds of several calls."""
    spent: list[float] = []
    for _ in range(ROUNDS):
        began = time.process_time()
        call()
        spent.append(time.process_time() - began)
    return min(spent)


def row(what: str, size: int, call: Callable[[], object]) -> None:
    print(f"{what:58} {size / cpu(call) / 1e9:8.2f} GB/s", flush=True)


def ceiling(size: int) -> None:
    aead, plain = AESGCM(os.urandom(32)), bytearray(os.urandom(SEGMENT - 16))
    sealed, nonce = bytearray(SEGMENT), bytes(12)
    aead.encrypt_into(nonce, plain, None, sealed)
    rounds = max(1, size // SEGMENT)

    def decrypt() -> None:
        for _ in range(rounds):
            aead.decrypt_into(nonce, sealed, None, plain)

    def encrypt() -> None:
        for _ in range(rounds):
            aead.encrypt_into(nonce, plain, None, sealed)

    source, target = memoryview(bytearray(os.urandom(SEGMENT)) * rounds), memoryview(bytearray(size))

    def copy() -> None:
        target[: len(source)] = source

    row("AES-256-GCM encrypt_into, 4 MiB in the cache", rounds * SEGMENT, encrypt)
    row("AES-256-GCM decrypt_into, 4 MiB in the cache", rounds * SEGMENT, decrypt)
    row("copy of memory", len(source), copy)
    row("SHA-256", len(source), lambda: hashlib.sha256(source))


def tink_rows(folder: Path, plain: bytes) -> None:
    streaming: Any = importlib.import_module("tink.streaming_aead")
    tink: Any = importlib.import_module("tink")
    streaming.register()
    template = streaming.streaming_aead_key_templates.AES256_GCM_HKDF_1MB
    primitive = tink.new_keyset_handle(template).primitive(streaming.StreamingAead)
    sealed = folder / "tink"

    def encrypt() -> None:
        with primitive.new_encrypting_stream(open(sealed, "wb"), b"") as stream:
            stream.write(plain)

    def decrypt() -> None:
        with primitive.new_decrypting_stream(io.BytesIO(sealed.read_bytes()), b"") as stream:
            stream.read()

    row("stock tink, AES256_GCM_HKDF_1MB, seal", len(plain), encrypt)
    row("stock tink, AES256_GCM_HKDF_1MB, open", len(plain), decrypt)
    sealed.unlink()


def sealed_rows(folder: Path, plain: bytes) -> None:
    model, count = folder / "weights", [0]
    model.write_bytes(plain)
    identity, size = identify(model), len(plain)
    made: list[Any] = []

    def sealing() -> None:
        count[0] += 1
        out = folder / f"out{count[0]}"
        made[:] = [seal(model, out, identity=identity, release=1, now=Instant.now(), keep=lambda _: None)]

    row("seal (two digests, AES, write, fsync)", size, sealing)
    out = folder / f"out{count[0]}"
    [file], deks = made[0].manifest.files, made[0].deks
    dek = deks[file.dek_id]
    row("custody check (ciphertext tree, no key)", size, lambda: check(out))
    row("open into a sealed memfd", size, lambda: os.close(open_into_memfd(file.within(out), file, dek)))
    buffer = memoryview(bytearray(b"\x01") * size)
    row("open into pre-faulted memory", size, lambda: open_into(file.within(out), file, dek, buffer))
    assert hashlib.sha256(buffer).digest() == hashlib.sha256(plain).digest()
    row("plain file into a memfd (the same without any seal)", size, lambda: os.close(plain_memfd(model)))


def openssl_speed(algorithm: str) -> float:
    """Bytes per CPU second."""
    command = ["openssl", "speed", "-mr", "-seconds", "1", "-bytes", "16384", "-evp", algorithm]
    output = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    return float(next(line for line in output.splitlines() if line.startswith("+F:")).split(":")[-1])


def ratio(what: str, pairs: list[tuple[float, float]]) -> None:
    """Medians of our speed and a peer's, measured in turns."""
    ours, peer = (statistics.median(column) / 1e9 for column in zip(*pairs, strict=True))
    print(f"{what:58} {ours:8.2f} GB/s   {ours / peer:.2f} of {peer:.2f}")


def speed(size: int, call: Callable[[], object]) -> float:
    """Bytes per CPU second of one call, without the time to free its result."""
    began = time.process_time()
    _result = call()
    return size / (time.process_time() - began)


def sharded_rows(folder: Path, size: int, width: int, rounds: int) -> None:
    import torch
    from safetensors.torch import load_file, save_file

    from mythos.engines.tensors import load_tensor

    torch.set_num_threads(1)
    model, out, index = folder / "sharded", folder / "sharded-sealed", {}
    model.mkdir()
    shapes = [(width,), (1024, width), (width, width), (3 * width, width)]  # a norm, attention, the MLP
    layers = max(1, round(size / 4 / sum(2 * math.prod(shape) for shape in shapes)))
    for shard in range(1, 5):
        name = f"model-{shard:05}-of-00004.safetensors"
        tensors = {f"{shard}.{n}": torch.rand(shape).bfloat16() for n, shape in enumerate(shapes * layers)}
        save_file(tensors, model / name)
        index |= dict.fromkeys(tensors, name)
    (model / "model.safetensors.index.json").write_text(json.dumps({"weight_map": index}))
    identity, made, pairs, cores = identify(model), [], [], []
    size = identity.size

    def sealing():
        seal(model, out, identity=identity.root, release=1, now=Instant.now(), keep=made.append)

    for _ in range(rounds):
        bound = 1 / (2 / openssl_speed("sha256") + 1 / openssl_speed("aes-256-gcm"))
        shutil.rmtree(out, ignore_errors=True)
        began = time.monotonic()
        pairs.append((speed(size, sealing), bound))
        cores.append(size / pairs[-1][0] / (time.monotonic() - began))
    ratio("seal shards, beside 1/(2/SHA-256 + 1/AES-256-GCM)", pairs)
    print(f"{'cores kept busy (less on a shared machine)':58} {max(cores):8.2f} of {os.cpu_count()}")

    def ours():
        with SealedCheckpoint(out, made[-1].manifest, made[-1].deks) as checkpoint:
            return {name: load_tensor(checkpoint, name) for name in checkpoint.tensors}

    def peer():
        shards = model.glob("*.safetensors")
        return {name: tensor.clone() for shard in shards for name, tensor in load_file(shard).items()}

    pairs = [(first_load(size, ours), first_load(size, peer)) for _ in range(rounds)]
    ratio("open into tensors, beside safetensors.load_file and clone", pairs)
    torch.testing.assert_close(ours(), peer(), rtol=0, atol=0)


def first_load(size: int, load: Callable[[], object]) -> float:
    """The speed of a load into memory that is new to the process, as at the start of an engine.

    An untimed load comes first, because a hypervisor may have taken back the guest's free pages.
    """
    load()
    ctypes.CDLL(None).malloc_trim(0)
    return speed(size, load)


def plain_memfd(path: Path) -> int:
    """What opening costs when nothing is encrypted."""
    descriptor, buffer = os.memfd_create("plain"), bytearray(SEGMENT)
    with open(path, "rb", buffering=0) as source:
        while length := source.readinto(buffer):
            os.write(descriptor, memoryview(buffer)[:length])
    return descriptor


def key_rows() -> None:
    key, kek = HpkePrivateKey.generate(), bytes(range(32))
    wrapped = key.public.wrap(bytes(700), b"info")
    two = [Organisation("A", 1, ("a",)), Organisation("B", 1, ("b",))]
    shares = list(split(kek, two, 2).values())
    for what, call in (
        ("HPKE wrap a share (MLKEM768_X25519)", lambda: key.public.wrap(bytes(700), b"info")),
        ("HPKE open a share", lambda: key.open(wrapped, b"info")),
        ("split a key between two organisations (SLIP-39)", lambda: split(kek, two, 2)),
        ("combine it", lambda: combine(shares)),
    ):
        print(f"{what:58} {cpu(call) * 1e3:8.2f} ms", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--megabytes", type=int, default=600)
    parser.add_argument("--folder", type=Path, default=Path("/var/tmp"))
    parser.add_argument("--width", type=int, default=4096, help="hidden size of the sharded model")
    parser.add_argument("--rounds", type=int, default=ROUNDS, help="turns beside each peer")
    chosen = parser.parse_args()
    size = chosen.megabytes * 1_000_000
    with tempfile.TemporaryDirectory(dir=chosen.folder) as temporary:
        ceiling(size)
        sealed_rows(Path(temporary), plain := os.urandom(size))
        tink_rows(Path(temporary), plain)
        sharded_rows(Path(temporary), size, chosen.width, chosen.rounds)
    key_rows()


if __name__ == "__main__":
    main()
