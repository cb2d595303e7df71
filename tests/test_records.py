"""One strict reader for every kind of record."""

from dataclasses import dataclass, field
from typing import Any, Literal

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mythos._base.records import Reader, exactly
from mythos.errors import InputError


@dataclass(frozen=True)
class Part:
    size: int
    kind: Literal["a", "b"] = "a"
    parts: tuple["Part", ...] = ()


@dataclass(frozen=True)
class Whole:
    from_: str
    part: Part | None = None
    named: dict[str, Part] = field(default_factory=dict)
    derived: str = field(default="", metadata={"written": False})


@dataclass(frozen=True)
class Words:
    en: str
    ja: str = ""
    OPEN = True


SCALARS = {str: exactly(str, "text"), int: exactly(int, "a whole number")}
READER = Reader(SCALARS, InputError, alone="en")


def test_a_document_becomes_records() -> None:
    document = {
        "from": "here",
        "part": {"size": 1, "parts": [{"size": 2, "kind": "b"}]},
        "named": {"x": {"size": 3}},
    }
    read = READER.read(Whole, document, "f")
    assert read == Whole("here", Part(1, parts=(Part(2, "b"),)), {"x": Part(3)})
    assert READER.read(Words, "text", "f") == Words("text")
    assert READER.read(Words, {"en": "text", "fr": 7}, "f") == Words("text"), (
        "an open record ignores the rest"
    )


@pytest.mark.parametrize(
    ("document", "said"),
    [
        ({"form": "a"}, "Did you mean from?"),
        ([], "f is wrong; expected a mapping"),
        ({}, r"f has other fields.*missing \['from'\], unknown \[\]"),
        ({"from": "a", "to": 1}, r"unknown \['to'\]"),
        ({"from": "a", "derived": "b"}, r"unknown \['derived'\]"),
        ({"from": None}, "f.from is wrong; expected text; found None"),
        ({"from": "a", "part": {"size": True}}, "f.part.size is wrong; expected a whole number; found True"),
        ({"from": "a", "part": {"size": 1, "parts": [{"size": 1}, 7]}}, r"f.part.parts\[1\] is wrong"),
        ({"from": "a", "part": {"size": 1, "kind": "c"}}, "f.part.kind is wrong; expected one of a, b"),
        ({"from": "a", "named": {"x": {"size": "1"}}}, "f.named.x.size is wrong"),
    ],
)
def test_what_is_wrong_is_named_with_its_path(document: Any, said: str) -> None:
    with pytest.raises(InputError, match=said):
        READER.read(Whole, document, "f")


def test_a_sparse_record_has_one_spelling() -> None:
    reader = Reader(SCALARS, InputError, sparse=True)
    assert reader.read(Part, {"size": 1}, "f") == Part(1)
    with pytest.raises(
        InputError, match=r"f\.kind is wrong; expected the field to be left out, since this is its default"
    ):
        reader.read(Part, {"size": 1, "kind": "a"}, "f")


json = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=5),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(
            st.sampled_from(["from", "part", "named", "size", "kind", "parts", "x"]), inner, max_size=4
        )
    ),
    max_leaves=12,
)


@given(json)
def test_any_document_is_read_or_refused(document: Any) -> None:
    try:
        found = READER.read(Whole, document, "f")
    except InputError as error:
        found = str(error)
    assert isinstance(found, Whole) or found.startswith("f")


def test_a_type_that_no_document_can_hold_has_no_reader() -> None:
    with pytest.raises(TypeError, match="no document holds"):
        READER.reads(complex)
