"""Decide whether a `trust-root` entry replaces the root in force (protocol 5.3).

Here `before` is the protocol's *old*, and `after` is its *new*. `rotate` makes the numbered checks in their
order. Which organisations a change affects is decided by `Trust.unsigned`.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final

from mythos.evidence.canonical_json import Json, binary, canonical, fields, integer, items, text
from mythos.evidence.merkle import leaf_hash, verify_inclusion
from mythos.evidence.note import Checkpoint, Note, VerifyKey
from mythos.evidence.statement import Envelope, Statement, Subject
from mythos.evidence.trust import ROOT_ROLE, RULES, TRUST_ROOT, TRUST_ROOT_2, Trust
from mythos.proof_errors import MalformedError, NotTrustedError
from mythos.units import Digest

PREVIOUS: Final = "previous"
"""The name of the subject with which a trust root names its predecessor."""

_MIN_NOTICE_COSIGNERS: Final = 2
"""How many organisations must vouch for each of a notice's two times."""


def rotate(
    before: Trust | None,
    envelope: Envelope,
    statement: Statement,
    roots: Collection[VerifyKey],
    threshold: int,
) -> tuple[Trust, tuple[str, ...]]:
    """Verify a trust root. Return the one in force afterwards, and the signers.

    If an affected organisation did not sign, the root must name it in `without`, and it must have no veto.
    The root then comes into force only with a valid `notice`. Without one it is an announcement, and
    `before` is returned.

    Args:
        before: the trust root in force until now.
        envelope: the new trust root with its signatures.
        statement: its content.
        roots: the keys that the reader's policy allows to sign the first trust root.
        threshold: how many of them must have signed the first trust root.

    Raises:
        NotTrustedError: too few signed it, or it does not follow the one before.
    """
    # Protocol 5.3, step 1: the root is well formed, and its predicate type matches its format.
    after = Trust.parse(statement.predicate).succeeding(before)
    expected_type = TRUST_ROOT_2 if after.has_format_2 else TRUST_ROOT
    if statement.predicate_type != expected_type:
        raise MalformedError(
            "the trust root's format does not match its predicate type", found=statement.predicate_type
        )

    # Protocol 5.3, step 2: its version is the next one, and it names no other predecessor.
    expected_version = 1 if before is None else before.version + 1
    if after.version != expected_version:
        raise NotTrustedError(
            "the trust root's version is out of order",
            expected=f"version {expected_version}",
            found=str(after.version),
        )
    refuse_other_predecessor(statement, before)

    if before is None:
        _check_first_root(envelope, roots, threshold)
    else:
        _check_succession(before, after, envelope)

    # Protocol 5.3, step 8: enough keys of the new root's own role `root` signed.
    # Protocol 5.3, step 9: they reach that role.
    _require_root_role(after, envelope, "its own root role", by_organisation=after.has_format_2)

    # Protocol 5.3, step 10: every signer is a key of the new root, of the old one, or of the policy.
    trusted_keys = list(after.keys.values())
    if before is not None:
        trusted_keys += before.keys.values()
    known_keyids = {key.id for key in (*trusted_keys, *roots)}
    unknown_signers = set(envelope.signers) - known_keyids
    if unknown_signers:
        raise NotTrustedError("an unknown key signed the trust root", found=", ".join(unknown_signers)[:200])

    # Protocol 5.3: every signature by a key of either root must verify.
    signers = envelope.verify(trusted_keys)

    # Protocol 5.3: the first root, and one of format 1, is now in force. Any other needs consent, or a
    # notice period that has passed.
    if before is None or not after.has_format_2 or _is_agreed(before, after, signers, statement):
        return after, signers
    return before, signers


def refuse_other_predecessor(statement: Statement, before: Trust | None) -> None:
    """Refuse a trust root that was signed as a change to another root than `before`.

    A signature is consent to a difference, and two roots of one version can exist if one was never published.
    """
    expected = before.digest if before else None

    for subject in statement.subjects[1:]:
        if subject.name == PREVIOUS and subject.digest != expected:
            raise NotTrustedError(
                "the trust root was signed as a change to another one than is in force",
                expected=str(expected or "no predecessor"),
                found=str(subject.digest),
                advice="Compare `mythos trust show` with its author's, and have the change drafted again.",
            )


