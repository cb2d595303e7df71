"""An approver's side of attestation: issue nonces and verify evidence.

Nonces are not stored. Each consists of a time, random bytes, and an HMAC of both under a key that exists only
in this process. The vendors' certificates, revocation lists and collateral come with the evidence, so nothing
is fetched. If the approver has newer revocation lists as files, the evidence is checked against those too.
"""

from __future__ import annotations

import hashlib
import hmac
import os
import secrets
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Final

from mythos.errors import AttestationError
from mythos.evidence.canonical_json import Json
from mythos.evidence.predicates import Platform
from mythos.units import Instant

if TYPE_CHECKING:
    from mythos.custody.hardware.evidence import Makers, Proven

_NONCE_LIFETIME_SECONDS: Final = 300.0
_TOLERANCE_SECONDS: Final = 1.0
"""A nonce still counts if the clock has been set back by this much since it was issued."""

_TIME_BYTES: Final = 8
_RANDOM_BYTES: Final = 16
_MICROS_PER_SECOND: Final = 1_000_000


@dataclass(frozen=True, slots=True)
class Examiner:
    """Verifies evidence for one approver.

    Attributes:
        lists: a folder with revocation lists (`*.crl`, DER or PEM) and OCSP responses (`*.ocsp`, DER), which
            count besides those that a host sends.
        makers: the vendor roots to trust; None for those of AMD, Intel and NVIDIA.
    """

    lists: Path | None = None
    makers: Makers | None = None
    _key: bytes = field(default_factory=lambda: secrets.token_bytes(32), repr=False)

    def nonce(self, now: Instant) -> str:
        """Return a new nonce in hex. A host puts it into its evidence to prove that the evidence is fresh."""
        seconds = now.micros // _MICROS_PER_SECOND
        payload = seconds.to_bytes(_TIME_BYTES, "big") + os.urandom(_RANDOM_BYTES)
        return (payload + self._mac(payload)).hex()

    def asked(self, nonce: str, now: Instant) -> bool:
        """Tell whether this examiner issued the nonce recently."""
        try:
            data = bytes.fromhex(nonce)
        except ValueError:
            return False

        payload = data[: _TIME_BYTES + _RANDOM_BYTES]
        mac = data[_TIME_BYTES + _RANDOM_BYTES :]
        if not hmac.compare_digest(mac, self._mac(payload)):
            return False

        # Protocol 13: a service recognises its nonce for 300 seconds.
        issued_seconds = int.from_bytes(payload[:_TIME_BYTES], "big")
        age = now.since(Instant(issued_seconds * _MICROS_PER_SECOND))
        return -_TOLERANCE_SECONDS <= age <= _NONCE_LIFETIME_SECONDS

    def examine(
        self,
        data: bytes,
        about: Json,
        platforms: Mapping[str, Platform],
        now: Instant,
        *,
        countries: Collection[str] = (),
    ) -> Proven:
        """Verify evidence as `evidence.judge` does.

        Raises:
            AttestationError: with a code for every reason.
        """
        # Imported here, so that a service whose grants name no hardware never loads the verifiers.
        from mythos.custody.hardware.evidence import Makers, judge

        return judge(
            data,
            about,
            platforms,
            now,
            asked=lambda nonce: self.asked(nonce, now),
            makers=self.makers or Makers(),
            lists=self._revocation_lists(),
            statuses=self._read_files("*.ocsp"),
            countries=countries,
        )

    def _revocation_lists(self) -> list[bytes]:
        """Return the approver's own lists in DER. A file that holds none is refused, and not ignored."""
        from mythos.custody.hardware.certificates import blocks

        lists: list[bytes] = []
        for data in self._read_files("*.crl"):
            if not (in_file := blocks(data)):
                raise AttestationError(
                    "a file *.crl in this approver's folder `hardware` holds no revocation list",
                    expected="DER or PEM",
                    advice="The approver has to download that list again, or remove the file.",
                    code="certificate",
                )
            lists += in_file

        return lists

    def _read_files(self, pattern: str) -> list[bytes]:
        """Return the contents of the approver's own revocation files that match a pattern.

        The host chooses which lists it sends, and could send one from before its certificate was revoked.
        """
        if self.lists is None:
            return []
        return [path.read_bytes() for path in sorted(self.lists.glob(pattern))]

    def _mac(self, payload: bytes) -> bytes:
        """Authenticate a nonce's content, so that this service need not store its nonces."""
        return hmac.digest(self._key, payload, hashlib.sha256)
