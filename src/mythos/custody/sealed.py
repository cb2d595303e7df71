"""seal.json, the manifest of a sealed folder.

The manifest names the weights, every file with its sizes, the root of a hash tree over its ciphertext
segments (RFC 6962, so a host, a cache or an auditor finds and repairs a bad segment without any key), and
the commitment to its data key. Its digest is what approvers approve. It is canonical JSON.
docs/reference/seal-format.md specifies it.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, Self

from mythos.custody.stream import SEGMENT, SUITE, Layout
from mythos.errors import FormatError, InputError, MalformedError, SealError, WeightsError
from mythos.evidence import predicates
from mythos.evidence.canonical_json import Json, canonical, fields, integer, items, parse_canonical, text
from mythos.units import Bytes, Digest, Instant
from mythos.weights import Manifest, check_names
from mythos.weights.manifest import LOGGED_LIST_BYTES

MANIFEST: Final = "seal.json"
SEGMENTS: Final = "seal.segments"
"""A side file, not part of the seal: the digest of each segment, so that one can be replaced alone."""

LEAF: Final = 32
"""The length of a digest in that file."""

SUFFIX: Final = ".sealed"
VERSION: Final = 1

LIMIT: Final = 64 << 20
"""The size limit for seal.json, in bytes."""

ANY_HUB: Final = "*"
"""The `hub` of a seal that is not bound to one hub."""

DATA_KEYS: Final = 220
"""Files beyond this number use the data keys again, so that the keyring fits into a signed message.

Each file still has its own AES key, which is derived from the data key, the file's salt and its path.
"""

_FILE_FIELDS: Final = (
    "ciphertextRoot",
    "dekId",
    "format",
    "keyCommitment",
    "path",
    "plaintextBytes",
    "sealedBytes",
)
_MANIFEST_FIELDS: Final = (
    "files",
    "hub",
    "identity",
    "model",
    "release",
    "sealedAt",
    "segmentBytes",
    "suite",
    "v",
    "weights",
)


@dataclass(frozen=True, slots=True)
class SealedFile:
    """One sealed file of a manifest.

    Attributes:
        associated_data: the data that this file's key is bound to (see `binding`). It is computed, not
            stored.
    """

    path: str
    format: str
    dek_id: str
    plaintext_bytes: Bytes
    sealed_bytes: Bytes
    ciphertext_root: Digest
    key_commitment: Digest
    segment_bytes: int = SEGMENT
    associated_data: bytes = field(default=b"", repr=False)

    @property
    def layout(self) -> Layout:
        """The layout of its segments."""
        return Layout(self.plaintext_bytes, self.segment_bytes)

    def within(self, folder: Path) -> Path:
        """Return this file's path in a sealed folder."""
        return folder / (self.path + SUFFIX)


@dataclass(frozen=True, slots=True)
class SealManifest:
    """A parsed seal.json. `SealManifest.parse(m.to_bytes()) == m`."""

    weights: Manifest
    release: int
    hub: str
    files: tuple[SealedFile, ...]
    sealed_at: Instant
    segment_bytes: int = SEGMENT

    def to_bytes(self) -> bytes:
        """Return the bytes of seal.json, which are canonical JSON."""
        return canonical(
            {
                "v": VERSION,
                "suite": SUITE,
                "segmentBytes": self.segment_bytes,
                "model": self.weights.name,
                "weights": str(self.weights.root),
                "identity": self.weights.to_predicate(),
                "release": self.release,
                "hub": self.hub,
                "sealedAt": str(self.sealed_at),
                "files": [_file_to_dict(file) for file in self.files],
            }
        )

    @property
    def digest(self) -> Digest:
        """The SHA-256 of seal.json."""
        return Digest.of(self.to_bytes())

    @property
    def sealed_bytes(self) -> Bytes:
        """The total size of the ciphertext."""
        return Bytes(sum(file.sealed_bytes for file in self.files))

    @property
    def formats(self) -> dict[str, str]:
        """The format of each file, by path."""
        return {file.path: file.format for file in self.files}

    def file(self, path: str) -> SealedFile:
        """Return the entry of one file, or raise `SealError` if there is none."""
        for file in self.files:
            if file.path == path:
                return file

        listed_paths = ", ".join(file.path for file in self.files)
        raise SealError(f"the manifest does not list {path!r}", found=listed_paths[:200])

    def predicate(self) -> predicates.Seal:
        """Build the seal's statement for the log. It lists the files only if the list fits into an entry."""
        files = tuple(_file_for_log(file) for file in self.files)

        encoded_list = canonical([file.to_dict() for file in files])
        if len(encoded_list) > LOGGED_LIST_BYTES:
            files = ()

        return predicates.Seal(
            manifest=self.digest,
            suite=SUITE,
            release=self.release,
            files=files,
            sealed_at=self.sealed_at,
        )

    @classmethod
    def parse(cls, data: bytes) -> Self:
        """Read seal.json.

        Raises:
            SealError: the JSON is not canonical, the version or suite is unknown, file names are ambiguous,
                sizes are inconsistent, or the files do not match the weights' manifest.
        """
        try:
            manifest = cls._from_document(parse_canonical(data, LIMIT))
        except (MalformedError, InputError, WeightsError) as error:
            raise SealError(f"{MANIFEST} is not a seal", found=str(error)[:300]) from error

        _check_files(manifest)

        # `digest` hashes `to_bytes()`, so the file must hold nothing that parsing has dropped or rewritten.
        if manifest.to_bytes() != data:
            raise SealError(f"{MANIFEST} is not in canonical form", advice="Seal again.")

        return manifest

    @classmethod
    def _from_document(cls, value: Any) -> Self:
        """Read the fields of a parsed seal.json, and check the type of each."""
        document = fields(value, *_MANIFEST_FIELDS, what=MANIFEST)
        if document["v"] != VERSION or document["suite"] != SUITE:
            raise SealError(
                "the seal has an unsupported version",
                expected=f"version {VERSION}, {SUITE}",
                found=f"{document['v']}, {document['suite']}"[:80],
            )

        weights_digest = Digest.parse(text(document["weights"], what="weights"))
        model = text(document["model"], what="model")
        weights = Manifest.from_predicate(model, document["identity"], root=weights_digest)

        segment_bytes = integer(document["segmentBytes"], what="segmentBytes")
        release = integer(document["release"], what="release")
        hub = text(document["hub"], what="hub")

        files = tuple(
            _parse_file(item, weights=weights_digest, release=release, hub=hub, segment=segment_bytes)
            for item in items(document["files"], what="files")
        )
        sealed_at = Instant.parse(text(document["sealedAt"], what="sealedAt"))

        return cls(weights, release, hub, files, sealed_at, segment_bytes)


