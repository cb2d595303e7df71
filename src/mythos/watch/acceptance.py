"""The rules by which an audit accepts sampled tokens, and how many bits an accepted answer can still hide."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import ClassVar, Final, Self

import numpy as np

from mythos.engines.contract import Logits
from mythos.errors import InputError
from mythos.evidence.predicates.codec import Record
from mythos.units import Digest
from mythos.watch.margins import ALTERNATIVES, SLOPES, Floats, Scores, pooled

FALSE_ALARMS: Final = 1e-3
"""The share of statistical audits of an honest hub that may raise an alarm."""

_SUM_ALARMS: Final = FALSE_ALARMS / 10
"""The part of `FALSE_ALARMS` for testing the sample's sum of margins; the per-answer tests get as much."""

EVIDENCE: Final = -math.log(FALSE_ALARMS - 2 * _SUM_ALARMS)
"""The alarm threshold in nats. By Ville's inequality, an honest hub reaches it with the remaining chance."""

_OTHER_LOGITS_WIDTH: Final = 2.5
_TAIL_EXPONENT: Final = 10
_SCALE: Final = 0.67
"""The scale of `log_likelihood`, as a fraction of a wrong token's mean margin; it then predicts that mean."""

MIN_TOKENS: Final = 1000
_MAX_DRIFT: Final = 0.02
"""A mean margin per token above this is more than rounding, and is refused as a calibration."""

_MIN_MARGIN: Final = 0.01
_MICRO: Final = 1_000_000

_DEFAULT_LIMIT: Final = 0.2
"""In nats: above the deviation of every honest setup in `bench/README.md`, below that of 4-bit weights."""

_HEADROOM: Final = 1.5  # for traffic that differs from the calibration's
_TIGHTEST_LIMIT: Final = 0.02
_LOOSEST_LIMIT: Final = 0.5
_CAP: Final = 4
_CORRELATED_TOKENS: Final = 4
"""This many tokens count as one independent sample, since rounding errors within an answer are correlated."""


class Exact:
    """For a hub that computes the same logits as the auditor: every token must be the prescribed one."""

    MODE: ClassVar[str] = "exact"
    FEWEST_TOKENS: ClassVar[int] = 64
    """Needed for a pass. Weights that change only one token in twelve then escape one audit in 250."""

    def accepts(self, answers: Sequence[Scores]) -> bool:
        """Whether no token differs."""
        return not any(len(answer.mismatches) for answer in answers)

    def setting(self, _scores: Scores) -> str | None:
        """Return None: an exact audit does not look for a sampling setting that explains the tokens."""
        return None

    def bits(self, scores: Scores) -> float:
        """Return the bits that could be hidden in the choices between nearly tied tokens."""
        return scores.tie_bits


