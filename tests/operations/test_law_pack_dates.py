"""A pack of rules is not dated in the future, and never takes the law back in time."""

import json
from datetime import date

import pytest
from tests.custody.parties import HOLD, stage

from mythos.errors import InputError, RegimeError
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.operations import keys
from mythos.operations.regimes import law_packs
from mythos.operations.trust import changes as trust_changes
from mythos.regimes.signed import Signed

DAY = 86_400


@pytest.fixture
def install(tmp_path):
    """Install a pack on 12 June, over one that is verified to 5 June. Dates are given as days of that month."""

    def run(ahead=0, reviewed=None, verified=5):
        rule = HOLD.replace("2026-06-01", str(date(2026, 6, verified)))
        reviewed_to = reviewed and date(2026, 6, reviewed)
        pack = Signed.of({"hold.yaml": rule}, "Order", estate.now.plus(ahead), owner.key, reviewed_to)

        (tmp_path / "pack").write_bytes(pack.to_bytes())
        law_packs.install(owner, tmp_path / "pack")

    with stage() as staged:
        estate = staged.estate()
        owner = estate.party("owner")
        estate.change(lambda root: trust_changes.add(owner, root, "owner", roles=["counsel"]))
        run(ahead=-2 * DAY)
        yield run


@pytest.mark.parametrize(
    ("accepted", "refused", "reason"),
    [
        ({"ahead": DAY}, {"ahead": DAY + 1}, "dated in the future"),
        ({"ahead": -DAY, "reviewed": 12}, {"ahead": -DAY, "reviewed": 13}, "after the pack was signed"),
        ({"verified": 13}, {"verified": 14}, "HOLD is verified"),
        ({"verified": 5}, {"verified": 4}, "HOLD is older"),
        ({"ahead": -2 * DAY}, {"ahead": -2 * DAY, "verified": 6}, "older than the installed"),
    ],
)
def test_each_date_has_its_limit(install, accepted, refused, reason):
    with pytest.raises(RegimeError, match=reason):
        install(**refused)

    install(**accepted)


def test_a_draft_overwrites_no_file(tmp_path):
    home = Home(tmp_path / "home")
    rule = law_packs.shipped().instruments[0].id
    [path] = law_packs.draft(home, tmp_path / "draft", [rule])
    path.write_text("edited")

    with pytest.raises(InputError, match="already has"):
        law_packs.draft(home, tmp_path / "draft", [rule])
    assert path.read_text() == "edited"


def test_no_pack_is_drafted_built_or_installed_from_nothing(tmp_path):
    party = Party(Home(tmp_path / "home"), "owner")

    with pytest.raises(InputError, match="no rule was named"):
        law_packs.draft(party.home, tmp_path, [])
    for folder, reason in ((None, "nothing to sign"), (tmp_path, "holds no instrument")):
        with pytest.raises(RegimeError, match=reason):
            law_packs.build(party, folder, "title", tmp_path / "pack")
    with pytest.raises(RegimeError, match="not signed"):
        law_packs.install(party, tmp_path)


@pytest.mark.parametrize("name", ["more.yaml", "more.yml"])
def test_a_pack_with_a_failing_case_is_not_signed(tmp_path, name):
    party = Party(Home(tmp_path / "home"), "owner")
    keys.new(party)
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
