"""A published config.json gives a right figure, or a refusal whose advice does."""

import json

import pytest
from click.testing import CliRunner

from mythos.cli import cli
from mythos.compute.estimate import estimate
from mythos.compute.model_config import KNOWN_TYPES, read_architecture
from mythos.errors import InputError

# The dimensions in the config.json of each model, as its developer published it.
QWEN3 = {
    "model_type": "qwen3_moe", "num_hidden_layers": 94, "hidden_size": 4096, "num_attention_heads": 64,
    "num_key_value_heads": 4, "head_dim": 128, "intermediate_size": 12288, "moe_intermediate_size": 1536,
    "num_experts": 128, "num_experts_per_tok": 8, "vocab_size": 151936, "max_position_embeddings": 40960,
}  # fmt: skip
KIMI_K2 = {
    "model_type": "kimi_k2", "num_hidden_layers": 61, "hidden_size": 7168, "num_attention_heads": 64,
    "q_lora_rank": 1536, "kv_lora_rank": 512, "qk_nope_head_dim": 128, "qk_rope_head_dim": 64, "v_head_dim": 128,
    "intermediate_size": 18432, "moe_intermediate_size": 2048, "first_k_dense_replace": 1, "n_routed_experts": 384,
    "n_shared_experts": 1, "num_experts_per_tok": 8, "vocab_size": 163840, "max_position_embeddings": 131072,
}  # fmt: skip
DEEPSEEK_V4 = {
    "model_type": "deepseek_v4", "num_hidden_layers": 61, "hidden_size": 7168, "num_attention_heads": 128,
    "head_dim": 512, "n_routed_experts": 384, "num_experts_per_tok": 6, "max_position_embeddings": 1048576,
}  # fmt: skip


@pytest.fixture
def estimated(tmp_path):
    def run(document, *options):
        (path := tmp_path / "config.json").write_text(json.dumps(document))
        argv = ["compute", "estimate", "--arch", str(path), "--tokens", "1", "--json", *options]
        return json.loads(CliRunner().invoke(cli, argv, catch_exceptions=False).stdout)

    return run


@pytest.mark.parametrize(("config", "active"), [(QWEN3, 22e9), (KIMI_K2, 32.6e9)])
def test_a_mixture_of_experts_comes_close_to_its_published_active_parameters(estimated, config, active):
    assert int(estimated(config, "--convention", "6nd")["flop"]) == pytest.approx(6 * active, rel=0.02)
    assert estimated(config | {"params": "2e12"}, "--convention", "6nd")["terms"].keys() == {"active_params"}

    exact = estimated(config)
    assert 1 < int(exact["flop"]) / (6 * active) < 1.3
    assert "4096 is assumed" in exact["caveats"][0]
    assert estimated(config | {"seq_len": 4096})["caveats"] == []
    assert "not the longest context" in estimated(config | {"seq_len": 40960})["caveats"][0]


@pytest.mark.parametrize("config", [DEEPSEEK_V4, QWEN3 | {"mlp_only_layers": [3]}])
def test_layers_that_cannot_be_counted_lead_to_the_active_parameters(estimated, config):
    with pytest.raises(InputError, match="--convention 6nd"):
        estimated(config, "--convention", "exact-full")
    assert int(estimated(config | {"active_params": "49e9"})["flop"]) == 6 * 49 * 10**9


@pytest.fixture
def written_by_transformers():
    transformers = pytest.importorskip(
        "transformers", reason="extra missing: pip install 'mythos-hub[transformers]'"
    )
    return lambda *name, **keys: json.loads(transformers.AutoConfig.for_model(*name, **keys).to_json_string())


# Transformers' defaults are Qwen3.5-35B-A3B, DeepSeek-V4-Flash and Llama 4 Scout; see bench/README.md.
@pytest.mark.slow
@pytest.mark.parametrize(
    ("model_type", "active"), [("qwen3_5_moe", 2.95), ("deepseek_v4", 13.27), ("llama4", 16.14)]
)
def test_any_other_type_is_counted_by_transformers(estimated, written_by_transformers, model_type, active):
    result = estimated(written_by_transformers(model_type))

    assert result["convention"] == "6nd"
    assert int(result["flop"]) / 6e9 == pytest.approx(active, abs=0.02)
    assert "only looked up" in " ".join(result["caveats"])


@pytest.mark.slow
def test_tables_ties_and_keys_that_choose_code_change_no_count(estimated, written_by_transformers):
    config = written_by_transformers("gpt2", n_layer=2)
    changes = {"n_positions": 10**8, "tie_word_embeddings": False, "attn_implementation": "missing"}

    assert estimated(config | changes)["flop"] == estimated(config)["flop"]


@pytest.mark.slow
def test_a_missing_size_is_named_and_assumed_only_in_a_file_of_transformers(
    estimated, written_by_transformers
):
    config = written_by_transformers("olmoe", num_hidden_layers=2)

    del config["vocab_size"]
    assert "vocab_size = " in estimated(config)["caveats"][-1]

    del config["transformers_version"]
    with pytest.raises(InputError, match="lacks vocab_size"):
        estimated(config)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"num_hidden_layers": 10**9}, "num_hidden_layers is not"),
        ({"hidden_size": "wide"}, "cannot build"),
        ({"num_experts_per_tok": 99}, "99 of 64"),
        ({"model_type": "t5"}, "not a causal"),
    ],
)
def test_what_transformers_cannot_count_is_refused_with_the_reason(
    estimated, written_by_transformers, change, reason
):
    with pytest.raises(InputError, match=f"{reason}.*active_params"):
        estimated(written_by_transformers("olmoe", num_hidden_layers=2) | change)


@pytest.mark.slow
def test_layers_that_run_several_times_are_not_counted_as_one_pass(estimated, written_by_transformers):
    with pytest.raises(InputError, match=r"several times.*active_params"):
        estimated(written_by_transformers("hrm_text"))


def test_all_parameters_are_counted_only_with_a_warning():
    assert "active_params" in estimate({"params": "235e9"}, 1, "6nd").caveats[0]


@pytest.mark.parametrize("value", [None, 0, -1, "many", [1], {"a": 1}, True, 10**30])
def test_a_wrong_dimension_raises_only_our_errors(value):
    refused = 0
    for name in KIMI_K2:
        try:
            read_architecture(KIMI_K2 | {name: value}, "exact-full")
        except InputError:
            refused += 1
    assert refused >= 8


@pytest.mark.slow
@pytest.mark.parametrize("model_type", sorted(KNOWN_TYPES - {"kimi_k2"}))  # Kimi K2 brings its own code
def test_the_active_parameters_are_those_of_the_model_that_transformers_builds(model_type):
    transformers = pytest.importorskip(
        "transformers", reason="extra missing: pip install 'mythos-hub[transformers]'"
    )
    torch = pytest.importorskip("torch", reason="extra missing: pip install 'mythos-hub[torch]'")
    config = transformers.AutoConfig.for_model(model_type, num_hidden_layers=5)
    if hasattr(config, "num_experts_per_tok"):
        config.num_experts_per_tok = 4
    with torch.device("meta"):
        model = transformers.AutoModelForCausalLM.from_config(config)

    # The first dimension of a tensor of experts is their number.
    active = sum(
        4 * tensor[0].numel() if ".experts." in name else tensor.numel()
        for name, tensor in model.named_parameters()
    )
    counted = read_architecture(json.loads(config.to_json_string(use_diff=False)), "6nd").architecture
    assert counted.active_params == pytest.approx(active, rel=0.03)
