"""Which values a setting takes, and which options `mythos.toml` remembers."""

from pathlib import Path

import pytest

from mythos.errors import FormatError, InputError
from mythos.home.layout import Home
from mythos.home.settings import TABLE, HomeSettings, check_paths, read_values, remember

TAKEN = [
    ("port", 0, 0), ("port", 65535, 65535), ("slots", 1, 1), ("tenant_share", 1, 1), ("region", "jp", "JP"),
    ("names", ["fd00::1", "[::1]", "hub.example"], ("[fd00::1]", "[::1]", "hub.example")),
    ("origins", ["HTTPS://A.example:443/", "http://a:80", "http://a:443", "*"],
     ("https://a.example", "http://a", "http://a:443", "*")),
    ("peers", ["big = Node-1:65535", "[::1]:1"], ("big=node-1:65535", "[::1]:1")),
    ("models", ["a = https://gpu:8642/v1/", "b=http://gpu/hub"], ("a=https://gpu:8642", "b=http://gpu/hub")),
    ("tenant_retention", ["bank=365..400", "acme=0"], ("bank=365..400", "acme=0")),
    ("data", ["sales=tables"], ("sales=/base/tables",)), ("sealed", "folder", Path("/base/folder")),
    ("model", "m.gguf", "/base/m.gguf"), ("model", "hf:a/b", "hf:a/b"), ("override", "Legal: why", "Legal: why"),
    ("engine", "vllm", "vllm"), ("engine", "draft.yaml", "/base/draft.yaml"), ("log_format", "json", "json"),
]  # fmt: skip
REFUSED = [
    ("port", -1), ("port", 65536), ("port", 80.0), ("port", True), ("slots", 0), ("tenant_share", 1.01),
    ("wait", float("nan")), ("scim", 1), ("host", ""), ("host", "a\0"), ("log_format", "xml"), ("region", "JPN"),
    ("names", "hub"), ("names", ["hub:80"]), ("origins", ["a.example"]), ("origins", ["https://a/page"]),
    ("peers", ["a:0"]), ("peers", ["a:65536"]), ("peers", ["a..b:1"]), ("peers", ["me@a:1"]), ("peers", ["a"]),
    ("models", ["=http://a"]), ("models", ["a=ftp://a"]), ("models", ["a=http://a:0"]), ("data", ["sales"]),
    ("data", ["=tables"]), ("tenant_retention", ["bank=1.."]), ("override", "Legal: "), ("override", ": why"),
    ("override", "NAME: REASON"),
]  # fmt: skip


@pytest.mark.parametrize(("name", "written", "meant"), TAKEN)
def test_a_value_is_brought_into_its_one_form(name, written, meant):
    assert TABLE[name].parse(written, Path("/base")) == meant


@pytest.mark.parametrize(("name", "written"), REFUSED)
def test_a_value_outside_its_setting_is_refused(name, written):
    with pytest.raises(ValueError, match=r"\w"):
        TABLE[name].parse(written, Path("/base"))


@pytest.mark.parametrize(
    ("text", "said"),
    [
        (b"slots = 1\n\nport = -1", "line 3: port"),
        (b"slots = 1\r\nprot = 1", "line 2.*Did you mean port"),
        (b"slots = 1\nport = \nwait = 1", "line 2 is not TOML"),
        (b"slots = 1\nnames = [", "line 2 is not TOML"),
        pytest.param(b"#" * (2**20 + 1), "too large", id="large"),
        (b"slots = 1\nhost = '\xff'", "line 2 is not UTF-8"),
        ("host = \u201ca\u201d".encode(), "U\\+201C"),
    ],
)
def test_a_fault_names_its_line(tmp_path, text, said):
    (tmp_path / "mythos.toml").write_bytes(text)
    with pytest.raises(FormatError, match=said):
        read_values(Home(tmp_path))


def test_a_link_to_a_missing_file_does_not_mean_the_defaults(tmp_path):
    (tmp_path / "mythos.toml").symlink_to("managed.toml")
    with pytest.raises(InputError, match="link"):
        read_values(Home(tmp_path))


def test_a_path_must_exist_and_a_folder_must_be_one(tmp_path):
    (tmp_path / "file").touch()
    check_paths(HomeSettings(adapter=tmp_path, persons=tmp_path / "file", replica=tmp_path / "later"))
    check_paths(HomeSettings(facts=tmp_path / "missing"), ["persons"])

    for name, path in (("adapter", "file"), ("persons", "missing")):
        with pytest.raises(InputError, match=name):
            check_paths(HomeSettings(**{name: tmp_path / path}))


@pytest.mark.parametrize(
    ("text", "given", "unsaved", "values"),
    [
        ("port = 1", {"port": 2, "slots": 3}, ["port"], {"port": 1, "slots": 3}),
        ("port = 1", {"port": 1}, [], {"port": 1}),
        ("port = 1  # remembered", {"port": 2}, [], {"port": 2}),
        (
            'model = "tiny"  # remembered\nfacts = "/f"  # remembered',
            {"model": "qwen3"},
            [],
            {"model": "qwen3"},
        ),
        ('model = "tiny"', {"model": "qwen3", "facts": Path("/f")}, ["facts", "model"], {"model": "tiny"}),
        ('facts = "/f"', {"model": "tiny"}, [], {"model": "tiny", "facts": Path("/f")}),
    ],
)
def test_options_are_remembered_beside_what_a_person_wrote(tmp_path, text, given, unsaved, values):
    (tmp_path / "mythos.toml").write_text(text)

    assert remember(Home(tmp_path), given) == unsaved
    assert read_values(Home(tmp_path)) == values


def test_a_new_file_shows_each_default_or_the_form_of_a_value(tmp_path):
    remember(Home(tmp_path), {})

    lines = set((tmp_path / "mythos.toml").read_text().splitlines())
    assert lines >= {
        "# slots = 2",
        "# egress = BYTES",
        '# facts = "FILE"',
        '# region = "CC"',
        '# case = "tokyo"',
    }
