r"""Functions that a model may call: how it is told of them, what it may write then, and what it wrote.

Any model can call functions, even one whose chat template has no tool support. The system message describes
them in the format that most models were trained on, and a grammar allows only text or valid calls:

    <tool_call>
    {"name": "get_weather", "arguments": {"city": "Kyoto"}}
    </tool_call>
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, Literal, cast

from mythos._base import strict_json
from mythos.engines.frames import Piece
from mythos.engines.generation import ControlTokens
from mythos.engines.grammars import OPTIONS, enforceable
from mythos.hub.protocol.errors import ApiError
from mythos.hub.protocol.fields import Json, schema
from mythos.hub.protocol.schema_limits import objects_in

OPEN: Final = "<tool_call>"
CLOSE: Final = "</tool_call>"
RESULT_TAGS: Final = ControlTokens(["<tool_response>", "</tool_response>"])
"""They stand around a function's result, in `render_result` and in the templates of Qwen, GLM and others."""
_STRING: Final = r'"(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u00[0-9A-Fa-f]{2})*"'
_IGNORED_KEYWORDS: Final = frozenset({
    "uniqueItems", "contains", "not", "if", "propertyNames", "dependentRequired", "dependentSchemas",
    "unevaluatedItems", "unevaluatedProperties",
})  # fmt: skip
"""JSON Schema keywords that llguidance does not support, and ignores in lenient mode."""
_CALL_START: Final = re.compile(rf'\s*\{{\s*"name"\s*:\s*({_STRING})\s*,\s*"arguments"\s*:\s*(?=\{{)')


@dataclass(frozen=True, slots=True)
class ToolIdentity:
    """A function's name as the client knows it. A `custom` tool takes one text, the model's `input`."""

    name: str
    namespace: str | None = None
    custom: bool = False


@dataclass(frozen=True, slots=True)
class Tools:
    """The functions that a client offers, and its rules for calling them.

    Attributes:
        functions: name, description and parameters of each.
        allowed: names that may be called.
        required: whether the answer must be a call.
        parallel: whether it may be several; None where the client does not say.
        origins: for namespaced and custom tools, maps the name that the model sees to the client's name.
    """

    functions: tuple[Json, ...]
    allowed: frozenset[str]
    required: bool = False
    parallel: bool | None = None
    origins: Mapping[str, ToolIdentity] = field(default_factory=dict[str, ToolIdentity])

    def instructions(self) -> str:
        """Describe the functions to a model. The grammar makes each of them strict."""
        described = ({key: value for key, value in f.items() if key != "strict"} for f in self.functions)
        listed = "\n".join(
            json.dumps({"type": "function", "function": f}, ensure_ascii=False) for f in described
        )
        return (
            "# Tools\n\nYou may call one or more functions to assist with the user query.\n\n"
            "You are provided with function signatures within <tools></tools> XML tags:\n"
            f"<tools>\n{listed}\n</tools>\n\nFor each function call, return a json object with function name "
            f"and arguments within {OPEN}{CLOSE} XML tags:\n{OPEN}\n"
            f'{{"name": <function-name>, "arguments": <args-json-object>}}\n{CLOSE}'
        )

    def native(self) -> Json:
        """Write the fields of an OpenAI request, for an engine that handles tools itself."""
        allowed = [function for function in self.functions if function["name"] in self.allowed]
        fields: Json = {
            "tools": [{"type": "function", "function": function} for function in allowed],
            "tool_choice": "required" if self.required else "auto",
        }
        if self.parallel is not None:
            fields["parallel_tool_calls"] = self.parallel
        return fields

    def grammar(self, answer: Json | None, left_out: set[str] | None = None) -> str:
        """Build the grammar that constrains the model's output, in llguidance's language.

        Several calls are allowed only where the client asks for them: small models repeat a call for ever.

        Args:
            answer: the schema of an answer that is not a call; None allows any text.
            left_out: gets the keywords that the grammar does not enforce.
        """
        calls = [
            _call(name, _rebased(parameters, f"#/anyOf/{number}/properties/arguments"))
            for number, (name, parameters) in enumerate(self._parameters(left_out))
        ]
        # Without `lenient`, one keyword that cannot be enforced (uniqueItems) would void the whole grammar.
        call = {"anyOf": calls, "x-guidance": {**OPTIONS, "lenient": True}}
        single = f'"\\n" call "\\n{CLOSE}"'
        several = f'{single} ("\\n{OPEN}" {single})*' if self.parallel else single
        start = f'"{OPEN}" calls'
        rules = [f"calls: {several}", f"call: %json {json.dumps(call)}"]
        if not self.required and answer is not None:
            start += " | words"
            rules.append(f"words: %json {json.dumps(answer)}")
        elif not self.required:  # a call that follows text must be as valid as any other
            start += " | words | preamble calls"
            rules += ["words: TEXT", f'preamble[lazy]: TEXT "{OPEN}"', "TEXT: /[^<](.|\\n)*/"]
        return "\n".join(["%llguidance {}", f"start: {start}", *rules, ""])

    def call_schema(self, left_out: set[str]) -> Json:
        """Write the JSON schema of one call without its tags, for a server that takes no grammar."""
        calls: list[Json] = []
        definitions: Json = {}
        for number, (name, parameters) in enumerate(self._parameters(left_out)):
            definitions[f"f{number}"] = _rebased(parameters, f"#/$defs/f{number}")
            calls.append(_call(name, {"$ref": f"#/$defs/f{number}"}))
        return {"anyOf": calls, "$defs": definitions}

    def _parameters(self, left_out: set[str] | None) -> Iterator[tuple[str, Json]]:
        """Yield the name and the enforceable schema of each function that may be called."""
        for function in self.functions:
            if function["name"] in self.allowed:
                parameters, keywords = enforceable(_closed(function["parameters"]))
                if left_out is not None:
                    for _, used_keywords in objects_in(parameters):
                        keywords += _IGNORED_KEYWORDS.intersection(used_keywords)
                    left_out.update(f"tools.parameters.{keyword}" for keyword in keywords)
                yield function["name"], parameters


