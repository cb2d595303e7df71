"""TLS between the parties' services, with a certificate at both ends.

    HOME/tls/tls.crt, tls.key    this party's certificate, as server and as client
    HOME/tls/ca.crt              optional: further certificates or authorities that are trusted

The names are those of a Kubernetes secret. The trust root's issuers are trusted too: a server admits the
clients of all of them, and a client accepts each only for its own host. `PARTIES` is for connections to a
party's service alone: another organisation's authority must not be able to vouch for an identity provider or
a model's source.
"""

from __future__ import annotations

import contextlib
import functools
import logging
import os
import ssl
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

from mythos.errors import HomeError, MachineError

_LOG: Final = logging.getLogger(__name__)
_FILES: Final = ("tls.crt", "tls.key", "ca.crt")


class FolderContext(ssl.SSLContext):
    """A context that makes each connection with the files that are in its folder at that moment.

    So a renewed certificate or a changed trust root takes effect without a restart. The context itself
    holds no certificates: it hands each connection to an ordinary context, which `current` returns.

    Attributes:
        password: asked only if the folder's key is encrypted.
        issuers: returns the trust root's issuer of each host, in DER.
        renew: renews the folder's certificate if that is due.
    """

    folder: Path | None = None
    password: Callable[[Path], bytes] | None = None
    issuers: Callable[[Path], Mapping[str, bytes]] | None = None
    renew: Callable[[Path], None] | None = None

    def __init__(self, _protocol: int) -> None:
        """Begin with nothing loaded. `SSLContext.__new__` has already taken the protocol."""
        # For each folder and host, this has the version of what was loaded, and the resulting context.
        self._loaded: dict[tuple[Path | None, str | None], tuple[object, ssl.SSLContext]] = {}

    def wrap_socket(self, *arguments: Any, **options: Any) -> ssl.SSLSocket:
        """Secure a blocking socket."""
        return self.current(options.get("server_hostname")).wrap_socket(*arguments, **options)

    def wrap_bio(self, *arguments: Any, **options: Any) -> ssl.SSLObject:
        """Secure an asyncio connection."""
        return self.current(options.get("server_hostname")).wrap_bio(*arguments, **options)

    def current(self, host: str | None = None) -> ssl.SSLContext:
        """Load the files if they have changed. If the new files do not load, keep using the previous ones.

        Args:
            host: the server to which a client connects.

        Raises:
            HomeError: the files do not load, and none were loaded before.
            MachineError: likewise, because the PKCS#11 token that protects the key's password is missing.
        """
        folder = self.folder
        is_server = self.protocol == ssl.PROTOCOL_TLS_SERVER
        if folder and self.renew:
            self.renew(folder)

        # All hosts for which the trust root lists no issuer share one context.
        issuers = self._trusted_issuers(folder, host, is_server=is_server)
        cache_key = (folder, host if issuers else None)

        file_versions = [_file_version(folder / name) for name in _FILES] if folder else []
        # `SSL_CERT_FILE` belongs to the version, because it replaces the system's authorities for a client.
        version = (os.environ.get("SSL_CERT_FILE"), issuers, file_versions)
        loaded_version, context = self._loaded.get(cache_key, (None, None))
        if context is not None and loaded_version == version:
            return context

        try:
            context = _load_context(folder, self.password, issuers, server=is_server)
        except (HomeError, MachineError) as error:
            if context is None:
                raise
            _LOG.warning("keeping the previous TLS certificates: %s", error)

            # A missing token may return while the files stay the same, so the next call tries again.
            if isinstance(error, MachineError):
                return context

        self._loaded[cache_key] = (version, context)
        return context

    def _trusted_issuers(self, folder: Path | None, host: str | None, *, is_server: bool) -> bytes:
        """Return the issuers from the trust root that may vouch for the other end, as joined DER.

        One that does not load is left out, so that it shuts out only its own host.
        """
        if not folder or not self.issuers:
            return b""

        listed = self.issuers(folder)
        issuers_by_host = {name: issuer for name, issuer in listed.items() if is_loadable(issuer, name)}
        if is_server:
            return b"".join(issuers_by_host.values())

        # Protocol 5.2, `Host`: a client accepts an issuer only for the name beside it.
        return b"" if host is None else issuers_by_host.get(host, b"")


PARTIES: Final = FolderContext(ssl.PROTOCOL_TLS_CLIENT)
"""For this process's connections to other parties. Its `folder` is `tls` in the data directory in use."""


def listening() -> ssl.SSLContext:
    """Return a context that admits only clients for whom the trust root or `ca.crt` vouches."""
    context = FolderContext(ssl.PROTOCOL_TLS_SERVER)
    context.folder = PARTIES.folder or Path("tls")
    context.password = PARTIES.password
    context.issuers = PARTIES.issuers
    context.renew = PARTIES.renew

    context.current()  # This fails now, and not at the first connection, if the files do not load.
    return context


@functools.lru_cache(maxsize=256)
def is_loadable(issuer: bytes, host: str) -> bool:
    """Tell whether OpenSSL reads these bytes as exactly one certificate, and warn once if it does not."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    with contextlib.suppress(ssl.SSLError, ValueError):
        context.load_verify_locations(cadata=issuer)

        # Bytes after the certificate would keep the next host's issuer from being read.
        if _is_one_der_value(issuer):
            return True

    _LOG.warning("the TLS issuer of %s cannot be read, so that host is not trusted", host)
    return False


def _is_one_der_value(data: bytes) -> bool:
    """Tell whether the length that a DER value states is that of these bytes."""
    length_bytes = data[1] & 0x7F
    stated = int.from_bytes(data[2 : 2 + length_bytes], "big")
    return len(data) == 2 + length_bytes + stated


def _file_version(path: Path) -> tuple[int, int, int] | None:
    """Return a value that changes when a file is written or replaced, or None if it is missing."""
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_ino, status.st_ctime_ns, status.st_size


def _load_context(
    folder: Path | None, password: Callable[[Path], bytes] | None, issuers: bytes, *, server: bool
) -> ssl.SSLContext:
    """Build a context that shows the folder's certificate, and trusts `issuers` and the folder's `ca.crt`."""
    # A client also trusts the system's authorities, since a log may have a public certificate.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER) if server else ssl.create_default_context()
    if folder is None:
        return context

    if server:
        context.verify_mode = ssl.CERT_REQUIRED
        context.minimum_version = ssl.TLSVersion.TLSv1_3

    def key_password() -> bytes:
        # Without any password, OpenSSL would prompt for one.
        return password(folder) if password else b""

    certificate_file, key_file, authorities_file = (folder / name for name in _FILES)
    try:
        if issuers:
            context.load_verify_locations(cadata=issuers)
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # An issuer need not be a root.

        # A server must have somebody to trust, and a certificate. For a client both are optional.
        # With `lexists`, a broken symbolic link is an error and does not pass for an absent file.
        needs_authorities = server and not issuers
        if needs_authorities or os.path.lexists(authorities_file):
            context.load_verify_locations(authorities_file)
        if server or os.path.lexists(certificate_file):
            context.load_cert_chain(certificate_file, key_file, password=key_password)
    except OSError as error:
        raise HomeError(
            f"cannot load the TLS certificates in {folder}",
            expected="tls.crt, its tls.key (plain, or from `keys store`), and the others' ca.crt, in PEM",
            found=error.strerror or type(error).__name__,
            code="tls_files",
        ) from error

    return context
