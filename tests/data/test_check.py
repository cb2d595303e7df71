"""The checker of synthetic tasks accepts the right answer to a question, and no near miss."""

import pytest

from mythos.data.check import Row, check

TABLE = "| kind | cost |\n|---|---|\n| A | 5 |\n| B | 90 |\n| A | 30 |\n| A | 12 |\n\nWhat is the {} where kind is A?"
PRICES = "| name | price | stock |\n|---|---|---|\n| pen | 120 | 7 |\n| ink | 300 | 9 |\n\n"
TO_WESTERN = "を西暦(ISO 8601)で書いてください。"
TO_ERA = "を和暦で書いてください。"


def holds(kind, text, answer):
    return check(Row("id", kind, "en", text, answer, {}, "by hand", 0))


@pytest.mark.parametrize(
    ("kind", "text", "right", "wrong"),
    [
        ("table", TABLE.format("total cost"), "47", "137"),
        ("table", TABLE.format("largest cost"), "30", "90"),
        ("table", TABLE.format("smallest cost"), "5", "12"),
        ("table", TABLE.format("number of cost"), "3", "4"),
        ("units", "How many cm are 2 in? Answer exactly, as a fraction.", "127/25", "100/127"),
        ("units", "How many in are 1 ft? Answer exactly, as a fraction.", "12", "1/12"),
        ("units", "1.5 h は何 min ですか。分数で正確に答えてください。", "90", "1/40"),
        ("convert", "Convert 1 lb to g.", "453.59237", "453.6"),
        ("convert", "Convert 2 h to min.", "120", "7200"),
        ("convert", "3 km を m に直してください。", "3000", "0.003"),
        ("dates", "令和元年5月1日" + TO_WESTERN, "2019-05-01", "2018-05-01"),
        ("dates", "2019年4月30日" + TO_ERA, "平成31年4月30日", "令和元年4月30日"),
        ("dates", "2019年5月1日" + TO_ERA, "令和元年5月1日", "平成31年5月1日"),
        ("dates", "1989年1月7日" + TO_ERA, "昭和64年1月7日", "平成元年1月7日"),
        ("dates", "1926年12月25日" + TO_ERA, "昭和元年12月25日", "昭和元年12月26日"),
        ("dates", "1912年7月30日" + TO_ERA, "大正元年7月30日", "明治45年7月30日"),
        ("dates", "1912年7月29日" + TO_ERA, "明治45年7月29日", "1912-07-29"),
        ("lookup", PRICES + "Give the stock of ink.", "9", "300"),
        ("lookup", PRICES + "penのpriceは?", "120", "300"),
        ("order", "Sort from smallest to largest: 10, 9, 2", "2, 9, 10", "10, 2, 9"),
        ("order", "小さい順に並べてください: 4, 1, 4", "1, 4, 4", "1, 4"),
    ],
)
def test_only_the_right_answer_holds(kind, text, right, wrong):
    assert holds(kind, text, right)
    assert not holds(kind, text, wrong)


@pytest.mark.parametrize(
    ("kind", "text", "answer"),
    [
        ("table", TABLE.format("total price"), "47"),
        ("table", TABLE.replace("| kind", "| sort").format("total cost"), "47"),
        ("units", "How many g are 1 m? Answer exactly, as a fraction.", "1"),
        ("convert", "Convert 1 s to m.", "1"),
        ("convert", "Convert it.", "1"),
        ("units", "How many?", "1"),
        ("dates", "平成31年5月1日" + TO_WESTERN, "2019-05-01"),
        ("dates", "令和元年5月1日" + TO_ERA, "2019-05-01"),
        ("lookup", PRICES.replace("ink", "pen") + "Give the price of pen.", "120"),
        ("order", "Sort from largest to smallest: 2, 1", "1, 2"),
    ],
)
def test_a_question_without_one_answer_has_none(kind, text, answer):
    assert not holds(kind, text, answer)
