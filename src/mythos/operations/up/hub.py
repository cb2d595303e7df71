"""Step 7 of `mythos up`: start the hub with the settings of the home."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from mythos.errors import ProcessError
from mythos.home.settings import TABLE, HomeSettings, read_values
from mythos.operations.serve.embeddings import embedding_model
from mythos.operations.up.grant import refuse_revoked
from mythos.operations.up.journal import Life, sealed_folder

_OWN: Final = frozenset({"model", "facts", "case", "patience", "replica", "port", "embeddings"})
"""Settings that `mythos up` acts on itself. The hub gets the others from the file, or as options."""

_DRAIN_SECONDS: Final = 2.0  # Ctrl-C should end a first try at once


def hub_options(
    life: Life, settings: HomeSettings, given: Mapping[str, Any], replica: Path | None
) -> list[str]:
    """Start the services that the hub needs beside it, and return the options of `mythos serve`."""
    values: dict[str, Any] = {"drain": _DRAIN_SECONDS}
    options: list[str] = []
    if settings.case:
        from mythos.operations.up.case import prepare_case  # the console is slow to import

        options += ["--case", str(life.home.path / "case")]
        values |= prepare_case(life)
    elif settings.scim and not settings.directives:
        life.service("directives", life.home.address("directives"), "directive", "serve")
        values["directives"] = life.home.address("directives")
    in_file = read_values(life.home)
    values = {name: value for name, value in values.items() if name not in in_file}
    values |= {name: value for name, value in given.items() if name not in _OWN}
    if settings.embeddings:
        values["embeddings"] = embedding_model(settings.embeddings, life.home.cache).absolute()
    if replica:
        values["replica"] = replica / "hub"
    for name, value in values.items():
        for item in value if TABLE[name].kind is tuple else [value]:
            options += [TABLE[name].option] if item is True else [TABLE[name].option, str(item)]
    return options


def start_hub(life: Life, weights: str, port: int, options: Sequence[str]) -> None:
    """Step 7: the engine gets its shares and a lease, and opens the weights in memory."""
    life.keep("address", {"port": port})
    with life.step(7, "Release and lease") as fact:
        grant = life.facts[f"grant {weights}"]["grant"]
        try:
            life.service(
                "hub",
                f"http://127.0.0.1:{port}/readyz",
                *("serve", "--as", "host", "--grant", grant),
                *("--sealed", str(sealed_folder(life.home, weights)), "--port", str(port), *options),
            )
        except ProcessError as error:
            if error.exit_status == 1:
                refuse_revoked(life, grant)
            raise
        fact("both approvers released their shares; the engine decrypted the weights in memory only")
