"""Keep a party's keys in a store, and move them between stores."""

from __future__ import annotations

import hashlib
import json
import os
import secrets
from dataclasses import asdict, dataclass
from functools import cached_property
from pathlib import Path
from typing import Final

from mythos._base import strict_json
from mythos._base.files import locked_folder, private_folder, read_private, write_private
from mythos.errors import HomeError, MachineError
from mythos.evidence.note import COSIGNATURE, NOTE, SigningKey, VerifyKey, decode64, encode64
from mythos.evidence.stores import LARGEST, STORED, is_signing_key, read_key, read_secret, undamaged
from mythos.evidence.stores.base import KEY_BYTES, Store, StoreAddress, decrypt, encrypt

TLS_PASSWORD: Final = "keys/tls.password"  # noqa: S105 (a file's name)
_SECRET_FILES: Final = (
    "keys/*.key",
    "keys/*.hpke",
    "keys/oms.pem",
    "hubs/*/keys/transcripts.key",
    "seals/*.keys",
    "marks/secret",
    "watch-*/secret",
    TLS_PASSWORD,
)
"""The files of a party that are read through this module."""

_TRIAL_MESSAGE: Final = b"mythos trial\0"


@dataclass(frozen=True, slots=True)
class _StoreRecord:
    """One item of `stores.json`. `kept` is the base64 of what the store needs in order to unlock."""

    id: str
    uri: str
    kept: str


_OPEN: Final[dict[_StoreRecord, Store]] = {}
"""The stores that this process has used, so that it asks for a PIN once."""


class StoredKey(SigningKey):
    """A signing key that stays in its store, which makes the signatures. It has no `seed`."""

    store: Store
    handle: bytes
    _path: Path

    def __init__(self, public: VerifyKey, store: Store, handle: bytes, path: Path) -> None:
        attributes = {
            "name": public.name,
            "kind": public.kind,
            "verify_key": public,
            "_private": self,
            "store": store,
            "handle": handle,
            "_path": path,
        }

        # The base class is a frozen dataclass, which refuses plain assignment.
        for name, value in attributes.items():
            object.__setattr__(self, name, value)

    def sign(self, message: bytes) -> bytes:
        """Have the store sign."""
        with undamaged(self._path):
            return self.store.sign(self.handle, message)

    @cached_property
    def secret(self) -> bytes:
        """Derive a secret from a signature that is never shown. No statement or note has these bytes."""
        return hashlib.sha256(self.sign(b"mythos derived secret\0")).digest()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, StoredKey) and self.verify_key == other.verify_key

    def __hash__(self) -> int:
        return hash(self.verify_key)


def stored_key(path: Path, data: bytes, *, unlock: bool) -> StoredKey:
    """Load the signing key that a file with these contents names."""
    with undamaged(path):
        stored = strict_json.loads(data)
        store = _open_store(_find_record(path, stored["stored"]))
        public = VerifyKey.parse(stored["key"])
        handle = decode64(stored["handle"])

    if unlock:
        store.unlock()
    return StoredKey(public, store, handle, path)


def write_key(path: Path, name: str, *, cosigner: bool = False, seed: bytes | None = None) -> VerifyKey:
    """Make a signing key in the party's store, or import `seed`. Return the public key."""
    kind = COSIGNATURE if cosigner else NOTE
    record = _record_for_new_keys(path)

    if record is None:
        key = SigningKey(name, seed or os.urandom(KEY_BYTES), kind)
        write_private(path, f"{key.to_text()}\n".encode())
        return key.verify_key

    store = _open_store(record)
    public_bytes, handle = store.keep(name, seed)
    public = VerifyKey(name, public_bytes, kind)

    # The store is tried first, because the new file may replace the only copy of the seed.
    trial_signature = store.sign(handle, _TRIAL_MESSAGE)
    if not public.verify(trial_signature, _TRIAL_MESSAGE):
        raise MachineError(f"the store signs wrongly with the key {name}", code="token_failed")

    _write(path, {"stored": record.id, "key": str(public), "handle": encode64(handle)})
    return public


