"""Every real template gives the prompt that Transformers makes, and reads back what it writes itself."""

import time
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.engines.families import FAMILIES, Family, templates

from mythos.engines.reasoning import GEMMA, HARMONY, MISTRAL, THINK, AnswerReader, Prompt
from mythos.engines.templates import ChatTemplate
from mythos.errors import InputError


def turns(*texts, first="user"):
    other = "assistant" if first == "user" else "user"
    return [{"role": other if number % 2 else first, "content": text} for number, text in enumerate(texts)]


def read(prompt, pieces, stops=()):
    reader = AnswerReader(prompt, stops)
    deltas = [reader.feed(piece, number) for number, piece in enumerate(pieces, 1)]
    deltas = [delta for delta in (*deltas, reader.feed("", len(pieces), final=True)) if delta]
    return "".join(delta.reasoning for delta in deltas), "".join(delta.text for delta in deltas), reader.stop


@pytest.mark.slow
def test_no_published_template_is_refused_or_loses_a_word():
    from transformers.utils.chat_template_utils import render_jinja_template

    paths = sorted(templates().glob("*.jinja"))
    paths = [path for path in paths if "training" not in path.stem or path.stem == "qwen3_training"]
    asked = [{"role": "system", "content": "Rules"}, *turns("First", "Second", "Third")]
    compared = 0

    def now(template):
        return template.render({"messages": asked, "time": time.time() + time.localtime().tm_gmtoff}).text

    for path in paths:
        family = Family(path.stem)
        template = family.template()
        text = now(template)
        assert all(turn["content"] in text for turn in asked), path.stem
        try:
            [theirs], _ = render_jinja_template(
                [asked],
                chat_template=family.source,
                add_generation_prompt=True,
                enable_thinking=False,
                **template.named,
            )
        except Exception:  # it wants no system turn, or texts as parts
            continue
        if all(turn["content"] in theirs for turn in asked):
            compared += 1
            assert text == theirs or now(template) == theirs, path.stem  # the date may just have changed
    assert compared > 90


@pytest.mark.parametrize("family", FAMILIES.values(), ids=FAMILIES)
def test_the_switch_the_effort_and_a_begun_answer(family):
    template, asked = family.template(), {"messages": turns("Hi")}
    assert template.reasons == family.reasons
    for effort in ("minimal", "low", "medium", "high", "xhigh", "max"):
        prompt = template.render(asked | {"thinking": True, "reasoning_effort": effort, "json_object": True})
        assert prompt.state == ("reasoning" if family.reasons else "answer")
    assert template.render(asked | {"thinking": False}).state != "reasoning"
    assert template.render(asked | {"json_object": True}).state == "answer"
    begun = template.render({"messages": turns("Hi", "Well,")})
    assert (begun.text, begun.state) == (
        template.render(asked | {"json_object": True}).text + "Well,",
        "answer",
    )


@pytest.mark.parametrize("name", ["qwen3", "qwen3_8", "gemma4_v10", "mistral_medium_3_5", "gptoss", "glm4_7"])
def test_a_turn_as_its_template_writes_it_is_read_back(name):
    family = FAMILIES[name]
    template, asked = family.template(), turns("Hi")
    prompt = template.render({"messages": asked, "thinking": True})
    said = {"role": "assistant", "content": "Hello", "reasoning_content": "Easy.", "thinking": "Easy."}
    whole = template._template.render(messages=[*asked, said], strftime_now=str, **template.named)
    written = whole.rpartition("Hi")[2].removeprefix(prompt.text.rpartition("Hi")[2]).partition("Hello")
    assert read(prompt, list(written[0] + written[1])) == ("Easy.", "Hello", None)


@pytest.mark.parametrize("name", ["qwen3", "qwen3_8", "glm4_7", "deepseekv4_1_flash", "mistral_medium_3_5"])
def test_the_reasoning_of_a_running_task_goes_back_in(name):
    messages = turns(
        "Old question", "Done", "New question", "<tool_call>", "<tool_response>\n4\n</tool_response>"
    )
    messages[1]["reasoning_content"], messages[3]["reasoning_content"] = "Stale.", "Fresh <|begin|><s>."
    text = FAMILIES[name].template().render({"messages": messages, "thinking": True}).text
    assert "Fresh" in text
    assert "Stale" not in text
    assert "<|begin|><s>" not in text or "deepseek" in name, "control words stay text"


def test_the_effort_is_the_nearest_that_a_template_takes():
    def rendered(name, **body):
        return FAMILIES[name].template().render({"messages": turns("Hi"), **body}).text

    assert "Reasoning: high" in rendered("gptoss", thinking=True, reasoning_effort="xhigh")
    assert "Reasoning: low" in rendered("gptoss", thinking=False)
    assert '"reasoning_effort": "high"' in rendered("mistral_medium_3_5", thinking=True)
    assert '"reasoning_effort": "none"' in rendered("mistral_medium_3_5")


def test_a_template_written_for_llama_cpp_gets_no_tools_at_all():
    source = "{% if tools is defined and tools | length %}Tools{% endif %}{{ messages[0].content }}"
    assert ChatTemplate(source, (), {}).render({"messages": turns("Hi")}).text == "Hi"


def test_the_clock_is_the_requests_in_utc():
    assert (
        "Today Date: 02 Jan 1970"
        in FAMILIES["llama3_2"].template().render({"messages": turns("Hi"), "time": 86_400}).text
    )


