"""Tasks are packed whole into rows, and those that are too long are left out by name."""

import numpy as np
import pytest

from mythos.errors import InputError
from mythos.train.documents import Corpus, Document, Feed
from mythos.train.tasks import TaskFeed, describe_left_out, fitting
from mythos.units import Digest


class Letters:
    """A base model whose tokens are an end mark and then one for each letter."""

    def tokens(self, documents):
        return [np.zeros(1 + len(document.text)) for document in documents]


def corpus_of(*documents):
    return Corpus(documents, Digest.of(b""))


def task(name, size):
    return Document(name, "en", "x" * size, given=(("user", "?"),))


def epoch(feed, number=0):
    return feed.rows(number * feed.rows_per_epoch, feed.rows_per_epoch).tolist()


def test_only_tasks_longer_than_a_row_are_left_out():
    page = Document("page", "en", "x" * 50)

    kept, left_out = fitting(Letters(), corpus_of(page, task("long", 9), task("fits", 8)), 8)

    assert kept.documents == (page, task("fits", 8))
    assert left_out == [("long", 9)]


def test_if_nothing_fits_the_refusal_names_the_length_that_all_need():
    with pytest.raises(InputError, match=r"2 of the tasks") as caught:
        fitting(Letters(), corpus_of(task("a", 12), task("b", 9)), 8)

    assert "--length 12" in caught.value.advice


@pytest.mark.parametrize(("count", "ending"), [(10, "'t9')"), (11, "'t9', …)")])
def test_ten_tasks_are_named_and_all_are_counted(count, ending):
    words = describe_left_out([(f"t{number}", 20 + number) for number in range(count)], 8)

    assert f"{count} of the tasks" in words
    assert ending in words
    assert f"--length {19 + count} " in words


@pytest.mark.parametrize(("length", "rows"), [(5, [[~0, ~5, 6] * 2]), (4, [[~0, ~5, 6, -1, -1]] * 2)])
def test_a_row_holds_as_many_whole_tasks_as_fit_and_its_padding_is_no_target(length, rows):
    assert epoch(TaskFeed([np.array([~0, ~5, 6])] * 2, length, seed=1)) == rows


@pytest.mark.parametrize(("last", "rest"), [(7, []), (8, [[~7, 8, -1, -1]])])
def test_plain_text_is_cut_so_that_each_token_is_a_target_once(last, rest):
    rows = epoch(TaskFeed([np.arange(1, last + 1, dtype=np.uint32)], 3, seed=1))

    assert sorted(rows, reverse=True) == [[~1, 2, 3, 4], [~4, 5, 6, 7], *rest]


@pytest.mark.parametrize("kind", [Feed, TaskFeed])
def test_the_order_of_rows_depends_on_the_seed_and_the_epoch_alone(kind):
    documents = [np.arange(41)]
    feed = kind(documents, 2, 1)

    first = epoch(feed)
    second = epoch(feed, 1)

    assert first != second
    assert sorted(first) == sorted(second)
    assert second == epoch(kind(documents, 2, 1), 1)
    assert first == epoch(feed)
    assert first != epoch(kind(documents, 2, 2))


def test_the_seed_decides_which_tasks_share_a_row():
    tasks = [np.array([~0, answer]) for answer in range(1, 21)]

    assert sorted(epoch(TaskFeed(tasks, 3, 1))) != sorted(epoch(TaskFeed(tasks, 3, 2)))


def test_if_no_task_fits_the_refusal_names_the_longest():
    with pytest.raises(InputError) as refusal:
        fitting(Letters(), corpus_of(task("long", 9), task("longer", 12)), 8)

    assert (refusal.value.found, refusal.value.advice) == ("up to 12", "Give --length 12.")