def stored_secret(path: Path, data: bytes) -> bytes:
    """Decrypt the contents of a file through its store."""
    with undamaged(path):
        stored = strict_json.loads(data)
        store = _open_store(_find_record(path, stored["stored"]))
        key = store.unwrap(decode64(stored["key"]))
        return decrypt(key, decode64(stored["data"]))


def write_secret(path: Path, data: bytes) -> None:
    """Write a secret. A store wraps only a random key for it, since tokens limit the size of their input."""
    record = _record_for_new_keys(path)
    if record is None:
        write_private(path, data)
        return

    store = _open_store(record)
    key = os.urandom(KEY_BYTES)
    wrapped_key = store.wrap(key)
    if store.unwrap(wrapped_key) != key:
        raise MachineError("the store does not unwrap what it wrapped", code="token_failed")

    ciphertext = encrypt(key, data)
    _write(path, {"stored": record.id, "key": encode64(wrapped_key), "data": encode64(ciphertext)})


def seed_in(path: Path) -> bytes | None:
    """Return the seed of a signing key, or None if it is in a token."""
    key = read_key(path)
    with undamaged(path):
        return key.store.export(key.handle) if isinstance(key, StoredKey) else key.seed


def secrets_of(party: Path) -> list[Path]:
    """List the files of a party's folder that hold or name private keys."""
    paths: list[Path] = []
    for pattern in _SECRET_FILES:
        paths += party.glob(pattern)
    return sorted(paths)


def is_stored(path: Path) -> bool:
    """Tell whether a store protects a secret."""
    return read_private(path, limit=LARGEST).startswith(STORED)


def place_of(path: Path) -> str:
    """Say where a secret is kept: a plain file, a passphrase, or a token by its label."""
    store_id = _store_id(path)
    if not store_id:
        return "a plain file"
    return str(StoreAddress.parse(_find_record(path, store_id).uri))


def address_for(path: Path) -> StoreAddress | None:
    """Return the store that takes a new key at this path, or None if that would be a plain file."""
    uri = uri_for(path)
    return StoreAddress.parse(uri) if uri else None


def uri_for(path: Path) -> str | None:
    """Return the URI of the store that takes a new key at this path, or None if there is no store."""
    record = _record_for_new_keys(path)
    return None if record is None else record.uri


def move(party: Path, uri: str) -> list[Path]:
    """Put a party's keys, and all later ones, into a store. Safe to repeat after a crash.

    Returns:
        The signing keys that stay in an earlier token, since they cannot be read.
    """
    stores_file = private_folder(party / "keys") / "stores.json"

    with locked_folder(stores_file.parent):
        earlier_records = _read_records(stores_file)
        target = _adopt(uri, earlier_records)
        others = [record for record in earlier_records if record.id != target.id]

        # Every secret is read first, so that nothing changes unless the earlier stores open too.
        paths = [path for path in secrets_of(party) if _store_id(path) != target.id]
        contents = {path: _export(path) for path in paths}

        # While the files are rewritten, all stores stay listed. The first is the one that takes new keys.
        _write_records(stores_file, [target, *others])
        for path, data in contents.items():
            if data:
                _rewrite(path, data)

        # Then the stores that no file names any more are forgotten.
        store_ids = {path: _store_id(path) for path in secrets_of(party)}
        still_used = [record for record in others if record.id in store_ids.values()]
        _write_records(stores_file, [target, *still_used])

    return [path for path, store_id in store_ids.items() if store_id != target.id]


def _export(path: Path) -> bytes | None:
    """Return a secret or the seed of a signing key, or None if it cannot leave its token."""
    return seed_in(path) if is_signing_key(path) else read_secret(path)


