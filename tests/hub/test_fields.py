"""Every field that the official clients know is honoured, refused by name, or listed in the manual as left out."""

import functools
import json
import re
import types
import typing
from collections import abc, defaultdict
from dataclasses import replace

import pytest
from typing_extensions import get_type_hints, is_typeddict

from mythos.engines.frames import Abilities
from mythos.hub.protocol.dialects import DIALECTS
from mythos.hub.protocol.errors import ApiError
from mythos.hub.protocol.fields import ParseContext
from mythos.hub.protocol.fitting import fit

ABLE = Abilities(tools=True, reasoning=True, images=True, documents=True)
HI = [{"role": "user", "content": "Hi"}]
TOOL = {"type": "function", "name": "word"}
APIS = [
    (
        "chat",
        "openai.types.chat.completion_create_params",
        {"messages": HI, "tools": [TOOL], "logprobs": True},
    ),
    ("text", "openai.types.completion_create_params", {"prompt": "Hi"}),
    ("responses", "openai.types.responses.response_create_params", {"input": HI, "tools": [TOOL]}),
    *(
        (
            "messages",
            f"anthropic.types.{module}",
            {"messages": HI, "max_tokens": 9, "tools": [{"name": "word"}]},
        )
        for module in ("message_create_params", "beta.message_create_params")
    ),
]
PICTURE = "data:image/png;base64,AAAA"
SAMPLES = {"url": PICTURE, "image_url": PICTURE, "file_data": "JVBERi0x", "data": "JVBERi0x", "n": 2}
SAMPLES |= {"logit_bias": {"1": 1}, "encrypted_content": "plain:d29yZA==", "best_of": 2}
LABELS = {"type", "id", "status", "signature", "index", "encrypted_content"}
"""They tell one item from another, or repeat its text."""
hints_of = functools.cache(get_type_hints)


def alternatives(hint):
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin in (typing.Union, types.UnionType):
        return [found for argument in arguments for found in alternatives(argument)]
    return [] if hint is type(None) else [hint]


def item_of(hint):
    origin = typing.get_origin(hint)
    listed = origin in (list, abc.Iterable, abc.Sequence) or "SequenceNotStr" in str(origin)
    return typing.get_args(hint)[0] if listed else None


def required(shape):
    return [
        name for name, hint in hints_of(shape, include_extras=True).items() if "Required[" in str(hint)[:30]
    ]


def samples(hint, name):
    if is_typeddict(hint):
        hints = hints_of(hint)
        names = [
            key
            for key in hints
            if key in required(hint) or key in ("type", "file_data", "image_url", "schema")
        ]
        return [{key: samples(alternatives(hints[key])[0], key)[0] for key in names}]
    if item_of(hint):
        return [[samples(alternatives(item_of(hint))[0], name)[0]]]
    if typing.get_origin(hint) is typing.Literal:
        return list(typing.get_args(hint))
    plain = {str: ["word"], int: [1], float: [0.5], bool: [True, False]}.get(hint, [{"type": "object"}])
    return [SAMPLES[name]] if name in SAMPLES else plain


def outcome(api, document):
    try:
        request = fit(DIALECTS[api].parse(ParseContext(json.dumps({"model": "m"} | document).encode())), ABLE)
    except ApiError as error:
        return error.problem
    media = [block for block, _ in request.media]
    return replace(request, raw=b"", turns=(), media=tuple(map(str, media)))


def explore(api, build, hint, path, before, fates):
    """Put every value that `hint` allows at `path`, and note what becomes of it."""
    name = path.rpartition(".")[2]
    for shape in alternatives(hint):
        if item_of(shape):
            explore(api, lambda value: build([value]), item_of(shape), path, before, fates)
            continue
        for value in samples(shape, name):
            after, kind = outcome(api, build(value)), value.get("type") if isinstance(value, dict) else None
            found = fates[path] if value != {} else set()
            if hasattr(after, "status"):
                named = set(re.findall(r"\w+", after.message)) & {kind, *path.split(".")}
                found.add("refused" if named else f"refused as: {after.message}")
                continue
            left_out = {
                field.rpartition(".")[2] for field in after.left_out - getattr(before, "left_out", set())
            }
            found |= {f"left out {field}" for field in left_out} or (
                {"honoured"} if after != before else set()
            )
            if is_typeddict(shape) and not left_out & {kind, *path.split(".")}:
                members(api, build, shape, value, path, fates)


def members(api, build, shape, value, path, fates):
    for key, hint in hints_of(shape).items():
        before = outcome(api, build({other: item for other, item in value.items() if other != key}))
        at = f"{path}.{key}".lstrip(".")
        if at.count(".") < 5:
            explore(api, lambda item, key=key: build(value | {key: item}), hint, at, before, fates)


@pytest.mark.slow
@pytest.mark.parametrize(("api", "module", "base"), APIS)
def test_no_field_of_an_official_client_is_dropped_in_silence(root, api, module, base):
    [shape] = [
        item for name, item in vars(pytest.importorskip(module)).items() if name.endswith("ParamsStreaming")
    ]
    manual = (
        (root / "docs/reference/http-api.md").read_text().partition("### Left out")[2].partition("\n#")[0]
    )
    listed = set(re.findall(r"`([\w*]+)`", manual))
    fates = defaultdict(set)
    members(api, lambda document: document, shape, base, "", fates)
    wrong = {}
    for path, found in fates.items():
        for fate in found or {"silent"}:
            name = fate.removeprefix("left out ")
            known = any(
                name == word or (word.endswith("*") and name.startswith(word[:-1])) for word in listed
            )
            if fate not in ("honoured", "refused") and not (fate.startswith("left out") and known):
                wrong[path] = fate
    silent = {
        path: fate
        for path, fate in wrong.items()
        if fate != "silent" or path.rpartition(".")[2] not in LABELS
    }
    assert len(fates) > 15
    assert not silent, json.dumps(silent, indent=1)
