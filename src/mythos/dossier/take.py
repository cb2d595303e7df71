"""Collect a log's entries about one model, with a proof that none is missing.

    monitor = Monitor(log, policy, folder / "judged-log.json")
    capture = take(log, monitor, policy, addresses, weights)        # does not grow with the log

The entries come from the reader's own log monitor. The approvers, who each read the whole log, vouch for
completeness: their release services sign an index that lists the log's entries by what they are about.
"""

from __future__ import annotations

import contextlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from mythos._base import strict_json
from mythos._base.http import Peer
from mythos._base.tls import PARTIES
from mythos.dossier.build import Capture, EntrySelection
from mythos.dossier.compute import about_ancestors
from mythos.errors import EvidenceError, LogError, NetworkError, QuorumError
from mythos.evidence.client import LogClient
from mythos.evidence.completeness import judges, keys_about
from mythos.evidence.index import Index, is_counted, keys_of, payload_of
from mythos.evidence.monitor import Monitor, act_of
from mythos.evidence.note import Checkpoint, Note
from mythos.evidence.policy import Policy, Trust, admitted
from mythos.evidence.prover import prove_keys
from mythos.units import Digest

WHOLE: Final = 10_000
"""The largest log that is included in full when approvers do not sign."""

_ROUNDS: Final = 8
"""The number of retries when approvers have read up to different checkpoints."""

_TIMEOUT: Final = 10.0


@dataclass(frozen=True, slots=True)
class _SignedIndex:
    """An approver's response: a checkpoint, and its signature over the index of the log up to there."""

    head: Note
    index: Note


def take(
    log: LogClient,
    monitor: Monitor,
    policy: Policy,
    addresses: Sequence[str],
    weights: Digest,
    documents: Sequence[bytes] = (),
) -> Capture:
    """Collect the entries about a model and its derivatives, with approvers' proof of completeness.

    Args:
        log: the log's service.
        monitor: the reader's own monitor, which must require witnessed checkpoints.
        policy: whom the reader trusts.
        addresses: the approvers' release services.
        weights: the model's root digest.
        documents: documents that may be attached.

    Raises:
        LogError, NetworkError: the log or all approvers are unreachable.
        QuorumError: fewer than two organisations signed the same index.
        EvidenceError: the log does not verify.
    """
    head, index, signed = _agreed(monitor, policy, addresses)
    acts = dict(monitor.read(str(head)).acts)
    judges(signed, _trust(policy, acts))
    return _select(log, acts, head, weights, documents, (index, signed))


def take_with_warning(
    log: LogClient,
    monitor: Monitor,
    policy: Policy,
    addresses: Sequence[str],
    weights: Digest,
    documents: Sequence[bytes] = (),
    wait: float = _TIMEOUT,
) -> tuple[Capture, str]:
    """Call `take` once the newest entries are witnessed, or after `wait` seconds.

    If approvers do not sign, the second value gives the reason. The capture is then the whole log, which is
    complete by itself, or for a long log the model's entries without a proof of completeness.
    """
    with contextlib.suppress(LogError):
        log.wait(log.status()["acknowledged"], "witnessed", wait)
    try:
        return take(log, monitor, policy, addresses, weights, documents), ""
    except (LogError, NetworkError, QuorumError) as error:
        if log.status()["acknowledged"] <= WHOLE:
            return Capture.of_log(log, documents, wait), f"{error} Including the whole log instead."
        return take_unproven(log, monitor, weights, documents), str(error)


def take_unproven(
    log: LogClient, monitor: Monitor, weights: Digest, documents: Sequence[bytes] = ()
) -> Capture:
    """Collect the same entries as `take`, but without a proof that none is missing."""
    monitor.read(log.checkpoint("witnessed"))
    head, _ = monitor.listed()
    return _select(log, dict(monitor.read(str(head)).acts), head, weights, documents, None)


def _agreed(monitor: Monitor, policy: Policy, addresses: Sequence[str]) -> tuple[Note, Index, Note]:
    """Return the approvers' newest checkpoint, its index, and the signatures that match that index."""
    for is_last_round in (*[False] * _ROUNDS, True):
        fetched = [response for response in map(_fetch_index, addresses) if response is not None]
        responses = _verified(fetched, monitor, policy)
        if not responses:
            break

        head, index = monitor.listed()
        text = index.head(Checkpoint.parse(head.text)).text
        matching = [response.index for response in responses if response.index.text == text]
        if len(matching) == len(responses) or (is_last_round and matching):
            signatures = [line for signed in matching for line in signed.signatures]
            return head, index, matching[0].with_signatures(signatures)

    raise LogError(
        "no approver confirmed that the dossier is complete",
        expected="release services that answer",
        found=", ".join(addresses) or "none",
        advice="Start them: mythos release serve.",
    )


def _verified(responses: Sequence[_SignedIndex], monitor: Monitor, policy: Policy) -> list[_SignedIndex]:
    """Read the log up to each response's checkpoint. Leave out any response that does not verify."""
    verified: list[_SignedIndex] = []

    for response in responses:
        with contextlib.suppress(EvidenceError):
            trust = _trust(policy, dict(monitor.read(str(response.head)).acts))
            if signatures := response.index.verified(trust.keys.values()):
                verified.append(replace(response, index=Note(response.index.text, tuple(signatures))))

    return verified


def _fetch_index(address: str) -> _SignedIndex | None:
    """Fetch an approver's signed index, or None if it gives no valid response."""
    try:
        with Peer(address, timeout=_TIMEOUT, tls=PARTIES) as peer:
            reply = peer.request("GET", "/v1/index")
        document = strict_json.loads(reply.body)
        return _SignedIndex(Note.parse(document["checkpoint"]), Note.parse(document["index"]))
    except (NetworkError, EvidenceError, ValueError, KeyError, TypeError):
        return None


def _trust(policy: Policy, acts: Mapping[int, bytes]) -> Trust:
    entries = ((place, entry) for place, entry in acts.items() if act_of(entry) == "trust-root")
    roots = [entry for entry in admitted(policy, entries) if entry.trusted]
    if not roots:
        raise LogError("the log has no trust root yet", advice="Run: mythos trust publish")
    return Trust.parse(roots[-1].statement.predicate)


def _select(
    log: LogClient,
    acts: Mapping[int, bytes],
    head: Note,
    weights: Digest,
    documents: Sequence[bytes],
    signed_index: tuple[Index, Note] | None,
) -> Capture:
    keys = keys_about(str(weights), acts.values())
    named = {key for key in keys if not is_counted(key)}
    selected = {place: entry for place, entry in acts.items() if named & keys_of(payload_of(entry))}
    selected |= about_ancestors(acts, weights)
    part: dict[str, Any] | None = None
    if signed_index is not None:
        index, signed = signed_index
        newest = {index.listed[key].last for key in keys - named if key in index.listed}
        selected |= {place: log.entries(place, place + 1)[0] for place in newest}
        part = {"head": str(signed), "part": prove_keys(index, keys).to_json()}
    places = tuple(sorted(selected))
    proof = tuple(log.joint(places, Checkpoint.parse(head.text).size))
    return Capture(
        [selected[place] for place in places],
        str(head),
        documents,
        weights,
        (),
        EntrySelection(places, proof, part),
    )
