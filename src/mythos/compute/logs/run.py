"""Total a run's compute from its logs, separating the steps in the weights from those lost in restarts."""

from __future__ import annotations

import gzip
import hashlib
import math
import re
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Final

from mythos.compute.logs.attempt import Attempt, Range, total_at
from mythos.compute.logs.formats import FORMATS, Format
from mythos.errors import InputError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates import Count, TrainingCompute
from mythos.units import Digest, Flop, Instant

_ESCAPES: Final = re.compile(r"(?:\x1b|\^\[|#033)\[[0-9;?]*[A-Za-z]")
"""Terminal escape sequences such as colours, also in the forms that `cat -v` and syslog write."""

_MAX_ERROR: Final = Fraction(1, 10)
_LONGEST_LINE: Final = 4096


@dataclass(frozen=True, slots=True)
class LoggedRun:
    """A run as its trainer reported it.

    Attributes:
        steps, tokens, flop: what went into the weights; `planned`: the steps of the whole schedule.
        executed: `flop`, and the logged steps that a restart threw away.
        complete: whether the logs cover all steps of the weights; otherwise `flop` is a lower bound.
        digest: of the log, or of the logs' sorted digests.
        notes: what is missing, and what was assumed.
    """

    trainer: str
    steps: int
    planned: int | None
    attempts: int
    parameters: int | None
    tokens: int
    flop: Range
    executed: int
    complete: bool
    digest: Digest
    notes: tuple[str, ...]

    def figure(self, now: Instant) -> TrainingCompute:
        """Build the `training-compute` predicate. Its method is `formula`, which ranks below counting."""
        hundredths = math.ceil(self.flop.error * 10_000)
        return TrainingCompute(
            method="formula",
            convention=f"{self.trainer}-log",
            model_flop=Flop(round(self.flop.middle)),
            executed_flop=Flop(self.executed),
            complete=self.complete,
            uncertainty_percent=f"{hundredths // 100}.{hundredths % 100:02}",
            parameters=None if self.parameters is None else Count(self.parameters),
            tokens=Count(self.tokens),
            sources=(),
            energy_watt_hours=None,
            energy_method=None,
            unregistered=(),
            record_digest=self.digest,
            declared_at=now,
            started_at=None,
            ended_at=None,
        )


def read_logs(
    paths: Sequence[Path], *, step: int | None = None, flop_per_token: int | None = None
) -> LoggedRun:
    """Read the logs of one run, in any order: of each restart, of one rank or many, plain or gzipped.

    Args:
        paths: the files.
        step: the step of the weights. Default: the furthest that the logs reach.
        flop_per_token: use this instead of what the logs say.

    Raises:
        InputError: no steps of a known trainer, logs of different runs, a step beyond the logs, or logs that
            give the tokens not at all or the operations too roughly.
    """
    files = {_digest(path): path for path in paths}
    formats = [_read(path) for path in files.values()]
    parameters = {count for one in formats for count in one.parameters}
    for what, found in (("trainers", {one.NAME for one in formats}), ("models", parameters)):
        if len(found) > 1:
            raise InputError(
                f"the logs are of different {what}",
                expected="the logs of one run",
                found=", ".join(sorted(map(str, found)))[:200],
            )
    attempts = _distinct([attempt for one in formats for attempt in one.attempts])
    if not attempts:
        raise InputError("the logs hold no finished step", found=", ".join(path.name for path in paths)[:200])
    final = max(reversed(attempts), key=lambda attempt: attempt.last)
    if step is not None and not 0 < step <= final.last:
        raise InputError("the logs do not reach this step", expected=f"1 to {final.last}", found=str(step))
    chain = _Chain(attempts, type(formats[0]), flop_per_token)
    chain.follow(step or final.last, None if step else final)
    if step is None and not final.ended and final.last != final.planned:
        chain.complete = False
        chain.notes.append(
            f"the logs end at step {final.last} of {final.planned or 'an unknown number'}; if the weights "
            "are of this or an earlier step, give it with --step"
        )
    if not chain.flop.high or chain.flop.error > _MAX_ERROR:
        raise _no_rate()
    digests = sorted(map(str, files))
    return LoggedRun(
        formats[0].NAME,
        step or final.last,
        final.planned,
        len(attempts),
        next(iter(parameters), None),
        round(chain.tokens.middle),
        chain.flop,
        round(chain.flop.middle + chain.discarded()),
        chain.complete,
        next(iter(files)) if len(files) == 1 else Digest.of(canonical(digests)),
        tuple(chain.notes),
    )


