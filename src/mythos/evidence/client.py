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
from typing import Any, Final, Literal, cast
from urllib.parse import quote

from mythos import errors
from mythos._base import strict_json
from mythos._base.http import Peer, Reply
from mythos._base.tls import PARTIES
from mythos.errors import EvidenceError, InputError, LogError, MythosError
from mythos.evidence.addresses import present_address
from mythos.evidence.canonical_json import canonical
from mythos.evidence.merkle import leaf_hash, pack, unpack
from mythos.evidence.note import SigningKey, decode64
from mythos.evidence.statement import check_size

State = Literal["acknowledged", "published", "witnessed"]

MAX_BATCH: Final = 4_096
"""The most entries that one request may append."""

BUNDLE: Final = "application/octet-stream"
"""The content type of a bundle of entries."""

_WAIT_MARGIN_SECONDS: Final = 5
"""How much longer the client waits than it asked the log to, so that the log's own timeout comes first."""

_SHOWN_ACTION_CHARACTERS: Final = 100
"""How much of an action's name its idempotency key repeats, for error messages."""

_ERRORS_OF_A_LOG: Final = (InputError, EvidenceError, LogError)
"""A log refuses a wrong request or an invalid entry, or cannot answer now."""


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
    # An Ed25519 signature is deterministic, so it serves as a secret that needs no storing.
    secret = signer.sign(b"mythos idempotency key\0" + action.encode())
    shown_action = action[:_SHOWN_ACTION_CHARACTERS]
    return f"{shown_action}:{hashlib.sha256(secret).hexdigest()}"


