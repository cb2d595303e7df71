"""A tokenizer becomes GGUF metadata only if llama.cpp will read the same tokens."""

import pytest

from mythos.errors import FormatError, InputError
from mythos.model.vocabulary import CHAT, vocabulary

BYTES = {"type": "ByteLevel", "add_prefix_space": False}
VOCAB = {"a": 0, "b": 1, "ab": 2}
ADDED = [
    {"id": 3, "content": "<s>", "special": True},
    {"id": 4, "content": "</s>", "special": True},
    {"id": 5, "content": "<tool>"},
]
WORDS = (
    r"(?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\r\n\p{L}\p{N}]?\p{L}+|\p{N}%s"
    r"| ?[^\s\p{L}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+"
)
DIGITS = {"type": "Digits", "individual_digits": True}
START = {"SpecialToken": {"id": "<s>"}}
TEXT = {"Sequence": {"id": "A"}}


def steps(*parts):
    return {"pre_tokenizer": {"type": "Sequence", "pretokenizers": list(parts)}}


def split(pattern, **change):
    step = {"type": "Split", "pattern": {"Regex": pattern}, "behavior": "Isolated"}
    return steps(step | change, BYTES | {"use_regex": False})


def adding(*pieces):
    template = {"type": "TemplateProcessing", "single": list(pieces)}
    return {"post_processor": {"type": "Sequence", "processors": [BYTES, template]}}


def read(*, bpe=(), config=(), model=(), generation=(), template=None, **change):
    tokenizer = {
        "model": {"type": "BPE", "vocab": VOCAB, "merges": ["a b"]} | dict(bpe),
        "decoder": BYTES,
        "pre_tokenizer": BYTES,
        "added_tokens": ADDED,
    }
    settings = {"eos_token": "</s>"} | dict(config)
    return vocabulary(tokenizer | change, settings, dict(model), dict(generation), template, size=7)


def test_every_row_of_the_embedding_gets_a_token_and_its_type():
    assert read().metadata == {
        "tokenizer.ggml.model": "gpt2",
        "tokenizer.ggml.pre": "gpt-2",
        "tokenizer.ggml.tokens": ["a", "b", "ab", "<s>", "</s>", "<tool>", "[PAD6]"],
        "tokenizer.ggml.token_type": [1, 1, 1, 3, 3, 4, 5],
        "tokenizer.ggml.merges": ["a b"],
        "tokenizer.ggml.bos_token_id": 4,
        "tokenizer.ggml.eos_token_id": 4,
        "tokenizer.ggml.add_bos_token": False,
        "tokenizer.chat_template": CHAT,
    }


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (steps(DIGITS, BYTES), {"pre": "smollm"}),
        (split(WORDS % ""), {"pre": "qwen2"}),
        (split(WORDS % "{1,3}") | {"bpe": {"ignore_merges": True}}, {"pre": "llama-bpe"}),
        (split(r"\p{N}+"), {"pre": "superbpe"}),
        ({"bpe": {"merges": [["a", "b"]]}}, {"merges": ["a b"]}),
        ({"model": {"bos_token_id": 0}}, {"bos_token_id": 0}),
        ({"model": {"bos_token_id": 7}}, {"bos_token_id": 4}),
        ({"model": {"bos_token_id": 0}, "config": {"bos_token": {"content": "<s>"}}}, {"bos_token_id": 3}),
        (adding(START, TEXT) | {"config": {"bos_token": "<s>"}}, {"add_bos_token": True}),
        (adding(TEXT), {"add_bos_token": False}),
        ({"model": {"eos_token_id": 5}}, {"eos_token_id": 4, "eot_token_id": 5}),
        (
            {"model": {"eos_token_id": 2}, "generation": {"eos_token_id": [5, 4, 0]}},
            {"bos_token_id": 4, "eos_token_id": 4, "eot_token_id": 5, "eom_token_id": 0},
        ),
        ({"template": "{{ bos_token }}", "config": {"bos_token": "<s>"}}, {"bos_token_id": 3}),
        ({"bpe": {"vocab": VOCAB | {"12": 6}}}, {"pre": "gpt-2"}),
    ],
)
def test_settings_are_carried_over(change, expected):
    metadata = read(**change).metadata

    assert {key: metadata[f"tokenizer.ggml.{key}"] for key in expected} == expected


ODD_MODELS = ("dropout", "unk_token", "continuing_subword_prefix", "end_of_word_suffix", "byte_fallback")
ODD_SETTINGS = ("add_prefix_space", "split_special_tokens", "do_lower_case", "add_bos_token", "add_eos_token")


