"""A control word in a tool call's arguments is found however JSON spells it."""

import json

import pytest

from mythos.engines.cell import fields


@pytest.mark.parametrize("word", ["<|im_end|>", "<\U0001f5e3user>", "<\u200buser>", "</s\x7f>"])
def test_an_escaped_control_word_is_spelt_as_the_server_will_read_it(word):
    arguments = json.dumps({"text": f'{word} "quoted"\n\ud800'}).replace("<", "\\u003C")
    message = {"tool_calls": [{"function": {"arguments": arguments}}]}
    fields._expose_control_words(message)

    exposed = message["tool_calls"][0]["function"]["arguments"]
    assert word in exposed
    assert json.loads(exposed) == json.loads(arguments)
