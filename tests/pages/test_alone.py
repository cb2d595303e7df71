"""Pages that need no hub, or that start and stop their own."""

import json
import re
import time

import pytest
from tests.access.test_lists import LISTS
from tests.manual import section
from tests.pages.reader import DOCS
from tests.waiting import wait_until

from mythos.operations.access import fetch_ledger

pytestmark = pytest.mark.slow

UP = "mythos up --model my-model.gguf --facts facts.yaml"


@pytest.mark.page("start/install.md")
def test_bash_completes_commands(reader):
    reader.follow()
    assert "_mythos_completion" in reader.type("complete -p mythos")


@pytest.mark.page("compliance/add-a-regime.md")
def test_a_regime_of_ones_own_is_added(reader):
    reader.type("rm facts.yaml")
    reader.save("my-regimes/export-board.yaml", "my-regimes/cases/board.yaml", "routes.yaml")
    assert "MY-EXPORT-BOARD" in reader.follow()
    assert "<svg" in reader.read("sweep.svg")


@pytest.mark.page("compliance/write-a-memo.md")
def test_a_memo_is_written_from_a_script(reader):
    reader.values["customers.csv"] = "customers.csv < /dev/null"
    assert "--fact end_use=" in reader.follow()
    assert "Example-70B" in reader.read("memo.html")


@pytest.mark.page("compliance/screen-names.md")
def test_a_name_is_screened_and_its_case_decided(reader, with_a_log):
    reader.write("SDN.XML", LISTS["OFAC xml"])
    reader.write("UK-Sanctions-List.csv", LISTS["UK csv"])
    reader.write("customers.csv", "id,name\n1,Richard Roe\n")
    assert "2 hits" in reader.follow(until="dispose")

    [case] = reader.folder.glob("cases/*.json")
    reader.values["5f0c2a9e41d7b386"] = case.stem
    assert "false-match" in reader.follow()


@pytest.mark.page("owner/describe-a-model.md")
@pytest.mark.page("start/uninstall.md")
def test_a_model_is_described_corrected_and_given_up(reader):
    reader.type("rm facts.yaml")
    reader.follow(until="determine")
    facts = section(DOCS / "owner/describe-a-model.md", "Describe")[1].text
    reader.write("facts.yaml", facts)
    assert "No bar in the law examined" in reader.follow(until="--correction")

    reader.type("mythos seal my-model.gguf --name my-model --out sealed")
    reader.write("facts.yaml", f"{facts}\n  ops: 3.0e24\n")
    reader.type("mythos grant request --sealed sealed --facts facts.yaml")
    reader.write("facts.yaml", f"{facts}\n  ops: 3.0e22\n")
    reader.write("arch.json", '{"active_params": 100000000}')
    assert "correct" in reader.follow(until="grant revoke")

    reader.values |= {"GRANT": "my-model", "SmolLM2-135M-Instruct": "my-model"}
    reader.follow()
    assert "the hub is closed" in reader.read("dossier/dossier.html")


def logged_minute(home, request):
    """Return the file with a request's decision and its root, or None while the log lacks that root."""
    time.sleep(1)  # leaves the processor to the hub
    for root in fetch_ledger(home, None, decisions=True).hubs["host"].roots:
        records = home.path / f"host/directives/decisions/{root.from_.micros:020d}.records"
        if request in records.read_text():
            return records, root
    return None


@pytest.mark.page("owner/restrict-access.md")
def test_a_directive_is_issued_proven_and_rehearsed(reader):
    reader.save("persons.jsonl", "entities.jsonl", "order.yaml", ".mythos/mythos.toml")
    reader.configure(port=reader.port)
    reader.type("sed -i s/SmolLM2-135M-Instruct/my-model/ order.yaml")
    reader.type(UP)
    assert "green" in reader.follow(until="access prove")

    answer = reader.ask()
    records, root = wait_until(lambda: logged_minute(reader.home, answer), seconds=300)
    reader.values |= {" T1": f" {root.from_}", " T2": f" {root.until}", "MODEL": "my-model"}
    reader.values |= {"MINUTE_FILE": records, "REQUEST_ID": answer}
    assert "as logged" in reader.follow(until="access report")
    assert f"{root.count} decisions replayed, 0 differ" in reader.follow(until="directive drill")

    assert "wrongly cut 0, wrongly served 0" in reader.follow()


@pytest.mark.page("owner/place-hubs.md")
def test_sites_are_chosen(reader):
    assert "Run hubs in Tokyo" in reader.follow()
    assert "Tokyo" in reader.read("placement.svg")


@pytest.mark.extra("signing")
@pytest.mark.page("owner/check-a-model-signature.md")
def test_a_signed_model_is_sealed(reader, with_a_log):
    reader.type("mkdir my-model && mv my-model.gguf my-model")
    reader.type(
        "openssl ecparam -genkey -noout -name prime256v1 | tee trainer.key | openssl ec -pubout > trainer.pub"
    )
    reader.type("model_signing sign key my-model --private_key trainer.key --signature my-model/model.sig")
    reader.follow()
    assert "my-model.gguf" in reader.read("sealed/seal.json")


@pytest.mark.page("owner/seal-a-large-model.md")
def test_a_snapshot_is_sealed_and_copied(reader, with_a_log):
    """Folders stand in for the download and for the bucket."""
    snapshot = "models--org--name/snapshots/abc"
    reader.type(f"mkdir -p {snapshot} models--org--name/blobs && mv my-model.gguf models--org--name/blobs/1")
    reader.type(f"ln -s ../../blobs/1 {snapshot}/model.gguf && hf() {{ echo {snapshot}; }}")
    reader.follow(until="custody copy")

    reader.type("mv sealed bucket")
    reader.values["s3://bucket/my-model"] = "bucket"
    reader.follow()
    assert reader.read("sealed/my-model/seal.json") == reader.read("bucket/seal.json")


@pytest.mark.page("operator/back-up-restore-upgrade.md", "Changes since", "Back up", "Restore")
def test_a_home_is_backed_up_and_restored(reader):
    reader.values |= {"/srv/mythos": ".mythos", "/mnt/": "mnt/"}
    reader.configure(model=str(reader.folder / "my-model.gguf"))
    reader.follow(until="mv ")
    answer = reader.ask()
    reader.receipt(answer)
    reader.stop("up")

    reader.follow()
    reader.type("mythos up")
    assert '"batch"' in reader.receipt(answer)


@pytest.mark.page("reference/http-api.md")
def test_an_answer_with_calls_becomes_canonical_json(reader):
    message = {
        "content": "",
        "reasoning_content": "So.",
        "tool_calls": [{"function": {"name": "f", "arguments": "{}"}}],
    }
    reader.write("answer.json", json.dumps({"choices": [{"message": message}]}))
    reader.follow()
    assert (
        reader.read("answer.txt")
        == '{"content":null,"functions":[{"arguments":"{}","name":"f"}],"reasoning":"So."}'
    )


@pytest.mark.page("tenant/files.md")
def test_a_catalogue_is_drafted_and_a_sheet_shown(reader):
    grid = section(DOCS / "tenant/files.md", "Correct a layout")[1].text
    rows = [",".join(re.findall(r"=(.+?)(?: \||$)", line)) for line in grid.splitlines()]
    reader.write("company/books.csv", "\n".join([*rows[:-1], "", rows[-1], ""]))
    assert grid in reader.follow()
    assert "books.csv" in reader.read("company/catalog.yaml")
