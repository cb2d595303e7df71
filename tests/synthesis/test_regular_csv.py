"""A long CSV file counts as regular only if every reader must find the same cells in it."""

import pytest

from mythos.synthesis.tables.regular_csv import MIN_ROWS, clean_rows, last_rows

START = b"name,amount\n" + b"a,1\n" * (MIN_ROWS - 2)


@pytest.mark.parametrize("last", [b"b,2", b"b,2\n", b'"b,c",2\n', b'"b""c",2\n'])
def test_regular_rows_are_counted_with_their_header(last):
    assert clean_rows(START + last, "utf-8", ",") == MIN_ROWS
    assert clean_rows(START + last, "cp932", ",") == 0


@pytest.mark.parametrize(
    "last", [b"", b"b,2,3", b",2", b"b, 2", b"b,2\r\n", b'"b\nc",2', b'b"c",2', b"b,\0", b"name,amount"]
)
def test_a_short_file_or_one_odd_row_is_left_to_the_careful_reader(last):
    assert clean_rows(START + last, "utf-8", ",") == 0


def test_the_last_rows_keep_their_numbers():
    assert last_rows(START + b"b,2\n", ",", MIN_ROWS, 2) == [(4999, ["a", "1"]), (5000, ["b", "2"])]
