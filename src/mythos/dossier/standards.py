"""Export a model's passport (its facts from the log) as OpenSSF Model Signing, CycloneDX or Croissant.

The exports contain only what the log's statements (*acts*) say. A value without a field in the format goes
into its properties, with a reference to its act. `tests/dossier` checks each export with the standard's own
schema or library.
"""

from __future__ import annotations

import hashlib
import uuid
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
    load_pem_private_key,
)

from mythos import __version__
from mythos._base.files import private_folder
from mythos.dossier.acts import Act, load
from mythos.dossier.passport import Fact, Passport
from mythos.dossier.values import show
from mythos.errors import InputError
from mythos.evidence.canonical_json import Json, canonical
from mythos.evidence.note import encode64
from mythos.evidence.statement import PAYLOAD_TYPE, STATEMENT_TYPE, pae
from mythos.evidence.stores import read_secret
from mythos.evidence.stores.keystore import write_secret
from mythos.units import Digest, exact

OMS_PREDICATE: Final = "https://model_signing/signature/v1.0"
_TOOL: Final = {"type": "application", "name": "mythos", "version": __version__}
BUNDLE: Final = "application/vnd.dev.sigstore.bundle.v0.3+json"


def oms_key(path: Path) -> ec.EllipticCurvePrivateKey:
    """The owner's P-256 key at `path`, made on first use (mode 0600)."""
    if not path.exists():
        key = ec.generate_private_key(ec.SECP256R1())
        private_folder(path.parent)
        write_secret(path, key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))

    loaded = load_pem_private_key(read_secret(path), None)
    if not isinstance(loaded, ec.EllipticCurvePrivateKey):
        raise InputError(f"{path} contains another kind of key", expected="an EC key on P-256")
    return loaded


def public_pem(key: ec.EllipticCurvePrivateKey) -> bytes:
    """The public half, as `model_signing verify key --public-key` reads it."""
    return key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)


def oms(passport: Passport, key: ec.EllipticCurvePrivateKey, whole: Callable[[Json], Json] = dict) -> Json:
    """An OMS 1.0 bundle of the model's manifest, signed by an ECDSA P-256 key (OMS takes no Ed25519).

    `whole` turns the identity's `manifest` into the list of files, which a large model logs only by digest.

    Raises:
        InputError: the log has no identity of these weights, or the key is on another curve.
    """
    if key.curve.name != "secp256r1":
        raise InputError("not a P-256 key", expected="secp256r1", found=key.curve.name)

    identity = _newest_identity(passport)
    statement = {
        "_type": STATEMENT_TYPE,
        "predicateType": OMS_PREDICATE,
        "predicate": whole(identity.predicate["manifest"]),
        "subject": [{"name": identity.subjects[0].name, "digest": {"sha256": passport.weights.hex}}],
    }

    payload = canonical(statement)
    signature = key.sign(pae(PAYLOAD_TYPE, payload), ec.ECDSA(SHA256()))
    return {
        "mediaType": BUNDLE,
        "verificationMaterial": {
            "publicKey": {"hint": hashlib.sha256(public_pem(key)).hexdigest()},
            "tlogEntries": [],
        },
        "dsseEnvelope": {
            "payload": encode64(payload),
            "payloadType": PAYLOAD_TYPE,
            "signatures": [{"sig": encode64(signature), "keyid": ""}],
        },
    }


def cyclonedx(passport: Passport) -> Json:
    """A CycloneDX 1.6 ML-BOM with one component, the model."""
    metadata: Json = {"tools": {"components": [_TOOL]}}
    if passport.witnessed:
        metadata["timestamp"] = str(passport.witnessed.at)

    return {
        "$schema": "http://cyclonedx.org/schema/bom-1.6.schema.json",
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "serialNumber": f"urn:uuid:{uuid.uuid5(uuid.NAMESPACE_URL, str(passport.weights))}",
        "version": max(1, passport.size),
        "metadata": metadata,
        "components": [_model_component(passport)],
    }


