"""The ranges behind a trainer's rounded numbers, and how the steps of its attempts add up exactly."""

from dataclasses import replace
from fractions import Fraction

import pytest

from mythos.compute.logs import read_logs
from mythos.compute.logs.attempt import Attempt, Range, total_at
from mythos.compute.logs.formats import Nanotron, OlmoCore
from mythos.units import Instant


def between(low, high):
    return Range(Fraction(low), Fraction(high))


def test_a_range_holds_every_value_that_its_operands_allow():
    assert Range.around(1, 3) == between(0, 4)
    assert between(6, 8) / between(2, 3) == between(2, 4)
    assert Range.agreed([between(1, 5), between(5, 9), between(2, 7)]) == between(5, 5)
    assert Range.agreed([between(1, 2), between(5, 6), between(90, 91)]) == between(5, 6)


@pytest.mark.parametrize(
    ("step", "total"), [(5, (45, 55)), (12, (110, 130)), (20, (190, 210)), (25, (230, 270))]
)
def test_a_running_total_is_interpolated_and_extrapolated_with_its_doubt(step, total):
    assert total_at({10: between(90, 110), 20: between(190, 210)}, step) == between(*total)


@pytest.mark.parametrize(
    ("start", "times", "is_the_same"),
    [
        (0, {10: 102}, True),
        (0, {10: 97}, False),
        (5, {10: 100}, False),
        (0, {10: None}, False),
        (0, {20: 100}, False),
    ],
)
def test_two_ranks_log_one_attempt_within_two_seconds(start, times, is_the_same):
    assert Attempt(times={10: 100}).repeats(Attempt(start, times=times)) == is_the_same


def parsed(trainer, *lines):
    log = trainer()
    for line in lines:
        log.take(line)
    return log.attempt


@pytest.mark.parametrize(
    ("printed", "bounds"), [("1,200", (1199, 1201)), ("1.5K", (1450, 1550)), ("2.50e+03", (2495, 2505))]
)
def test_olmo_core_cuts_off_whole_numbers_and_rounds_the_others(printed, bounds):
    attempt = parsed(
        OlmoCore, "01:02:03 [step=7/???,epoch=1]", f"throughput/total flops={printed}", "Training complete"
    )
    assert attempt == Attempt(flop={7: between(*bounds)}, times={7: 3723}, last=7, ended=True)


def test_nanotron_prints_three_digits_and_omits_trailing_zeros():
    attempt = parsed(Nanotron, "iteration: 3 / 9 | consumed_tokens: 2K | ")
    assert (attempt.tokens, attempt.planned) == ({3: between(1995, 2005)}, 9)


def nanotron(hour, start, last):
    """An attempt of 100 tokens a step, in a run of 10 steps."""
    header = f"sequence_length: 10 | global_batch_size: 10 | start_iteration_step: {start} | "
    steps = [
        f"0{hour}:00:00 iteration: {step} / 10 | consumed_tokens: 0" for step in range(start + 1, last + 1)
    ]
    return "\n".join([f"{header}consumed_train_samples: {10 * start}", *steps, ""])


@pytest.fixture
def run(tmp_path):
    def read(*attempts, **options):
        paths = [tmp_path / f"{hour}.out" for hour in range(len(attempts))]
        for hour, steps in enumerate(attempts):
            paths[hour].write_text(nanotron(hour, *steps))
        return read_logs(paths, flop_per_token=3, **options)

    return read


@pytest.mark.parametrize(
    ("attempts", "step", "expected"),
    [
        ([(0, 6), (4, 10)], None, (1000, 3600, True)),
        ([(0, 6), (4, 10)], 5, (500, 1800, True)),
        ([(0, 6), (4, 10)], 4, (400, 1200, True)),
        ([(0, 2), (6, 10)], None, (1000, 3000, True)),
        ([(0, 9)], None, (900, 2700, False)),
        ([(0, 9)], 9, (900, 2700, True)),
    ],
)
def test_steps_that_a_restart_threw_away_count_only_as_executed(run, attempts, step, expected):
    logged = run(*attempts, step=step)
    assert (logged.tokens, logged.executed, logged.complete) == expected
    assert logged.flop == Range.around(3 * logged.tokens)


def test_the_figure_rounds_its_uncertainty_up(run):
    figure = replace(run((0, 9)), flop=between(2969, 3031), executed=5000).figure(Instant(0))
    assert (figure.model_flop, figure.executed_flop, figure.tokens) == (3000, 5000, 900)
    assert (figure.uncertainty_percent, figure.complete) == ("1.04", False)
