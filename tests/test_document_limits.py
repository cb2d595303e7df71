"""A document may reach each limit on its size and depth, and may not pass it."""

import pytest

from mythos._base import strict_json, strict_yaml
from mythos.errors import FormatError


@pytest.mark.parametrize("loads", [strict_json.loads, strict_yaml.loads])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_a_document_may_be_as_long_as_the_limit(loads, encoding):
    data = '["é"]'.encode(encoding)

    assert loads(data, limit=len(data)) == ["é"]
    with pytest.raises(FormatError, match="the file is too large"):
        loads(data, limit=len(data) - 1, where="the file")


@pytest.mark.parametrize(("opening", "closing"), [("[", "]"), ("{a: ", "}")])
def test_yaml_may_be_forty_levels_deep(opening, closing):
    assert strict_yaml.loads(opening * 40 + "x" + closing * 40)
    with pytest.raises(FormatError, match="too deeply"):
        strict_yaml.loads(opening * 41 + "x" + closing * 41)


def test_an_alias_counts_each_time_that_it_is_used(monkeypatch):
    monkeypatch.setattr(strict_yaml, "NODES", 7)

    assert strict_yaml.loads("- &a [x]\n- *a\n- *a", anchors=True) == [["x"]] * 3
    with pytest.raises(FormatError, match="line 4"):
        strict_yaml.loads("- &a [x]\n- *a\n- *a\n- y", anchors=True)
