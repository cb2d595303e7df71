"""Each step alone: rows stay, columns come, and what is found is right by another way of counting."""

import hashlib
import hmac
import random
import unicodedata

import pyarrow as pa
import pytest
from hypothesis import given
from hypothesis import strategies as st

from mythos.data.run import Pipeline
from mythos.data.steps import COLUMNS, duplicates, language, names, pii
from mythos.data.steps.normalise import clean, normalise
from mythos.data.steps.quality import fault, signals

from .conftest import EN, JA, WORDS, prose


def rows(*texts):
    body = [{"id": f"d{n:05}", "record": "r", "text": text} for n, text in enumerate(texts)]
    return pa.Table.from_pylist(body, schema=pa.schema(COLUMNS))


def removed(table):
    return {row["id"]: (row["removed"], row["evidence"]) for row in table.to_pylist() if row["removed"]}


@given(st.text())
def test_the_normal_form_is_normal(text):
    once = clean(text)
    assert clean(once) == once
    assert unicodedata.is_normalized("NFKC", once)
    assert not {"\r", "\x00", "\x85", "\x9f", "\u00ad", "\u202e", "\u200b", "\U000e0041"} & set(once)
    assert once.splitlines() == once.split("\n") or not once


@pytest.mark.parametrize(
    ("text", "read"),
    [
        ("10² square rods", "10^2 square rods"), ("10⁻³ m²", "10^\u22123 m^2"), ("(a+b)²", "(a+b)^2"),
        ("101₂", "101_2"), ("H₂O", "H2O"), ("1½ cups", "1 1\u20442 cups"), ("½ cup", "1\u20442 cup"),
        ("table 10①", "table 10 1"), ("①2024年", "1 2024年"), ("１０²", "10^2"),
    ],
)  # fmt: skip
def test_a_number_stays_the_number_it_was(text, read):
    assert clean(text) == read


def test_full_width_and_half_width_become_one():
    assert normalise(rows("ﾃｽﾄ　ＡＢＣ１２３\r\n㈱")).column("text").to_pylist() == ["テスト ABC123\n(株)"]


@pytest.mark.parametrize(
    ("text", "told"),
    [
        (JA.format(n=1, m=2), "ja"),
        ("httpd.conf の DocumentRoot を /var/www に変えて apachectl restart を実行します", "ja"),
        (EN.format(n=1, m=2), "en"),
        ("Der Server beantwortet jede Anfrage mit der Seite, die in der Konfiguration steht.", "de"),
        ("服务器对每个请求都返回配置文件中指定的页面，管理员需要重新启动服务器。", "zh"),
        ("for (i = 0; i < n; i++) { x[i] = y[i] | z[i]; }", "code"),
        ("", "und"),
    ],
)
def test_the_language_is_told(text, told):
    assert language.identify(text)[0] == told


def test_only_wanted_languages_stay_and_the_reason_is_told():
    done = language.language(("ja",), rows(JA.format(n=1, m=2), EN.format(n=1, m=2)))
    assert done.column("removed").to_pylist() == [None, "language"]
    assert done.column("reason").to_pylist() == [None, "language en"]
    assert done.num_rows == 2


def test_prose_passes_and_what_is_no_prose_says_why():
    assert fault(signals(EN.format(n=1, m=2)), "en") is None
    assert fault(signals(JA.format(n=1, m=2)), "ja") is None
    assert "repeated" in str(fault(signals("the same line of the page\n" * 20), "en"))
    assert "letters" in str(fault(signals("1234 5678 9012 " * 20), "en"))
    assert "shorter" in str(fault(signals("short"), "en"))
    assert "symbols" in str(fault(signals("# another word " * 20), "en"))
    assert "chapters" in str(fault(signals("a word " * 400_000), "en"))


def check_digit(body):
    """Ordinance 85 of 2014 as its text counts, digit 1 at the right: another way than the code's."""
    weights = [2, 3, 4, 5, 6, 7, 2, 3, 4, 5, 6]
    rest = sum(w * int(d) for w, d in zip(weights, reversed(body), strict=True)) % 11
    return "0" if rest <= 1 else str(11 - rest)


@given(st.text("0123456789", min_size=11, max_size=11), st.sampled_from(["", " ", "-"]))
def test_a_my_number_is_found_by_its_check_digit_and_no_other_twelve_digits_are(body, joint):
    good = body + check_digit(body)
    shown = joint.join(good[i : i + 4] for i in (0, 4, 8))
    wanted = len(set(body)) > 1
    assert ("my_number" in {kind for *_, kind in pii.find(f"番号は {shown} です")}) is wanted
    bad = body + str((int(good[-1]) + 1) % 10)
    assert not pii.my_number(bad)


