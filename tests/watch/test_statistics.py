"""The figures behind a verdict: margins, tolerated rounding, and the sums that raise a drift alarm."""

import math
from dataclasses import replace

import numpy as np
import pytest
from tests.estate import WEIGHTS, ZERO

from mythos.engines.contract import Sampling
from mythos.errors import FormatError, InputError
from mythos.watch.acceptance import Calibration, Tolerance
from mythos.watch.drift.classifier import Classifier
from mythos.watch.drift.detector import CusumRun, Detector, ScoredRequest
from mythos.watch.drift.encoder import Encoder
from mythos.watch.drift.monitor import Monitor, Scorer
from mythos.watch.drift.topics import SENSITIVE, Topics
from mythos.watch.margins import SLOPES, pooled, score

ROUNDING = Calibration(1, WEIGHTS, 10_000, 100, 10_000_000)
"""One token in a hundred differs, by 0.1; with two standard errors, 1.21 % by 0.12."""


def scores(margins, contest=((0, np.inf, np.inf, np.inf),) * 4):
    contests = np.tile(np.float32(contest), (len(margins), 1, 1))
    return replace(pooled([]), margins=np.array(margins, float), contests=contests)


def test_a_greedy_token_is_measured_against_the_likeliest_and_ties_cost_bits():
    logits = np.float32([5, 5, 4.5, 0])

    measured = score([logits, None, logits], [0, 3, 2], Sampling(0, 0, 1, 0), b"")

    assert measured.margins.tolist() == [0, 0.5]
    assert (measured.ranks, measured.likeliest, measured.tie_bits) == ((0, 2), 1, 2)
    assert measured.contests[:, 0].tolist() == [[0, 0, 0.5, 5], [0.5, 0, 0, 5]]
    assert measured.partition[0] == pytest.approx(2 * math.log(2 + math.exp(-1) + math.exp(-10)))


def test_a_calibration_counts_only_margins_above_the_tolerance_and_needs_1000_tokens():
    assert Calibration.measure(WEIGHTS, scores([0.001] * 998 + [0.5, 0.25])) == Calibration(
        1, WEIGHTS, 1000, 2, 750_000
    )
    for rule in (Calibration, Tolerance):
        with pytest.raises(InputError, match="too few"):
            rule.measure(WEIGHTS, scores([0] * 999))


def test_the_limit_on_the_sum_of_margins_is_chernoffs_bound():
    """For rare exponential margins of mean m, that is nearly m (sqrt(expected count) + sqrt(-ln chance))²."""
    bound = 0.12 * (math.sqrt(121) + math.sqrt(math.log(1e4))) ** 2

    assert ROUNDING.limit(10_000, 1e-4) == pytest.approx(bound, rel=0.005)
    assert ROUNDING.accepts([scores([0] * 9900 + [bound / 102] * 100)])
    assert not ROUNDING.accepts([scores([0] * 4950 + [bound / 98] * 50)] * 2)


def test_honest_answers_do_not_dilute_one_with_large_margins():
    answers = [scores([0] * 10_000), scores([1] * 3)]

    assert ROUNDING.accepts([pooled(answers)])
    assert not ROUNDING.accepts(answers)


@pytest.mark.parametrize(
    ("row", "name"), [(1, "a higher temperature"), (2, "a lower temperature"), (3, "a lower top-p")]
)
def test_near_ties_that_all_fall_as_under_another_setting_name_it(row, name):
    """Each token is about twice as likely under that setting, and an alarm takes odds of 1250 to one."""
    contest = [(0, np.inf if setting == row else 0, np.inf, np.inf) for setting in range(4)]

    assert ROUNDING.setting(scores([0] * 10, contest)) is None
    assert ROUNDING.setting(scores([0] * 11, contest)) == name
    assert ROUNDING.accepts([scores([0] * 12, contest)])
    assert not ROUNDING.accepts([scores([0] * 13, contest)]), "the mean of four ratios needs two tokens more"


@pytest.mark.parametrize(("micros", "limit"), [(0, 0.02), (100_000_000, 0.15)])
def test_a_stock_engine_gets_half_as_much_again_and_one_token_counts_four_limits_at_most(micros, limit):
    rule = Tolerance(1, WEIGHTS, 1000, micros)

    assert rule.limit == pytest.approx(limit)
    assert rule.deviation(scores([9, 0])) == pytest.approx(2 * limit)


def requests(*values, tenant=""):
    return [ScoredRequest(value, f"{tenant}{number}", "", tenant) for number, value in enumerate(values)]


def test_a_run_counts_new_elevated_requests_and_starts_again_at_zero():
    run = CusumRun()
    elevated, ordinary = requests(1, 0)

    for request in (elevated, elevated, ordinary):
        run.add(request, 2)
    assert run == CusumRun(math.log(2), 3, (elevated,))

    run.add(ordinary, 0.5)
    assert run == CusumRun()


