"""What a copy consists of, which matrices carry its mark, and how its original is recognised."""

import numpy as np
import pytest
from tests.marks.attacks import save
from tests.marks.test_fp8 import write
from tests.weights.made import safetensors

from mythos.errors import InputError
from mythos.marks.code import Code
from mythos.marks.drafts import by_folder
from mythos.marks.embed import marked_files, write_copy
from mythos.marks.original import Coverage, Original
from mythos.units import Digest
from mythos.weights import identify

CODE = Code(bytes(32), Digest(bytes(32)))
WEIGHTS = np.random.default_rng(0).normal(size=(80, 100))  # exactly 1,000 carriers


@pytest.fixture
def model(tmp_path):
    (tmp_path / "m/draft").mkdir(parents=True)
    save(tmp_path / "m/model.safetensors", {"w": WEIGHTS, "norm": WEIGHTS[0]})
    save(tmp_path / "m/draft/model.safetensors", {"w": WEIGHTS, "lm_head": WEIGHTS})
    save(tmp_path / "m/backup", {"w": WEIGHTS})
    for name in ("README.md", "draft/config.json", "pytorch_model.bin"):
        (tmp_path / "m" / name).write_text("{}")
    return tmp_path / "m"


def blank(path, **tensors):
    """Write zeros, for tensors that are given as their type and their rows of 512 bytes."""
    header, end = {}, 0
    for name, (dtype, rows) in tensors.items():
        shape = [rows, 256 if dtype == "F16" else 512]
        header[name] = {"dtype": dtype, "shape": shape, "data_offsets": [end, end := end + 512 * rows]}
    path.write_bytes(safetensors(header, end))
    return path


def test_a_copy_has_the_draft_model_under_other_names_and_no_unmarked_weights(model):
    original = Original.open(model)

    assert set(original.files) == {
        "README.md",
        "draft/config.json",
        "draft/model.safetensors",
        "model.safetensors",
    }
    assert original.left_out == ("backup", "pytorch_model.bin")
    assert (original.loaded, original.drafts) == ({"model.safetensors"}, {"draft/model.safetensors"})
    assert [matrix.name for matrix in original.marked] == ["w", "draft/model.safetensors:w"]
    assert original.coverage() == Coverage(2, 64_000, 96_400, ())


def test_earlier_releases_left_the_draft_models_weights_out(model):
    original = Original.open(model).without_drafts()

    assert set(original.files) == {"README.md", "draft/config.json", "model.safetensors"}
    assert original.left_out == ("backup", "pytorch_model.bin", "draft/model.safetensors")
    assert not original.drafts
    assert original.coverage() == Coverage(1, 32_000, 32_400, ())


@pytest.mark.parametrize(
    ("tensor", "drafts"), [("w", {"MTP-1.safetensors", "MTP-2.safetensors"}), ("v", set())]
)
def test_a_loaded_file_is_a_draft_model_only_if_it_repeats_a_tensor(tmp_path, tensor, drafts):
    save(tmp_path / "main.safetensors", {"w": WEIGHTS})
    save(tmp_path / "MTP-1.safetensors", {tensor: WEIGHTS, "t": WEIGHTS})
    save(tmp_path / "MTP-2.safetensors", {"u": WEIGHTS})

    assert Original.open(tmp_path).drafts == drafts


def test_the_files_of_draft_models_are_grouped_by_folder():
    assert by_folder({"a/1": 1, "b/1": 2, "a/2": 3}) == [{"a/1": 1, "a/2": 3}, {"b/1": 2}]


def test_a_large_side_file_is_left_out_unless_it_is_json(model, monkeypatch):
    monkeypatch.setattr("mythos.marks.original._LARGEST_SIDE_FILE", 2)
    for name in ("large.dat", "tokenizer.json"):
        (model / name).write_text("{ }")

    assert Original.open(model).left_out == ("backup", "large.dat", "pytorch_model.bin")


def test_the_digest_of_the_tensors_covers_the_main_weight_files_alone(model):
    digests = Original.open(model).hash()
    assert (digests.root, digests.tensors) == (
        identify(model).root,
        identify(model / "model.safetensors").root,
    )


