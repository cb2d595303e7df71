"""A consistent set of directives, and when each is in force.

Directives are ordered by when they became known: their index in the log, or their position in a folder.
`known_at(index)` gives the set as it was then, so a backdated directive never changes past decisions.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Final, NamedTuple, NoReturn

from mythos.access.directive import ANY_MODEL, Directive
from mythos.errors import AccessError
from mythos.units import Instant


class Window(NamedTuple):
    """From `start` (inclusive) to `end` (exclusive; `None`: open)."""

    start: Instant
    end: Instant | None

    def touches(self, lo: Instant, hi: Instant) -> bool:
        """Whether it is in force at some instant of [lo, hi]. This is the test for refusals."""
        return self.start <= hi and (self.end is None or self.end > lo)

    def spans(self, lo: Instant, hi: Instant) -> bool:
        """Whether it is in force throughout [lo, hi]. This is the test for allows."""
        return self.start <= lo and (self.end is None or self.end > hi)


@dataclass(frozen=True)
class Directives:
    """Directives by log index. Build with `of` or `indexed`, which check them against each other."""

    known: Mapping[int, Directive]

    @classmethod
    def of(cls, directives: Iterable[Directive]) -> Directives:
        """Check directives against each other; a directive's index is its position. Raises as `indexed`."""
        return cls.indexed(dict(enumerate(directives)))

    @classmethod
    def indexed(cls, given: Mapping[int, Directive]) -> Directives:
        """Check directives by log index against each other. A copy of the same bytes counts once.

        Raises:
            AccessError: an id is reused with different content; `supersedes` or `lifts` names an unknown
                or foreign id, or forms a cycle; a directive supersedes a wider one without `narrows`.
        """
        known: dict[int, Directive] = {}
        by_id: dict[str, Directive] = {}
        for index in sorted(given):
            directive = given[index]
            first_with_id = by_id.setdefault(directive.id, directive)
            if first_with_id is directive:
                known[index] = directive
            elif first_with_id.document != directive.document:
                message = "this id is already used with other content"
                _reject(directive, message, str(first_with_id.digest), directive.digest)

        for directive in known.values():
            _check_references(directive, by_id)

        # These are called only to detect cycles.
        _referrers_first(by_id, lambda directive: directive.supersedes)
        _referrers_first(by_id, lambda directive: directive.lifts)
        return cls(known)

    def known_at(self, index: int) -> Directives:
        """The directives whose index is not later than `index`."""
        return Directives({at: directive for at, directive in self.known.items() if at <= index})

    def plus(self, index: int, directive: Directive) -> Directives:
        """A copy of this set with one more directive. Raises like `indexed`."""
        return Directives.indexed({**self.known, index: directive})

    def __iter__(self) -> Iterator[Directive]:
        return iter(self.known.values())

    def __len__(self) -> int:
        return len(self.known)

    @cached_property
    def by_id(self) -> Mapping[str, Directive]:
        """Each directive by its id."""
        return {directive.id: directive for directive in self.known.values()}

    @cached_property
    def windows(self) -> Mapping[str, Window]:
        """When each directive is in force, by id. One that never takes effect is left out.

        The end is the earliest of `ends` and the `effective` of any directive that supersedes it and itself
        takes effect, so superseders are worked out before what they supersede.
        """
        possible_ends: defaultdict[str, list[Instant]] = defaultdict(list)
        windows: dict[str, Window] = {}

        for directive in _referrers_first(self.by_id, lambda directive: directive.supersedes):
            if directive.ends is not None:
                possible_ends[directive.id].append(directive.ends)
            end = min(possible_ends[directive.id], default=None)
            if end is not None and end <= directive.effective:
                continue

            windows[directive.id] = Window(directive.effective, end)
            for superseded in directive.supersedes:
                possible_ends[superseded].append(directive.effective)

        return windows

    @cached_property
    def boundaries(self) -> tuple[int, ...]:
        """Every instant, in microseconds, at which some directive begins or ends."""
        edges = {window.start.micros for window in self.windows.values()}
        edges |= {window.end.micros for window in self.windows.values() if window.end is not None}
        return tuple(sorted(edges))


