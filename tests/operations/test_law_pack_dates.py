"""A pack of rules is not dated in the future, and never takes the law back in time."""

import json
from datetime import date
from types import SimpleNamespace

import pytest
from tests.estate import KEYS, WHEN

from mythos.errors import InputError, RegimeError
from mythos.home.law import keep
from mythos.home.layout import Home
from mythos.operations import law_packs
from mythos.regimes.pack import Edition
from mythos.regimes.signed import Signed

DAY = 86_400
IN_USE = SimpleNamespace(instruments=[SimpleNamespace(id="A", verified_to=date(2026, 6, 5))])


@pytest.fixture
def check(monkeypatch):
    """Check a pack on 12 June. Its records and its review are given as days of that month."""
    monkeypatch.setattr(law_packs, "rule_on", lambda *_: None)

    def is_accepted(ahead=0, reviewed=None, **records):
        days = {name: date(2026, 6, day) for name, day in records.items()}
        edition = Edition("t", (), WHEN.plus(ahead), days, reviewed and date(2026, 6, reviewed))
        return law_packs._check_dates(SimpleNamespace(edition=edition), IN_USE, WHEN)[1] == edition

    return is_accepted


@pytest.mark.parametrize(
    ("accepted", "refused", "reason"),
    [
        ({"ahead": DAY}, {"ahead": DAY + 1}, "dated in the future"),
        ({"ahead": -DAY, "reviewed": 12}, {"ahead": -DAY, "reviewed": 13}, "after the pack was signed"),
        ({"A": 13}, {"A": 5, "B": 14}, "B is verified"),
        ({"B": 1, "A": 5}, {"B": 1, "A": 4}, "A is older"),
    ],
)
def test_each_date_has_its_limit(check, accepted, refused, reason):
    assert check(**accepted)
    with pytest.raises(RegimeError, match=reason):
        check(**refused)


def test_only_a_later_pack_or_the_same_one_replaces_the_installed(tmp_path, monkeypatch):
    def replaced_by(title, seconds):
        pack = Signed.of({}, title, WHEN.plus(seconds), KEYS["owner"], None)
        return law_packs._law_to_replace(home, pack.edition(keys), pack)

    home = Home(tmp_path / "home")
    keys = [KEYS["owner"].verify_key]
    keep(home, Signed.of({}, "installed", WHEN, KEYS["owner"], None), keys)
    monkeypatch.setattr(law_packs, "law_of", lambda _: IN_USE)

    assert replaced_by("installed", 0) is replaced_by("other", 1) is IN_USE
    with pytest.raises(RegimeError, match="older"):
        replaced_by("other", 0)


def test_a_draft_overwrites_no_file(tmp_path):
    home = Home(tmp_path / "home")
    rule = law_packs.shipped().instruments[0].id
    [path] = law_packs.draft(home, tmp_path / "draft", [rule])
    path.write_text("edited")

    with pytest.raises(InputError, match="already has"):
        law_packs.draft(home, tmp_path / "draft", [rule])
    assert path.read_text() == "edited"


def test_no_pack_is_drafted_built_or_installed_from_nothing(tmp_path):
    party = SimpleNamespace(home=Home(tmp_path / "home"))

    with pytest.raises(InputError, match="no rule was named"):
        law_packs.draft(party.home, tmp_path, [])
    for folder, reason in ((None, "nothing to sign"), (tmp_path, "holds no instrument")):
        with pytest.raises(RegimeError, match=reason):
            law_packs.build(party, folder, "title", tmp_path / "pack")
    with pytest.raises(RegimeError, match="not signed"):
        law_packs.install(party, tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["more.yaml", "more.yml"])
def test_a_pack_with_a_failing_case_is_not_signed(tmp_path, name):
    party = SimpleNamespace(home=Home(tmp_path / "home"), key=KEYS["owner"])
    rule = law_packs.shipped().instruments[0].id
    law_packs.draft(party.home, tmp_path / "draft", [rule])
    case = {
        "id": "early",
        "date": "1900-01-01",
        "facts": {},
        "expect": [{"instrument": rule, "outcome": "applies"}],
    }
    (tmp_path / "draft" / "cases").mkdir()
    (tmp_path / "draft" / "cases" / name).write_text(json.dumps({"cases": [case]}))

    with pytest.raises(RegimeError, match="the case early fails"):
        law_packs.build(party, tmp_path / "draft", "title", tmp_path / "pack")