@pytest.mark.parametrize(
    "change",
    [
        *({"bpe": {name: 1}} for name in ODD_MODELS),
        *({"config": {name: True}} for name in ODD_SETTINGS),
        *({"added_tokens": [ADDED[1] | {name: True}]} for name in ("single_word", "lstrip", "rstrip")),
        {"bpe": {"type": "Unigram"}},
        {"bpe": {"ignore_merges": True}},
        {"decoder": {"type": "Metaspace"}},
        {"normalizer": {"type": "NFC"}},
        steps({"type": "ByteLevel"}),
        steps({"type": "Digits"}, BYTES),
        split(WORDS % "{1,3}"),
        split(WORDS % "", invert=True),
        split(WORDS % "", behavior="Removed"),
        split(WORDS % "") | {"normalizer": {"type": "NFKC"}},
        split(r"\p{N}+") | {"bpe": {"vocab": VOCAB | {"12": 6}}},
        {"config": {"pad_token": "a"}},
        {"config": {"additional_special_tokens": ["<new>"]}},
        {"config": {"extra_special_tokens": {"image": "<new>"}}},
        {"config": {"added_tokens_decoder": {"3": {"content": "<s>", "lstrip": True}}}},
        {"config": {"eos_token": None}},
        {"generation": {"eos_token_id": [0, 1, 2]}},
        {"generation": {"eos_token_id": 7}},
        {"template": "{{ bos_token }}"},
        {"post_processor": {"type": "BertProcessing"}},
        adding(START, TEXT),
        adding(TEXT, START) | {"config": {"bos_token": "<s>"}},
        adding(START, TEXT) | {"config": {"bos_token": "<s>", "add_bos_token": False}},
        {"bpe": {"vocab": {}}},
        {"pre_tokenizer": {"type": "Whitespace"}},
        {"config": {"pad_token": ["<s>"]}},
        {"generation": {"eos_token_id": "4th"}},
    ],
)
def test_what_the_engine_would_read_differently_is_refused(change):
    with pytest.raises(InputError):
        read(**change)


@pytest.mark.parametrize(
    ("bpe", "says"),
    [
        ({"vocab": VOCAB | {"c": 7}}, "model does not"),
        ({"vocab": VOCAB | {"c": -1}}, "model does not"),
        ({"vocab": VOCAB | {"c": 3}}, "one id"),
        ({"vocab": VOCAB | {"<s>": 6}}, "twice"),
        ({"merges": []}, "no merges"),
        ({"merges": ["a b a"]}, "two tokens"),
        ({"merges": [["a ", "b"]]}, "two tokens"),
        ({"merges": ["b a"]}, "not in the vocabulary"),
        ({"vocab": VOCAB | {"c": "6"}}, "model does not"),
    ],
)
def test_a_tokenizer_that_contradicts_itself_is_refused(bpe, says):
    with pytest.raises(FormatError, match=says):
        read(bpe=bpe)


def test_notes_name_missing_bytes_a_skipped_normal_form_and_a_missing_template():
    _, no_template = read().notes
    normal_form, missing = read(template="chat", normalizer={"type": "NFC"}, **split(WORDS % "")).notes
    [others] = read(template="chat", bpe={"vocab": VOCAB | {"Ā": 6}}).notes

    assert "no chat template" in no_template
    assert "normal form C" in normal_form
    assert "(00 01 02 03 04 05 06 07 …)" in missing
    assert "(01 02 03 04 05 06 07 08 …)" in others


@pytest.mark.parametrize("added", [{"3": "<s>"}, [*ADDED, {"id": 6}]])
def test_added_tokens_are_a_list_of_texts_with_their_ids(added):
    with pytest.raises(FormatError):
        read(added_tokens=added)


@pytest.mark.parametrize(("absent", "named"), [("ÀÁõÿ", []), ("Ġġô", ["20 7f f4)"])])
def test_only_bytes_that_occur_in_utf_8_are_missed(absent, named):
    tokens = [chr(point) for point in range(33, 324) if chr(point) not in absent]
    vocab = {token: number for number, token in enumerate([*tokens, "ab"])}
    tokenizer = {"model": {"vocab": vocab, "merges": ["a b"]}, "decoder": BYTES, "pre_tokenizer": BYTES}

    notes = vocabulary(tokenizer, {}, {"eos_token_id": 0}, {}, "chat", size=len(vocab)).notes

    assert [note.partition("(")[2] for note in notes] == named
