"""The OpenAPI document of a hub, with the limits that its operator has set."""

from __future__ import annotations

import json
from importlib.resources import files
from typing import Any, cast

from mythos._base import strict_json
from mythos.hub.protocol.fields import Json
from mythos.hub.serving.answer import Limits


def openapi_document(limits: Limits) -> bytes:
    """Return the document. A list with `x-setting` gets the value of that setting as its `maxItems`."""
    document = strict_json.loads(files("mythos.hub").joinpath("openapi.json").read_bytes())
    _apply_settings(document, {"max_messages": limits.messages, "max_tools": limits.tools})
    return json.dumps(document).encode()


def _apply_settings(value: Any, settings: dict[str, int]) -> None:
    if isinstance(value, list):
        for item in cast("list[Any]", value):
            _apply_settings(item, settings)

    elif isinstance(value, dict):
        schema = cast("Json", value)
        if "x-setting" in schema:
            schema["maxItems"] = settings[schema["x-setting"]]
        _apply_settings(list(schema.values()), settings)
