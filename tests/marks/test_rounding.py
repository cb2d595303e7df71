"""What a quantiser's rounding tells of a mark, and how a change is weighed against its noise."""

from types import SimpleNamespace

import numpy as np
import pytest

from mythos.marks import detect
from mythos.marks.carriers import Carriers


def carriers_at(index, weights):
    return Carriers(None, np.zeros((weights, 4), np.uint8), np.array(index), None)


def crossed(values, index, before, step, dtype="Q4_0"):
    pair = SimpleNamespace(
        values=np.array([values], np.float32),
        suspect=SimpleNamespace(dtype=dtype),
        original=SimpleNamespace(columns=len(values)),
    )
    carriers = carriers_at(index, len(values))
    return detect._crossed_edges(pair, carriers, np.float32(before), np.float32(step)).tolist()


@pytest.mark.parametrize("sign", [1, -1])
@pytest.mark.parametrize(
    ("before", "step", "expected"),
    [
        (7.5, 1, 1),
        (7, 1, 1),  # the step just reaches the edge at 8
        (6.75, 1, 0),
        (8, 1, 0),  # both levels were as near
        (9, 1, 0),
        (7.5, -1, 0),
        (7.5, 0, 0),
    ],
)
def test_a_weight_counts_if_only_its_step_can_have_carried_it_to_its_level(sign, before, step, expected):
    assert crossed([16 * sign, *[0] * 31], [0], [before * sign], [step * sign]) == [expected]


@pytest.mark.parametrize(("dtype", "expected"), [("Q6_K", 1), ("NVFP4", 1), ("Q4_K", 0), ("F16", 0)])
def test_the_levels_are_those_of_the_weights_own_group(dtype, expected):
    values = [*[7.5] * 32, 16, *[0] * 15, *[7.5] * 16]
    assert crossed(values, [32], [7.5], [1], dtype) == [expected]


def test_every_carrier_is_judged_in_whatever_chunks_but_none_in_rows_of_broken_groups(monkeypatch):
    monkeypatch.setattr(detect, "_CHUNK", 2)
    carriers = [0, 1, 2, 4, 6, 8], [7.5, 0, 1, 7.5, 7.5, 7.5], [1] * 6

    assert crossed([16, 0] * 16, *carriers) == [1, 0, 0, 1, 1, 1]
    assert crossed([16, 0] * 24, *carriers) == [0] * 6


@pytest.mark.parametrize(("peak", "steps"), [(-8, 0), (-10, 1), (-7, -0.5), (-10.5, 1.25), (-11, 0), (-5, 0)])
def test_a_blocks_largest_weight_counts_in_steps_unless_it_moved_too_far(peak, steps):
    before = np.float32([[3, -8, 1], [5, 0, 1]])
    step = np.float32([[1, -2, 1], [0, 1, 1]])
    assert detect._moved_peaks(np.float32([[4, peak, 2], [6, 1, 2]]), before, step).tolist() == [steps, 0]


def test_a_change_counts_along_the_step_and_a_pruned_weight_not_at_all():
    original = np.ones((64, 64), np.float32)
    suspect = original.copy()
    suspect[range(3), range(3)] = 1.01, 0.99, 0

    evidence = detect._difference(
        suspect, original, carriers_at([0, 65, 130], 4096), np.float32([[0.01]] * 3)
    )

    assert evidence == pytest.approx([1, -1, 0], abs=0.35)
