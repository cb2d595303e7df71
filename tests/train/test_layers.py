"""An adapter reaches every kind of layer, and what was trained is what is exported."""

import json
from dataclasses import replace

import pytest

pytest.importorskip("peft", reason="extra missing: pip install 'mythos-hub[training]'")
import gguf
import torch
import transformers
from peft import PeftModel
from safetensors.torch import load_file, save_file

from mythos.errors import InputError
from mythos.evidence.predicates import TrainingCompute
from mythos.train import Listener
from mythos.train.adapt import Adaptation, adapt, with_lora
from mythos.train.adapter import merge_adapter
from mythos.train.base import load_base, quiet
from mythos.train.config import RunConfig
from mythos.train.layers import EARLIER_LAYERS
from mythos.weights import identify

pytestmark = pytest.mark.slow

SETTINGS = Adaptation(
    "regional", RunConfig(steps=3, rows=2, threads=1), rank=2, rate=0.03, length=16, held_out=0.2, evaluation_tokens=32
)  # fmt: skip
SMALL = {
    "hidden_size": 32, "num_hidden_layers": 2, "num_attention_heads": 2, "num_key_value_heads": 2, "head_dim": 16,
    "intermediate_size": 16, "moe_intermediate_size": 16, "num_experts_per_tok": 2,
}  # fmt: skip
ARCHITECTURES = {
    "qwen3_5_moe_text": {
        "layer_types": ["linear_attention", "full_attention"], "num_experts": 4, "linear_num_key_heads": 2,
        "linear_num_value_heads": 2, "linear_key_head_dim": 8, "linear_value_head_dim": 8,
    },
    "glm4_moe": {"n_routed_experts": 4},  # PEFT takes its dense and shared layers for routed experts.
    "llama4_text": {"num_local_experts": 4},  # Its router is a linear layer that returns a pair.
    "gpt2": {},
}  # fmt: skip
ONE_BLOCK_TWICE = {
    "num_hidden_layers": 4, "layers_block_type": ["mamba", "hybrid", "mamba", "hybrid"], "n_mamba_heads": 2,
    "mamba_d_state": 4, "chunk_size": 8, "use_mamba_kernels": False, "adapter_rank": 4,
}  # fmt: skip
IMAGE_ENCODER = {
    "depth": 1,
    "hidden_size": 16,
    "intermediate_size": 16,
    "num_heads": 2,
    "out_hidden_size": 32,
}


@pytest.fixture
def folder_of(base_file, tmp_path):
    def build(model_type, keys=None, with_images=False):
        tokenizer = transformers.AutoTokenizer.from_pretrained(base_file.parent / "hf")
        keys = SMALL | (keys or ARCHITECTURES[model_type]) | {"vocab_size": len(tokenizer)}
        maker = transformers.AutoModelForCausalLM
        if with_images:
            keys = {"text_config": keys, "vision_config": IMAGE_ENCODER}
            maker = transformers.AutoModelForImageTextToText

        torch.manual_seed(0)
        model = maker.from_config(transformers.AutoConfig.for_model(model_type, **keys))
        model.save_pretrained(tmp_path / "base")
        tokenizer.save_pretrained(tmp_path / "base")
        return tmp_path / "base"

    return build


def changed(base, merged):
    """Tell for each matrix and each stack of matrices whether two models differ in it."""
    before = dict(load_base(base).model.named_parameters())
    after = load_base(merged).model.named_parameters()
    return {name: not tensor.equal(before[name]) for name, tensor in after if tensor.ndim > 1}


def logits(path, adapter=None):
    """Run a model, with an adapter as PEFT itself loads it."""
    model = load_base(path).model
    if adapter:
        with quiet():
            model = PeftModel.from_pretrained(model, adapter)
    return model.eval()(input_ids=torch.arange(1, 17)[None], use_cache=False).logits


@pytest.mark.parametrize("model_type", ARCHITECTURES)
def test_every_matrix_is_trained_or_named_and_the_export_is_what_was_trained(
    folder_of, corpus, tmp_path, model_type
):
    base = folder_of(model_type)
    notes = []
    adapted = adapt(load_base(base), corpus, tmp_path / "run", SETTINGS, listener=Listener(say=notes.append))

    unchanged = {name.split(".")[-2] for name, differs in changed(base, adapted.path).items() if not differs}
    assert unchanged <= {"embed_tokens", "lm_head", "conv1d", "wte", "wpe"}
    assert all(name in notes[0].partition("leaves alone")[2] for name in unchanged)
    assert TrainingCompute.of(adapted.statements[2]).complete

    assert torch.allclose(logits(base, adapted.adapter), logits(adapted.path), atol=1e-4)

    merged = merge_adapter(load_base(base), adapted.adapter, tmp_path / "merged", name="regional")
    assert identify(merged).root == adapted.weights


def test_a_matrix_that_layers_share_is_left_alone(folder_of, corpus, tmp_path):
    base = folder_of("zamba2", ONE_BLOCK_TWICE)
    notes = []
    adapted = adapt(load_base(base), corpus, tmp_path / "run", SETTINGS, listener=Listener(say=notes.append))

    assert "shared_transformer.self_attn.q_proj" in notes[0].partition("leaves alone")[2]
    assert torch.allclose(logits(base, adapted.adapter), logits(adapted.path), atol=1e-5)


