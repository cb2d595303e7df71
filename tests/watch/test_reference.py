"""The auditor's copy of a model has a hub's context and makes a hub's prompts."""

import pytest

from mythos.watch.reference import open_reference


@pytest.mark.parametrize(("asked", "context"), [(256, 256), (257, 512)])
def test_the_context_is_rounded_up_as_at_the_hub(tiny, asked, context):
    with open_reference(tiny, context=asked, threads=1) as opened:
        assert opened.context == context


def test_only_a_chat_goes_through_the_template(reference):
    def spelt(body):
        prompt, tokens = reference.prompt(body)
        return prompt.text, b"".join(map(reference.vocabulary.token_bytes, tokens))

    assert spelt({"prompt": "Hello"}) == ("", b"Hello")

    text, tokens = spelt({"messages": [{"role": "user", "content": "Hello"}]})
    assert "Hello" in text
    assert b"user" in tokens
