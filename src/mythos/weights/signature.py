"""Check a model's files against a Sigstore model signature (OpenSSF Model Signing), offline.

model-signing and sigstore verify the signature. The files are compared here, since the library's own check
passes over whatever the signer left out, and would read terabytes a second time.
"""

from __future__ import annotations

import contextlib
import io
import logging
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Any, Final

from mythos._base import extras, strict_json
from mythos.errors import DigestError, InputError, WeightsError
from mythos.weights.manifest import IGNORED, SIDECAR_PATHS, Manifest, Progress, identify, model_files

_LARGEST: Final = 256 << 20
"""A signature lists every file, or every gigabyte of it, in about 200 bytes."""


@dataclass(frozen=True, slots=True)
class Signer:
    """Who must have signed a model.

    Attributes:
        name: a PEM file with a public key or with an authority's certificate; with `issuer`, an identity.
        issuer: the OpenID provider that vouched for the identity to Sigstore.
        signature: the signature's file. Default: `model.sig` in the model's folder.
    """

    name: str
    issuer: str | None = None
    signature: Path | None = None


def identify_signed(path: Path, signer: Signer, *, progress: Progress | None = None) -> Manifest:
    """Hash a model into its manifest, and refuse it unless the signer signed exactly these files.

    Raises:
        WeightsError: the signature is missing, is not this signer's, or is over other files.
    """
    extras.require("signing", "checking a model's signature")
    file = signer.signature or (path if path.is_dir() else path.parent) / "model.sig"
    if not file.is_file() or file.stat().st_size > _LARGEST:
        advice = "Name it with --signature."
        raise WeightsError(f"there is no signature {file}", advice=advice, code="model_unsigned")
    signed = _verified(file, signer)
    before = _versions(path)
    manifest = identify(path, progress=progress)
    method = signed.serialization_type
    expected = _digests(signed, path)
    if (method["method"], method["hash_type"]) == ("files", "sha256"):
        found = {resource.name: [resource.digest.hex] for resource in manifest.resources}
    else:
        found = _digests(_hashed_as(method, path), path)
    if _versions(path) != before:
        raise WeightsError(f"{path} changed while it was read")
    names = {resource.name for resource in manifest.resources}
    itself = {name for name in names if (path / name).resolve() == file.resolve()}
    faults = {
        "changed": {name for name in names & expected.keys() if found.get(name) != expected[name]},
        "not signed": names - expected.keys() - itself,
        "missing": {name for name in expected.keys() - names if not _is_left_out(name)},
    }
    if listed := [f"{fault}: {', '.join(sorted(files))[:200]}" for fault, files in faults.items() if files]:
        raise DigestError(
            f"{path} is not what {signer.name} signed", found="; ".join(listed), code="model_not_as_signed"
        )
    return manifest


def _library(name: str) -> Any:
    return import_module(f"model_signing.{name}")


def _verified(file: Path, signer: Signer) -> Any:
    """Verify a signature, and return the library's manifest of what it signs."""
    key = Path(signer.name)
    if not signer.issuer and not key.is_file():
        raise InputError(f"there is no key or certificate {key}", advice="An identity needs --issuer.")
    try:
        if signer.issuer:
            return _library("_signing.signing").dsse_payload_to_manifest(_keyless(file, signer))
        if b"BEGIN CERTIFICATE" in key.read_bytes():
            verifier = _library("_signing.sign_certificate").Verifier([key])
        else:
            verifier = _library("_signing.sign_ec_key").Verifier(key)
        with contextlib.redirect_stdout(io.StringIO()):  # it prints advice to the signers of old formats
            return verifier.verify(_library("_signing.sign_sigstore_pb").Signature.read(file))
    except Exception as error:  # four libraries judge it, each with exceptions of its own
        raise WeightsError(
            f"{file} is not a signature by {signer.name}",
            found=str(error)[:200] or type(error).__name__,
            code="model_signature",
        ) from error


def _keyless(file: Path, signer: Signer) -> Any:
    """Verify a bundle against the trust root that sigstore has cached or was released with."""
    verify = import_module("sigstore.verify")
    models = import_module("sigstore.models")
    logging.getLogger("sigstore").setLevel(logging.ERROR)  # it warns of being offline
    policy = verify.policy.Identity(identity=signer.name, issuer=signer.issuer)
    bundle = models.Bundle.from_json(file.read_bytes())
    kind, payload = verify.Verifier.production(offline=True).verify_dsse(bundle, policy)
    if kind != "application/vnd.in-toto+json":
        raise ValueError("not an in-toto statement")
    return strict_json.loads(payload)


def _hashed_as(method: Any, path: Path) -> Any:
    """Have the library hash a model in shards, or with another algorithm, as its signer did.

    Links are allowed, because `identify` has refused all but those of the Hugging Face cache.
    """
    # It writes `blake2b` where it was asked for `blake2`, and the shards' size after the name.
    algorithm = method["hash_type"].partition("-")[0].replace("blake2b", "blake2")
    config = _library("hashing").Config()
    if method["method"] == "shards":
        size = int(method["shard_size"])
        config.use_shard_serialization(hashing_algorithm=algorithm, shard_size=size, allow_symlinks=True)
    else:
        config.use_file_serialization(hashing_algorithm=algorithm, allow_symlinks=True)
    return config.hash(path)


def _digests(manifest: Any, path: Path) -> dict[str, list[str]]:
    """Gather the digests of a library's manifest by file. A shard is called `FILE:START:END`."""
    sharded = manifest.serialization_type["method"] == "shards"
    digests = dict[str, list[str]]()
    for resource in manifest.resource_descriptors():
        name, *span = resource.identifier.rsplit(":", 2 if sharded else 0)
        name = path.name if name == "." and path.is_file() else name
        digests.setdefault(name, []).append(":".join([*span, resource.digest.digest_hex]))
    return digests


def _versions(path: Path) -> dict[str, tuple[int, int]]:
    return {name: (file.stat().st_ino, file.stat().st_ctime_ns) for name, file in model_files(path)}


def _is_left_out(name: str) -> bool:
    return any(f"{name}/".startswith(f"{part}/") for part in (*IGNORED, *SIDECAR_PATHS))
