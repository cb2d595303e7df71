"""Render a model's chat template, in one way for llama.cpp, Transformers and the auditor.

The template runs in Jinja's sandbox with the names that Transformers gives it. Its clock is UTC, and shows
the request's `time` where there is one, so that an auditor gets the same prompt on another day.
"""

from __future__ import annotations

import importlib
import json
import re
import time
from collections.abc import Collection, Mapping, Sequence
from datetime import UTC, datetime
from itertools import product
from pathlib import Path
from typing import Any, Final, NoReturn, Self, cast

import jinja2
from jinja2.sandbox import SandboxedEnvironment

from mythos.engines.generation import ControlTokens
from mythos.engines.grammars import is_constrained
from mythos.engines.reasoning import GEMMA, HARMONY, MISTRAL, THINK, Prompt, ReasoningMarkers, State
from mythos.engines.turns import turn_markers
from mythos.errors import InputError, WeightsError
from mythos.weights.gguf import CONTROL, USER_DEFINED, read_gguf, read_tokens

_CHATML: Final = (
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}<|im_end|>\n{% endfor %}"
    "<|im_start|>assistant\n"
)
"""For a model without a chat template, as in llama.cpp."""

_TRAINING_TAG: Final = re.compile(r"(\{%[-+]?\s*)(end)?generation(?=\s*[-+]?%\})")
_CLOCK: Final = re.compile("strftime_now|date_string|datetime")  # llama.cpp sets the last two as well
_EFFORTS: Final = ("none", "minimal", "low", "medium", "high", "xhigh", "max")
_REASONING_NAMES: Final = ("reasoning_content", "reasoning", "thinking")
"""The keys under which templates look for the reasoning of an earlier turn."""

LATE_SYSTEM_ROLES: Final = ("system", "user", "system", "assistant", "system", "user", "system")
"""A conversation that has a system turn in each kind of place."""

_NO_TOOLS: Final[dict[str, None]] = {"tools": None, "documents": None}
_TOOL_RESULT: Final = "<tool_response>"
_SAMPLE_TEXT: Final = "Zq7 sample"  # no template contains it, so a rendering that does has kept the message
_SAMPLE_TURN: Final = {"role": "user", "content": _SAMPLE_TEXT}
_MARKER_WINDOW: Final = 200  # the characters at a prompt's end that are searched for a marker
_LLAMA_TOKEN_IDS: Final = {"bos_token": 1, "eos_token": 2}  # llama.cpp's defaults for SentencePiece

Message = dict[str, Any]


