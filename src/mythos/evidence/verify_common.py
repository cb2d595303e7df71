"""The offline verifier's checks that dossiers, receipts and log directories have in common.

A check either raises an error, or writes what it has established into the report.

The comments cite the steps by which a release service reads the log, because the verifier makes the same
checks. It makes them in its own order, and some of its error codes differ.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any, Final

from mythos import proof_errors as errors
from mythos.evidence.canonical_json import binary, items
from mythos.evidence.grants import KINDS, GrantAct, GrantHistory, GrantStatus, WitnessedTime
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import Checkpoint, Note, VerifyKey
from mythos.evidence.oversight import WATCH_KINDS, WatchAct
from mythos.evidence.policy import Policy, Repeats, Trust, admit
from mythos.evidence.prover import Tree
from mythos.evidence.verify_report import Report
from mythos.units import Digest

MAX_SECONDS_AHEAD: Final = 300
"""How far a cosignature may be ahead of the reader's clock."""


def require_policy(policy: Policy | None) -> Policy:
    """Return the reader's policy, which must name the keys that may sign the first trust root."""
    if policy is None or not policy.roots:
        raise errors.NoTrustError(
            "no policy to verify with" if policy is None else "the policy names no root key",
            expected="a trust policy obtained separately from the evidence",
            advice="Give it with --policy FILE. One that arrived with the evidence proves nothing.",
        )
    return policy


def refuse_supplied(labels: Collection[str]) -> None:
    """Refuse a request or an answer that the reader supplied, since only a receipt commits to them."""
    if labels:
        raise errors.InputError(f"--{' and --'.join(labels)} can only be used with a receipt")


def parse_checkpoint(report: Report, signed: str | bytes) -> tuple[Note, Checkpoint]:
    """Parse a signed checkpoint, and put its size and root into the report. No signature is checked yet."""
    note = Note.parse(signed)
    checkpoint = Checkpoint.parse(note.text)

    report.size = checkpoint.size
    report.root = checkpoint.root
    return note, checkpoint


def check_whole_log(entries: list[bytes], checkpoint: Checkpoint) -> Tree:
    """Check that these are all the entries of the log with this checkpoint, and return their tree."""
    tree = Tree(map(leaf_hash, entries))

    # Protocol 6.3, step 5: all entries are there, and they hash to the checkpoint's root.
    if tree.size != checkpoint.size:
        raise errors.InconsistentError(
            "entries are missing", expected=f"{checkpoint.size}", found=f"{tree.size}"
        )
    require_same_hash(checkpoint.root, tree.root(), "the root over the entries")

    return tree


def admit_entries(report: Report, policy: Policy, entries: Iterable[tuple[int, bytes]]) -> None:
    """Verify entries, given with their indices, in order. A bad one becomes a problem of the report."""
    trust: Trust | None = None
    repeats = Repeats()

    # Protocol 6.3, step 6: each entry is admitted under the trust root at its index.
    for index, data in entries:
        with report.checking(f"entry {index}"):
            entry, trust = admit(policy, trust, index, data)
            entry = repeats.judge(entry)
            report.entries.append(entry)
            if entry.trusted:
                report.acts += 1

    report.trust = trust


def check_signatures(report: Report, note: Note, checkpoint: Checkpoint, policy: Policy, now: int) -> None:
    """Check that all known signatures verify, that the log signed, and that the witnesses are a quorum."""
    # Protocol 6.3, step 7: there is a trust root, and the checkpoint has the origin of its log.
    # The log's key must bear that name too, as C2SP tlog-checkpoint recommends.
    trust = report.trust
    if trust is None or trust.origin != checkpoint.origin or trust.log.name != checkpoint.origin:
        raise errors.NotTrustedError("no trust root of this log is in force", found=checkpoint.origin)

    # Protocol 6.3, step 2: the log's key is one of the policy's.
    if trust.log not in policy.logs:
        raise errors.NotTrustedError("the policy does not name this log", found=trust.log.id)

    # Where two witnesses share an ID, the one in the reader's policy takes precedence.
    keys_by_id = {key.id: key for key in (*trust.witnesses, *policy.witnesses.values(), trust.log)}
    valid_lines = note.verified(keys_by_id.values())
    signatures = {keys_by_id[line.id]: line for line in valid_lines}

    # Protocol 6.3, step 7: that key signed the checkpoint.
    if trust.log not in signatures:
        raise errors.BadSignatureError("the log did not sign the checkpoint", expected=trust.log.id)

    cosigned_at = {key: signature.time for key, signature in signatures.items() if key.cosigns}
    _check_cosignatures(report, cosigned_at, policy, trust, now)


