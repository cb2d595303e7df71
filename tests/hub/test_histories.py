"""Two properties of an agent's conversation, in every API, under real chat templates and a real llama-server.

1. Whatever the hub answered can be sent back.
2. Appending to a conversation only appends to its prompt, apart from what a template itself rewrites.
"""

import asyncio
import contextlib
import itertools
import json
import random

import pytest
from tests.engines.families import FAMILIES, start_llama, write_file
from tests.engines.llama_server import llama_server
from tests.hub.operated import USAGE, delta
from tests.hub.reading import read_as
from tests.hub.relayed import call, relayed

from mythos.engines.frames import Abilities
from mythos.hub.backends.upstream import UpstreamOpener
from mythos.hub.protocol.dialects import DIALECTS, reread
from mythos.hub.protocol.fields import ParseContext
from mythos.hub.protocol.fitting import fit

APIS = ["chat", "responses", "messages"]
FUNCTION = {"name": "write", "description": "Writes.", "parameters": {"type": "object", "properties": {}}}
TOOLS = {
    "chat": [{"type": "function", "function": FUNCTION}],
    "responses": [{"type": "function", **FUNCTION}],
    "messages": [{"name": "write", "input_schema": FUNCTION["parameters"]}],
}
ARGUMENTS = [
    '{"a": 1}',
    "",
    '{"text": "def f():\\n  ret',
    "{",
    "[]",
    "7",
    '{"a": NaN}',
    '{"a": 1e999}',
    '{"a": "\\ud800"}',
]

OTHERS = sorted(FAMILIES.keys() - {"qwen3", "gemma3", "deepseekv4_1_flash", "mistral_medium_3_5"})
"""llama-server's own Jinja cannot run the templates of the last two."""


class Conversation:
    """The history of a client of one API."""

    def __init__(self, api, *, tools=True):
        self.api = api
        self.items = [{"role": "system", "content": "You are an agent."}]
        self.fields = {"model": "m", "max_output_tokens" if api == "responses" else "max_tokens": 1}
        self.fields |= {"tools": TOOLS[api]} if tools else {}

    @property
    def body(self):
        return self.fields | {"input" if self.api == "responses" else "messages": self.items}

    def say(self, role, text):
        self.items.append({"role": role, "content": text})

    def take(self, answer):
        """Append an answer as the hub gave it, and a result for each of its calls."""
        if self.api == "chat":
            self.items.append(message := answer["choices"][0]["message"])
            for made in message.get("tool_calls", ()):
                self.items.append({"role": "tool", "tool_call_id": made["id"], "content": "Done."})
        elif self.api == "responses":
            self.items += answer["output"]
            for made in (item for item in answer["output"] if "call_id" in item):
                self.items.append(
                    {"type": "function_call_output", "call_id": made["call_id"], "output": "Done."}
                )
        else:
            self.say("assistant", answer["content"])
            ids = [block["id"] for block in answer["content"] if block["type"] == "tool_use"]
            if ids:
                self.say(
                    "user", [{"type": "tool_result", "tool_use_id": name, "content": "Done."} for name in ids]
                )

    def fitted(self, abilities):
        request = DIALECTS[self.api].parse(ParseContext(json.dumps(self.body).encode()))
        return fit(request, abilities).body


@pytest.fixture(scope="module")
def hub(tmp_path_factory):
    with relayed(tmp_path_factory.mktemp("hub")) as running:
        yield running


def odd_answers(chance):
    """Yield what a model may write: nothing, only reasoning, text, or a call that may be cut."""
    yield [delta("stop"), USAGE]
    yield [delta(reasoning_content="Hm"), delta("length"), USAGE]
    yield [delta(refusal="No."), delta("content_filter"), USAGE]
    for arguments in ARGUMENTS:
        words = [delta(content="One moment.")] * chance.randrange(2)
        yield [*words, call(0, "write", arguments), delta(chance.choice(["length", "tool_calls"])), USAGE]


def histories(hub, api):
    """Yield conversations that go on after an odd answer of the hub."""
    chance = random.Random(api)
    for events in odd_answers(chance):
        conversation = Conversation(api)
        conversation.say("user", "Begin.")
        conversation.take(
            hub.post(DIALECTS[api].path, conversation.body, lambda _, events=events: events).json()
        )
        if not any(choice["delta"].get("tool_calls") for event in events for choice in event["choices"]):
            conversation.say("user", "Go on.")
        if chance.random() < 0.5:
            conversation.say("system", "Nine steps are left.")
        yield conversation


@contextlib.contextmanager
def stock_engine(family, folder):
    """Yield the abilities that a hub finds in a real llama-server, and a function that asks it."""
    with (
        llama_server(write_file(folder / "m.gguf", family), context=4096) as port,
        asyncio.Runner() as runner,
    ):
        engine = runner.run(UpstreamOpener(f"http://127.0.0.1:{port}/v1").open()).engine
        runner.run(engine.examine_for(read_as("chat", json.dumps(Conversation("chat").body).encode())))

        async def last_frame(body):
            return [frame async for frame in engine.generate("chat", body)][-1]

        try:
            yield (
                engine.abilities,
                lambda body: runner.run(last_frame(body)),
                lambda body: runner.run(engine.prompt_tokens(body)),
            )
        finally:
            runner.run(engine.close())


def abilities_of(template):
    return Abilities(reasoning=template.reasons, late_system=template.takes_late_system)