class ChatTemplate:
    """A compiled chat template, and the properties found by test renderings. Threads may share it.

    Args:
        source: the template; empty for a model that has none.
        control: the tokenizer's control words.
        named: the texts of `bos_token`, `eos_token` and the like.
        unflagged: the tokenizer's other added tokens, some of which may delimit turns.

    Attributes:
        control: the words that become plain text in a message.
        reasons: whether a request can ask for reasoning.
        always_reasons: whether the prompt opens the reasoning even when none is asked for.
        dated: whether the prompt can depend on the clock.
        takes_late_system: whether a system turn after other turns is rendered, and where it stands.

    Raises:
        WeightsError: the template does not compile.
    """

    def __init__(
        self, source: str, control: Collection[str], named: Mapping[str, str], unflagged: Collection[str] = ()
    ) -> None:
        if source in {"", "chatml"}:  # llama.cpp also takes this name in place of a template
            source = _CHATML

        self.named = dict(named)
        self.dated = bool(_CLOCK.search(source))
        self._template = _compile(source)
        self._markers = _markers_of(source, control)
        self._efforts = _efforts_of(source)

        # llama.cpp reads the marks of channels as such even where the file does not call them control tokens.
        has_channels = bool(self._markers.answer)
        channel_words = self._markers.words if has_channels else ()
        turn_words = turn_markers(unflagged, [source])
        self.control = ControlTokens({*control, *channel_words, *turn_words})

        # A template does not declare what it supports, so samples are rendered to find out.
        self._find_input_form()
        system_turn = _SAMPLE_TURN | {"role": "system"}
        question = _SAMPLE_TURN | {"content": "Hi"}
        with_system = self._try([system_turn, question])
        self._takes_system = _SAMPLE_TEXT in with_system
        self.takes_late_system = self._takes_system and self._keeps_order(LATE_SYSTEM_ROLES)

        plain_prompt = self._try([_SAMPLE_TURN])
        has_switch = self._try([_SAMPLE_TURN], thinking=True) != plain_prompt
        has_efforts = bool(self._efforts) and self._markers.closing in source
        self.always_reasons = self._state_after(plain_prompt) == "reasoning"
        self.reasons = has_switch or self.always_reasons or has_channels or has_efforts

    def _keeps_order(self, roles: Sequence[str]) -> bool:
        """Tell whether a conversation of these roles is rendered whole, and in its order."""
        texts = [f"{_SAMPLE_TEXT} {number}" for number in range(len(roles))]
        prompt = self._try([{"role": role, "content": text} for role, text in zip(roles, texts, strict=True)])
        return re.findall(rf"{_SAMPLE_TEXT} \d", prompt) == texts

    def _find_input_form(self) -> None:
        """Settle on the first form of input whose text the template keeps, or else on that of Transformers.

        Some templates take text only as a list of parts. For absent tools, Transformers passes None and
        llama.cpp passes nothing, and a template may rely on either.
        """
        for takes_parts, absent_tools in product((False, True), (_NO_TOOLS, {})):
            self._takes_parts = takes_parts
            self._absent_tools = absent_tools
            if _SAMPLE_TEXT in self._try([_SAMPLE_TURN]):
                return

        self._takes_parts = False
        self._absent_tools = _NO_TOOLS

    @classmethod
    def of_gguf(cls, path: Path) -> Self:
        """Read the template of a GGUF file."""
        metadata = read_gguf(path).metadata
        tokens = read_tokens(path)
        default_ids = _LLAMA_TOKEN_IDS if metadata.get("tokenizer.ggml.model") == "llama" else {}

        named = {"bos_token": "", "eos_token": ""}
        for name in named:
            token_id = metadata.get(f"tokenizer.ggml.{name}_id", default_ids.get(name))
            if isinstance(token_id, int) and 0 <= token_id < len(tokens):
                named[name], _kind = tokens[token_id]

        source = str(metadata.get("tokenizer.chat_template", ""))
        control = [word for word, kind in tokens if kind == CONTROL]
        unflagged = [word for word, kind in tokens if kind == USER_DEFINED]
        return cls(source, control, named, unflagged)

    def render(self, body: Mapping[str, Any]) -> Prompt:
        """Make the prompt of a chat request. A last turn of the assistant is left open, to be continued.

        Raises:
            InputError: the template rejects the messages.
        """
        messages = [self._escaped(message) for message in body["messages"]]

        # A lone turn of the assistant is not continued, because the template needs a message to render.
        open_turn = None
        if len(messages) > 1 and messages[-1]["role"] == "assistant":
            open_turn = messages.pop()
        if messages[0]["role"] == "system" and not self._takes_system:
            messages = _without_system(messages)

        text = self._render(messages, body)
        if open_turn is not None:
            text = self._up_to_answer(text, open_turn.get("reasoning_content", ""))
            return Prompt(text + open_turn["content"], self._markers)

        # A grammar has to know where the answer begins, so the model is not left to decide whether it
        # reasons.
        constrained = is_constrained(body)
        if body.get("thinking") and self.reasons:
            if constrained and self._state_after(text) == "undecided":
                text += self._markers.opening
        elif constrained or body.get("thinking") is False:
            text = self._up_to_answer(text)

        state = self._state_after(text)
        if constrained and state == "undecided":
            state = "answer"
        return Prompt(text, self._markers, state)

    def _escaped(self, message: Message) -> Message:
        """Copy a message, with its control words as plain text and its reasoning under every usual key.

        A tenant could otherwise forge the turn of another role. Templates differ in the key that they read.
        """
        escaped = {name: self.control.escape(value) for name, value in message.items()}

        reasoning = escaped.pop("reasoning_content", "")
        if reasoning:
            escaped |= dict.fromkeys(_REASONING_NAMES, reasoning)
        return escaped

    def _render(self, messages: list[Message], body: Mapping[str, Any]) -> str:
        """Run the template on these messages, with the variables that follow from the request."""
        thinking = bool(body.get("thinking"))
        now = datetime.fromtimestamp(body.get("time", time.time()), UTC)
        # Families of templates have different names for the same switch.
        variables: dict[str, Any] = {
            "enable_thinking": thinking,
            "thinking": thinking,
            "strftime_now": now.strftime,
        }
        if effort := self._effort(body):
            variables["reasoning_effort"] = effort

        # A tool's result comes as a user's turn. The templates of GLM and DeepSeek would take it for a new
        # question, and drop the reasoning that led to the call. So they are told to keep all reasoning, and
        # that of earlier questions is dropped here.
        spoken = [turn["content"] for turn in messages if turn["role"] != "system"]
        if spoken and spoken[-1].startswith(_TOOL_RESULT):
            messages = _reasoning_of_last_task(messages)
            variables["clear_thinking"] = False
            variables["drop_thinking"] = False

        if self._takes_parts:
            messages = [_with_text_as_part(turn) for turn in messages]

        try:
            return self._template.render(
                messages=messages,
                add_generation_prompt=True,
                **self._absent_tools,
                **self.named,
                **variables,
            )
        except (jinja2.TemplateError, TypeError, ValueError, LookupError) as error:
            raise InputError(f"The model's chat template rejects these messages: {error}") from error

    def _try(self, messages: list[Message], *, thinking: bool = False) -> str:
        """Render sample messages. The result is empty if the template rejects them."""
        try:
            return self._render(messages, {"thinking": thinking, "time": 0})
        except InputError:
            return ""

    def _effort(self, body: Mapping[str, Any]) -> str | None:
        """Choose the template's effort that is nearest to the request's; None leaves its default."""
        if not self._efforts or "thinking" not in body:
            return None
        if not body["thinking"]:
            return self._efforts[0]  # the lowest

        # A template that knows "none" may have it as its default, so it needs an effort in order to reason.
        default = "medium" if "none" in self._efforts else None
        requested = body.get("reasoning_effort", default)
        if requested not in _EFFORTS:
            return None

        def distance(effort: str) -> int:
            return abs(_EFFORTS.index(effort) - _EFFORTS.index(requested))

        # Of two efforts that are equally near, `min` takes the first, which is the higher.
        highest_first = [effort for effort in reversed(self._efforts) if effort != "none"]
        return min(highest_first, key=distance)

    def _state_after(self, text: str) -> State:
        """Tell from a prompt's last marker what the model writes next."""
        ending = text[-_MARKER_WINDOW:].rstrip()
        if ending.endswith(self._markers.opening.rstrip()):
            return "reasoning"
        if ending.endswith(self._markers.answer or self._markers.closing):
            return "answer"
        return "undecided"

    def _up_to_answer(self, text: str, reasoning: str = "") -> str:
        """Write what stands between a prompt and its answer, as the model would.

        The model then goes on with the answer, and does not reason first. `reasoning` is that of a turn
        which is being continued.
        """
        markers = self._markers
        state = self._state_after(text)
        if state == "answer":
            return text

        if state == "undecided":
            if not reasoning:
                return text + markers.answer
            text += markers.opening

        # Where a line break follows `<think>`, as in Qwen's templates, `</think>` has a line of its own.
        closing = "\n</think>\n\n" if text.endswith("<think>\n") else markers.closing
        return text + reasoning + closing + markers.turn + markers.answer


