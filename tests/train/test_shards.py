"""Shards of a few pages, without PyTorch: what they hold, which rows they give, and when they are refused."""

import json

import numpy as np
import pytest

from mythos.errors import FormatError, InputError
from mythos.train.documents import read_corpus
from mythos.train.tokenised import ShardFeed, TokenisedCorpus, tokenise


@pytest.fixture
def texts(tmp_path):
    pages = [
        {"id": str(number), "language": language, "text": f"{language} page {number}"}
        for number in range(10)
        for language in ("en", "ja")
    ]
    path = tmp_path / "texts.jsonl"
    path.write_text("".join(f"{json.dumps(page)}\n" for page in pages))
    return path


def pages_of(corpus):
    tokens = np.concatenate(corpus.shards)
    return sorted(map(corpus.tokenizer.decode, np.split(tokens, np.flatnonzero(tokens == 0))[1:]))


def test_each_page_is_either_held_out_or_read_as_often_as_its_language(texts, tmp_path):
    source = read_corpus(str(texts))
    training, held_out = source.split(0.5)
    japanese = [page for page in training if page.language == "ja"]

    once = tokenise(texts, 260, 0.5, tmp_path / "once")
    twice = tokenise(texts, 260, 0.5, tmp_path / "twice", {"ja": 2})

    assert pages_of(once) == sorted(page.text for page in training)
    assert pages_of(twice) == sorted(page.text for page in training + japanese)
    assert list(once.held_out.documents) == held_out
    assert once.digest == twice.digest == source.digest
    assert once.about != twice.about


def test_a_tokenizer_learns_nothing_from_pages_that_are_held_out(texts, tmp_path):
    before = tokenise(texts, 260, 0.5, tmp_path / "before")
    secret = before.held_out.documents[0].text
    texts.write_text(texts.read_text().replace(secret, "qz " * 200))

    assert tokenise(texts, 260, 0.5, tmp_path / "after").tokenizer.digest == before.tokenizer.digest


def test_tokenising_again_keeps_the_tokenizer_and_no_earlier_shard(texts, tmp_path):
    first = tokenise(texts, 260, 0.5, tmp_path / "out")
    texts.write_text(texts.read_text().replace("ja", "en").replace("page", "leaf"))
    again = tokenise(texts, 260, 0.5, tmp_path / "out")

    assert again.tokenizer.digest == first.tokenizer.digest
    assert len(list((tmp_path / "out").glob("*.tokens"))) == len(again.shards) == 1


@pytest.mark.parametrize("name", ["00001.tokens", "tokenizer.json", "held-out.jsonl"])
def test_a_folder_is_refused_if_any_file_changed_or_is_gone(texts, tmp_path, name):
    folder = tokenise(texts, 260, 0.5, tmp_path / "out").folder

    (folder / name).write_bytes((folder / name).read_bytes() + b"  ")
    with pytest.raises(FormatError, match=f"{name} changed"):
        TokenisedCorpus.open(folder)

    (folder / name).unlink()
    with pytest.raises(FormatError, match="not a complete"):
        TokenisedCorpus.open(folder)


def test_an_epoch_has_each_row_of_each_shard_once_and_the_next_is_cut_elsewhere():
    shards = [np.arange(0, 51), np.arange(100, 105), np.arange(200, 240)]
    feed = ShardFeed(shards, 10, seed=3)
    first, second = feed.rows(0, 6), feed.rows(6, 6)

    assert feed.rows_per_epoch == 6
    for rows in (first, second):
        offset = rows.min()
        assert sorted(rows[:, 0] - offset) == [0, 10, 20, 30, 200, 210]
        assert np.array_equal(rows, rows[:, :1] + np.arange(11))
    assert first.min() != second.min()
    assert not np.array_equal(first - first.min(), second - second.min())
    assert np.array_equal(ShardFeed(shards, 10, seed=3).rows(8, 2), second[2:4])


def test_a_shard_needs_room_for_a_row_and_its_offset():
    assert ShardFeed([np.arange(21)], 10, seed=0).rows_per_epoch == 1

    for shards in ([np.arange(20)], []):
        with pytest.raises(InputError, match="too little text"):
            ShardFeed(shards, 10, seed=0)
