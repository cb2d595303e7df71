"""Following the log: its client, the view and pending revocations (section 6)."""

import contextlib
import http.client
import json
import logging
import socket
import threading

from checkpoints import Checkpoint, leaf_hash, tree_root
from records import Statement, peek
from trust import Root, comes_into_force, may_be_newer
from wire import RefusalError, UnavailableError, require

JUDGED = (
    "seal",
    "determination",
    "approval",
    "grant",
    "revocation",
    "release",
    "refused",
    "incident",
    "dataset-admitted",
)
PATIENCE_SECONDS = 5
WITNESS_SECONDS = 30
ENTRIES_AT_ONCE = 256
MAX_ANSWER = ENTRIES_AT_ONCE * 65_537

logger = logging.getLogger("release-service")


class LogClient:
    """Asks the log on its Unix socket. Its answers are not verified here."""

    def __init__(self, path):
        self.path = path

    def _ask(self, target, body=None, timeout=PATIENCE_SECONDS):
        try:
            with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.settimeout(timeout)
                connection.sock.connect(self.path)
                connection.request("GET" if body is None else "POST", target, body)
                with connection.getresponse() as response:
                    answer = response.read(MAX_ANSWER + 1)
        except (OSError, http.client.HTTPException) as error:
            raise UnavailableError(f"the log cannot be reached: {error}") from error
        if response.status != 200 or response.length or len(answer) > MAX_ANSWER:
            raise UnavailableError(f"the log did not answer {target} as asked (status {response.status})")
        return answer

    def checkpoint(self, state):
        try:
            return Checkpoint(self._ask(f"/checkpoint?state={state}").decode())
        except UnicodeDecodeError as error:
            raise RefusalError("malformed", "the checkpoint is not UTF-8") from error

    def entries(self, start, end):
        """Yields the entries from `start` to `end` - 1, or as many as the log hands out."""
        while start < end:
            bundle = self._ask(f"/v1/entries?start={start}&end={min(end, start + ENTRIES_AT_ONCE)}")
            if not bundle:
                return
            offset = 0
            while offset < len(bundle) and start < end:
                following = offset + 2 + int.from_bytes(bundle[offset : offset + 2], "big")
                require(following <= len(bundle), "malformed", "the log sent a truncated bundle")
                yield bundle[offset + 2 : following]
                offset, start = following, start + 1

    def append(self, entry):
        answer = self._ask("/v1/append", len(entry).to_bytes(2, "big") + entry)
        try:
            return int(json.loads(answer)["first"])
        except (ValueError, KeyError, TypeError) as error:
            raise UnavailableError("the log did not say where it appended the entry") from error

    def wait_until_witnessed(self, index):
        target = f"/wait?size={index + 1}&state=witnessed&timeout={WITNESS_SECONDS}"
        self._ask(target, timeout=WITNESS_SECONDS + PATIENCE_SECONDS)


class View:
    """A witnessed checkpoint with all its entries. It never changes once a follower has accepted it."""

    def __init__(self):
        self.checkpoint = None
        self.time = 0
        self.entries, self.hashes, self.roots = [], [], []
        self._admitted = {kind: {} for kind in JUDGED}
        self._signatures = set()

    def extended(self, entries, policy):
        view = View()
        view.entries, view.roots = self.entries + entries, list(self.roots)
        view.hashes = self.hashes + [leaf_hash(entry) for entry in entries]
        view._admitted = {kind: dict(statements) for kind, statements in self._admitted.items()}
        view._signatures = set(self._signatures)
        for index, entry in enumerate(entries, len(self.entries)):
            try:
                view._admit(entry, index, policy)
            except RefusalError as error:
                if view.root is None or view._is_newer_root(entry):
                    raise RefusalError(error.code, f"log entry {index}: {error}") from error
                logger.warning("log entry %d is ignored: %s", index, error)
        return view

    def _admit(self, entry, index, policy):
        _, kind, version = peek(entry)
        if kind == "trust-root" and version in (1, 2):
            root = Root(Statement(entry, index))
            if comes_into_force(root, self.root, policy):
                root.take_over_from(self.root)
                self.roots.append(root)
        elif kind in JUDGED and version == 1:
            statement = Statement(entry, index)
            require(self.root, "not_trusted", "it comes before the first trust root")
            if self.root.admits(statement) and not self.has_signature_of(statement):
                self._admitted[kind][statement.leaf] = statement
                self._signatures |= statement.signatures.items()

    def _is_newer_root(self, entry):
        try:
            statement = Statement(entry)
            if statement.kind != "trust-root" or not may_be_newer(statement, self.root):
                return False
        except RefusalError:
            return False
        try:
            Root(statement)
        except RefusalError as error:
            return error.code == "malformed"
        return False

    def has_signature_of(self, statement):
        """Whether this statement, or one that it repeats, was admitted."""
        return bool(self._signatures & statement.signatures.items())

    @property
    def root(self):
        return self.roots[-1] if self.roots else None

    def root_at(self, index):
        return next(root for root in reversed(self.roots) if root.statement.index < index)

    def find(self, kind, leaf):
        statement = self._admitted[kind].get(leaf)
        return statement if statement and statement.readable else None

    def all(self, kind):
        return [statement for statement in self._admitted[kind].values() if statement.readable]

    def unreadable(self, kind):
        return [statement for statement in self._admitted[kind].values() if not statement.readable]

    def successor(self, verifier_key):
        """The current root's entry for the successor of this key, or None (5.2)."""
        listings = [
            (position, key)
            for position, root in enumerate(self.roots)
            for key in root.keys.values()
            if key.vkey.text == verifier_key
        ]
        if not listings:
            return None
        position, key = listings[-1]
        for old, new in zip(self.roots[position:], self.roots[position + 1 :], strict=False):
            heirs = [other for other in new.keys.values() if other.vkey == key.vkey] or [
                other
                for other in new.keys_of(key.organisation).values()
                if other.vkey.name == key.vkey.name and other.vkey not in old.verifier_keys
            ]
            if len(heirs) != 1:
                return None
            key = heirs[0]
        return key


