"""`mythos regimes memo` passes its options on, and asks its questions only of a person at a terminal."""

from datetime import date
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import click
import pytest

from mythos.errors import InputError
from mythos.operations import memo, memo_page  # noqa: F401 (imported later, they would keep the stand-ins)

MEMO = "regimes memo --hub JP --model M --customers a --on 2026-06-12"


@pytest.fixture
def law(stand_in):
    """A law that asks for `x`, `y` and `z`, of a table with the unknown columns `A` and `B`."""

    def read(given):
        if "wrong" in given.meanings.values():
            raise InputError("no such fact")
        return SimpleNamespace(meanings=given.meanings, unread=[t for t in "AB" if t not in given.meanings])

    def prepare(given):
        if "wrong" in given.typed.values():
            raise InputError("contradiction")
        questions = [name for name in "xyz" if name not in given.typed]
        return Mock(
            questions=questions, typed=given.typed, table=given.table, on=given.on, to_dict=lambda _: {}
        )

    stand_in("home.law.law_of")
    stand_in("operations.memo.read_hub")
    stand_in("operations.memo.read_model")
    stand_in("operations.typed_facts.typed_fact", does=lambda given: given.text)
    stand_in("operations.customers.read_customers", does=read)
    stand_in("operations.memo.prepare", does=prepare)
    stand_in("cli.regimes_memo._text", "")
    return stand_in("operations.memo_page.write")


@pytest.mark.parametrize(("terminal", "options"), [("stdout", ""), ("stdin", "--json --append")])
def test_nothing_is_asked_of_a_program(mythos, law, monkeypatch, terminal, options):
    monkeypatch.setattr(click, "prompt", Mock(side_effect=AssertionError))
    given = "--column 'a=b = ignore' --fact x=1 --language ja --author Kim --out m"

    mythos(f"{MEMO} {given} {options}", terminal=terminal)

    assert (law.memo.table.meanings, law.memo.typed) == ({"a=b": "ignore"}, {"x": "1"})
    assert (law.memo.on, law.language, law.out) == (date(2026, 6, 12), "ja", Path("m"))
    assert (law.author, law.signed) == ("Kim", bool(options))


def test_answers_add_up_and_a_wrong_one_is_asked_again(mythos, law, monkeypatch):
    answers = ["wrong", "ignore", "", "wrong", " two words ", "3"]
    monkeypatch.setattr(click, "prompt", lambda *_, **__: answers.pop(0))

    done = mythos(f"{MEMO} --column C=end_use --fact x=1", terminal="stdin")

    assert (answers, law.memo.table.meanings) == ([], {"C": "end_use", "A": "ignore"})
    assert law.memo.typed == {"x": "1", "y": "two words", "z": "3"}
    assert [line.partition(": ")[2] for line in done.err.splitlines() if "--" in line] == [
        "--column A=ignore",
        "--fact 'y=two words' --fact z=3",
    ]


def test_a_skipped_question_stays_open(mythos, law, monkeypatch):
    answers = ["", "", "", "2", ""]
    monkeypatch.setattr(click, "prompt", lambda *_, **__: answers.pop(0))

    mythos(MEMO, terminal="stdin")

    assert (answers, law.memo.typed, law.memo.questions) == ([], {"y": "2"}, ["x", "z"])
