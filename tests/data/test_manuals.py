"""Which pages of Debian's manuals enter a corpus, as what text, and under which record."""

import json
import subprocess
import zipfile
from pathlib import Path

import pytest

from mythos.data import OptOut, Record, recipe
from mythos.data.nfkc import nfkc
from mythos.data.recipe import Corpus, Page, Source
from mythos.errors import NetworkError
from mythos.units import Digest

from .conftest import ON

TERMS = b"License: Apache-2.0\n"


@pytest.mark.parametrize(
    ("text", "normal"),
    [("10²³ m⁻¹", "10^23 m^−1"), ("101₁₀ H₂O", "101_10 H2O"), ("1½", "1 1⁄2"), ("①2", "1 2"), ("Ａｶﾞ", "Aガ")],
)
def test_normalising_joins_no_two_numbers(text, normal):
    assert nfkc(text) == normal


def test_only_lines_of_sixteen_characters_count_as_repeated():
    seen = set()
    text = f"{'a' * 15}\n\n{'b' * 16}\n設定 を  変更 an  item¶"

    assert recipe.clean(text, seen) == f"{'a' * 15}\n{'b' * 16}\n設定を変更 an item"
    assert recipe.clean(text, seen) == f"{'a' * 15}\n設定を変更 an item"


@pytest.mark.parametrize(
    ("language", "text", "is_in"),
    [
        ("ja", "あ" * 9 + "x" * 91, True),
        ("ja", "あ" * 8 + "x" * 92, False),
        ("en", "The" + " word" * 58, True),
        ("en", "The" + " word" * 59, False),
        ("en", "あ the " + "x" * 95, True),
        ("en", "あ the " + "x" * 94, False),
    ],
    ids=range(6),
)
def test_a_language_is_told_by_its_share_of_kana_and_articles(language, text, is_in):
    assert recipe.is_in(language, text) is is_in


def test_navigation_and_scripts_are_no_text_of_a_page():
    page = (
        '<nav><p>menu</nav><div class="footer"><br>top</div><script>x</script><p>one\ntwo<img id="path">.</p>'
    )

    assert recipe.from_html(page).strip() == "one two."


def test_short_pages_links_and_translations_are_left_out_of_the_english_manual(tmp_path):
    folder = tmp_path / "manpages" / "man"
    for name, letter, size in (("man1/ls", "a", 300), ("man1/cp", "b", 299), ("de/ls", "c", 300)):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / f"{name}.html").write_text("the ".ljust(size, letter))
    (folder / "man1" / "link.html").symlink_to(folder / "de" / "ls.html")
    source = Source("manpages", "man", "*.html", "en", "man", None)

    pages = list(recipe.pages(tmp_path, source, set()))

    assert pages == [Page("man/man1/ls", "en", "manpages", "the ".ljust(300, "a"))]


@pytest.mark.parametrize(("most", "english"), [(0.9, 0), (1, 1), (1.9, 1), (2, 2)])
def test_english_fills_its_share_of_bytes_with_translated_pages_first(most, english):
    japanese = Page("twin", "ja", "doc", "あい")
    others = [Page(name, "en", "doc", "x" * 6) for name in (*"abcdef", "twin")]

    kept = recipe.balanced(Corpus((japanese, *others), {}), most).pages

    assert len(kept) == 1 + english
    assert kept[:2] == (japanese, others[-1])[: 1 + english]


def test_a_page_without_a_translation_has_no_twin(tmp_path):
    pages = (Page("a", "ja", "doc", "あ"), Page("a", "en", "doc", "x"), Page("b", "en", "doc", "yz"))

    digest = recipe.write(Corpus(pages, {}), tmp_path)

    data = (tmp_path / "documents.jsonl").read_bytes()
    assert [json.loads(line).get("twin") for line in data.splitlines()] == ["a", "a", None]
    assert digest == Digest.of(data)
    assert recipe.sizes(Corpus(pages, {})) == {"doc/ja": 3, "doc/en": 3}


def debian(command, *, cwd, **_):
    """Stand in for apt-get and dpkg. Only the package `base` has a copyright file."""
    if command[0] == "apt-get":
        (cwd / f"{command[-1]}_1.deb").write_text(command[-1])
        return

    unpacked = Path(command[-1])
    (unpacked / "html").mkdir(parents=True)
    (unpacked / "html" / "index.html").write_text(f"the {(cwd / command[2]).read_text()} ".ljust(300, "x"))
    if unpacked.name == "base":
        (unpacked / "usr/share/doc/base").mkdir(parents=True)
        (unpacked / "usr/share/doc/base/copyright").write_bytes(TERMS)


def test_a_package_is_recorded_under_the_terms_of_the_one_that_it_names(tmp_path, monkeypatch):
    monkeypatch.setattr("subprocess.run", debian)
    source = Source("doc", "html", "*.html", "en", "manual", "Apache-2.0", terms="base")
    fetched = []

    corpus = recipe.gather([source, source], tmp_path, ON, fetched.append)

    assert fetched == ["doc", "base"]
    assert corpus.pages == (Page("manual/index", "en", "doc", "the doc ".ljust(300, "x")),)
    assert corpus.records["doc"] == Record(
        source="debian:doc_1.deb",
        licence="Apache-2.0",
        terms=str(Digest.of(TERMS)),
        copied_on=ON,
        opt_out=OptOut("none", "none", "none"),
        subject="none",
        residency=("*",),
        evidence=(str(Digest.of(b"doc")),),
    )


def test_a_wheel_is_fetched_alone_and_without_being_built(tmp_path, monkeypatch):
    def pip(command, **_):
        assert {"--no-deps", "--only-binary=:all:", "django"} <= set(command)
        folder = Path(next(word for word in command if word.startswith("--dest=")).removeprefix("--dest="))
        folder.mkdir()
        with zipfile.ZipFile(folder / "django-1.whl", "w") as wheel:
            wheel.writestr("messages.po", "text")

    monkeypatch.setattr("subprocess.run", pip)

    assert recipe.fetch(tmp_path, "pypi:django") == "django-1.whl"
    assert (tmp_path / "django-1.whl").is_file()
    assert (tmp_path / "pypi:django" / "messages.po").read_text() == "text"


@pytest.mark.parametrize("package", ["doc", "pypi:django"])
def test_a_download_that_fails_says_why(tmp_path, monkeypatch, package):
    def failing(command, *, check=False, **_):
        if check:
            raise subprocess.CalledProcessError(1, command, stderr=b"no mirror")

    monkeypatch.setattr("subprocess.run", failing)

    with pytest.raises(NetworkError, match="no mirror"):
        recipe.fetch(tmp_path, package)
