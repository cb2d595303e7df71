"""Turn log entries into *acts*: parsed statements, with their signers and whether those were authorised.

No entry is dropped. One that is malformed, has an unknown version, has a bad signature, or was signed by keys
that the trust root did not authorise at the time is kept, with the reason in `distrust`.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from importlib.resources import files
from typing import Any, Final, cast

from mythos._base import strict_yaml
from mythos.errors import EvidenceError
from mythos.evidence.canonical_json import Json
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.policy import Entry, Repeats
from mythos.evidence.predicates import PREDICATES
from mythos.evidence.statement import PREDICATE_BASE, Subject
from mythos.evidence.verify import Report
from mythos.units import Digest


def load(name: str) -> dict[str, Any]:
    """Load a YAML file from this package."""
    path = files("mythos.dossier").joinpath(name)
    return cast("dict[str, Any]", strict_yaml.loads(path.read_bytes(), where=name))


KINDS: Final = load("acts.yaml")
"""How each kind of act is shown, in the order of a model's life."""


@dataclass(frozen=True, slots=True)
class Act:
    """One entry of the log; `leaf` is its leaf hash, the name by which later acts refer to it.

    `distrust` is empty for a trusted act, otherwise a code that `words.yaml` explains. `organisations` are
    those of the verified signers and, for a grant, of its approvers.
    """

    index: int
    leaf: Digest
    kind: str
    subjects: tuple[Subject, ...]
    predicate: Json
    signers: tuple[str, ...]
    organisations: tuple[str, ...]
    distrust: str

    def about(self, digests: Collection[Digest]) -> bool:
        """Whether the act is about any of these."""
        return any(subject.digest in digests for subject in self.subjects)


def read(entries: Sequence[bytes], report: Report, places: Sequence[int] | None = None) -> tuple[Act, ...]:
    """Convert entries to acts using the verifier's report. `places` gives their indices in a partial log."""
    verified = {entry.index: entry for entry in report.entries}
    problems = {problem.where: problem.code for problem in report.problems}
    holders: dict[str, str] = {}
    approvals: dict[str, tuple[str, ...]] = {}
    acts: list[Act] = []
    repeats = Repeats()
    for index, data in zip(places or range(len(entries)), entries, strict=False):
        if (entry := verified.get(index)) is None:
            code = problems.get(f"entry {index}", "malformed")
            acts.append(Act(index, Digest(leaf_hash(data)), "?", (), {}, (), (), code))
            continue
        if entry in repeats:
            continue  # a statement is shown once, at its first index
        repeats.judge(entry)

        if entry.trusted and entry.act == "trust-root":
            keys = cast("dict[str, dict[str, str]]", entry.statement.predicate["keys"])
            holders |= {keyid: key["organisation"] for keyid, key in keys.items()}
        act = _act(entry, holders, approvals)
        acts.append(act)
        if act.kind == "approval" and not act.distrust:
            approvals[str(act.leaf)] = act.organisations
    return tuple(acts)


def _act(entry: Entry, holders: dict[str, str], approvals: dict[str, tuple[str, ...]]) -> Act:
    statement = entry.statement
    organisations = [holders[name] for name in entry.signers if name in holders]
    kind = statement.act or ""
    if kind in PREDICATES:
        distrust = "" if entry.trusted else "not_trusted"
        try:
            PREDICATES[kind].of(statement)
        except EvidenceError:
            distrust = "malformed"
        if kind == "grant" and not distrust:
            organisations += [
                o for a in statement.predicate["approvals"] for o in approvals.get(a["leaf"], ())
            ]
    else:
        kind = statement.predicate_type.removeprefix(PREDICATE_BASE)
        distrust = "unknown_version" if kind.split("/")[0] in PREDICATES else "unknown_act"
    return Act(
        index=entry.index,
        leaf=Digest(entry.leaf),
        kind=kind,
        subjects=statement.subjects,
        predicate=statement.predicate,
        signers=entry.signers,
        organisations=tuple(dict.fromkeys(organisations)),
        distrust=distrust,
    )
