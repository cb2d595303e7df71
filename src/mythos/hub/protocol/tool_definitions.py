"""Reads the tools that a client offers, in the shapes of all three APIs, into one flat list of functions."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Collection
from typing import Any, Final

from mythos.hub.protocol.errors import invalid, unsupported
from mythos.hub.protocol.fields import (
    Json,
    ParseContext,
    kind_of,
    list_of,
    object_of,
    one_of,
    options,
    schema,
    serialised,
    switch,
    text,
)
from mythos.hub.protocol.tools import ToolIdentity, Tools

_MAX_NAME_LENGTH: Final = 64
_NAME: Final = re.compile(r"[A-Za-z0-9_.-]{1,128}", re.ASCII)
_HOSTED: Final = (
    "web_search", "web_fetch", "file_search", "code_interpreter", "code_execution", "image_generation", "mcp",
    "tool_search", "programmatic_tool_calling", "advisor",
)  # fmt: skip
"""Tools that a provider runs itself. They are left out; a tool that the client runs is never dropped."""

_NO_PARAMETERS: Final[Json] = {"type": "object", "properties": {}}
_CUSTOM_TOOL_PARAMETERS: Final[Json] = {
    "type": "object", "properties": {"input": {"type": "string"}}, "required": ["input"],
    "additionalProperties": False,
}  # fmt: skip
_FUNCTION: Final = frozenset({"type", "name", "description", "parameters", "strict"})


def flat_name(namespace: Any, name: Any, where: str) -> str:
    """Join a namespace and a function's name into one name, since the model does not know namespaces."""
    name = text(name, f"{where}.name")
    if not namespace:
        return name
    flat = f"{text(namespace, f'{where}.namespace').rstrip('_')}__{name}"
    if len(flat) <= _MAX_NAME_LENGTH:  # OpenAI's limit
        return flat
    return f"{hashlib.sha256(flat.encode()).hexdigest()[:8]}_{flat[9 - _MAX_NAME_LENGTH :]}"


def custom_arguments(value: Any, param: str) -> str:
    """Wrap the input text of a custom tool's call as the JSON arguments that the model sees."""
    return json.dumps({"input": text(value, param)}, ensure_ascii=False)


