"""Judge one exchange by its receipt, for `mythos connect`, `verify_answer` and `mythos verify`.

An answer is proven only if the client received the response that the hub committed to. Otherwise the verdict
is not known yet (`NotKnownYet`), the answer stays `Unproven`, or somebody is caught changing it
(`EvidenceError`). To tell these apart, the response is compared with the hub's own copy.

`console/static/verify.mjs` is the same checker in JavaScript. tests/vectors/exchanges.json holds both to the
same verdicts.
"""

from __future__ import annotations

import contextlib
import json
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any, Final, cast

from mythos.client.exchange import ENDED_EARLY, NotKnownYet, Observation, Unproven
from mythos.client.receipts import (
    ABANDONED,
    GATEWAY_ADVICE,
    VerifiedAnswer,
    VerifiedReceipt,
    other_answer,
    other_response,
)
from mythos.client.response_bytes import Difference, compare_bodies, compare_streams
from mythos.client.response_facts import ENDINGS, posix_seconds
from mythos.client.word_comparison import judge_words
from mythos.errors import EvidenceError, MalformedError
from mythos.evidence.policy import Policy
from mythos.units import Digest

_FORGERY_CODES: Final = frozenset(
    {"other_request", "other_model", "bad_signature", "not_included", "inconsistent"}
)
"""Failures of a receipt that no honest hub causes. The others can come from an outdated policy or clock."""

_CLOCK_SKEW: Final = 600
"""Seconds by which a hub's clock may be behind the tenant's."""

_REWRITTEN: Final = Unproven(f"the response was rewritten on its way from the hub. {GATEWAY_ADVICE}")
_LOST: Final = Unproven("the hub says that it was killed before it committed to the answer", unchecked=True)


def verify_answer(
    receipt: bytes | str | Mapping[str, Any],
    policy: bytes | Policy,
    *,
    request: bytes,
    response: bytes | None,
    weights: Collection[Digest | str] = (),
    countries: Collection[str] = (),
    sent: float | None = None,
) -> VerifiedAnswer:
    """Check that a hub committed, in the witnessed log, to this response to this request.

    The result says how the answer ended, and what was not compared for lack of an argument.

    Args:
        receipt: from `GET /v1/receipts/ID`, as it came or parsed.
        policy: the trust policy, obtained separately from the hub.
        request: the exact body that was sent.
        response: the body that came back, a document or a whole stream. None checks all but the answer.
        weights: the digests that may have answered. `NAME=DIGEST` binds a digest to the model of that name.
            Default: any, under the name that the request asks for.
        countries: where the hub may be (ISO 3166-1 alpha-2). Default: anywhere.
        sent: when the request was sent, in POSIX seconds. Without it, a replayed answer is not noticed.

    Raises:
        EvidenceError: `other_request`, `other_answer`, `other_model`, `other_country`, the verifier's, or
            `unproven` for an answer that shows no lie but is not proven, such as one that was cut.
    """
    if isinstance(receipt, Mapping):
        receipt = json.dumps(dict(receipt))
    if isinstance(receipt, str):
        receipt = receipt.encode()
    if not isinstance(policy, Policy):
        policy = Policy.parse(policy)

    observed = Observation(
        request=request,
        response=response,
        weights=_as_strings(weights),
        countries=_as_strings(countries),
        sent=None if sent is None else int(sent),
    )
    return prove(observed, receipt, policy)


def _as_strings(values: Collection[Any]) -> tuple[str, ...]:
    """Return an argument's values. A single one may stand alone, and a mapping gives `KEY=VALUE`."""
    if isinstance(values, str | Digest):
        return (str(values),)
    if isinstance(values, Mapping):
        return tuple(f"{key}={value}" for key, value in cast("Mapping[Any, Any]", values).items())
    return tuple(map(str, values))


def prove(observed: Observation, receipt: bytes, policy: Policy) -> VerifiedAnswer:
    """Judge for a caller that waits for no further receipt: whatever is no proof raises `EvidenceError`."""
    try:
        verdict = judge(observed, receipt, policy)
    except NotKnownYet as unknown:
        if isinstance(unknown.__cause__, EvidenceError):  # the receipt itself does not verify
            raise unknown.__cause__ from None
        advice = "To find out which, fetch the receipt with ?answer=true."
        raise EvidenceError(f"the answer is not proven: {unknown}", advice=advice, code="unproven") from None

    if isinstance(verdict, Unproven):
        raise EvidenceError(f"the answer is not proven: {verdict.reason}", code="unproven")
    return verdict


def judge(observed: Observation, receipt: bytes, policy: Policy) -> VerifiedAnswer | Unproven:
    """Return the verdict on what a checker has seen of an exchange.

    Raises:
        NotKnownYet: the receipt cannot be verified now, or lacks what is needed.
        EvidenceError: the receipt is forged, or it contradicts the exchange.
    """
    try:
        verified = VerifiedReceipt(receipt, policy, observed.request)
        if observed.response is not None:
            verified.require_openings()
    except EvidenceError as error:
        if error.code in _FORGERY_CODES:
            raise
        raise NotKnownYet(f"{error} [{error.code}]") from error

    if observed.id not in {None, verified.id}:
        raise EvidenceError("the hub gave another answer's receipt", code="receipt_missing")
    verified.require(observed.weights, observed.countries)

    verdict = _judge_answer(observed, verified)
    if isinstance(verdict, Unproven):
        return verdict

    # A relay could also replay a receipt from before the hub's upgrade, to get the weaker comparison.
    if reason := _why_replayed(observed, verified):
        return Unproven(reason, unchecked=not verdict.exact)
    return replace(verdict, not_compared=_not_compared(observed, verified, verdict))