def _check_first_root(envelope: Envelope, roots: Collection[VerifyKey], threshold: int) -> None:
    """Check that the keys which the reader's policy names signed the log's first trust root.

    No earlier root vouches for the first, so all trust in the log starts from these keys.
    """
    # Protocol 5.3, step 3: the policy has `root` keys, and `threshold` of them signed.
    if not roots:
        raise NotTrustedError("the policy names no root key", advice="Add `root VKEY` and `threshold K`.")
    _require_threshold(envelope, {key.id: key for key in roots}, threshold, "the policy's root keys")


def _check_succession(before: Trust, after: Trust, envelope: Envelope) -> None:
    """Check that the root in force allows this successor."""
    # Protocol 5.3, step 4: neither the format nor the rules go back.
    if before.has_format_2 and not after.has_format_2:
        raise NotTrustedError("the trust root has an older format than the current one", expected="format 2")
    if after.rules < before.rules:
        raise NotTrustedError(
            "the trust root states older rules than the current one", expected=f"rules {before.rules}"
        )

    # Protocol 5.3, step 5: enough keys of the old root's role `root` signed.
    # Protocol 5.3, step 6: if the new root has format 2, they reach that role by the rule of format 2.
    who = f"trust root version {before.version}"
    _require_root_role(before, envelope, who, by_organisation=after.has_format_2)

    # Protocol 5.3, step 7: the log's origin is unchanged, and so is its key if the old root has format 1.
    changes_fixed_key = after.log != before.log and not before.has_format_2
    if after.origin != before.origin or changes_fixed_key:
        raise NotTrustedError("the trust root is for another log", expected=before.origin, found=after.origin)


def _require_root_role(trust: Trust, envelope: Envelope, who: str, *, by_organisation: bool) -> None:
    """Require the envelope's signers to reach the role `root` of a trust root, which `who` describes.

    Too few keys and too few organisations have different error codes, so they are checked one by one.
    """
    role = trust.roles[ROOT_ROLE]
    role_keys = {keyid: trust.keys[keyid] for keyid in role.keys}
    signers = _require_threshold(envelope, role_keys, role.threshold, who)

    if not trust.reached(role, signers, by_organisation=by_organisation):
        organisations = sorted({trust.organisations[keyid] for keyid in signers})
        raise NotTrustedError(
            f"too few organisations of {who} signed the trust root",
            expected=f"{role.threshold} organisations",
            found=", ".join(organisations),
            code="same_organisation",
        )


def _require_threshold(
    envelope: Envelope, keys: dict[str, VerifyKey], threshold: int, who: str
) -> tuple[str, ...]:
    """Require valid signatures of at least `threshold` of these keys, and return the signers' IDs."""
    signers = envelope.verify(keys.values())
    if len(signers) < threshold:
        raise NotTrustedError(
            f"too few of {who} signed the trust root",
            expected=f"{threshold} of {', '.join(sorted(keys))}",
            found=", ".join(signers) or "none",
        )
    return signers


def _is_agreed(before: Trust, after: Trust, signers: Collection[str], statement: Statement) -> bool:
    """Tell whether a root comes into force, by consent or by notice. Otherwise it is only an announcement.

    An announcement is logged while the old root stays in force, so that those who did not sign can see the
    change coming. A notice is the proof that it then stood in the log for the notice period.
    """
    missing = before.unsigned(after, signers)

    # Protocol 5.3, case 1: an affected organisation with a veto did not consent.
    vetoing = [name for name in missing if name in before.veto]
    if vetoing:
        raise NotTrustedError(
            "the trust root affects an organisation that has a veto, without its signature",
            expected=f"signed by {', '.join(vetoing)}",
            found=f"signed by {', '.join(signers)}",
            advice="No notice period replaces that signature.",
            code="not_agreed",
        )

    # Protocol 5.3, case 2: those that did not consent differ from the root's `without`.
    if missing != after.without:
        raise NotTrustedError(
            "an organisation's keys, roles or protections change without its signature",
            expected=f"signed by {', '.join(missing)}" if missing else "no organisation left out",
            found=f"without {', '.join(after.without)}" if after.without else "no announcement",
            advice="Have them sign it, or announce it: draft it again with --without NAME.",
            code="not_agreed",
        )

    # Protocol 5.3, case 3: every affected organisation consented.
    if not missing:
        return True

    # Protocol 5.3, case 4: without a notice, the root is only an announcement.
    if "notice" not in statement.predicate:
        return False

    # Protocol 5.3, case 5: with a valid notice, it is in force.
    waited = _seconds_since_announcement(before, statement.predicate)
    # The longer period counts, so a root cannot shorten its own wait. Format 1 has no notice period.
    needed = max(before.notice or 0, after.notice or 0)
    if not before.has_format_2 or waited < needed:
        raise NotTrustedError(
            "the notice period has not passed", expected=f"{needed} s", found=f"{waited} s", code="notice"
        )
    return True


