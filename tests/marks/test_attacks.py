"""Each attack on a mark, with its verdict.

Scores grow with the root of a model's size. This one has 0.3 million weights, so the attacks that leave little
of a mark are tried on a larger one.
"""

import os

import numpy as np
import pytest
from tests.marks import attacks
from tests.marks.attacks import (
    EMBEDDING,
    add_noise,
    each,
    load,
    permute,
    prune,
    quantise,
    rescale,
    rotate,
    save,
)
from tests.marks.models import HEAD, as_llama_cpp, llama, write_quantised

from mythos.errors import InputError, WeightsError
from mythos.marks.code import Code
from mythos.marks.detect import find_marks, open_suspect
from mythos.marks.embed import write_copy
from mythos.marks.original import Original

HUBS = list("abcdefghij")


class Case:
    def __init__(self, path, secret=bytes(32)):
        self.original = Original.open(path)
        self.code = Code(secret, self.original.hash().tensors)

    def copy(self, hub="a"):
        path = self.original.path.with_name(f"{hub}-{self.original.path.name}")
        if not path.exists():
            write_copy(self.original, self.code, hub, path)
        return path

    def trace(self, suspect, hubs=HUBS):
        if isinstance(suspect, dict):
            suspect = save(self.original.path.with_name("suspect"), suspect)
        return find_marks(open_suspect(suspect), self.original, self.code, hubs)


@pytest.fixture(scope="module")
def case(tmp_path_factory):
    return Case(save(tmp_path_factory.mktemp("small") / "model", llama(), "BF16"))


@pytest.fixture(scope="module")
def large(tmp_path_factory):
    return Case(save(tmp_path_factory.mktemp("large") / "model", llama(256, 4, 1024), "BF16"))


def merge_lora(model):
    normal = np.random.default_rng(0).normal
    return each(
        model,
        lambda values: values + 1e-3 * normal(size=(len(values), 4)) @ normal(size=(4, values.shape[1])),
    )


def fuse(model):
    for layer in attacks.layers(model):
        parts = [model.pop(f"{layer}mlp.{part}_proj.weight") for part in ("gate", "up")]
        model[f"{layer}mlp.gate_up_proj.weight"] = np.concatenate(parts)
    return model


def remove_neurons(model):
    kept = np.random.default_rng(0).permutation(256)[:192]
    return {
        name: values.take(kept, int("down" in name)) if "mlp" in name else values
        for name, values in model.items()
    }


def poison(values):
    values[1, :4] = np.nan, np.inf, 1e30, 1e6
    return values


SURVIVED = {  # the attack, and how many of the 14 matrices can still be compared
    "nothing": (dict, 14),
    "8-bit": (lambda model: quantise(model, 8, 128), 14),
    "4-bit": (lambda model: quantise(model, 4), 14),
    "4-bit in groups of 128": (lambda model: quantise(model, 4, 128), 14),
    "3-bit": (lambda model: quantise(model, 3), 14),
    "20 % pruned": (lambda model: prune(model, 0.2), 14),
    "50 % pruned": (lambda model: prune(model, 0.5), 14),
    "neurons removed": (remove_neurons, 14),
    "noise": (lambda model: add_noise(model, 0.03), 14),
    "LoRA merged": (merge_lora, 14),
    "permuted": (lambda model: permute(model, 2), 14),
    "rescaled": (rescale, 14),
    "rotated": (rotate, 14),
    "residual stream permuted": (lambda model: rotate(model, np.eye(128)[::-1]), 14),
    "heads rotated": (lambda model: attacks.rotate_heads(model, HEAD), 10),
    "rotated, permuted, rescaled": (lambda model: rescale(permute(rotate(model), 2)), 14),
    "layer dropped": (attacks.drop_first_layer, 7),
    "one layer leaked": (lambda model: {name: model[name] for name in model if ".1." in name}, 7),
    "names swapped": (
        lambda model: dict(zip(model, [*(v := list(model.values()))[:2], *v[:1:-1]], strict=True)),
        14,
    ),
    "names removed, rotated": (lambda model: {f"t{n}": v for n, v in enumerate(rotate(model).values())}, 14),
    "fused": (fuse, 14),
    "transposed": (lambda model: each(model, np.transpose), 14),
    "NaN and outliers": (lambda model: each(model, poison), 14),
}


@pytest.mark.parametrize("name", SURVIVED)
def test_the_hub_is_named(case, name):
    attack, compared = SURVIVED[name]
    finding = case.trace(attack(load(case.copy())))
    assert finding.hubs == ["a"]
    assert finding.compared >= compared
    assert finding.scores[1].z < 5


HARSH = {
    "pruned, noise, 4-bit": lambda model: quantise(add_noise(prune(model, 0.2), 0.05), 4),
    "rotated, 4-bit": lambda model: quantise(rotate(model), 4),
    "permuted, rescaled, 4-bit": lambda model: quantise(rescale(permute(model, 2)), 4),
}


@pytest.mark.parametrize("name", HARSH)
def test_the_hub_is_named_after_several_attacks(large, name):
    assert large.trace(HARSH[name](load(large.copy()))).hubs == ["a"]


@pytest.mark.parametrize("dtype", ["F16", "Q8_0", "Q4_0", "Q4_1", "IQ4_NL"])
def test_llama_cpp_renames_reorders_and_quantises(case, tmp_path, dtype):
    finding = case.trace(write_quantised(tmp_path / "leak", as_llama_cpp(load(case.copy())), dtype))
    assert (finding.hubs, finding.compared, finding.undone) == (["a"], 14, {"reordered": 4})


