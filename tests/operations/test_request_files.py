"""The shapes in which an auditor's example requests are read, and how a faulty file is explained."""

import pytest

from mythos.errors import InputError
from mythos.operations.request_files import read_texts


@pytest.mark.parametrize(
    ("content", "texts"),
    [
        ('{"text": "a"}\n\n{" Text": "b"}', ["a", "b"]),
        ('["a", {"text": "b"}]', ["a", "b"]),
        ('"ab"', ["ab"]),
        ('{"count": 2, "rows": ["a", "b"]}', ["a", "b"]),
        ('{"text": "a", "tags": ["b"]}', ["a"]),
    ],
)
def test_json_has_its_requests_in_lines_an_array_or_one_row(tmp_path, content, texts):
    (file := tmp_path / "requests.json").write_text(content)

    assert read_texts(file, ["text"]) == texts


@pytest.mark.parametrize(
    ("name", "content", "reason"),
    [
        ("r.jsonl", '"a"\n\n{', "line 3 is not JSON"),
        ("r.json", '[\n\n"a",\n?]', "line 4 is not JSON"),
        ("r.json", "\n", "has no requests"),
        ("r.json", '{"some": ["a"], "others": ["b"]}', "some, others"),
        ("r.csv", "id;text\n1;a;b", "row 2 has more cells"),
        ("r.json", '{"text": "a", "text": "b"}', "cannot read the requests"),
    ],
)
def test_a_faulty_file_is_refused_with_the_place_of_its_fault(tmp_path, name, content, reason):
    (tmp_path / name).write_text(content)

    with pytest.raises(InputError, match=reason):
        read_texts(tmp_path / name, ["text"])
