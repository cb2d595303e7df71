"""`mythos regimes` as other programs call it."""

import json
import re
import subprocess
import sys
from datetime import date, timedelta
from pathlib import Path
from typing import Any, Self
from xml.etree import ElementTree as ET

import pytest
from click.testing import CliRunner, Result

from mythos._base.files import private_folder, write_private
from mythos.cli import cli
from mythos.errors import InputError, MythosError
from mythos.evidence.client import Appended
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Determination
from mythos.evidence.statement import Envelope
from mythos.units import Digest, Instant

MINE = Path(__file__).parent / "mine"
WEIGHTS = str(Digest.of(b"weights"))


def call(*argv: str) -> Result:
    return CliRunner().invoke(cli, ["regimes", *argv])


def answer(*argv: str) -> Any:
    result = call(*argv, "--json")
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout)


@pytest.fixture
def facts(tmp_path: Path) -> str:
    path = tmp_path / "facts.yaml"
    path.write_text(
        "us_state_nexus_ca: true\nops: 1.0e26\nrevenue_prev_year: 3000000000\norigin: JP\ndest: SG\n"
        "transfer: weights\nmeti_inform: true\nregion: kanto\n"
    )
    return str(path)


def test_a_refusal_to_name_owners_is_not_asked_for_again(tmp_path: Path) -> None:
    path = tmp_path / "facts.yaml"
    path.write_text("route: US:JP:weights\nfacts: {owner_refused: true}\n")
    printed = call("determine", str(path), "--on", "2026-12-21").stdout

    assert "owner_refused" not in re.findall(r"State them as: .*", printed)[0]
    assert "Set owner_refused to false once every customer has named its owners" in printed


def test_determine_prints_one_document(facts: str) -> None:
    result = call("determine", facts, "--on", "2026-02-01", "--json")
    body = json.loads(result.stdout)
    assert result.exit_code == 0
    assert "'region'" in result.stderr
    sb53 = next(one for one in body["instruments"] if one["id"] == "US-CA-SB53")
    assert (sb53["outcome"], sb53["verified_to"], sb53["obligations"]) == (
        "below_threshold",
        "2026-10-01",
        [],
    )
    assert {"clause", "fact", "saw", "comparator", "value", "words", "cite", "held"} <= sb53["trace"][
        0
    ].keys()
    assert sb53["trace"][-2]["comparator"] == "gt"
    assert body["barred"] is True


def test_determine_for_people_speaks_one_language_at_a_time(facts: str) -> None:
    shown = call("determine", facts, "--on", "2026-02-01").stdout
    assert shown.startswith("✗ Barred.")
    assert "applies  JP-FEFTA-INFORM" in shown
    assert "no lawyer has reviewed" in shown
    assert not re.search("[ぁ-んァ-ヶ]|US-CA-SB53 ", shown)
    japanese = call("determine", facts, "--on", "2026-02-01", "--language", "ja").stdout
    assert japanese.startswith("✗ 禁止。")
    assert "適用  JP-FEFTA-INFORM  経済産業省インフォーム(通知)\n" in japanese
    traced = call("determine", facts, "--on", "2026-02-01", "--trace").stdout
    assert "✗ 2 threshold: operations_with_base 1e26 > 1e26  “greater than 10^26" in traced


def test_determine_a_route(facts: str) -> None:
    body = answer("determine", facts, "--on", "2026-02-01", "--route", "US:US:none,US:JP:weights,JP:SG:api")
    outcomes = [{one["id"]: one["outcome"] for one in leg["instruments"]} for leg in body["legs"]]
    assert [leg["JP-FEFTA-INFORM"] for leg in outcomes] == ["out_of_scope", "out_of_scope", "applies"]


def test_a_fact_that_the_route_replaces_is_said(tmp_path: Path) -> None:
    path = tmp_path / "f.yaml"
    path.write_text("dest: KR\norigin: US\n")
    said = call("determine", str(path), "--on", "2026-02-01", "--route", "US:JP:api").stderr
    assert "replaces the fact dest (KR)" in said
    assert "the fact origin" not in said


def test_a_file_may_hold_facts_beside_a_route(root: Path) -> None:
    preset = str(root / "src" / "mythos" / "cli" / "presets" / "smollm2.yaml")
    body = answer("determine", preset, "--on", "2026-11-23")
    assert [(leg["from"], leg["to"], leg["act"]) for leg in body["legs"]] == [
        ("US", "JP", "weights"),
        ("JP", "JP", "api"),
    ]
    assert (body["barred"], body["needs"], body["review"]) == (False, [], [])


def test_a_fact_beside_facts_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "facts.yaml"
    path.write_text("name: a\nroute: US:JP:weights\nfacts: {weights: open}\nmeti_inform: true\n")
    result = call("determine", str(path), "--on", "2026-11-23")
    assert isinstance(result.exception, InputError)
    assert (result.exception.exit_status, result.exception.found) == (2, "meti_inform")
    path.write_text("name: a\nlicence: b\nsource: c\nroute: US:JP:weights\nfacts: {weights: open}\n")
    assert call("determine", str(path), "--on", "2026-11-23").exit_code == 0


