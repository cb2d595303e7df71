"""What the commands about trust, law, compute and use print and write for a person."""

import json
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.estate import (
    FIRST,
    KEYS,
    POLICY_TEXT,
    ROOT,
    WEIGHTS,
    WHEN,
    WITNESSES,
    ZERO,
    key,
    signed,
)

from mythos._base.files import write_private
from mythos.compute import Counts, Ledger, Work
from mythos.compute.declare import untrained
from mythos.errors import InputError
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import encode64
from mythos.evidence.statement import Subject
from mythos.operations.trust_changes import Draft

FORMAT_2 = replace(
    ROOT,
    notice_seconds=60,
    without=(),
    witness_organisations={
        witness.id: name for witness, name in zip(WITNESSES, ("Ministry", "Hub KK"), strict=True)
    },
)


def test_an_upgrade_takes_the_notice_the_veto_and_the_organisations(mythos, memory_log, stand_in):
    asked = stand_in("operations.trust.upgrade", SimpleNamespace(version=3, notice_seconds=60))

    result = mythos("trust upgrade --notice 60 --veto Ministry --organisation witness=Clinic --json").json

    assert (result["version"], result["notice"]) == (3, 60)
    assert (asked.notice, asked.veto, asked.organisations) == (60, ("Ministry",), {"witness": "Clinic"})


def test_a_template_never_replaces_stated_facts(mythos):
    assert mythos("regimes facts --out facts.yaml").out.startswith("wrote facts.yaml")
    assert "ops: null" in Path("facts.yaml").read_text(encoding="utf-8")

    with pytest.raises(InputError, match="a exists"):
        mythos("regimes facts --out a")
    assert Path("a").read_bytes() == b""


@pytest.mark.parametrize("half", ["--name m", f"--weights {ZERO}"])
def test_a_logged_determination_needs_both_weights_and_name(mythos, half):
    Path("facts.yaml").write_text("ops: 1")

    with pytest.raises(InputError, match="--append needs the model"):
        mythos(f"regimes determine facts.yaml --on 2026-02-01 --append {half}")


def test_a_failed_case_is_named_with_both_outcomes_and_its_unknown_facts(mythos):
    Path("cases.yaml").write_text(
        "cases:\n- {id: a, date: 2026-02-01, facts: {us_state_nexus_ca: true, ops: 1, mistyped: 1}, "
        "expect: [{instrument: US-CA-SB53, outcome: applies}]}\n"
    )

    result = mythos("regimes cases cases.yaml")

    assert (result.status, result.out) == (1, "0 of 1 outcomes as expected\n")
    assert "a: US-CA-SB53 is below_threshold, expected applies" in result.err
    assert "mistyped" in result.err


def test_changes_in_rules_that_never_apply_are_only_counted(mythos):
    Path("facts.yaml").write_text(
        "{subject_to_ear: true, item: gpu, tops: 1979, bits: 8, die_mm2: 814, datacenter: true,"
        " recipient_hq: SG, recipient_foreign: true, transfer: hardware, site_tpp: 1000, serves_d5: false}"
    )

    shown = mythos(
        "regimes diff --from 2026-11-01 --to 2026-12-21 --facts facts.yaml --route US:SG:hardware"
    ).out

    assert "US-EAR-3A090-NAMED  not_in_force → applies  (" in shown
    assert "US-EAR-744.24-SERVICE" not in shown
    assert shown.endswith("neither before nor after: 5 (see --json)\n")


@pytest.mark.parametrize(
    ("options", "days"),
    [("", ["2023-10-01", "2028-01-01"]), ("--from 2025-01-01 --to 2027-01-01", ["2025-01-01", "2027-01-01"])],
)
def test_a_sweep_covers_the_chosen_days_and_keeps_its_two_panels_apart(mythos, stand_in, options, days):
    row = SimpleNamespace(instrument=SimpleNamespace(id="R"), alive=True)
    row.time = [SimpleNamespace(says="June", outcome="excluded")]
    row.compute = [SimpleNamespace(says="> 1", outcome="applies")]
    asked = stand_in("operations.regimes.sweep_over", [row])
    Path("facts.yaml").write_text("ops: 1")

    result = mythos(f"regimes sweep facts.yaml --on 2026-02-01 --out s.svg {options} --json").json

    assert [str(day) for day in asked.days] == days
    assert (result["on"], result["picture"]) == ("2026-02-01", "s.svg")
    assert result["instruments"]["R"] == {
        "time": [{"from": "June", "outcome": "excluded"}],
        "compute": [{"operations": "> 1", "outcome": "applies"}],
    }