def _check_cosignatures(
    report: Report, cosigned_at: dict[VerifyKey, int], policy: Policy, trust: Trust, now: int
) -> None:
    """Check that a quorum of witnesses had cosigned by now, and put their names and time into the report."""

    def is_quorum(witnesses: Collection[VerifyKey]) -> bool:
        return policy.met(witnesses) and trust.cosigned(witnesses, rules=trust.rules)

    # A cosignature from the future does not count. It is reported only if the quorum fails without it.
    latest_allowed = now + MAX_SECONDS_AHEAD
    timely = {key: seconds for key, seconds in cosigned_at.items() if seconds <= latest_allowed}
    if timely != cosigned_at and not is_quorum(timely):
        raise errors.ClockError(
            "a cosignature is dated in the future",
            expected=f"at most {latest_allowed}",
            found=str(max(cosigned_at.values())),
        )
    report.witnesses = sorted(key.name for key in timely)

    # Protocol 6.3, step 3: the cosignatures satisfy the policy's quorum.
    policy_witnesses = [key for key in policy.witnesses.values() if key in timely]
    if not policy.met(policy_witnesses):
        names = ", ".join(key.name for key in policy_witnesses) or "none"
        raise errors.QuorumError("too few cosigned", expected=f"quorum `{policy.quorum}`", found=names)

    # Protocol 6.3, step 8: they are also a witness quorum of the trust root, by the rules that it states.
    if not is_quorum(timely):
        raise errors.QuorumError(
            "too few organisations cosigned",
            expected=f"a quorum among {', '.join(sorted(trust.counted))}",
            found=", ".join(report.witnesses) or "none",
        )

    # The time is believed only from a quorum that includes a witness whom the reader chose.
    def vouches_for_time(witnesses: Collection[VerifyKey]) -> bool:
        return is_quorum(witnesses) and any(key in policy_witnesses for key in witnesses)

    if policy_witnesses:
        report.cosigned = WitnessedTime.of(timely, vouches_for_time)


def grant_statuses(report: Report) -> list[GrantStatus]:
    """Return the status of every grant among the report's trusted entries, at the witnesses' time.

    Evidence about a revoked grant verifies too, so the report must say which grants have ended.
    """
    acts: list[GrantAct] = []
    trust_roots: list[tuple[int, Trust]] = []

    for entry in report.entries:
        if not entry.trusted:
            continue
        predicate = entry.statement.predicate
        if entry.act in KINDS:
            acts.append(GrantAct(entry.index, Digest(entry.leaf), entry.act, predicate, entry.signers))
        elif entry.act == "trust-root":
            trust_roots.append((entry.index, Trust.parse(predicate)))

    history = GrantHistory(acts, trust_roots)
    return [history.status(leaf, report.cosigned) for leaf in history.grants]


def watch_acts(report: Report) -> list[WatchAct]:
    """Return the audits, incidents and unopened receipts among the report's trusted entries."""
    return [WatchAct.of(entry) for entry in report.entries if entry.trusted and entry.act in WATCH_KINDS]


def parse_hashes(value: Any) -> list[bytes]:
    """Decode a proof, which JSON holds as a list of hashes in base64."""
    return [binary(item, what="a hash") for item in items(value, what="a proof")]


def require_same_hash(expected: bytes, computed: bytes, what: str) -> None:
    """Raise `NotIncludedError` unless the two hashes are equal."""
    if expected != computed:
        raise errors.NotIncludedError(f"{what} does not match", expected=expected.hex(), found=computed.hex())


def read_limited(path: Path, limit: int) -> bytes:
    """Read an untrusted file, and refuse it as soon as it has more than `limit` bytes."""
    with path.open("rb") as file:
        data = file.read(limit + 1)

    if len(data) > limit:
        raise errors.InputError(f"{path} is too large", expected=f"at most {limit} bytes")
    return data
