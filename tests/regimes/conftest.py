"""Parties who can request and approve a grant, on the day for which the tests of deployments are written."""

import pytest
from tests.custody.parties import stage

from mythos.units import Instant


@pytest.fixture(scope="module")
def staged():
    with stage() as made:
        yield made


@pytest.fixture
def estate(staged):
    estate = staged.estate()
    estate.now = Instant.parse("2026-12-26T12:00:00Z")
    return estate
