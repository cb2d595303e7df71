"""The client of the log service. It uses only the standard library, so that it imports quickly.

log = LogClient("unix:/run/mythos/log.sock")
[appended] = log.append([envelope.to_bytes()])      # acknowledged: durable in the log's database
log.wait(appended.index + 1)                        # witnessed: the text of a cosigned checkpoint
"""

from __future__ import annotations

import hashlib
import ssl
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Final, Literal, NoReturn, cast
from urllib.parse import quote

from mythos import errors
from mythos._base import strict_json
from mythos._base.http import Peer, Reply
from mythos._base.tls import PARTIES
from mythos.errors import InputError, LogError, MythosError
from mythos.evidence.merkle import leaf_hash, pack, unpack
from mythos.evidence.note import SigningKey, decode64
from mythos.evidence.statement import canonical, check_size

State = Literal["acknowledged", "published", "witnessed"]

MAX_BATCH: Final = 4_096
BUNDLE: Final = "application/octet-stream"
_SHOWN: Final = 100  # characters of an action's name in its idempotency key, for error messages


@dataclass(frozen=True, slots=True)
class Appended:
    """An appended entry's index and leaf hash, and the size of the log after its batch."""

    index: int
    leaf_hash: bytes
    size: int


def idempotency_key(signer: SigningKey, action: str) -> str:
    """Derive an action's idempotency key, which is the same each time and which only the signer can know.

    Anybody who could guess a key could use it up first, by repeating one of the signer's statements under it.
    """
    secret = signer.sign(b"mythos idempotency key\0" + action.encode())
    return f"{action[:_SHOWN]}:{hashlib.sha256(secret).hexdigest()}"


