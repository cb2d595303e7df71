r"""Functions that a model may call: how it is told of them, what it may write then, and what it wrote.

Any model can call functions, also one whose template knows none: the system message describes them as most
models with tools were trained to read them, and a grammar lets nothing be written but text or valid calls.

    <tool_call>
    {"name": "get_weather", "arguments": {"city": "Kyoto"}}
    </tool_call>
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, cast

from mythos.hub.protocol.fields import Json, WrongError, boolean, list_of, object_of, schema, text

OPEN: Final = "<tool_call>"
CLOSE: Final = "</tool_call>"
_MOST: Final = 128
_NAME: Final = re.compile(r"[A-Za-z0-9_.-]{1,64}\Z", re.ASCII)
_STRING: Final = r'"(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u00[0-9A-Fa-f]{2})*"'
_BEGUN: Final = re.compile(rf'\s*\{{\s*"name"\s*:\s*({_STRING})\s*,\s*"arguments"\s*:\s*(?=\{{)')
_LOOKAROUND: Final = re.compile(r"\(\?<?[=!]")
_ANYTHING: Final[Json] = {"type": "object", "properties": {}}

Event = tuple[Literal["text", "call", "arguments"], str]
"""What a model wrote: text, the name of a function it calls, a piece of that call's arguments."""


@dataclass(frozen=True, slots=True)
class Tools:
    """What a client allows.

    Attributes:
        functions: name, description and parameters of each.
        allowed: names that may be called.
        required: whether the answer must be a call.
        parallel: whether it may be several.
    """

    functions: tuple[Json, ...]
    allowed: frozenset[str]
    required: bool = False
    parallel: bool = False

    def instructions(self) -> str:
        """The instructions for the model."""
        listed = "\n".join(
            json.dumps({"type": "function", "function": one}, ensure_ascii=False) for one in self.functions
        )
        return (
            "# Tools\n\nYou may call one or more functions to assist with the user query.\n\n"
            "You are provided with function signatures within <tools></tools> XML tags:\n"
            f"<tools>\n{listed}\n</tools>\n\nFor each function call, return a json object with function name "
            f"and arguments within {OPEN}{CLOSE} XML tags:\n{OPEN}\n"
            f'{{"name": <function-name>, "arguments": <args-json-object>}}\n{CLOSE}'
        )

    def native(self) -> Json:
        """The same as fields of an OpenAI request, for a server that handles tools itself."""
        return {
            "tools": [
                {"type": "function", "function": one} for one in self.functions if one["name"] in self.allowed
            ],
            "tool_choice": "required" if self.required else "auto",
            "parallel_tool_calls": self.parallel,
        }

    def grammar(self, answer: Json | None) -> str:
        """What the model may write, in the engine's grammar language (llguidance's).

        Args:
            answer: the schema of an answer that is no call; any text where there is none.
        """
        calls = [
            {
                "type": "object",
                "properties": {
                    "name": {"const": one["name"]},
                    "arguments": _moved(_closed(one["parameters"]), f"#/anyOf/{place}/properties/arguments"),
                },
                "required": ["name", "arguments"],
                "additionalProperties": False,
            }
            for place, one in enumerate(one for one in self.functions if one["name"] in self.allowed)
        ]
        # Without `lenient`, one keyword that cannot be enforced (uniqueItems) would void the whole grammar.
        call = {"anyOf": calls, "x-guidance": {"lenient": True}}
        one = f'"\\n" call "\\n{CLOSE}"'
        several = f'{one} ("\\n{OPEN}" {one})*' if self.parallel else one
        start, rules = f'"{OPEN}" calls', [f"calls: {several}", f"call: %json {json.dumps(call)}"]
        if not self.required and answer is not None:
            start += " | words"
            rules.append(f"words: %json {json.dumps(answer)}")
        elif not self.required:  # a call that follows text must be as valid as any other
            start += " | words | preamble calls"
            rules += ["words: TEXT", f'preamble[lazy]: TEXT "{OPEN}"', "TEXT: /[^<](.|\\n)*/"]
        return "\n".join(["%llguidance {}", f"start: {start}", *rules, ""])


