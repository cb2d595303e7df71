"""Every count of a step reaches its record, and the records of all ranks reach the declared figure."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from mythos.compute import Architecture, Counts, Head, History, Work, hardware
from mythos.compute.declare import counted, declared, source
from mythos.compute.journal import Journal, Step
from mythos.compute.ledger import SentLedger
from mythos.errors import ComputeError, InputError
from mythos.units import Digest, Instant

EXTRAS = {"audits": 7, "mismatches": 8, "tokens": 9, "samples_generated": 11, "samples_kept": 10}


def recorded(*steps, **settings):
    """The records of some steps, on a clock that moves by a second whenever it is read."""
    ledger = SentLedger([].append, run="run")
    clock = iter(range(0, 10**12, 10**9)).__next__
    journal = Journal(
        ledger=ledger, clock=clock, energy=SimpleNamespace(take=lambda: (12, "rapl")), **settings
    )
    for step in steps:
        journal.enter(step)

    journal.flush()
    return [work for work, _ in ledger.history.works]


def test_a_record_adds_up_every_count_of_its_steps():
    counts = {"forward": 1, "backward": 2, "recompute": 3, "optimizer": 4, "model_flop": 5, "integer": 6}
    first = Step("rl", "reward", datasets=("b",), spans=2, counted=2, dynamic={"why"}, **counts, **EXTRAS)
    second = replace(first, datasets=("a",), dynamic=set(), unregistered={"operator"})

    [work] = recorded(first, second, devices=4, peak=5)
    assert work == Work(
        Counts(2, 4, 6, 8, 10, 12), steps=2, phase="rl", role="reward", method="counted", exact=False,
        unregistered=("operator",), dynamic=("why",), datasets=("a", "b"), wall_ns=10**9, devices=4, peak=5,
        energy_uj=12, energy_method="rapl", **{name: 2 * count for name, count in EXTRAS.items()},
    )  # fmt: skip


def test_another_role_or_too_many_datasets_begin_another_record():
    many = Step("sft", "train", datasets=tuple(map(str, range(256))))
    works = recorded(Step("sft", "teacher"), many, Step("sft", "train"), peak=1)
    assert [(work.role, work.steps, work.wall_ns) for work in works] == [
        (role, 1, 10**9) for role in ("teacher", "train", "train")
    ]


@pytest.mark.parametrize("kind", ["forward", "backward", "recompute", "optimizer", "model"])
def test_work_may_reach_what_its_devices_can_do_but_not_exceed_it(kind):
    work = Work(Counts(**{kind: 30}), wall_ns=2 * 10**9, devices=3, peak=5)
    work.check_bound()
    with pytest.raises(ComputeError, match="more operations"):
        replace(work, counts=Counts(**{kind: 31})).check_bound()


def history(rank, *works, world=2):
    header = {"run": "run", "rank": rank, "world": world, "at": str(Instant(10 + rank))}
    return History(header, works, (), Head(1, Digest.of(bytes([rank]))), 0, 1, ended=Instant(20 + rank))


WORK = Work(
    Counts(forward=10, backward=25, model=30),
    method="counted",
    tokens=4,
    energy_uj=900_000_000,
    energy_method="rapl",
)


def test_lost_work_counts_as_executed_and_evaluation_does_not_count():
    evaluation = replace(WORK, phase="eval", method="replayed", energy_method="nvml")
    ranks = [history(0, (WORK, True), (WORK, False), (evaluation, False)), history(1, (WORK, False))]
    figure = counted(*ranks, parameters=7)

    assert (figure.model_flop, figure.executed_flop, figure.tokens, figure.parameters) == (60, 105, 8, 7)
    assert (figure.method, figure.complete, figure.uncertainty_percent) == ("counted", True, "0")
    assert (figure.energy_watt_hours, figure.energy_method) == ("0.750000", "rapl")
    assert (figure.started_at, figure.ended_at) == (Instant(10), Instant(21))
    assert counted(*reversed(ranks)).record_digest == figure.record_digest != ranks[0].head.digest


@pytest.mark.parametrize(
    ("change", "world", "expected"),
    [
        ({"method": "replayed"}, 2, ("replayed", True, "0", ())),
        ({"method": "formula"}, 2, ("formula", True, None, ())),
        ({"method": "hardware"}, 2, ("hardware", True, None, ())),
        ({"exact": False}, 2, ("counted", True, None, ())),
        ({"exact": False, "unregistered": ("fft",)}, 2, ("counted", False, None, ("fft",))),
        ({}, 3, ("counted", False, None, ())),
    ],
)
def test_the_weakest_record_of_any_rank_decides_what_the_figure_claims(change, world, expected):
    figure = counted(
        history(0, (WORK, False), (replace(WORK, **change), False), world=world), history(1, (WORK, False))
    )
    assert (figure.method, figure.complete, figure.uncertainty_percent, figure.unregistered) == expected


def test_a_declared_figure_keeps_its_convention_and_its_source():
    paper = source(" A paper | http://a.example | 2026-01-02")
    figure = declared(Architecture(params=10, active_params=2), "1e3", "6nd", [paper], Instant(5))

    assert (figure.model_flop, figure.parameters, figure.tokens, figure.method) == (
        12_000,
        10,
        1000,
        "declared",
    )
    assert [(cited.title, cited.url, cited.read_on) for cited in figure.sources] == [
        ("A paper", "http://a.example", "2026-01-02")
    ]


def test_the_energy_of_every_gpu_that_answers_is_added_up(tmp_path, monkeypatch):
    millijoules = {1: 50, 2: 70, 3: None}

    def answer(target, value):
        target._obj.value = value or 0
        return 0 if value else 3

    driver = SimpleNamespace(
        nvmlDeviceGetCount_v2=lambda count: answer(count, 3),
        nvmlDeviceGetHandleByIndex_v2=lambda index, handle: answer(handle, index + 1),
        nvmlDeviceGetTotalEnergyConsumption=lambda handle, energy: answer(energy, millijoules[handle.value]),
    )
    monkeypatch.setattr(hardware, "_nvml", lambda: driver)
    energy = hardware.Energy(rapl=tmp_path)

    millijoules |= {1: 51, 2: 74, 3: 900}
    assert energy.take() == (5000, "nvml")
    assert energy.take() == (0, "nvml")


def test_without_a_stated_peak_a_record_is_bounded_by_its_kind_of_device():
    [work] = recorded(Step("sft", "train"), device="cuda")
    assert work.peak == hardware.CEILING


def test_a_single_ledger_is_cited_by_its_head_and_unmeasured_energy_is_unknown():
    rank = history(0, (replace(WORK, energy_uj=0), False), world=1)
    figure = counted(rank)

    assert (figure.record_digest, figure.energy_watt_hours, figure.energy_method) == (
        rank.head.digest,
        None,
        None,
    )


@pytest.mark.parametrize(
    "text", [" |https://a.example|2026-01-02", "A|a.example|2026-01-02", "A|https://a.example"]
)
def test_a_source_needs_a_title_a_web_address_and_a_day(text):
    with pytest.raises(InputError, match="not a source"):
        source(text)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("tokens", -1),
        ("tokens", 1.5),
        ("tokens", None),
        ("peak", 0),
        ("exact", 1),
        ("datasets", "a"),
        ("dynamic", ("a", 1)),
        ("precision", 16),
    ],
)
def test_a_record_names_its_invalid_field(name, value):
    with pytest.raises(InputError, match=f"{name} is invalid"):
        replace(WORK, **{name: value})
