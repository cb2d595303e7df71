"""Counsel builds, signs and installs a pack; nothing else replaces the installed law."""

import json
import random
from dataclasses import replace
from datetime import date, timedelta

import pytest
from click.testing import CliRunner
from tests.estate import KEYS, settled

from mythos.access.served import rule_on
from mythos.cli import cli
from mythos.data.pack import HERE as DATA
from mythos.data.pack import read_pack
from mythos.errors import MythosError, RegimeError
from mythos.evidence.statement import Envelope, Subject, predicate_type
from mythos.home.law import keep, law_file, law_of
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.regimes import Leg, shipped
from mythos.regimes.changes import amendments
from mythos.regimes.determine import state_of
from mythos.regimes.pack import HERE, Edition, amended
from mythos.regimes.signed import Signed
from mythos.units import Digest, Instant

NOW = Instant.parse("2026-12-26T00:00:00Z")
EDITION = Edition("test", ("owner",), NOW)
AFFILIATES = (HERE / "instruments" / "us-ear-affiliates.yaml").read_text(encoding="utf-8")
ENDED = AFFILIATES.replace("state: needs_review", "state: in_force")
ALWAYS = ENDED.replace("2027-01-10", "2026-11-11")


def mythos(home, *argv):
    result = CliRunner().invoke(cli, [*map(str, argv), "--home", str(home.path), "--json"])
    return json.loads(result.stdout) if result.exit_code == 0 else result.exception


@pytest.fixture
def home():
    with settled() as served:
        yield served.home


def name_counsel(home, out):
    mythos(home, "trust", "add", "owner", "--role", "counsel", "--out", out)
    signed = out.with_suffix(".signed")
    mythos(home, "trust", "sign", out, "--out", signed)
    assert isinstance(mythos(home, "trust", "sign", signed, "--as", "approver-a", "--publish"), dict)


def test_counsel_supersedes_a_record_and_no_bad_pack_replaces_it(home, tmp_path):
    folder, first, second = tmp_path / "law", tmp_path / "first.pack", tmp_path / "second.pack"
    mythos(home, "regimes", "pack", "draft", folder, "US-EAR-AFFILIATES")
    for text, out in ((AFFILIATES, first), (ALWAYS, second)):
        (folder / "us-ear-affiliates.yaml").write_text(text, encoding="utf-8")
        built = mythos(home, "regimes", "pack", "build", folder, "--title", "Counsel", "--out", out)
        assert isinstance(built, dict), built

    def refused(data):
        (tmp_path / "bad.pack").write_bytes(data)
        return mythos(home, "regimes", "pack", "install", tmp_path / "bad.pack").code

    assert refused(second.read_bytes()) == "pack_publisher"
    name_counsel(home, tmp_path / "next.json")
    table = tmp_path / "customers.csv"
    table.write_text("customer,country,headquarters,listed_owner_share\nOwned,JP,JP,0.6\nFree,JP,JP,0\n")
    result = mythos(home, "regimes", "pack", "install", second, "--customers", table)
    assert isinstance(result, dict), result
    assert [row["customer"] for row in result["affected"]] == ["Owned"]
    assert mythos(home, "regimes", "list")["edition"]["title"] == "Counsel"

    kept, data = law_file(home).read_bytes(), second.read_bytes()
    stranger = Signed.of({"a.yaml": ALWAYS}, "x", Instant.now(), KEYS["host"])
    assert refused(first.read_bytes()) == "pack_older"
    assert refused(data.replace(b"in_force", b"in_farce")) == "pack_altered"
    assert refused(data.partition(b"\n")[2]) == "pack_unsigned"
    assert refused(stranger.to_bytes()) == "pack_publisher"
    assert law_file(home).read_bytes() == kept
    assert law_of(home)["US-EAR-AFFILIATES"].at(date(2027, 1, 10)).state == "in_force"


def test_a_second_publisher_reads_the_pack_before_it_signs(home, tmp_path):
    file = tmp_path / "law.pack"
    signed = Signed.of({"a.yaml": ENDED}, "Counsel", NOW, Party(home, "owner").key)
    file.write_bytes(signed.to_bytes())
    argv = ["regimes", "pack", "sign", str(file), "--as", "approver-a", "--home", str(home.path), "--digest"]
    refused = CliRunner().invoke(cli, [*argv, "sha256:" + "0" * 64])
    assert (refused.exception.code, file.read_bytes()) == ("digest", signed.to_bytes())
    assert ENDED.strip() in refused.stderr
    assert CliRunner().invoke(cli, [*argv, refused.stderr.split()[-1]]).exit_code == 0
    assert len(Signed.parse(file.read_bytes()).envelope.signers) == 2


def test_a_changed_byte_is_refused_and_a_damaged_installation_is_not_passed_over(tmp_path):
    key, rng = KEYS["owner"], random.Random(1)
    signed = Signed.of({"a.yaml": ENDED}, "x", NOW, key)
    data = signed.to_bytes()
    for at in rng.sample(range(len(data)), 200):
        with pytest.raises(MythosError):
            Signed.parse(data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]).edition([key.verify_key])
    keep(Home(tmp_path), replace(signed, body=signed.body + b" "), [key.verify_key])
    with pytest.raises(RegimeError, match="cannot be used"):
        law_of(Home(tmp_path))