def _closed(parameters: Json) -> Json:
    """Keep a model from inventing arguments for a function that has none: its caller would fail on them."""
    plain = parameters.keys() <= {"type", "properties", "required", "title", "description", "$schema"}
    if plain and parameters.get("properties") == {} and not parameters.get("required"):
        return {"const": {}}
    return parameters | {"type": "object"}


def _moved(value: Any, root: str) -> Any:
    """A schema whose references to its own parts still work when it is embedded at `root`.

    Patterns with look-around, as Zod and Pydantic write them, are left to the model: no grammar has them.
    """
    if isinstance(value, list):
        return [_moved(item, root) for item in cast("list[Any]", value)]
    if not isinstance(value, dict):
        return value
    moved = {key: _moved(item, root) for key, item in cast("Json", value).items()}
    if isinstance(target := moved.get("$ref"), str) and target.partition("/")[0] == "#":
        moved["$ref"] = root + target[1:]
    if isinstance(pattern := moved.get("pattern"), str) and _LOOKAROUND.search(pattern):
        del moved["pattern"]
    return moved


def read_tools(document: Json) -> Tools | None:
    """The functions of a request in OpenAI's shape; None where it has none or forbids them.

    Raises:
        WrongError: a tool of another kind, a wrong name, a choice that names no tool.
    """
    given = document.get("tools")
    parallel = boolean(document, "parallel_tool_calls")
    choice = document.get("tool_choice")
    if not given:
        if choice not in (None, "none", "auto"):
            raise WrongError("tool_choice", "'tool_choice' needs 'tools'.", "invalid_value")
        return None
    functions = tuple(_function(one, f"tools[{i}]") for i, one in enumerate(list_of(given, "tools", _MOST)))
    names = frozenset(one["name"] for one in functions)
    if len(names) < len(functions):
        raise WrongError("tools", "Two of 'tools' have one name.", "invalid_value")
    match choice:
        case None | "auto":
            return Tools(functions, names, parallel=parallel)
        case "none":
            return None
        case "required":
            return Tools(functions, names, required=True, parallel=parallel)
        case str():
            message = "'tool_choice' must be auto, none, required, or an object that names a function."
            raise WrongError("tool_choice", message, "invalid_value")
        case _:
            named = object_of(choice, "tool_choice")
            function = object_of(named.get("function", named), "tool_choice.function")
            if text(function.get("name", ""), "tool_choice") not in names:
                raise WrongError("tool_choice", "'tool_choice' names none of 'tools'.", "invalid_value")
            return Tools(functions, frozenset({function["name"]}), required=True)


def _function(value: Any, where: str) -> Json:
    tool = object_of(value, where)
    if tool.get("type") != "function":
        raise WrongError(where, f"'{where}.type' must be function: this hub runs no tools.", "invalid_value")
    function = object_of(tool if "name" in tool else tool.get("function"), f"{where}.function")
    return function_of(function.get("name"), function.get("description"), function.get("parameters"), where)


def function_of(name: Any, description: Any, parameters: Any, where: str) -> Json:
    """One function, checked."""
    if not isinstance(name, str) or not _NAME.match(name):
        raise WrongError(
            where, f"The name of '{where}' must be 1 to 64 of A-Z a-z 0-9 _ . -", "invalid_value"
        )
    optional = {} if description is None else {"description": text(description, f"{where}.description")}
    shape = _ANYTHING if parameters in (None, {}) else schema(parameters, f"{where}.parameters")
    if shape.get("type", "object") != "object":
        raise WrongError(where, f"The parameters of '{where}' must have the type object.", "invalid_value")
    return {"name": name, **optional, "parameters": shape}


def called(name: str, arguments: str) -> str:
    """A call of the conversation so far, as the model wrote it."""
    return f'{OPEN}\n{{"name": {json.dumps(name)}, "arguments": {arguments or "{}"}}}\n{CLOSE}'


def returned(content: str) -> str:
    """What a function gave back, as models were trained to read it."""
    return f"<tool_response>\n{content}\n</tool_response>"