def _compile(source: str) -> jinja2.Template:
    """Compile a template in Jinja's sandbox, with the functions that Transformers offers it."""

    def refuse(message: str) -> NoReturn:
        raise jinja2.TemplateError(message)

    def to_json(value: Any, *, ensure_ascii: bool = False, **options: Any) -> str:
        return json.dumps(value, ensure_ascii=ensure_ascii, **options)  # Jinja's own escapes HTML

    importlib.import_module("jinja2.debug")  # Jinja imports it at the first error, when no file can be opened
    environment = SandboxedEnvironment(
        trim_blocks=True, lstrip_blocks=True, extensions=["jinja2.ext.loopcontrols"]
    )
    cast("Any", environment).filters["tojson"] = to_json

    source = _TRAINING_TAG.sub(_neutral_tag, source)
    try:
        return environment.from_string(source, globals={"raise_exception": refuse})
    except jinja2.TemplateSyntaxError as error:
        problem = f"line {error.lineno}: {error.message}"
        raise WeightsError("the model's chat template is invalid", found=problem[:200]) from error


def _neutral_tag(training_tag: re.Match[str]) -> str:
    """Replace a `generation` tag, which only Transformers knows, by one that just renders its body."""
    opening, is_end_tag = training_tag.groups()
    return opening + ("endif" if is_end_tag else "if true")


def _markers_of(source: str, control: Collection[str]) -> ReasoningMarkers:
    """Recognise how this template's model sets its reasoning apart."""
    has_channels = "<|channel|>" in source or "<|channel|>" in control
    if has_channels and "<|message|>" in source:
        return HARMONY

    for markers in (GEMMA, MISTRAL):
        if markers.closing in source:
            return markers

    # Some models write <think> although their template does not know it.
    return THINK


def _efforts_of(source: str) -> tuple[str, ...]:
    """List the efforts that a template takes: those that it names, or else the usual three."""
    if "reasoning_effort" not in source:
        return ()

    # A template that quotes only one effort names just its default, as that of gpt-oss does.
    named = tuple(effort for effort in _EFFORTS if re.search(f"""["']{effort}["']""", source))
    return named if len(named) > 1 else ("low", "medium", "high")


def _with_text_as_part(turn: Message) -> Message:
    """Copy a message with its text as a list of one part, for a template that takes no plain string."""
    part = {"type": "text", "text": turn["content"]}
    return turn | {"content": [part]}


def _without_system(messages: list[Message]) -> list[Message]:
    """Put the system text in front of the first question, for a template that rejects or drops it."""
    system, *others = messages
    if not others or others[0]["role"] != "user":
        return [system | {"role": "user"}, *others]

    question, *later = others
    content = f"{system['content']}\n{question['content']}"
    return [question | {"content": content}, *later]


def _reasoning_of_last_task(messages: list[Message]) -> list[Message]:
    """Drop the reasoning from before the user's last question.

    A *task* is a question with the tool calls and results that follow it. The model gets back its reasoning
    for the task that is still running, and for no earlier one.
    """
    last_question = 0
    for index, turn in enumerate(messages):
        if turn["role"] == "user" and not turn["content"].startswith(_TOOL_RESULT):
            last_question = index

    earlier_turns: list[Message] = []
    for turn in messages[:last_question]:
        kept_names = turn.keys() - _REASONING_NAMES
        earlier_turns.append({name: turn[name] for name in kept_names})
    return earlier_turns + messages[last_question:]