@pytest.mark.parametrize("dtype", ["Q4_K", "Q3_K"])
def test_k_quants(large, tmp_path, dtype):
    assert large.trace(write_quantised(tmp_path / "leak", as_llama_cpp(load(large.copy())), dtype)).hubs == [
        "a"
    ]


@pytest.mark.parametrize("dtype", ["Q8_0", "Q4_1"])
def test_a_quantised_original_averaged_and_quantised_again(tmp_path, dtype):
    case = Case(write_quantised(tmp_path / "model", as_llama_cpp(llama()), dtype))
    merged = attacks.collude(map(case.copy, "abcd"), attacks.average)
    assert sorted(case.trace(write_quantised(tmp_path / "leak", merged, "Q4_0")).hubs) == list("abcd")


def test_experts_that_gguf_stacks(tmp_path):
    experts = np.random.default_rng(0).normal(size=(4, 64, 64))
    model = {f"model.layers.0.mlp.experts.{n}.up_proj.weight": one for n, one in enumerate(experts)}
    case = Case(save(tmp_path / "model", model, "BF16"))
    stacked = {"blk.0.ffn_up_exps.weight": np.stack(list(load(case.copy()).values()))}
    finding = case.trace(write_quantised(tmp_path / "leak", stacked, "Q8_0"))
    assert (finding.hubs, finding.compared, finding.undone) == (["a"], 4, {})


def test_integers_without_their_scales(case, tmp_path):
    model = {name: values for name, values in load(case.copy()).items() if values.ndim == 2}
    model = each(
        model, lambda values: np.round(127 * values / np.abs(values).max(axis=1)[:, None]).astype("i1")
    )
    assert case.trace(save(tmp_path / "leak", model, "I8")).hubs == ["a"]


@pytest.mark.parametrize("count", [2, 3, 4, 8])
@pytest.mark.parametrize(
    "strategy", [attacks.average, attacks.majority, attacks.minority, attacks.min_or_max]
)
def test_every_colluding_hub_is_named(case, strategy, count):
    assert sorted(case.trace(attacks.collude(map(case.copy, HUBS[:count]), strategy)).hubs) == HUBS[:count]


def test_a_file_that_was_cut_short_is_traced_once_it_is_padded(case, tmp_path):
    whole, cut = case.copy().read_bytes(), tmp_path / "cut.safetensors"
    cut.write_bytes(whole[: len(whole) * 2 // 3])
    with pytest.raises(WeightsError, match=str(len(whole))):
        case.trace(cut)
    os.truncate(cut, len(whole))
    assert case.trace(cut).hubs == ["a"]


def test_merged_with_the_unmarked_original(case):
    assert case.trace(attacks.collude([case.copy(), case.original.path], attacks.average)).hubs == ["a"]


def test_a_thief_adds_a_mark_of_their_own(case):
    thief = Case(case.copy(), secret=b"t" * 32)
    assert case.trace(thief.copy("b")).hubs == ["a"]
    assert thief.trace(case.original.path).hubs == []


@pytest.mark.slow
@pytest.mark.extra("torch")
def test_fine_tuning_and_float8(case, tmp_path):
    import torch

    model = {
        name: torch.tensor(values, requires_grad=True)
        for name, values in load(case.copy()).items()
        if "mlp" in name
    }
    small = {name: (100 * one).to(torch.float8_e4m3fn) for name, one in model.items()}
    path = save(
        tmp_path / "f8", {name: one.view(torch.uint8).numpy() for name, one in small.items()}, "F8_E4M3"
    )
    assert all(np.array_equal(one, small[name].detach().float().numpy()) for name, one in load(path).items())
    assert case.trace(path).hubs == ["a"]

    optimiser, random = torch.optim.AdamW(model.values(), lr=2e-5), torch.Generator().manual_seed(0)
    for _ in range(300):
        state = inputs = torch.randn(8, 128, generator=random)
        for layer in range(2):
            gate, up, down = (
                model[f"model.layers.{layer}.mlp.{one}_proj.weight"] for one in ("gate", "up", "down")
            )
            state = state + (torch.nn.functional.silu(state @ gate.T) * (state @ up.T)) @ down.T
        (state - inputs.flip(1)).square().mean().backward()
        optimiser.step()
        optimiser.zero_grad()
    assert case.trace({name: one.detach().numpy() for name, one in model.items()}).hubs == ["a"]


def test_a_thousand_wrong_keys(case):
    finding = case.trace(quantise(load(case.copy()), 4), [f"wrong-{number}" for number in range(1000)])
    scores = np.array([score.z for score in finding.scores])
    assert finding.hubs == []
    assert np.abs(scores).max() < 5
    assert 0.75 < scores.std() < 1.05  # each is the larger of two scores of variance 1


@pytest.mark.parametrize("attack", [dict, rotate, lambda model: quantise(model, 4)])
def test_the_unmarked_original_names_nobody(case, attack):
    assert case.trace(attack(load(case.original.path))).hubs == []


def test_miss_a_model_trained_anew_as_in_distillation(case):
    with pytest.raises(InputError, match="no matrix of the suspect resembles"):
        case.trace(llama(seed=1))


def test_miss_rotated_without_the_embeddings(case):
    with pytest.raises(InputError, match="no matrix of the suspect resembles"):
        case.trace({name: values for name, values in rotate(load(case.copy())).items() if "layers" in name})


def test_miss_rotated_with_a_shuffled_vocabulary(case):
    model = rotate(load(case.copy()))
    with pytest.raises(InputError, match="no matrix of the suspect resembles"):
        case.trace(model | {EMBEDDING: model[EMBEDDING][::-1]})


def test_miss_too_much_noise_for_the_size(case):
    finding = case.trace(add_noise(load(case.copy()), 0.4))
    assert (finding.hubs, finding.compared) == ([], 14)