def test_a_lost_image_encoder_is_named_and_renamed_tensors_are_not_rounded(folder_of, corpus, tmp_path):
    base = folder_of("qwen3_5_moe", ARCHITECTURES["qwen3_5_moe_text"], with_images=True)
    tensors = load_file(base / "model.safetensors")
    published = {name: tensor if "A_log" in name else tensor.bfloat16() for name, tensor in tensors.items()}
    save_file(published, base / "model.safetensors", {"format": "pt"})

    notes = []
    adapted = adapt(load_base(base), corpus, tmp_path / "run", SETTINGS, listener=Listener(say=notes.append))
    assert "without the base's encoders of images" in notes[1]

    exported = load_file(adapted.path / "model.safetensors").values()
    [decay] = [tensor for tensor in published.values() if tensor.dtype == torch.float32]
    [kept] = [tensor for tensor in exported if tensor.dtype == torch.float32]
    assert kept.equal(decay)


@pytest.mark.parametrize("model_type", ["qwen3_5_moe_text", "glm4_moe"])
def test_a_run_and_an_adapter_of_an_earlier_release_keep_their_layers(
    folder_of, corpus, tmp_path, model_type
):
    base = folder_of(model_type)
    out = tmp_path / "run"

    def interrupt(_row):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        adapt(load_base(base), corpus, out, SETTINGS, listener=Listener(step=interrupt))
    started = json.loads((out / "base.json").read_text())
    del started["layers"]
    (out / "base.json").write_text(json.dumps(started))

    adapted = adapt(load_base(base), corpus, out, SETTINGS, resume=True)
    differs = changed(base, adapted.path)
    assert differs["model.layers.1.self_attn.q_proj.weight"]
    assert not differs["model.layers.1.mlp.gate.weight"]

    merged = merge_adapter(load_base(base), adapted.adapter, tmp_path / "merged", name="regional")
    assert identify(merged).root == adapted.weights


def test_a_base_that_is_used_again_starts_from_the_weights_that_it_names(base_file, corpus, tmp_path):
    base = load_base(base_file)
    first = adapt(base, corpus, tmp_path / "first", SETTINGS)

    assert adapt(base, corpus, tmp_path / "full", replace(SETTINGS, rank=0)).before == first.before
    assert adapt(base, corpus, tmp_path / "again", SETTINGS).weights == first.weights

    merged = merge_adapter(base, first.adapter, tmp_path / "merged", name="regional")
    assert identify(merged).root == first.weights


def test_a_base_with_dropout_resumes_to_the_same_weights(folder_of, corpus, tmp_path):
    base = folder_of("gpt2")
    settings = replace(SETTINGS, run=replace(SETTINGS.run, snapshot_every=1))

    def interrupt(_snapshot):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        adapt(load_base(base), corpus, tmp_path / "run", settings, listener=Listener(snapshot=interrupt))

    resumed = adapt(load_base(base), corpus, tmp_path / "run", settings, resume=True)
    assert resumed.weights == adapt(load_base(base), corpus, tmp_path / "straight", settings).weights


@pytest.fixture
def experts_file(base_file, tmp_path):
    """The small model as a GGUF file in which each feed-forward layer has become two routed experts."""
    reader = gguf.GGUFReader(base_file)
    writer = gguf.GGUFWriter(tmp_path / "experts.gguf", "qwen3moe")
    for name, field in reader.fields.items():
        if name.startswith(("qwen3.", "tokenizer.")):
            writer.add_key_value(name.replace("qwen3.", "qwen3moe."), field.contents(), *field.types)
    writer.add_name("experts")
    writer.add_expert_count(2)
    writer.add_expert_used_count(2)
    writer.add_expert_feed_forward_length(reader.fields["qwen3.feed_forward_length"].contents())

    for tensor in reader.tensors:
        if tensor.name.endswith("ffn_gate.weight"):
            writer.add_tensor(tensor.name.replace("gate", "gate_inp"), tensor.data[:2])
        if "ffn" in tensor.name and tensor.data.ndim == 2:
            writer.add_tensor(tensor.name.replace(".weight", "_exps.weight"), tensor.data[None].repeat(2, 0))
        else:
            writer.add_tensor(tensor.name, tensor.data)

    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    return tmp_path / "experts.gguf"


def test_what_a_gguf_file_cannot_take_back_is_not_trained(experts_file, corpus, tmp_path):
    notes = []
    adapted = adapt(
        load_base(experts_file), corpus, tmp_path / "run", SETTINGS, listener=Listener(say=notes.append)
    )

    assert "experts" in notes[0].partition("leaves alone")[2]
    assert torch.allclose(logits(experts_file, adapted.adapter), logits(adapted.path), atol=1e-2)

    with pytest.raises(InputError, match=r"cannot write.*experts"):
        adapt(load_base(experts_file), corpus, tmp_path / "full", replace(SETTINGS, rank=0))
    assert not (tmp_path / "full").exists()

    earlier = with_lora(load_base(experts_file), SETTINGS, EARLIER_LAYERS)
    earlier.save_pretrained(tmp_path / "earlier", save_embedding_layers=False)
    with pytest.raises(InputError, match=r"cannot write.*experts"):
        merge_adapter(load_base(experts_file), tmp_path / "earlier", tmp_path / "merged", name="merged")
