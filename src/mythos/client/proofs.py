"""The folder in which `mythos connect` keeps every exchange with its receipt.

ID.json             a judged exchange: request, response, verdict and receipt. `mythos verify` reads it.
shared/DIGEST.json  a part that many receipts have in common, such as the trust root
running/ID          an exchange whose response is arriving: a line of JSON, and then that response
pending/ID          an exchange whose receipt is still due
overdue/ID          an empty file: ID.json is not proven for lack of its receipt, which is still asked for
FAILED              why relaying stopped; nothing is relayed while this file is there

A shared part is touched whenever a proof refers to it. Deleting every `*.json` older than some day therefore
never takes a part that a newer proof needs.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import threading
from collections.abc import Callable, Generator
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_json
from mythos._base.files import private_folder, write_atomic
from mythos.client.exchange import Exchange
from mythos.client.receipts import json_object
from mythos.errors import FormatError
from mythos.evidence.canonical_json import UPGRADE_ADVICE
from mythos.hub.protocol.fields import Json
from mythos.units import Digest

RECEIPT_ID: Final = re.compile(r"[a-z]+[-_][0-9a-f]{16,64}(-r[0-9]{1,3})?")
"""What a hub's ids look like; a replica adds its number. Nothing else may become a file name."""

_FORMAT: Final = 1
_SHARED_FROM: Final = 2048
"""The size in bytes from which a part of a receipt is stored once, in a shared file."""


