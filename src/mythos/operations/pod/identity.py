"""Give a confidential pod the operator's TLS client certificate, which the parties' services demand.

The host supplies the certificate and its key unmeasured. They only admit a connection: the log, the key
shares and the state's secrets are signed or wrapped, and the servers' issuers come from the trust root. So
nothing but a certificate and its key is taken from the host's file, and never an authority to trust.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from mythos._base.files import private_folder, write_private
from mythos.errors import InputError
from mythos.home.expiry import CERTIFICATE, NOTICE
from mythos.units import Instant

LIMIT: Final = 64 << 10
"""The bytes that are read. The file may be a disk, which is longer than its text and padded with zeros."""

_ADVICE: Final = "Give the pod the operator's tls/tls.crt and tls/tls.key, joined in one file."


class OperatorIdentity:
    """Keeps the certificate in a home's folder `tls` equal to the last usable one that the host supplied."""

    def __init__(self, source: Path, folder: Path) -> None:
        self._source = source
        self._folder = folder
        self._installed = b""
        self._until: Instant | None = None

    def refresh(self, now: Instant) -> str:
        """Read the host's file again, and return what the operator should be warned of, if anything."""
        try:
            text = self._read()
            if text and text != self._installed:
                self._install(text, now)
        except (InputError, OSError) as error:
            outcome = "the previous one stays in use" if self._installed else "the pod has none"
            return f"The operator's certificate was not taken, and {outcome}: {error}"

        if self._until and self._until.since(now) < NOTICE[CERTIFICATE].total_seconds():
            return (
                f"The operator's certificate is valid until {self._until}. After that, the log and the "
                "approvers refuse this pod's connections. Give the pod the renewed certificate."
            )
        return ""

    @property
    def is_installed(self) -> bool:
        """Whether the pod has a certificate to show."""
        return bool(self._installed)

    def _read(self) -> bytes:
        try:
            descriptor = os.open(self._source, os.O_RDONLY | os.O_NONBLOCK | os.O_NOCTTY | os.O_CLOEXEC)
        except FileNotFoundError:
            return b""

        try:
            return os.read(descriptor, LIMIT).partition(b"\0")[0].strip()
        finally:
            os.close(descriptor)

    def _install(self, text: bytes, now: Instant) -> None:
        chain, key = _parse(text)
        until = Instant.of(min(certificate.not_valid_after_utc for certificate in chain))
        if until <= now:
            raise InputError(f"it expired at {until}", advice="Give the pod the renewed certificate.")

        certificates = b"".join(certificate.public_bytes(Encoding.PEM) for certificate in chain)
        write_private(private_folder(self._folder) / "tls.key", key)
        write_private(self._folder / "tls.crt", certificates)
        self._installed = text
        self._until = until


def _parse(text: bytes) -> tuple[list[x509.Certificate], bytes]:
    """Return the certificate chain, and its key in PEM. No error quotes the text, since it holds that key."""
    try:
        chain = x509.load_pem_x509_certificates(text)
        public_key = chain[0].public_key()
    except (ValueError, UnsupportedAlgorithm, x509.InvalidVersion) as error:
        raise InputError("the file holds no readable certificate in PEM", advice=_ADVICE) from error

    try:
        key = serialization.load_pem_private_key(text, None)
    except TypeError as error:
        advice = "A pod has no password for it. Give the pod a certificate of its own, with a plain key."
        raise InputError("its key is encrypted", advice=advice) from error
    except (ValueError, UnsupportedAlgorithm) as error:
        raise InputError("the file holds no readable private key in PEM", advice=_ADVICE) from error

    if key.public_key() != public_key:
        raise InputError("the key does not belong to the file's first certificate", advice=_ADVICE)
    return chain, key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
