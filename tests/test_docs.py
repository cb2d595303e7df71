"""Documentation is tested: links lead somewhere, and the README's output is what the command says."""

import re
import runpy
import tomllib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import click
import pytest
from tests.manual import PAGES, ROOT, accept, blocks, is_explained

from mythos.cli import cli

LINK = re.compile(r"\]\(([^)#\s]+)(?:#[^)]*)?\)")
ROLES = ("owner", "approver", "operator", "tenant", "compliance", "training")
STEPS = (
    "Model", "Identity", "Compute", "Determination", "Seal", "Approve and grant", "Release and lease", "Serve",
    "Receipt", "Dossier",
)  # fmt: skip


@pytest.mark.parametrize("page", PAGES, ids=lambda p: str(p.relative_to(ROOT)))
def test_links_lead_somewhere(page: Path) -> None:
    for target in LINK.findall(page.read_text(encoding="utf-8")):
        if not target.startswith(("http://", "https://", "mailto:")):
            assert (page.parent / target).exists(), f"{page.name}: {target}"


@pytest.mark.parametrize("page", PAGES, ids=lambda p: str(p.relative_to(ROOT)))
def test_pages_speak_of_the_product_alone(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    assert "/work/" not in text
    assert "/root/" not in text
    assert "../shared" not in text


EARLIER_RELEASE = re.compile(r"(?i)(releases?\s+(\w+\s+)?|Mythos\s+)0\.\d")


def test_earlier_releases_appear_only_where_they_are_the_subject() -> None:
    pages = {page.name for page in PAGES if EARLIER_RELEASE.search(page.read_text("utf-8"))}
    assert pages <= {"CHANGELOG.md", "back-up-restore-upgrade.md", "protocol.md"}


def test_an_attack_meets_the_error_that_its_mark_names() -> None:
    """Each test speaks of the error beside its mark: by its code, or by its class."""
    found = list(runpy.run_path(str(ROOT / "docs" / "generate.py"))["marked"]())
    marks = Counter((path, code) for path, _, _, _, code in found)
    assert len(found) > 47
    for path, test, _, _, code in found:
        text = (ROOT / path).read_text(encoding="utf-8")
        named = text.count(f'"{code}"') > marks[path, code] or f"{code.title().replace('_', '')}Error" in text
        given = "code" in {argument.arg for argument in test.args.args}
        assert named or given or " " in code, f"{path}: {test.name} says nothing of {code}"


def test_security_names_tests_that_are_there() -> None:
    text = (ROOT / "SECURITY.md").read_text(encoding="utf-8")
    found = re.findall(r"\[([a-z0-9_]+)\]\((tests/[^)]+)\)", text)
    assert len(found) > 10
    for name, path in found:
        assert f"def test_{name}(" in (ROOT / path).read_text(encoding="utf-8"), name


def test_the_quickstart_shows_the_ten_steps() -> None:
    text = (ROOT / "docs" / "start" / "quickstart.md").read_text(encoding="utf-8")
    assert re.findall(r"^✓ +\d+ (.{18})", text, re.MULTILINE) == [title.ljust(18) for title in STEPS]


@pytest.mark.parametrize("page", [p for p in PAGES if p.match("docs/*/*.ja.md")], ids=lambda p: p.name)
def test_a_japanese_page_has_the_commands_of_the_english_one(page: Path) -> None:
    def commands(path: Path) -> list[list[str]]:
        return [
            [w for w in argv if w.isascii() and " " not in w] for b in blocks(path) for argv in b.commands()
        ]

    assert commands(page) == commands(page.with_name(page.name.replace(".ja.", ".")))


@pytest.mark.parametrize("page", PAGES, ids=lambda p: str(p.relative_to(ROOT)))
def test_the_commands_of_a_page_are_commands(page: Path) -> None:
    found = [argv for block in blocks(page) for argv in block.commands()]
    assert not [block.file for block in blocks(page) if block.file and list(block.commands())], (
        "file or command?"
    )
    for argv in found:
        try:
            files = accept(argv)
        except (click.UsageError, AssertionError) as error:
            pytest.fail(f"mythos {' '.join(argv)}: {error}")
        if page.parent.name in ROLES:
            for path in files:
                assert is_explained(path, page), f"mythos {' '.join(argv)}: where does {path} come from?"


def test_every_error_code_is_found(tmp_path: Path) -> None:
    """Also one that reaches an exception through a function, a constant or a choice."""
    package = tmp_path / "shop"
    package.mkdir()
    (package / "errors.py").write_text("class SoldOutError(Exception): ...")
    (package / "till.py").write_text(
        "from shop.errors import SoldOutError\n"
        "CLOSED = 'closed'\n"
        "def refuse(reason): raise SoldOutError(code=reason)\n"
        "def open(late, full):\n"
        "    refuse(CLOSED)\n"
        "    refuse('late' if late else 'early')\n"
        "    print('not a code')\n"
    )
    found = runpy.run_path(str(ROOT / "docs" / "codes.py"))["found"]
    assert found(package) == {"sold_out", "closed", "late", "early"}


def test_what_an_error_code_advises_can_be_typed() -> None:
    options = {option for command in every(cli) for p in command.params for option in p.opts}
    for line in (ROOT / "docs" / "codes.txt").read_text(encoding="utf-8").splitlines()[1:]:
        code, _, advice = line.split(" | ")
        assert set(re.findall(r"--[a-z-]+", advice)) <= options, code
        for words in re.findall(r"`mythos ([a-z -]+)", advice):
            context, command = click.Context(cli), cli
            for word in words.split():
                if isinstance(command, click.Group):
                    command = command.get_command(context, word)
                    assert command is not None, f"{code}: mythos {words}"


def test_every_option_is_explained() -> None:
    options = [(one.name, p) for one in every(cli) for p in one.params if isinstance(p, click.Option)]
    assert [
        f"{name} {option.opts[0]}" for name, option in options if not (option.help or option.hidden)
    ] == []


def every(command: click.Command) -> Iterator[click.Command]:
    """A command and all below it."""
    yield command
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            below = command.get_command(context, name)
            assert below is not None
            yield from every(below)


def anchors(page: Path) -> set[str]:
    """The names that GitHub gives to the headings of a page."""
    headings = re.findall(r"^#+ (.+)$", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).strip().replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("page", PAGES, ids=lambda p: str(p.relative_to(ROOT)))
def test_links_lead_to_headings(page: Path) -> None:
    for path, name in re.findall(r"\]\(([^)#\s]*)#([^)]+)\)", page.read_text(encoding="utf-8")):
        if "://" not in path:
            assert name in anchors(page.parent / path if path else page), f"{path}#{name}"


def test_the_page_about_installing_has_every_extra() -> None:
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"]
    text = (ROOT / "docs" / "start" / "install.md").read_text(encoding="utf-8")
    assert set(re.findall(r"^\| `(\w+)` \|", text, re.MULTILINE)) == extras.keys() - {"test"}


def test_the_front_pages_show_the_same_output_of_real_steps() -> None:
    pages = [ROOT / "README.md", ROOT / "README.ja.md", ROOT / "docs" / "index.md"]
    shown = [re.findall(r"^[✓✗] .+", page.read_text(encoding="utf-8"), re.MULTILINE) for page in pages]
    assert shown[0] == shown[1] == shown[2] != []

    for number, title in re.findall(r"^✓ +(\d+) (.{18})", "\n".join(shown[0]), re.MULTILINE):
        assert title.strip() == STEPS[int(number) - 1]
