"""The rules for a server's options, for each kind of server and on both sides of each limit."""

from contextlib import nullcontext

import pytest

from mythos.engines.cell import nodes
from mythos.engines.cell.card_options import refuse_without_effect, require_visible_files, slots_for
from mythos.errors import InputError


def outcome(refusal):
    return pytest.raises(InputError, match=refusal) if refusal else nullcontext()


@pytest.mark.parametrize(
    ("server", "command", "gpus", "cores", "refusal"),
    [
        ("vllm", "-tp 2 -pp 2 -dp 2 -pcp 2", 16, 1, None),
        ("vllm", "-tp 2 -pp 2 -dp 2 -pcp 2", 15, 64, "16 ranks"),
        ("vllm", "-tp 2", 1, 64, "2 ranks"),
        ("sglang", "--tp 4 --dp 4", 4, 1, None),
        ("sglang", "--tp 4 --pp 2", 4, 1, "8 ranks"),
        ("other", "-tp 64", 1, 1, None),
        ("vllm", "-tp 8", 0, 2, None),
        ("vllm", "-tp 9", 0, 2, "9 ranks"),
        ("vllm", "-tp 16", 0, 16, None),
        ("vllm", "-tp 64", None, 1, None),
        ("vllm", "-r 1", None, 1, "--node-rank 1"),
        ("llamacpp", "-n 100 -r stop", 1, 1, None),
        ("llamacpp", "--rpc peer", 1, 1, "--rpc"),
        ("vllm", "-dpl 0", 1, 1, "size-local 0"),
        ("vllm", "-dpl 1 -dpr 0", 1, 1, None),
        ("vllm", "-dpr 2", 1, 1, "start-rank 2"),
        ("sglang", "--disaggregation-mode null", 1, 1, None),
        ("sglang", "--disaggregation-mode prefill", 1, 1, "prefill"),
        ("vllm", "--kv-transfer-config.kv_role kv_producer", 1, 1, "separates prefill"),
        ("vllm", "{model}/Mooncake", 1, 1, None),
    ],
)
def test_a_command_must_fit_one_node(monkeypatch, server, command, gpus, cores, refusal):
    monkeypatch.setattr(nodes, "cores", lambda: cores)
    with outcome(refusal):
        nodes.require_one_node(server, command.split(), gpus)


@pytest.mark.parametrize(
    ("server", "command", "chosen", "expected"),
    [
        ("vllm", "--max-num-seqs 4096", None, 4096),
        ("vllm", "--max-num-seqs 2049 -dp 2", None, "at most 4096"),
        ("vllm", "--max-num-seqs 4 -dp 2", 8, 8),
        ("vllm", "--max-num-seqs 4 -dp 2", 7, "let 7 through"),
        ("vllm", "--ctx-size 100", None, None),
        ("sglang", "--max-running-requests 4 --dp 2", None, 4),
        ("sglang", "--max-running-requests 4", 5, 5),
        ("llamacpp", "-np 4", 4, 4),
        ("llamacpp", "-np 4", 3, "let 3 through"),
        ("llamacpp", "-c {tokens}", None, None),
        ("other", "--max-num-seqs 4", 2, 2),
    ],
)
def test_the_slots_follow_each_servers_own_limit(server, command, chosen, expected):
    with outcome(expected if isinstance(expected, str) else None):
        assert slots_for(server, command.split(), chosen) == expected


@pytest.mark.parametrize(
    ("server", "draft", "card", "refusal"),
    [
        ("vllm", "--api-key k", "", "--api-key"),
        ("other", "--config own.yaml", "", None),
        ("other", "", "--config own.yaml", "--config"),
        ("other", "", "--host=h", "--host"),
        ("vllm", "--host h --lora-modules a", "--seed 1", None),
    ],
)
def test_a_draft_may_set_options_that_a_card_may_not(server, draft, card, refusal):
    with outcome(refusal):
        refuse_without_effect(server, [*draft.split(), *card.split()], card.split())


@pytest.mark.parametrize(
    ("server", "command", "refusal"),
    [
        ("vllm", "--tokenizer {adapter}/t --spec-model /own/lib/m", None),
        ("vllm", "--tokenizer {model} --spec-model /own/library", "--spec-model"),
        ("vllm", "--speculative-config.model ngram", None),
        ("vllm", "--chat-template {%raw%}</s>", None),
        ("vllm", "--chat-template chatml", None),
        ("vllm", "-sc [1]", None),
        ("sglang", "--chat-template built/in", None),
        ("llamacpp", "-md small.gguf", "--model-draft"),
        ("other", "--tokenizer org/model", None),
    ],
)
def test_every_named_file_must_lie_in_the_cell(server, command, refusal):
    with outcome(refusal):
        require_visible_files(server, command.split(), ["/own/lib"])


@pytest.mark.parametrize(
    ("server", "command", "refusal"),
    [
        ("vllm", "--kv-events-config.endpoint tcp", "--kv-events-config .* no network"),
        ("vllm", "--enable_prompt_embeds", "no such input"),
        ("llamacpp", "-hf org/model", "--hf-repo"),
        ("vllm", "--config-format hf", None),
    ],
)
def test_an_option_without_effect_is_refused_in_each_spelling_and_not_by_its_prefix(server, command, refusal):
    with outcome(refusal):
        refuse_without_effect(server, command.split())


@pytest.mark.parametrize(("chosen", "expected"), [(None, 1), (4, 4)])
def test_a_cards_context_size_gets_one_slot_of_llama_server_unless_slots_are_chosen(chosen, expected):
    assert slots_for("llamacpp", ["-c", "4096"], chosen) == expected