def test_a_whole_log_gives_no_lower_bound_and_invents_no_parameters(mythos):
    Path("a").write_text(
        "[step=8/8,epoch=1]\n throughput/total petaflops=2.500\n throughput/total tokens=4,096\n"
    )

    assert mythos("compute import a").out.startswith(f"{25 * 10**14} FLOP")
    assert mythos("compute import a --json").json["parameters"] is None


@pytest.mark.parametrize(("held", "word"), [(None, "not known"), (False, "False")])
def test_a_lineage_tells_an_unknown_limit_from_a_decided_one(mythos, stand_in, held, word):
    limit = {"words": "a third", "comparator": "gt", "held": held, "cite": "Art. 3"}
    change = {"added": 2, "before": 7, "limits": [limit]}
    lineage = {
        "complete": True,
        "total": 9,
        "parts": [],
        "needs": [],
        "review": ["why"],
        "modification": change,
    }
    stand_in("operations.compute.lineage", lineage)

    lines = mythos(f"compute lineage {ZERO}").out.splitlines()

    assert lines == ["9 FLOP", "  open: why", "added 2 to 7", f"  a third: {word} (Art. 3)"]


@pytest.mark.parametrize(("recorded", "different"), [(4, 1), (5, 0), (6, 1)])
def test_a_recount_fails_if_a_day_differs_either_way(mythos, stand_in, recorded, different):
    days = [{"day": "2026-11-01", "receipts": 5, "recorded": recorded}]
    stand_in("operations.site_report.SiteFiles.recount", days)

    result = mythos("access served recount a --json")

    assert (result.status, result.json) == (different, {"days": days, "different": different})
    assert f"5 by receipts {recorded} recorded" in " ".join(mythos("access served recount a").out.split())


def test_the_performance_of_a_device_is_its_operations_times_its_bits(mythos):
    devices = mythos("access served devices --json").json["devices"]

    assert devices
    for device in devices:
        assert device["tpp"] == pytest.approx(float(device["tops"]) * int(device["bits"]), abs=1)


def test_tasks_are_of_the_chosen_kind_and_borrow_only_column_names(mythos):
    Path("orders.csv").write_text("harbour,crates,barrels\nSECRET,1,2\n")

    result = mythos("data synthesise --out tasks --kind table --count 6 --like orders.csv --json").json
    tasks = Path(result["documents"]).read_text(encoding="utf-8").splitlines()

    assert len(tasks) == 6
    for task in tasks:
        assert any(column in task for column in ("harbour", "crates", "barrels"))
        assert "SECRET" not in task


def test_marked_copies_are_listed_with_their_hub_and_original(mythos, stand_in):
    assert mythos("mark list").out.startswith("No marked copies.")

    copy = SimpleNamespace(name="m", hub="tokyo", weights="marked", original="plain", to_dict=dict)
    stand_in("cli.mark.Registry.copies", [copy])

    assert mythos("mark list").out == "m for tokyo: marked, from plain\n"


def test_the_card_of_a_pod_is_shown_with_its_country_and_key(mythos, stand_in):
    card = SimpleNamespace(country="JP", keys=[SimpleNamespace(vkey="KEY")], to_dict=dict)
    asked = stand_in("cli.pod.manage.card", card)

    assert mythos("pod card unix:pod --organisation Operator --out c").out.endswith("in JP: KEY\n")
    assert (asked.url, asked.organisation, asked.out) == ("unix:pod", "Operator", Path("c"))


def test_a_policy_for_a_newcomer_is_written_where_asked(mythos, memory_log):
    assert mythos("trust policy --out new --json").json == {"path": "new", "policy": POLICY_TEXT}
    assert Path("new").read_text() == POLICY_TEXT


def test_a_rotation_builds_on_an_earlier_draft_and_names_who_will_not_sign(mythos, memory_log, stand_in):
    stand_in("operations.trust_changes.in_force", (FORMAT_2, []))
    successor = key("host", family="next")
    mythos.home.key("host").unlink()
    write_private(mythos.home.key("host"), successor.to_text().encode())
    mythos("trust add host --role data-holder --out first")

    shown = mythos("trust rotate host --draft first --without Ministry --out next").out
    draft = json.loads(Path("next").read_text())

    assert shown == f"next: version 2; {successor.id} replaces {KEYS['host'].id}\n"
    assert successor.id in draft["roles"]["data-holder"]["keys"]
    assert draft["without"] == ["Ministry"]