PLANTED = [
    ("email", "taro.yamada@example.co.jp"),
    ("phone", "03-1234-5678"),
    ("phone", "090-1234-5678"),
    ("phone", "09012345678"),
    ("phone", "+81 90-1234-5678"),
    ("phone", "0467(12)3456"),
    ("postal_code", "〒100-0001"),
    ("card", "4111 1111 1111 1111"),
    ("card", "378282246310005"),
    ("my_number", "1234 5678 901" + check_digit("12345678901")),
    ("iban", "GB82 WEST 1234 5698 7654 32"),
    ("ipv4", "203.0.113.7"),
]


@pytest.mark.parametrize(("kind", "value"), PLANTED)
def test_what_is_planted_is_found_masked_and_named_by_hash_alone(kind, value):
    text = f"連絡先は {value} です。"
    done = pii.pii(b"salt", rows(text))
    [[found]] = done.column("pii").to_pylist()
    assert found["kind"] == kind
    assert text[found["start"] : found["end"]] == value
    assert found["hash"] == hmac.new(b"salt", value.encode(), hashlib.sha256).hexdigest()
    assert done.column("text").to_pylist() == [f"連絡先は [{kind}] です。"]
    assert value not in str(done.drop_columns(["text"]).to_pylist())


WRITTEN = [
    ("phone", "０９０−１２３４−５６７８"),
    ("phone", "090ー1234ー5678"),
    ("phone", "090–1234–5678"),
    ("phone", "090.1234.5678"),
    ("phone", "(03)1234-5678"),
    ("phone", "0120-123-456"),
    ("phone", "+81(0)3-1234-5678"),
    ("phone", "+1 415 555 2671"),
    ("phone", "090\u00ad1234\u200d5678"),
    ("postal_code", "〒100ー0001"),
    ("postal_code", "郵便番号:100-0001"),
    ("card", "4111‐1111‐1111‐1111"),
    ("card", "No.4111111111111111"),
    ("email", "taro＠example．co．jp"),
    ("email", "taro@例え.jp"),
    ("ipv6", "2606:4700:4700::1111"),
    ("my_number", "１２３４ー５６７８ー９０１" + check_digit("12345678901")),
]


@pytest.mark.parametrize(("kind", "value"), WRITTEN)
@pytest.mark.parametrize("end", ["です", ".", "-", ")", "、", "\n"])
def test_it_is_found_however_a_hand_writes_it_and_whatever_follows(kind, value, end):
    text = clean(f"連絡先は {value}{end} 以上")
    [(a, b, found)] = pii.find(text)
    assert found == kind
    assert sum(map(str.isdigit, text)) == sum(map(str.isdigit, text[a:b]))


def test_a_bare_number_is_a_phone_only_beside_a_word_that_says_so():
    assert [kind for *_, kind in pii.find("電話番号:0312345678")] == ["phone"]
    assert pii.find("注文 0312345678") == []


