"""Keys in a PKCS#11 token: Ed25519 keys and one AES key, none of which can be read out."""

from __future__ import annotations

import _ssl
import contextlib
import ctypes
import os
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple, TypeVar

import pkcs11
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from pkcs11 import Attribute, GCMParams, KeyType, Mechanism, MechanismFlag, ObjectClass

from mythos.errors import HomeError, MachineError
from mythos.evidence.stores.base import KEY_BYTES, NONCE, StoreAddress

_T = TypeVar("_T")
_ED25519: Final = bytes.fromhex("06032b6570")
"""The curve's object identifier, 1.3.101.112, in DER."""

_PROTECTED: Final = {Attribute.PRIVATE: True, Attribute.SENSITIVE: True, Attribute.EXTRACTABLE: False}
_KEY_ID_BYTES: Final = 16


class _TokenIdentity(NamedTuple):
    """What tells tokens apart: the path of the PKCS#11 library, the token's label, and its serial if any."""

    library: str
    label: str
    serial: str


_LOCK: Final = threading.Lock()
_SESSIONS: Final[dict[_TokenIdentity, Any]] = {}
"""One session per token, since a login applies to the whole process. `_LOCK` serialises its use."""

_OPENSSL: Final = ctypes.CDLL(getattr(_ssl, "__file__", None))
"""The symbols that Python's module `ssl` uses, which may be a file of its own or a part of the program."""


def _discard_openssl_errors() -> None:
    """Empty this thread's queue of OpenSSL errors.

    A token's library may share OpenSSL with Python, and leave errors there that it has dealt with. The next
    call of `ssl` would take them for its own, and fail to load a certificate or to read from a connection.
    """
    with contextlib.suppress(AttributeError):  # an OpenSSL that exports no symbols is shared with nobody
        _OPENSSL.ERR_clear_error()


