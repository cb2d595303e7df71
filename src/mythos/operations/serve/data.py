"""Set up the folders of `mythos serve --data`, and decide which documents may be used at this hub."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from mythos.errors import InputError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.hub.asking.pool import Data, Rights

_NAME: Final = re.compile(r"[a-z0-9][a-z0-9_-]{0,39}", re.ASCII)
_PURPOSES: Final = ("retrieve", "quote")


def data_folders(items: Sequence[str], region: str | None, home: Home, party: str) -> tuple[Data, ...]:
    """Parse the values of `--data NAME=FOLDER`, keeping their order.

    Raises:
        InputError: a value is malformed or repeats a name, its folder is missing, or it needs a region.
    """
    from mythos.hub.asking.pool import Data

    made: dict[str, Data] = {}
    for item in items:
        name, _, folder = item.partition("=")
        path = Path(folder).absolute()
        if not _NAME.fullmatch(name) or not folder or name in made:
            raise InputError(
                "each --data needs a unique name and a folder",
                expected="--data NAME=FOLDER, a-z 0-9 _ -",
                found=item[:80],
            )
        if not path.is_dir():
            raise InputError(f"the data {name} is not a folder", found=folder[:200])
        made[name] = Data(name, path, _rights(path, region, home, party))
    return tuple(made.values())


def _rights(folder: Path, region: str | None, home: Home, party: str) -> Rights:
    """Return a function that lists the documents allowed for each purpose, rereading records.yaml.

    If that file existed when the hub started and is deleted later, no document is allowed.

    Raises:
        InputError: the folder has a records.yaml, and no region was given.
    """
    from mythos.operations.data_rights import RECORDS, pack_of  # only a hub with data loads these

    path = folder / RECORDS
    had = path.is_file()
    if had and region is None:
        raise InputError(
            f"{RECORDS} grants rights by country, so a region is needed",
            expected="--region CC",
            found="no --region",
        )

    def rights() -> Mapping[str, Sequence[str]] | None:
        from mythos.data import Place, decide
        from mythos.data.admit import read_records
        from mythos.units import Instant

        if not path.is_file():
            return {} if had else None
        if region is None:
            return {}
        here = Place(region, region, third_party=False)
        pack = pack_of(None, home, party)
        today = Instant.now()
        on = today.datetime.date()
        records = read_records(path)
        return {
            purpose: [
                name
                for name, record in records.items()
                if decide(record, purpose, here, pack, on).outcome == "allow"
            ]
            for purpose in _PURPOSES
        }

    return rights