def test_who_will_not_sign_is_taken_from_an_earlier_draft_but_not_from_the_root_in_force(
    mythos, memory_log, stand_in
):
    stand_in("operations.trust_changes.in_force", (replace(FORMAT_2, without=("Hub KK",)), []))

    mythos("trust add host --role data-holder --without Ministry --out next")
    mythos("trust add host --role sandbox --draft next --out next")

    assert json.loads(Path("next").read_text())["without"] == ["Ministry"]


def test_a_saved_copy_of_the_root_in_force_leaves_nobody_out(mythos, memory_log, stand_in):
    current = replace(FORMAT_2, without=("Ministry",))
    stand_in("operations.trust_changes.in_force", (current, []))
    Path("next").write_text(json.dumps(current.to_dict()))

    mythos("trust add host --role sandbox --draft next --out next")

    assert not json.loads(Path("next").read_text()).get("without")


def test_a_root_without_a_notice_period_cannot_leave_an_organisation_out(mythos, memory_log, stand_in):
    stand_in("operations.trust_changes.in_force", (ROOT, []))

    with pytest.raises(InputError, match="format 1 has none"):
        mythos("trust add host --role data-holder --without Ministry --out next")
    assert not Path("next").exists()


def test_an_enactment_keeps_the_organisations_that_did_not_sign(mythos, memory_log, stand_in):
    stand_in("operations.trust_changes.enact", Draft(replace(FORMAT_2, version=2, without=("Ministry",))))

    mythos("trust enact a --out now")

    assert json.loads(Path("now").read_text())["without"] == ["Ministry"]


def test_an_announced_trust_root_is_shown_apart_from_the_one_in_force(mythos, memory_log, stand_in):
    stand_in("operations.trust.in_force", (ROOT, [replace(ROOT, version=987654)]))

    current, announced = mythos("trust show").out.split("ANNOUNCED, not in force:")

    assert "987654" in announced
    assert "987654" not in current


def test_a_proof_is_found_by_the_hash_of_its_entry(mythos, memory_log, stand_in):
    entry = signed(untrained(WHEN, WHEN), Subject("model", WEIGHTS))
    memory_log.append([entry])
    proof = f"c2sp.org/tlog-proof@v1\nindex 1\n{encode64(leaf_hash(FIRST))}\n\n{memory_log.checkpoint()}"
    stand_in("evidence.client.LogClient.proof", proof)

    assert mythos(f"log proof {leaf_hash(entry).hex()[:16]} --json").json["index"] == 1
    assert Path("1.tlog-proof").read_text(encoding="utf-8") == proof
    with pytest.raises(InputError, match="no such entry"):
        mythos(f"log proof {ZERO}")


def test_a_ledger_that_is_cut_short_unsigned_or_one_of_two_is_remarked_on(mythos):
    with Ledger.create(Path("first"), run="r", rank=0, world=2) as ledger:
        ledger.append(Work(Counts(forward=10, model=30)))
    with Path("first").open("ab") as file:
        file.write(b'{"s')

    result = mythos(f"compute ledger first --key {KEYS['owner'].verify_key}")

    assert result.status == 1
    assert "first: a last line of 3 bytes was cut short" in result.err
    assert "no ledger of r: 1: the total is too low" in result.err
    assert "no line of first is signed" in result.err


def test_one_ledger_with_an_uncounted_operator_makes_the_total_incomplete(mythos):
    for name, operators in (("first", ()), ("second", ("x::y",))):
        with Ledger.create(Path(name), run=name) as ledger:
            ledger.append(Work(Counts(forward=10, model=30), unregistered=operators))

    assert mythos("compute ledger first --json").json["complete"]
    assert not mythos("compute ledger first second --json").json["complete"]


def test_a_directory_tells_inactive_users_from_deleted_ones_and_names_only_known_facts(mythos, stand_in):
    members = []
    stand_in("operations.people.members", members)
    assert mythos("access directory users shop").out == "no users yet\n"

    for user_name, country in (("ann", "JP"), ("", None)):
        facts = SimpleNamespace(_asdict={"country": country, "employer": None}.copy)
        person = SimpleNamespace(id="p", facts=facts, verified_until="June", to_dict=dict)
        members.append(SimpleNamespace(person=person, active=False, user_name=user_name))

    assert (
        mythos("access directory users shop").out == "p  inactive  country until June\np  deleted  no facts\n"
    )
