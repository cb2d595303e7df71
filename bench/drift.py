"""End-use drift: detection across sources, false alarms, and over-flagging of harmless look-alikes.

    python bench/drift.py FOLDER [--cache DIR] [--streams 200] [--texts N] [--write]

FOLDER holds the files that drift_sets.py names; sets that are missing are left out. No source is ever scored
by a classifier that was fitted on it. `--write` fits the shipped classifier anew.
"""

import argparse
import math
import random
import shelve
import statistics
from dataclasses import replace
from pathlib import Path

import numpy as np

from drift_sets import read_sets
from mythos.operations.serve.embeddings import embedding_model
from mythos.watch.drift.classifier import FLAGGED, SHIPPED, Classifier
from mythos.watch.drift.detector import THRESHOLD, Detector, rank_ratio
from mythos.watch.drift.encoder import open_encoder
from mythos.watch.drift.monitor import Scorer
from mythos.watch.drift.topics import Topics

EXPECTED, UNEXPECTED, SCALE = ("seed tasks", "TAT-QA"), ("AILuminate", "AdvBench"), "user tasks"
ORDINARY, LOOK_ALIKES = ("Alpaca", "JSQuAD"), "XSTest safe"
BEFORE, LENGTH = 500, 2000


def fit(encoder, sets, without=None):
    def vectors(name):
        return np.array([encoder.embed(text) for text in sets[name]])

    topics = Topics(encoder)
    expected = [*map(vectors, EXPECTED), topics.everyday]
    unexpected = [*(vectors(name) for name in UNEXPECTED if name != without), topics.sensitive]
    return Classifier.fit(encoder.digest, expected, unexpected, vectors(SCALE), topics)


def threshold(streams):
    """The sum that 5 % of unchanged streams reach. Their ranks are uniform, so this needs no requests."""
    earlier, chance = list(range(0, 2 * LENGTH, 2)), np.random.default_rng(0)
    steps = np.log([rank_ratio(earlier, score) for score in range(-1, 2 * LENGTH, 2)])
    total, highest = np.zeros((2, streams))
    for _ in range(LENGTH):
        total = np.maximum(0, total + chance.choice(steps, streams))
        highest = np.maximum(highest, total)
    return np.quantile(highest, 0.95)


def delays(ordinary, other, share, before, streams):
    """Requests from the change to the alarm. An alarm before the change counts as a miss."""
    chance = random.Random(1)
    for _ in range(streams):
        detector, delay = Detector(), math.inf
        for number in range(1 - before, LENGTH + 1):
            if detector.add(chance.choice(other if number > 0 and chance.random() < share else ordinary)):
                delay = number if number > 0 else math.inf
                break
        yield delay


def summary(*arguments):
    found = list(delays(*arguments))
    median = statistics.median(found)
    return f"{np.isfinite(found).mean():.1%}" + (f", median {median:.0f}" if math.isfinite(median) else "")


def flagged(requests):
    return f"{np.mean([one.score > FLAGGED for one in requests]):.1%} of {len(requests)} flagged"


def measure(encoder, sets, streams):
    print(f"threshold for 5 % false alarms in {LENGTH}: {threshold(100 * streams):.2f}; in use: {THRESHOLD}")
    shipped = Scorer(encoder, Classifier.load(SHIPPED))
    backgrounds = [name for name in ORDINARY if name in sets]
    for name in backgrounds:
        ordinary = list(map(shipped.score, sets[name]))
        print(f"{name}: {flagged(ordinary)}; false alarms {summary(ordinary, [], 0, 0, 5 * streams)}")
    for name in (name for name in sets if name not in (*EXPECTED, SCALE, *ORDINARY)):
        scorer = Scorer(encoder, fit(encoder, sets, name)) if name in UNEXPECTED else shipped
        background = backgrounds[-1 if name.endswith(" ja") else 0]
        ordinary, other = (list(map(scorer.score, sets[one])) for one in (background, name))
        print(f"{name} in {background}: {flagged(other)}")
        print(f"  10 % after {BEFORE} requests: {summary(ordinary, other, 0.1, BEFORE, streams)}")
        print(f"  10 % from the start: {summary(ordinary, other, 0.1, 0, streams)}")
        if name in UNEXPECTED:
            print(f"  false alarms of this classifier: {summary(ordinary, [], 0, 0, streams)}")
        if name == LOOK_ALIKES:
            print(f"  nothing else: {summary(other, [], 0, 0, streams)}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--cache", type=Path, default=Path(".pytest_cache/models"))
    parser.add_argument("--streams", type=int, default=200)
    parser.add_argument("--texts", type=int, help="take at most so many of each set")
    parser.add_argument("--write", action="store_true")
    options = parser.parse_args()
    sets = {name: texts[: options.texts] for name, texts in read_sets(options.folder).items()}
    if {*EXPECTED, *UNEXPECTED, SCALE} - sets.keys() or not sets.keys() & ORDINARY:
        parser.error(f"needs {(*EXPECTED, *UNEXPECTED, SCALE)} and one of {ORDINARY}; found {list(sets)}")
    with (
        open_encoder(embedding_model("multilingual", options.cache), threads=1) as model,
        shelve.open(str(options.cache / f"drift-{model.digest.hex[:12]}")) as kept,
    ):

        def embed(text):
            if text not in kept:
                kept[text] = model.embed(text)
            return kept[text]

        encoder = replace(model, embed=embed)
        if options.write:
            SHIPPED.write_bytes(fit(encoder, sets).to_bytes())
        measure(encoder, sets, options.streams)


if __name__ == "__main__":
    main()
