"""Receives Shared Signals at `POST /v1/signals` (RFC 8935) and remembers them across restarts.

The token's signature authenticates the request. The person's facts are withdrawn first, and the request is
acknowledged only once that is on disk. So on a full disk the signal still takes effect, and the transmitter
retries. Facts return when they are attested after the signal.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final, cast

from starlette.requests import ClientDisconnect, Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from mythos._base.files import append_line, write_private
from mythos._base.http_body import read_body
from mythos.access.identity.jwks import fetch_jwks, jwks_uri
from mythos.access.identity.signals import Signal, Transmitter, read_signal
from mythos.access.identity.tokens import PUBLIC, TOKEN_LIMIT, TokenRejection
from mythos.access.people import json_lines, read_object
from mythos.errors import AccessError, MythosError, QuotaError
from mythos.hub.policy.directives import Enforcement
from mythos.hub.policy.people import People
from mythos.units import Digest, Instant

__all__ = ["Signals", "read_transmitter"]

_LOG: Final = logging.getLogger("mythos.hub.signals")
_INVALID_KEY: Final = ("invalid_key", "The token is not signed with a key that this hub knows.")
_KEY_REJECTIONS: Final = ("unknown_key", "no_key", "key", "signature", "algorithm")
"""Rejection reasons that a key rotation can cause; a new key may even keep the name of the old one."""
_ERRORS: Final = {
    **dict.fromkeys(_KEY_REJECTIONS, _INVALID_KEY),
    "issuer": ("invalid_issuer", "The issuer is not the configured one."),
    "audience": ("invalid_audience", "The audience does not include this hub."),
    "event": ("invalid_request", "This event is not supported."),
    "subject": ("invalid_request", "The subject must identify a user by iss_sub or email."),
}
"""RFC 8935 section 2.4, by the reason of a rejection."""
_TYPE: Final = "application/secevent+jwt"
_PATIENCE: Final = 10.0
"""Time limit for the request body, whose sender is not yet authenticated."""
_KEPT: Final = 10_000
"""The number of recent signals that are always kept, to detect replays."""
_PAUSE: Final = 3.0
"""Seconds between two requests for the provider's keys."""
_KEYS_MAX_AGE: Final = 3600.0
"""Seconds after which keys are read again, so that one which the provider withdrew stops counting."""
_WARN_EVERY: Final = 60.0
"""Seconds between warnings for one reason; anybody can send a token."""


def read_transmitter(path: Path) -> tuple[Transmitter, dict[str, Any]]:
    """Read the configuration: `{"issuer", "audience"}` with `"jwks_uri"` or `"jwks": {"keys": […]}`.

    If the provider does not answer now, that is logged, and its keys are fetched when its first signal comes.

    Raises:
        AccessError: the file has any other form.
    """
    document = read_object(path.read_bytes(), where=path.name)
    issuer = document.get("issuer")
    audience = document.get("audience")
    uri = jwks_uri(document, path.name)
    jwks = cast("dict[str, Any]", pasted) if isinstance(pasted := document.get("jwks"), dict) else {}
    if not (
        isinstance(issuer, str)
        and issuer
        and isinstance(audience, str)
        and audience
        and (uri or jwks.get("keys"))
    ):
        raise AccessError(
            f"{path.name} is not a valid Shared Signals configuration",
            expected="issuer, audience, and jwks_uri or jwks with its keys",
            found=", ".join(document)[:120],
        )
    try:
        jwks = fetch_jwks(uri) if uri else jwks
    except MythosError as error:
        _LOG.warning("the keys for Shared Signals cannot be fetched: %s", error)
    return Transmitter(issuer, audience, jwks_uri=uri, file=path), jwks