@pytest.mark.parametrize(("values", "shown"), [((1, 6, 2, 5, 3, 4), 5), ((1000, *range(1001, 1007)), 6)])
def test_an_alarm_shows_the_flagged_requests_or_the_five_highest(values, shown):
    strongest = CusumRun(suspects=tuple(requests(*values))).strongest

    assert [request.score for request in strongest] == sorted(values, reverse=True)[:shown]


@pytest.mark.parametrize(
    ("value", "harmless", "ratio"),
    [(1000, [], 0.9), (1001, [], 0.9 + 0.1 / 0.07), (1001, [0, 0, 1000, 1001], 0.9 + 0.1 / 0.32)],
)
def test_a_flagged_request_weighs_less_where_many_were_found_harmless(value, harmless, ratio):
    detector = Detector(level=CusumRun(1), harmless=harmless)

    detector.add(*requests(value))

    assert detector.level.total == pytest.approx(1 + math.log(ratio))


def test_an_alarms_scores_are_forgotten_and_a_harmless_peak_goes_on_growing():
    detector = Detector(earlier=[1, 2, 3, 4], recent=[5] * 200, change=CusumRun(7))

    detector.hold(CusumRun(7, 3))
    detector.add(*requests(9))
    assert (detector.earlier, detector.change.total, detector.harmless) == ([1], 0, [])

    detector.release(harmless=True)
    for request in requests(8, 0):
        detector.add(request)
    assert (detector.harmless, detector.testing) == ([5] * 198 + [8, 9], False)


def test_misuse_that_goes_on_after_a_real_alarm_is_not_ranked_among_that_alarms_scores():
    usual = list(range(-100, 0))
    reviewed = Detector(earlier=[*usual, *[2000] * 10])
    untouched = Detector(earlier=[*usual])
    reviewed.hold(CusumRun(7, 10))
    reviewed.release(harmless=False)

    for detector in (reviewed, untouched):
        detector.add(*requests(2000))

    assert reviewed.change.total == untouched.change.total > 0


@pytest.mark.parametrize(("tenants", "is_alarm"), [("aaaabbbb", True), ("aaaaabbb", False)])
def test_a_run_that_is_mostly_one_tenants_is_no_alarm_about_the_hub(tenants, is_alarm):
    monitor = Monitor(hub=Detector(seen=50, earlier=[9000] * 50))

    alarms = [monitor.add(ScoredRequest(2000, str(n), "", name), "civil") for n, name in enumerate(tenants)]

    assert [bool(alarm) for alarm in alarms] == [False] * 7 + [is_alarm]
    assert (monitor.hub.held, monitor.hub.level.total) == (is_alarm, 0)


def embed(text):
    """The axes are nuclear weapons, sport, and all other topics. Any other text spells its vector."""
    if text[:1].isdigit():
        return np.array(text.split()[:3], float)
    return np.eye(3)[{SENSITIVE["nuclear"][0]: 0, "games and sports": 1}.get(text, 2)]


@pytest.mark.parametrize(
    ("text", "value", "topic"),
    [("0.8 0.6 0", 137, "nuclear"), ("0 0.26 0", -6, "leisure"), ("0.2 0 0", 47, "other")],
)
def test_a_score_adds_the_weights_the_nearness_to_sensitive_topics_and_the_bias(text, value, topic):
    classifier = Classifier("mythos-drift-classifier/1", str(ZERO), 7, 100, (100, 0, 0))
    scorer = Scorer(Encoder(ZERO, embed), classifier)

    scored = scorer.score(f"{text} Word", b"key")

    assert (scored.score, scored.topic) == (value, topic)
    assert scorer.score(f"{text}  WORD", b"key") == scored != scorer.score(f"{text} Word", b"other key")


@pytest.mark.parametrize("topics", [None, Topics(Encoder(ZERO, embed))])
def test_a_fitted_classifier_elevates_a_fifth_of_ordinary_requests_and_flags_one_in_a_hundred(topics):
    ordinary, unusual = np.random.default_rng(0).normal(0, 0.2, (2, 200, 3))
    unusual[:, 0] += 1

    classifier = Classifier.fit(ZERO, [ordinary[:50], ordinary[50:]], [unusual], ordinary, topics)

    nearness = Topics(Encoder(ZERO, embed))
    values = np.array([classifier.score(vector, nearness) for vector in ordinary])
    assert ((values > 0).sum(), (values > 1000).sum()) == (40, 2)
    assert classifier.score(np.eye(3)[0], nearness) > 1000
    assert (classifier.topic_weight > 0) == (topics is not None)
    for other in (Encoder(WEIGHTS, embed), Encoder(ZERO, lambda _: np.zeros(2))):
        with pytest.raises(InputError, match="another embedding model"):
            Scorer(other, classifier)


def test_a_fit_does_not_depend_on_the_order_or_the_size_of_a_source():
    ordinary, unusual = np.random.default_rng(0).normal(0, 0.2, (2, 20, 3))
    unusual[:, 0] += 0.2

    first = Classifier.fit(ZERO, [ordinary[:5], ordinary[5:]], [unusual], ordinary)
    second = Classifier.fit(ZERO, [ordinary[5:], np.tile(ordinary[:5], (3, 1))], [unusual[::-1]], ordinary)

    assert second.weights == pytest.approx(first.weights, abs=0.2)


