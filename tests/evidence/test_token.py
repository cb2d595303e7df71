"""A PKCS#11 store, over a token in memory that stands in for the library."""

import importlib.util
import sys
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from mythos.errors import MythosError
from mythos.evidence.stores.base import StoreAddress

FAILURES = {
    "NoSuchToken": "token_absent",
    "TokenNotPresent": "token_absent",
    "DeviceRemoved": "token_absent",
    "NoSuchKey": "key_not_in_store",
    "GeneralError": "token_failed",
    "EncryptedDataInvalid": "token_failed",
    "PinIncorrect": "wrong_pin",
    "PinInvalid": "wrong_pin",
    "PinLenRange": "wrong_pin",
    "PinLocked": "wrong_pin",
    "PinExpired": "wrong_pin",
}


class TokenError(Exception):
    pass


class Names:
    """An enumeration whose members are their own names."""

    def __getattr__(self, name):
        return name


ERRORS = {name: type(name, (TokenError,), {}) for name in FAILURES}
PROTECTED = {"PRIVATE": True, "SENSITIVE": True, "EXTRACTABLE": False}


class WrappingKey:
    def __init__(self):
        self.ciphers = {"AES_GCM": AESGCM(bytes(32))}

    def encrypt(self, data, mechanism, mechanism_param):
        return self.ciphers[mechanism].encrypt(mechanism_param, data, None)

    def decrypt(self, data, mechanism, mechanism_param):
        try:
            return self.ciphers[mechanism].decrypt(mechanism_param, data, None)
        except InvalidTag:
            raise ERRORS["EncryptedDataInvalid"] from None


class Session:
    """Takes only keys that stay in the token and cannot be read out."""

    def __init__(self):
        self.keys = {}

    def generate_key(self, kind, bits, *, store, template, **options):
        assert (kind, bits, store, template) == ("AES", 256, True, PROTECTED)
        self.keys["SECRET_KEY", options["id"]] = WrappingKey()

    def generate_keypair(self, _kind, *, store, private_template, **options):
        attributes = {"CLASS": "PRIVATE_KEY", "ID": options["id"], "VALUE": bytes(32), "TOKEN": store}
        key = self.create_object(attributes | private_template)
        return {"EC_POINT": b"\x04\x20" + key.public_key().public_bytes_raw()}, None

    def create_object(self, attributes):
        assert attributes.items() >= (PROTECTED | {"TOKEN": True}).items()
        key = Ed25519PrivateKey.from_private_bytes(attributes["VALUE"])
        signer = SimpleNamespace(sign=lambda data, mechanism: {"EDDSA": key}[mechanism].sign(data))
        self.keys[attributes["CLASS"], attributes["ID"]] = signer
        return key

    def get_key(self, kind, **options):
        if (kind, options["id"]) not in self.keys:
            raise ERRORS["NoSuchKey"]
        return self.keys[kind, options["id"]]


@pytest.fixture
def library():
    library = Mock()
    library.get_token.return_value.open = library.log_in
    library.log_in.return_value = Session()
    return library


@pytest.fixture
def store(library, tmp_path, monkeypatch):
    """A store from a copy of the module, so that no other test meets the stand-in."""
    pkcs11 = SimpleNamespace(
        **ERRORS,
        **dict.fromkeys(["Attribute", "KeyType", "Mechanism", "ObjectClass"], Names()),
        PKCS11Error=TokenError,
        GCMParams=bytes,
        MechanismFlag=SimpleNamespace(ENCRYPT=1, DECRYPT=2, SIGN=4, VERIFY=8),
        lib={"/vendor.so": library}.get,
    )
    spec = importlib.util.find_spec("mythos.evidence.stores.token")
    module = importlib.util.module_from_spec(spec)
    monkeypatch.setitem(sys.modules, "pkcs11", pkcs11)
    monkeypatch.setitem(sys.modules, spec.name, module)
    spec.loader.exec_module(module)

    (tmp_path / "pin").write_text("1234")
    (tmp_path / "pin").chmod(0o600)
    return module.Token(
        StoreAddress.parse(f"pkcs11:token=a;serial=7?module-path=/vendor.so&pin-source={tmp_path}/pin")
    )


def refused(code):
    return pytest.raises(MythosError, check=lambda error: error.code == code)


def test_after_one_login_a_token_unwraps_exactly_what_it_wrapped(store, library):
    reopened = type(store)(store.address, store.create())
    wrapped = store.wrap(b"key")

    assert reopened.unwrap(wrapped) == b"key"
    assert store.wrap(b"key") != wrapped
    with pytest.raises(InvalidTag):
        store.unwrap(wrapped + b"!")

    library.get_token.assert_called_once_with(token_label="a", token_serial=b"7")
    library.log_in.assert_called_once_with(rw=True, user_pin="1234")


def test_a_generated_and_an_imported_key_sign_and_never_leave(store):
    seed = bytes(range(32))
    generated = store.keep("new", None)
    imported = store.keep("old", seed)

    assert imported[0] == Ed25519PrivateKey.from_private_bytes(seed).public_key().public_bytes_raw()
    for public, handle in (generated, imported):
        Ed25519PublicKey.from_public_bytes(public).verify(store.sign(handle, b"text"), b"text")
        assert store.export(handle) is None


def test_each_failure_of_a_token_has_its_code(store, library):
    for name, code in FAILURES.items():
        library.log_in.side_effect = ERRORS[name]
        with refused(code):
            type(store)(store.address).unlock()


def test_a_wrong_pin_is_tried_once_and_a_corrected_one_works(store, library, tmp_path):
    library.log_in.side_effect = [ERRORS["PinIncorrect"], Session()]
    for _ in range(2):
        with refused("wrong_pin"):
            store.create()

    (tmp_path / "pin").write_text("5678")
    store.create()
    assert [call.kwargs["user_pin"] for call in library.log_in.call_args_list] == ["1234", "5678"]


def test_a_token_that_was_plugged_in_again_gets_a_new_session(store, library):
    library.log_in.side_effect = [Mock(generate_key=Mock(side_effect=ERRORS["DeviceRemoved"])), Session()]

    store.create()
    store.unlock()

    library.reinitialize.assert_called_once()