class ToolCollector:
    """Collects the functions of one request."""

    def __init__(self, intake: ParseContext) -> None:
        self._intake = intake
        self._functions: dict[str, Json] = {}
        self._origins: dict[str, ToolIdentity] = {}

    def add_openai(self, value: Any, where: str, group: Json | None = None) -> None:
        """Read a list of tools in the shape of chat or of Responses; `group` is their namespace."""
        for place, item in enumerate(list_of(value or [], where, self._intake.tools, 0)):
            at = f"{where}[{place}]"
            tool = object_of(item, at)
            kind = "function" if tool.get("type") == "function" else kind_of(tool)
            if kind == "namespace" and group is None:
                self._intake.rest(tool, at, ("type", "name", "description", "tools"))
                self.add_openai(tool.get("tools"), f"{at}.tools", tool)
            elif kind in {"function", "custom"}:
                if "name" not in tool:
                    self._intake.rest(tool, at, ("type", kind))
                    tool = object_of(tool.get(kind), f"{at}.{kind}")
                self._add(self._as_function(tool, at) if kind == "custom" else tool, at, group, kind)
            else:
                self._hosted(kind, at)

    def add_anthropic(self, value: Any) -> None:
        """Read a list of tools in the shape of Messages."""
        for place, item in enumerate(list_of(value or [], "tools", self._intake.tools, 0)):
            at = f"tools[{place}]"
            tool = dict(object_of(item, at))
            if tool.get("type") not in (None, "custom"):
                self._hosted(kind_of(tool), at)
                continue
            if examples := tool.pop("input_examples", None):
                description = text(tool.get("description") or "", f"{at}.description")
                tool["description"] = (
                    f"{description}\nExamples of its input: {serialised(examples, at)}".lstrip()
                )
            tool["parameters"] = tool.pop("input_schema", None)
            self._add(tool, at)

    def _hosted(self, kind: str, where: str) -> None:
        if not kind.startswith(_HOSTED):
            raise unsupported(where, f"offer a function in the place of the tool of the type {kind}")
        self._intake.leave_out(f"tools.{kind}")

    def _as_function(self, tool: Json, where: str) -> Json:
        """Turn a custom tool into a function of one text. Its grammar is shown to the model, not enforced."""
        function = {name: value for name, value in tool.items() if name != "format"} | {
            "parameters": _CUSTOM_TOOL_PARAMETERS
        }
        form = options(tool, "format", f"{where}.format")
        if form.get("type") == "grammar":
            grammar = options(form, "grammar", f"{where}.format") or form
            syntax, rules = (
                text(grammar.get(key), f"{where}.format.{key}") for key in ("syntax", "definition")
            )
            description = text(tool.get("description") or "", f"{where}.description")
            function["description"] = (
                f"{description}\n`input` must follow this {syntax} grammar:\n{rules}".lstrip()
            )
            self._intake.leave_out("tools.format")
        return function

    def _add(self, tool: Json, where: str, group: Json | None = None, kind: str = "function") -> None:
        self._intake.rest(tool, where, _FUNCTION)
        for source in (group, tool) if group else (tool,):
            if not isinstance(name := source.get("name"), str) or not _NAME.fullmatch(name):
                raise invalid(where, f"The name of '{where}' must be 1 to 128 of A-Z a-z 0-9 _ . -")
        namespace = group["name"] if group else None
        name = flat_name(namespace, tool["name"], where) if namespace else tool["name"]
        function: Json = {"name": name}
        for source in (group, tool) if group else (tool,):
            if (description := source.get("description")) is not None:
                before = function["description"] + "\n" if "description" in function else ""
                function["description"] = before + text(description, f"{where}.description")
        given = tool.get("parameters")
        function["parameters"] = (
            _NO_PARAMETERS if given in (None, {}) else schema(given, f"{where}.parameters")
        )
        if function["parameters"].get("type", "object") != "object":
            raise invalid(where, f"The parameters of '{where}' must have the type object.")
        if (strict := switch(tool, "strict")) is not None:
            function["strict"] = strict
        if name in self._functions and where.startswith("tools"):  # a later item of `input` may redefine one
            raise invalid("tools", f"Two of 'tools' have the name {name}.")
        if len(self._functions) >= self._intake.tools:
            raise invalid("tools", f"'tools' must hold at most {self._intake.tools} functions.")
        self._functions[name] = function
        if namespace or kind == "custom":
            self._origins[name] = ToolIdentity(tool["name"], namespace, custom=kind == "custom")

    def chosen_openai(self, document: Json) -> Tools | None:
        """Apply OpenAI's `tool_choice` and `parallel_tool_calls`."""
        choice = document.get("tool_choice") or "auto"
        parallel = switch(document, "parallel_tool_calls")
        if isinstance(choice, str):
            return self.chosen(one_of(choice, "tool_choice", ("auto", "none", "required")), None, parallel)
        named = object_of(choice, "tool_choice")
        if named.get("type") != "allowed_tools":
            return self.chosen("required", self._named(named, demanded=True), parallel)
        allowed = options(named, "allowed_tools", "tool_choice") or named
        listed = list_of(allowed.get("tools"), "tool_choice.tools", self._intake.tools, 0)
        names = [name for item in listed for name in self._named(object_of(item, "tool_choice.tools"))]
        return self.chosen(
            one_of(allowed.get("mode"), "tool_choice.mode", ("auto", "required")), names, parallel
        )

    def _named(self, choice: Json, *, demanded: bool = False) -> list[str]:
        kind = kind_of(choice)
        if kind == "namespace":
            return [name for name, origin in self._origins.items() if origin.namespace == choice.get("name")]
        if kind not in {"function", "custom", "?"}:
            if demanded:
                raise unsupported("tool_choice", f"it runs no tool of the type {kind}")
            return []
        named = options(choice, "custom" if kind == "custom" else "function", "tool_choice") or choice
        name = flat_name(named.get("namespace"), named.get("name", ""), "tool_choice")
        grouped = [flat for flat, origin in self._origins.items() if origin.name == name]
        return grouped if grouped and name not in self._functions else [name]

    def chosen(self, mode: str, names: Collection[str] | None, parallel: bool | None) -> Tools | None:
        """Return the tools that the model may call (`names`, or all), or None if there are none."""
        allowed = frozenset(self._functions if names is None else names)
        if not allowed <= self._functions.keys() or (mode == "required" and not allowed):
            raise invalid("tool_choice", "'tool_choice' demands a function that is not among 'tools'.")
        if mode == "none" or not allowed:
            return None
        return Tools(tuple(self._functions.values()), allowed, mode == "required", parallel, self._origins)
