"""The configuration of a torchtitan run: its sizes, its limits, and how its rows are shared out."""

import pytest

from mythos.errors import InputError
from mythos.train.config import Config
from mythos.train.titan.config import TitanConfig, load_any_config

TABLES = {
    "model": {"depth": 4, "vocab": 300, "seq_len": 16},
    "run": {"steps": 1, "rows": 24},
    "torchtitan": {},
}
COPIES = "data_parallel_replicate_degree"
SPLIT = "tensor_parallel_degree"


@pytest.fixture
def load(tmp_path):
    def load(**changes):
        lines = ['name = "a"']
        for table in TABLES | changes:
            values = TABLES.get(table, {}) | changes.get(table, {})
            lines += [f"[{table}]", *(f"{key} = {value!r}" for key, value in values.items())]

        (tmp_path / "a.toml").write_text("\n".join(lines))
        return load_any_config(tmp_path / "a.toml")

    return load


def test_the_table_selects_torchtitan_and_text_is_found_beside_the_file(load, tmp_path):
    assert type(load_any_config("tiny")) is Config
    assert type(load_any_config("1b")) is TitanConfig
    assert load().data.documents == "bundled"
    assert load(data={"documents": "texts"}).data.documents == str(tmp_path / "texts")


def test_a_size_that_is_given_replaces_the_one_that_follows_from_the_depth(load):
    sizes = {"d_model": 96, "heads": 6, "kv_heads": 3, "head_dim": 16, "d_ff": 64, "rope_base": 2.0}

    shape = load(model=sizes | {"superwords": 0.1, "init": "bigrams"}).model.shape

    assert {name: getattr(shape, name) for name in sizes} == sizes
    assert load(model={"d_ff": 64}).model.shape.d_model == 128


@pytest.mark.parametrize(
    ("changes", "says"),
    [
        ({"run": {"parallel": "ddp"}}, "run.parallel"),
        ({"run": {"seconds": 5}}, "run.seconds"),
        ({"run": {"clock": "cpu"}}, "run.clock"),
        ({"run": {"steps": 0}}, "run.steps"),
        ({"model": {"family": "llama"}}, "family"),
        ({"model": {"rope_base": 1.9}}, "rope_base"),
        *(({"torchtitan": {key: 0}}, key) for key in (COPIES, SPLIT, "log_freq", "timeout_seconds")),
        *(
            ({"model": {key: size}, "torchtitan": {SPLIT: 2}}, f"model.{key}")
            for key, size in (("kv_heads", 1), ("d_ff", 33), ("vocab", 301), ("seq_len", 17))
        ),
    ],
)
def test_what_torchtitan_would_ignore_or_cannot_divide_is_named(load, changes, says):
    with pytest.raises(InputError, match=says):
        load(**changes)


@pytest.mark.parametrize(
    ("copies", "split", "accumulate", "processes", "rows"),
    [(1, 1, 1, 1, 24), (1, 1, 2, 4, 3), (1, 2, 1, 2, 24), (2, 1, 1, 4, 6), (2, 2, 3, 8, 2)],
)
def test_rows_are_shared_among_passes_and_data_parallel_processes(
    load, copies, split, accumulate, processes, rows
):
    config = load(run={"accumulate": accumulate}, torchtitan={COPIES: copies, SPLIT: split})

    assert config.rows_per_pass(processes) == rows


@pytest.mark.parametrize(
    ("copies", "split", "accumulate", "processes"),
    [(1, 2, 1, 3), (2, 1, 1, 3), (2, 1, 1, 2), (2, 2, 1, 4), (1, 1, 1, 5), (1, 1, 4, 4)],
)
def test_processes_or_rows_that_do_not_divide_are_refused(load, copies, split, accumulate, processes):
    config = load(run={"accumulate": accumulate}, torchtitan={COPIES: copies, SPLIT: split})

    with pytest.raises(InputError, match="cannot be divided"):
        config.rows_per_pass(processes)


@pytest.mark.parametrize(("size", "least"), [("depth", 2), ("d_model", 64), ("head_dim", 16)])
def test_induction_heads_need_a_model_of_a_least_size(load, size, least):
    model = {"init": "induction", "d_model": 64}

    assert load(model=model | {size: least}).model.init == "induction"
    with pytest.raises(InputError, match="too small"):
        load(model=model | {size: least - (1 if size == "depth" else 2)})
