"""Which words of a tokenizer's files a cell escapes in messages."""

import json

import pytest
from tests.engines.cell.readers import sealed_readers

from mythos.engines.cell.control import control_words


def escaped(folder, name, document):
    data = json.dumps(document).encode()
    control = control_words(sealed_readers(folder, {f"model/{name}": data}))
    return [word for word in ("one", "two", "<|end|>") if control.escape(word) != word]


@pytest.mark.parametrize(
    ("name", "document", "words"),
    [
        (
            "tokenizer.json",
            {"added_tokens": [{"content": "one", "special": True}, {"content": "two"}]},
            ["one"],
        ),
        (
            "tokenizer_config.json",
            {"added_tokens_decoder": {"5": {"content": "two", "special": True}}},
            ["two"],
        ),
        ("special_tokens_map.json", {"bos_token": "one", "eos_token": {"content": "two"}}, ["one", "two"]),
        ("special_tokens_map.json", {"additional_special_tokens": ["one", "two"]}, ["one", "two"]),
        ("tokenizer_config.json", {"extra_special_tokens": {"one": "two"}}, ["two"]),
        ("tekken.json", {"special_tokens": [{"token_str": "one", "note": "two"}]}, ["one"]),
        ("added_tokens.json", {"one": 5, "<|end|>": 6}, ["<|end|>"]),
        ("chat_template.json", {"chat_template": [{"name": "one", "template": "<|end|>"}]}, ["<|end|>"]),
        ("templates/tools.jinja", "one <|end|>", ["<|end|>"]),
        ("config.json", {"bos_token": "one"}, []),
    ],
)
def test_special_tokens_and_markers_are_found_in_each_form_of_file(tmp_path, name, document, words):
    assert escaped(tmp_path, name, document) == words
