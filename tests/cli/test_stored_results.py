"""Commands store and log exactly what their options name: marked copies, admitted data and API keys."""

import json
import sys
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest
from tests.estate import WEIGHTS
from tests.marks.attacks import save

from mythos.errors import InputError
from mythos.evidence.statement import Envelope
from mythos.hub.storage.store import open_store
from mythos.units import Instant
from mythos.weights import identify


@pytest.fixture
def marked(mythos, memory_log):
    """The result of sealing a small model with a mark for the hub `tokyo`."""
    Path("model").mkdir()
    Path("model/config.json").write_text("{}")
    weights = np.random.default_rng(0).standard_normal((128, 128), np.float32)
    save(Path("model/model.safetensors"), {"model.layers.0.mlp.up_proj.weight": weights})
    return mythos("seal model --out sealed --hub tokyo --mark --json").json


def test_a_hubs_copy_is_made_again_bit_for_bit_and_traced_to_that_hub(mythos, marked):
    mythos("mark copy --original model --hub tokyo --out copy")

    assert (str(identify(Path("copy")).root), Path("copy").stat().st_mode & 0o777) == (
        marked["weights"],
        0o700,
    )
    assert marked["original"] == str(identify(Path("model")).root) != marked["weights"]

    leak = mythos("mark find copy --original model --hub osaka --json")
    assert (leak.status, leak.json["hubs"], len(leak.json["scores"])) == (0, ["tokyo"], 2)


def test_the_original_is_traced_to_nobody(mythos, marked):
    assert mythos("mark find model --original model").status == 1


def test_no_copy_is_made_for_another_hub_over_a_file_or_inside_the_original(mythos, marked):
    refused = {
        "osaka --out copy": "no marked copy",
        "tokyo --out a": "exists",
        "tokyo --out model/c": "inside",
    }

    for options, reason in refused.items():
        with pytest.raises(InputError, match=reason):
            mythos(f"mark copy --original model --hub {options}")


@pytest.mark.parametrize(("options", "status", "logged"), [("JP", 0, 1), ("JP --no-log", 0, 0), ("US", 1, 0)])
def test_data_is_admitted_and_logged_only_where_its_record_allows(
    mythos, memory_log, options, status, logged
):
    record = {
        "source": "own",
        "licence": "Apache-2.0",
        "subject": "none",
        "origin": "JP",
        "residency": ["JP"],
    }
    record |= {"terms": "sha256:" + "0" * 64, "copied_on": "2026-06-01"}
    record["opt_out"] = dict.fromkeys(("robots", "tdmrep", "c2pa"), "none")
    Path("a").write_text('{"id": "1", "text": "A page."}\n')
    Path("b").write_text(json.dumps({"open": record}))
    mythos("data adopt --by counsel --on 2026-06-12")

    done = mythos(f"data admit a --records b --on 2026-06-12 --json --region {options}")

    assert (done.status, done.json["documents"], done.json["refused"]) == (status, 1 - status, status)
    assert [Envelope.parse(entry).statement().act for entry in memory_log.held[1:]] == [
        "dataset-admitted"
    ] * logged


def test_an_api_key_has_its_limits_and_ends_on_time_unless_it_is_revoked(mythos, monkeypatch):
    def listed(time):
        monkeypatch.setattr(Instant, "now", lambda: Instant.parse(time))
        return mythos("serve-key list --json").json["keys"]

    listed("2026-06-12T00:00:00Z")
    assert mythos("serve-key list").out == "no keys yet\n"
    made = mythos(
        "serve-key new --name acme --scope metrics --days 2 --requests 3 --tokens 4 --at-once 5 --country jp,kr --json"
    )

    [key] = listed("2026-06-13T23:59:59Z")
    names = ("state", "scope", "requests", "tokens", "at_once", "countries")
    assert [key[name] for name in names] == ["open", "metrics", 3, 4, 5, "JP,KR"]
    assert mythos("serve-key list").out.endswith(
        "acme  until 2026-06-14T00:00Z  3 requests/min  4 tokens/min  5 at once  only in JP,KR\n"
    )
    assert listed("2026-06-14T00:00:00Z")[0]["state"] == "ended"

    mythos(f"serve-key revoke {made.json['id']}")
    assert listed("2026-06-14T00:00:00Z")[0]["state"] == "revoked"


def test_a_key_for_a_hub_that_never_ran_comes_with_a_warning_and_no_limits(mythos):
    assert "no hub 'second' has run here" in mythos("serve-key new --name acme --hub second").err
    assert mythos("serve-key list --hub second").out.endswith(" acme\n")

    with pytest.raises(InputError, match="ISO 3166"):
        mythos("serve-key new --name acme --country Japan")