class _Chain:
    """Adds up the weights' compute by walking back through the attempts (trainer starts) that made them."""

    def __init__(self, attempts: list[Attempt], kind: type[Format], flop_per_token: int | None) -> None:
        self._attempts, self._kind, self._given = attempts, kind, flop_per_token
        self._interval = max(attempt.interval for attempt in attempts)
        self._used: dict[int, int] = {}
        self._weights_step = 0
        self.tokens, self.flop = Range(), Range()
        self.complete = True
        self.notes: list[str] = []

    def follow(self, step: int, final: Attempt | None) -> None:
        """Add up the steps from `step` back to 0. `final` is the attempt that ran `step`, if known."""
        self._weights_step = step
        later: Attempt | None = None
        totalled = False  # whether a running total has covered all earlier steps
        while step > 0:
            earlier = [attempt for attempt in self._attempts if attempt.start < step]
            # A checkpoint can be later than the last line, by less than one logging interval.
            covering = [attempt for attempt in earlier if attempt.last + self._interval >= step]
            attempt, final = final or max(reversed(covering), key=_start, default=None), None
            if attempt is None:
                reached = max(earlier, key=lambda one: one.last, default=None)
                if not totalled:
                    self._bridge(reached, later, step)
                step = reached.last if reached else 0
                continue
            self._used[id(attempt)] = step
            if not totalled:
                self._add(attempt, step)
                totalled = bool(attempt.tokens)
            step, later = attempt.start, attempt

    def discarded(self) -> Fraction:
        """The operations of logged steps that a restart threw away, up to the step of the weights."""
        total = Fraction(0)
        for attempt in self._attempts:
            kept, last = self._used.get(id(attempt), attempt.start), min(attempt.last, self._weights_step)
            if last > kept and (attempt.tokens or attempt.per_step):
                total += self._cost(attempt, last)[1].middle - self._cost(attempt, kept)[1].middle
        return total

    def _add(self, attempt: Attempt, step: int) -> None:
        tokens, flop = self._cost(attempt, step)
        self.tokens, self.flop = self.tokens + tokens, self.flop + flop
        if attempt.tokens and not self._has_total(attempt) and (attempt.start or min(attempt.times) > 1):
            self.notes.append(f"the steps before {min(attempt.times)} are taken to cost the same per token")

    def _has_total(self, attempt: Attempt) -> bool:
        """Whether to use the trainer's running total of operations; not if it restarted from 0 on resume."""
        if self._given or not attempt.flop:
            return False
        step = max(attempt.flop)
        if not (attempt.start and attempt.rates and attempt.tokens):
            return True
        own = total_at(attempt.tokens, step) * self._rate(attempt) * Fraction(step - attempt.start, step)
        return abs(attempt.flop[step].middle - own.middle) > own.middle / 100

    def _cost(self, attempt: Attempt, step: int) -> tuple[Range, Range]:
        """Tokens and operations up to `step`: since the run began if there are totals, else since `start`."""
        if attempt.tokens:
            tokens = total_at(attempt.tokens, step)
            if self._has_total(attempt):
                return tokens, total_at(attempt.flop, step)
        elif attempt.per_step:
            tokens = attempt.per_step * (step - attempt.start)
        else:
            raise InputError(
                f"the {self._kind.NAME} log does not say how many tokens a step has",
                expected=f"the line `{self._kind.HEADER}`",
                advice="Give the whole log, from the start of the job.",
            )
        return tokens, tokens * self._rate(attempt)

    def _rate(self, attempt: Attempt) -> Range:
        if self._given:
            return Range.around(self._given)
        rated = [one for one in (attempt, *self._attempts) if one.rates]
        if not rated:
            raise _no_rate()
        return Range.agreed(min(rated, key=lambda one: abs(one.start - attempt.start)).rates)

    def _bridge(self, reached: Attempt | None, later: Attempt | None, step: int) -> None:
        """Account for the steps between two attempts that no log shows."""
        span = f"no log shows steps {(reached.last if reached else 0) + 1} to {step}"
        if later is None or later.before is None:
            self.complete = False
            self.notes.append(f"{span}: they are left out")
            return
        seen = (reached.before or Range()) + self._cost(reached, reached.last)[0] if reached else Range()
        tokens = Range.around(max(later.before.middle - seen.middle, 0))
        self.tokens, self.flop = self.tokens + tokens, self.flop + tokens * self._rate(later)
        self.notes.append(f"{span}: their tokens are taken to cost the same as the later ones")


def _start(attempt: Attempt) -> int:
    return attempt.start


def _no_rate() -> InputError:
    return InputError(
        "the logs do not give the operations per token to within 10 %",
        advice="Give them with --flop-per-token; `mythos compute estimate --tokens 1` computes them.",
    )


def _distinct(attempts: list[Attempt]) -> list[Attempt]:
    """The attempts that completed at least one step, without duplicates."""
    kept: list[Attempt] = []
    for attempt in attempts:
        same = next((at for at, other in enumerate(kept) if attempt.repeats(other)), None)
        if same is not None:
            kept[same] = max(kept[same], attempt, key=lambda one: one.last)
        elif attempt.last > attempt.start and (attempt.times or attempt.per_step):
            kept.append(attempt)
    return kept


def _read(path: Path) -> Format:
    formats = [kind() for kind in FORMATS]
    try:
        for line in _lines(path):
            for one in formats:
                one.take(line)
    except (OSError, zlib.error) as error:
        raise InputError(f"cannot read {path.name}", found=str(error)[:120]) from error
    stepped = [one for one in formats if any(attempt.times for attempt in one.attempts)]
    found = stepped or [one for one in formats if any(attempt.per_step for attempt in one.attempts)]
    if len(found) != 1:
        raise InputError(
            f"{path.name} is not the log of one known trainer",
            expected="the console output of torchtitan, nanotron or OLMo-core, with its steps",
            found=", ".join(one.NAME for one in found) or "no step",
        )
    return found[0]


def _lines(path: Path) -> Iterator[str]:
    """The lines without colours. A number at the very end of the file may be cut short, and is dropped."""
    with open(path, "rb") as file:
        magic = file.read(2)
    encoding = "utf-16" if magic in {b"\xff\xfe", b"\xfe\xff"} else "utf-8"
    with (gzip.open if magic == b"\x1f\x8b" else open)(
        path, "rt", encoding=encoding, errors="replace"
    ) as text:
        try:
            for raw in text:
                line = _ESCAPES.sub("", str(raw)[-_LONGEST_LINE:])
                yield line if line.endswith("\n") else re.sub(r"[^\s=]*\d[^\s=]*$", "", line)
        except EOFError:  # the compressed file was cut short
            return


def _digest(path: Path) -> Digest:
    with open(path, "rb") as file:
        return Digest(hashlib.file_digest(file, "sha256").digest())
