"""Every program in `bench/` runs at its smallest size. Its figures mean nothing at that size.

A peer that no lock holds is left out, and Mythos's side runs alone. To compare with the real peers too, name their
folders in `MYTHOS_TEST_ROUTER`, `MYTHOS_TEST_LITELLM`, `MYTHOS_TEST_DATATROVE` and `MYTHOS_TEST_AGENTS`.
"""

import contextlib
import csv
import importlib.util
import io
import json
import os
import re
import runpy
import string
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner
from tests.engines.cell.cells import need, stand_in
from tests.engines.cell.conftest import public, room  # noqa: F401 (fixtures)
from tests.estate import free_port
from tests.manual import PAGES
from tests.tiers import need_root
from tests.watch.models import write_model

from mythos.cli import cli
from mythos.errors import NetworkError
from mythos.operations.serve.embeddings import embedding_model
from mythos.operations.up.model import preset_file

ROOT = Path(__file__).parents[1]
BENCH = ROOT / "bench"
MANUALS = ROOT / "src/mythos/train/corpus/httpd.jsonl"

HELPERS = {
    "drift_sets.py",
    "hub/common.py",
    "hub/front_process.py",
    "hub/scripted_engine.py",
    "hub/upstream.py",
}
"""Files that the programs import or start."""

RUN_ELSEWHERE = {
    "day.py": "hub/test_pace.py",
    "hardware.py": "custody/test_machine.py",
    "pod_state.py": "pod/test_state.py",
    "regimes_mutation.py": "regimes/test_mutation.py",
}

RUN_HERE = set()

SMALLEST_TRAINING = """
name = "mythos"
[model]
depth = 1
vocab = 300
seq_len = 256
[data]
documents = "{documents}"
held_out = 0.2
evaluation_tokens = 256
[run]
steps = 2
rows = 1
threads = 1
"""


class Program:
    """A program of `bench/`, which runs in a folder of its own."""

    def __init__(self, name, folder):
        self.path = BENCH / name
        self.folder = folder

    def attempt(self, *arguments):
        command = [sys.executable, self.path, *map(str, arguments)]
        return subprocess.run(command, cwd=self.folder, capture_output=True, text=True)

    def run(self, *arguments):
        """Return what the program prints."""
        done = self.attempt(*arguments)
        assert done.returncode == 0, done.stdout + done.stderr
        assert "Traceback" not in done.stderr, done.stderr
        return done.stdout

    def run_here(self, *arguments, **replaced):
        """Run it in this process, which saves loading PyTorch again. `replaced` are names of its module."""
        main = runpy.run_path(str(self.path))["main"]
        main.__globals__.update(replaced)

        printed = io.StringIO()
        with (
            pytest.MonkeyPatch.context() as patch,
            contextlib.chdir(self.folder),
            contextlib.redirect_stdout(printed),
        ):
            patch.setattr(sys, "argv", [str(self.path), *map(str, arguments)])
            main()
        return printed.getvalue()


def runs(name, *others):
    """Declare the programs that a test runs. It gets the first as `program`."""
    RUN_HERE.update([name, *others])
    with_program = pytest.mark.parametrize("program", [name], indirect=True)
    return lambda test: pytest.mark.long(with_program(test))