def test_user_rules_are_labelled(facts: str) -> None:
    body = answer("determine", facts, "--on", "2026-05-01", "--regimes", str(MINE))
    mine = [one for one in body["instruments"] if one["user"]]
    assert [(one["id"], one["outcome"]) for one in mine] == [("MY-EXPORT-BOARD", "needs_fact")]
    assert "your rule" in call("determine", facts, "--on", "2026-05-01", "--regimes", str(MINE)).stdout


@pytest.mark.parametrize(
    "argv",
    [
        ("--on", "2026-02-30"),
        ("--on", "2026-06-12T17:21:00"),
        ("--on", "2026-02-01", "--route", "US"),
        ("--on", "2026-02-01", "--route", "us:jp:weights"),
        ("--on", "2026-02-01", "--route", "US:JP:parcel"),
        ("--on", "2026-02-01", "--append"),
    ],
)
def test_wrong_calls_are_refused(facts: str, argv: tuple[str, ...]) -> None:
    result = call("determine", facts, *argv)
    assert isinstance(result.exception, MythosError)
    assert result.exception.exit_status == 2
    assert result.exception.expected


def test_cases_exit_status_says_whether_all_held(tmp_path: Path) -> None:
    good = str(MINE / "cases" / "board.yaml")
    assert answer("cases", good, "--regimes", str(MINE)) == {"checked": 5, "passed": 5, "failed": []}
    bad = call("cases", good, "--json")
    assert bad.exit_code == 1
    body = json.loads(bad.stdout)
    assert (body["passed"], body["failed"][0]["got"]) == (0, "unknown instrument")
    assert body["failed"][1].keys() == {"case", "variant", "instrument", "expected", "got"}


def test_lint(tmp_path: Path) -> None:
    assert answer("lint", str(MINE)) == {"problems": []}
    (tmp_path / "rule.yaml").write_text(
        (MINE / "in-house.yaml").read_text(encoding="utf-8"), encoding="utf-8"
    )
    result = call("lint", str(tmp_path))
    assert result.exit_code == 1
    assert "no case before 2026-04-01" in result.stdout


def test_sweep_draws_and_tabulates(facts: str, tmp_path: Path) -> None:
    out = tmp_path / "sweep.svg"
    body = answer("sweep", facts, "--on", "2026-02-01", "--out", str(out))
    assert body["picture"] == str(out)
    assert body["instruments"]["US-CA-SB53"]["compute"][-1] == {"operations": "> 1e26", "outcome": "applies"}
    ET.parse(out)
    assert "US-CA-SB53" in call("sweep", facts, "--on", "2026-02-01").stdout


def test_diff_list_and_facts() -> None:
    changed = answer("diff", "--from", "2026-12-31", "--to", "2027-01-01")["changes"]
    assert [one["instrument"] for one in changed] == [
        "US-IL-SB315",
        "US-IL-SB315-LARGE",
        "US-NY-RAISE",
        "US-NY-RAISE-LARGE",
    ]
    assert call("diff", "--from", "2020-01-01", "--to", "2020-01-02").stdout == "nothing changed\n"
    assert len(answer("list")["instruments"]) > 30
    assert answer("facts")["weights"]["one_of"] == ["open", "closed"]
    assert "ops: null" in call("facts").stdout


def test_diff_for_the_facts_of_a_case(tmp_path: Path) -> None:
    path = tmp_path / "chip.yaml"
    path.write_text(
        "{subject_to_ear: true, item: gpu, tops: 1979, bits: 8, die_mm2: 814, datacenter: true,"
        " recipient_hq: SG, recipient_foreign: true, transfer: hardware, site_tpp: 1000, serves_d5: false}",
        encoding="utf-8",
    )
    asked = ("--from", "2026-11-01", "--to", "2026-12-21", "--facts", str(path), "--route", "US:SG:hardware")
    changed = {one["instrument"]: (one["was"], one["becomes"]) for one in answer("diff", *asked)["changes"]}
    assert changed == {
        "US-EAR-3A090-NAMED": ("not_in_force", "applies"),
        "US-EAR-3A090-WORLDWIDE": ("applies_not_enforced", "not_in_force"),
        "US-EAR-740.27-AIA": ("out_of_scope", "not_in_force"),
        "US-EAR-744.24": ("not_in_force", "below_threshold"),
        "US-EAR-744.24-SERVICE": ("not_in_force", "out_of_scope"),
        "US-EAR-744.23-MAIN-USER": ("not_in_force", "out_of_scope"),
        "US-EAR-4E091": ("out_of_scope", "not_in_force"),
    }
    assert call("diff", "--from", "2026-01-01", "--to", "2026-02-01", "--route", "US:SG").exit_code == 2


def test_the_printed_facts_are_a_question_that_states_nothing(tmp_path: Path) -> None:
    path = tmp_path / "facts.yaml"
    path.write_text(call("facts").stdout, encoding="utf-8")
    body = answer("determine", str(path), "--on", "2026-11-23")
    assert body["unknown_facts"] == []
    assert "transfer" in body["needs"]


