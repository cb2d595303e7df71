"""Lines of messages and of preferences are read as tasks, or refused without being quoted."""

import json

import pytest

from mythos.errors import InputError
from mythos.train.documents import Document, parse_corpus, parse_line, read_corpus
from mythos.units import Digest

SYSTEM, USER, ANSWER = ({"role": role, "content": role[0]} for role in ("system", "user", "assistant"))
CHAT = {"messages": [SYSTEM, USER, ANSWER]}
TASK = {"id": "a", "language": "en", "text": "secret", "answer": "good"}


def parsed(line, where="line 1"):
    return parse_line(json.dumps(line), where)


def test_a_chat_without_an_id_is_split_by_its_content_and_not_by_its_place():
    first = parsed(CHAT)

    assert (first.id, first.language, first.text) == ("line 1", "text", "a")
    assert first.given == (("system", "s"), ("user", "u"))
    assert first.twin == parsed(CHAT | {"id": None}, "line 2").twin
    assert first.twin != parsed({"messages": [USER, ANSWER]}).twin


def test_a_chat_keeps_the_labels_that_it_has():
    document = parsed(CHAT | {"id": 0, "language": "ja", "rejected": "bad"})

    assert (document.id, document.language, document.twin, document.rejected) == ("0", "ja", None, "bad")
    assert parsed(CHAT | {"twin": "page"}).twin == "page"


@pytest.mark.parametrize(
    "line",
    [
        TASK | {"rejected": "good"},
        TASK | {"rejected": ""},
        TASK | {"rejected": 1},
        TASK | {"rejected": "bad", "answer": ""},
        TASK | {"rejected": "bad", "answer": None},
        TASK | {"twin": 1},
        CHAT | {"id": True},
        {"messages": [ANSWER]},
        {"messages": [ANSWER, USER]},
        {"messages": [{"role": "tool", "content": "secret"}, ANSWER]},
        {"messages": [USER, ANSWER | {"tool_calls": [{"name": "secret"}]}]},
    ],
)
def test_half_a_pair_and_a_chat_that_cannot_be_learnt_are_refused(line):
    with pytest.raises(InputError, match="line 1") as caught:
        parsed(line)

    assert "secret" not in str(caught.value)


def test_for_pretraining_a_task_is_its_question_and_then_its_answer():
    corpus = parse_corpus(json.dumps(TASK).encode(), Digest.of(b"run")).as_plain_text()

    assert corpus.documents == (Document("a", "en", "secret\ngood"),)
    assert corpus.digest == Digest.of(b"run")


def test_the_digest_of_a_folder_covers_the_paths_and_texts_of_its_pages(tmp_path):
    (tmp_path / "part").mkdir()
    (tmp_path / "part" / "a.md").write_text("one")
    (tmp_path / "part" / "a.png").write_text("no page")
    first = read_corpus(str(tmp_path))

    moved = (tmp_path / "part" / "a.md").rename(tmp_path / "a.md")
    second = read_corpus(str(tmp_path))

    moved.write_text("two")
    assert first.documents == (Document("part/a.md", "text", "one"),)
    assert len({first.digest, second.digest, read_corpus(str(tmp_path)).digest}) == 3