def _call(name: str, arguments: Json) -> Json:
    properties = {"name": {"const": name}, "arguments": arguments}
    return {
        "type": "object",
        "properties": properties,
        "required": [*properties],
        "additionalProperties": False,
    }


def _closed(parameters: Json) -> Json:
    """Keep a model from inventing arguments for a function that has none: its caller would fail on them."""
    plain = parameters.keys() <= {"type", "properties", "required", "title", "description", "$schema"}
    if plain and parameters.get("properties") == {} and not parameters.get("required"):
        return {"const": {}}
    return parameters | {"type": "object"}


def _rebased(value: Any, root: str) -> Any:
    """A schema whose references to its own parts still work when it is embedded at `root`."""
    if isinstance(value, list):
        return [_rebased(item, root) for item in cast("list[Any]", value)]
    if not isinstance(value, dict):
        return value
    moved = {key: _rebased(item, root) for key, item in cast("Json", value).items()}
    if isinstance(target := moved.get("$ref"), str) and target.partition("/")[0] == "#":
        moved["$ref"] = root + target[1:]
    return moved


def parse_arguments(arguments: str) -> Json | None:
    """Return the object that a call's arguments spell; None if they are cut, or are anything else."""
    try:
        return schema(strict_json.loads(arguments or "{}", duplicates=True), "input")
    except (ValueError, ApiError):
        return None


def render_call(name: str, arguments: str) -> str:
    """Render an earlier call of the conversation in the format in which the model writes calls."""
    return f'{OPEN}\n{{"name": {json.dumps(name)}, "arguments": {arguments or "{}"}}}\n{CLOSE}'


def render_result(content: str) -> str:
    """Render a function's result in the format on which models were trained."""
    return f"<tool_response>\n{content}\n</tool_response>"


class CallReader:
    """Separates tool calls from text in a model's streamed output. Call `feed` for each piece, then `end`.

    White space around a call is not text. The result does not depend on where the pieces end.

    Args:
        bare: the answer is one call without tags, as `Tools.call_schema` describes it.
    """

    def __init__(self, *, bare: bool = False) -> None:
        self._rest = ""
        self._bare = bare
        self._state: Literal["text", "name", "arguments", "closing", "after"] = "name" if bare else "text"
        self._depth = 0
        self._quoted = False
        self._escaped = False

    def feed(self, piece: str) -> Iterator[Piece]:
        """Add a piece, and yield the text, call names and arguments that are now certain."""
        self._rest += piece
        while True:
            before = (self._state, len(self._rest))
            yield from getattr(self, f"_{self._state}")()
            if (self._state, len(self._rest)) == before:
                return

    def end(self) -> Iterator[Piece]:
        """Yield what is left. A call that ended before its arguments began counts as text."""
        if self._state == "name" and not self._bare:
            self._rest = OPEN + self._rest
        if self._rest and self._state in {"text", "name"}:
            yield "text", self._rest
        self._rest = ""

    def _text(self) -> Iterator[Piece]:
        at = self._rest.find(OPEN)
        if at >= 0:
            chunk, self._rest, self._state = self._rest[:at].rstrip(), self._rest[at + len(OPEN) :], "name"
        else:  # hold back a possible start of the tag, and the white space before it
            partial_tag = next((n for n in range(len(OPEN) - 1, 0, -1) if self._rest.endswith(OPEN[:n])), 0)
            chunk = self._rest[: len(self._rest) - partial_tag].rstrip()
            self._rest = self._rest[len(chunk) :]
        if chunk:
            yield "text", chunk

    def _name(self) -> Iterator[Piece]:
        begun = _CALL_START.match(self._rest)
        if begun is not None:
            self._rest = self._rest[begun.end() :]
            self._state = "arguments"
            yield "call", cast("str", strict_json.loads(begun[1]))

    def _arguments(self) -> Iterator[Piece]:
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

    def _closing(self) -> Iterator[Piece]:
        at = self._rest.find(CLOSE)
        if at >= 0:
            self._rest = self._rest[at + len(CLOSE) :]
            self._state = "after"
        yield from ()

    def _after(self) -> Iterator[Piece]:
        self._rest = self._rest.lstrip()
        if self._rest:
            self._state = "text"
        yield from ()
