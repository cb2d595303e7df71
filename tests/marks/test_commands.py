"""Sealing with a mark, tracing, and everything else that has to work for a marked copy."""

import json
import re
import shutil
import socket

import pytest
from click.testing import CliRunner
from tests.estate import settled
from tests.marks.attacks import load
from tests.marks.models import as_llama_cpp, llama, write_quantised, write_shards
from tests.watch.models import write_model

from mythos.access.lineage import Lineage
from mythos.cli import cli
from mythos.custody import read_manifest
from mythos.errors import FormatError, InputError
from mythos.evidence.statement import Envelope
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.operations.up.grant import GrantManager
from mythos.operations.up.hub import start_hub
from mythos.operations.up.journal import Journal, Progress, sealed_folder
from mythos.operations.up.law import LegalFacts, determine
from mythos.operations.up.model import PRESETS
from mythos.operations.up.parties import prepare
from mythos.operations.up.selftest import api_key, ask_and_verify
from mythos.weights import identify


@pytest.fixture
def estate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_shards(tmp_path / "model", llama())
    with settled() as served:
        yield served


def run(estate, line, status=0, as_json=True):
    argv = [*line.split(), "--home", str(estate.home.path), *(["--json"] if as_json else [])]
    result = CliRunner().invoke(cli, argv, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return json.loads(result.stdout) if as_json else result.output


def seal(estate, hub):
    return run(estate, f"seal model --out sealed/{hub} --hub {hub} --mark")


def test_seal_regenerate_and_find(estate, tmp_path):
    (tmp_path / "model/pytorch_model.bin").write_bytes(b"the same weights")
    tokyo, osaka = seal(estate, "tokyo"), seal(estate, "osaka")
    assert len({tokyo["weights"], osaka["weights"], tokyo["original"]}) == 3
    assert seal(estate, "tokyo")["index"] == tokyo["index"]
    assert not list(estate.home.path.rglob("*.safetensors"))
    assert [copy["hub"] for copy in run(estate, "mark list")["copies"]] == ["osaka", "tokyo"]

    assert "pytorch_model.bin" in run(
        estate, "mark copy --original model --hub tokyo --out copy", as_json=False
    )
    assert identify(tmp_path / "copy").root == read_manifest(tmp_path / "sealed/tokyo").weights.root
    assert not (tmp_path / "copy/pytorch_model.bin").exists()

    write_quantised(tmp_path / "leak.gguf", as_llama_cpp(load(tmp_path / "copy")), "Q4_0")
    (tmp_path / "model/README.md").write_text("added since")
    (tmp_path / "copy/model-00001-of-00002.safetensors").unlink()
    assert "copy of the hub tokyo" in run(estate, "mark find leak.gguf --original model", as_json=False)
    assert run(estate, "mark find copy --original model")["hubs"] == ["tokyo"]
    assert run(estate, "mark find model --original model", status=1)["hubs"] == []

    for record in estate.home.path.glob("owner/marks/*.json"):  # as after restoring an older backup
        record.unlink()
    assert run(estate, "mark find leak.gguf --original model --hub tokyo")["hubs"] == ["tokyo"]


def test_an_original_that_is_taken_for_another_is_hashed_and_searched_again(estate, tmp_path):
    """Two originals that differ only at their end have one fingerprint, and the second has lost it."""
    seal(estate, "tokyo")
    recorded = set(estate.home.path.glob("owner/marks/*.fingerprint"))

    shard = tmp_path / "model/model-00002-of-00002.safetensors"
    content = shard.read_bytes()
    shard.write_bytes(content[:-2] + bytes([content[-2] ^ 1]) + content[-1:])
    seal(estate, "osaka")

    [second] = set(estate.home.path.glob("owner/marks/*.fingerprint")) - recorded
    assert second.suffixes[0] == recorded.pop().suffixes[0]
    second.unlink()

    run(estate, "mark copy --original model --hub osaka --out copy")
    assert run(estate, "mark find copy --original model")["hubs"] == ["osaka"]


def logged(estate, kind):
    entries = estate.client.entries(0, estate.client.status()["acknowledged"])
    statements = [Envelope.parse(entry).statement() for entry in entries]
    return [statement for statement in statements if statement.act == kind]


def test_sealing_marked_copies_identifies_the_original_once_and_each_copy(estate):
    tokyo = seal(estate, "tokyo")
    osaka = seal(estate, "osaka")
    seal(estate, "tokyo")

    subjects = [identity.subjects[0] for identity in logged(estate, "model-identity")]
    assert [(subject.name, str(subject.digest)) for subject in subjects] == [
        ("model", tokyo["original"]),
        ("model@tokyo", tokyo["weights"]),
        ("model@osaka", osaka["weights"]),
    ]


@pytest.fixture
def leaked(estate):
    """The digest of Tokyo's copy, which lies in the folder `leak`. Osaka has a copy too."""
    seal(estate, "osaka")
    seal(estate, "tokyo")
    estate.client.wait(estate.client.status()["acknowledged"])
    return run(estate, "mark copy --original model --hub tokyo --out leak")["weights"]


def test_only_a_match_is_logged_and_only_on_request_and_only_once(estate, leaked, tmp_path):
    assert "add --append" in run(estate, "mark find leak --original model", as_json=False)
    assert run(estate, "mark find model --original model --append", status=1)["incidents"] == []
    assert not logged(estate, "incident")

    first = run(estate, "mark find leak --original model --append")
    (tmp_path / "model/README.md").write_text("added since")
    assert run(estate, "mark find leak --original model --append")["incidents"] == first["incidents"]

    [incident] = logged(estate, "incident")
    assert [str(subject.digest) for subject in incident.subjects] == [leaked]
    assert incident.predicate["hub"] == "tokyo"
    assert incident.predicate["description"].endswith(f"score {first['scores'][0]['z']:.1f}")


def test_the_commands_of_a_leaks_checklist_work_as_printed(estate, leaked, tmp_path):
    printed = run(estate, "mark find leak --original model --append", as_json=False)
    withdraw, report = re.findall(r"mythos (watch .*)", printed)

    run(estate, report)
    text = (tmp_path / "FILE").read_text()
    assert leaked in text
    assert "Occurred:    not known" in text
    assert "Deadlines from discovery" in text

    run(estate, withdraw)
    run(estate, "mark find leak --original model --append")
    withdrawn, reported_again = run(estate, "watch incidents --hub-key tokyo")["incidents"]
    assert withdrawn["withdrawal"]
    assert not reported_again["withdrawal"]


def test_a_leak_is_logged_although_a_restored_home_has_no_record_of_the_copy(estate, leaked):
    for record in estate.home.path.glob("owner/marks/*.json"):
        record.unlink()

    run(estate, "mark find leak --original model --hub tokyo --append")
    assert str(logged(estate, "incident")[0].subjects[0].digest) == leaked


def test_a_home_without_an_auditor_is_refused_before_the_search(estate):
    estate.client.wait(1)
    for approver in ("approver-a", "approver-b"):
        shutil.rmtree(estate.home.party(approver))

    with pytest.raises(InputError, match="role auditor"):
        run(estate, "mark find model --original model --append")


def test_wrong_input(estate, tmp_path):
    with pytest.raises(InputError, match="no secret"):
        run(estate, "mark find model --original model")
    weights = seal(estate, "tokyo")["weights"]
    run(estate, "mark copy --original model --hub tokyo --out copy")
    write_shards(tmp_path / "other", llama(seed=1))
    shard = next((tmp_path / "copy").glob("*.safetensors"))
    (tmp_path / "cut.safetensors").write_bytes(shard.read_bytes()[:-100])
    for line, message in {
        "mark find cut.safetensors --original model": "cut.safetensors",
        "seal model --out x --mark": "for one hub",
        "seal model --out model/x --hub osaka --mark": "inside the original",
        "seal model --out sealed/tokyo --hub osaka --mark": "another seal",
        f"seal model --out x --hub osaka --mark --weights {weights}": "other weights",
        "seal copy --out x --hub osaka --mark": "already marked for the hub 'tokyo'",
        "mark find copy --original other": "no marked copy was made from other",
        "mark find model --original copy": "no marked copy was made from copy",
        "mark find other --original model": "resembles",
        "mark find model/config.json --original model": "no tensors",
        "mark find sealed/tokyo --original model": "no weight matrices",
        "mark copy --original model --hub osaka --out x": "sealed for the hub 'osaka'",
        "mark copy --original model --hub tokyo --out copy": "already exists",
    }.items():
        with pytest.raises(InputError, match=message):
            run(estate, line)
    secret = estate.home.path / "owner/marks/secret"
    secret.write_bytes(bytes(32))
    with pytest.raises(FormatError, match="not the secret"):
        run(estate, "mark find copy --original model")
    secret.unlink()
    with pytest.raises(InputError, match="no secret"):
        seal(estate, "osaka")


def test_a_copy_is_the_same_model_for_the_law_directives_and_dossiers(estate):
    original = run(estate, "model identify model --name small")["weights"]
    run(estate, f"compute declare --weights {original} --name small --preset smollm2")
    copy = seal(estate, "tokyo")["weights"]
    for regime in ("", "--regime EU-GPAI", "--regime US-CA-SB53"):
        before, after = (run(estate, f"compute lineage {one} {regime}") for one in (original, copy))
        assert (after["total"], after["review"], after["complete"]) == (before["total"], [], True)

    entries = estate.client.entries(0, estate.client.status()["acknowledged"])
    lineage = Lineage.from_statements([Envelope.parse(entry).statement() for entry in entries])
    assert lineage.model(copy).reached_by(frozenset({"small"}))
    assert original in lineage.model("small").bears

    assert "No seal" not in run(estate, "dossier show --model small", as_json=False)
    shown = run(estate, "dossier show --model small@tokyo", as_json=False)
    assert "1.61 × 10²¹ operations" in shown, "the copy inherits the figure of its original"
    assert "No training compute" not in shown


@pytest.mark.slow
def test_a_marked_copy_is_granted_served_and_audited(tmp_path):
    life = Journal.of(Home(tmp_path / "home"), Progress())
    model, copy = write_model(tmp_path / "tiny.gguf"), tmp_path / "copy.gguf"
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    try:
        prepare(life, tmp_path / "replica")
        run(life, f"model identify {model} --name tiny")
        weights = run(life, f"seal {model} --name tiny --out {tmp_path}/sealed --hub host --mark")["weights"]
        shutil.copytree(tmp_path / "sealed", sealed_folder(life.home, weights))
        life.keep("serving", {"weights": weights, "name": "tiny"})
        facts = LegalFacts(PRESETS / "smollm2.yaml")
        with Party(life.home, "owner") as owner:
            grant = GrantManager(life, weights, owner.follower(), facts).obtain(
                determine(life, facts), asked=True
            )
        key = api_key(life, "api.key", "first", "use")
        start_hub(life, weights, grant, port, ["--auditor", "approver-a", "--context", "256"])
        run(life, f"watch seed --hub http://127.0.0.1:{port}")
        tokens = 0
        while tokens < 64:  # what a pass needs
            tokens += ask_and_verify(life, port, key, "Hello", 100)["tokens"]

        verify = f"watch verify --hub http://127.0.0.1:{port} --threads 1 --original"
        with pytest.raises(InputError, match="mythos mark copy"):
            run(life, f"{verify} {model}")
        run(life, f"mark copy --original {model} --hub host --out {copy}")
        assert run(life, f"{verify} {copy}")["verdict"] == "licensed-model"
    finally:
        life.supervisor.stop()
        shutil.rmtree(life.home.runtime, ignore_errors=True)


def test_sealing_logs_an_identity_only_where_there_is_none(estate, tmp_path):
    write_shards(tmp_path / "next", llama(seed=1))
    run(estate, "seal model --name small --out first")
    run(estate, "seal model --name small --out first")
    run(estate, "model identify model --name small --licence MIT")
    run(estate, "seal model --name small --out again")
    run(estate, "seal next --name small --release 2 --out second")

    entries = estate.client.entries(0, estate.client.status()["acknowledged"])
    statements = [Envelope.parse(entry).statement() for entry in entries]
    identities = [statement.predicate for statement in statements if statement.act == "model-identity"]
    stated = [(identity["version"], identity["licence"]) for identity in identities]
    assert stated == [("1", None), ("1", "MIT"), ("2", None)]