@pytest.fixture
def program(request, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(sys, "path", [*sys.path])
    return Program(request.param, tmp_path)


def peer(variable):
    """Return the folder of an outside peer as a list of arguments, which is empty without it."""
    return [os.environ[variable]] if variable in os.environ else []


def skip_without(variable, name):
    if not peer(variable):
        pytest.skip(f"program missing: {name} ({variable}), so only Mythos's side ran")


def programs():
    return {str(path.relative_to(BENCH)) for path in BENCH.rglob("*.py")} - HELPERS


def test_every_program_has_a_run():
    assert programs() == RUN_HERE | RUN_ELSEWHERE.keys()

    for name, test_file in RUN_ELSEWHERE.items():
        assert f'"bench" / "{name}"' in (ROOT / "tests" / test_file).read_text(encoding="utf-8")


def test_every_program_is_explained_and_every_cited_one_exists():
    explained = "".join(page.read_text(encoding="utf-8") for page in BENCH.rglob("README.md"))
    assert [name for name in programs() if name not in explained] == []

    for page in PAGES:
        if page.name != "CHANGELOG.md":
            cited = re.findall(r"\bbench/([\w/]+\.py)", page.read_text(encoding="utf-8"))
            assert set(cited) <= programs() | HELPERS, page


# The hub


@runs("hub/soak.py")
def test_a_soak_with_killed_engines_answers_most_good_requests_and_leaves_nothing_behind(program):
    printed = program.run("--requests", 300, "--kills", 2)
    assert "2 (engine killed)" in printed
    assert float(re.search(r"that were answered +(\S+)", printed)[1]) > 0.5


@runs("hub/beside_release.py")
def test_streams_are_measured_beside_another_release(program):
    printed = program.run(sys.executable, "--rounds", 1, "--streams", 1)
    assert printed.count("this release / the other") == 3


@runs("hub/beside_litellm.py")
def test_a_front_is_measured_beside_litellm(program):
    options = [f"--litellm={path}" for path in peer("MYTHOS_TEST_LITELLM")]
    printed = program.run(*options, "--rounds", 1, "--streams", 1)
    assert printed.count("front, times the hub's") == 2

    skip_without("MYTHOS_TEST_LITELLM", "LiteLLM")
    assert printed.count("LiteLLM, times the hub's") == 2


@runs("hub/beside_router.py")
def test_requests_are_measured_beside_a_router(program):
    printed = program.run(*peer("MYTHOS_TEST_ROUTER"), "--rounds", 1, "--requests", 1)
    assert printed.count("ms of the hub's CPU") == 5

    skip_without("MYTHOS_TEST_ROUTER", "vllm-router")
    assert printed.count("times the router's") == 5


@runs("hub/verified.py")
def test_the_cost_of_the_proxy_is_measured(program):
    assert "2 trust roots over one" in program.run("--rounds", 1, "--batch", 2, "--roots", 2)


@runs("hub/agents.py")
def test_agents_finish_their_task(program):
    pytest.importorskip("openai", reason="extra missing: pip install -r lock/extras.txt")
    assert "finished" in program.run(".", "--only", "openai-python")

    skip_without("MYTHOS_TEST_AGENTS", "the agents from npm")
    assert program.run(*peer("MYTHOS_TEST_AGENTS")).count("finished") == 5


# Cells


@pytest.fixture
def engine(room):  # noqa: F811
    """The draft of a stand-in server, and a model for it."""
    stand_in(room)
    (room / "model").mkdir()
    (room / "model/config.json").write_text("{}")
    return room / "draft.yaml", room / "model"


@runs("cell.py")
def test_loading_into_a_cell_is_measured(program, engine):
    printed = program.run("loading", "--mebibytes", 4, "--rounds", 1)
    assert printed.count("GB a CPU second") == 2


@runs("cell.py")
def test_a_start_is_measured_with_and_without_a_cache(program, engine):
    draft, model = engine
    assert "ratio" in program.run("starting", draft, model, model.with_name("cache"))


@runs("cell.py")
def test_a_cell_is_measured_beside_the_bare_server(program, engine):
    printed = program.run("serving", *engine, preset_file("smollm2"), "--rounds", 1)
    assert [row.split()[0] for row in printed.splitlines()] == ["streams", "1", "8"]


@runs("first_hour.py")
def test_the_first_hour_checks_a_cell_and_claims_nothing_without_a_gpu(program, engine):
    draft, model = engine
    done = program.attempt(model, "--engine", draft)
    assert (done.returncode, done.stderr) == (1, "")

    for check in ("the model loads", "answers at once", "killed in an answer"):
        assert re.search(rf"{check}.*NOT RUN +\(works with 0 GPUs\)", done.stdout), done.stdout


@pytest.mark.extra("torch")
@runs("first_hour.py")
def test_the_probes_of_the_first_hour_work_on_a_cpu(program):
    """Outside a cell, because a recipe with PyTorch pins a gigabyte."""
    sys.path.insert(0, str(BENCH))
    (program.folder / "probe.py").write_text(runpy.run_path(str(program.path))["PROBE"])

    probes = "from probe import *; assert compute() and reduce() and share() and look()"
    command = [sys.executable, "-c", probes, "all", str(free_port())]
    environment = os.environ | {"GLOO_SOCKET_IFNAME": "lo", "CUDA_VISIBLE_DEVICES": ""}
    subprocess.run(command, cwd=program.folder, env=environment, check=True)


# A home that `mythos up` made


@contextlib.contextmanager
def serving(home, *options):
    """Run `mythos up`, and yield the hub's address."""
    port = free_port()
    command = [sys.executable, "-m", "mythos", "up", "--home", home, "--port", str(port), *options]

    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as up:
        try:
            printed = ""
            while "Serving" not in printed:
                line = up.stderr.readline()
                assert line, printed
                printed += line
            yield f"http://127.0.0.1:{port}"
        finally:
            up.terminate()
            up.communicate()


@pytest.fixture(scope="module")
def lived(tmp_path_factory):
    """A stopped home, its model, and the transcripts of the traffic that `claims.py` sent to it."""
    folder = tmp_path_factory.mktemp("lived")
    model = write_model(folder / "model.gguf")
    options = ["--model", model, "--facts", preset_file("smollm2"), "--auditor", "approver-a"]

    with serving(folder / "home", *options) as url:
        seeded = CliRunner().invoke(cli, ["watch", "seed", "--home", str(folder / "home"), "--hub", url])
        assert seeded.exit_code == 0, seeded.output
        Program("claims.py", folder).run("home", url, "--send", 300, "--out", "answers.json")

    return folder


@runs("claims.py")
def test_an_agents_traffic_is_audited(program, lived):
    model = lived / "model.gguf"
    printed = program.run(lived / "home", "--read", lived / "answers.json", "--original", model)
    assert "licensed-model\n0 differ" in printed


@runs("growth.py")
def test_a_grown_log_is_measured(program, lived):
    printed = program.run(lived / "home", "--entries", 100, "--port", free_port())
    assert "| its verification |" in printed


@runs("month.py")
def test_one_day_of_a_month_loses_nothing(program, lived):
    printed = program.run("--home", lived / "home", "--days", 1, "--plan", '{"1": ["kill log"]}', "--json")
    assert json.loads(printed)["broken"] == []
    assert json.loads(printed)["receipts"] > 6


# Custody and evidence


@pytest.mark.extra("torch")
@runs("custody.py")
def test_sealing_is_measured_beside_its_peers(program):
    need("openssl")
    printed = program.run_here("--megabytes", 5, "--width", 32, "--rounds", 1, "--folder", ".")
    assert "beside safetensors" in printed


@runs("frontier.py")
def test_a_folder_of_frontier_shape_is_measured(program):
    printed = program.run("--work", ".", "--layers", 1, "--experts", 2)
    assert printed.count("seal --mark over seal") == 2


@runs("evidence.py")
def test_the_log_is_measured_and_drilled(program):
    assert "SQLite sound after 2 power cuts" in program.run("--scale", 0.005)


@runs("refusals.py")
def test_a_removed_refusal_is_noticed(program):
    printed = program.run(ROOT / "tests/test_units.py", "--only", r"^units.py Digest\.parse")
    assert re.search(r"^(\d+) refusals: \1 caught$", printed, re.MULTILINE), printed


@pytest.fixture(scope="module")
def folder_of_weights(tmp_path_factory):
    from tests.engines.folders import make_folder

    folder = make_folder(tmp_path_factory.mktemp("weights") / "model")

    # A tokenizer without merges cannot be converted to GGUF.
    tokenizer = json.loads((folder / "tokenizer.json").read_bytes())
    vocabulary = tokenizer["model"]["vocab"]
    vocabulary["ab"] = vocabulary.pop("ÿ")
    tokenizer["model"]["merges"] = [["a", "b"]]
    (folder / "tokenizer.json").write_text(json.dumps(tokenizer))
    return folder


@runs("vllm_loader.py")
def test_the_loader_is_compared_with_vllms_own(program, folder_of_weights):
    done = program.attempt(folder_of_weights)
    assert "21 tensors are sealed" in done.stdout, done.stderr

    if not importlib.util.find_spec("vllm"):
        assert "No module named 'vllm'" in done.stderr
        pytest.skip("program missing: vLLM, so only Mythos's side ran")
    assert "21 of 21 tensors are equal" in done.stdout


@pytest.mark.extra("training")
@runs("marks.py")
def test_marks_are_traced(program, folder_of_weights):
    need("llama-quantize")
    printed = program.run_here(
        folder_of_weights, "--work", "work", "--only", "BF16: (unchanged|Q4_0|3-bit|perp)"
    )
    assert len(re.findall(r"^BF16: ", printed, re.MULTILINE)) == 4


@runs("drift.py")
def test_drift_is_measured(program, shared):
    cache = ROOT / ".pytest_cache" / "models"
    try:
        embedding_model("multilingual", cache)
    except NetworkError as error:
        pytest.skip(f"hardware missing: a network to fetch the model ({error})")

    printed = program.run(shared / "vectors", "--cache", cache, "--texts", 4, "--streams", 1)
    assert "AdvBench in JSQuAD" in printed


# Access


@runs("access.py")
def test_decisions_are_measured(program):
    assert "the command, 100 persons" in program.run(100)


@runs("directives.py")
def test_an_order_cuts_the_refused_streams(program):
    assert "'cut': 2," in program.run("--hubs", 2, "--streams", 4, "--rounds", 1)


@runs("served.py")
def test_a_year_equals_its_recount(program):
    assert "equal to the recount" in program.run("--answers", 20)


@pytest.mark.extra("scim")
@runs("scim.py")
def test_a_directory_is_measured(program):
    assert program.run(10).startswith("10 users")


@pytest.mark.extra("screening")
@runs("screening.py")
def test_other_romanisations_are_screened(program):
    assert "| all | 258 |" in program.run(200)


@pytest.fixture
def sanctions(tmp_path):
    """OFAC's files with placeholder names."""
    entries = [
        f'{n},"DOE{letter}, John","individual","SDGT"' + ",-0- " * 8 for n, letter in enumerate("ABCDEFGH")
    ]
    aliases = [f'{n},{n},"aka","ROE{letter}, Richard Quentin",-0- ' for n, letter in enumerate("ABCDEFGH")]
    (tmp_path / "sdn.csv").write_text("\r\n".join([*entries, "\x1a"]))
    (tmp_path / "alt.csv").write_text("\r\n".join([*aliases, "\x1a"]))
    return "sdn.csv", "alt.csv"


@pytest.mark.extra("screening")
@runs("screening_listed.py")
def test_every_listed_name_finds_its_entry(program, sanctions):
    assert program.run(*sanctions).startswith("16 of 16 names")


@pytest.mark.extra("screening")
@runs("screening_public.py")
def test_screening_is_measured_beside_its_peer(program, sanctions):
    unlisted = "".join(f"Jane,Public{letter}\n" for letter in "abcdefgh")
    (program.folder / "unlisted.csv").write_text(f"name_first,name_last\n{unlisted}")

    printed = program.run("unlisted.csv", *sanctions)
    assert printed.count("| mythos |") == printed.count("| peer |") == 4


@pytest.mark.extra("screening")
@runs("screening_companies.py")
def test_subsidiaries_are_screened_beside_unlisted_companies(program):
    (program.folder / "list.csv").write_text("id,source,name\n1,Example,Zentrovix Digital Co.\n")
    (program.folder / "unlisted.txt").write_text("Blue Heron Foods Ltd.\n")

    printed = program.run("unlisted.txt", "list.csv")
    assert "a place and a legal form | 1 | 1.000 |" in printed
    assert "| an unlisted company | 1 | 0.000 |" in printed


@pytest.mark.extra("place")
@runs("place.py")
def test_a_placement_is_measured(program):
    assert "sites used" in program.run("--sites", 2, "--regions", 1, "--seeds", 1)


# Asking


@pytest.mark.extra("synthesis")
@runs("ask.py")
def test_questions_to_parquet_are_measured(program):
    assert program.run(300).count("s of CPU") == 4


@pytest.mark.extra("synthesis")
@runs("ask_changes.py")
def test_a_question_after_a_change_is_measured(program):
    assert "ratio" in program.run("--rounds", 1, "--only", "workbook")


@pytest.mark.extra("synthesis")
@runs("ask_database.py")
def test_a_question_beside_a_large_table_is_measured(program):
    pytest.importorskip("psycopg", reason="extra missing: pip install 'mythos-hub[postgres]'")
    from tests.synthesis.test_postgresql import INITDB

    if INITDB is None:
        pytest.skip("database missing: no initdb to make a PostgreSQL server with")
    assert "ratio" in program.run("--rows", 10, "--rounds", 1)


@pytest.mark.extra("synthesis")
@runs("files.py")
def test_questions_to_files_are_measured(program):
    printed = program.run("--rows", 10)
    assert [row.split()[0] for row in printed.splitlines()] == ["file", "csv", "xlsx"]


@pytest.mark.extra("synthesis")
@pytest.mark.extra("mcp")
@runs("asking.py")
def test_questions_are_judged(program):
    folder = program.folder / "sets/shop"
    (folder / "data").mkdir(parents=True)
    (folder / "data/orders.csv").write_text("region,amount\nTokyo,5\nOsaka,7\n")
    columns = [{"name": "region", "type": "text"}, {"name": "amount", "type": "integer"}]
    table = {"name": "orders", "file": "orders.csv", "columns": columns}
    (folder / "data/catalog.yaml").write_text(f"people: [{{id: analyst}}]\ntables: [{json.dumps(table)}]\n")

    sql = "SELECT sum(amount) AS total FROM orders WHERE region = 'Tokyo'"
    question = {"question": "Total amount in Tokyo?", "lang": "en", "kind": "answer", "expected": 5}
    (folder / "questions.jsonl").write_text(json.dumps(question | {"sql": sql}))
    (folder / "model.jsonl").write_text(json.dumps({"sql": sql}))

    printed = program.run("sets", "--rules", "--mcp")
    assert "| the recorded SQL over MCP | 1 of 1" in printed
    assert "replies of a capable model | 10 of 10 |" in printed


@pytest.mark.extra("postgres")
@runs("defog.py")
def test_defogs_layout_is_converted(program):
    from tests.synthesis.test_postgresql import INITDB

    if INITDB is None:
        pytest.skip("database missing: PostgreSQL")

    source = program.folder / "defog_data/shop"
    source.mkdir(parents=True)
    (source / "shop.sql").write_text("CREATE TABLE orders (amount int); INSERT INTO orders VALUES (5), (7);")
    columns = [{"column_name": "amount", "column_description": "In yen"}]
    (source / "shop.json").write_text(json.dumps({"table_metadata": {"orders": columns}}))

    (program.folder / "data").mkdir()
    with (program.folder / "data/instruct_advanced_postgres.csv").open("w", newline="") as file:
        rows = [("db_name", "question", "query"), ("shop", "Total?", "SELECT sum(amount) FROM orders")]
        csv.writer(file).writerows(rows)

    program.run(".", ".", "out", "--only", "shop")
    assert json.loads((program.folder / "out/shop/questions.jsonl").read_text())["expected"] == [[12]]


@pytest.mark.extra("ja")
@runs("retrieval.py")
def test_recall_is_measured(program):
    paragraph = {"context": "東京は日本の首都です。", "qas": [{"question": "日本の首都は？"}]}
    page = {
        "table": {"table": [["Sales", "5"]]},
        "paragraphs": [{"text": "Sales rose."}],
        "questions": [{"question": "What were the sales?"}],
    }
    for name, content in {
        "jglue/datasets/jsquad-v1.3/valid-v1.3.json": {"data": [{"paragraphs": [paragraph]}]},
        "tatqa/dataset_raw/tatqa_dataset_dev.json": [page],
    }.items():
        (program.folder / name).parent.mkdir(parents=True)
        (program.folder / name).write_text(json.dumps(content))

    assert program.run(".").count("R@1 1.000") == 3


# Training


@pytest.fixture
def pages(tmp_path):
    """The beginnings of some bundled manuals, as `mythos data recipe` leaves them."""
    rows = [json.loads(line) for line in MANUALS.read_bytes().splitlines()]
    some = sorted(rows, key=lambda row: row["id"])[:40]

    (tmp_path / "pages").mkdir()
    (tmp_path / "pages/records.yaml").write_text("{}\n")
    path = tmp_path / "pages/documents.jsonl"
    path.write_text("".join(json.dumps(row | {"text": row["text"][:1000]}) + "\n" for row in some))
    return path


@pytest.fixture
def config(pages, tmp_path):
    path = tmp_path / "smallest.toml"
    path.write_text(SMALLEST_TRAINING.format(documents=pages))
    return path


def mythos_here(*arguments):
    """Run a command of the checkpoint's programs in this process, and return its document."""
    result = CliRunner().invoke(cli, [*arguments, "--json"], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout)


@pytest.mark.extra("training")
@pytest.mark.extra("data")
@runs("checkpoint/text.py", "checkpoint/make.py", "checkpoint/wheel.py")
def test_a_checkpoint_is_made_from_text_to_wheel(program, config, monkeypatch):
    monkeypatch.setenv("TORCHINDUCTOR_CACHE_DIR", str(program.folder / "compiled"))
    monkeypatch.setenv("TORCHDYNAMO_SUPPRESS_ERRORS", "1")
    assert "tokens in" in program.run_here("--out", ".", "--config", config, mythos=mythos_here)

    make = Program("checkpoint/make.py", program.folder)
    options = ["--text", "tokens.tar", "--work", "work", "--minutes", 10, "--tune", 0.01]
    assert make.run_here(
        *options, "--tasks", 20, "--asked", 4, "--config", config, mythos=mythos_here
    ).endswith("done\n")

    for name in ("weights", "compute/declared", "cli/presets"):
        (program.folder / name).mkdir(parents=True)
    wheel = Program("checkpoint/wheel.py", program.folder)
    options = ["--version", "0.0.1", "--card", "https://example.org/card", "--into", "."]
    assert ".whl" in wheel.run("work/parts", *options)


@pytest.mark.extra("data")
@runs("efficiency/corpus.py")
def test_the_text_of_the_race_is_written(program, monkeypatch):
    from mythos.data import recipe

    def unpack(root, package):
        """Lay out one manual in each language, where Debian's package has them."""
        for source in recipe.choose(copyleft=False, families=["httpd"]):
            rows = map(json.loads, MANUALS.read_bytes().splitlines())
            text = next(row["text"] for row in rows if row["language"] == source.language)
            (root / package / source.folder).mkdir(parents=True)
            (root / package / source.folder / "page.html").write_text(f"<p>{text}</p>")

        (root / package / "usr/share/doc" / package / "copyright").write_text("License: Apache-2.0\n")
        (root / f"{package}_1_all.deb").write_bytes(b"deb")
        return f"{package}_1_all.deb"

    monkeypatch.setattr(recipe, "fetch", unpack)
    program.run_here("--out", "corpus.jsonl", "--family", "httpd", "--english", 100)

    written = map(json.loads, (program.folder / "corpus.jsonl").read_bytes().splitlines())
    assert {row["language"] for row in written} == {"en", "ja"}


@pytest.mark.extra("training")
@runs("efficiency/density.py")
def test_each_precision_is_scored(program, config):
    printed = program.run_here("--config", config, "--bytes", 200)
    assert json.loads(printed)["q8_0"]["bits_per_byte"]


@pytest.mark.extra("training")
@runs("efficiency/tokenizer.py")
def test_tokenizers_are_compared(program, pages):
    from tokenizers.pre_tokenizers import ByteLevel

    tokens = ["<|end|>", *ByteLevel.alphabet(), *(f"a{letter}" for letter in string.ascii_letters)]
    vocabulary = {"tokenizer.ggml.tokens": tokens, "tokenizer.ggml.token_type": [3] + [1] * len(tokens[1:])}
    theirs = write_model(program.folder / "theirs.gguf", metadata=vocabulary)

    printed = program.run_here("--documents", pages, "--held-out", pages, "--theirs", theirs)
    assert json.loads(printed)["ja"]["ratio"] > 1


@pytest.mark.extra("torch")
@runs("efficiency/transfer.py")
def test_rates_are_tried_at_a_depth(program, config, pages):
    options = ["--config", config, "--documents", pages, "--depths", 1, "--tokens", 512]
    printed = program.run_here(*options, "--rows", "rows.jsonl")
    assert len(json.loads(printed.splitlines()[-1])) == 2


@pytest.mark.extra("torch")
@runs("efficiency/baseline.py")
def test_the_baseline_is_compared_with_counts_and_resumes(program, config, pages):
    from mythos.train.tokenised import tokenise

    tokenise(Path(pages), 300, 0.2, program.folder / "tokens")
    options = ["--config", config, "--tokens", "tokens", "--work", "work", "--flop", 1e9]
    first, resumed = (json.loads(program.run_here(*options)) for _ in range(2))

    assert first["baseline"] == resumed["baseline"]
    assert all(first["reference"][language] < bits for language, bits in first["baseline"].items())


@pytest.mark.extra("torch")
@runs("efficiency/start.py")
def test_the_start_of_a_run_is_measured(program):
    assert "cpu_s" in program.run_here("--gigabytes", 0.001)


@pytest.mark.extra("transformers")
@runs("efficiency/hybrid.py")
def test_the_hybrid_is_counted_twice_and_its_candidates_are_trained(program):
    figures = json.loads(program.run_here("count", "--steps", 1, "--evaluation-tokens", 1))
    assert figures["complete"]
    assert figures["model"]["metered"] == pytest.approx(figures["model"]["closed_form"], rel=0.001)
    assert figures["optimizer"]["metered"] == figures["optimizer"]["closed_form"]
    assert 0 < figures["hybrid"]["token_bytes"] < figures["dense"]["token_bytes"]

    printed = program.run_here("choose", "--flop", 1, "--evaluation-tokens", 1)
    assert printed.count("bits_per_byte") == 4


@pytest.mark.extra("data")
@runs("data.py")
def test_the_pipeline_is_measured_beside_datatrove(program):
    folders = [f"--peer={folder}" for folder in peer("MYTHOS_TEST_DATATROVE")]
    printed = program.run(MANUALS, "--documents", 50, *folders)
    assert "mythos, every step" in printed

    skip_without("MYTHOS_TEST_DATATROVE", "datatrove")
    assert "datatrove minhash" in printed


@pytest.mark.extra("torch")
@runs("compute.py")
def test_the_meter_is_measured_and_killed(program):
    assert "torchs_counter" in program.run_here("cost", "--steps", 2)
    assert "effective total equal: True" in program.run("kills", "--count", 1)


@runs("compute.py")
def test_published_figures_are_computed(program, shared):
    assert "8 rows" in program.run("published", shared / "compute/published.csv")


@runs("loading.py")
def test_parallel_loaders_are_measured(program):
    need_root("to mount with FUSE")
    if not Path("/dev/fuse").exists():
        pytest.skip("hardware missing: /dev/fuse")
    printed = program.run("--mebibytes", 16, "--rounds", 1, "--threads", 2, "--readers", 1, 8)
    assert "ranges, 8 readers: decrypted 1.0" in printed