def _check_files(manifest: SealManifest) -> None:
    """Require the same files as the weights have, and different data keys for the first `DATA_KEYS` files."""
    sealed_paths = [file.path for file in manifest.files]
    plain_paths = [resource.name for resource in manifest.weights.resources]
    if sealed_paths != plain_paths:
        raise SealError(
            "the sealed files do not match the weights' manifest", expected="one for each resource"
        )

    dek_ids = [file.dek_id for file in manifest.files[:DATA_KEYS]]
    if len(set(dek_ids)) != len(dek_ids):
        raise SealError(
            "two files share a data key", expected=f"a separate key for each of the first {DATA_KEYS}"
        )


def binding(
    *,
    weights: Digest,
    release: int,
    hub: str,
    path: str,
    form: str,
    plaintext: int,
    segment: int,
    dek_id: str,
) -> bytes:
    """Return the associated data of one file.

    Renaming, splicing, rolling back, or changing the hub or length changes the derived key.
    """
    return canonical(
        {
            "v": VERSION,
            "suite": SUITE,
            "weights": str(weights),
            "release": release,
            "path": path,
            "format": form,
            "plaintextBytes": plaintext,
            "segmentBytes": segment,
            "hub": hub,
            "dekId": dek_id,
        }
    )


def segment_hash(segment: bytes | memoryview) -> bytes:
    """Return the RFC 6962 leaf hash of a ciphertext segment, without copying the segment."""
    hasher = hashlib.sha256(b"\x00")  # the prefix that tells a leaf from an inner node
    hasher.update(segment)
    return hasher.digest()


def _parse_file(value: Any, *, weights: Digest, release: int, hub: str, segment: int) -> SealedFile:
    """Read one item of `files`. The other arguments are the manifest's values, to which its key is bound."""
    item = fields(value, *_FILE_FIELDS, what="a sealed file")

    path = text(item["path"], what="path")
    file_format = text(item["format"], what="format")
    check_names([path])

    plaintext_bytes = integer(item["plaintextBytes"], what="plaintextBytes")
    sealed_bytes = integer(item["sealedBytes"], what="sealedBytes")
    dek_id = text(item["dekId"], what="dekId")

    expected_bytes = Layout(plaintext_bytes, segment).sealed
    if sealed_bytes != expected_bytes:
        raise FormatError(f"{path}: impossible sizes", expected=f"{expected_bytes}", found=f"{sealed_bytes}")

    ciphertext_root = Digest.parse(text(item["ciphertextRoot"], what="ciphertextRoot"))
    key_commitment = Digest.parse(text(item["keyCommitment"], what="keyCommitment"))
    associated_data = binding(
        weights=weights,
        release=release,
        hub=hub,
        path=path,
        form=file_format,
        plaintext=plaintext_bytes,
        segment=segment,
        dek_id=dek_id,
    )

    return SealedFile(
        path=path,
        format=file_format,
        dek_id=dek_id,
        plaintext_bytes=Bytes(plaintext_bytes),
        sealed_bytes=Bytes(sealed_bytes),
        ciphertext_root=ciphertext_root,
        key_commitment=key_commitment,
        segment_bytes=segment,
        associated_data=associated_data,
    )


def _file_to_dict(file: SealedFile) -> Json:
    """Return a file as an item of `files` in seal.json."""
    return {
        "path": file.path,
        "format": file.format,
        "dekId": file.dek_id,
        "plaintextBytes": int(file.plaintext_bytes),
        "sealedBytes": int(file.sealed_bytes),
        "ciphertextRoot": str(file.ciphertext_root),
        "keyCommitment": str(file.key_commitment),
    }


def _file_for_log(file: SealedFile) -> predicates.SealedFile:
    """Return a file as the log's `seal` statement lists it, which has fewer fields than seal.json."""
    return predicates.SealedFile(
        path=file.path,
        plaintext_bytes=int(file.plaintext_bytes),
        sealed_bytes=int(file.sealed_bytes),
        ciphertext_root=file.ciphertext_root,
        key_commitment=file.key_commitment,
    )


def read_manifest(folder: Path) -> SealManifest:
    """Read and check the seal.json of a sealed folder. Raise `SealError` if it is missing or wrong."""
    path = folder / MANIFEST
    try:
        with open(path, "rb") as file:
            data = file.read(LIMIT + 1)  # the extra byte lets `parse` see that a file is too large
    except OSError as error:
        raise SealError(
            f"{folder} is not a sealed folder",
            expected=MANIFEST,
            found=error.strerror or str(error),
            advice="Run `mythos seal` again; a seal that was stopped leaves no manifest.",
        ) from error

    return SealManifest.parse(data)
