"""The hubs of a directive drill: real hub processes, real HTTP, and an engine that streams canned tokens.

    python -m mythos.drills.hubs hubs CONFIG    loads the code once, then forks one process for each hub
    python -m mythos.drills.hubs engine FD      with a real model: the engine process, opening a plain file

Except for its engine and the release of key shares, each hub runs the same code as `mythos serve`.
"""

from __future__ import annotations

import asyncio
import contextlib
import importlib
import json
import os
import signal
import sys
import time
from collections.abc import AsyncGenerator, Callable
from pathlib import Path
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos._base.linux import freeze, memory_file
from mythos.engines.frames import Frame

_LEASE: Final = 3600.0


def main() -> None:
    """Run the hubs or an engine, depending on the first argument."""
    if sys.argv[1] == "engine":
        from mythos.engines.process import run

        run(int(sys.argv[2]), _PlainCustodian)
    _hubs(strict_json.loads(Path(sys.argv[2]).read_text(encoding="utf-8")))


class _PlainCustodian:
    """Loads an unencrypted file, in place of the custodian that decrypts sealed weights."""

    def __init__(self) -> None:
        self._until = 0.0
        self.progress: Callable[[int, int], None] | None = None

    def hello(self) -> Frame:
        return {}

    def open(self, frame: Frame) -> Any:
        from mythos.engines.process import Opened

        descriptor = memory_file("weights")
        with open(frame["plain"], "rb", buffering=0) as file:
            while data := file.read(4 << 20):
                os.write(descriptor, data)
        freeze(descriptor)
        self._until = time.monotonic() + _LEASE
        return Opened(descriptor, {"bytes": os.fstat(descriptor).st_size})

    def new_release_key(self, frame: Frame) -> Frame:
        from mythos.errors import CustodyError

        raise CustodyError("a drill has no grants", found=str(frame["kind"]))

    switch_grant = ask_anew = go_on = new_release_key

    def renew(self, frame: Frame) -> Frame:  # noqa: ARG002 (the engine's protocol)
        return {"until": ""}

    def held(self) -> Frame:
        return {}

    def remaining(self) -> float:
        return self._until - time.monotonic()


class _Canned:
    """A fake engine that streams the current time at a fixed rate until the request ends."""

    def __init__(self, rate: float) -> None:
        self._rate = rate
        self.ended: asyncio.Future[Any] = asyncio.get_running_loop().create_future()

    async def generate(self, _api: str, _body: Frame) -> AsyncGenerator[Frame]:
        yield {"kind": "started"}
        due = time.monotonic()
        while True:
            yield {"kind": "delta", "text": f"{time.time():.6f} "}
            due += 1 / self._rate
            await asyncio.sleep(max(0.0, due - time.monotonic()))

    async def close(self) -> Any:
        from mythos.engines import Ended

        if not self.ended.done():
            self.ended.set_result(Ended("stopped", "the drill is over"))
        return self.ended.result()


class _Opener:
    """Opens an engine without a release, since this drill only tests directives."""

    def __init__(self, config: dict[str, Any], folder: Path) -> None:
        self._config = config
        self._folder = folder

    async def open(self) -> Any:
        from mythos.engines import Engine
        from mythos.hub import Serving
        from mythos.units import Digest, Instant

        config = self._config
        kind = "canned tokens"
        if config["real"]:
            kind = "real model, plain file"
            engine: Any = await Engine.launch(command=(sys.executable, "-m", "mythos.drills.hubs", "engine"))
            load = {"context": 512, "slots": config["slots"], "threads": 1, "batch": 128}
            listen = self._folder / "e.sock"
            frame = {"alias": config["model"], "listen": str(listen), "load": load, "plain": config["real"]}
            await engine.open(frame, timeout=120)
            listen.unlink(missing_ok=True)
        else:
            engine = cast("Engine", _Canned(config["rate"]))
        lease = {"grant": "sha256:" + "0" * 64, "renewal": 0}
        until = Instant.now().plus(_LEASE)
        return Serving(engine, config["model"], Digest.parse(config["weights"]), kind, lease, until)

    async def renew(self, serving: Any, /) -> Any:
        return serving

    async def watch(self, _serving: Any, /) -> Any:
        """Nothing is revoked in a drill of directives."""
        await asyncio.Event().wait()

    async def wiped(self, serving: Any, ended: Any, /) -> None:
        """Do nothing: the drill logs no release, so it logs no wipe."""


def _hubs(config: dict[str, Any]) -> None:
    importlib.import_module("mythos.hub.server")  # once, before the fork

    children: list[int] = []
    for name in config["hubs"]:
        child = os.fork()
        if child == 0:
            status = 1
            try:
                asyncio.run(_serve(config, name))
                status = 0
            finally:
                os._exit(status)
        children.append(child)

    def end(*_: object) -> None:
        for child in children:
            with contextlib.suppress(ProcessLookupError):
                os.kill(child, signal.SIGTERM)

    signal.signal(signal.SIGTERM, end)
    for child in children:
        os.waitpid(child, 0)


async def _serve(config: dict[str, Any], name: str) -> None:
    from mythos._base.files import private_folder, read_private, write_private
    from mythos.evidence.note import SigningKey
    from mythos.evidence.policy import Policy
    from mythos.home.supervisor import die_with_parent
    from mythos.hub import Admission, Receipts, Settings, listen, open_store, serve
    from mythos.hub.policy.directives import Enforcement
    from mythos.hub.policy.people import Orders, People
    from mythos.units import Instant

    die_with_parent()
    folder = private_folder(Path(config["folder"]) / name)
    private_folder(folder / "keys")
    contents = {word: read_private(Path(config[word])) for word in ("policy", "persons", "entities")}
    people = People.read(contents["persons"], contents["entities"])
    orders = Orders(config["directives"], Policy.parse(contents["policy"]), people)
    signer = SigningKey.parse(read_private(Path(config["keys"]) / f"{name}.key").decode())
    enforcements: list[Enforcement] = []

    def enforce(admission: Admission, receipts: Receipts) -> Enforcement:
        enforcements.append(Enforcement(orders, folder, signer, admission, receipts))
        return enforcements[0]

    settings = Settings(
        folder=folder, log=config["log"], signer=signer, slots=config["slots"], enforce=enforce
    )
    sock = listen("127.0.0.1", 0)
    stop = asyncio.Event()
    opened = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)

    async def ready() -> None:
        await opened.wait()
        await enforcements[0].leased.wait()
        with open_store(folder, exclusive=False) as store:
            keys = {person: store.add_key(person, "use", Instant.now()) for person in config["hubs"][name]}
        contents = {"port": sock.getsockname()[1], "keys": keys}
        write_private(folder / "ready.json", json.dumps(contents).encode())

    announcing = asyncio.create_task(ready())
    await serve(settings, sock, lambda _: _Opener(config, folder), lambda _: opened.set(), stop)
    announcing.cancel()


if __name__ == "__main__":
    main()