@pytest.mark.parametrize(
    "work",
    [
        lambda n: clean("a" + " " * n + "b"),
        lambda n: pii.find("a@b.jp " * (n // 7)),
        lambda n: pii.find("@" + "a" * n),
        lambda n: pii.find("1-" * (n // 2)),
        lambda n: pii.find("+1 (1" * (n // 5)),
        lambda n: pii.find("AA11" * (n // 4)),
        lambda n: pii.find("2001:" * (n // 5)),
        lambda n: signals("# " * (n // 2)),
        lambda n: language.identify("<" * n),
    ],
)
def test_a_text_made_to_be_slow_is_not(work):
    import time

    start = time.process_time()
    work(400_000)
    assert time.process_time() - start < 2


@pytest.mark.parametrize(
    "text",
    ["version 2.4.68.1234", "127.0.0.1 and 192.168.1.1", "2026-11-26", "4111 1111 1111 1112", "1,234,567,890,123",
     "ISBN 978-4-06-519981-7", "0x1234567890123456", "user@host", "01-02-2026", "12:34:56", "std::list", "fe80::1", "GB82 WEST 1234 5698 7654 33", "3.14159265358979"],
)  # fmt: skip
def test_what_only_looks_like_it_is_left_alone(text):
    assert pii.find(text) == []


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("担当の山田太郎(内線1234)に連絡してください。", ["山田太郎"]),
        ("設定は田中さんが佐藤花子と行います。", ["田中", "佐藤花子"]),
        ("高橋部長と渡辺氏が出席した。", ["高橋", "渡辺"]),
        ("氏名: 鈴木\n担当者:佐藤", ["鈴木", "佐藤"]),
        ("山田 太郎様", ["山田 太郎"]),
        ("森の中の林を歩いて石川県へ行く。", []),
        ("小林製薬と本田技研の社長", []),
        ("Language と ローダ を使います。", []),
        ("The text names John Smith.", []),
        ("", []),
    ],
)
def test_a_personal_name_is_found_where_the_words_say_a_person(text, found):
    pytest.importorskip("sudachipy", reason="extra missing: pip install 'mythos-hub[ja]'")
    assert [text[a:b] for a, b in names.find(text)] == found


def test_names_are_masked_last_of_all_and_only_where_asked():
    pytest.importorskip("sudachipy", reason="extra missing: pip install 'mythos-hub[ja]'")
    text = "担当者は山田太郎さん(03-1234-5678)です。" + "あ" * names.PIECE + "\n佐藤花子様"
    assert [kind for *_, kind in pii.find(text)] == ["phone"]
    found = pii.find(text, named=True)
    assert [(text[a:b], kind) for a, b, kind in found] == [
        ("山田太郎", "name"),
        ("03-1234-5678", "phone"),
        ("佐藤花子", "name"),
    ]
    done = pii.pii(b"salt", rows(text), named=True)
    assert "山田" not in str(done.to_pylist())
    assert "names" not in Pipeline().document()
    assert "sudachidict-core" in Pipeline(named=True).document()["names"]


def brute(texts, threshold):
    """Every pair counted, no sketch: what is near an earlier text that stays."""
    sets, out = [duplicates.shingles(text) for text in texts], {}
    for n in range(len(texts)):
        for m in range(n):
            if m not in out and len(sets[n] & sets[m]) / len(sets[n] | sets[m]) >= threshold:
                out[n] = m
                break
    return out


def variants(seed, count):
    """Texts, and beside many of them a copy with a few words changed."""
    draw, found = random.Random(seed), []
    for n in range(count):
        words = prose(seed * 1000 + n, 120).split()
        found.append(" ".join(words))
        for _ in range(n % 3):
            changed = list(words)
            for _ in range(draw.randrange(1, 6)):
                changed[draw.randrange(len(words))] = draw.choice(WORDS) + "x"
            found.append(" ".join(changed))
    return found


def test_near_duplicates_are_those_that_counting_every_pair_finds():
    texts = variants(7, 120)
    table = duplicates.near(duplicates.sketch(rows(*texts)))
    found, wanted = removed(table), brute(texts, duplicates.THRESHOLD)
    names = {f"d{n:05}" for n in wanted}
    assert len(wanted) > 60
    assert found.keys() <= names
    assert len(found) >= 0.95 * len(names)
    for name, (step, evidence) in found.items():
        a, b = (duplicates.shingles(texts[int(one[1:])]) for one in (name, evidence))
        assert step == "near"
        assert duplicates.jaccard(a, b) >= duplicates.THRESHOLD
        assert evidence not in found


def test_of_many_pages_of_one_form_each_is_compared_with_a_few(monkeypatch):
    form = " ".join(f"form{n}" for n in range(100))
    texts = [f"{form} " + " ".join(f"own{n}x{i}" for i in range(30)) for n in range(400)]
    seen = []
    monkeypatch.setattr(duplicates, "MOST", 4)
    monkeypatch.setattr(
        duplicates, "sorted", lambda found: seen.append(len(found)) or sorted(found), raising=False
    )
    assert removed(duplicates.near(duplicates.sketch(rows(*texts)))) == {}
    assert 10 < max(seen) <= 4 * duplicates.BANDS


def test_japanese_is_compared_by_characters():
    base = JA.format(n=1, m=2) * 2
    table = duplicates.near(
        duplicates.sketch(rows(base, base + "一文を足します。", JA.format(n=1, m=2)[::-1] * 2))
    )
    assert removed(table) == {"d00001": ("near", "d00000")}


def test_a_batch_without_a_row_left_goes_through():
    table = duplicates.sketch(rows())
    assert table.num_rows == 0
    out = rows("a", "b").set_column(3, "removed", pa.array(["language", "quality"]))
    assert removed(duplicates.near(duplicates.exact(duplicates.sketch(out)))) == {
        "d00000": ("language", None),
        "d00001": ("quality", None),
    }


PUNCTUATED = [
    *PLANTED,
    ("ipv6", "2606:4700:4700::1111"),
    ("phone", "(415) 555-0132"),
    ("phone", "415.555.0132"),
    ("phone", "1-800-555-0199"),
    ("phone", "03.1234.5678"),
]
MARKS = [*".,;:!?()[]<>\"'/*_=|-–—…。、「」", "...", ": ", ". ", ").", "--"]


@pytest.mark.parametrize(("kind", "value"), PUNCTUATED)
def test_no_punctuation_hides_a_finding(kind, value):
    for before in MARKS:
        for after in MARKS:
            text = f"It came from{before}{value}{after} Then it stopped."
            [(start, end, found_kind)] = pii.find(text)
            rest = text[:start] + text[end:]
            assert found_kind == kind, text
            assert not any(letter.isdigit() or letter == "@" for letter in rest), text


@pytest.mark.parametrize(
    "text", ["TEL(0312345678)", "電話「0312345678」", "郵便番号「100-0001」", "〒:100-0001"]
)
def test_punctuation_may_follow_a_label(text):
    assert len(pii.find(text)) == 1


@pytest.mark.parametrize("text", ["See clause 6.2.1.3.", "§ 7.5.3.1", "OID 1.3.6.1.4.1.", "on 01.02.2024"])
def test_numbered_clauses_and_dates_stay(text):
    assert pii.find(text) == []


@pytest.mark.parametrize(
    ("signal", "bound", "beyond", "exempt"),
    [
        ("length", 120, 119, set()),
        ("length", 2 << 20, (2 << 20) + 1, set()),
        ("mean_word", 3, 2.99, {"ja", "zh", "code"}),
        ("mean_word", 10, 10.01, {"ja", "zh", "code"}),
        ("symbols", 0.1, 0.101, {"ja", "zh"}),
        ("letters", 0.5, 0.499, {"code"}),
        ("repeated_lines", 0.3, 0.301, set()),
    ],
)
def test_a_text_is_removed_beyond_a_bound_that_holds_for_its_language(signal, bound, beyond, exempt):
    sound = {"length": 500, "mean_word": 5, "symbols": 0, "letters": 0.8, "repeated_lines": 0}

    assert fault(sound | {signal: bound}, "en") is None
    assert {
        code for code in ("en", "ja", "zh", "code") if not fault(sound | {signal: beyond}, code)
    } == exempt


def test_symbols_are_counted_by_word_letters_by_character_and_repeats_by_line():
    expected = {"length": 16, "mean_word": 2.75, "symbols": 0.5, "letters": 0.438, "repeated_lines": 0.333}
    assert signals("ab\n\n ab\n# cde...") == expected


def test_only_public_ipv6_addresses_and_whole_phone_numbers_are_personal():
    assert pii.find("2400:1234::1 or 2001:db8::1 or 2024:10:15") == [(0, 12, "ipv6")]
    assert pii.find("+44 20 7946 0958") == [(0, 16, "phone")]
    assert [count for count in range(20) if pii.international("+" + "4" * count)] == list(range(9, 16))


def test_a_my_number_is_valid_with_each_of_the_eleven_remainders():
    for body in map(str, range(12345678900, 12345678920)):
        assert pii.my_number(body + check_digit(body)), body


@pytest.mark.parametrize("after", [" BIC GEBABEBB", " EUR", " 2026 EUR", ""])
@pytest.mark.parametrize("number", ["BE68 5390 0754 7034", "ES9121000418450200051332"])
def test_a_short_word_in_capitals_hides_no_iban_before_it(number, after):
    assert pii.find(f"IBAN {number}{after}") == [(5, 5 + len(number), "iban")]
    assert pii.find(f"IBAN {number[:-1]}9{after}") == []


@pytest.mark.parametrize(
    ("number", "is_card"),
    [
        ("2221 0000 0000 0009", True),
        ("2720 9900 0000 0007", True),
        ("2220 0000 0000 0000", False),
        ("2721 0000 0000 0004", False),
        ("22210000000000", False),
    ],
)
def test_a_mastercard_number_may_begin_with_2221_to_2720(number, is_card):
    assert pii.find(number) == ([(0, len(number), "card")] if is_card else [])


def test_an_ipv4_address_is_personal_just_outside_each_private_range():
    public = ["172.15.1.1", "172.32.1.1", "192.169.1.1", "11.1.1.1", "223.1.1.255"]
    others = ["172.16.1.1", "172.31.1.1", "192.168.1.1", "10.1.1.1", "224.1.1.1", "8.8.8.0", "8.8.256.8"]

    assert [address for address in (*public, *others) if pii.find(address)] == public