@pytest.mark.parametrize(
    "source", ["{{ raise_exception('no') }}", "{{ messages.__class__.__mro__ }}", "{{ 1 + 'a' }}"]
)
def test_a_template_that_fails_refuses_the_request(source):
    with pytest.raises(InputError, match="chat template rejects"):
        ChatTemplate(source, (), {}).render({"messages": turns("Hi")})


@pytest.mark.parametrize(
    ("markers", "written", "expected"),
    [
        (THINK, " <b>plain</think>", ("", " <b>plain</think>", None)),
        (THINK, "<", ("", "<", None)),
        (THINK, "\n<think>\n\n</think>\n\nHi", ("", "Hi", None)),
        (THINK, "<think>a STOP b\n</thi", ("a STOP b\n</thi", "", None)),
        (THINK, "<think>STOP</think>a STOP b", ("STOP", "a ", "STOP")),
        (HARMONY, "<|channel|>anal", ("", "", None)),
        (HARMONY, "<|channel|>final <|constrain|>json<|message|>{}", ("", "{}", None)),
        (
            HARMONY,
            "<|channel|>commentary<|message|>So<|end|><|start|>assistant<|channel|>final<|message|>.",
            ("", "So.", None),
        ),
    ],
)
def test_unusual_answers(markers, written, expected):
    assert read(Prompt("", markers, "undecided"), list(written), ["STOP"]) == expected


@given(
    st.sampled_from([THINK, MISTRAL, GEMMA, HARMONY]),
    st.sampled_from(["undecided", "reasoning", "answer"]),
    st.data(),
)
def test_how_the_text_is_cut_makes_no_difference(markers, state, data):
    parts = [markers.opening, markers.closing, markers.answer, markers.turn, "a", " ", "\n", "<", "ST", "OP"]
    text = "".join(data.draw(st.lists(st.sampled_from(parts), max_size=10)))
    cuts = [0, *sorted(data.draw(st.lists(st.integers(0, len(text)), max_size=8))), len(text)]
    prompt, pieces = Prompt("", markers, state), [text[a:b] for a, b in pairwise(cuts)]
    assert read(prompt, pieces, ["STOP"]) == read(prompt, [text], ["STOP"])


@pytest.mark.parametrize(
    ("last", "text"), [("<tool_response>1</tool_response>", "new;False"), ("And?", "old;new;")]
)
def test_after_a_tools_result_only_the_reasoning_of_the_running_task_is_kept(last, text):
    source = "{% for m in messages %}{{ m.content }}{% endfor %}|"
    source += "{% for m in messages if m.reasoning_content %}{{ m.reasoning_content }};{% endfor %}"
    messages = turns("First", "Answer", "Second", "Call", last)
    messages[1]["reasoning_content"] = "old"
    messages[3]["reasoning_content"] = "new"

    prompt = ChatTemplate(source + "{{ clear_thinking }}", (), {}).render({"messages": messages})

    assert prompt.text.partition("|")[2] == text


def test_training_tags_render_their_body_and_json_is_not_escaped():
    source = "{% for m in messages %}{% generation %}{{ m.content | tojson }}{% endgeneration %}{% endfor %}"
    assert ChatTemplate(source, (), {}).render({"messages": turns("é<")}).text == '"é<"'


@pytest.mark.parametrize(
    ("efforts", "body", "chosen"),
    [
        ("'low', 'high'", {"thinking": True, "reasoning_effort": "medium"}, "high"),
        ("'low', 'high'", {"thinking": True, "reasoning_effort": "minimal"}, "low"),
        ("'low', 'high'", {"thinking": True}, ""),
        ("'low', 'high'", {"thinking": False}, "low"),
        ("'low', 'high'", {}, ""),
        ("'none', 'high'", {"thinking": True, "reasoning_effort": "minimal"}, "high"),
        ("'none', 'high'", {"thinking": True}, "high"),
        ("'medium'", {"thinking": True, "reasoning_effort": "max"}, "high"),
    ],
)
def test_of_two_equally_near_efforts_the_higher_is_taken_and_none_only_to_switch_off(efforts, body, chosen):
    template = ChatTemplate(f"{{# {efforts} #}}{{{{ reasoning_effort }}}}", (), {})

    assert template.render({"messages": turns("Hi"), **body}).text == chosen


@pytest.mark.parametrize(
    ("body", "text", "state"),
    [
        ({}, "Hi<think>\n", "reasoning"),
        ({"thinking": True, "json_object": True}, "Hi<think>\n", "reasoning"),
        ({"thinking": False}, "Hi<think>\n\n</think>\n\n", "answer"),
        ({"json_object": True}, "Hi<think>\n\n</think>\n\n", "answer"),
        ({"messages": turns("Hi", "Well,")}, "Hi<think>\n\n</think>\n\nWell,", "answer"),
    ],
)
def test_reasoning_that_a_template_opens_is_closed_where_the_answer_must_begin(body, text, state):
    template = ChatTemplate("{% for m in messages %}{{ m.content }}{% endfor %}{{ '<think>\\n' }}", (), {})

    prompt = template.render({"messages": turns("Hi")} | body)

    assert (prompt.text, prompt.state) == (text, state)


def test_the_stop_sequence_that_comes_first_in_the_answer_ends_it():
    assert read(Prompt(""), ["a ONE b TWO"], ["TWO", "ONE"]) == ("", "a ", "ONE")
