"""`mythos.toml`: what is read, what is refused, and what `mythos up` keeps there."""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner
from hypothesis import given, settings
from hypothesis import strategies as st

from mythos.cli import cli
from mythos.errors import FormatError, InputError
from mythos.home.layout import Home
from mythos.home.settings import DEFAULTS, TABLE, read_settings, read_values, remember
from mythos.operations.serve.config import check_backend, hub_settings

TEXT = '# ours\nport = 9000\nwait = 5\nnames = ["fd00::1"]\ndata = ["company=データ"]\n'


def home_with(folder, data):
    (folder / "mythos.toml").write_bytes(data if isinstance(data, bytes) else data.encode())
    return Home(folder)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_a_file_is_read_however_it_was_saved(tmp_path, encoding, end):
    read = read_settings(home_with(tmp_path, TEXT.replace("\n", end).encode(encoding)), {"wait": 1.0})
    assert (read.port, read.wait, read.names) == (9000, 1.0, ("[fd00::1]",))
    assert read.data == (f"company={tmp_path}/データ",)


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("prot = 1", "Did you mean port"),
        ("tls-cert = 'a'", "Did you mean tls_cert"),
        ("[hub]\nport = 1", "no setting 'hub'"),
        ('port = "80"', "a whole number"),
        ("port = true", "a whole number"),
        ("port = 70000", "0 to 65535"),
        ("wait = nan", "0 or more"),
        ("scim = 1", "true or false"),
        ('names = "a"', "a list"),
        ("region = 2026-01-01", "a non-empty string"),
        ('case = "osaka"', "tokyo"),
        ('data = ["folder"]', "NAME=FOLDER"),
        ("slots = 3", "not TOML"),
        ("region = JP", "not TOML"),
        ("port\u3000= 1", "U+3000"),
        ("region = '\udce9'", "not UTF-8"),
    ],
)
@pytest.mark.parametrize("command", ["up", "serve"])
def test_a_fault_is_named_with_its_line_and_nothing_changes(tmp_path, command, line, cause):
    home_with(tmp_path, f"# {line[:4]}\r\nslots = 2\r\n{line}".encode(errors="surrogateescape"))
    error = CliRunner().invoke(cli, [command, "--home", str(tmp_path)]).exception
    assert isinstance(error, FormatError)
    assert "mythos.toml line 3" in str(error)
    assert cause in str(error)
    assert [path.name for path in tmp_path.iterdir()] == ["mythos.toml"]


def test_a_new_file_shows_every_key_with_its_default(tmp_path):
    remember(Home(tmp_path), {})
    assert read_values(Home(tmp_path)) == {}
    text = (tmp_path / "mythos.toml").read_text()
    names = [name for name, setting in TABLE.items() if setting.default is not None]
    assert read_settings(home_with(tmp_path, re.sub(rf"# ({'|'.join(names)}) =", r"\1 =", text))) == DEFAULTS
    assert all(f"\n# {name} = " in text for name in TABLE)


def test_options_are_kept_and_a_persons_lines_stay(tmp_path):
    home = home_with(tmp_path, TEXT)
    assert remember(home, {"port": 1, "slots": 3, "scim": True, "replica": Path("/r")}) == ["port"]
    assert remember(home, {"slots": 4}) == []
    read = read_settings(home)
    assert (read.port, read.slots, read.scim, read.replica) == (9000, 4, True, Path("/r"))
    assert (tmp_path / "mythos.toml").read_text().startswith(TEXT)


def test_facts_never_pass_to_another_model(tmp_path):
    home = Home(tmp_path)
    remember(home, {"model": "/a.gguf", "facts": Path("/a.yaml")})
    assert read_settings(home, {"model": "/a.gguf"}).facts == Path("/a.yaml")
    assert read_settings(home, {"model": "tiny"}).facts is None
    remember(home, {"model": "tiny"})
    assert read_values(home) == {"model": "tiny"}
    home_with(tmp_path, 'model = "tiny"')
    assert remember(home, {"model": "/a.gguf", "facts": Path("/a.yaml")}) == ["facts", "model"]
    assert read_values(home) == {"model": "tiny"}


@settings(max_examples=50)
@given(st.text(st.characters(codec="utf-8", exclude_characters="\0"), min_size=1))
def test_any_text_comes_back_as_it_was_kept(tmp_path_factory, text):
    home = home_with(tmp_path_factory.mktemp("home"), "")
    remember(home, {"auditor": "earlier"})
    remember(home, {"auditor": text})
    assert read_values(home) == {"auditor": text}


def test_an_option_that_chooses_the_backend_sets_the_files_aside(tmp_path):
    home = home_with(tmp_path, 'grant = "abcd"\nsealed = "."\ncontext = 512\nreplica = "r"\n')
    remote = {"upstream": "http://127.0.0.1:9/v1"}
    chosen = hub_settings(home, "host", None, remote)
    check_backend(chosen, remote)
    assert (chosen.grant, chosen.replica) == (None, tmp_path / "r" / "hub")
    home_with(tmp_path, 'data = ["company=."]\nauditor = "a"')
    assert hub_settings(home, "host", None, remote).data == ()
    home_with(tmp_path, 'data = ["company=."]\nupstream = "http://127.0.0.1:9/v1"')
    with pytest.raises(
        InputError, match=r"upstream in mythos\.toml cannot be used with data in mythos\.toml"
    ):
        check_backend(hub_settings(home, "host", None, {}), {})


@pytest.mark.parametrize(("model", "facts"), [("/b.gguf", None), ("qwen3", Path("/a.yaml"))])
def test_the_facts_of_the_default_model_stay_with_it(tmp_path, model, facts):
    home = Home(tmp_path)
    remember(home, {"facts": Path("/a.yaml")})
    assert read_settings(home, {"model": model}).facts == facts

    remember(home, {"model": model})
    assert read_settings(home).facts == facts