class Follower:
    """Keeps the view and the pending revocations, in memory and on disk."""

    def __init__(self, log, policy, state):
        self.log, self.policy, self.state = log, policy, state
        self._refreshing, self._noting = threading.Lock(), threading.Lock()
        stored = [entry for (entry,) in state.run("SELECT entry FROM entries ORDER BY position")]
        self.view = View().extended(stored, policy)
        for note, time in state.run("SELECT checkpoint, time FROM head"):
            self.view.checkpoint = Checkpoint(note)
            self.view.time = int(time)
        self._noted = tuple(Statement(*row) for row in state.run("SELECT entry, position FROM pending"))

    def refresh(self):
        if not self._refreshing.acquire(timeout=2 * PATIENCE_SECONDS):
            raise UnavailableError("the log is too slow")
        try:
            self._accept(self.log.checkpoint("witnessed"))
        except UnavailableError:
            raise
        except RefusalError as error:
            raise RefusalError(error.code, str(error), 400) from error
        finally:
            self._refreshing.release()
            # Also after a failure, because a renewal may then go on with the last view.
            with contextlib.suppress(RefusalError):
                self._look_for_revocations()
        return self.view

    def refresh_or_keep(self):
        """Step 1 of a renewal."""
        try:
            return self.refresh()
        except RefusalError as error:
            tolerated = ("unavailable", "not_trusted", "quorum")
            if error.code not in tolerated or self.view.checkpoint is None:
                raise
            return self.view

    def _accept(self, checkpoint):
        old, policy = self.view, self.policy
        signers = [key for key in policy.logs if checkpoint.signed_by(key)]
        require(signers, "not_trusted", "no log key of the policy signed the checkpoint")
        witnessed = policy.satisfied_by(checkpoint.cosignatures(policy.witnesses.values()))
        require(witnessed, "quorum", "the cosignatures do not satisfy the policy")
        entries = list(self.log.entries(len(old.entries), checkpoint.size))
        hashes = old.hashes[: checkpoint.size] + [leaf_hash(entry) for entry in entries]
        consistent = len(hashes) == checkpoint.size and tree_root(hashes) == checkpoint.root
        require(consistent, "inconsistent", "the entries do not hash to the checkpoint's root")
        if checkpoint.size < len(old.entries):
            return
        view = old.extended(entries, policy)
        require(view.root, "not_trusted", "the log holds no trust root")
        view.root.require_own_log(checkpoint)
        times = checkpoint.cosignatures(view.root.witnesses)
        fresh = [
            start
            for start in times.values()
            if view.root.enough_witnesses({key for key, time in times.items() if time >= start}, policy)
        ]
        require(fresh, "quorum", "too few of the trust root's witnesses cosigned")
        view.checkpoint = checkpoint
        view.time = max(old.time, *fresh)
        if old.checkpoint is None or checkpoint.note != old.checkpoint.note:
            self.state.save_view(view, len(old.entries))
        self.view = view

    def _look_for_revocations(self):
        view = self.view
        if view.root is None:
            return
        start, end = len(view.entries), self.log.checkpoint("acknowledged").size
        for index, entry in enumerate(self.log.entries(start, end), start):
            with contextlib.suppress(RefusalError):
                revocation = Statement.expecting("revocation", entry, index)
                if view.root.admits(revocation):
                    self.note_pending(revocation)

    def note_pending(self, revocation):
        with self._noting:
            if self.view.has_signature_of(revocation):
                return
            if not any(revocation.repeats(known) for known in self._noted):
                self._noted += (revocation,)  # Obeyed from now on, even if the disk fails.
            if any(known.leaf == revocation.leaf for known in self._noted):
                self.state.run(
                    "INSERT OR IGNORE INTO pending VALUES (?, ?)", revocation.data, revocation.index
                )

    def pending(self, view):
        return [revocation for revocation in self._noted if not view.has_signature_of(revocation)]