@dataclass(frozen=True, slots=True)
class Calibration(Record):
    """For a hub that rounds differently: how often and how far honest tokens differed.

    A token's margin is how far it is from the prescribed one (see `margins`). Honest margins are modelled as
    independent: zero, or else exponentially distributed. Rate and mean are taken two standard errors above
    what was measured. `margin_micros` is their sum in millionths of a logit.
    """

    MODE: ClassVar[str] = "statistical"
    FEWEST_TOKENS: ClassVar[int] = 300
    """Needed for a pass: in fewer tokens, other weights could pass for rounding."""

    version: int
    weights: Digest
    tokens: int
    mismatches: int
    margin_micros: int

    def __post_init__(self) -> None:
        if self.version != 1:
            raise InputError("the calibration has an unknown version", expected="1", found=str(self.version))
        _require_tokens(self.tokens)

        drift = self.margin_micros / _MICRO / self.tokens
        if drift > _MAX_DRIFT:
            raise _beyond_rounding(f"a mean margin of at most {_MAX_DRIFT}", drift)

    @classmethod
    def measure(cls, weights: Digest, honest: Scores) -> Self:
        """Calibrate on answers that are known to be honest."""
        return cls(
            version=1,
            weights=weights,
            tokens=len(honest.margins),
            mismatches=len(honest.mismatches),
            margin_micros=_sum_in_micros(honest.mismatches),
        )

    def limit(self, tokens: int, chance: float) -> float:
        """The sum of margins that so many honest tokens exceed with at most this chance (Chernoff bound)."""
        # The square root of a count has a standard error of one half.
        most_mismatches = (math.sqrt(max(self.mismatches, 1)) + 1) ** 2
        mismatch_rate = min(1.0, most_mismatches / self.tokens)

        # Every tilt gives a valid bound, in units of the mean margin.
        tilts = np.geomspace(1e-3, 0.99, 200)
        log_moments = tokens * np.log1p(mismatch_rate * tilts / (1 - tilts))
        bounds = (log_moments - math.log(chance)) / tilts
        return self._mean_margin * float(bounds.min())

    def log_likelihood(self, contests: Logits, wider: float = 1) -> Floats:
        """Return each token's log likelihood, if rounding favours candidates with smaller margins.

        A contest holds the chosen token's margin, and then those of its nearest rivals. `wider` multiplies
        the size of the rounding errors that are assumed.
        """
        scale = _TAIL_EXPONENT * _SCALE * wider * self._mean_margin
        candidate_odds = (1 + contests.astype(np.float64) / scale) ** -_TAIL_EXPONENT

        chosen_odds = candidate_odds[..., 0]
        return np.log(chosen_odds / candidate_odds.sum(axis=-1))

    def log_ratios(self, scores: Scores) -> Floats:
        """Log likelihood ratios against an honest hub, summed up to each token.

        There is a column for each of `ALTERNATIVES`, and a last one for logits that differ more than honest
        ones. Another setting shifts near ties in a known direction, which the sum of margins ignores.
        """
        by_setting = self.log_likelihood(scores.contests)
        honest = by_setting[:, :1]
        other_settings = by_setting[:, 1:]
        other_logits = self.log_likelihood(scores.contests[:, 0], _OTHER_LOGITS_WIDTH)

        dishonest = np.column_stack([other_settings, other_logits])
        return np.cumsum(dishonest - honest, axis=0)

    def evidence(self, scores: Scores) -> Floats:
        """Return the evidence against the hub up to each token: the log of the mean likelihood ratio."""
        ratios = self.log_ratios(scores)
        return np.logaddexp.reduce(ratios, axis=1) - math.log(ratios.shape[1])

    def accepts(self, answers: Sequence[Scores]) -> bool:
        """Test the whole sample, and each answer alone so that honest ones cannot dilute it."""
        sample = pooled(answers)
        is_plausible = self.evidence(sample).max(initial=0) < EVIDENCE
        if not is_plausible or not self._is_within_limit(sample, _SUM_ALARMS):
            return False

        return all(self._is_within_limit(answer, _SUM_ALARMS / len(answers)) for answer in answers)

    def _is_within_limit(self, scores: Scores, chance: float) -> bool:
        return float(scores.mismatches.sum()) <= self.limit(len(scores.margins), chance)

    def setting(self, scores: Scores) -> str | None:
        """Return the one of `ALTERNATIVES` that explains the tokens best, if it alone reaches `EVIDENCE`."""
        peak_ratios = self.log_ratios(scores).max(axis=0, initial=0)
        best = int(peak_ratios.argmax())

        if peak_ratios[best] >= EVIDENCE and best < len(ALTERNATIVES):
            return list(ALTERNATIVES)[best]
        return None

    def bits(self, scores: Scores) -> float:
        """Log2 of the number of ways to choose tokens at these positions within the accepted sum of margins.

        For every slope s, that number is at most exp(s * limit) times the product over positions of
        sum(exp(-s * margin)). This counts the choice of where to deviate as well as the choice of token.
        """
        if not len(scores.margins):
            return 0.0

        limit = self.limit(len(scores.margins), _SUM_ALARMS)
        return float(np.min(scores.partition + SLOPES * limit)) / math.log(2)

    @property
    def _mean_margin(self) -> float:
        """The mean margin of an honest mismatch, plus two standard errors."""
        count = max(self.mismatches, 1)
        measured = max(self.margin_micros / _MICRO / count, _MIN_MARGIN)
        return measured * (1 + 2 / math.sqrt(count))


