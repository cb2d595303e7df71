"""Write docs/reference from the code; with --check, fail when a page is not what the code says.

Pages: every command's help, the error codes, the statements, the instruments of law, the Python API, the attacks
that the tests try.
"""

import ast
import copy
import importlib
import os
import sys
import textwrap
from collections.abc import Iterator
from operator import itemgetter
from pathlib import Path

os.environ["COLUMNS"] = "100"

import click

from mythos.cli import COMMANDS, SECTIONS, cli

sys.path.insert(0, str(Path(__file__).parent))
import codes
import law_pages
import python_api

HERE = Path(__file__).parent / "reference"
SOURCE = Path(__file__).parents[1] / "src" / "mythos"
TESTS = Path(__file__).parents[1] / "tests"
COMMON = {
    "--home DIRECTORY": "The data directory (home), which holds the keys, the log and the trust policy.",
    "--log ADDRESS": "The log service, unix:PATH or http://HOST:PORT. Default: the data directory's own.",
    "--json": "Print one JSON document on standard output.",
}
MADE = "<!-- Made by docs/generate.py from the code; edit the code instead. -->\n\n"


def commands() -> str:
    """Every command with its help, groups opened; options that most commands have are shown once."""
    parts = [
        "# Commands\n",
        "Exit status: 0 done; 1 not verified or refused; 2 wrong call or input; 3 something else failed.\n",
        "| role | commands |\n|---|---|",
        *(f"| {task} | {', '.join(map(link, names))} |" for task, names in SECTIONS.items()),
        "\nMost commands have these options, not repeated below. The home is `.mythos` if none is named.\n",
        "| option | |\n|---|---|",
        *(f"| `{option}` | {text} |" for option, text in COMMON.items()),
        "",
    ]

    def visit(command: click.Command, path: str) -> None:
        context = click.Context(command, info_name=path, max_content_width=100, terminal_width=100)
        if isinstance(command, click.Group):
            help_, _, _ = command.get_help(context).partition("\n\n")[2].partition("\n\nOptions:")
            what, _, examples = textwrap.dedent(help_).partition("\n\n")
            parts.append(f"## {path}\n\n{what}\n" + (f"\n```text\n{examples}\n```\n" if examples else ""))
            for name in command.list_commands(context):
                child = command.get_command(context, name)
                if child is not None:
                    visit(child, f"{path} {name}")
            return
        shown = copy.copy(command)
        shown.params, shown.add_help_option = [p for p in command.params if not is_common(p)], False
        parts.append(f"## {path}\n\n```text\n{shown.get_help(context)}\n```\n")

    for name in COMMANDS:
        command = cli.get_command(click.Context(cli), name)
        if command is not None:
            visit(command, f"mythos {name}")
    return "\n".join(parts)


def link(name: str) -> str:
    """A command as a link to its section."""
    return f"[{name}](#mythos-{name})"


def is_common(parameter: click.Parameter) -> bool:
    """Whether an option is one of those that most commands have, with the same text."""
    return isinstance(parameter, click.Option) and parameter.help in COMMON.values()


def error_codes() -> str:
    """The table of codes: `codes.txt` has what they mean, and must explain all that the source has."""
    lines = (HERE.parent / "codes.txt").read_text(encoding="utf-8").splitlines()[1:]
    told = {code: (means, do) for code, means, do in (line.split(" | ") for line in lines)}
    found, texts = codes.found(SOURCE), [path.read_text(encoding="utf-8") for path in SOURCE.rglob("*.py")]
    if unexplained := sorted(found - told.keys()):
        sys.exit(f"docs/codes.txt lacks what these codes mean and what to do: {', '.join(unexplained)}")
    gone = [code for code in told if code not in found and not any(f'"{code}"' in text for text in texts)]
    if gone:
        sys.exit(f"docs/codes.txt explains codes that the source does not have: {', '.join(gone)}")
    return "\n".join([codes.HEAD, *(f"| `{code}` | {means} | {do} |" for code, (means, do) in told.items())])


def statements() -> str:
    """The table of statements, from the predicates."""
    page: str = importlib.import_module("mythos.evidence.predicates").table()
    return page


def dossier_fields() -> str:
    """Every field of the forms a dossier answers."""
    return law_pages.dossier_fields()


def instruments() -> str:
    """The instruments of law that travel with Mythos."""
    return law_pages.instruments(importlib.import_module("mythos.regimes").shipped())


def marked() -> Iterator[tuple[Path, ast.FunctionDef, str, str, str]]:
    """Every attack that a test is marked with: the test, who tries what, and the error."""
    for path in sorted(TESTS.rglob("test_*.py")):
        for test in ast.parse(path.read_text(encoding="utf-8")).body:
            marks = test.decorator_list if isinstance(test, ast.FunctionDef) else []
            for call in (node for mark in marks for node in ast.walk(mark)):
                if isinstance(call, ast.Call) and ast.unparse(call.func).endswith("attack"):
                    yield path.relative_to(TESTS.parent), test, *map(ast.literal_eval, call.args[:3])


def attacks() -> str:
    """The table of attacks, from the tests."""
    rows = [
        (who, f"| {who} | {what} | {error} | [{test.name.removeprefix('test_')}](../../{path}) |")
        for path, test, who, what, error in marked()
    ]
    head = [
        "# Attacks\n",
        "What each adversary of [SECURITY.md](../../SECURITY.md) tries in the tests, and what it meets.\n",
        "| who | tries | meets | test |",
        "|---|---|---|---|",
    ]
    return "\n".join([*head, *(row for _, row in sorted(rows, key=itemgetter(0)))])


PAGES = {
    "attacks.md": attacks,
    "commands.md": commands,
    "dossier-fields.md": dossier_fields,
    "errors.md": error_codes,
    "instruments.md": instruments,
    "python-api.md": python_api.page,
    "statements.md": statements,
}


def main() -> int:
    """Write or check every page."""
    stale: list[str] = []
    for name, make in PAGES.items():
        text = MADE + make().rstrip() + "\n"
        path = HERE / name
        if "--check" in sys.argv:
            if not path.exists() or path.read_text(encoding="utf-8") != text:
                stale.append(name)
        else:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
    if stale:
        print(f"These pages are not what the code says: {', '.join(stale)}. Run: make docs")
    return 1 if stale else 0


if __name__ == "__main__":
    sys.exit(main())
