"""Names and short prefixes stand for digests, and are never guessed."""

import json

import pytest
from click.testing import CliRunner
from tests.estate import settled
from tests.watch.models import write_model

from mythos.cli import cli
from mythos.errors import InputError
from mythos.home import names
from mythos.units import Digest

A, B, C = (Digest(bytes.fromhex(start.ljust(64, "0"))) for start in ("abcdef1", "abcdef2", "123456"))
KNOWN = [(A, "Tiny"), (A, "Tiny 1"), (B, "Tiny"), (B, "Tiny 2"), (C, "abcdef2")]


@pytest.mark.parametrize(
    ("typed", "meant"),
    [("abcdef1", A), ("sha256:ABCDEF1", A), ("sha256:abcdef10…", A), (" tiny 2\r", B), ("123456", C)],
)
def test_what_fits_one_alone_is_resolved(typed, meant):
    assert names.resolve(typed, "models", lambda: KNOWN) == meant


@pytest.mark.parametrize("typed", [str(A), A.hex, A.hex.upper()])
def test_a_whole_digest_asks_nobody(typed):
    assert names.resolve(typed, "models", pytest.fail) == A


@pytest.mark.parametrize(
    ("typed", "said"),
    [("abcdef", "several"), ("Tiny", "several"), ("abcdef2", "several"), ("12345", "none"), ("", "none")],
)
def test_nothing_is_guessed(typed, said):
    with pytest.raises(InputError, match=f"matches {said} of the models") as raised:
        names.resolve(typed, "models", lambda: KNOWN)
    assert names.short(B) in str(raised.value)


def test_datasets_and_runs_are_found_in_their_folders(tmp_path):
    (tmp_path / f"{A.hex}.json").write_text('{"name": "news"}')
    (tmp_path / C.hex).mkdir()
    (tmp_path / C.hex / "run.json").write_text('{"name": "books"}')
    assert [names.stored(tmp_path, typed) for typed in ("news", "abcdef", "books")] == [A, A, C]


def test_commands_take_a_models_name_or_the_start_of_its_digest(tmp_path):
    model = write_model(tmp_path / "m.gguf")
    with settled() as world:

        def run(line):
            done = CliRunner().invoke(cli, [*line.split(), "--home", str(world.home.path), "--json"])
            assert done.exit_code == 0, done.exception
            return json.loads(done.stdout)

        weights = run(f"model identify {model} --name mine")["weights"]
        for typed in ("mine", names.short(weights)):
            assert (
                run(f"compute declare --weights {typed} --name mine --preset smollm2")["weights"] == weights
            )
            assert run(f"compute lineage {typed}")["complete"]
        sealed = run(f"seal {model} --weights mine --name mine --out {tmp_path}/sealed")
        copied = run(f"custody copy {tmp_path}/sealed {tmp_path}/copy --manifest mine")
        assert sealed["weights"] == weights
        assert copied["manifest"] == str(Digest.of((tmp_path / "sealed" / "seal.json").read_bytes()))
        assert run(f"dossier export --weights mine --whole --out {tmp_path}/dossier")["weights"] == weights
