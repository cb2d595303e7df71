"""Each number of a run's configuration is accepted up to its bounds and refused beyond them."""

from dataclasses import replace

import pytest

from mythos.errors import InputError


@pytest.mark.parametrize(
    ("key", "inside", "outside"),
    [
        ("model.vocab", 257, 256),
        ("model.seq_len", 8, 7),
        ("model.superwords", 0.9, 0.91),
        ("data.held_out", 0.5, 0.51),
        ("data.evaluation_tokens", 1, 0),
        ("run.rows", 1, 0),
        ("run.seconds", 0, -1),
        ("run.accumulate", 1, 0),
        ("run.accumulate", 4, 8),
        ("run.threads", 0, -1),
        ("run.snapshot_every", 0, -1),
        ("run.evaluate_every", 0, -1),
        ("rates.embedding", 10, 10.1),
        ("rates.head", 1, 1.1),
        ("rates.gains", 0, -0.1),
        ("rates.weight_decay", 0, -0.1),
        ("rates.momentum", 0.999, 1),
        ("rates.warmup", 0, -0.1),
        ("rates.decay", 0.95, 0.96),
        ("rates.final", 1, 1.1),
        ("rates.clip", 0, -1),
        ("rates.reference_depth", 1, 0),
    ],
)
def test_a_value_just_out_of_range_is_named(config, key, inside, outside):
    table, name = key.split(".")

    def with_value(value):
        return replace(config, **{table: replace(getattr(config, table), **{name: value})})

    with_value(inside)
    with pytest.raises(InputError, match=f"{key} is out of range"):
        with_value(outside)


@pytest.mark.parametrize("init", ["bigrams", "induction"])
def test_the_baseline_family_starts_at_random(config, init):
    baseline = replace(config, model=replace(config.model, family="llama"))

    with pytest.raises(InputError, match="family"):
        replace(baseline, model=replace(baseline.model, init=init))


@pytest.mark.parametrize(("warmup", "decay"), [(0.07, 0.93), (0.8, 0.2), (0.9, 0.1)])
def test_warmup_and_decay_may_fill_the_whole_schedule_but_no_more(config, warmup, decay):
    replace(config, rates=replace(config.rates, warmup=warmup, decay=decay))

    with pytest.raises(InputError, match=r"rates\.decay is out of range"):
        replace(config, rates=replace(config.rates, warmup=warmup, decay=decay + 0.001))
