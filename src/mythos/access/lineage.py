"""Resolve which models a directive covers: by name, by digest and by descent.

A model is identified by its digest and by the names that identity statements give it. A refusal covers a
model through any line of descent. An allow lifts the refusal only if it covers every such line, so a merge of
an allowed model with a refused one stays refused.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import TYPE_CHECKING

from mythos.access.directive import ANY_MODEL
from mythos.access.people import read_object
from mythos.errors import AccessError, InputError
from mythos.units import Digest

if TYPE_CHECKING:
    from mythos.evidence.statement import Statement


@dataclass(frozen=True, slots=True)
class Model:
    """A model's identifiers (`bears`: its digest and names) and the models it was derived from."""

    bears: frozenset[str]
    parents: tuple[Model, ...]
    ancestry: frozenset[str]
    """The identifiers of the model and of all its ancestors."""

    @classmethod
    def of(cls, bears: Iterable[str], parents: tuple[Model, ...] = ()) -> Model:
        """A model with its parents."""
        identifiers = frozenset(bears)
        ancestry = identifiers.union(*(parent.ancestry for parent in parents))
        return cls(identifiers, parents, ancestry)

    @classmethod
    def named(cls, name: str) -> Model:
        """A model of which nothing but a name or a digest is known."""
        # A misspelt digest would escape every directive.
        is_misspelt_digest = name.lower().startswith("sha256:") and not _is_digest(name)
        if name in {"", ANY_MODEL} or name != name.strip() or is_misspelt_digest:
            raise AccessError(
                "invalid model name", expected="a name or sha256:<64 hex>", found=repr(name)[:120]
            )
        return cls.of((name,))

    def reached_by(self, models: frozenset[str]) -> bool:
        """Whether `models` names this model or one of its ancestors."""
        return ANY_MODEL in models or not models.isdisjoint(self.ancestry)

    def lifted(self, refused: frozenset[str], allowed: frozenset[str]) -> bool:
        """Whether `allowed` covers this model along every line of descent through which `refused` does."""
        return _lifted(self, refused, allowed, {})


def _is_digest(text: str) -> bool:
    try:
        return bool(Digest.parse(text))
    except InputError:
        return False


def _lifted(model: Model, refused: frozenset[str], allowed: frozenset[str], results: dict[int, bool]) -> bool:
    """Whether an allow for the models in `allowed` cancels, for `model`, a refusal of those in `refused`.

    It does if it names the model by digest or by name. Otherwise it must cancel the refusal for each parent
    that is refused. If no parent is, the refusal begins with this model, and an allow for any of its
    ancestors cancels it. `results` keeps an ancestor of several lines from being judged twice.
    """
    if ANY_MODEL in allowed or not allowed.isdisjoint(model.bears):
        return True
    if id(model) in results:
        return results[id(model)]

    refused_parents = [parent for parent in model.parents if parent.reached_by(refused)]
    if refused_parents:
        is_lifted = all(_lifted(parent, refused, allowed, results) for parent in refused_parents)
    else:
        is_lifted = model.reached_by(allowed)

    results[id(model)] = is_lifted
    return is_lifted


@dataclass(frozen=True, slots=True)
class Lineage:
    """The names and parents of each model digest, from identity and derivation statements."""

    names: Mapping[str, frozenset[str]] = field(default_factory=dict[str, frozenset[str]])
    parents: Mapping[str, tuple[str, ...]] = field(default_factory=dict[str, tuple[str, ...]])

    @classmethod
    def of(
        cls, identities: Iterable[tuple[str, str]], derivations: Iterable[tuple[str, Iterable[str]]]
    ) -> Lineage:
        """Build from (name, digest) and (digest, parent digests) pairs. Pairs for one digest are merged.

        Raises:
            AccessError: a model that is its own ancestor.
        """
        names: dict[str, frozenset[str]] = {}
        for name, digest in identities:
            names[digest] = names.get(digest, frozenset()) | {name}

        parents: dict[str, tuple[str, ...]] = {}
        for digest, sources in derivations:
            earlier_sources = parents.get(digest, ())
            parents[digest] = tuple(dict.fromkeys((*earlier_sources, *sources)))

        lineage = cls(names, parents)
        for digest in parents:
            lineage.model(digest)  # raises on a cycle
        return lineage

    @classmethod
    def from_statements(cls, statements: Sequence[Statement]) -> Lineage:
        """Build from the model identities and derivations among trusted statements."""
        # Imported late: deciding a file of persons loads no cryptography.
        from mythos.evidence.lineage import descents, model_names

        identities: list[tuple[str, str]] = []
        derivations: list[tuple[str, list[str]]] = []
        for statement in statements:
            identities += [(name, str(digest)) for digest, name in model_names(statement).items()]
            derivations += [(str(edge.child), [str(edge.parent)]) for edge in descents(statement)]

        return cls.of(identities, derivations)

    def model(self, name: str) -> Model:
        """Look up a model by its digest, or by a name that only one digest has.

        A model that no statement mentions has only the given name, and no parents.

        Raises:
            AccessError: several digests have this name, it is invalid, or the parents form a cycle.
        """
        digests = [digest for digest, names in self.names.items() if name in names]
        if len(digests) > 1:
            raise AccessError(
                f"several models are called {name!r}",
                expected="the digest of one",
                found=", ".join(sorted(digests))[:300],
                advice="Decide after routing, by the digest of the weights that will answer.",
            )

        if digests:
            return self._build(digests[0], {})
        if name in self.parents or name in self.names:
            return self._build(name, {})
        return Model.named(name)

    def _build(self, digest: str, built: dict[str, Model | None]) -> Model:
        """Build a digest's model with all its ancestors, which `built` caches. A cycle is an error."""
        if digest in built:
            model = built[digest]
            if model is None:
                raise AccessError(
                    "a model is derived from itself", expected="a tree of parents", found=digest
                )
            return model

        # None marks a model that is being built: reaching it again means a cycle.
        built[digest] = None
        parents = tuple(self._build(parent, built) for parent in self.parents.get(digest, ()))

        model = Model.of({digest, *self.names.get(digest, ())}, parents)
        built[digest] = model
        return model


def read_lineage(data: bytes, *, where: str = "lineage") -> Lineage:
    """Read `{"names": {NAME: DIGEST}, "parents": {DIGEST: [DIGEST]}}`; raises `AccessError`."""
    document = read_object(data, where=where)
    if not document.keys() <= {"names", "parents"}:
        raise AccessError(
            f"{where} is invalid", expected="names and parents", found=", ".join(document)[:200]
        )

    names = document.get("names", {})
    parents = document.get("parents", {})
    try:
        for digest in chain(names.values(), parents, *parents.values()):
            Digest.parse(digest)
        return Lineage.of(names.items(), parents.items())
    except (InputError, AttributeError, TypeError) as error:
        raise AccessError(f"{where} is invalid", expected="digests", found=str(error)[:200]) from error
