"""A log and its witnesses in one process, with everything that a dishonest operator or witness can do to them.

Entries are admitted by the real `Log`, and honest witnesses decide by the real `judge`. What stands in is the
network, and the publisher that carries checkpoints between them.
"""

import shutil
from dataclasses import dataclass, field

from mythos.errors import LogError, MythosError, NetworkError
from mythos.evidence.log import Log
from mythos.evidence.note import Checkpoint, SigningKey, cosign
from mythos.evidence.witness import NOTHING, Seen, judge


@dataclass(eq=False)
class Witness:
    """A witness. A faulty one cosigns whatever it is shown, by whatever its clock says."""

    key: SigningKey
    seen: Seen = NOTHING
    faulty: bool = False
    silent: bool = False
    skew: int = 0

    def cosign(self, log, now):
        """Return a signature line for the log's checkpoint, or None."""
        head = Checkpoint.parse(log.checkpoint.text)
        seconds = now.micros // 10**6 + self.skew
        if self.silent:
            return None

        if not self.faulty:
            old = self.seen.size
            proof = log.consistency(old, head.size) if 0 < old < head.size else []
            try:
                judge(self.seen, old, proof, head, [log.key.verify_key], log.checkpoint, seconds)
            except MythosError:
                return None
            self.seen = Seen(head.size, head.root, seconds)

        return cosign(self.key, log.checkpoint.text, seconds)


@dataclass(eq=False)
class Branch:
    """One history of the log, the witnesses who are asked about it, and the checkpoints that were published."""

    log: Log
    witnesses: list[Witness]
    checkpoints: list[str] = field(default_factory=list)


class Logs:
    """The log as each party sees it. An honest one has one branch, and shows everybody its newest checkpoint."""

    def __init__(self, estate, witnesses):
        self.estate = estate
        self.witnesses = witnesses
        self.main = Branch(estate.network.log, witnesses)
        self.fork = None
        self.attested = self.main  # the branch that a quorum cosigned last
        self.faulty = False
        self.on_fork = set()
        self.frozen = {}
        self.cut_off = set()
        self.unanswered = set()  # whose next entry is appended without an answer
        self.publish()

    def branch_of(self, name):
        return self.fork if name in self.on_fork else self.main

    def publish(self):
        """Collect cosignatures. Only an honest log keeps back a checkpoint that has no quorum."""
        for branch in filter(None, (self.main, self.fork)):
            lines = {witness.key: witness.cosign(branch.log, self.estate.now) for witness in branch.witnesses}
            lines = {key: line for key, line in lines.items() if line}
            has_quorum = branch.log.trust.cosigned([key.verify_key for key in lines])
            checkpoint = str(branch.log.checkpoint.with_signatures(lines.values()))

            if has_quorum:
                self.attested = branch
            if (has_quorum or self.faulty) and checkpoint not in branch.checkpoints[-1:]:
                branch.checkpoints.append(checkpoint)

    def add_witness(self, key):
        """Start an honest witness, which only the main branch asks."""
        witness = Witness(key)
        self.witnesses = [*self.witnesses, witness]
        self.main.witnesses = [*self.main.witnesses, witness]

    def append_unchecked(self, entry):
        """Append anything to every branch, as only the log's operator can."""
        for branch in filter(None, (self.main, self.fork)):
            log = branch.log
            policy = log.policy
            log.policy = None
            log.append([entry], f"unchecked at {log.size}")
            log.policy = policy
        self.publish()

    def split(self, readers, witnesses, size):
        """Run a second log from the first `size` entries, for these readers and witnesses."""
        first = self.main.log
        folder = self.estate.folder / "fork"
        shutil.rmtree(folder, ignore_errors=True)
        log = Log.open(folder, first.key, policy=first.policy)
        log.take_back(first.entries(0, size))

        self.fork = Branch(log, [each for each in self.witnesses if each in witnesses or each.faulty])
        self.fork.checkpoints = [text for text in self.main.checkpoints if _size(text) <= size]
        self.main.witnesses = [each for each in self.witnesses if each not in witnesses or each.faulty]
        self.on_fork = set(readers)
        self.publish()

    def freeze(self, readers, age):
        """From now on, show these readers only the checkpoint that is `age` before the newest.

        A reader who is held back already stays where it is. Otherwise a repeat of this step would undo it.
        """
        for name in readers:
            checkpoints = self.branch_of(name).checkpoints
            self.frozen.setdefault(name, checkpoints[max(0, len(checkpoints) - 1 - age)])

    def recover(self):
        """End every fault. The history that a quorum cosigned last is the one that the parties keep."""
        forked = self.fork is not None
        if self.attested is self.fork:
            self.main, self.fork = self.fork, self.main
        if forked:
            self.fork.log.close()
        self.estate.network.log = self.main.log

        for witness in self.witnesses:
            if forked:  # one that followed the other history is set up anew by its operator
                witness.seen = NOTHING
            witness.faulty = witness.silent = False
            witness.skew = 0

        self.main.witnesses = self.witnesses
        self.fork = None
        self.faulty = False
        for parties in (self.on_fork, self.frozen, self.cut_off, self.unanswered):
            parties.clear()
        self.publish()

    def close(self):
        if self.fork:
            self.fork.log.close()


class Connection:
    """One party's `LogClient`."""

    def __init__(self, stage, address):
        self._stage = stage
        self._name = address.removeprefix("log of ")
        self.address = address

    @property
    def _logs(self):
        logs = self._stage.current.logs
        if self._name in logs.cut_off:
            raise NetworkError("no route to the log")
        return logs

    @property
    def _log(self):
        return self._logs.branch_of(self._name).log

    def checkpoint(self, state="published"):
        if frozen := self._logs.frozen.get(self._name):
            return frozen
        if state == "witnessed":
            return self._logs.branch_of(self._name).checkpoints[-1]
        return str(self._log.checkpoint)

    def wait(self, size, state="witnessed", _timeout=0):
        if _size(checkpoint := self.checkpoint(state)) < size:
            raise LogError("not witnessed in time", code="timeout")
        return checkpoint

    def append(self, entries, key=""):
        places = self._log.append(entries, key)
        self._logs.publish()
        if self._name in self._logs.unanswered:
            self._logs.unanswered.remove(self._name)
            raise NetworkError("no answer from the log")
        return places

    def entries(self, start, end):
        return self._log.entries(start, end)

    def inclusion(self, index, size):
        return self._log.inclusion(index, size)

    def consistency(self, old, new):
        return self._log.consistency(old, new)

    def another(self):
        return self

    def __enter__(self):
        return self

    def __exit__(self, *_):
        pass


def _size(checkpoint):
    return int(checkpoint.split("\n")[1])