def test_a_newer_program_s_record_wins_over_a_pack_s():
    old = ENDED.replace("verified_to: 2026-11-18", "verified_to: 2026-01-01")
    assert amended({"a.yaml": old.encode()}, EDITION)["US-EAR-AFFILIATES"] == shipped()["US-EAR-AFFILIATES"]


def test_lists_and_coverage_are_amended_for_every_reader():
    places = 'us-ear-d5-macau: {cite: c, source: s, checked_on: "2026-12-26", confidence: H, codes: [KY]}'
    coverage = "VN: {export_models: {instruments: [US-EAR-746]}}"
    pack = amended({"places.yaml": places.encode(), "coverage.yaml": coverage.encode()}, EDITION)
    assert rule_on(date(2026, 12, 26), pack).countries == {"KY"}
    assert pack.coverage.keys() == {*shipped().coverage, "VN"}
    assert read_pack(DATA / "jp", law=pack).digest != read_pack(DATA / "jp").digest
    assert (
        read_pack(DATA / "jp", law=amended({"a.yaml": ENDED.encode()}, EDITION)).digest
        == read_pack(DATA / "jp").digest
    )
    with pytest.raises(RegimeError, match="no instrument"):
        amended({"coverage.yaml": coverage.replace("746", "0").encode()}, EDITION)


@pytest.mark.parametrize(
    ("share", "until", "expected"),
    [
        ("0.5", 10, [("applies", ())]),
        (None, 10, [("in_force", ("listed_owner_share",))]),
        ("0.5", 9, []),
        ("0", 31, []),
    ],
)
def test_a_grant_is_affected_if_it_lasts_until_the_stay_ends(share, until, expected):
    facts, pack = (
        {"subject_to_ear": True, "listed_owner_share": share},
        amended({"a.yaml": ENDED.encode()}, EDITION),
    )
    found = amendments(
        [Leg("US", "JP", "weights", facts)], date(2026, 12, 26), date(2027, 1, until), shipped(), pack
    )
    assert [(change.becomes, change.needs) for change in found] == expected


def test_counsel_signs_a_review_once_and_copies_no_record(home, tmp_path):
    out, facts = tmp_path / "review.pack", tmp_path / "facts.yaml"
    facts.write_text("route: US:JP:weights\nfacts: {}\n")
    today = Instant.now().datetime.date()

    def build(day):
        return mythos(
            home, "regimes", "pack", "build", "--reviewed-to", day, "--title", "Review", "--out", out
        )

    assert "after the pack was signed" in build(today + timedelta(3)).message
    assert (build(today)["records"], build(today)["reviewed_to"]) == ([], str(today))
    name_counsel(home, tmp_path / "next.json")
    assert mythos(home, "regimes", "pack", "install", out)["affected"] == []
    result = mythos(home, "regimes", "determine", facts, "--on", today)
    assert result["law"] == {"line": f"Counsel has reviewed these rules to {today}.", "warning": False}
    assert mythos(home, "regimes", "determine", facts, "--on", today + timedelta(61))["law"]["warning"]


def test_a_review_covers_the_dates_before_it_and_only_the_rules_that_were_reviewed():
    key, day = KEYS["owner"], date(2027, 1, 12)
    signed = Signed.of({}, "x", NOW, key, day)
    assert not state_of(signed.open([key.verify_key]), day).law_warns

    review = signed.envelope.statement()
    other_law = {"reviewedLaw": str(Digest.of(b"another release"))}
    review = replace(review, predicate=review.predicate | other_law)
    pack = replace(signed, envelope=Envelope.sign(review, key)).open([key.verify_key])
    assert "no lawyer has reviewed" in state_of(pack, day).law_line("en")
    assert "does not count" in str(pack.edition)


def test_one_amended_record_does_not_make_the_whole_law_recent():
    newer = ENDED.replace("verified_to: 2026-11-18", "verified_to: 2027-03-01")
    assert "more than 60 days" in state_of(
        amended({"a.yaml": newer.encode()}, EDITION), date(2027, 3, 1)
    ).law_line("en")
    assert (
        amended({"a.yaml": (HERE / "instruments" / "us-ear-744.16.yaml").read_bytes()}, EDITION).current_to
        == shipped().current_to
    )


def test_an_amendment_of_only_a_connective_may_affect_a_grant():
    text = (HERE / "instruments" / "us-ear-744.24.yaml").read_bytes()
    pack = amended({"a.yaml": text.replace(b"all_of", b"any_of")}, EDITION)

    legs = [Leg("US", "JP", "hardware")]
    changes = amendments(legs, date(2026, 12, 26), date(2027, 1, 9), shipped(), pack)
    assert [change.instrument for change in changes] == ["US-EAR-744.24"]


def test_only_a_pack_of_law_that_a_publisher_signed_is_opened():
    key = KEYS["owner"]
    pack = Signed.of({}, "Counsel", NOW, key)
    statement = pack.envelope.statement()

    with pytest.raises(RegimeError) as refusal:
        pack.open([KEYS["host"].verify_key])
    assert refusal.value.code == "pack_publisher"

    for change, fault in (
        ({"predicate_type": predicate_type("grant")}, "not a pack of law"),
        ({"subjects": (*statement.subjects, Subject("more", Digest.of(b"")))}, "not a pack of law"),
        ({"subjects": (Subject("Counsel", Digest.of(b"{")),)}, "not JSON"),
    ):
        envelope = pack.envelope.sign(replace(statement, **change), key)
        with pytest.raises(RegimeError, match=fault):
            Signed(envelope, b"{").open([key.verify_key])