def _seconds_since_announcement(before: Trust, root: Json) -> int:
    """Verify a root's notice, and return for how long it proves that the announcement stood in the log."""
    notice = fields(root["notice"], "hashes", "index", "signatures", "since", "until", what="the notice")
    announcement = _rebuild_announcement(root, notice["signatures"])

    # Protocol 5.3, `Notice`: the announcement is included in the checkpoint `since`.
    since, since_times = cosigning_times(before, notice["since"])
    index = integer(notice["index"], what="index")
    proof = [binary(item, what="a hash") for item in items(notice["hashes"], what="hashes")]
    verify_inclusion(leaf_hash(announcement), index, since.size, proof, since.root)

    # Protocol 5.3, `Notice`: the time runs from the second earliest of `since` to the second latest of
    # `until`. Witnesses cosign the same checkpoint at different times, so the difference can be negative.
    # Leaving out the earliest and the latest keeps one organisation's false clock from adding to the time.
    _, until_times = cosigning_times(before, notice["until"])
    start = since_times[_MIN_NOTICE_COSIGNERS - 1]
    end = until_times[-_MIN_NOTICE_COSIGNERS]
    return max(0, end - start)


def _rebuild_announcement(root: Json, stated_signatures: Any) -> bytes:
    """Return the entry that announced a root: the same root without its notice, under these signatures.

    The notice need not carry that entry, because canonical JSON gives exactly its bytes again. The caller
    proves that they are in the log, and so that this very root was announced.
    """
    lines = [
        fields(item, "keyid", "sig", what="a signature") for item in items(stated_signatures, what="notice")
    ]
    signatures = tuple((text(line["keyid"], what="keyid"), binary(line["sig"], what="sig")) for line in lines)

    predicate = {name: value for name, value in root.items() if name != "notice"}
    subject = Subject("trust-root", Digest.of(canonical(predicate)))
    statement = Statement((subject,), TRUST_ROOT_2, predicate)
    return Envelope(statement.to_bytes(), signatures).to_bytes()


def cosigning_times(trust: Trust, signed_checkpoint: Any) -> tuple[Checkpoint, list[int]]:
    """Verify a checkpoint for a notice. Return it, and the sorted times at which organisations cosigned."""
    note = Note.parse(text(signed_checkpoint, what="a checkpoint"))
    checkpoint = Checkpoint.parse(note.text)

    # Protocol 5.3, `Notice`: the checkpoint has the old root's origin, and is signed by its log key.
    if checkpoint.origin != trust.origin or not note.verified([trust.log]):
        raise NotTrustedError("the notice contains a checkpoint of another log", found=checkpoint.origin)

    # Each organisation gets one time, however many witnesses it has. Format 1 names no organisation for them.
    latest_times: dict[str, int] = {}
    for cosignature in note.verified(trust.witnesses):
        organisation = trust.witnessing.get(cosignature.id)
        if organisation:
            latest_times[organisation] = max(cosignature.time, latest_times.get(organisation, 0))

    # Protocol 5.3, `Notice`: witnesses of at least two organisations cosigned it.
    if len(latest_times) < _MIN_NOTICE_COSIGNERS:
        raise NotTrustedError(
            "too few organisations cosigned the notice", expected=f"{_MIN_NOTICE_COSIGNERS}"
        )
    return checkpoint, sorted(latest_times.values())


def refuse_weakening(before: Trust, after: Trust, signers: Collection[str]) -> None:
    """Refuse a new root of the rules 1 that takes a protection from an organisation that did not sign.

    Readers accept such a root, because logs may hold one already. An honest log takes no further one.

    Raises:
        NotTrustedError: the newest rules demand another signature.
    """
    # Protocol 6.1: the log refuses a root of format 2 for which c to h of section 5.3 would add a name.
    missing = before.unsigned(after, signers, rules=RULES)
    passed_over = set(missing) - set(after.without)
    if passed_over and after.has_format_2:
        raise NotTrustedError(
            "the trust root takes a protection from an organisation without its signature",
            expected=f"signed by {', '.join(sorted(passed_over))}",
            found=f"signed by {', '.join(signers)}",
            advice="Have them sign it. To announce it instead, first run: mythos trust upgrade",
            code="not_agreed",
        )
