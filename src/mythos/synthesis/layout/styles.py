"""Read the CSS of a page with tinycss2, as far as is needed to tell which text a screen shows."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from importlib import import_module
from typing import Any, Final

_MAX_SELECTOR: Final = 10_000
"""The longest selector. Each level of nested rules can double the length."""
_GROUPS: Final = frozenset({"media", "supports", "layer", "container", "scope", "document"})
"""The at-rules that hold ordinary rules."""
_NO_SCREEN: Final = frozenset({"print", "speech"})
_WITHOUT_TEXT: Final = frozenset({"string", "url", "comment"})


@dataclass(frozen=True, slots=True)
class Rule:
    """One selector, and its declarations written as `name: value; name: value`."""

    selector: str
    declared: str


class Styles:
    """The rules of a page's style sheets that can apply on a screen.

    Args:
        sheets: the text of each `style` element, with its attribute `media`.
    """

    def __init__(self, sheets: Iterable[tuple[str, str]]) -> None:
        self._css: Any = import_module("tinycss2")  # it has no types
        blocks: list[tuple[list[str], list[Any]]] = []
        for text, media in sheets:
            if _is_for_screens(self._css.parse_component_value_list(media)):
                blocks += self._blocks(self._css.parse_stylesheet(text), [])

        self._variables: dict[str, list[Any]] = {}
        for _, declarations in blocks:
            self._variables |= _variables(declarations)

        self.rules: list[Rule] = []
        for selectors, declarations in blocks:
            declared = self._written(declarations)
            self.rules += [Rule(selector, declared) for selector in selectors]

    def inline(self, attribute: str) -> str:
        """Write the declarations of an attribute `style` as `Rule.declared` has them."""
        nodes = self._css.parse_blocks_contents(attribute)
        return self._written([node for node in nodes if node.type == "declaration"])

    def _blocks(self, nodes: Sequence[Any], selectors: list[str]) -> Iterator[tuple[list[str], list[Any]]]:
        """List each block of declarations with its selectors, also those inside other rules."""
        yield selectors, [node for node in nodes if node.type == "declaration"]

        for node in nodes:
            if node.type == "qualified-rule":
                nested = self._selectors(node.prelude, selectors)
                yield from self._blocks(self._css.parse_blocks_contents(node.content), nested)
            elif node.type == "at-rule" and _holds_screen_rules(node):
                yield from self._blocks(self._css.parse_blocks_contents(node.content), selectors)

    def _selectors(self, prelude: Sequence[Any], parents: Sequence[str]) -> list[str]:
        """Split a list of selectors, so that one which cannot be evaluated does not hide the others."""
        parent = f":is({', '.join(parents)})"
        selectors: list[str] = []
        for components in _between_commas(prelude):
            parts = [parent if component == "&" else component.serialize() for component in components]
            if parents and parent not in parts:
                parts.insert(0, f"{parent} ")
            selectors.append("".join(parts).strip())

        if sum(map(len, selectors)) > _MAX_SELECTOR and parents:
            raise RecursionError("the rules are nested too deeply")
        return selectors

    def _written(self, declarations: Sequence[Any]) -> str:
        variables = self._variables | _variables(declarations)
        return "; ".join(
            f"{declaration.lower_name}: {_value(declaration.value, variables).strip()}"
            for declaration in declarations
            if not declaration.name.startswith("--")
        )


def _variables(declarations: Sequence[Any]) -> dict[str, list[Any]]:
    return {
        declaration.name: declaration.value
        for declaration in declarations
        if declaration.name.startswith("--")
    }


def _value(components: Sequence[Any], variables: Mapping[str, list[Any]]) -> str:
    """Write a value without its strings and comments, and with its variables filled in once."""
    parts: list[str] = []
    for component in components:
        if component.type == "function" and component.lower_name == "var":
            name, *fallback = _between_commas(component.arguments)
            own = variables.get("".join(part.serialize() for part in name).strip())
            default = fallback[0] if fallback else ()
            parts.append(_value(own or default, {}))
        elif component.type not in _WITHOUT_TEXT:
            parts.append(component.serialize())
    return "".join(parts)


def _between_commas(components: Sequence[Any]) -> list[list[Any]]:
    groups: list[list[Any]] = [[]]
    for component in components:
        if component == ",":
            groups.append([])
        elif component.type != "comment":
            groups[-1].append(component)
    return groups


def _holds_screen_rules(rule: Any) -> bool:
    if rule.content is None or rule.lower_at_keyword not in _GROUPS:
        return False
    return rule.lower_at_keyword != "media" or _is_for_screens(rule.prelude)


def _is_for_screens(queries: Sequence[Any]) -> bool:
    """Whether a list of media queries can hold on some screen."""
    for query in _between_commas(queries):
        words = [component.lower_value for component in query if component.type == "ident"]
        if words[:1] == ["not"]:
            if words[1:] not in (["screen"], ["all"]):
                return True
        elif _NO_SCREEN.isdisjoint(words):
            return True
    return False