def require_appending(api, prompt_of):
    """A late system turn may change no more of the earlier prompt than the same text from the user does."""
    chance = random.Random(api)
    conversation = Conversation(api)
    control = Conversation(api)
    prompts = []

    for turn in range(5):
        steps = [("user", f"Result {turn}."), ("assistant", f"Answer {turn}.")]
        if turn:
            steps.insert(chance.randrange(2), ("system", f"Note {turn}."))
        for role, text in steps:
            if role == "assistant":
                prompts.append((prompt_of(conversation), prompt_of(control)))
            conversation.say(role, text)
            control.say("user" if role == "system" else role, text)

    for (before, control_before), (after, control_after) in itertools.pairwise(prompts):
        assert len(after) > len(before)
        assert rewritten(before, after) <= rewritten(control_before, control_after) + 40
    return prompts[-1][0]


def rewritten(before, after):
    kept = next(
        (place for place, (a, b) in enumerate(zip(before, after, strict=False)) if a != b), len(before)
    )
    return len(before) - kept


@pytest.mark.parametrize("name", FAMILIES)
def test_a_late_system_turn_stays_in_place_under_every_template(name):
    template = FAMILIES[name].template()
    for api in APIS:
        prompt = require_appending(
            api, lambda talk: template.render(talk.fitted(abilities_of(template)) | {"time": 0}).text
        )

        places = [prompt.index(f"{text} {turn}.") for turn in (1, 2, 3) for text in ("Note", "Answer")]
        assert places == sorted(places)
        assert ("<system_message>" not in prompt) is template.takes_late_system


@pytest.mark.parametrize(
    ("name", "takes"), [("qwen3", True), ("llama3_2", True), ("gemma3", False), ("gptoss", False)]
)
def test_only_a_template_that_demands_it_gets_a_system_turn_as_the_users(name, takes):
    assert FAMILIES[name].template().takes_late_system is takes


@pytest.mark.parametrize("api", APIS)
def test_every_template_takes_back_what_the_hub_answered(hub, api):
    templates = [family.template() for family in FAMILIES.values()]
    for conversation in histories(hub, api):
        for template in templates:
            assert "Begin." in template.render(conversation.fitted(abilities_of(template))).text


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["qwen3", "gemma3", *(pytest.param(name, marks=pytest.mark.slow) for name in OTHERS)]
)
def test_llama_server_takes_back_what_the_hub_answered_and_keeps_its_prompt(hub, name, tmp_path):
    with stock_engine(FAMILIES[name], tmp_path) as (abilities, answer, tokens_of):
        assert abilities.late_system is FAMILIES[name].template().takes_late_system
        for api in APIS:
            for conversation in histories(hub, api):
                assert tokens_of(conversation.fitted(abilities)), conversation.items
            if name != "gptoss":  # the server cannot parse what a tiny model writes there
                assert answer(conversation.fitted(abilities))["kind"] == "done"
            require_appending(api, lambda talk: tokens_of(talk.fitted(abilities)))


@pytest.mark.parametrize("name", ["qwen3", "gemma3"])
@pytest.mark.parametrize("api", APIS)
def test_an_agents_twenty_turns_with_late_system_turns_are_computed_about_once(api, name, tmp_path):
    llama = start_llama(write_file(tmp_path / "m.gguf", FAMILIES[name]), context=4096)
    conversation = Conversation(api, tools=False)
    computed = 0

    for turn in range(20):
        conversation.say("user", f"Result {turn}: " + "lorem " * 8)
        conversation.say("system", f"{90 - turn} steps are left.")
        finish = llama.generate(
            "chat", conversation.fitted(llama.abilities) | {"tenant": "a"}, lambda _: False
        )
        computed += finish.prompt_tokens - finish.cached_tokens
        conversation.say("assistant", "ok")

    assert computed <= 1.3 * finish.prompt_tokens


@pytest.mark.parametrize("late_system", [False, True])
def test_a_system_turn_does_not_come_between_calls_and_their_results(late_system):
    calls = [{"id": name, "function": {"name": "write", "arguments": "{}"}} for name in "ab"]
    conversation = Conversation("chat")
    conversation.say("user", "Begin.")
    conversation.items.append({"role": "assistant", "tool_calls": calls})
    for name in "ab":
        conversation.say("system", "Hurry.")
        conversation.items.append({"role": "tool", "tool_call_id": name, "content": "Done."})

    roles = [
        message["role"]
        for message in conversation.fitted(Abilities(tools=True, late_system=late_system))["messages"]
    ]
    assert roles == ["system", "user", "assistant", "tool", "tool", "system" if late_system else "user"]


def test_an_auditor_gets_the_prompt_of_the_release_that_answered():
    raw = json.dumps(
        {"messages": [{"role": "user", "content": "a"}, {"role": "system", "content": "b"}]}
    ).encode()

    def texts(fitted, **release):
        return [
            message["content"] for message in reread("chatcmpl-1", raw, fitted, **release).body["messages"]
        ]

    assert texts([], before_0_6=True) == ["b", "a"]
    assert texts(["late_system"]) == ["a", "b"]
    assert texts([]) == ["a\n<system_message>\nb\n</system_message>"]


def test_the_task_that_one_of_codexs_agents_gives_another_reaches_the_model(hub):
    parts = [
        {"type": "input_text", "text": "A new task:"},
        {"type": "encrypted_content", "encrypted_content": "Count."},
    ]
    task = {"type": "agent_message", "author": "/root", "recipient": "/root/child", "content": parts}
    reply = hub.post("/v1/responses", {"input": [task]})

    assert "x-mythos-left-out" not in reply.headers
    assert hub.server.got[-1]["messages"] == [
        {"role": "user", "content": "Message from the agent /root to /root/child:\nA new task:\nCount."}
    ]