@pytest.mark.parametrize("name", ["README.md", "other.pt"])
def test_the_fingerprint_changes_with_a_files_size_and_with_what_is_left_out(model, name):
    before = Original.open(model).fingerprint()
    assert Original.open(model).fingerprint() == before

    (model / name).write_text("longer")

    assert Original.open(model).fingerprint() != before


def test_a_written_copy_has_its_stated_digest_and_a_fingerprint_of_its_own(model, tmp_path):
    for name in ("backup", "pytorch_model.bin"):
        (model / name).unlink()
    original = Original.open(model)
    progress = []

    digest = write_copy(original, CODE, "a", tmp_path / "copy", lambda *step: progress.append(step))

    assert digest == identify(tmp_path / "copy").root != identify(model).root
    for name in ("model.safetensors", "draft/model.safetensors"):
        assert (tmp_path / "copy" / name).read_bytes() != (model / name).read_bytes()
    assert progress[-1] == (identify(model).size,) * 2
    assert Original.open(tmp_path / "copy").fingerprint() != original.fingerprint()


@pytest.mark.parametrize("fp8", [False, True])
def test_a_copy_is_the_same_when_it_is_read_in_pieces_that_cut_rows_and_matrices(tmp_path, fp8):
    values = np.full((900, 40), 0x30, np.uint8) if fp8 else np.ones((103, 40), np.float32)
    write(tmp_path / "m", {"b": values, "norm": values[0], "a": values})
    file = marked_files(Original.open(tmp_path / "m"), CODE, "a")["m"]
    whole, pieces = bytearray(file.size), bytearray(file.size)

    file.read_into(0, memoryview(whole))
    for start in range(0, file.size, 1001):
        file.read_into(start, memoryview(pieces)[start : start + 1001])

    assert pieces == whole != (tmp_path / "m").read_bytes()


def test_a_model_needs_a_thousand_carriers(tmp_path):
    assert len(Original.open(save(tmp_path / "m", {"w": WEIGHTS})).marked) == 1
    with pytest.raises(InputError, match="too small"):
        Original.open(save(tmp_path / "m", {"w": np.ones((74, 108))}))


def test_one_tensor_under_its_names_in_both_formats_is_two_models(tmp_path):
    tensors = {"model.layers.0.mlp.up_proj.weight": WEIGHTS, "blk.0.ffn_up.weight": WEIGHTS}
    with pytest.raises(InputError, match="more than one model"):
        Original.open(save(tmp_path / "m", tensors))


@pytest.mark.parametrize(
    ("tensors", "marked", "unmarkable"),
    [
        ({"a": ("F16", 32), "b": ("F8_E4M3", 32)}, ["a"], ()),
        ({"a": ("F16", 32), "b": ("F8_E4M3", 33)}, ["a", "b"], ()),
        ({"a": ("F8_E4M3", 128), "a_scale": ("F16", 16), "b_scale": ("U8", 16)}, ["a"], ()),
        ({"a": ("F8_E4M3", 112), "zeros": ("F16", 16), "b": ("U8", 128)}, ["a", "zeros"], ("U8",)),
        ({"a": ("F16", 32), "zeros": ("F16", 16), "b": ("U8", 49), "lm_head": ("I8", 16)}, ["a"], ("U8",)),
    ],
)
def test_fp8_is_marked_only_where_the_other_types_are_less_than_half(tmp_path, tensors, marked, unmarkable):
    original = Original.open(blank(tmp_path / "m", **tensors))

    assert [matrix.name for matrix in original.marked] == marked
    assert original.coverage().unmarkable == unmarkable


def test_the_fingerprint_covers_more_than_the_first_matrix(tmp_path):
    before = Original.open(save(tmp_path / "m", {"a": WEIGHTS, "b": WEIGHTS})).fingerprint()
    assert Original.open(save(tmp_path / "m", {"a": WEIGHTS, "b": -WEIGHTS})).fingerprint() != before
