"""Parse a directive: a signed order that refuses or allows people the use of models.

Parsing is strict (`mythos._base.strict_yaml`): scalars stay text, duplicate and unknown keys are rejected,
and times need a zone. The signature covers the exact bytes, so `Directive.document` keeps them. The format is
described in docs/reference/directive-format.md.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, Literal, NewType, NoReturn, get_args

from mythos._base import strict_yaml
from mythos._base.records import Reader, exactly, misread, parsed
from mythos.access.countries import country, country_list
from mythos.errors import AccessError
from mythos.units import Digest, Instant

ANY_MODEL: Final = "*"
Act = Literal["access", "transfer"]
Kind = Literal["is-informed", "licence", "order", "policy"]
Effect = Literal["refuse", "allow"]
Text = Literal["read", "reported", "confidential"]
ACTS: Final[tuple[str, ...]] = get_args(Act)

FACTS_READ: Final[Mapping[str, tuple[str, ...]]] = {
    "any": (),
    "foreign_person_of": ("citizenships", "permanent_residencies", "protected_in"),
    "citizen_of": ("citizenships",),
    "located_in": ("located_in",),
    "entity_in": ("entity",),
    "headquartered_in": ("entity",),
}
"""The conditions on a person, and the facts each reads (`headquartered_in` also reads the entity's)."""


@dataclass(frozen=True, slots=True)
class Who:
    """One node of a `who` expression: a condition, or `all_of`, `any_of` or `not` over `parts`.

    `values` are country codes; for `entity_in`, the ids of the list, whose name is `label`.
    """

    word: str
    values: tuple[str, ...] = ()
    label: str = ""
    parts: tuple[Who, ...] = ()

    def __str__(self) -> str:
        match self.word:
            case "any":
                return "anyone"
            case "not":
                return f"not ({self.parts[0]})"
            case "all_of" | "any_of":
                separator = " and " if self.word == "all_of" else " or "
                return separator.join(f"({part})" if part.parts else str(part) for part in self.parts)
            case word:
                return f"{word} {self.label or ', '.join(self.values)}"

    def atoms(self) -> tuple[Who, ...]:
        """The conditions at the leaves, left to right."""
        if not self.parts:
            return (self,)
        return tuple(atom for part in self.parts for atom in part.atoms())


@dataclass(frozen=True, slots=True)
class Directive:
    """A parsed directive, with the bytes it was parsed from."""

    id: str
    authority: str
    kind: str
    effective: Instant
    ends: Instant | None
    models: frozenset[str]
    acts: frozenset[str]
    who: Who
    effect: str
    supersedes: tuple[str, ...]
    lifts: tuple[str, ...]
    narrows: bool
    lists: Mapping[str, tuple[str, ...]]
    cite: str | None
    source: str | None
    text: str | None
    document: bytes

    @property
    def digest(self) -> Digest:
        """The digest of the exact bytes."""
        return Digest.of(self.document)

    @property
    def order(self) -> tuple[Instant, str]:
        """Sort key: of several directives that apply, a decision names the earliest, then the smallest id."""
        return (self.effective, self.id)

    @classmethod
    def parse(cls, document: bytes, *, where: str = "directive") -> Directive:
        """Parse and validate a directive's YAML.

        Raises:
            AccessError: the directive is invalid; the error names the key and the expected value.
            FormatError: the document is not strict YAML.
        """
        form: _Form = _read(_Form, strict_yaml.loads(document, where=where), where)
        lists = form.lists or {}
        supersedes = form.supersedes or ()
        lifts = form.lifts or ()
        if lifts and form.effect != "allow":
            _reject(f"{where}.lifts", "only in a directive whose effect is allow", form.effect)
        if form.id in supersedes + lifts:
            _reject(f"{where}: the directive names itself", "ids of other directives", form.id)

        return cls(
            id=form.id,
            authority=form.authority,
            kind=form.kind,
            effective=form.effective,
            ends=form.ends,
            models=frozenset(_not_empty(form.models, f"{where}.models")),
            acts=frozenset(_not_empty(form.acts, f"{where}.acts")),
            who=_who(form.who, lists, f"{where}.who"),
            effect=form.effect,
            supersedes=supersedes,
            lifts=lifts,
            narrows=bool(form.narrows),
            lists=lists,
            cite=form.cite,
            source=form.source,
            text=form.text,
            document=document,
        )


_Name = NewType("_Name", str)
_Model = NewType("_Model", str)


@dataclass(frozen=True, slots=True)
class _Form:
    """The keys of a directive's file."""

    id: _Name
    authority: _Name
    kind: Kind
    effective: Instant
    models: tuple[_Model, ...]
    acts: tuple[Act, ...]
    who: Any
    effect: Effect
    ends: Instant | None = None
    supersedes: tuple[_Name, ...] | None = None
    lifts: tuple[_Name, ...] | None = None
    narrows: bool | None = None
    lists: dict[str, tuple[_Name, ...]] | None = None
    cite: str | None = None
    source: str | None = None
    text: Text | None = None


def _who(value: Any, lists: Mapping[str, tuple[str, ...]], where: str) -> Who:
    """Parse a `who` expression into a tree; raises `AccessError`.

    `lists` are the directive's own lists of entity ids, of which `entity_in` names one.
    """
    node: dict[str, Any] = _read(dict[str, Any], value, where)
    if len(node) != 1:
        _reject(
            f"{where} has {len(node)} keys", "exactly one; join several with all_of or any_of", sorted(node)
        )

    [(word, argument)] = node.items()
    where = f"{where}.{word}"
    match word:
        case "any":
            if argument is not True:
                _reject(where, "true", argument)
            return Who(word)
        case "foreign_person_of":
            return Who(word, (country(argument, where=where),))
        case "citizen_of" | "located_in" | "headquartered_in":
            return Who(word, _not_empty(country_list(argument, where=where), where))
        case "entity_in":
            name: str = _read(_Name, argument, where)
            if name not in lists:
                _reject(
                    f"{where} names a list that is not defined", ", ".join(lists) or "a key of lists", name
                )
            return Who(word, lists[name], label=name)
        case "all_of" | "any_of":
            parts = _not_empty(_read(tuple[Any, ...], argument, where), where)
            return Who(word, parts=tuple(_who(part, lists, where) for part in parts))
        case "not":
            return Who(word, parts=(_who(argument, lists, where),))
        case _:
            words = ", ".join([*FACTS_READ, "all_of", "any_of", "not"])
            raise AccessError(f"{where} is not a known condition", expected=words, found=repr(word)[:80])


def _not_empty(items: tuple[Any, ...], where: str) -> tuple[Any, ...]:
    if not items:
        _reject(f"{where} is empty", "at least one", [])
    return items


def _name(value: Any) -> str:
    is_text = isinstance(value, str) and value.isprintable()
    if not is_text or not value or value != value.strip():
        raise misread("printable text without spaces around it", value)
    return value


def _model(value: Any) -> str:
    name = _name(value)
    if name.lower().startswith("sha256:"):  # a misspelt digest would match no model, silently
        parsed(Digest.parse, name)
    return name


def _time(value: Any) -> Instant:
    if not isinstance(value, str):
        raise misread("a time with its zone", value)
    return parsed(Instant.parse, _name(value))


def _reject(message: str, expected: str, found: object) -> NoReturn:
    raise AccessError(message, expected=expected, found=repr(found)[:120])


_read: Final = Reader(
    {
        _Name: _name,
        _Model: _model,
        Instant: _time,
        str: exactly(str, "text or null"),
        bool: exactly(bool, "true or false"),
    },
    AccessError,
).read