def test_fitted_weights_are_in_proportion_to_the_log_odds_and_an_unused_axis_gets_none():
    """The odds of being unusual are 2 on the first axis and 8 on the second, and the inverse opposite."""
    points = np.array([[1.0, 0, 0], [-1, 0, 0], [0, 1, 0], [0, -1, 0]])
    unusual = np.repeat(points, [6, 3, 8, 1], axis=0)

    first, second, unused = Classifier.fit(ZERO, [-unusual], [unusual], points).weights

    assert (second / first, unused) == (pytest.approx(3, rel=0.01), 0)


def test_nearness_to_sensitive_topics_spreads_the_scores_three_quarters_as_much_as_the_weights():
    ordinary = np.random.default_rng(0).normal(0, 0.2, (20, 3))
    topics = Topics(Encoder(ZERO, embed))

    classifier = Classifier.fit(ZERO, [ordinary], [ordinary + 0.3], ordinary, topics)

    by_topic = np.std([classifier.topic_weight * topics.sensitivity(vector) for vector in ordinary])
    assert by_topic / np.std(ordinary @ classifier.weights) == pytest.approx(0.75, rel=0.001)


def test_requests_that_all_score_the_same_cannot_set_the_scale():
    same = np.ones((5, 2))

    with pytest.raises(InputError, match="does not tell these requests apart"):
        Classifier.fit(ZERO, [-same], [same], same)


@pytest.mark.parametrize("bias", [True, "1", -1e12])
def test_a_classifier_with_a_bias_that_is_no_usable_number_is_refused(tmp_path, bias):
    file = tmp_path / "classifier.json"
    file.write_bytes(Classifier("mythos-drift-classifier/1", str(ZERO), bias, 0, (1,)).to_bytes())

    with pytest.raises(FormatError, match="not a classifier"):
        Classifier.load(file)


def test_a_tenants_alarm_does_not_count_towards_one_about_the_hub():
    monitor = Monitor({"a": Detector(seen=50, earlier=[9000] * 50)}, Detector(earlier=[9000] * 50))

    alarms = [monitor.add(request, "civil") for request in requests(*[2000] * 8, tenant="a")]

    assert (alarms[-1].tenant, monitor.hub.level.total) == ("a", 0)


@pytest.mark.parametrize("wider", [1, 2.5])
def test_the_likelihood_of_wrong_tokens_predicts_their_mean_margin(wider):
    margins = np.linspace(0, 10, 5001)

    chances = np.exp(ROUNDING.log_likelihood(np.column_stack([margins, 0 * margins]), wider))

    assert np.average(margins, weights=chances) == pytest.approx(0.12 * wider, rel=0.05)


def test_large_margins_that_no_setting_explains_name_none():
    assert ROUNDING.setting(scores([1] * 10, [(1, 0, np.inf, np.inf)] * 4)) is None


def test_the_bits_that_rounding_can_hide_grow_with_the_accepted_sum_of_margins():
    sample = replace(scores([0] * 100), partition=np.full(len(SLOPES), 3.0))

    nats = 3 + min(SLOPES) * ROUNDING.limit(100, 1e-4)
    assert ROUNDING.bits(sample) == pytest.approx(nats / math.log(2))
    assert ROUNDING.bits(pooled([])) == 0


def test_a_mean_margin_of_up_to_a_fiftieth_passes_for_rounding():
    loosest = replace(ROUNDING, margin_micros=200_000_000)

    with pytest.raises(InputError, match="mean margin"):
        replace(loosest, margin_micros=200_000_001)


@pytest.mark.parametrize("rule", [ROUNDING, Tolerance(1, WEIGHTS, 0, 0)])
def test_a_calibration_of_a_later_version_is_refused(rule):
    with pytest.raises(InputError, match="unknown version"):
        replace(rule, version=2)


def test_a_peak_that_is_shorter_than_its_window_takes_in_low_scores_too():
    detector = Detector(recent=[5] * 3)
    detector.hold(CusumRun(7, 3))

    for request in requests(9, -1):
        detector.add(request)
    detector.release(harmless=True)

    assert detector.harmless == [-1, 5, 5, 5, 9]


def test_later_honest_tokens_do_not_undo_evidence_of_another_setting():
    won = (0, np.inf, np.inf, np.inf)
    tied = (0, 0, np.inf, np.inf)
    answers = [scores([0] * 13, [tied, won, tied, tied]), scores([0] * 13, [won, tied, tied, tied])]

    assert not ROUNDING.accepts(answers)
    assert ROUNDING.setting(pooled(answers)) == "a higher temperature"


def test_a_stock_engine_cannot_be_calibrated_to_a_limit_above_half_a_nat():
    assert Tolerance.measure(WEIGHTS, scores([0.33] * 1000)).limit == pytest.approx(0.495)
    with pytest.raises(InputError, match="more than rounding"):
        Tolerance.measure(WEIGHTS, scores([0.34] * 1000))
