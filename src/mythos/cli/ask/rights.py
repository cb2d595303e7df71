"""What `mythos ask` and `mythos report` share: whether a document may be retrieved and quoted, and where."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Literal, TypeVar

import click

from mythos.errors import InputError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.synthesis.readers.endpoint import Complete
    from mythos.synthesis.terms import Document
    from mythos.synthesis.text.passages import Decide

RECORDS: Final = "records.yaml"
place_option = click.option(
    "--region",
    metavar="CC",
    help=f"The country where the data is read; required if the folder has a {RECORDS}.",
)

_HUB: Final = click.option(
    "--hub",
    metavar="URL",
    help="A hub, or any OpenAI-compatible endpoint, whose model reads the question; it sees names, no rows."
    " Put its API key in MYTHOS_API_KEY.",
)
_MODEL: Final = click.option(
    "--model", metavar="NAME", help="The model to use at --hub. Default: the first it lists."
)
_Command = TypeVar("_Command", bound=Callable[..., Any])


def model_options(command: _Command) -> _Command:
    """`--hub URL` and `--model NAME`."""
    return _HUB(_MODEL(command))


def reader(hub: str | None, model: str | None) -> Complete | None:
    """The model that reads questions; none where no address is given.

    Raises:
        InputError: a model without an address.
    """
    if hub is None:
        if model is not None:
            raise InputError(
                "a model without its address", expected="--hub URL", found=f"--model {model[:80]}"
            )
        return None
    from mythos.synthesis.readers.endpoint import endpoint

    return endpoint(hub, model)


def confirmed(home: Home, folder: Path, person: str | None) -> Path:
    """The path of this person's confirmed questions for this folder."""
    name = hashlib.sha256(f"{folder.resolve()}\n{person or ''}".encode()).hexdigest()[:32]
    return home.party("asked") / f"{name}.jsonl"


def decision(folder: Path, region: str | None, home: Home, on: date) -> Decide | None:
    """The rights decision for each document; none where no `records.yaml` lies beside the catalogue.

    A document without a record is neither retrieved nor quoted, and so is every one until somebody adopts the
    rules (`mythos data adopt`).

    Raises:
        InputError: there are records, and nobody said where the data is read.
    """
    path = folder / RECORDS
    if not path.is_file():
        return None
    from mythos.cli.data._options import pack_of
    from mythos.data import Place, decide
    from mythos.data.admit import read_records

    if region is None:
        raise InputError(f"{RECORDS} has rights by place", expected="--region CC", found="no --region")
    records, pack = read_records(path), pack_of(None, home, "owner")
    here = Place(region, region, third_party=False)

    def decided(document: Document, purpose: Literal["retrieve", "quote"]) -> bool:
        record = records.get(document.file)
        return record is not None and decide(record, purpose, here, pack, on).outcome == "allow"

    return decided