class ProofStore:
    """One folder of proofs. It holds questions and answers in plain text, so it is private."""

    def __init__(self, folder: Path) -> None:
        self.folder = private_folder(folder)
        self.alarm = self.folder / "FAILED"
        self._pending = private_folder(self.folder / "pending")
        self._running = private_folder(self.folder / "running")
        self._overdue = private_folder(self.folder / "overdue")
        self._sharing = threading.Lock()

    def has(self, name: str) -> bool:
        """Tell whether an exchange is stored under this id, by this release or by 0.3.0."""
        return any(
            path.exists()
            for path in (self.folder / f"{name}.json", self.folder / name, self.pending_file(name))
        )

    def pending_file(self, name: str) -> Path:
        """Return the file of an exchange whose receipt is due."""
        return self._pending / name

    @contextlib.contextmanager
    def recording(self, exchange: Exchange) -> Generator[Callable[[bytes], None]]:
        """Yield a function that appends to an exchange's response, so that a killed proxy leaves a record.

        Nothing waits for the disk. If it is full, the record ends there, and `add_pending` reports that.
        """
        descriptor: int | None = None
        with contextlib.suppress(OSError):
            descriptor = os.open(self._running / exchange.id, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        is_whole = True

        def append(data: bytes) -> None:
            nonlocal is_whole
            try:
                is_whole = is_whole and descriptor is not None and os.write(descriptor, data) == len(data)
            except OSError:
                is_whole = False

        try:
            append(_encoded(_document(exchange)) + b"\n")
            yield append
        finally:
            if descriptor is not None:
                os.close(descriptor)

    def add_pending(self, exchange: Exchange) -> None:
        """Store an exchange until its receipt has been judged."""
        _write(self.pending_file(exchange.id), _document(exchange))
        (self._running / exchange.id).unlink(missing_ok=True)

    def unjudged_file(self, name: str) -> Path:
        """Return the file of an exchange that `add_pending` or `give_up` stored."""
        return self.folder / f"{name}.json" if self.is_given_up(name) else self.pending_file(name)

    def read_unjudged(self, name: str) -> Exchange:
        """Return an exchange that `add_pending` or `give_up` stored."""
        return _exchange(self.unjudged_file(name))[0]

    def give_up(self, name: str, verdict: str) -> None:
        """Store a pending exchange with a verdict that its receipt will replace, should it still come."""
        _write(self.folder / f"{name}.json", _document(self.read_unjudged(name)) | {"verdict": verdict})
        write_atomic(self._overdue / name, b"", mode=0o600)
        self.pending_file(name).unlink(missing_ok=True)

    def is_given_up(self, name: str) -> bool:
        """Tell whether an exchange is stored as not proven, while its receipt is still asked for."""
        return (self._overdue / name).exists()

    def stop_asking(self, name: str) -> None:
        """Note that no later run should ask for an exchange's receipt."""
        self.pending_file(name).unlink(missing_ok=True)
        (self._overdue / name).unlink(missing_ok=True)

    def left_over(self) -> list[tuple[str, str, float]]:
        """Return id, caller and time of each exchange that an earlier run left unjudged, oldest first."""
        self._migrate()
        for file in self._running.iterdir():
            self._recover(file)

        exchanges: list[tuple[str, str, float]] = []
        for name in {file.name for folder in (self._pending, self._overdue) for file in folder.iterdir()}:
            if not RECEIPT_ID.fullmatch(name):
                continue
            if (file := self.unjudged_file(name)).exists():
                exchanges.append((name, self.read_unjudged(name).caller, file.stat().st_mtime))
            else:  # the tenant has pruned it
                self.stop_asking(name)
        return sorted(exchanges, key=lambda exchange: exchange[2])

    def _recover(self, file: Path) -> None:
        """Make a pending exchange of one that was running when the proxy died."""
        written = file.read_bytes().partition(b"\0")[0]  # a power cut can leave zeros
        head, line_end, response = written.partition(b"\n")
        if line_end and not self.has(file.name):
            exchange, _ = _parse_exchange(head, file)
            self.add_pending(replace(exchange, response=response))
        file.unlink(missing_ok=True)

    def settle(self, exchange: Exchange, verdict: str, reply: bytes) -> None:
        """Store an exchange with its verdict and what the hub gave for it: a receipt, or an erasure."""
        given = json_object(reply)
        if given.get("kind") == "receipt":
            evidence = {"receipt": _map_parts(given, self._share)}
        else:
            evidence = {"reply": given}
        _write(self.folder / f"{exchange.id}.json", _document(exchange) | {"verdict": verdict} | evidence)
        self.stop_asking(exchange.id)

    def _share(self, part: Any) -> Any:
        if not isinstance(part, str) or len(part) < _SHARED_FROM:
            return part
        data = json.dumps(part).encode()
        digest = Digest.of(data)
        file = private_folder(self.folder / "shared") / f"{digest.hex}.json"
        with self._sharing:  # two threads would write the same temporary file
            try:
                os.utime(file)
            except FileNotFoundError:
                write_atomic(file, data, mode=0o600)
        return {"shared": str(digest)}

    def _migrate(self) -> None:
        """Convert the pending exchanges of release 0.3.0, which kept a folder for each."""
        for file in self.folder.glob("*/pending"):
            old = strict_json.loads(file.read_bytes(), where=str(file))
            request, response = (file.with_name(name).read_bytes() for name in ("request", "response"))
            ended = "broken" if old["broken"] else "complete"
            self.add_pending(
                Exchange(id=old["id"], caller=old["caller"], ended=ended, request=request, response=response)
            )
            file.unlink()


def read_proof(path: Path) -> tuple[Exchange, bytes]:
    """Return a judged exchange and its whole receipt. Nothing is verified here.

    Raises:
        FormatError: the file is damaged or has no receipt, or a shared part is missing.
    """

    def resolve(part: Any) -> Any:
        match part:
            case {"shared": str(digest)}:
                file = path.parent / "shared" / f"{Digest.parse(digest).hex}.json"
                if not file.is_file():
                    advice = "Keep the folder `shared` beside the proofs when you copy them."
                    raise FormatError(f"{path} refers to {file}, which is missing", advice=advice)
                return strict_json.loads(file.read_bytes(), where=str(file))
            case _:
                return part

    exchange, document = _exchange(path)
    if not isinstance(document.get("receipt"), dict):
        raise FormatError(
            f"{path} has no receipt", found=str(document.get("verdict", "it is still due"))[:200]
        )
    return exchange, json.dumps(_map_parts(document["receipt"], resolve)).encode()


def _map_parts(receipt: Json, change: Callable[[Any], Any]) -> Json:
    """Apply `change` to the parts that receipts have in common: the checkpoint and each trust root."""
    try:
        trust = [root | {"entry": change(root["entry"])} for root in receipt["trust"]]
        return receipt | {"checkpoint": change(receipt["checkpoint"]), "trust": trust}
    except (KeyError, TypeError):  # a malformed receipt is kept as it came
        return receipt


def _document(exchange: Exchange) -> Json:
    bodies = {"request": exchange.request, "response": exchange.response}
    texts = {name: body.decode(errors="surrogateescape") for name, body in bodies.items()}
    # `mythos verify` knows the file by its first member.
    return {
        "kind": "exchange",
        "formatVersion": _FORMAT,
        "id": exchange.id,
        "caller": exchange.caller,
        "ended": exchange.ended,
        **texts,
        "weights": exchange.weights,
        "countries": exchange.countries,
        "sent": exchange.sent,
    }


def _write(path: Path, document: Json) -> None:
    write_atomic(path, _encoded(document), mode=0o600)


def _encoded(document: Json) -> bytes:
    # A byte that is not UTF-8 is a lone surrogate here, and `backslashreplace` writes that as JSON's escape.
    text = json.dumps(document, ensure_ascii=False, separators=(",", ":"))
    return text.encode(errors="backslashreplace")


def _exchange(path: Path) -> tuple[Exchange, Json]:
    return _parse_exchange(path.read_bytes(), path)


def _parse_exchange(data: bytes, path: Path) -> tuple[Exchange, Json]:
    document = strict_json.loads(data, where=str(path))
    try:
        if document["formatVersion"] != _FORMAT:
            raise FormatError(f"{path} has an unknown format", advice=UPGRADE_ADVICE)
        return Exchange(
            id=document["id"],
            caller=document["caller"],
            ended=document["ended"],
            request=document["request"].encode(errors="surrogateescape"),
            response=document["response"].encode(errors="surrogateescape"),
            weights=tuple(map(str, document["weights"])),
            countries=tuple(map(str, document["countries"])),
            sent=None if document.get("sent") is None else int(document["sent"]),
        ), document
    except (KeyError, TypeError, AttributeError, ValueError) as error:
        raise FormatError(f"{path} is damaged", found=type(error).__name__) from error
