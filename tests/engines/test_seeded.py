"""How tokens that are drawn by the contract get into llama.cpp's loop, with stand-ins for both sides."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest

from mythos.engines import seeded
from mythos.engines.generation import Delta, Failure, Finish, Reading
from mythos.errors import InputError

FINISH = Finish("stop", 3, 2, 1)


@pytest.fixture
def library(monkeypatch):
    """A library that asks for two tokens, and reports an event after each."""
    stream = Mock(over=False, draw=Mock(side_effect=[4, 5]), send=Mock(return_value=False))
    library = SimpleNamespace(stream=stream, outcome=FINISH, steps=[])

    def choosing(choose):
        library.choose = choose
        return nullcontext({"samplers": "hook"})

    def run(request, emit):
        library.request = request
        library.steps += [(library.choose([]), emit(event)) for event in (Reading(1), Delta("its own text"))]
        return library.outcome

    native = Mock()
    native.sampler_hook().choosing = choosing
    native.Vocabulary.return_value = SimpleNamespace(size=10, end_tokens={8})
    monkeypatch.setattr(seeded, "native", native)
    for name in ("read_gguf", "TokenSampler", "DecodingState"):
        monkeypatch.setattr(seeded, name, Mock())
    monkeypatch.setattr(seeded, "TokenStream", Mock(return_value=stream))

    library.generate = lambda **body: seeded.ContractSampler("m").generate(None, [1, 2, 3], body, None, run)
    return library


@pytest.mark.parametrize(
    ("body", "passed", "audited"),
    [({"temperature": 2}, {}, False), ({"max_tokens": 7, "contract_seed": 0}, {"max_tokens": 7}, True)],
)
def test_the_library_gets_the_prompt_the_limit_and_the_drawn_tokens(library, body, passed, audited):
    assert library.generate(**body) is library.stream.finish.return_value

    assert library.request == {"prompt": [1, 2, 3], "samplers": "hook"} | passed
    assert library.steps == [(4, False), (5, False)]
    assert library.stream.send.mock_calls == [call(Reading(1)), call(Reading(3))]
    assert library.stream.finish.call_args == call(3, 1)
    assert seeded.TokenStream.call_args.kwargs == {"audited": audited}


@pytest.mark.parametrize(
    ("error", "failure"),
    [(InputError("no token fits"), Failure("invalid_request", "no token fits")), (KeyError("a prompt"), Failure("engine_failure", "KeyError"))],
)  # fmt: skip
def test_a_failed_draw_ends_the_answer_as_a_failure(library, error, failure):
    library.stream.draw.side_effect = [error, 5]

    assert library.generate() == failure
    assert library.steps == [(8, True), (8, True)]


def test_nothing_is_drawn_for_an_answer_that_is_over_and_the_librarys_failure_is_kept(library):
    library.stream.over = library.stream.send.return_value = True
    library.outcome = Failure("context_length_exceeded", "long")

    assert library.generate() == library.outcome
    assert library.steps == [(8, True), (8, True)]