def call_part(identifier: object, name: str, arguments: str) -> Json:
    """An earlier tool call, as a part for `turn`."""
    call = {
        "id": str(identifier),
        "type": "function",
        "function": {"name": name, "arguments": arguments or "{}"},
    }
    return {"role": "assistant", "content": "", "tool_calls": [call]}


def result_part(identifier: object, content: str) -> Json:
    """The result of a tool call, as a part for `turn`."""
    return {"role": "tool", "tool_call_id": str(identifier), "content": content}


def turn(role: str, parts: Sequence[str | Json]) -> Json:
    """Join texts, tool calls and results: as text for the engine, and as OpenAI messages in `native`."""
    message: Json = {"role": role, "content": "\n".join(map(_as_text, parts))}
    if not all(isinstance(part, str) for part in parts):
        message["native"] = [{"role": role, "content": p} if isinstance(p, str) else p for p in parts]
    return message


def _as_text(part: str | Json) -> str:
    if isinstance(part, str):
        return part
    return (
        returned(part["content"]) if part["role"] == "tool" else called(**part["tool_calls"][0]["function"])
    )


def take_native(messages: list[Json]) -> list[Json]:
    """Remove `native` from the messages, and return the conversation in that form."""
    native: list[Json] = []
    for message in messages:
        for part in message.pop("native", [message]):
            if "tool_calls" in part and native and native[-1]["role"] == "assistant":
                native[-1].setdefault("tool_calls", []).extend(part["tool_calls"])
            else:
                native.append(dict(part))
    return native


class CallReader:
    """Tells calls from text while a model writes. `feed` pieces, then `end`."""

    def __init__(self) -> None:
        self._rest = ""
        self._state: Literal["text", "name", "arguments", "closing"] = "text"
        self._depth, self._quoted, self._escaped, self._called = 0, False, False, False

    def feed(self, piece: str) -> Iterator[Event]:
        """What is certain after this piece."""
        self._rest += piece
        while True:
            before = (self._state, len(self._rest))
            yield from getattr(self, f"_{self._state}")()
            if (self._state, len(self._rest)) == before:
                return

    def end(self) -> Iterator[Event]:
        """What is left: a call that was never finished is text."""
        if self._state == "name":
            self._rest = OPEN + self._rest
        if self._rest and self._state in {"text", "name"}:
            yield "text", self._rest
        self._rest = ""

    def _text(self) -> Iterator[Event]:
        at = self._rest.find(OPEN)
        if at < 0:  # its beginning may stand at the end, after line ends that belong to it
            partial_tag = next((n for n in range(len(OPEN) - 1, 0, -1) if self._rest.endswith(OPEN[:n])), 0)
            at = len(self._rest[: len(self._rest) - partial_tag].rstrip("\n"))
        else:
            self._state = "name"
        chunk, self._rest = self._rest[:at], self._rest[at + (len(OPEN) if self._state == "name" else 0) :]
        between = self._called or self._state == "name"
        if chunk and not (between and chunk.isspace()):  # newlines around calls are not text
            yield "text", chunk.rstrip("\n") if self._state == "name" else chunk

    def _name(self) -> Iterator[Event]:
        begun = _BEGUN.match(self._rest)
        if begun is not None:
            self._rest, self._state, self._called = self._rest[begun.end() :], "arguments", True
            yield "call", cast("str", json.loads(begun[1]))

    def _arguments(self) -> Iterator[Event]:
        for at, character in enumerate(self._rest):
            if self._quoted:
                self._quoted = self._escaped or character != '"'
                self._escaped = character == "\\" and not self._escaped
            elif character == '"':
                self._quoted = True
            else:
                self._depth += {"{": 1, "[": 1, "}": -1, "]": -1}.get(character, 0)
                if self._depth == 0:
                    chunk, self._rest, self._state = self._rest[: at + 1], self._rest[at + 1 :], "closing"
                    yield "arguments", chunk
                    return
        if self._rest:
            chunk, self._rest = self._rest, ""
            yield "arguments", chunk

    def _closing(self) -> Iterator[Event]:
        at = self._rest.find(CLOSE)
        if at >= 0:
            self._rest, self._state = self._rest[at + len(CLOSE) :].lstrip("\n"), "text"
        yield from ()
