"""The specification's field tables, and a strict reader for records and envelopes (sections 2 and 4).

A field's type is a function that refuses every other value, and returns the value as the service uses it.
"""

import base64
import json
import re
from functools import cached_property
from types import SimpleNamespace

import wire
from wire import require


def _exactly(python_type, name):
    def read(value):
        require(type(value) is python_type, "malformed", f"expected {name}")
        return value

    return read


text = _exactly(str, "text")
boolean = _exactly(bool, "true or false")
any_list = _exactly(list, "a list")
any_object = _exactly(dict, "an object")


def integer(value):
    require(type(value) is int and value >= 0, "malformed", "expected an integer from 0")
    return value


def matching(pattern):
    def read(value):
        require(re.fullmatch(pattern, text(value)), "malformed", f"expected text of the form {pattern}")
        return value

    return read


def constant(expected):
    def read(value):
        require(type(value) is type(expected) and value == expected, "malformed", f"expected {expected}")
        return value

    return read


digest = leaf = matching("sha256:[0-9a-f]{64}")


def time(value):
    return wire.parse_time(text(value))


def binary(value):
    return wire.from_base64(text(value))


def verifier_key(*types):
    return lambda value: wire.VerifierKey.parse(text(value), types)


def or_null(read):
    return lambda value: None if value is None else read(value)


def list_of(read):
    return lambda value: [read(item) for item in any_list(value)]


def object_of(read):
    return lambda value: {name: read(item) for name, item in any_object(value).items()}


def record(**fields):
    """A record's type. A field is given as a type, or as (type, default). The JSON is kept as `raw`."""

    def read(value):
        unknown = sorted(any_object(value).keys() - fields.keys())
        require(not unknown, "malformed", f"unknown fields {unknown}; this service may need an upgrade")
        result = {}
        for name, field in fields.items():
            read_field, *default = field if isinstance(field, tuple) else (field,)
            if name in value:
                require([value[name]] != default, "malformed", f"{name} spells out its default")
                try:
                    result[name] = read_field(value[name])
                except wire.RefusalError as error:
                    raise wire.RefusalError("malformed", f"{name}: {error}") from error
            else:
                require(default, "malformed", f"{name} is missing")
                result[name] = default[0]
        return SimpleNamespace(raw=value, **result)

    return read


texts = list_of(text)
SIGNED = record(keyid=text, sig=binary)
ENVELOPE = record(payload=binary, payloadType=constant(wire.PAYLOAD_TYPE), signatures=list_of(SIGNED))
STATEMENT = record(
    _type=constant(wire.STATEMENT_TYPE),
    predicate=any_object,
    predicateType=text,
    subject=list_of(record(digest=record(sha256=matching("[0-9a-f]{64}")), name=text)),
)
HPKE_KEY = record(suite=constant("MLKEM768_X25519-HKDF_SHA256-AES_256_GCM"), publicKey=binary)
TRUSTED_KEY = record(
    vkey=verifier_key(wire.ED25519),
    organisation=text,
    hpke=or_null(HPKE_KEY),
    country=(matching("[A-Z]{2}"), None),
)
HOST = record(
    name=matching("[a-z0-9:][a-z0-9.:-]{0,239}"), organisation=text, issuer=binary, ports=object_of(integer)
)
NOTICE = record(signatures=list_of(SIGNED), index=integer, hashes=list_of(binary), since=text, until=text)
LEG = record(**{"from": text, "to": text, "act": text})
SEALED_FILE = record(
    path=text, plaintextBytes=integer, sealedBytes=integer, ciphertextRoot=digest, keyCommitment=digest
)
COVERAGE = record(
    country=text, subject=text, state=text, examinedTo=(text, None), needsOverride=(boolean, False)
)
RECIPE = record(
    server=text,
    command=texts,
    environment=object_of(text),
    files=texts,
    digest=digest,
    walls=text,
    slots=integer,
    image=(boolean, False),
    devices=(texts, []),
    model=(text, "{model}"),
    vision=(boolean, False),
    scratchBytes=(integer, 17179869184),
    patienceSeconds=(integer, 300),
)
GRANT_REQUEST = record(
    version=integer,
    model=text,
    weights=digest,
    manifest=digest,
    seal=leaf,
    hub=record(name=text, key=text, organisation=text, country=(text, None)),
    purpose=text,
    legs=list_of(LEG),
    determination=leaf,
    notBefore=time,
    notAfter=time,
    leaseSeconds=integer,
    maxOpens=integer,
    egressBytesPerDay=integer,
    retentionDays=integer,
    organisationsRequired=integer,
    override=or_null(text),
    nonce=text,
    release=(integer, None),
    olderRelease=(text, None),
    requiredOrganisations=(texts, []),
    approversRevoke=(boolean, False),
    headSeconds=(integer, None),
    hardware=(texts, []),
    softwareOnly=(boolean, False),
    endUse=(text, None),
    tenantUses=(object_of(text), None),
    recipe=(RECIPE, None),
    replaces=(leaf, None),
    replicas=(integer, 1),
    withheld=(texts, []),
    parentTokensPerDay=(integer, None),
)
KEYRING = record(
    epoch=integer, hub=text, keys=list_of(record(dekId=text, wrapped=binary)), manifest=digest, v=constant(1)
)
PREDICATES = {
    "trust-root": record(
        version=integer,
        issuedAt=time,
        log=record(origin=text, key=verifier_key(wire.ED25519)),
        roles=object_of(record(threshold=integer, keys=texts, acts=texts)),
        keys=object_of(TRUSTED_KEY),
        witnesses=list_of(verifier_key(*wire.WITNESS_TYPES)),
        verifier=or_null(digest),
        noticeSeconds=(integer, None),
        witnessOrganisations=(object_of(text), None),
        without=(texts, []),
        notice=(NOTICE, None),
        platforms=(object_of(any_object), None),
        hosts=(list_of(HOST), []),
        veto=(list_of(text), []),
    ),
    "seal": record(manifest=digest, suite=text, release=integer, files=list_of(SEALED_FILE), sealedAt=time),
    "determination": record(
        on=matching("[0-9]{4}-[0-9]{2}-[0-9]{2}"),
        legs=list_of(LEG),
        facts=digest,
        document=digest,
        instruments=list_of(record(id=text, outcome=text, cite=text)),
        barred=boolean,
        needs=texts,
        review=texts,
        packDigest=digest,
        decidedAt=time,
        coverage=(list_of(COVERAGE), None),
        embargoes=(texts, []),
    ),
    "approval": record(
        request=digest,
        role=text,
        organisation=text,
        notBefore=time,
        notAfter=time,
        maxLeaseSeconds=integer,
        override=or_null(text),
        approvedAt=time,
        revocations=(list_of(leaf), None),
        trustRoot=(integer, None),
    ),
    "grant": record(
        request=GRANT_REQUEST,
        approvals=list_of(record(leaf=leaf, approver=text, organisation=text)),
        shares=list_of(record(approver=text, organisation=text, digest=digest)),
        keyEpoch=integer,
        grantedAt=time,
    ),
    "revocation": record(grant=leaf, reason=text, revokedAt=time, bindsHub=(boolean, False)),
    "release": record(
        grant=leaf,
        releaseRequest=digest,
        hub=text,
        open=integer,
        leaseUntil=time,
        releasedAt=time,
        platform=(text, None),
        evidence=(digest, None),
    ),
    "share-deposit": record(grant=leaf, approver=text, wrapped=binary, keyring=binary),
    "release-request": record(
        grant=leaf,
        hub=text,
        engineKey=text,
        nonce=text,
        evidence=or_null(text),
        requestedAt=time,
        instance=(text, ""),
        session=(text, ""),
        boot=(text, ""),
        replica=(integer, 0),
    ),
    "renewal-request": record(
        grant=leaf, releaseRequest=digest, renewal=integer, requestedAt=time, evidence=(text, None)
    ),
    "present": record(
        grant=leaf, instance=text, session=text, saidAt=time, boot=(text, ""), replica=(integer, 0)
    ),
}