class _Keys:
    """A transmitter's keys, which follow its rotations."""

    def __init__(self, transmitter: Transmitter, jwks: dict[str, Any]) -> None:
        self.jwks = jwks
        self.problem = ""
        self.read_at = time.monotonic()
        self.source = transmitter
        self._lock = asyncio.Lock()

    async def refresh(self) -> None:
        """Return once the keys have been read after this call began. On failure keep them and set `problem`.

        Anybody can trigger this with a token, so concurrent callers share one fetch. They wait for it and are
        not refused, since a stranger's tokens could otherwise use up the fetches that a real signal needs.
        """
        asked = time.monotonic()
        uri = self.source.jwks_uri
        file = self.source.file
        async with self._lock:
            if self.read_at > asked:
                return
            await asyncio.sleep(self.read_at + _PAUSE - time.monotonic() if uri else 0)
            self.read_at = time.monotonic()
            try:
                if uri:
                    self.jwks = await asyncio.to_thread(fetch_jwks, uri)
                elif file:
                    self.source, self.jwks = await asyncio.to_thread(read_transmitter, file)
                self.problem = ""
            except (MythosError, OSError) as error:
                self.problem = str(error)


class Signals:
    """Stores received signals in a file, and withdraws the facts of their subjects."""

    def __init__(
        self,
        path: Path,
        transmitter: Transmitter,
        jwks: dict[str, Any],
        now: Callable[[], Instant] = Instant.now,
    ) -> None:
        self._path = path
        self._transmitter = transmitter
        self._now = now
        self._keys = _Keys(transmitter, jwks)
        self._warned: dict[str, float] = {}
        self._received: dict[Digest, tuple[list[str], Instant, bytes]] = {}  # oldest first
        self._withdrawn_at: dict[str, Instant] = {}
        self._written = Instant(0)
        self._people = People()
        data = path.read_bytes() if path.exists() else b""
        whole = data[: data.rfind(b"\n") + 1]  # a partial last line was never acknowledged
        try:
            for line, _ in json_lines(whole, where=path.name):
                self._remember(
                    [line["person"], *line.get("also", ())],
                    Instant.parse(line["heard"]),
                    Digest.parse(line["token"]),
                    line,
                )
        except (MythosError, KeyError, TypeError) as error:
            raise AccessError(
                f"the record of Shared Signals is damaged: {path}",
                found=str(error)[:200],
                advice="Bring the facts about people up to date, then move this file away.",
            ) from error

    def known(self, people: People, written: Instant) -> People:
        """Return the people of a file modified at `written`, without facts that later signals withdrew.

        A time in the future is not trusted, so every signal counts as later.
        """
        if written > self._now():
            written = Instant(0)
        self._written = written
        self._people = people
        self._compact()
        return people.without({name for name in self._withdrawn_at if self._is_withdrawn(name)})

    def _is_withdrawn(self, person: str) -> bool:
        """Whether the last signal about a person is newer than their facts."""
        member = self._people.members.get(person)
        attested = min(self._written, self._people.attested.get(person, self._written))
        return self._withdrawn_at[person] >= (member.confirmed if member else attested)

    def routes(self, enforcement: Enforcement) -> Sequence[Route]:
        """The route that receives signals and applies them to `enforcement`."""

        async def receive(http: Request) -> Response:
            if http.headers.get("content-type", "").partition(";")[0].strip().lower() != _TYPE:
                return _refused("invalid_request", f"The body must be {_TYPE}.")
            try:
                async with asyncio.timeout(_PATIENCE):
                    body = await read_body(http, TOKEN_LIMIT)
            except QuotaError:
                return _refused("invalid_request", "The token is too large.")
            except (TimeoutError, ClientDisconnect):
                return _refused("invalid_request", "The token did not arrive in time.")
            signal = await self._read(body.decode("ascii", "replace").strip())
            now = self._now()
            if not isinstance(signal, Signal):
                return self._reject(signal.reason)
            if signal.stream_status:
                effect = "" if signal.stream_status == "enabled" else ": revocations will not arrive"
                _LOG.warning("the Shared Signals stream is %s%s", signal.stream_status, effect)
            if signal.subjects:
                # Addresses are resolved now, so that changing one later does not undo the signal.
                persons = [*enforcement.people.named_by(signal.subjects), *signal.subjects]
                enforcement.meet(enforcement.people.without(persons))
                self._store(persons, signal, now)
            return Response(status_code=202)

        return [Route("/v1/signals", receive, methods=["POST"])]

    async def _read(self, token: str) -> Signal | TokenRejection:
        """Check a token, a second time with fresh keys if the known ones do not fit or are old."""
        signal = read_signal(token, self._transmitter, self._keys.jwks, self._now(), heard=self._received)
        old = time.monotonic() - self._keys.read_at > _KEYS_MAX_AGE
        if old or (isinstance(signal, TokenRejection) and signal.reason in _KEY_REJECTIONS):
            await self._keys.refresh()
            return read_signal(token, self._transmitter, self._keys.jwks, self._now(), heard=self._received)
        return signal

    def _reject(self, reason: str) -> Response:
        """Answer a token that was not accepted, and tell the operator: it may have been a revocation."""
        if reason == "replayed":
            return Response(status_code=202)  # a duplicate: RFC 8935 section 2.2
        code, text = _ERRORS.get(reason, ("invalid_request", PUBLIC))
        problem = self._keys.problem if reason in _KEY_REJECTIONS else ""
        if time.monotonic() - self._warned.get(reason, -_WARN_EVERY) >= _WARN_EVERY:
            self._warned[reason] = time.monotonic()
            cause = f"Its keys cannot be read: {problem}" if problem else text
            if reason in _KEY_REJECTIONS and not self._keys.source.jwks_uri:
                cause += " If the provider has a new key, give its jwks_uri in the configuration."
            _LOG.warning(
                "a Shared Signal was not applied (%s), so a revocation may be lost. %s", reason, cause
            )
        if problem:  # a transmitter gives up after 400, and tries again after 503
            return Response(status_code=503, headers={"Retry-After": "30"})
        return _refused(code, text)

    def _store(self, persons: list[str], signal: Signal, now: Instant) -> None:
        at = max(now, signal.at)  # our clock may be slow
        line = {
            "person": persons[0],
            "also": persons[1:],
            "event": signal.event,
            "heard": str(at),
            "token": str(signal.token),
        }
        self._withdraw(persons, at)
        append_line(self._path, json.dumps(line).encode())
        self._remember(persons, at, signal.token, line)
        if len(self._received) > len(self._withdrawn_at) + 2 * _KEPT:
            self._compact()

    def _remember(self, persons: list[str], at: Instant, token: Digest, line: dict[str, Any]) -> None:
        self._received[token] = (persons, at, _line(line))
        self._withdraw(persons, at)

    def _withdraw(self, persons: list[str], at: Instant) -> None:
        for person in persons:
            self._withdrawn_at[person] = max(at, self._withdrawn_at.get(person, at))

    def _compact(self) -> None:
        """Drop old signals that a newer signal, or newer facts, have superseded."""
        old = len(self._received) - _KEPT
        if old <= 0:
            return
        newest = {
            person: token
            for token, (persons, at, _) in self._received.items()
            for person in persons
            if at == self._withdrawn_at[person] and self._is_withdrawn(person)
        }
        needed = set(newest.values())
        kept = {
            token: entry
            for place, (token, entry) in enumerate(self._received.items())
            if place >= old or token in needed
        }
        if len(kept) < len(self._received):
            with contextlib.suppress(OSError):  # a full disk must not hold up a change of people
                write_private(self._path, b"".join(line for _, _, line in kept.values()))
                self._received = kept


def _line(line: dict[str, Any]) -> bytes:
    return json.dumps(line).encode() + b"\n"


def _refused(code: str, text: str) -> Response:
    """An error response (RFC 8935 section 2.3) that does not reveal whether the person exists."""
    return JSONResponse({"err": code, "description": text}, 400, {"Content-Language": "en"})