@dataclass(frozen=True, slots=True)
class Tolerance(Record):
    """For a stock engine: how far its claimed leads (see `claims`) may be from the original's, on average.

    A deviation counts up to `_CAP` times the limit, so Chernoff's bound holds whatever their distribution.
    `deviation_micros` is their sum over `tokens` honest tokens; without any, the limit is the default.
    """

    MODE: ClassVar[str] = "log-probabilities"
    FEWEST_TOKENS: ClassVar[int] = 300
    """Needed for a pass. A hub that deviates by twice the limit then passes at most one audit in 10,000."""

    version: int
    weights: Digest
    tokens: int
    deviation_micros: int

    def __post_init__(self) -> None:
        if self.version != 1:
            raise InputError("the calibration has an unknown version", expected="1", found=str(self.version))
        if self.limit > _LOOSEST_LIMIT:
            raise _beyond_rounding(f"a limit of at most {_LOOSEST_LIMIT} nats", self.limit)

    @classmethod
    def measure(cls, weights: Digest, honest: Scores) -> Self:
        """Calibrate on answers that are known to be honest."""
        tokens = len(honest.margins)
        _require_tokens(tokens)
        return cls(version=1, weights=weights, tokens=tokens, deviation_micros=_sum_in_micros(honest.margins))

    @property
    def limit(self) -> float:
        """The mean deviation, in nats, that an honest hub stays below."""
        if not self.tokens:
            return _DEFAULT_LIMIT
        return max(_HEADROOM * self.deviation_micros / _MICRO / self.tokens, _TIGHTEST_LIMIT)

    def deviation(self, scores: Scores) -> float:
        """Return the mean capped deviation, which is compared with the limit."""
        capped = np.minimum(scores.margins, _CAP * self.limit)
        return float(capped.sum()) / max(len(capped), 1)

    def accepts(self, answers: Sequence[Scores]) -> bool:
        """Test the whole sample, and each answer against twice the limit, so that honest ones hide none."""
        chance = FALSE_ALARMS / 2  # for each of the two tests
        if not self._is_plausible(pooled(answers), times_limit=1, chance=chance):
            return False

        return all(
            self._is_plausible(answer, times_limit=2, chance=chance / len(answers)) for answer in answers
        )

    def _is_plausible(self, scores: Scores, *, times_limit: int, chance: float) -> bool:
        """Tell whether a hub whose true mean is `times_limit` limits may deviate this much.

        It may not if Chernoff's bound on the probability of that is at most `chance`.
        """
        # Chernoff's bound needs both means as fractions of the cap.
        honest = times_limit / _CAP
        mean = min(self.deviation(scores) / (_CAP * self.limit), 1 - 1e-9)
        if mean <= honest:
            return True

        divergence = mean * math.log(mean / honest) + (1 - mean) * math.log((1 - mean) / (1 - honest))
        independent_samples = len(scores.margins) / _CORRELATED_TOKENS
        return independent_samples * divergence < -math.log(chance)

    def bits(self, _scores: Scores) -> float:
        """Return 0: this audit does not limit the choice of tokens, so their text is counted in full."""
        return 0.0


def _sum_in_micros(margins: Floats) -> int:
    return round(float(margins.sum()) * _MICRO)


def _require_tokens(tokens: int) -> None:
    if tokens < MIN_TOKENS:
        raise InputError(
            "too few tokens for a calibration",
            expected=f"at least {MIN_TOKENS}",
            found=str(tokens),
            advice="Send the hub more requests, or raise --at-least.",
        )


def _beyond_rounding(expected: str, found: float) -> InputError:
    return InputError(
        "these answers differ from the original by more than rounding",
        expected=expected,
        found=f"{found:.3f}",
        advice="Calibrate on a hub that you know to serve the original weights.",
    )


Rule = Exact | Calibration | Tolerance
