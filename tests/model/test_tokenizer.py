"""Every text comes back as it was; tokens carry as much Japanese as was promised."""

import re
from pathlib import Path

import pytest

pytest.importorskip("tokenizers", reason="extra missing: pip install 'mythos-hub[torch]'")
from hypothesis import given
from hypothesis import strategies as st

from mythos.errors import FormatError, InputError
from mythos.model import Tokenizer
from mythos.model.tokenizer import END
from mythos.train import read_corpus


@given(text=st.text())
def test_any_text_comes_back(tokenizer: Tokenizer, text: str) -> None:
    assert tokenizer.decode(tokenizer.encode(text)) == text


def test_digits_stand_alone_and_nothing_is_normalised(tokenizer: Tokenizer) -> None:
    pieces = [tokenizer.decode([t]) for t in tokenizer.encode("2024 １２")]
    assert pieces[:4] == ["2", "0", "2", "4"]
    assert tokenizer.decode(tokenizer.encode("ｶﾞ①Ａ")) == "ｶﾞ①Ａ"


def test_the_end_mark_is_not_in_text(tokenizer: Tokenizer) -> None:
    [ids] = tokenizer.encode_documents(["a"])
    assert ids.tolist() == [0, *tokenizer.encode("a").tolist()]
    assert tokenizer.decode(ids) == "a"


def test_training_is_the_same_every_time(texts: list[str], tokenizer: Tokenizer, tmp_path: Path) -> None:
    again = Tokenizer.train(texts, 512)
    assert again.digest == tokenizer.digest
    again.save(tmp_path / "tokenizer.json")
    assert Tokenizer.load(tmp_path / "tokenizer.json").digest == tokenizer.digest
    assert Tokenizer.train(texts, 513).digest != tokenizer.digest


def test_a_token_carries_enough_of_held_out_text() -> None:
    training, held = read_corpus("bundled").split(0.1)
    tokenizer = Tokenizer.train([document.text for document in training], 2048)
    for language, least in (("ja", 3.2), ("en", 2.6)):
        text = "\n".join(document.text for document in held if document.language == language)
        assert len(text.encode()) / len(tokenizer.encode(text)) > least, language


def test_too_little_text_is_refused() -> None:
    with pytest.raises(InputError, match="too little text"):
        Tokenizer.train(["abc"], 512)


@pytest.mark.parametrize("vocab", [0, 256, 1 << 21])
def test_a_vocabulary_has_bounds(vocab: int) -> None:
    with pytest.raises(InputError, match="257"):
        Tokenizer.train(["abc"], vocab)


def test_another_file_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "tokenizer.json"
    path.write_text("{}")
    with pytest.raises(FormatError):
        Tokenizer.load(path)
    Tokenizer.train(["some text " * 50], 258).save(path)
    path.write_text(path.read_text().replace(END, "<|other|>"))
    with pytest.raises(FormatError, match=r"token 0"):
        Tokenizer.load(path)


@given(text=st.text())
def test_any_text_comes_back_with_superwords(superwords: Tokenizer, text: str) -> None:
    assert superwords.decode(superwords.encode(text)) == text


def test_superwords_span_words_but_no_digit_or_line(superwords: Tokenizer) -> None:
    pieces = [superwords.decode([token]) for token in range(1, superwords.vocab)]
    assert superwords.vocab == 2048
    assert " of the" in pieces
    assert [piece for piece in pieces if re.search(r"\d.|.\d|\n\S", piece, re.ASCII)] == []


def test_superwords_make_english_shorter(texts: list[str], superwords: Tokenizer, tmp_path: Path) -> None:
    unseen = "\n".join(one.text for one in read_corpus("bundled").documents[60:] if one.language == "en")
    assert len(superwords.encode(unseen)) < 0.99 * len(Tokenizer.train(texts, 2048).encode(unseen))
    superwords.save(tmp_path / "tokenizer.json")
    loaded = Tokenizer.load(tmp_path / "tokenizer.json")
    assert loaded.digest == Tokenizer.train(iter(texts), 2048, superwords=0.2).digest
    assert loaded.pre_tokenizer == "superbpe"
    assert loaded.encode_documents(["a"])[0][0] == 0


PHRASES = ["of the page 2024 of the server\nof the module 12 " * 20]


@pytest.mark.parametrize(("share", "name"), [(0, "qwen2"), (0.02, "superbpe")])
def test_only_superwords_span_words_and_no_token_joins_digits_or_lines(share: float, name: str) -> None:
    tokenizer = Tokenizer.train(iter(PHRASES), 272, superwords=share)
    pieces = [tokenizer.decode([token]) for token in range(1, tokenizer.vocab)]

    assert (tokenizer.vocab, tokenizer.pre_tokenizer) == (272, name)
    assert any(re.search(r"\w \w", piece) for piece in pieces) == bool(share)
    assert [piece for piece in pieces if re.search(r"\d.|.\d|\n\S", piece, re.ASCII)] == []


@pytest.mark.parametrize("share", [0, 0.02])
def test_a_saved_tokenizer_keeps_every_byte_and_begins_only_documents_with_the_end(
    tmp_path: Path, share: float
) -> None:
    trained = Tokenizer.train(PHRASES, 272, superwords=share)
    trained.save(tmp_path / "tokenizer.json")
    loaded = Tokenizer.load(tmp_path / "tokenizer.json")
    text = "of the ｶﾞ①  page\n"

    tokens = loaded.encode(text).tolist()
    [document] = loaded.encode_documents([text])

    assert loaded.digest == trained.digest != Tokenizer.train(PHRASES, 271, superwords=share).digest
    assert 0 not in tokens
    assert document.tolist() == [0, *tokens]
    assert loaded.decode(document) == text


def test_the_tables_list_tokens_by_id_and_merges_in_their_order() -> None:
    tokenizer = Tokenizer.train(["ab", "ab", "abc"], 259)
    tokens, merges = tokenizer.tables()

    assert (tokens[0], tokens[257:], merges) == (END, ["ab", "abc"], ["a b", "ab c"])
    assert [tokens[token] for token in tokenizer.encode("abcx")] == ["abc", "x"]
