"""The vectors of an embedding engine, as a client gets them."""

import base64
import json
import struct
from types import SimpleNamespace

import pytest
from tests.estate import WEIGHTS, WHEN
from tests.hub.reading import read_as
from tests.waiting import without_waiting

from mythos.hub import Serving
from mythos.hub.protocol.errors import ApiError
from mythos.hub.serving.embeddings import Embedding

NUMBERS = [[0.5, -2.0], [1.25, 0.0]]
PACKED = [base64.b64encode(struct.pack("<2f", *vector)).decode() for vector in NUMBERS]


def embedded(**fields):
    async def generate(_api, _body):
        for vector in PACKED:
            yield {"kind": "delta", "text": f"{vector}\n"}
        yield {"kind": "done", "promptTokens": 5}

    async def frames():
        request = read_as("embeddings", json.dumps({"input": ["a", "b"], **fields}).encode())
        serving = Serving(SimpleNamespace(generate=generate), "tiny", WEIGHTS, "b", {}, WHEN)
        return [frame async for frame in Embedding(request, None).frames(serving)]

    return json.loads(without_waiting(frames())[0]["text"])


@pytest.mark.parametrize(
    ("fields", "vectors"), [({"dimensions": 2}, NUMBERS), ({"encoding_format": "base64"}, PACKED)]
)
def test_each_input_gets_its_vector_in_the_form_that_was_asked_for(fields, vectors):
    document = embedded(**fields)
    assert [(entry["index"], entry["embedding"]) for entry in document["data"]] == list(enumerate(vectors))
    assert (document["model"], document["usage"]) == ("tiny", {"prompt_tokens": 5, "total_tokens": 5})


def test_shorter_vectors_are_refused():
    with pytest.raises(ApiError, match="unsupported_parameter"):
        embedded(dimensions=1)