@dataclass(slots=True)
class Token:
    """A `Store`. `kept` is the ID of its wrapping key, and a handle is the ID of a signing key."""

    address: StoreAddress
    kept: bytes = b""
    _rejected_pins: set[str] = field(default_factory=set[str], repr=False)

    def create(self) -> bytes:
        """Make the wrapping key in the token."""
        self.kept = os.urandom(_KEY_ID_BYTES)

        def generate(session: Any) -> None:
            session.generate_key(
                KeyType.AES,
                256,
                store=True,
                id=self.kept,
                label="mythos wrapping",
                capabilities=MechanismFlag.ENCRYPT | MechanismFlag.DECRYPT,
                template=_PROTECTED,
            )

        self._run(generate)
        return self.kept

    def unlock(self) -> None:
        """Log in, and check that this is the token with the wrapping key."""
        self._run(self._wrapping_key)

    def wrap(self, key: bytes) -> bytes:
        """Encrypt a key in the token."""
        nonce = os.urandom(NONCE)

        def encrypt(session: Any) -> bytes:
            return self._wrapping_key(session).encrypt(key, **_gcm(nonce))

        return nonce + self._run(encrypt)

    def unwrap(self, wrapped: bytes) -> bytes:
        """Decrypt a key in the token."""
        nonce = wrapped[:NONCE]
        ciphertext = wrapped[NONCE:]

        def decrypt(session: Any) -> bytes:
            key = self._wrapping_key(session)
            try:
                return key.decrypt(ciphertext, **_gcm(nonce))
            except (pkcs11.EncryptedDataInvalid, pkcs11.GeneralError):  # SoftHSM says the latter
                raise InvalidTag from None

        return self._run(decrypt)

    def keep(self, name: str, seed: bytes | None) -> tuple[bytes, bytes]:
        """Generate a signing key in the token, or import one."""
        handle = os.urandom(_KEY_ID_BYTES)
        label = f"mythos {name}"

        if seed is None:
            return self._generate_signing_key(handle, label), handle
        return self._import_signing_key(handle, label, seed), handle

    def _generate_signing_key(self, handle: bytes, label: str) -> bytes:
        """Have the token make an Ed25519 key, and return the public key."""

        def generate(session: Any) -> bytes:
            public_key, _ = session.generate_keypair(
                KeyType.EC_EDWARDS,
                id=handle,
                label=label,
                store=True,
                capabilities=MechanismFlag.SIGN | MechanismFlag.VERIFY,
                public_template={Attribute.EC_PARAMS: _ED25519},
                private_template=_PROTECTED,
            )
            return public_key[Attribute.EC_POINT]

        # Some tokens put a DER header before the key.
        return self._run(generate)[-KEY_BYTES:]

    def _import_signing_key(self, handle: bytes, label: str, seed: bytes) -> bytes:
        """Put an Ed25519 key into the token, and return the public key."""
        attributes = {
            Attribute.CLASS: ObjectClass.PRIVATE_KEY,
            Attribute.KEY_TYPE: KeyType.EC_EDWARDS,
            Attribute.EC_PARAMS: _ED25519,
            Attribute.VALUE: seed,
            Attribute.ID: handle,
            Attribute.LABEL: label,
            Attribute.TOKEN: True,
            Attribute.SIGN: True,
        }
        self._run(lambda session: session.create_object(attributes | _PROTECTED))

        return Ed25519PrivateKey.from_private_bytes(seed).public_key().public_bytes_raw()

    def sign(self, handle: bytes, message: bytes) -> bytes:
        """Sign in the token."""

        def sign(session: Any) -> bytes:
            key = session.get_key(ObjectClass.PRIVATE_KEY, id=handle)
            return key.sign(message, mechanism=Mechanism.EDDSA)

        return self._run(sign)

    def export(self, handle: bytes) -> None:
        """Return nothing: no key leaves a token."""

    @property
    def _identity(self) -> _TokenIdentity:
        """What tells this token from others: its PKCS#11 library, its label and its serial number."""
        attributes = self.address.attributes
        return _TokenIdentity(
            library=attributes.get("module-path", ""),
            label=attributes.get("token", ""),
            serial=attributes.get("serial", ""),
        )

    def _wrapping_key(self, session: Any) -> Any:
        """Find this store's AES key in the token."""
        return session.get_key(ObjectClass.SECRET_KEY, id=self.kept)

    def _run(self, work: Callable[[Any], _T]) -> _T:
        """Call `work` with a session. On failure reconnect once, since the token may have been unplugged."""
        try:
            with _LOCK:
                with contextlib.suppress(pkcs11.PKCS11Error):
                    return work(self._session())

                self._restart_library()
                return work(self._session())
        except (pkcs11.NoSuchToken, pkcs11.TokenNotPresent, pkcs11.DeviceRemoved) as error:
            raise MachineError(
                f"{self.address} is not present", advice="Reconnect the token.", code="token_absent"
            ) from error
        except pkcs11.NoSuchKey as error:
            raise HomeError(
                f"{self.address} does not hold this key",
                advice="Is it another token with the same label?",
                code="key_not_in_store",
            ) from error
        except pkcs11.PKCS11Error as error:
            raise MachineError(
                f"{self.address} failed", found=type(error).__name__, code="token_failed"
            ) from error
        finally:
            _discard_openssl_errors()

    def _restart_library(self) -> None:
        """Initialise the PKCS#11 library again, which ends the sessions of all its tokens."""
        for identity in list(_SESSIONS):
            if identity.library == self._identity.library:
                del _SESSIONS[identity]

        self._library().reinitialize()

    def _library(self) -> Any:
        """Load the vendor's PKCS#11 library."""
        path = self._identity.library
        try:
            return pkcs11.lib(path)
        except RuntimeError as error:
            raise MachineError(
                f"cannot load the PKCS#11 library {path}",
                found=str(error) or type(error).__name__,
                code="token_failed",
            ) from error

    def _session(self) -> Any:
        """Return the process's session with this token, and log in if there is none."""
        identity = self._identity
        if identity not in _SESSIONS:
            _SESSIONS[identity] = self._log_in()
        return _SESSIONS[identity]

    def _log_in(self) -> Any:
        """Open a session with the PIN."""
        serial = self._identity.serial.encode() or None
        token = self._library().get_token(token_label=self._identity.label, token_serial=serial)
        pin = self.address.pin()
        wrong_pin = f"the PIN of {self.address} is wrong"

        # A service that tried a wrong PIN again at every request would lock the token.
        if pin in self._rejected_pins:
            raise self.address.refused(wrong_pin)

        try:
            return token.open(rw=True, user_pin=pin)
        except (pkcs11.PinIncorrect, pkcs11.PinInvalid, pkcs11.PinLenRange):
            self._rejected_pins.add(pin)
            raise self.address.refused(wrong_pin) from None
        except (pkcs11.PinLocked, pkcs11.PinExpired):
            raise HomeError(f"the PIN of {self.address} is locked or expired", code="wrong_pin") from None


def _gcm(nonce: bytes) -> dict[str, Any]:
    """Return the arguments that select AES-GCM with this nonce."""
    return {"mechanism": Mechanism.AES_GCM, "mechanism_param": GCMParams(nonce)}