class FakeLog:
    entries: dict[str, bytes] = {}  # noqa: RUF012

    def __init__(self, address: str) -> None:
        self.address = address

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        return None

    def append(self, entries: list[bytes], key: str) -> list[Appended]:
        assert self.entries.setdefault(key, entries[0]) == entries[0]
        return [Appended(len(self.entries) - 1, bytes(32), len(self.entries))]


def test_append_signs_keeps_the_document_and_acts_once(
    facts: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = tmp_path / "home"
    key = SigningKey.generate("owner")
    for folder in (home, home / "owner", home / "owner" / "keys"):
        private_folder(folder)
    write_private(home / "owner" / "keys" / "owner.key", key.to_text().encode())
    monkeypatch.setattr("mythos.home.party.LogClient", FakeLog)
    monkeypatch.setattr(FakeLog, "entries", {})
    argv = (
        "determine",
        facts,
        "--on",
        "2026-02-01",
        "--append",
        "--weights",
        WEIGHTS,
        "--name",
        "m",
        "--home",
        str(home),
    )
    first, second = answer(*argv), answer(*argv)
    assert first == second
    assert len(FakeLog.entries) == 1
    envelope = Envelope.parse(next(iter(FakeLog.entries.values())))
    statement = envelope.statement()
    made = Determination.of(statement)
    assert envelope.verify([key.verify_key])
    assert str(statement.subjects[0].digest) == WEIGHTS
    assert made.barred
    assert [(leg.from_, leg.to, leg.act) for leg in made.legs] == [("JP", "SG", "transfer")]
    kept = Path(first["path"]).read_bytes()
    assert Digest.of(kept) == made.document == Digest.parse(first["document"])
    assert json.loads(kept)["date"] == "2026-02-01"


def test_weights_that_no_log_knows_are_refused(facts: str, tmp_path: Path) -> None:
    argv = ("--on", "2026-02-01", "--append", "--weights", "mine", "--name", "m", "--home", str(tmp_path))
    assert isinstance(call("determine", facts, *argv).exception, MythosError)


@pytest.mark.parametrize("verb", ["cases", "lint"])
@pytest.mark.slow
def test_the_shell_sees_the_exit_status(tmp_path: Path, verb: str) -> None:
    path = tmp_path / "cases.yaml"
    path.write_text(
        "cases:\n- {id: a, date: 2026-02-01, facts: {us_state_nexus_ca: true, ops: 1}, "
        "expect: [{instrument: US-CA-SB53, outcome: applies}]}\n"
    )
    mine = tmp_path / "mine"
    mine.mkdir()
    (mine / "rule.yaml").write_bytes((MINE / "in-house.yaml").read_bytes())
    program = "from mythos.cli import main; main()"
    argv = [str(path)] if verb == "cases" else [str(mine)]
    done = subprocess.run(
        [sys.executable, "-c", program, "regimes", verb, *argv], capture_output=True, check=False
    )
    assert done.returncode == 1, done.stderr


def test_diff_shows_a_change_on_one_leg_and_warns_of_a_misspelt_fact(tmp_path: Path) -> None:
    path = tmp_path / "chip.yaml"
    path.write_text(
        "{subject_to_ear: true, item: gpu, tops: 1979, bits: 8, datacenter: true, recipient_hq: JP, site_tp: 1}"
    )
    result = call(
        "diff",
        "--from",
        "2026-11-18",
        "--to",
        "2026-11-19",
        "--facts",
        str(path),
        "--route",
        "US:JP:hardware,JP:SG:hardware",
    )
    assert "JP:SG:hardware  US-EAR-3A090-NAMED  not_in_force → applies" in result.stdout
    assert "needs serves_d5, site_tpp" in result.stdout
    assert "out_of_scope" not in result.stdout
    assert "'site_tp'" in result.stderr


def test_the_law_is_old_from_the_61st_day_after_its_newest_source() -> None:
    newest = max(date.fromisoformat(one["verified_to"]) for one in answer("list")["instruments"])
    assert f"verified to {newest}" in call("list").stdout
    for days in (60, 61):
        result = call("diff", "--from", str(newest), "--to", str(newest + timedelta(days)))
        assert ("more than 60 days" in result.stderr) is (days == 61)


@pytest.mark.parametrize("route", ["US:JP", "US:DE", "FR:SG,SG:JP:api"])
def test_the_facts_of_a_route_are_written_with_all_that_it_needs(route, tmp_path):
    path = tmp_path / "facts.yaml"
    assert call("facts", "--route", route, "--out", str(path)).exit_code == 0
    written = path.read_text(encoding="utf-8")
    asked = set(re.findall(r"(\w+): null", written))
    assert len(asked) <= 50
    today = str(Instant.now().datetime.date())
    for word in ("null", "true", "false"):
        path.write_text(re.sub(r"null(?= +# true)", word, written), encoding="utf-8")
        assert set(answer("determine", str(path), "--on", today)["needs"]) <= asked, word
    assert call("facts", "--route", route, "--out", str(path)).exit_code != 0
    assert "false " in path.read_text(encoding="utf-8")
