"""The offline verifier's report: what it verified, and the problems that it met."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from typing import Final

from mythos.evidence.canonical_json import Json
from mythos.evidence.grants import GrantStatus, WitnessedTime
from mythos.evidence.oversight import Oversight
from mythos.evidence.policy import Entry, Trust
from mythos.proof_errors import MythosError

MAX_PROBLEMS: Final = 20
"""How many problems a printed report lists."""


@dataclass(frozen=True, slots=True)
class Problem:
    """One verification failure: a stable code, a message and its location."""

    code: str
    message: str
    where: str


@dataclass(slots=True)
class Report:
    """The result: the verified `entries` and the final `trust` root.

    `judges` are the organisations that certified that a dossier omits no entry about its model; a whole log
    needs no such signature. `grants` has the status of each grant at the time when the checkpoint was
    `cosigned`, and `oversight` the standing incidents and the latest audits.
    """

    kind: str
    size: int = 0
    root: bytes = b""
    witnesses: list[str] = field(default_factory=list[str])
    acts: int = 0
    problems: list[Problem] = field(default_factory=list[Problem])
    entries: list[Entry] = field(default_factory=list[Entry])
    trust: Trust | None = None
    judges: list[str] = field(default_factory=list[str])
    cosigned: WitnessedTime | None = field(default=None, init=False)
    grants: list[GrantStatus] = field(default_factory=list[GrantStatus], init=False)
    oversight: Oversight = field(default_factory=Oversight, init=False)

    @property
    def verified(self) -> bool:
        """Whether every check passed."""
        return not self.problems

    @property
    def told(self) -> list[Problem]:
        """The problems to report, limited in number: general ones first, then those of single entries."""
        general_first = sorted(self.problems, key=lambda problem: problem.where.startswith("entry "))
        return general_first[:MAX_PROBLEMS]

    def to_dict(self) -> Json:
        """Return the document that `mythos verify --json` prints."""
        return {
            "verified": self.verified,
            "kind": self.kind,
            "size": self.size,
            "root": self.root.hex(),
            "witnesses": self.witnesses,
            "acts": self.acts,
            "judges": self.judges,
            "grants": [status.to_dict() for status in self.grants],
            **self.oversight.to_dict(),
            "problems": [asdict(problem) for problem in self.told],
        }

    @contextmanager
    def checking(self, where: str) -> Generator[None]:
        """Record the error of a `with` block as a problem at `where`, and go on after the block.

        So one failed check does not hide the results of the others.
        """
        try:
            yield
        except MythosError as error:
            self.problems.append(Problem(error.code, str(error), where))
        except OSError as error:
            self.problems.append(Problem("unreadable", str(error), where))
