"""The chat page in a real browser, before a slow model that reasons."""

import threading
import time
from unittest.mock import patch

import pytest
from tests.console.axe import axe, judge
from tests.console.browser import CHROMIUM, Browser
from tests.estate import POLICY_TEXT, served
from tests.hub.operated import USAGE, delta
from tests.hub.relayed import relayed
from tests.waiting import EVER

from mythos.console import console
from mythos.hub.serving import outlet

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(CHROMIUM is None, reason="browser missing: no chromium to look at the page with"),
]

THOUGHT = "Let me look <b>outside</b>. 東京\u2028"


@pytest.fixture(scope="module")
def hub(tmp_path_factory):
    with served(tmp_path_factory.mktemp("log")) as log, patch.object(outlet, "KEEP_ALIVE", 0.05):
        settings = {"log": log.log, "console": console(POLICY_TEXT.encode(), log=log.log)}
        with relayed(tmp_path_factory.mktemp("hub"), settings=settings) as running:
            yield running


@pytest.fixture(scope="module")
def page(hub, tmp_path_factory):
    with Browser(tmp_path_factory.mktemp("browser")) as browser:
        browser.call("Page.navigate", url=f"{hub.url}/console/sign-in?next=/console/chat#{hub.key}")
        browser.until("!!document.querySelector('#model option')")
        yield browser


def send(page, hub, script):
    hub.server.script = script
    page.evaluate(
        "at('new').click(); at('message').value = 'How is the weather?'; at('form').requestSubmit()"
    )


def shown(page, selector):
    return page.evaluate(f"document.querySelector('.assistant {selector}').textContent")


def checked(page):
    """Press "Check the receipt" once the answer has ended, and return what the page says."""
    page.until("!at('send').disabled")
    while True:
        page.evaluate("document.querySelector('.assistant button').click()")
        page.until("!document.querySelector('.assistant [role=status]').textContent.startsWith('Checking')")
        if "Try again" not in (said := shown(page, "[role=status]")):
            return said


def test_a_long_thought_between_keep_alives_is_shown_and_checked_also_after_a_reload(page, hub):
    def thinker(request):
        assert "max_tokens" not in request
        time.sleep(0.3)
        yield from [delta(reasoning_content=THOUGHT)] * 1000
        time.sleep(0.3)
        yield from [delta(content="It is sunny."), delta("stop"), USAGE]

    send(page, hub, thinker)
    assert checked(page).startswith("Checked in this browser: this is the answer")
    assert (shown(page, ".reasoning p"), shown(page, ".words")) == (THOUGHT * 1000, "It is sunny.")
    assert ": keep-alive" in page.evaluate("unpack(open.turns[1].response)")

    page.evaluate("window.isOld = true; location.reload()")
    page.until("!window.isOld && !!document.querySelector('#model option')")
    page.evaluate("document.querySelector('#history button').click()")
    assert checked(page).startswith("Checked in this browser: this is the answer")


@pytest.mark.parametrize(
    ("events", "words"),
    [
        ([delta(refusal="I will not."), delta("stop"), USAGE], "I will not."),
        ([delta(reasoning_content=THOUGHT), delta("length"), USAGE], ""),
        ([delta(content="It is"), delta("content_filter"), USAGE], "It is"),
        ([delta(reasoning_content=THOUGHT), delta(content="The engine fai")], "The engine fai"),
        ([delta("stop"), USAGE], ""),
    ],
)
def test_every_kind_of_answer_is_checked(page, hub, events, words):
    send(page, hub, lambda _: events)
    assert checked(page).startswith("Checked in this browser: this is the answer")
    assert shown(page, ".words") == words


def test_reasoning_is_shown_as_it_comes_and_a_stopped_answer_is_checked(page, hub):
    stopped = threading.Event()

    def endless(_request):
        yield delta(reasoning_content=THOUGHT)
        stopped.wait(EVER)

    send(page, hub, endless)
    page.until("document.querySelector('.assistant .reasoning').innerText.includes('outside')")
    page.evaluate("at('stop').click()")
    assert checked(page).startswith("Checked")
    assert judge(page, axe()) == []
    stopped.set()


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ("text.slice(0, text.indexOf('sunny'))", "Checked in this browser: the answer ended early"),
        ("text.replace('sunny', 'rainy')", "This is NOT"),
        ("text.replace('It is', 'It was').split('sunny')[0]", "This is NOT"),
        ("text.replaceAll('\":', '\": ')", "Not proven: the words match"),
        ("text.replaceAll('\\n', '\\r\\n')", "Checked in this browser: this is the answer"),
    ],
)
def test_what_a_relay_does_to_the_response_is_named(page, hub, change, said):
    page.evaluate(f"""{{
        const direct = fetch;
        window.fetch = async (...request) => {{
            window.fetch = direct;
            const reply = await direct(...request);
            const text = await reply.text();
            return new Response({change}, {{ headers: reply.headers }});
        }};
    }}""")
    send(page, hub, lambda _: [delta(content="It is "), delta(content="sunny."), delta("stop"), USAGE])
    assert checked(page).startswith(said)


def test_the_answer_to_another_question_is_not_confirmed(page, hub):
    page.evaluate("""{
        const direct = fetch;
        window.fetch = (address, request) => {
            window.fetch = direct;
            return direct(address, { ...request, body: request.body.replace("How is the weather?", "Say yes.") });
        };
    }""")
    send(page, hub, lambda _: [delta(content="Yes."), delta("stop"), USAGE])
    assert "the receipt is for another request" in checked(page)


def test_a_later_turn_is_checked_with_its_history_and_says_how_it_ended(page, hub):
    send(page, hub, lambda _: [delta(content="It is"), delta("length"), USAGE])
    page.until("!at('send').disabled")
    page.evaluate("at('message').value = 'Go on.'; at('form').requestSubmit()")
    page.until("!at('send').disabled")
    page.evaluate("document.querySelector('.assistant').remove()")
    assert "The model did not finish it (length)." in checked(page)


def test_a_turn_that_an_earlier_release_stored_says_what_was_not_compared(page, hub):
    send(page, hub, lambda _: [delta(content="It is sunny."), delta("stop"), USAGE])
    page.until("!at('send').disabled")
    page.evaluate("delete open.turns[1].settings")
    assert "only the words" in checked(page)
    assert "Its question was not compared." in checked(page)