class LogClient(Peer):
    """A client for a log service. Its refusals are raised again with the same type."""

    def __init__(
        self,
        address: str,
        *,
        timeout: float = 30.0,
        direct: bool = False,
        tls: ssl.SSLContext | None = PARTIES,
    ) -> None:
        super().__init__(address, timeout=timeout, direct=direct, tls=tls)

    def _present_address(self) -> str:
        return present_address(self.address)

    def append(self, entries: Sequence[bytes], key: str = "") -> list[Appended]:
        """Append up to 4,096 envelopes in one transaction; returns once they are durable (acknowledged).

        Args:
            entries: exact envelope bytes (`Envelope.to_bytes()`).
            key: the idempotency key, at most 200 characters. Repeating a call with the same key and bytes
                returns the same indices, so it is safe to retry. Make it with `idempotency_key`, so that
                nobody can guess it. Default: derived from the bytes.

        Raises:
            LogError: the key was already used for different bytes, or the log cannot accept entries now.
            EvidenceError: an entry is refused (size, signature, role, quota).
            NetworkError: there was no response. The entries may or may not have been appended.
        """
        if not 0 < len(entries) <= MAX_BATCH:
            raise InputError("invalid batch", expected=f"1 to {MAX_BATCH} entries", found=f"{len(entries)}")

        bundle = pack([check_size(entry) for entry in entries])
        headers = {"Content-Type": BUNDLE}
        if key:
            headers["Idempotency-Key"] = quote(key)
        reply = self._require_ok(self.request("POST", "/v1/append", bundle, headers=headers))

        with self._parsing_response():
            document = strict_json.loads(reply.body)
            first_index = int(document["first"])
            size = int(document["size"])
            leaves = [decode64(leaf) for leaf in document["leafHashes"]]
        if leaves != [leaf_hash(entry) for entry in entries]:
            raise LogError(f"{self.address} acknowledged different entries from those sent")

        return [Appended(index, leaf, size) for index, leaf in enumerate(leaves, start=first_index)]

    def checkpoint(self, state: State = "published") -> str:
        """Return the newest acknowledged, published or witnessed checkpoint, as text."""
        return self._read_checkpoint(f"/checkpoint?state={state}")

    def entries(self, start: int, end: int) -> list[bytes]:
        """Return the exact bytes of entries `start` to `end` (exclusive), stopping at the log's end."""
        entries: list[bytes] = []

        # Protocol 6.1: a bundle may stop early, so ask again for the rest. It is empty beyond the log's end.
        while start + len(entries) < end:
            next_index = start + len(entries)
            bundle = self._read(f"/v1/entries?start={next_index}&end={end}")
            received = unpack(bundle)
            if not received:
                break
            entries += received

        return entries

    def wait(self, size: int, state: State = "witnessed", timeout: float = 30.0) -> str:
        """Wait until at least `size` entries are published or witnessed, and return the checkpoint.

        Raises:
            LogError: not reached within `timeout` seconds.
        """
        path = f"/wait?size={size}&state={state}&timeout={timeout:.3f}"
        return self._read_checkpoint(path, timeout + _WAIT_MARGIN_SECONDS)

    def inclusion(self, index: int, size: int) -> list[bytes]:
        """Fetch the inclusion proof of entry `index` in the log of `size` entries."""
        return self._parse_proof(self._get_text(f"/v1/inclusion?index={index}&size={size}"))

    def joint(self, indices: Sequence[int], size: int) -> list[bytes]:
        """Fetch one inclusion proof for several entries in the log of `size` (`merkle.joint_root`)."""
        body = canonical({"indices": list(indices), "size": size})
        reply = self._require_ok(self.request("POST", "/v1/inclusion", body))
        return self._parse_proof(reply.body)

    def consistency(self, size1: int, size2: int) -> list[bytes]:
        """Fetch the proof that the log of `size2` entries only appends to that of `size1`."""
        return self._parse_proof(self._get_text(f"/v1/consistency?old={size1}&size={size2}"))

    def proof(self, index: int) -> str:
        """Fetch the offline proof of a witnessed entry (C2SP tlog-proof)."""
        return self._get_text(f"/v1/proof?index={index}")

    def status(self) -> dict[str, Any]:
        """Fetch the log's `origin`, its size in each state, what its `witnesses` said, and its `problem`."""
        text = self._get_text("/v1/status")

        with self._parsing_response():
            document = strict_json.loads(text)
            sizes = {state: int(document[state]) for state in ("acknowledged", "published", "witnessed")}
            witnesses = {
                name: {"size": int(witness["size"]), "problem": str(witness["problem"])}
                for name, witness in document["witnesses"].items()
            }
            problem = str(document["problem"])
            origin = str(document["origin"])

        return {"origin": origin, **sizes, "witnesses": witnesses, "problem": problem}

    def send(self, message: bytes) -> None:
        """Put a signed message into the log service's inbox, where other parties can fetch it."""
        self._require_ok(self.request("POST", "/v1/inbox", message))

    def inbox(self) -> list[bytes]:
        """Fetch the inbox's messages, unverified. A log service of an older release has no inbox."""
        reply = self.request("GET", "/v1/inbox")
        if reply.status == 404:
            return []
        return unpack(self._require_ok(reply).body)

    def _read(self, path: str, timeout: float | None = None) -> bytes:
        """Fetch a checkpoint or entries. Every refusal becomes a `LogError`, whatever class it names.

        A reader then goes on with its last view. An `EvidenceError` would tell it that a proof had failed.
        """
        reply = self.request("GET", path, timeout=timeout)

        # Protocol 6.3: the log counts as unreachable if it answers with any status other than 200.
        if reply.status != 200:
            raise _error_in(reply, believed=(LogError,))

        return reply.body

    def _read_checkpoint(self, path: str, timeout: float | None = None) -> str:
        """Fetch a checkpoint. An answer without a signature line, such as a proxy's page, is a `LogError`."""
        text = self._read(path, timeout).decode(errors="replace")
        if "\n\n\N{EM DASH} " not in text:
            raise LogError(
                f"{self.address} does not look like a log service",
                found=repr(text[:120]),
                advice="Check the address (--log).",
            )
        return text

    def _get_text(self, path: str) -> str:
        """Send a GET request, and return the answer as text."""
        reply = self._require_ok(self.request("GET", path))
        return reply.body.decode(errors="replace")

    def _parse_proof(self, body: str | bytes) -> list[bytes]:
        """Decode the hashes in the answer to a request for a proof."""
        with self._parsing_response():
            return [decode64(encoded) for encoded in strict_json.loads(body)["hashes"]]

    @contextmanager
    def _parsing_response(self) -> Generator[None]:
        """Turn a missing or mistyped field in a response into a `LogError` that names the service."""
        try:
            yield
        except (ValueError, KeyError, TypeError, AttributeError, OverflowError) as error:
            raise LogError(
                f"{self.address} does not look like a log service",
                found=f"{type(error).__name__}: {error}"[:120],
                advice="Check the address (--log).",
            ) from error

    def _require_ok(self, reply: Reply) -> Reply:
        """Return a reply with the status 200. For any other, raise the error that it describes."""
        if reply.status != 200:
            raise _error_in(reply, believed=_ERRORS_OF_A_LOG)
        return reply


def _error_in(reply: Reply, *, believed: tuple[type[MythosError], ...]) -> MythosError:
    """Return the error that the service sent as JSON (see `refusal`).

    Nobody signed the reply, so a log must not be able to pose as, say, the check of a grant. The error has
    the class that the reply names only if that derives from one of `believed`. Otherwise it is a `LogError`.
    """
    try:
        document = cast("dict[str, str]", strict_json.loads(reply.body))
        class_name = str(document["error"])
        message = _storable(document["message"])
        details = {name: _storable(document[name]) for name in ("expected", "found", "advice")}
    except (ValueError, KeyError, TypeError):
        return LogError(f"the service answered {reply.status}", found=repr(reply.body[:120]))

    code = _storable(document.get("code", ""))
    named_class = vars(errors).get(class_name)
    if isinstance(named_class, type) and issubclass(named_class, believed):
        return named_class(message, **details, code=code)

    return LogError(message, **details, code=code)


def _storable(value: object) -> str:
    """Return text that can be written to a file or an answer. JSON can hold half of a surrogate pair."""
    return str(value).encode(errors="replace").decode()


def refusal(error: MythosError) -> dict[str, str]:
    """Return an error as the object of six strings that a service answers with (protocol 8)."""
    return {
        "error": type(error).__name__,
        "code": error.code,
        "message": error.message,
        "expected": error.expected,
        "found": error.found,
        "advice": error.advice,
    }
