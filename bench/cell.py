"""What a cell costs: loading beside opening into memory, and serving beside the same server without Mythos.

python bench/cell.py loading [--mebibytes 2048]
python bench/cell.py serving ENGINE MODEL FACTS     # vllm, llama-server, transformers or a draft
python bench/cell.py starting ENGINE MODEL CACHE    # a start without and with a cache, saved in a new folder

Both `loading` and `serving` take `--rounds N`.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import multiprocessing
import os
import random
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import httpx

from mythos.custody.memory import allocate
from mythos.custody.reader import SealedReader, readers_of
from mythos.custody.seal import seal
from mythos.engines.cell import custodian
from mythos.engines.cell.drafts import ModelFiles, RecipeTemplate, make_recipe
from mythos.engines.cell.folder import PlaintextFolder
from mythos.engines.cell.loading import Loading
from mythos.engines.cell.relay import Relay
from mythos.engines.cell.server import SandboxedServer
from mythos.engines.templates import ControlTokens
from mythos.evidence.predicates import Recipe
from mythos.operations.grants import read_recipe
from mythos.units import Instant
from mythos.weights import identify

SHARDS = 4
TOKENS = 16


def sealed(model: Path, out: Path) -> dict[str, SealedReader]:
    """Seal a model under throwaway keys, and unlock it as a custodian would."""
    made = seal(model, out, identity=identify(model), release=1, keep=lambda _: None, now=Instant.now())
    return {f"model/{path}": reader for path, reader in readers_of(out, made.manifest, made.deks).items()}


def in_cell(
    recipe: Recipe,
    readers: Mapping[str, SealedReader],
    act: Callable[[SandboxedServer, PlaintextFolder, dict[str, Any]], Any],
    *,
    fuse: bool = True,
) -> Any:
    """Start a recipe as a custodian does, in a child, and return what `act` makes of it."""

    def custodian_process() -> None:
        os.setpgid(0, 0)
        prepared = custodian.prepare(recipe, -1, Path(stage), lambda *_: None)
        began = {"wall": time.monotonic(), "cpu": time.process_time()}
        folder = PlaintextFolder(Path(stage, "weights"), readers)
        began["shown by"] = folder.show(namespaces=bool(prepared.walls.bubblewrap), fuse=fuse)
        theirs.send(
            act(SandboxedServer(recipe, prepared.walls, prepared.devices, Path(stage), folder), folder, began)
        )

    ours, theirs = multiprocessing.Pipe()
    with tempfile.TemporaryDirectory() as stage:
        child = multiprocessing.get_context("fork").Process(target=custodian_process)
        child.start()
        theirs.close()
        try:
            return ours.recv()
        finally:
            child.kill()
            child.join()


def loading(mebibytes: int, rounds: int) -> None:
    """Read sealed shards in a cell from the first byte to the last, as a server's loader does."""
    shard_bytes = mebibytes // SHARDS << 20

    def measured(
        server: SandboxedServer, _: PlaintextFolder, began: dict[str, Any]
    ) -> tuple[float, float, float]:
        assert server.wait() == 0, server.tail
        reader = float(server.tail.split()[-1])
        return time.process_time() - began["cpu"], reader, time.monotonic() - began["wall"]

    def into_memory() -> list[float]:
        """Open them into new memory, as the built-in engine opens tensors, and again into the same."""
        opened, times = {}, []
        for _ in ("new", "mapped"):
            began = time.process_time()
            for path, reader in readers.items():
                opened[path] = opened.get(path) or allocate(shard_bytes)
                reader.read_into(0, opened[path])
            times.append(time.process_time() - began)
        return times

    read = """import glob, os, time
began, buffer = time.process_time(), bytearray(1 << 20)
for shard in sorted(glob.glob("/model/*")):
    file = os.open(shard, os.O_RDONLY)
    while os.readv(file, [buffer]): pass
print(time.process_time() - began)"""
    with tempfile.TemporaryDirectory() as name:
        (model := Path(name, "model")).mkdir()
        for shard in range(SHARDS):
            (model / f"{shard}.bin").write_bytes(os.urandom(1 << 20) * (shard_bytes >> 20))
        readers = sealed(model, Path(name, "sealed"))
        python = os.path.realpath("/usr/bin/python3")
        Path(name, "draft.yaml").write_text(json.dumps({"command": [python, "-IS", "-c", f"exec({read!r})"]}))
        recipe = make_recipe(f"{name}/draft.yaml", ModelFiles(), RecipeTemplate(files=(python,)))[0]
        size, cores = SHARDS * shard_bytes / 1e9, sorted(os.sched_getaffinity(0))
        for fuse in (True, False):
            runs = []
            for _ in range(rounds):
                os.sched_setaffinity(0, cores[:1])
                run = *into_memory(), *in_cell(recipe, readers, measured, fuse=fuse)
                os.sched_setaffinity(0, cores[:2])
                runs.append((*run, in_cell(recipe, readers, measured, fuse=fuse)[2]))
            new, mapped, cpu, reader, one, two = map(min, zip(*runs, strict=True))
            print(
                f"{'fuse' if fuse else 'tmpfs'}: {size / cpu:.2f} GB a CPU second; beside opening into new memory "
                f"{new / cpu:.2f} ({new / (cpu + reader):.2f} with the reader's CPU), into mapped {mapped / cpu:.2f}; "
                f"two cores over one {one / two:.2f}, at a load of {os.getloadavg()[0]:.1f}"
            )