def leaf_of(entry):
    return wire.digest(b"\0" + entry)


def split_type(type_uri):
    """The kind and version in a predicate type, or (None, None) if it is not one of this protocol."""
    match = re.fullmatch(r"https://mythos\.example/([^/]+)/v([1-9][0-9]{0,8})", type_uri)
    return (match[1], int(match[2])) if match else (None, None)


def peek(entry):
    """The payload, kind and version that an entry claims, however badly it is formed."""
    payload = b""
    try:
        payload = base64.b64decode(json.loads(entry)["payload"])
        return payload, *split_type(json.loads(payload)["predicateType"])
    except (ValueError, TypeError, KeyError, RecursionError):
        return payload, None, None


class Statement:
    """A well-formed statement in a well-formed envelope. The predicate is read when it is first needed."""

    def __init__(self, data, index=None):
        require(len(data) <= wire.MAX_ENVELOPE, "quota", "the envelope is too large")
        envelope = ENVELOPE(wire.parse_canonical(data))
        statement = STATEMENT(wire.parse_canonical(envelope.payload))
        self.signers = [signature.keyid for signature in envelope.signatures]
        require(self.signers, "malformed", "the envelope has no signature")
        require(self.signers == sorted(set(self.signers)), "malformed", "signatures are unsorted or repeated")
        require(statement.subject, "malformed", "the statement has no subject")
        self.data, self.index, self.leaf = data, index, leaf_of(data)
        self.payload = envelope.payload
        self.signatures = {signature.keyid: signature.sig for signature in envelope.signatures}
        self.kind, self.version = split_type(statement.predicateType)
        self.raw_predicate = statement.predicate
        self.subject_name = statement.subject[0].name
        self.subject = "sha256:" + statement.subject[0].digest.sha256
        self.further_subjects = [(one.name, "sha256:" + one.digest.sha256) for one in statement.subject[1:]]

    @classmethod
    def expecting(cls, kind, data, index=None):
        statement = cls(data, index)
        require((statement.kind, statement.version) == (kind, 1), "malformed", f"expected a {kind}")
        PREDICATES[kind](statement.raw_predicate)
        return statement

    @cached_property
    def predicate(self):
        return PREDICATES[self.kind](self.raw_predicate)

    @cached_property
    def readable(self):
        """Whether the predicate fits its table. That of a kind without a table is never read."""
        try:
            return self.kind not in PREDICATES or self.predicate is not None
        except wire.RefusalError:
            return False

    def repeats(self, other):
        return bool(self.signatures.items() & other.signatures.items())

    def verified_signers(self, keys):
        """The IDs of those keys that signed. A signature by one of them that does not verify is refused."""
        signing = [key for key in keys if key.id in self.signatures]
        for key in signing:
            key.verify(self.signatures[key.id], wire.signed_bytes(self.payload))
        return {key.id for key in signing}
