"""Marks in large models: packed experts, marking in the stream, and searches that stop at a sample."""

import shutil

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.estate import settled
from tests.marks.attacks import load, permute, save
from tests.marks.models import llama, write_quantised
from tests.marks.test_attacks import Case
from tests.marks.test_commands import run
from tests.marks.test_fp8 import write_fp8
from tests.weights.frontier import Shape, write_frontier

from mythos.errors import InputError
from mythos.marks import detect, sample
from mythos.marks.carriers import carriers_of
from mythos.marks.detect import find_marks, open_suspect
from mythos.marks.embed import marked_files
from mythos.marks.original import Original

PACKED = Shape(128, 64, layers=2, experts=32, shards=4, experts_as="U8")
SAMPLE = 1 << 19


@pytest.fixture
def small_sample(monkeypatch):
    """Lets a model of a few million weights count as large."""
    for module in (sample, detect):
        monkeypatch.setattr(module, "SAMPLE_WEIGHTS", SAMPLE)


@pytest.fixture
def estate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with settled() as served:
        yield served


@settings(max_examples=25)
@given(
    st.sampled_from(["BF16", "F16", "F32", "FP8", "Q8_0", "Q4_K"]),
    st.integers(16, 90),
    st.integers(16, 300),
    st.integers(100, 9000),
)
def test_a_copy_is_the_same_in_whatever_pieces_it_is_read(tmp_path_factory, dtype, rows, columns, piece):
    path = tmp_path_factory.mktemp("pieces") / "model"
    random = np.random.default_rng(0)
    shapes = [(rows, 256 if dtype.startswith("Q") else columns), (1024, 256), (17, 256)]
    model = {f"{number}_proj.weight": random.normal(size=shape) for number, shape in enumerate(shapes)}
    if dtype == "FP8":
        write_fp8(path, model)
    else:
        write_quantised(path, model, dtype)
    case = Case(path)

    file = next(f for f in marked_files(case.original, case.code, "a").values() if f.size > 100_000)
    expected = bytearray(file.path.read_bytes())
    for matrix in case.original.marked:
        carriers = carriers_of(matrix, case.code)
        whole = carriers.apply(case.code.moves(carriers.pattern, "a"))
        expected[matrix.offset : matrix.offset + matrix.size] = whole.tobytes()

    copy = memoryview(bytearray(file.size))
    starts = [*range(0, 20 * piece, piece)]
    for start, end in zip(starts, [*starts[1:], file.size], strict=True):
        file.read_into(min(start, file.size), copy[start:end])
    assert copy == expected != file.path.read_bytes()


def test_a_model_with_packed_experts_is_marked_in_the_rest_and_says_so(estate, tmp_path):
    write_frontier(tmp_path / "model", PACKED)
    said = run(estate, "seal model --out sealed --hub tokyo --mark", as_json=False)
    assert "The mark is in 10 matrices, which are 163.8 kB of 1.5 MB of weights (10.6 %)" in said
    assert "type U8 cannot be marked. A thief who replaces the marked part" in said

    run(estate, "mark copy --original model --hub tokyo --out leak")
    assert run(estate, "mark find leak --original model")["hubs"] == ["tokyo"]
    assert run(estate, "mark find model --original model", status=1)["hubs"] == []

    experts_only = sorted((tmp_path / "leak").glob("*.safetensors"))[-1]
    with pytest.raises(InputError, match="packed"):
        run(estate, f"mark find {experts_only} --original model")


def test_what_accompanies_packed_weights_is_not_marked(tmp_path):
    names = ["q_proj.weight", "up_proj.scales", "up_proj.biases", "up_proj_bias", "up_proj.weight.absmax"]
    half = save(tmp_path / "half.safetensors", dict.fromkeys(names, np.ones((128, 128))), "F16")
    save(half.with_stem("packed"), {"up_proj.qweight": np.ones((512, 512), "i4")}, "I32")
    assert [matrix.name for matrix in Original.open(tmp_path).marked] == ["q_proj.weight"]


@pytest.fixture(scope="module")
def large(tmp_path_factory):
    shape = Shape(256, 128, layers=2, experts=16, shards=12, experts_as="BF16")
    return Case(write_frontier(tmp_path_factory.mktemp("large") / "model", shape))


def test_a_sample_names_the_hub_and_everything_is_compared_before_nobody_is(large, small_sample):
    finding = large.trace(large.copy("a"))
    assert (finding.hubs, finding.sampled) == (["a"], True)

    whole = find_marks(open_suspect(large.copy("a")), large.original, large.code, ["a"], everything=True)
    assert not whole.sampled
    assert whole.scores[0].z > 2 * finding.scores[0].z

    unmarked = large.trace(large.original.path)
    assert (unmarked.hubs, unmarked.sampled, unmarked.compared) == ([], False, len(large.original.marked))


def test_one_shard_from_another_copy_is_not_overlooked(large, small_sample, tmp_path):
    mixed = shutil.copytree(large.copy("a"), tmp_path / "mixed")
    shutil.copy(sorted(large.copy("b").glob("*.safetensors"))[5], mixed)
    assert large.trace(mixed).hubs == ["a", "b"]


def test_a_sample_names_all_hubs_of_an_average(large, small_sample):
    copies = [load(large.copy(hub)) for hub in "abcd"]
    averaged = {name: sum(copy[name] for copy in copies) / 4 for name in copies[0]}
    assert sorted(large.trace(averaged).hubs) == list("abcd")


def test_a_disguised_leak_is_searched_until_the_result_is_beyond_doubt(tmp_path, small_sample):
    case = Case(save(tmp_path / "model", llama(128, 12, 256), "BF16"))
    renamed = {f"other.{name}": values for name, values in permute(load(case.copy()), 2).items()}
    finding = case.trace(renamed)
    assert (finding.hubs, finding.sampled) == (["a"], True)
    assert finding.compared < len(case.original.marked)


def test_a_search_hashes_the_original_only_if_it_must(estate, tmp_path, monkeypatch):
    hashed = []
    whole = Original.hash
    monkeypatch.setattr(Original, "hash", lambda *given: hashed.append(True) or whole(*given))
    write_frontier(tmp_path / "model", PACKED)
    original = run(estate, "seal model --out sealed --hub tokyo --mark")["original"]
    run(estate, "mark copy --original model --hub tokyo --out leak")

    hashed.clear()
    finding = run(estate, "mark find leak --original model")
    assert (finding["hubs"], finding["original"], hashed) == (["tokyo"], original, [])

    [fingerprint] = estate.home.path.glob("owner/marks/*.fingerprint")
    fingerprint.unlink()  # as for a copy that release 0.4.0 sealed
    assert run(estate, "mark find leak --original model") == finding
    assert hashed