def _rewrite(path: Path, data: bytes) -> None:
    """Write what `_export` returned back to its file, through the party's first store."""
    if is_signing_key(path):
        public = read_key(path).verify_key
        write_key(path, public.name, cosigner=public.cosigns, seed=data)
    else:
        write_secret(path, data)


def _adopt(uri: str, records: list[_StoreRecord]) -> _StoreRecord:
    """Return the known store that opens at this address, or else make a new one there."""
    address = StoreAddress.parse(uri)
    if address.kind == "passphrase":
        address.pin(new=True)  # This asks twice, and the address remembers the answer.

    for existing in records:
        if not existing.uri.startswith(address.kind):
            continue
        store = _make_store(address, decode64(existing.kept))
        if _unlocks(store, address):
            record = _StoreRecord(existing.id, uri, existing.kept)
            _OPEN[record] = store
            return record

    store = _make_store(address, b"")
    record = _StoreRecord(secrets.token_hex(8), uri, encode64(store.create()))
    _OPEN[record] = store
    return record


def _unlocks(store: Store, address: StoreAddress) -> bool:
    """Try to unlock a store. Return False if the address is of another token, or has another passphrase."""
    code_of_other_store = "key_not_in_store" if address.kind == "pkcs11" else "wrong_pin"
    try:
        store.unlock()
    except HomeError as error:
        if error.code == code_of_other_store:
            return False
        raise
    return True


def _make_store(address: StoreAddress, kept: bytes) -> Store:
    """Create a store. Its code is imported only here, so that a process loads just the kind that it uses."""
    if address.kind == "passphrase":
        from mythos.evidence.stores.passphrase import Passphrase

        return Passphrase(address, kept)

    from mythos._base import extras

    extras.require("pkcs11", "a key in a token")
    from mythos.evidence.stores.token import Token

    return Token(address, kept)


def _open_store(record: _StoreRecord) -> Store:
    """Return this process's object for a store, which remembers whether it is unlocked."""
    if record not in _OPEN:
        _OPEN[record] = _make_store(StoreAddress.parse(record.uri), decode64(record.kept))
    return _OPEN[record]


def _party_folder(path: Path) -> Path:
    """Return the folder of the party that has the file `PARTY/FOLDER/FILE` or `PARTY/hubs/HUB/keys/FILE`."""
    party_or_hub = path.parent.parent
    above = party_or_hub.parent

    # A folder with the file `format` is a home, even if somebody named it `hubs`.
    is_hub = above.name == "hubs" and not (above / "format").exists()
    return above.parent if is_hub else party_or_hub


def _read_records(path: Path) -> list[_StoreRecord]:
    """Read the stores of the party that has this file."""
    stores_file = _party_folder(path) / "keys" / "stores.json"
    with undamaged(stores_file):
        if not stores_file.exists():
            return []
        return [_StoreRecord(**item) for item in strict_json.loads(read_private(stores_file))]


def _write_records(stores_file: Path, records: list[_StoreRecord]) -> None:
    """Replace a party's list of stores."""
    _write(stores_file, [asdict(record) for record in records])


def _record_for_new_keys(path: Path) -> _StoreRecord | None:
    """Return the first store of the party that has this file, or None if its keys are plain files."""
    records = _read_records(path)
    return records[0] if records else None


def _find_record(path: Path, store_id: str) -> _StoreRecord:
    """Return the store with this ID, among those of the party that has this file."""
    for record in _read_records(path):
        if record.id == store_id:
            return record

    raise HomeError(
        f"{path} is kept by a store that its party does not name",
        advice="Restore keys/stores.json from a backup.",
        code="key_not_in_store",
    )


def _store_id(path: Path) -> str:
    """Return the ID of the store that a file names, or "" for a plain file."""
    data = read_private(path, limit=LARGEST)
    if not data.startswith(STORED):
        return ""

    with undamaged(path):
        return strict_json.loads(data)["stored"]


def _write(path: Path, document: object) -> None:
    """Write a JSON document as a private file."""
    write_private(path, f"{json.dumps(document)}\n".encode())