def family(pid: int) -> Iterator[int]:
    """Yield a process and all below it."""
    yield pid
    for listing in Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            for child in listing.read_text().split():
                yield from family(int(child))


def cpu_seconds(pids: list[int]) -> float:
    """Add up the processor time of these processes."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # the id of clock_getcpuclockid(3)


@contextlib.contextmanager
def started(command: list[str], probe: str, **options: Any) -> Iterator[subprocess.Popen[bytes]]:
    """Run a server until the block ends."""
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, start_new_session=True, **options)
    try:
        while process.poll() is None:
            with contextlib.suppress(httpx.HTTPError):
                if httpx.get(probe, trust_env=False).is_success:
                    break
            time.sleep(2)
        assert process.poll() is None, f"{command[0]} ended"
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGTERM)
        process.wait()


def tokens(url: str, key: str, model: str, streams: int, seed: int) -> int:
    """Stream answers to prompts that no cache has seen, and count their tokens."""

    def answer(number: int) -> int:
        prompt = f"{random.Random(seed * 100 + number).random():.6f}: write a long story about a lighthouse."
        body = {"model": model, "messages": [{"role": "user", "content": prompt}], "max_tokens": TOKENS}
        body |= {"temperature": 0, "stream": True, "stream_options": {"include_usage": True}}
        headers = {"authorization": f"Bearer {key}"}
        reply = httpx.post(
            f"{url}/v1/chat/completions", json=body, headers=headers, timeout=None, trust_env=False
        )
        events = [json.loads(line[5:]) for line in reply.text.splitlines() if line.startswith("data: {")]
        return events[-1]["usage"]["completion_tokens"]

    with ThreadPoolExecutor(streams) as pool:
        return sum(pool.map(answer, range(streams)))


def compare(hub: int, url: str, home: Path, model: Path, rounds: int) -> None:
    """Start the recipe of a serving home once more, bare, and let the two take turns."""
    recipe = read_recipe(max((home / "host/recipes").iterdir(), key=lambda path: path.stat().st_mtime))
    port, folder = free_port(), str((model if model.is_dir() else model.parent).resolve())
    command = [word.replace("{model}", folder).replace("{port}", str(port)) for word in recipe.command]
    variables = {"PATH": os.environ["PATH"], "HOME": str(home.parent), **recipe.environment}
    with started(
        command, f"http://127.0.0.1:{port}/health", env=variables, stderr=subprocess.DEVNULL
    ) as bare:
        name = json.loads((home / "life.json").read_text())["serving"]["name"]
        sides = (
            (hub, url, (home / "tenant/api.key").read_text(), name),
            (bare.pid, f"http://127.0.0.1:{port}", "-", folder),
        )
        print(
            "streams  tokens a CPU s: hub and cell, bare  ratio (median)  the server's share of the hub's CPU"
        )
        for streams in (1, 8):
            rates, server, whole = ([], []), 0.0, 0.0
            for seed in range(rounds + 1):  # the first warms both
                for (pid, *asked), found in zip(sides, rates, strict=True):
                    members = list(family(pid))
                    inside = [p for p in members if b"mythos" not in Path(f"/proc/{p}/cmdline").read_bytes()]
                    before = cpu_seconds(members), cpu_seconds(inside)
                    count = tokens(*asked, streams, seed + 10 * streams)
                    found.append(count / (spent := cpu_seconds(members) - before[0]))
                    if seed and pid == hub:
                        server, whole = server + cpu_seconds(inside) - before[1], whole + spent
            ours, theirs = (found[1:] for found in rates)
            ratio = statistics.median(a / b for a, b in zip(ours, theirs, strict=True))
            print(
                f"{streams:7}  {statistics.median(ours):28.2f}, {statistics.median(theirs):4.2f}  {ratio:14.2f}  {server / whole:.3f}"
            )


@contextlib.contextmanager
def deployed(model: Path, facts: Path, engine: str) -> Iterator[tuple[int, str, Path]]:
    """Run `mythos up`, and yield the process of its hub, its address and its home."""
    with tempfile.TemporaryDirectory() as name:
        home, port = Path(name, "home"), free_port()
        options = {"home": home, "port": port, "model": model, "facts": facts, "engine": engine}
        options |= {"slots": 8, "context": 1024, "replica": f"{name}/replica"}
        up = [
            sys.executable,
            "-m",
            "mythos",
            "up",
            *(f"--{option}={value}" for option, value in options.items()),
        ]
        with started(up, f"http://127.0.0.1:{port}/readyz") as process:
            hub = next(p for p in family(process.pid) if b"\0serve\0" in command_of(p) and has_cell(p))
            yield hub, f"http://127.0.0.1:{port}", home


def command_of(pid: int) -> bytes:
    """Return the command line of a process."""
    return Path(f"/proc/{pid}/cmdline").read_bytes()


def has_cell(pid: int) -> bool:
    """Tell whether a cell runs below a process."""
    return any(b"cell.warden" in command_of(member) for member in family(pid))


def serving(engine: str, model: Path, facts: Path, rounds: int) -> None:
    """Count front, warden, custodian and server against the server alone."""
    with deployed(model, facts, engine) as (hub, url, home):
        compare(hub, url, home, model, rounds)


def starting(engine: str, model: Path, cache: Path) -> None:
    """Start a cell on sealed weights without a cache, and then with the one that `cell try` has saved."""

    def mythos(*words: object) -> None:
        subprocess.run([sys.executable, "-m", "mythos", "cell", *map(str, words)], check=True)

    async def until_ready(server: SandboxedServer, folder: PlaintextFolder, recipe: Recipe) -> float:
        relay = Relay(recipe, server.port, server.model, ControlTokens(()))
        await Loading(server, folder, recipe.patience_seconds).until_healthy(relay)
        return server.cpu_seconds()

    def start(*options: str) -> float:
        mythos("recipe", engine, "--model", model, "--context=1024", "--out", file, *options)
        recipe = read_recipe(file)
        return in_cell(recipe, readers, lambda *given: asyncio.run(until_ready(*given[:2], recipe)))

    with tempfile.TemporaryDirectory() as name:
        file, readers = Path(name, "recipe.json"), sealed(model, Path(name, "sealed"))
        cold = start()
        mythos("try", file, "--model", model, "--save-cache", cache)
        warm = start("--cache", str(cache))
        size = sum(path.lstat().st_size for path in cache.rglob("*")) / 1e6
    print(
        f"CPU of the server until it is ready: {cold:.0f} s, and {warm:.0f} s with a cache of {size:.0f} MB"
    )
    print(f"ratio {warm / cold:.2f}")


def free_port() -> int:
    """Find a port of the loopback that nobody uses."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parts = parser.add_subparsers(dest="part", required=True)

    part = parts.add_parser("loading")
    part.add_argument("--mebibytes", type=int, default=512)
    part.add_argument("--rounds", type=int, default=3)

    part = parts.add_parser("serving")
    part.add_argument("engine")
    part.add_argument("model", type=Path)
    part.add_argument("facts", type=Path)
    part.add_argument("--rounds", type=int, default=3)

    part = parts.add_parser("starting")
    part.add_argument("engine")
    part.add_argument("model", type=Path)
    part.add_argument("cache", type=Path)

    given = vars(parser.parse_args())
    {"loading": loading, "serving": serving, "starting": starting}[given.pop("part")](**given)


if __name__ == "__main__":
    main()
