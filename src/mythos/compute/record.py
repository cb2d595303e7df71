"""The value types of the training-compute ledger: operation counts, work records, positions and contents."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, fields
from typing import Any, Final, Literal, Self, cast, get_args

from mythos.errors import ComputeError, InputError
from mythos.evidence.canonical_json import Json
from mythos.units import Digest, Flop, Instant

FORMAT: Final = "mythos-compute-ledger/1"
CONVENTION: Final = (
    "multiply-add 2; whole score matrix; model = forward x 3 where differentiated; no element-wise"
)

Method = Literal["counted", "replayed", "formula", "hardware"]
PHASES: Final = ("pretrain", "sft", "rl", "distill", "synthetic", "eval", "merge")
ROLES: Final = ("train", "teacher", "reward", "generator")
_STORED_AS_TEXT: Final = ("tokens", "wall_ns", "peak", "energy_uj")
_LISTS: Final = ("unregistered", "dynamic", "datasets")
_MINIMUMS: Final = {
    **dict.fromkeys(("steps", "audits", "mismatches", "samples_generated", "samples_kept"), 0),
    **dict.fromkeys(("tokens", "wall_ns", "energy_uj"), 0),
    **dict.fromkeys(("devices", "peak"), 1),
}
_CHOICES: Final = {"phase": PHASES, "role": ROLES, "method": get_args(Method), "exact": (True, False)}


@dataclass(frozen=True, slots=True)
class Counts:
    """Operations of some steps.

    Attributes:
        forward: in forward passes.
        backward: in backward passes, without what repeats a forward pass.
        recompute: forward work done again for a backward pass (checkpointing, fused attention).
        optimizer: in optimizer steps.
        model: the main figure: `forward`, plus twice the forward cost of each differentiated pass.
        integer: those of the first four that were integer arithmetic.
    """

    forward: int = 0
    backward: int = 0
    recompute: int = 0
    optimizer: int = 0
    model: int = 0
    integer: int = 0

    @property
    def executed(self) -> Flop:
        """Everything that ran."""
        return Flop(self.forward + self.backward + self.recompute + self.optimizer)

    def __add__(self, other: Counts) -> Counts:
        return Counts(*(getattr(self, f.name) + getattr(other, f.name) for f in fields(self)))

    def to_dict(self) -> Json:
        """Decimal text by name."""
        return {f.name: str(getattr(self, f.name)) for f in fields(self)}

    @classmethod
    def from_dict(cls, document: Json) -> Self:
        """The inverse of `to_dict`."""
        return cls(**{f.name: int(Flop.parse(document[f.name])) for f in fields(cls)})


@dataclass(frozen=True, slots=True)
class Work:
    """One ledger record: the work of `steps` consecutive training steps.

    Attributes:
        steps: how many steps; 0 for work between steps.
        phase: pretrain, sft, rl, distill, synthetic, eval or merge. Evaluation is kept and not totalled.
        role: train, teacher, reward or generator.
        precision: the number format of the products, such as bfloat16.
        method: `counted` (every step), `replayed` (cached counts reused), `formula` or `hardware`.
        exact: the cost depends only on tensor shapes and every operator's cost is known.
        unregistered: operators without a formula; the record is incomplete when there is one.
        dynamic: what made the work depend on data.
        datasets: the digests of the datasets read; the suffix `+public` marks a publicly available one.
        wall_ns: nanoseconds since the previous record.
        peak: one device's peak operations per second, if known; a count above that rate is rejected.
        energy_uj: the energy used, in microjoules; `energy_method` says how it was measured.
    """

    counts: Counts
    steps: int = 1
    phase: str = "pretrain"
    role: str = "train"
    precision: str = "float32"
    method: Method = "replayed"
    exact: bool = True
    unregistered: tuple[str, ...] = ()
    dynamic: tuple[str, ...] = ()
    audits: int = 0
    mismatches: int = 0
    tokens: int = 0
    samples_generated: int = 0
    samples_kept: int = 0
    datasets: tuple[str, ...] = ()
    wall_ns: int = 0
    devices: int = 1
    peak: int | None = None
    energy_uj: int = 0
    energy_method: str = "none"

    def __post_init__(self) -> None:
        """Validate the fields.

        Raises:
            InputError: a negative number, a fraction, or a value that the field does not allow.
        """
        for name, minimum in _MINIMUMS.items():
            value = getattr(self, name)
            if not (type(value) is int and value >= minimum) and not (name == "peak" and value is None):
                raise InputError(
                    f"{name} is invalid", expected=f"a whole number from {minimum}", found=repr(value)[:40]
                )
        for name, choices in _CHOICES.items():
            value = getattr(self, name)
            if value not in choices or type(value) is not type(choices[0]):
                raise InputError(
                    f"{name} is invalid", expected=" or ".join(map(str, choices)), found=repr(value)[:40]
                )
        for name in (*_LISTS, "precision", "energy_method"):
            value = getattr(self, name)
            texts = cast("tuple[Any, ...]", value if name in _LISTS else (value,))
            if type(texts) is not tuple or not all(isinstance(text, str) for text in texts):
                raise InputError(f"{name} is invalid", expected="text", found=repr(value)[:40])

    @property
    def bound(self) -> int | None:
        """The most operations the devices could have done in this time."""
        return None if self.peak is None else self.wall_ns * self.devices * self.peak // 10**9

    def to_dict(self) -> Json:
        """The record's fields and its bound; numbers that can exceed 2**53 as decimal text."""
        document: Json = {f.name: getattr(self, f.name) for f in fields(self)}
        document |= {
            name: None if document[name] is None else str(document[name]) for name in _STORED_AS_TEXT
        }
        return document | {"counts": self.counts.to_dict(), "bound": self.bound and str(self.bound)}

    @classmethod
    def from_dict(cls, document: Json) -> Self:
        """The inverse of `to_dict`.

        Raises:
            InputError: an invalid field, or a bound that does not follow from the fields.
        """
        values: dict[str, Any] = {f.name: document[f.name] for f in fields(cls)}
        values |= {
            name: None if values[name] is None else int(Flop.parse(values[name])) for name in _STORED_AS_TEXT
        }
        for name in _LISTS:
            if isinstance(values[name], list):
                values[name] = tuple(values[name])
        values["counts"] = Counts.from_dict(document["counts"])
        work = cls(**values)
        if document["bound"] != (work.bound if work.bound is None else str(work.bound)):
            raise InputError(
                "the bound does not follow", expected=str(work.bound), found=str(document["bound"])[:40]
            )
        return work

    def check_bound(self) -> None:
        """Check that the count does not exceed what the devices could have done.

        Raises:
            ComputeError: the count is too high (`impossible`).
        """
        most = max(self.counts.executed, self.counts.model)
        if self.bound is not None and most > self.bound:
            raise ComputeError(
                "more operations than the devices can do",
                expected=f"at most {self.bound} (wall time x devices x peak)",
                found=str(most),
                advice="The clock, the number of devices, their peak or the count is wrong.",
                code="impossible",
            )