def test_usage_is_split_by_model_and_a_replica_says_that_it_has_only_its_own(mythos, memory_log, monkeypatch):
    monkeypatch.setattr(Instant, "now", lambda: Instant.parse("2026-07-02T00:00:00Z"))
    with pytest.raises(InputError, match="no such hub"):
        mythos("serve-usage show")

    (mythos.home.path / "mythos.toml").write_text('peers = ["a:1", "b:1"]\nreplica_number = 1')
    hour = Instant.parse("2026-06-12T00:00:00Z").micros // 3_600_000_000
    with open_store(mythos.home.party("host"), exclusive=False) as store:
        store.use([(hour, model, model, "acme", 1, 2, 3, 4.0) for model in ("small", "")])
        assert "tenant, model" not in mythos("serve-usage show --month 2026-06").out

        store.use([(hour, "large", "large", "acme", 1, 2, 3, 4.0)])
        done = mythos("serve-usage show --month 2026-06")

    assert ("acme, small" in done.out, "acme, large" in done.out) == (True, True)
    assert "replica 1 only" in done.err


def test_a_local_folder_is_fetched_in_place_and_named_by_all_its_files(mythos):
    Path("tiny.v2").mkdir()
    Path("tiny.v2/config.json").write_text("{}")
    Path("tiny.v2/model.safetensors").write_text("weights")

    fetched = mythos("model fetch tiny.v2 --json").json

    assert (fetched["name"], fetched["bytes"]) == ("tiny.v2", 9)
    assert fetched["digest"] == str(identify(Path("tiny.v2")).root)
    assert not (mythos.home.path / "cache").exists()


@pytest.mark.parametrize("is_logged", [True, False])
def test_an_export_logs_its_folder_as_its_parent_unless_told_not_to(
    mythos, memory_log, monkeypatch, is_logged
):
    exporter = SimpleNamespace(
        plan_export=lambda _, name, licence: SimpleNamespace(weights=WEIGHTS, notes=[f"{name} {licence}"]),
        write_export=lambda _, out, precision: out.write_text(precision),
    )
    monkeypatch.setitem(sys.modules, "mythos.model", exporter)
    size = len(memory_log.held)

    done = mythos(
        f"model export run --out m.gguf --precision q8_0 --licence MIT --json {'' if is_logged else '--no-log'}"
    )

    assert (Path("m.gguf").read_text(), done.err) == ("q8_0", "note: run MIT\n")
    assert (done.json["weights"], done.json["parent"]) == (str(identify(Path("m.gguf")).root), str(WEIGHTS))
    assert done.json["statements"] == [size, size + 1] * is_logged
    predicates = [str(Envelope.parse(entry).statement().predicate) for entry in memory_log.held[size:]]
    assert [WEIGHTS.hex in predicate for predicate in predicates] == [True, False] * is_logged


def test_an_officer_can_return_to_an_earlier_disposition(mythos, memory_log):
    Path("case.json").write_text(json.dumps({"salt": "A" * 43 + "=", "case": {"list": str(WEIGHTS)}}))
    size = len(memory_log.held)

    for disposition in ("true-match", "false-match", "true-match", "true-match"):
        mythos(f"access dispose case.json --disposition {disposition}")

    logged = [Envelope.parse(entry).statement().predicate["disposition"] for entry in memory_log.held[size:]]
    assert logged == ["true-match", "false-match", "true-match"]


def test_a_licence_can_be_added_to_an_identity_and_corrected(mythos, memory_log):
    save(Path("m.safetensors"), {"weight": np.zeros((2, 2), np.float32)})
    size = len(memory_log.held)

    for option in ("", "--licence MIT", "--licence MIT", "--licence Apache-2.0", "--licence MIT", ""):
        result = mythos(f"model identify m.safetensors --name m {option} --json")
        assert result.json["index"] == len(memory_log.held) - 1

    logged = [Envelope.parse(entry).statement().predicate["licence"] for entry in memory_log.held[size:]]
    assert logged == [None, "MIT", "Apache-2.0", "MIT"]


def test_the_source_of_a_declared_figure_can_be_corrected(mythos, memory_log):
    declare = f"compute declare --weights sha256:{'a' * 64} --name m --params 1e9 --tokens 2e10"
    size = len(memory_log.held)

    for title in "AABBA":
        mythos(f"{declare} --source {title}|https://example.org/|2026-01-02")

    logged = [Envelope.parse(entry).statement().predicate["sources"] for entry in memory_log.held[size:]]
    assert [source["title"] for [source] in logged] == ["A", "B", "A"]
