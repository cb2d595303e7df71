"""An approver is told what a recipe runs and what weakens a platform."""

from dataclasses import replace

import pytest

from mythos.evidence.predicates import Platform, Recipe
from mythos.units import Digest
from mythos.wording.hardware import recipe_terms, software_weaknesses

RECIPE = Recipe("vllm", ("serve", "a b"), {}, ("/opt/vllm",), Digest.of(b""), "full", 4)


def sentences(recipe):
    return {term.label: term.sentence.text("en") for term in recipe_terms(recipe)}


@pytest.mark.parametrize(
    ("change", "label", "before", "after"),
    [
        ({"vision": True}, "recipe", "4 requests at once, has", "also with images"),
        ({"image": True}, "engine", "the host's /usr", "from the image /opt/vllm"),
        ({"devices": ("gpu0", "gpu1")}, "devices", "no GPU", "the devices gpu0, gpu1"),
        ({"environment": {"B": "x y", "A": "1"}}, "command", "serve 'a b'", "A=1 B='x y' serve 'a b'"),
    ],
)
def test_nothing_that_decides_what_runs_is_left_out(change, label, before, after):
    assert before in sentences(RECIPE)[label]
    assert after in sentences(replace(RECIPE, **change))[label]


def test_tolerated_firmware_is_a_weakness_that_software_can_use():
    platform = Platform("tdx", (), {})

    assert "verdict" not in software_weaknesses(platform)
    assert "verdict" in software_weaknesses(replace(platform, tolerated=("OutOfDate",)))
