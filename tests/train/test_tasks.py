"""An example is trained whole, or named as left out."""

import json

import pytest

pytest.importorskip("peft", reason="extra missing: training")

import gguf
import numpy as np
import torch
from hypothesis import given
from hypothesis import strategies as st
from safetensors.torch import load_file
from tokenizers import Tokenizer, models, pre_tokenizers
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

from mythos.errors import InputError
from mythos.train import Listener, read_corpus
from mythos.train.adapt import Adaptation, adapt
from mythos.train.adapter import merge_adapter
from mythos.train.base import load_base
from mythos.train.config import RunConfig
from mythos.train.documents import Document
from mythos.train.inside import adapt_inside
from mythos.train.merge import export_merged_gguf
from mythos.train.modified import rounded
from mythos.train.tasks import TaskFeed

pytestmark = pytest.mark.slow

HOW = Adaptation("tuned", RunConfig(steps=3, rows=1, threads=1), rank=1, length=16, held_out=0.3)
TEMPLATE = "{% for m in messages %}{{ m.role }} {{ m.content }} <end> {% endfor %}assistant "


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A model in bfloat16 whose last norm is in float32."""
    folder = tmp_path_factory.mktemp("base")
    vocabulary = ["<unk>", "user", "<end>", "assistant", *(f"w{n}" for n in range(28))]
    words = Tokenizer(models.WordLevel({word: n for n, word in enumerate(vocabulary)}, unk_token="<unk>"))
    words.pre_tokenizer = pre_tokenizers.WhitespaceSplit()
    tokenizer = PreTrainedTokenizerFast(tokenizer_object=words, eos_token="<end>", chat_template=TEMPLATE)
    tokenizer.save_pretrained(folder)

    shape = LlamaConfig(
        hidden_size=16, intermediate_size=32, num_hidden_layers=1, num_attention_heads=2, vocab_size=32
    )
    model = LlamaForCausalLM(shape).to(torch.bfloat16)
    model.model.norm.float()
    model.save_pretrained(folder)
    return folder


def chat_file(tmp_path, lengths):
    path = tmp_path / "chat.jsonl"
    with path.open("w") as file:
        for number, length in enumerate(lengths):
            question = {"role": "user", "content": f"w{number} " * length}
            print(json.dumps({"messages": [question, {"role": "assistant", "content": "w1"}]}), file=file)
    return read_corpus(str(path))


@given(st.lists(st.tuples(st.integers(0, 6), st.integers(1, 6)), min_size=1), st.integers(0, 2))
def test_an_epoch_holds_every_task_whole_and_every_token_of_plain_text_once(sizes, epoch):
    documents = []
    for number, (question, answer) in enumerate(sizes, 1):
        tokens = [~number] * (question + 1) + [number] * answer if question else [0] + [number] * 9 * answer
        documents.append(np.array(tokens))

    feed = TaskFeed(documents, 12, seed=1)
    rows = feed.rows(epoch * feed.rows_per_epoch, feed.rows_per_epoch)

    for number, tokens in enumerate(documents, 1):
        assert (rows[:, 1:] == number).sum() == (tokens == number).sum()
        if tokens[0] < 0:
            [row] = [row for row in rows if number in row]
            assert row[np.isin(row, tokens)].tolist() == tokens.tolist()


def test_a_chat_file_is_trained_and_its_long_lines_are_named(folder, tmp_path):
    corpus = chat_file(tmp_path, [40, *[7] * 20, 12])
    messages = []
    rows = []
    listener = Listener(say=messages.append, step=rows.append)
    adapted = adapt(load_base(folder), corpus, tmp_path / "out", HOW, listener=listener)

    [message] = [message for message in messages if message.startswith("left out")]
    assert "'line 1 of chat.jsonl', 'line 22 of chat.jsonl'" in message
    assert "--length 45" in message
    listed = (tmp_path / "out" / "left-out.jsonl").read_text().splitlines()
    assert [json.loads(line)["length"] for line in listed] == [45, 17]
    assert all(row.loss > 0 for row in rows)

    before = load_file(folder / "model.safetensors")
    after = load_file(adapted.path / "model.safetensors")
    assert {name: after[name].dtype for name in after} == {name: before[name].dtype for name in before}
    assert json.loads((adapted.path / "config.json").read_text())["dtype"] == "bfloat16"
    merged = merge_adapter(load_base(folder), adapted.adapter, tmp_path / "merged", name="tuned")
    assert load_base(merged).weights == adapted.weights


def test_a_file_of_which_nothing_fits_is_refused(folder, tmp_path):
    with pytest.raises(InputError, match="--length 45"):
        adapt(load_base(folder), chat_file(tmp_path, [40, 30]), tmp_path / "out", HOW)


def test_a_sealed_run_refuses_a_long_task_because_it_cannot_name_it(folder, tmp_path):
    corpus = chat_file(tmp_path, [40, *[7] * 20])
    with pytest.raises(InputError, match="--length 45"):
        adapt_inside(load_base(folder), corpus, HOW, lambda _: None, Listener())


def test_an_answer_keeps_a_beginning_that_would_merge_with_the_prompt(folder):
    base = load_base(folder)
    base.tokenizer.chat_template = TEMPLATE.strip()

    [tokens] = base.tokens([Document("a", "en", "w1 w2", given=(("user", "w3"),))])
    assert base.tokenizer.decode(tokens[tokens >= 0]) == "w1 w2 <end>"


def test_the_order_of_a_chat_file_does_not_decide_what_is_held_out(tmp_path):
    corpus = chat_file(tmp_path, [3] * 20)
    path = tmp_path / "chat.jsonl"
    path.write_text("".join(reversed(path.read_text().splitlines(keepends=True))))

    def held_out(corpus):
        return {document.given for document in corpus.split(0.5)[1]}

    assert held_out(corpus) == held_out(read_corpus(str(path))) != set()


def test_tool_calls_are_refused_and_not_dropped(tmp_path):
    call = {"role": "assistant", "content": "", "tool_calls": [{"type": "function"}]}
    path = tmp_path / "chat.jsonl"
    path.write_text(json.dumps({"messages": [{"role": "user", "content": "Q"}, call]}))
    with pytest.raises(InputError, match="tool calls"):
        read_corpus(str(path))


@pytest.mark.parametrize(
    ("stored", "merged"), [("F32", "F32"), ("F16", "F16"), ("BF16", "BF16"), ("Q4_0", "Q8_0")]
)
def test_a_gguf_file_keeps_its_precision_unless_it_is_quantised(stored, merged, tmp_path):
    weight = np.random.default_rng(1).normal(size=(2, 32)).astype(np.float32)
    kind = gguf.GGMLQuantizationType[stored]
    writer = gguf.GGUFWriter(tmp_path / "base.gguf", "llama")
    writer.add_block_count(1)
    writer.add_tensor("blk.0.ffn_up.weight", gguf.quants.quantize(weight, kind), raw_dtype=kind)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()

    trained = {"model.layers.0.mlp.up_proj.weight": -weight}
    export_merged_gguf(tmp_path / "base.gguf", trained, tmp_path / "merged.gguf", name="merged")

    [tensor] = gguf.GGUFReader(tmp_path / "merged.gguf").tensors
    assert tensor.tensor_type.name == merged
    assert np.allclose(gguf.quants.dequantize(tensor.data, tensor.tensor_type), -weight, atol=0.02)


def test_a_limit_is_announced_with_three_digits():
    assert rounded(f"{10**23}/3 to {10**25}/3") == "3.33e22 to 3.33e24"
    assert rounded("2.5e25 to unknown") == "2.5e25 to unknown"
