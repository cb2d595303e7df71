"""What clients send to the OpenAI routes for completions; `written` is what they get.

A field of the wrong type is a 400 that names it; a field nobody knows is ignored, as OpenAI does; a field
that is known and would change the answer, but that this hub cannot honour, is a 400 too: an answer that
silently ignored it would be a wrong answer.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final, Literal, cast

from mythos.hub.protocol.fields import (
    Json,
    Problem,
    WrongError,
    boolean,
    integer,
    list_of,
    number,
    object_of,
    read_json,
    schema,
    text,
)
from mythos.hub.protocol.tools import Tools, call_part, read_tools, result_part, take_native, turn

__all__ = ["Api", "Asked", "Json", "Problem", "Request", "prepared", "prompts", "read_json", "read_request"]

Api = Literal["chat", "text", "ask", "messages", "responses", "embeddings"]

MESSAGES: Final = 1024
CHOICES: Final = 16
_PROMPTS: Final = 128
_TOKENS: Final = 1 << 20
_SEEDS: Final = 0xFFFF_FFFF
"""The library takes 32 bits, of which all ones mean: any seed."""

_ROLES: Final = {"system": "system", "developer": "system", "user": "user", "assistant": "assistant"}
_NUMBERS: Final = {
    "temperature": (0.0, 2.0), "top_p": (0.0, 1.0), "min_p": (0.0, 1.0), "presence_penalty": (-2.0, 2.0),
    "frequency_penalty": (-2.0, 2.0), "repetition_penalty": (0.01, 2.0), "repeat_penalty": (0.01, 2.0),
}  # fmt: skip
_UNSUPPORTED: Final = (
    "functions", "function_call", "audio", "suffix", "prediction", "grammar", "web_search_options",
    "guided_choice", "guided_regex", "guided_grammar", "guided_json", "structured_outputs", "min_tokens",
    "ignore_eos", "logits_processors", "use_beam_search", "stop_token_ids", "bad_words", "allowed_token_ids",
    "mirostat", "dry_multiplier", "xtc_probability", "dynatemp_range", "continue_final_message", "lora",
    "chat_template", "truncate_prompt_tokens", "include_stop_str_in_output", "n_predict", "max_new_tokens",
    "samplers", "top_a", "reasoning_budget", "prompt_logprobs", "n_probs", "no_repeat_ngram_size",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Asked:
    """A question to data.

    Attributes:
        data: the name of the data; None where the client named none.
        language: of the answer; None: that of the question.
        sources: whether rows and passages are sent along.
        reading: which of its last readings the person confirms.
    """

    question: str
    data: str | None
    language: Literal["en", "ja"] | None = None
    sources: bool = False
    reading: int | None = None


@dataclass(frozen=True, slots=True)
class Request:
    """A checked request.

    Attributes:
        api: whose shapes the client speaks.
        model: the model asked for; None when the client named none, which means the one that is open.
        stream: whether the answer comes in events.
        include_usage: whether they end with a count of tokens.
        body: what the engine gets.
        raw: the exact bytes the client sent.
        ask: the question to data that this is, if it is one.
        more: what the engine gets for each further choice.
        prompts: how many different prompts these choices answer.
        tools: the functions that the model may call.
        echo: whether the answer begins with its prompt.
        native: replaces fields of `body` for a server that handles tools itself.
    """

    api: Api
    model: str | None
    stream: bool
    include_usage: bool
    body: Json
    raw: bytes
    ask: Asked | None = None
    more: tuple[Json, ...] = ()
    prompts: int = 1
    tools: Tools | None = None
    echo: bool = False
    native: Json = field(default_factory=dict[str, Any])


def read_request(api: Literal["chat", "text"], raw: bytes) -> Request | Problem:
    """Check the body of a chat or text completion."""
    document = read_json(raw)
    if isinstance(document, Problem):
        return document
    try:
        return _request(api, document, raw)
    except WrongError as error:
        return error.problem


def _request(api: Literal["chat", "text"], document: Json, raw: bytes) -> Request:
    count = integer(document, "n", 1, CHOICES) or 1
    if document.get("best_of") not in (None, count):
        raise WrongError("best_of", "'best_of' must equal 'n'.", "unsupported_parameter")
    body = sampling(document)
    for name in ("max_tokens", "max_completion_tokens"):
        if (most := integer(document, name, 1, _TOKENS)) is not None:
            body["max_tokens"] = most
    stop_sequences(document, "stop", body)
    bias(document.get("logit_bias"), body)
    tools, echo, bodies = None, False, [body]
    native: Json = {}
    if api == "chat":
        modalities = document.get("modalities")
        if modalities not in (None, ["text"]):
            raise WrongError("modalities", "This model writes text only.", "unsupported_parameter")
        refuse_fields(document, ("echo",))
        tools = read_tools(document)
        body["messages"] = _messages(document.get("messages"))
        _format(document.get("response_format"), body)
        if document.get("json_schema") is not None:
            body["json_schema"] = schema(document["json_schema"], "json_schema")
        if boolean(document, "logprobs"):
            body["logprobs"] = True
            if (top := integer(document, "top_logprobs", 0, 20)) is not None:
                body["top_logprobs"] = top
        elif document.get("top_logprobs"):
            raise WrongError("top_logprobs", "'top_logprobs' needs 'logprobs': true.", "invalid_value")
        native = prepared(body, tools)
    else:
        refuse_fields(document, ("response_format", "json_schema"), neutral={"type": "text"})
        if (scored := integer(document, "logprobs", 0, 5)) is not None:
            body["logprobs"] = scored
        given = prompts(document.get("prompt"), "prompt", _PROMPTS)
        echo = _echo(document, given, scored)
        bodies = [body | {"prompt": prompt} for prompt in given]
    first, *more = [_seeded(one, n) for one in bodies for n in range(count)]
    return Request(
        api=api,
        model=None if document.get("model") is None else text(document["model"], "model"),
        stream=boolean(document, "stream"),
        include_usage=_include_usage(document),
        body=first,
        raw=raw,
        more=tuple(more),
        prompts=len(bodies),
        tools=tools,
        echo=echo,
        native=native,
    )


def sampling(document: Json) -> Json:
    """The fields that shape how tokens are drawn, whichever API they come by."""
    refuse_fields(document, _UNSUPPORTED)
    refuse_fields(document, ("typical_p", "tfs_z", "length_penalty"), neutral=1)
    refuse_fields(document, ("repeat_last_n",), neutral=64)
    refuse_fields(document, ("top_n_sigma",), neutral=-1)
    refuse_fields(document, ("chat_template_kwargs",), neutral={"enable_thinking": False})
    body: Json = {}
    for name, (least, most) in _NUMBERS.items():
        if (value := number(document, name, least, most)) is not None:
            body["repeat_penalty" if name == "repetition_penalty" else name] = value
    if (top := integer(document, "top_k", -1, _TOKENS)) is not None:
        body["top_k"] = max(top, 0)
    if (seed := integer(document, "seed", -(2**63), 2**63 - 1)) is not None:
        body["seed"] = seed % _SEEDS
    return body


def refuse_fields(document: Json, names: tuple[str, ...], neutral: object = None) -> None:
    """Refuse fields that the hub cannot honour, unless they are empty or have the neutral value."""
    for name in names:
        if document.get(name) and document[name] != neutral:
            raise WrongError(name, f"This hub does not support '{name}'.", "unsupported_parameter")


def _seeded(body: Json, choice: int) -> Json:
    """Choices with one seed would be one answer written several times."""
    return body | {"seed": (body["seed"] + choice) % _SEEDS} if "seed" in body else body


def bias(value: Any, body: Json) -> None:
    """`logit_bias`: token ids as keys, what is added to their logits as values."""
    if value is None:
        return
    wrong = WrongError("logit_bias", "'logit_bias' must map token ids to -100 to 100.", "invalid_value")
    pairs: list[list[float]] = []
    for token, added in object_of(value, "logit_bias").items():
        if not token.isascii() or not token.isdecimal() or len(token) > 10 or isinstance(added, bool):
            raise wrong
        if not isinstance(added, int | float) or not -100 <= added <= 100:
            raise wrong
        pairs.append([int(token), added])
    if len(pairs) > MESSAGES:
        raise WrongError("logit_bias", f"'logit_bias' must hold at most {MESSAGES} tokens.", "invalid_value")
    if pairs:
        body["logit_bias"] = pairs


def prepared(body: Json, tools: Tools | None) -> Json:
    """Describe the tools to the model and restrict it to valid calls. Returns `Request.native`."""
    native: Json = {"messages": take_native(body["messages"])}
    if tools is None:
        return native
    answer = body.pop("json_schema", None) or ({"type": "object"} if body.pop("json_object", False) else None)
    messages: list[Json] = body["messages"]
    first = messages[0]["content"] + "\n\n" if messages[0]["role"] == "system" else ""
    system = {"role": "system", "content": first + tools.instructions()}
    body["messages"] = [system, *messages[bool(first) :]]
    body["grammar"] = tools.grammar(answer)
    return native | tools.native() | ({"json_schema": answer} if answer else {})


def stop_sequences(document: Json, name: str, body: Json) -> None:
    """The texts that end an answer: one, or a list."""
    if (value := document.get(name)) is None:
        return
    listed = cast("list[Any]", value) if isinstance(value, list) else [value]
    stops = [text(item, name) for item in listed]
    if len(stops) > 8 or any(not 0 < len(stop) <= 256 for stop in stops):
        raise WrongError(name, f"'{name}' must be up to 8 texts of 1 to 256 characters.", "invalid_value")
    body["stop"] = stops


def prompts(value: Any, where: str, most: int) -> list[str | list[int]]:
    """One text, several, the tokens of one, or the tokens of several."""
    if not isinstance(value, list):
        return [text(value, where)]
    listed = list_of(value, where, _TOKENS)
    if all(isinstance(item, int) for item in listed):
        return [_tokens(listed, where)]
    if len(listed) > most:
        raise WrongError(where, f"'{where}' must hold at most {most} texts.", "invalid_value")
    return [_tokens(item, where) if isinstance(item, list) else text(item, where) for item in listed]


def _tokens(value: Any, where: str) -> list[int]:
    listed = list_of(value, where, _TOKENS)
    if not all(
        isinstance(item, int) and not isinstance(item, bool) and 0 <= item < 1 << 31 for item in listed
    ):
        raise WrongError(where, f"'{where}' must be text or token ids.")
    return listed


def _echo(document: Json, prompts: list[str | list[int]], scored: int | None) -> bool:
    if not boolean(document, "echo"):
        return False
    if scored is not None:
        message = (
            "This engine gives no log probabilities of a prompt: 'echo' and 'logprobs' exclude each other."
        )
        raise WrongError("echo", message, "unsupported_parameter")
    if any(not isinstance(prompt, str) for prompt in prompts):
        raise WrongError("echo", "'echo' needs a prompt that is text.", "unsupported_parameter")
    return True


def _messages(value: Any) -> list[Json]:
    return [_message(item, f"messages[{i}]") for i, item in enumerate(list_of(value, "messages", MESSAGES))]


def _message(value: Any, where: str) -> Json:
    message = object_of(value, where)
    role = message.get("role")
    if role == "tool":
        result = content_of(message.get("content"), f"{where}.content")
        return turn("user", [result_part(message.get("tool_call_id"), result)])
    if not isinstance(role, str) or role not in _ROLES:
        known = ", ".join((*_ROLES, "tool"))
        raise WrongError(f"{where}.role", f"'{where}.role' must be one of {known}.", "invalid_value")
    content = message.get("content")
    if role != "assistant":
        return {"role": _ROLES[role], "content": content_of(content, f"{where}.content")}
    message_text = "" if content is None else content_of(content, f"{where}.content")
    calls = (
        list_of(message["tool_calls"], f"{where}.tool_calls", MESSAGES) if message.get("tool_calls") else []
    )
    parts = [message_text] if message_text else []
    return turn(role, [*parts, *(_call(one, f"{where}.tool_calls") for one in calls)])


def _call(value: Any, where: str) -> Json:
    function = object_of(object_of(value, where).get("function"), f"{where}.function")
    arguments = text(function.get("arguments", ""), f"{where}.function.arguments")
    return call_part(value.get("id"), text(function.get("name"), f"{where}.function.name"), arguments)


def content_of(content: Any, where: str) -> str:
    """The text of a message: a text, or parts of text."""
    if not isinstance(content, list):
        return text(content, where)
    return "".join(_part(part, where) for part in cast("list[Any]", content))


def _part(value: Any, where: str) -> str:
    part = cast("Json", value) if isinstance(value, dict) else {}
    if part.get("type") not in ("text", "input_text", "output_text"):
        raise WrongError(where, f"'{where}' must be text parts: this model reads text only.", "invalid_value")
    return text(part.get("text"), where)


def _format(value: Any, body: Json) -> None:
    if value is None:
        return
    response_format = cast("Json", value) if isinstance(value, dict) else {}
    match response_format.get("type"):
        case "text":
            return
        case "json_object" if response_format.get("schema") is not None:
            body["json_schema"] = schema(response_format["schema"], "response_format")
        case "json_object":
            body["json_object"] = True
        case "json_schema":
            holder = object_of(response_format.get("json_schema"), "response_format.json_schema")
            body["json_schema"] = schema(holder.get("schema"), "response_format")
        case _:
            kinds = "text, json_object or json_schema"
            raise WrongError("response_format", f"'response_format.type' must be {kinds}.", "invalid_value")


def _include_usage(document: Json) -> bool:
    options = document.get("stream_options")
    return False if options is None else boolean(object_of(options, "stream_options"), "include_usage")