def _model_component(passport: Passport) -> Json:
    """Describe the model as a component of CycloneDX, without the fields that the log leaves empty."""
    identity = _newest_identity(passport)
    component: Json = {
        "type": "machine-learning-model",
        "bom-ref": str(passport.weights),
        "name": passport.name,
        "version": passport.version,
        "hashes": [_hash(passport.weights.hex)],
        "supplier": {"name": ", ".join(identity.organisations)},
    }

    licence = identity.predicate["licence"]
    if licence:
        component["licenses"] = [{"license": {"name": licence}}]

    source = identity.predicate["source"]
    if source and source["url"].startswith("https://"):
        component["externalReferences"] = [{"type": "distribution", "url": source["url"]}]

    if passport.parents:
        component["pedigree"] = {"ancestors": [_ancestor_component(parent) for parent in passport.parents]}

    component["modelCard"] = _model_card(passport, identity.predicate["architecture"])
    component["properties"] = _properties(passport.facts)
    return {name: value for name, value in component.items() if value}


def croissant(act: Act) -> Json:
    """Describe an admitted dataset in Croissant 1.0. Files and fields are omitted, as the act has none."""
    body = act.predicate
    document: Json = {
        "@context": load("croissant.yaml"),
        "@type": "sc:Dataset",
        "conformsTo": "http://mlcommons.org/croissant/1.0",
        "name": act.subjects[0].name,
        "identifier": str(act.subjects[0].digest),
        "description": (
            f"Admitted {show(body['admittedAt'])}; {show(body['documents'], 'number')} documents; "
            f"origin {body['origin']}; kept in {body['residency']}; act {act.index} of the log."
        ),
        "license": body["licence"],
    }

    if body["origin"].startswith(("https://", "http://")):
        document["url"] = body["origin"]
    return document


def _newest_identity(passport: Passport) -> Act:
    acts = passport.of("model-identity")
    if not acts:
        raise InputError(
            "the log has no identity for these weights",
            found=str(passport.weights),
            advice="State one with `mythos model identify`.",
        )
    return acts[-1]


def _ancestor_component(weights: Digest) -> Json:
    return {"type": "machine-learning-model", "name": str(weights), "hashes": [_hash(weights.hex)]}


def _hash(digest: str) -> dict[str, str]:
    return {"alg": "SHA-256", "content": digest}


def _model_card(passport: Passport, architecture: str | None) -> Json:
    """Fill in the sections of a CycloneDX model card for which the log has anything."""
    parameters = _model_parameters(passport, architecture)
    metrics = _performance_metrics(passport)
    energy = _training_energy(passport)

    card: Json = {}
    if parameters:
        card["modelParameters"] = parameters
    if metrics:
        card["quantitativeAnalysis"] = {"performanceMetrics": metrics}
    if energy:
        card["considerations"] = {"environmentalConsiderations": {"energyConsumptions": energy}}

    return card


def _model_parameters(passport: Passport, architecture: str | None) -> Json:
    """Give the architecture and the admitted datasets, which CycloneDX calls a model's parameters."""
    parameters: Json = {}
    if architecture:
        parameters["modelArchitecture"] = architecture

    for act in passport.of("dataset-admitted"):
        dataset = act.subjects[0]
        entry = {"type": "dataset", "name": dataset.name, "description": str(dataset.digest)}
        parameters.setdefault("datasets", []).append(entry)

    return parameters


def _performance_metrics(passport: Passport) -> list[Json]:
    metrics: list[Json] = []
    for evaluation in passport.of("evaluation"):
        for result in evaluation.predicate["results"]:
            name = f"{evaluation.predicate['suite']}: {result['name']} ({result['unit']})"
            metrics.append({"type": name, "value": result["value"]})

    return metrics


def _training_energy(passport: Passport) -> list[Json]:
    consumptions: list[Json] = []
    for act in passport.of("training-compute"):
        cost = _kilowatt_hours(act.predicate["energyWattHours"])
        if cost:
            consumptions.append({"activity": "training", "energyProviders": [], "activityEnergyCost": cost})

    return consumptions


def _kilowatt_hours(watt_hours: str | None) -> Json:
    """Convert to the JSON number that the format requires. The properties keep the exact decimal."""
    try:
        return {"value": float(exact(watt_hours or "")) / 1000, "unit": "kWh"}
    except InputError:
        return {}


def _properties(facts: Iterable[Fact]) -> list[dict[str, str]]:
    """Give each fact two CycloneDX properties: its value, and its level of evidence."""
    properties: list[dict[str, str]] = []
    for fact in facts:
        name = f"mythos:{fact.kind}:{fact.index}:{fact.field}"
        value = fact.value if isinstance(fact.value, str) else show(fact.value)
        properties.append({"name": name, "value": value})
        properties.append({"name": f"{name}:evidence", "value": fact.level})

    return properties