@dataclass(frozen=True, slots=True)
class Head:
    """A position in a ledger: the number of lines and the last one's digest. Each checkpoint stores one."""

    lines: int
    digest: Digest


@dataclass(frozen=True, slots=True)
class History:
    """The verified contents of a ledger. Work is *superseded* if a resume went back to before it.

    Attributes:
        header: the first line, which describes the run.
        works: every record with whether a resume superseded it.
        snapshots: (step, head) of the snapshots that are not superseded.
        step: the last step that is not superseded.
        attempt: 1, and one more for each resume.
        ended: when the last line was written.
        dropped: bytes of a last line that was cut short.
        signed: how many lines the last verified signature covers.
    """

    header: Json
    works: tuple[tuple[Work, bool], ...]
    snapshots: tuple[tuple[int, Head], ...]
    head: Head
    step: int
    attempt: int
    ended: Instant
    dropped: int = 0
    signed: int = 0

    @property
    def began(self) -> Instant:
        """When the run began."""
        return Instant.parse(self.header["at"])

    @property
    def effective(self) -> Counts:
        """The work that produced the weights, excluding superseded work and evaluation."""
        return sum(
            (w.counts for w, superseded in self.works if not superseded and w.phase != "eval"), Counts()
        )

    @property
    def executed(self) -> Counts:
        """The work that ran, including superseded work and excluding evaluation."""
        return sum((w.counts for w, _ in self.works if w.phase != "eval"), Counts())

    @property
    def unregistered(self) -> tuple[str, ...]:
        """Operators without a cost formula, which the totals therefore leave out."""
        return tuple(sorted({name for w, _ in self.works for name in w.unregistered}))

    @property
    def exact(self) -> bool:
        """Whether every record is exact."""
        return all(w.exact for w, _ in self.works)


def missing_ranks(histories: Iterable[History]) -> tuple[str, ...]:
    """`run: rank` for each rank without a ledger here; a total without them is too low."""
    seen: dict[str, set[int]] = {}
    worlds: dict[str, int] = {}
    for history in histories:
        run, world = str(history.header["run"]), int(history.header["world"])
        seen.setdefault(run, set()).add(int(history.header["rank"]))
        worlds[run] = max(world, worlds.get(run, 0))
    return tuple(f"{run}: {n}" for run, world in worlds.items() for n in range(world) if n not in seen[run])