def _check_references(directive: Directive, by_id: Mapping[str, Directive]) -> None:
    """Reject a `supersedes` or `lifts` that names an unknown directive, or one of another authority.

    Superseding a directive that covers more models or acts would free them, so it needs `narrows: true`.
    """
    for key, names in (("supersedes", directive.supersedes), ("lifts", directive.lifts)):
        for name in names:
            named = by_id.get(name)
            if named is None:
                _reject(directive, f"{key} names an id that no directive has", "a known id", name)
            if named.authority != directive.authority:
                message = f"{key} names a directive of another authority"
                _reject(directive, message, directive.authority, named.authority)

    for name in directive.supersedes:
        freed = uncovered(directive, by_id[name])
        if freed and not directive.narrows:
            _reject(
                directive,
                f"it supersedes {name!r}, which covers more models or acts",
                "models and acts that cover the old ones, or narrows: true",
                ", ".join(freed),
            )


def uncovered(directive: Directive, old: Directive) -> tuple[str, ...]:
    """The models and acts of `old` that `directive` does not name: what superseding `old` would free."""
    freed_models = [] if ANY_MODEL in directive.models else sorted(old.models - directive.models)
    freed_acts = sorted(old.acts - directive.acts)
    return (*freed_models, *freed_acts)


def _referrers_first(
    by_id: Mapping[str, Directive], references: Callable[[Directive], tuple[str, ...]]
) -> list[Directive]:
    """Sort topologically, each directive after all that refer to it. Raises on a cycle."""

    def known_references(directive: Directive) -> list[str]:
        return [name for name in references(directive) if name in by_id]

    unsorted_referrers = dict.fromkeys(by_id, 0)
    for directive in by_id.values():
        for name in known_references(directive):
            unsorted_referrers[name] += 1

    ready = [name for name, count in unsorted_referrers.items() if count == 0]
    order: list[Directive] = []
    while ready:
        directive = by_id[ready.pop()]
        order.append(directive)
        for name in known_references(directive):
            unsorted_referrers[name] -= 1
            if unsorted_referrers[name] == 0:
                ready.append(name)

    if len(order) < len(by_id):
        cycle = sorted(name for name, count in unsorted_referrers.items() if count)
        _reject(by_id[cycle[0]], "directives refer to each other in a cycle", "no cycle", ", ".join(cycle))
    return order


def _reject(directive: Directive, message: str, expected: str, found: object) -> NoReturn:
    raise AccessError(f"directive {directive.id!r}: {message}", expected=expected, found=str(found)[:200])


_NUMBERED: Final = re.compile(r"(\d{12})\..+", re.ASCII)


def file_name(index: int, directive: Directive) -> str:
    """A directive's file name in a folder: its log index in twelve digits, then its id."""
    safe_id = re.sub(r"[^A-Za-z0-9._-]", "_", directive.id)[:80]
    return f"{index:012d}.{safe_id}.yaml"


def read_folder(folder: Path) -> tuple[Directives, tuple[str, ...]]:
    """Read every `.yaml` and `.yml` file of a folder. Return the set and the names of ignored files.

    A directive's index is the twelve-digit prefix of its file name (see `file_name`). If no name has one, the
    files are numbered from 0 in name order.

    Raises:
        AccessError: not a folder, an invalid file, or only some names have an index.
    """
    if not folder.is_dir():
        raise AccessError(f"{folder} is not a folder", expected="a folder of directives in YAML")

    names = sorted(entry.name for entry in folder.iterdir() if not entry.name.startswith("."))
    yaml_names = [name for name in names if name.endswith((".yaml", ".yml")) and (folder / name).is_file()]
    ignored = tuple(name for name in names if name not in yaml_names)

    by_index: dict[int, Directive] = {}
    for index, name in zip(_indexes_of(yaml_names, folder), yaml_names, strict=True):
        path = folder / name
        by_index[index] = Directive.parse(path.read_bytes(), where=str(path))

    return Directives.indexed(by_index), ignored


def _indexes_of(names: list[str], folder: Path) -> list[int]:
    """Return the log index that begins each file name, or else 0, 1, 2, … if no name has one."""
    matches = filter(None, map(_NUMBERED.fullmatch, names))
    indexes = [int(match[1]) for match in matches]
    if not indexes:
        return list(range(len(names)))

    if len(set(indexes)) != len(names):
        raise AccessError(
            f"{folder}: the log index is missing from some file names, or is used twice",
            expected="a unique twelve-digit index and a dot before every name, or before none",
            found=", ".join(names)[:200],
        )
    return indexes
