"""Holds every `--json` document that a test receives to the keys that the command's documents had in a release.

`tests/conftest.py` passes each result of `CliRunner.invoke` through here, so a command is checked wherever it is
tested. A form is the keys of one document, with those of the objects in it (`a.b`, `a[].b`). A document must have all
keys of at least one released form of its command; it may have more.

    pytest --record-documents FILE      appends the forms that the tests see, one JSON line each
    python tests/released/documents.py FILE > tests/golden/released/VERSION/documents.json
"""

import functools
import json
import re
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import click

from mythos.cli import cli

GOLDEN = Path(__file__).parents[1] / "golden" / "released"
_FIELD = re.compile(r"[a-z][A-Za-z0-9_]*")
"""Other keys are data: digests, countries, names of files."""
_DATA = (".metadata", ".refs", ".bits_per_byte", ".terms", ".removed", ".registers", ".firmware")
"""Objects whose keys depend on the input."""


def keys(value: Any, path: str = "") -> Iterator[str]:
    """The keys of a document, two levels deep."""
    if isinstance(value, list) and value:
        yield from set.intersection(*(set(keys(item, f"{path}[]")) for item in value))
    elif isinstance(value, dict) and path.count(".") < 2 and not path.endswith(_DATA):
        for name, inner in value.items():
            if _FIELD.fullmatch(name):
                yield f"{path}.{name}"
                yield from keys(inner, f"{path}.{name}")


def printed(command: click.Command, arguments: Sequence[str], output: str) -> tuple[str, list[str]] | None:
    """The full name of what was called and the form of its document; None where it printed none."""
    try:
        document = json.loads(output)
    except ValueError:
        return None
    context = click.Context(cli)
    words = ["mythos"]
    if command is not cli:
        name = command.callback.__module__.removeprefix("mythos.cli.").replace("_", "-")
        if cli.get_command(context, name) is not command:
            return None
        words.append(name)
    for word in (word for word in arguments if word != "--debug"):
        if not isinstance(command, click.Group) or (command := command.get_command(context, word)) is None:
            break
        words.append(word)
    return " ".join(words), sorted(keys(document))


def lost(command: str, form: Sequence[str]) -> list[str]:
    """The keys that a document lacks of the released form that is nearest to it."""
    for release in _released():
        lacking = [
            sorted(key for key in set(old) - set(form) if not _is_in_empty_list(key, form))
            for old in release.get(command, ())
        ]
        if nearest := min(lacking, key=len, default=[]):
            return nearest
    return []


def _is_in_empty_list(key: str, form: Sequence[str]) -> bool:
    outer, found, _ = key.partition("[]")
    return bool(found) and outer in form and not any(own.startswith(f"{outer}[]") for own in form)


@functools.cache
def _released() -> list[dict[str, list[list[str]]]]:
    return [json.loads(path.read_bytes()) for path in sorted(GOLDEN.glob("*/documents.json"))]


def smallest(lines: Sequence[str]) -> dict[str, list[list[str]]]:
    """Of recorded forms, for each set of outer keys what all documents with it had."""
    forms: dict[str, dict[frozenset[str], set[str]]] = {}
    for command, form in map(json.loads, lines):
        outer = frozenset(key for key in form if key.count(".") == 1)
        kinds = forms.setdefault(command, {})
        kinds[outer] = kinds.get(outer, set(form)) & set(form)
    return {
        command: sorted(sorted(form) for form in kinds.values() if not any(o < form for o in kinds.values()))
        for command, kinds in sorted(forms.items())
    }


if __name__ == "__main__":
    found = smallest(Path(sys.argv[1]).read_text(encoding="utf-8").splitlines())
    print(
        "{\n"
        + ",\n".join(f" {json.dumps(name)}: {json.dumps(kinds)}" for name, kinds in found.items())
        + "\n}"
    )
