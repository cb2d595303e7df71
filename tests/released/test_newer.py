"""A party that meets a field of a newer release is told to upgrade, and never to edit what another party signed."""

import pytest

from mythos.evidence import predicates
from mythos.evidence.canonical_json import fields
from mythos.proof_errors import MalformedError


def test_an_unknown_field_of_a_message_advises_upgrading():
    with pytest.raises(MalformedError, match="Upgrade Mythos"):
        fields({"a": 1, "later": 2}, "a", what="the message")
    with pytest.raises(MalformedError) as missing:
        fields({}, "a", what="the message")
    assert "Upgrade" not in str(missing.value)


@pytest.mark.parametrize("kind", predicates.PREDICATES.values(), ids=predicates.PREDICATES)
def test_an_unknown_field_of_any_statement_advises_upgrading(kind):
    with pytest.raises(MalformedError, match="Upgrade Mythos"):
        kind.from_dict({"fieldOfALaterRelease": 1})
