"""The key that encrypts a pod's state. Unwrapping it needs secrets from approvers of two organisations.

An approver derives its secret from its own key and the hub's name, so it stores nothing, and gives it only to
a pod that the trust root lists for that hub. Nobody else can therefore read a state, or make one that a pod
would accept: every key in a state was generated inside a pod.
"""

from __future__ import annotations

import contextlib
import hashlib
import itertools
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar, Final

from cryptography.hazmat.primitives.keywrap import InvalidUnwrap, aes_key_unwrap, aes_key_wrap

from mythos._base import strict_json
from mythos.custody.approver import Approver
from mythos.custody.hardware import platforms
from mythos.custody.keys import KEY, HpkePrivateKey, HpkePublicKey
from mythos.custody.messages import sign_message, without_evidence
from mythos.custody.record import Record
from mythos.errors import AttestationError, CustodyError, MalformedError, MythosError, NotTrustedError
from mythos.evidence.approved_platforms import pod_of
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.note import SigningKey, decode64, encode64
from mythos.evidence.predicates import Predicate
from mythos.evidence.statement import Envelope

_KEY_NAME_CHARACTERS: Final = 16


@dataclass(frozen=True, slots=True)
class StateRequest(Predicate):
    """A pod's request for the secrets, to which its evidence is bound. `key` is a one-time HPKE key."""

    NAME: ClassVar[str] = "state-request"

    hub: str
    country: str
    key: str


@dataclass(frozen=True, slots=True)
class StateAnswer(Predicate):
    """An approver's secrets, one for each key that it has or had, wrapped to the pod."""

    NAME: ClassVar[str] = "state-answer"

    wrapped: str


@dataclass(frozen=True, slots=True, order=True)
class _Secret:
    """An approver's secret, and the organisation that gave it."""

    value: bytes = field(repr=False)
    organisation: str


def answer(approver: Approver, data: bytes) -> bytes:
    """Answer a `StateRequest`, which is followed by its evidence.

    Raises:
        AttestationError: it does not come from a pod that the trust root lists for this hub and country.
    """
    message, evidence = without_evidence(data)
    request = StateRequest.from_dict(parse_canonical(message))

    record = approver.follower.update()
    now = max(approver.clock(), record.time)

    # Protocol 13, The key to a pod's state: the evidence proves a platform that has a pod of this hub.
    candidates = platforms.with_pods(record.root, request.hub)
    about = request.to_dict()
    proven = approver.examiner.examine(evidence, about, candidates, now, countries={request.country})

    # Protocol 13, The key to a pod's state: the machine is a pod with this hub and country.
    pod = pod_of(candidates[proven.platform], proven.quote.registers)
    if pod is None or pod.hub != request.hub or pod.country != request.country:
        raise AttestationError("this is no pod of that hub", found=request.hub[:80], code="other_measurement")

    # The state may have been locked before a key was replaced, so former keys give their secrets too.
    keys = [pair.key for pair in approver.every()] + [approver.key]
    secrets = [encode64(_secret(key, request)) for key in keys]
    wrapped = HpkePublicKey.parse(request.key).wrap(canonical(secrets), message)

    trusted_keys = [key for key in keys if key.id in record.keys]
    signer = trusted_keys[0] if trusted_keys else approver.key
    return sign_message(StateAnswer(encode64(wrapped)), pod.init_data, signer)


def _secret(key: SigningKey, request: StateRequest) -> bytes:
    """Derive a secret from a deterministic Ed25519 signature. No other signed message has this prefix."""
    signature = key.sign(b"mythos state key\0" + canonical([request.hub, request.country]))
    return hashlib.sha256(signature).digest()


def pair_keys(
    answers: Sequence[bytes], request: StateRequest, key: HpkePrivateKey, record: Record
) -> dict[str, bytes]:
    """Decrypt approvers' answers, and return a key for every two secrets of different organisations.

    Raises:
        NotTrustedError: an answer is not an approver's, and the others give no key. The host would know the
            secrets in it.
    """
    secrets: set[_Secret] = set()
    errors: list[MythosError] = []
    for signed_answer in answers:
        try:
            secrets.update(_open_answer(signed_answer, request, key, record))
        except MythosError as error:
            errors.append(error)

    keys_by_name: dict[str, bytes] = {}
    for first, second in itertools.combinations(sorted(secrets), 2):
        if first.organisation != second.organisation:
            pair_key = hashlib.sha256(first.value + second.value).digest()
            name = hashlib.sha256(pair_key).hexdigest()[:_KEY_NAME_CHARACTERS]
            keys_by_name[name] = pair_key

    if errors and not keys_by_name:
        raise errors[0]
    return keys_by_name


def _open_answer(data: bytes, request: StateRequest, key: HpkePrivateKey, record: Record) -> list[_Secret]:
    """Verify that one approver signed an answer, and decrypt the secrets in it."""
    envelope = Envelope.parse(data)
    signers = envelope.verify(record.verify_keys)
    if len(signers) != 1 or record.trust is None or not record.trust.may(signers, "approval"):
        raise NotTrustedError("the answer about the state's key is not an approver's")

    wrapped = decode64(StateAnswer.of(envelope.statement()).wrapped)
    encoded_secrets = strict_json.loads(key.open(wrapped, canonical(request.to_dict())))

    organisation = record.organisation(signers[0])
    return [_Secret(decode64(encoded), organisation) for encoded in encoded_secrets]


def unlock(locks: Mapping[str, str], pairs: Mapping[str, bytes]) -> tuple[bytes, dict[str, str]]:
    """Unwrap the state's key from `locks`, or make one. Return it, and a copy wrapped by each of `pairs`.

    Raises:
        CustodyError: no two of the approvers who answered have ever locked this state.
    """
    state_key = _unwrap_state_key(locks, pairs) if locks else os.urandom(KEY)

    new_locks = {name: encode64(aes_key_wrap(pair_key, state_key)) for name, pair_key in pairs.items()}
    return state_key, new_locks


def _unwrap_state_key(locks: Mapping[str, str], pairs: Mapping[str, bytes]) -> bytes:
    """Return the state's key from any lock that a pair's key opens. Damaged locks are passed over."""
    for name in locks.keys() & pairs.keys():
        with contextlib.suppress(InvalidUnwrap, MalformedError):
            return aes_key_unwrap(pairs[name], decode64(locks[name]))

    raise CustodyError(
        "the approvers' secrets do not open this state",
        advice="Check that the disk is this hub's, and that the approvers who opened it before answer.",
        code="state_locked",
    )