class LogClient(Peer):
    """A client for a log service. The service's errors are raised again with the same type."""

    def __init__(
        self,
        address: str,
        *,
        timeout: float = 30.0,
        direct: bool = False,
        tls: ssl.SSLContext | None = PARTIES,
    ) -> None:
        super().__init__(address, timeout=timeout, direct=direct, tls=tls)

    def append(self, entries: Sequence[bytes], key: str = "") -> list[Appended]:
        """Append up to 4,096 envelopes in one transaction; returns once they are durable (acknowledged).

        Args:
            entries: exact envelope bytes (`Envelope.to_bytes()`).
            key: the idempotency key, at most 200 characters. Repeating a call with the same key and bytes
                returns the same indices, so it is safe to retry. Default: derived from the bytes.

        Raises:
            LogError: the key was already used for different bytes, or the log cannot accept entries now.
            EvidenceError: an entry is refused (size, signature, role, quota).
            NetworkError: there was no response. The entries may or may not have been appended.
        """
        if not 0 < len(entries) <= MAX_BATCH:
            raise InputError("invalid batch", expected=f"1 to {MAX_BATCH} entries", found=f"{len(entries)}")
        body = pack([check_size(entry) for entry in entries])
        headers = {"Content-Type": BUNDLE} | ({"Idempotency-Key": quote(key)} if key else {})
        reply = self._expect(self.request("POST", "/v1/append", body, headers=headers))
        with self._parsing_response():
            document = strict_json.loads(reply.body)
            first, size = int(document["first"]), int(document["size"])
            leaves = [decode64(leaf) for leaf in document["leafHashes"]]
        if leaves != [leaf_hash(entry) for entry in entries]:
            raise LogError(f"{self.address} acknowledged different entries from those sent")
        return [Appended(first + i, leaf, size) for i, leaf in enumerate(leaves)]

    def checkpoint(self, state: State = "published") -> str:
        """Return the newest acknowledged, published or witnessed checkpoint, as text."""
        return self._text(f"/checkpoint?state={state}")

    def entries(self, start: int, end: int) -> list[bytes]:
        """Return the exact bytes of entries `start` to `end` (exclusive), stopping at the log's end."""
        entries: list[bytes] = []
        while start + len(entries) < end:
            at = start + len(entries)
            part = unpack(self._expect(self.request("GET", f"/v1/entries?start={at}&end={end}")).body)
            if not part:
                break
            entries += part
        return entries

    def wait(self, size: int, state: State = "witnessed", timeout: float = 30.0) -> str:
        """Wait until at least `size` entries are published or witnessed, and return the checkpoint.

        Raises:
            LogError: not reached within `timeout` seconds.
        """
        path = f"/wait?size={size}&state={state}&timeout={timeout:.3f}"
        return self._text(path, timeout + 5)

    def inclusion(self, index: int, size: int) -> list[bytes]:
        """The inclusion proof of entry `index` in the log of `size` entries."""
        return self._hashes(f"/v1/inclusion?index={index}&size={size}")

    def joint(self, indices: Sequence[int], size: int) -> list[bytes]:
        """Fetch one inclusion proof for several entries in the log of `size` (`merkle.joint_root`)."""
        body = canonical({"indices": list(indices), "size": size})
        return self._proof(self._expect(self.request("POST", "/v1/inclusion", body)).body)

    def consistency(self, size1: int, size2: int) -> list[bytes]:
        """The proof that the log of `size2` entries only appends to that of `size1`."""
        return self._hashes(f"/v1/consistency?old={size1}&size={size2}")

    def proof(self, index: int) -> str:
        """The offline proof of a witnessed entry (C2SP tlog-proof)."""
        return self._text(f"/v1/proof?index={index}")

    def status(self) -> dict[str, Any]:
        """`{"origin", "acknowledged", "published", "witnessed", "witnesses": {NAME: {…}}, "problem"}`."""
        text = self._text("/v1/status")
        with self._parsing_response():
            document = strict_json.loads(text)
            sizes = {name: int(document[name]) for name in ("acknowledged", "published", "witnessed")}
            witnesses = {
                name: {"size": int(witness["size"]), "problem": str(witness["problem"])}
                for name, witness in document["witnesses"].items()
            }
            details = {"witnesses": witnesses, "problem": str(document["problem"])}
            return {"origin": str(document["origin"]), **sizes, **details}

    def send(self, message: bytes) -> None:
        """Put a signed message into the log service's inbox, where other parties can fetch it."""
        self._expect(self.request("POST", "/v1/inbox", message))

    def inbox(self) -> list[bytes]:
        """Fetch the inbox's messages, unverified. A log service of an older release has no inbox."""
        reply = self.request("GET", "/v1/inbox")
        body = b"" if reply.status == 404 else self._expect(reply).body
        return unpack(body) if body else []

    def _text(self, path: str, timeout: float | None = None) -> str:
        return self._expect(self.request("GET", path, timeout=timeout)).body.decode(errors="replace")

    def _hashes(self, path: str) -> list[bytes]:
        return self._proof(self._text(path))

    def _proof(self, body: str | bytes) -> list[bytes]:
        with self._parsing_response():
            return [decode64(h) for h in strict_json.loads(body)["hashes"]]

    @contextmanager
    def _parsing_response(self) -> Generator[None]:
        """Turn a missing or mistyped field in a response into a `LogError` that names the service."""
        try:
            yield
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise LogError(
                f"{self.address} does not look like a log service",
                found=f"{type(error).__name__}: {error}"[:120],
                advice="Check the address (--log).",
            ) from error

    def _expect(self, reply: Reply) -> Reply:
        if reply.status != 200:
            _raise_service_error(reply)
        return reply


def _raise_service_error(reply: Reply) -> NoReturn:
    """Raise the error that the service sent as JSON (see `refusal`)."""
    try:
        document = cast("dict[str, str]", strict_json.loads(reply.body))
        details = {name: str(document[name]) for name in ("expected", "found", "advice")}
        kind, message = str(document["error"]), str(document["message"])
    except (ValueError, KeyError, TypeError) as error:
        raise LogError(f"the service answered {reply.status}", found=repr(reply.body[:120])) from error
    error_class = getattr(errors, kind, LogError) if kind.isidentifier() else LogError
    if not (isinstance(error_class, type) and issubclass(error_class, MythosError)):
        error_class = LogError
    raise error_class(message, **details, code=str(document.get("code", "")))


def refusal(error: MythosError) -> dict[str, str]:
    """Serialise an error for a service's JSON response."""
    return {
        "error": type(error).__name__,
        "code": error.code,
        "message": error.message,
        "expected": error.expected,
        "found": error.found,
        "advice": error.advice,
    }
