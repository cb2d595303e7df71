"""Reads what clients send to OpenAI's routes for chat, text completions and embeddings."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final, Literal, cast

from mythos.engines.frames import Abilities, Body
from mythos.hub.protocol.conversation import (
    ROLES,
    Asked,
    Block,
    Content,
    Reasoning,
    Request,
    ToolCall,
    ToolResult,
    Turn,
    file_of,
    image_of,
)
from mythos.hub.protocol.errors import ApiError, Problem, invalid, unsupported
from mythos.hub.protocol.fields import (
    Json,
    ParseContext,
    boolean,
    integer,
    kind_of,
    list_of,
    object_of,
    one_of,
    options,
    parse_json,
    schema,
    text,
)
from mythos.hub.protocol.fitting import fit
from mythos.hub.protocol.sampling import (
    REFUSED,
    SAMPLING,
    SEEDS,
    THINKING,
    TOKENS,
    answer_format,
    bias,
    model_of,
    sampling,
    stop_sequences,
    thinking,
    verbosity,
)
from mythos.hub.protocol.tool_definitions import ToolCollector, custom_arguments, flat_name
from mythos.hub.protocol.tools import Tools

__all__ = ["Api", "Asked", "Json", "Problem", "Request", "prepared", "prompts", "read_json", "read_request"]

Api = Literal["chat", "text", "ask", "messages", "responses", "embeddings"]

CHOICES: Final = 16
_PROMPTS: Final = 128
_INPUTS: Final = 2048
_COMMON: Final = SAMPLING | {
    "n", "best_of", "max_tokens", "max_completion_tokens", "stop", "logit_bias", "logprobs", "stream_options",
}  # fmt: skip
_TOOLS: Final = frozenset({"tools", "tool_choice", "parallel_tool_calls"})
_CHAT: Final = _COMMON | THINKING | _TOOLS | {
    "messages", "response_format", "json_schema", "top_logprobs", "verbosity", "store",
}  # fmt: skip
_CHAT_REFUSED: Final = REFUSED | {"echo": None, "modalities": ["text"]}
_TEXT: Final = _COMMON | {"prompt", "echo"}
_TEXT_REFUSED: Final = REFUSED | {"response_format": {"type": "text"}, "json_schema": None, "tools": None}
_MESSAGE: Final = frozenset({"role", "content", "name"})
_ASSISTANT: Final = _MESSAGE | {"tool_calls", "refusal", "reasoning_content", "reasoning"}
_ASSISTANT_REFUSED: Final[dict[str, None]] = dict.fromkeys(("audio", "function_call"))
_KNOWN_ROLES: Final = (*ROLES, "tool")


def read_chat(document: Json, intake: ParseContext) -> Request:
    """Check the body of `/v1/chat/completions`."""
    intake.rest(document, "", _CHAT, _CHAT_REFUSED)
    body = _completion(document)
    if document.get("web_search_options") == {} and intake.strict:  # asks for a search with the defaults
        raise unsupported("web_search_options")
    if document.get("store"):
        intake.leave_out("store")
    demand = thinking(document, body, intake)
    verbosity(document, "verbosity", body)
    tools = None
    if not _TOOLS.isdisjoint(document):
        offers = ToolCollector(intake)
        offers.add_openai(document.get("tools"), "tools")
        tools = offers.chosen_openai(document)
    listed = list_of(document.get("messages"), "messages", intake.messages)
    turns = tuple([_turn(item, f"messages[{at}]", intake) for at, item in enumerate(listed)])
    if form := options(document, "response_format"):
        answer_format(form, form.get("json_schema"), "response_format", body, intake)
    if document.get("json_schema") is not None:
        body["json_schema"] = schema(document["json_schema"], "json_schema")
    if boolean(document, "logprobs"):
        body["logprobs"] = True
        if (top := integer(document, "top_logprobs", 0, 20)) is not None:
            body["top_logprobs"] = top
    elif document.get("top_logprobs"):
        raise invalid("top_logprobs", "'top_logprobs' needs 'logprobs': true.")
    return _request("chat", document, intake, [body], tools=tools, demands_thinking=demand, turns=turns)


def read_text(document: Json, intake: ParseContext) -> Request:
    """Check the body of `/v1/completions`."""
    intake.rest(document, "", _TEXT, _TEXT_REFUSED)
    body = _completion(document)
    if (scored := integer(document, "logprobs", 0, 5)) is not None:
        body["logprobs"] = scored
    given = prompts(document.get("prompt"), "prompt", _PROMPTS)
    echo = boolean(document, "echo")
    if echo and scored is not None:
        raise unsupported("echo", "the engine scores no prompts, so 'echo' and 'logprobs' exclude each other")
    if echo and not all(isinstance(prompt, str) for prompt in given):
        raise unsupported("echo", "it needs a prompt that is text")
    return _request("text", document, intake, [body | {"prompt": prompt} for prompt in given], echo=echo)


def read_embeddings(document: Json, intake: ParseContext) -> Request:
    """Check the body of `/v1/embeddings`."""
    intake.rest(document, "", ("input", "model", "encoding_format", "dimensions"))
    body: Body = {"input": prompts(document.get("input"), "input", _INPUTS)}
    form = one_of(document.get("encoding_format") or "float", "encoding_format", ("float", "base64"))
    reply = {"form": form, "dimensions": integer(document, "dimensions", 1, 1 << 20)}
    left_out = frozenset(intake.left_out)
    return Request(
        "embeddings", model_of(document), False, False, body, intake.raw, reply=reply, left_out=left_out
    )


def _completion(document: Json) -> Body:
    body = sampling(document, "max_tokens", "max_completion_tokens")
    stop_sequences(document, "stop", body)
    bias(document, body)
    return body


def _request(api: str, document: Json, intake: ParseContext, bodies: list[Body], **fields: Any) -> Request:
    count = integer(document, "n", 1, CHOICES) or 1
    if document.get("best_of") not in (None, count):
        raise unsupported("best_of", "it must equal 'n'")
    streaming = options(document, "stream_options")
    intake.rest(streaming, "stream_options", ("include_usage",))
    first, *more = [_seeded(body, choice) for body in bodies for choice in range(count)]
    return Request(
        api=api,
        model=model_of(document),
        stream=boolean(document, "stream"),
        include_usage=boolean(streaming, "include_usage"),
        body=first,
        raw=intake.raw,
        more=tuple(more),
        prompts=len(bodies),
        left_out=frozenset(intake.left_out),
        **fields,
    )


def _seeded(body: Body, choice: int) -> Body:
    """Give each choice its own seed; otherwise all choices would be the same."""
    return body | {"seed": (body["seed"] + choice) % SEEDS} if "seed" in body else body


def prompts(value: Any, where: str, most: int) -> list[str | list[int]]:
    """Read one text, several, the tokens of one, or the tokens of several."""
    if not isinstance(value, list):
        return [text(value, where)]
    listed = list_of(value, where, TOKENS)
    if all(isinstance(item, int) for item in listed):
        return [_tokens(listed, where)]
    if len(listed) > most:
        raise invalid(where, f"'{where}' must hold at most {most} texts.")
    return [_tokens(item, where) if isinstance(item, list) else text(item, where) for item in listed]


def _tokens(value: Any, where: str) -> list[int]:
    listed = list_of(value, where, TOKENS)
    if not all(type(item) is int and 0 <= item < 1 << 31 for item in listed):
        raise invalid(where, f"'{where}' must be text or token ids.", "invalid_type")
    return listed


def _turn(value: Any, where: str, intake: ParseContext) -> Turn:
    message = object_of(value, where)
    role = one_of(message.get("role"), f"{where}.role", _KNOWN_ROLES)
    content = message.get("content")
    parts = [] if content is None and role == "assistant" else content_of(content, f"{where}.content", intake)
    if role == "tool":
        intake.rest(message, where, ("role", "content", "tool_call_id"))
        return Turn("user", [ToolResult(call_id(message.get("tool_call_id"), where), parts)])
    name = text(message["name"], f"{where}.name") if message.get("name") else None
    if role != "assistant":
        intake.rest(message, where, _MESSAGE)
        return Turn(ROLES[role], [*parts], name)
    intake.rest(message, where, _ASSISTANT, _ASSISTANT_REFUSED)
    blocks: list[Block] = [*parts]
    thought = message.get("reasoning_content") or message.get("reasoning")
    if intake.strict and thought:
        blocks.insert(0, Reasoning(text(thought, f"{where}.reasoning_content")))
    if intake.strict and message.get("refusal"):
        blocks.append(text(message["refusal"], f"{where}.refusal"))
    for call in list_of(message.get("tool_calls") or [], at := f"{where}.tool_calls", intake.messages, 0):
        blocks.append(_call(object_of(call, at), at, intake))
    return Turn("assistant", blocks, name)


def _call(call: Json, where: str, intake: ParseContext) -> ToolCall:
    kind = "custom" if call.get("type") == "custom" else "function"
    intake.rest(call, where, ("id", "type", "index", kind, "extra_content"))
    function = object_of(call.get(kind), at := f"{where}.{kind}")
    intake.rest(function, at, ("name", "namespace", "input" if kind == "custom" else "arguments"))
    if kind == "custom":
        arguments = custom_arguments(function.get("input"), f"{at}.input")
    else:
        arguments = text(function.get("arguments", ""), f"{at}.arguments")
    extra = schema(call["extra_content"], f"{where}.extra_content") if call.get("extra_content") else None
    name = flat_name(function.get("namespace"), function.get("name"), at)
    return ToolCall(call_id(call.get("id"), where), name, arguments, extra)


def call_id(value: Any, where: str) -> str:
    """Read the id that ties a tool result to its call. Some clients send a number, or nothing."""
    return text(str(value) if value is None or isinstance(value, int) else value, where)


def content_of(content: Any, where: str, intake: ParseContext) -> list[Content]:
    """Read the content of a message of chat or of Responses: a text, or parts."""
    if not isinstance(content, list):
        return [text(content, where)]
    listed = list_of(content, where, intake.messages, 0)
    return [_part(object_of(part, where), where, intake) for part in listed]


def _part(part: Json, where: str, intake: ParseContext) -> Content:
    match kind := kind_of(part):
        case "text" | "input_text" | "output_text" | "refusal":
            name = "refusal" if kind == "refusal" else "text"
            intake.rest(part, where, ("type", name))
            return text(part.get(name), where)
        case "image_url" | "input_image":
            intake.rest(part, where, ("type", "image_url", "detail"), {"file_id": None})
            image = part.get("image_url")
            given = cast("Json", image) if isinstance(image, dict) else {"url": image}
            intake.rest(given, f"{where}.image_url", ("url", "detail"))
            return image_of(given.get("url"), f"{where}.image_url", given.get("detail", part.get("detail")))
        case "file" | "input_file":
            file = options(part, "file", f"{where}.file")
            fields = ("type", "file", "file_data", "filename")
            intake.rest(file := part | file, where, fields, dict.fromkeys(("file_id", "file_url")))
            return file_of(file.get("file_data"), f"{where}.file_data", file.get("filename"))
        case _:
            raise invalid(
                where, f"'{where}' has a part of the type {kind}; this hub takes text, images and files."
            )


# The functions below are for library callers; the hub's routes go through `dialects`.


def read_json(raw: bytes) -> Json | Problem:
    """Return a request's body as a JSON object, or what is wrong with it."""
    try:
        return parse_json(raw)
    except ApiError as error:
        return error.problem


def read_request(api: Literal["chat", "text"], raw: bytes) -> Request | Problem:
    """Check the body of a chat or text completion, and fit it to an engine that knows only text."""
    try:
        return _fitted_twice((read_chat if api == "chat" else read_text)(parse_json(raw), ParseContext(raw)))
    except ApiError as error:
        return error.problem


def prepared(body: Json, tools: Tools | None) -> Json:
    """Describe the tools to the model and restrict it to valid calls. Returns `Request.native`."""
    turns = tuple(_turn(message, "messages", ParseContext()) for message in body["messages"])
    request = _fitted_twice(
        Request("chat", None, False, False, cast("Body", body), b"", tools=tools, turns=turns)
    )
    body.clear()
    body.update(request.body)
    return dict(request.native)


def _fitted_twice(request: Request) -> Request:
    if not request.turns:
        return request
    plain = fit(request, Abilities())
    native = fit(request, Abilities(tools=True)).body
    changed = {name: value for name, value in native.items() if name == "messages" or name not in plain.body}
    return replace(plain, native=cast("Body", changed))