def _judge_answer(observed: Observation, verified: VerifiedReceipt) -> VerifiedAnswer | Unproven:
    """Compare as much of the answer as the checker has: the response, its words, or nothing.

    A receipt of a hub before 0.5.0 does not cover the response, so only its words and counts are compared. A
    response that the hub did send is unproven, and no lie, if the rest of its receipt contradicts it.
    """
    response = observed.response
    if response is None:
        return _judge_without_response(observed, verified)

    if not verified.covers_response:
        verdict = judge_words(observed, verified)
        reason = _why_replayed(observed, verified)
        return Unproven(reason, unchecked=True) if reason else verdict

    if verified.ending == "lost":
        return _LOST
    if not verified.covered_bytes(response):  # a hub that sends an error status commits to no bytes
        return Unproven("it ended before its first word")
    if not verified.is_response(response):
        return _judge_difference(observed, response, verified)
    if cut := _cut_on_its_way(observed, verified):
        return cut

    try:
        return verified.proof_of_sent(response)
    except EvidenceError as error:
        if verified.ending in ABANDONED:  # the hub may have had more words than it could send
            return Unproven("it ended early, and its words are not all those of its receipt")
        return Unproven(f"the hub sent this response, but the rest of its receipt contradicts it: {error}")


def _judge_without_response(observed: Observation, verified: VerifiedReceipt) -> VerifiedAnswer | Unproven:
    """Compare the answer's words with the receipt. Without words either, prove only the receipt."""
    if observed.words is None:
        return verified.proof_of(b"")

    if verified.ending == "lost":
        return _LOST
    if not verified.commits_to(observed.words):
        raise other_answer()
    if not observed.words and verified.ending not in {None, *ENDINGS}:
        return Unproven("it ended before its first word")
    return _cut_on_its_way(observed, verified) or verified.proof_of(observed.words)


def _cut_on_its_way(observed: Observation, verified: VerifiedReceipt) -> Unproven | None:
    """Refuse to prove an answer that the hub broke off, unless the client itself is known to have left."""
    if verified.ending not in ABANDONED or observed.ended == "cancelled":
        return None
    if observed.ended == "complete":
        return Unproven("the hub lost its connection, but the client saw a proper end: it was cut on its way")
    return Unproven(ENDED_EARLY)


def _why_replayed(observed: Observation, verified: VerifiedReceipt) -> str | None:
    """Give a reason if the receipt is older than the request. Without both times, nothing is known."""
    began = verified.fact("clocks").get("began")
    if not observed.sent or not began:
        return None

    if posix_seconds(began) < observed.sent - _CLOCK_SKEW:
        return f"its receipt dates from {began}, before the request: it is replayed, or a clock is wrong"
    return None


def _not_compared(observed: Observation, verified: VerifiedReceipt, proof: VerifiedAnswer) -> tuple[str, ...]:
    """Name what the checker had no input for."""
    has_words = observed.response is not None or observed.words is not None
    has_times = observed.sent and verified.fact("clocks").get("began")

    is_compared = {
        "request": observed.request is not None,
        "response": proof.exact,
        "words": has_words,
        "ending": proof.ending is not None,
        "time": has_times,
        "weights": observed.weights,
        "country": observed.countries,
    }
    return tuple(name for name, compared in is_compared.items() if not compared)


def _judge_difference(observed: Observation, response: bytes, verified: VerifiedReceipt) -> Unproven:
    """Find out whether a response that is not the committed one was cut, rewritten or changed.

    A cut or rewritten one is unproven, and a changed one raises `EvidenceError`. `NotKnownYet` asks for the
    hub's copy, if the hub keeps one and the receipt lacks it.
    """
    received = verified.covered_bytes(response)
    sent = verified.opened_response
    if sent is None and verified.keeps_response:
        _require_same_words(observed, verified)
        raise NotKnownYet("the hub has not opened the response, which was cut or changed", needs_answer=True)
    if sent is None:
        return _judge_without_transcript(observed, verified)
    if sent.startswith(received):
        return Unproven(ENDED_EARLY)

    if verified.is_streamed:
        difference = compare_streams(
            verified.stream_of(received),
            verified.stream_of(sent),
            verified.keep_alives,
            is_whole=not observed.is_cut,
        )
    elif not observed.is_cut:
        difference = compare_bodies(received, sent)
    else:
        difference = Difference.MEMBERS  # a part of a document has no values to compare

    if difference is Difference.VALUES:
        raise other_response()
    if difference is Difference.MEMBERS:
        judge_words(observed, verified)  # it raises if those members hold words or tool calls
    return _REWRITTEN


def _require_same_words(observed: Observation, verified: VerifiedReceipt) -> None:
    """Raise for changed words in a whole response, so that withholding the hub's copy does not hide them."""
    if not observed.is_cut:
        with contextlib.suppress(MalformedError, NotKnownYet):
            judge_words(observed, verified)


def _judge_without_transcript(observed: Observation, verified: VerifiedReceipt) -> Unproven:
    """Judge a response that is not the committed one, when the hub keeps no copy to compare it with.

    The weaker comparison of words raises if it shows a lie. Otherwise the answer stays unproven.
    """
    reason = "it ended early, and the hub keeps no transcript to compare the part that arrived with"
    try:
        verdict = judge_words(observed, verified)
    except MalformedError:
        if observed.ended != "complete":
            return Unproven(reason, unchecked=True)
        raise

    if isinstance(verdict, Unproven):
        return verdict
    return Unproven(reason) if observed.is_cut else _REWRITTEN
