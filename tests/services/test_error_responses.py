"""What a service's response says about an error."""

import asyncio
import json

from starlette.requests import Request

from mythos.errors import InputError
from mythos.services.refusals import error_handler


def test_only_the_type_of_a_foreign_exception_is_sent():
    handle = error_handler({InputError: 400})

    response = asyncio.run(handle(Request({"type": "http"}), ValueError("secret")))

    assert (response.status_code, json.loads(response.body)["found"]) == (400, "ValueError")
    assert b"secret" not in response.body
