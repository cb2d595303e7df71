"""The pages about directives: the same answers as the commands give, to whoever may see them."""

import asyncio
import json
import re
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

import httpx
import pytest
from tests.access.made import directive
from tests.estate import POLICY_TEXT
from tests.hub.orders import NOW, people

from mythos.access.directive import FACTS_READ, Directive
from mythos.access.directives import Directives
from mythos.access.follow import DirectiveSet
from mythos.access.lineage import Lineage
from mythos.console import console
from mythos.console.directive_pages import file_name, overview, person_page, preview_page, reach_page
from mythos.console.directive_routes import visible_to
from mythos.console.orders import Orders, Snapshot, compose
from mythos.console.visitor import Visitor
from mythos.units import Instant

ORDER = directive("order", who={"foreign_person_of": "US"}, models=["m"], effective=str(NOW))
OPERATOR, TENANT = Visitor("en", "first", operates=True), Visitor("en", "company")
GREEN = {
    "index": 3, "issued_at": str(NOW), "complete": True,
    "hubs": [{"hub": "host", "state": "green", "acknowledged_at": str(NOW), "streams_cut": 4, "persons_refused": 3}],
}  # fmt: skip


def seen(*law: Directive) -> Snapshot:
    return Snapshot(DirectiveSet(law=Directives.of(law)), Lineage(), people(), NOW, "m")


def words(page: bytes) -> str:
    return re.sub(r"\s+", " ", re.sub("<[^>]+>", " ", page.decode().partition("<main")[2]))


def test_the_overview_names_whom_this_hub_refuses_and_every_hub() -> None:
    told = words(overview(seen(ORDER), GREEN, None, OPERATOR))
    assert "Every hub obeys." in told
    assert "This hub knows 5 people; refused now: 3." in told
    assert "foreign ✕ refused order : cite of order" in told
    assert "robot ✕ refused" in told, "the person who answers for it is foreign"
    assert "id=citizen" not in told
    late = GREEN | {
        "complete": False,
        "hubs": [{**GREEN["hubs"][0], "state": "red", "acknowledged_at": None}],
    }
    assert "Waiting for host to sign" in words(overview(seen(ORDER), late, None, OPERATOR))
    assert "Everybody with a key is served." in words(overview(seen(), None, None, OPERATOR))


def test_one_person_gets_the_decision_and_an_operator_its_reasons() -> None:
    told = words(person_page("robot", seen(ORDER), OPERATOR))
    assert "No. order refuses: cite of order" in told
    assert "foreign (who answers for it)" in told
    assert "foreign persons ( US ) yes" in told
    for_tenant = words(person_page("robot", seen(ORDER), TENANT))
    assert "order refuses" in for_tenant
    assert "What the directive asks" not in for_tenant
    unknown = words(person_page("nobody-knows", seen(ORDER), OPERATOR))
    assert "Nothing is known of this person" in unknown
    assert "mythos access import" in unknown
    assert "Yes, now." in words(person_page("citizen", seen(ORDER), TENANT))


@pytest.mark.slow
def test_before_a_model_is_open_nobody_is_said_to_be_served(hub: Any) -> None:
    ask, _ = hub

    def early(client: httpx.Client) -> None:
        assert "No model is served yet." in words(client.get("/console/directives").content)
        assert client.get("/console/directives/person?id=citizen").status_code == 303

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Known, "snapshot", lambda *_: Snapshot(DirectiveSet(), Lineage(), people(), NOW, ""))
        ask("first", "operate", early)


def test_a_tenant_sees_their_own_people_alone() -> None:
    assert visible_to(TENANT, seen()) == ["robot", "company"]
    assert visible_to(Visitor("en", "stranger"), seen()) == ["stranger"]


@pytest.mark.parametrize("word", FACTS_READ)
def test_a_form_becomes_a_directive_that_reads_as_it_was_said(word: str) -> None:
    fields = {
        "who": word,
        "of": "us",
        "model": "m",
        "effect": "refuse",
        "authority": "us-bis",
        "cite": 'a "b"',
    }
    text = compose(fields, seen(ORDER).held, NOW)
    draft = Directive.parse(text)
    assert (draft.who.word, draft.cite, draft.effective, draft.ends) == (word, 'a "b"', NOW, None)
    again = compose(fields, seen(draft).held, NOW)
    assert Directive.parse(again).id == f"{draft.id}-2"


def test_a_preview_names_whom_a_draft_touches_and_how_it_gets_signed() -> None:
    before = seen()
    made = before.preview(ORDER, Counter({("foreign", "m"): 2}))
    text = ORDER.document.decode()
    told = words(preview_page(text, before, made, "", OPERATOR, signs=False))
    assert (
        "It would change the answer for 2 of 5 people. Answers in progress that would be cut off: 2." in told
    )
    assert "staff Acme ✓ served ✕ refused" in told
    assert "mythos directive issue order.yaml" in told
    assert "Sign and send" not in told
    assert str(ORDER.digest) in told
    assert "Sign and send" in words(preview_page(text, before, made, "", OPERATOR, signs=True))


def test_a_draft_with_a_mistake_offers_no_signature() -> None:
    wrong = directive("order", who={"entity_in": "named"}, lists={"named": ["ghost"]}, effective=str(NOW))
    made = seen().preview(wrong, Counter())
    told = words(preview_page(wrong.document.decode(), seen(), made, "", OPERATOR, signs=True))
    assert "unknown entities in the list &#39;named&#39;: ghost" in told
    assert "Fix the mistakes first" in told
    assert "Sign and send" not in told


def test_what_others_wrote_stays_text_and_names_no_file_elsewhere() -> None:
    hostile = directive("<script>alert(1)</script>", cite="<img src=x>\u202e", effective=str(NOW))
    pages = (
        overview(seen(hostile), GREEN, None, OPERATOR),
        reach_page(hostile.id, seen(hostile), GREEN, None, OPERATOR),
        person_page("citizen", seen(hostile), OPERATOR),
        preview_page(hostile.document.decode(), seen(), None, "<script>", OPERATOR, signs=False),
    )
    for page in pages:
        assert not re.search("<script>|<img|\u202e", page.decode())
    assert file_name("../$(x) y") == "___x__y.yaml"


class Known(Orders):
    """Directives of a hub whose service is this test."""

    def __init__(self) -> None:
        super().__init__("unix:/nowhere", signs=True)
        self.issued: list[bytes] = []

    def snapshot(self, model: str, now: Instant) -> Snapshot:
        return Snapshot(seen(ORDER).held, Lineage(), people(), now, "m")

    def reach(self, directive: str) -> dict[str, Any] | None:
        return GREEN if directive == "order" else None

    def issue(self, document: bytes) -> dict[str, Any]:
        self.issued.append(document)
        return {"id": "new & old", "index": 4}


@pytest.fixture(scope="module")
def hub(start_hub: Callable[..., Any]) -> Iterator[tuple[Callable[..., Any], Known]]:
    """Signs in with a key of a scope and a name; and what was signed."""
    known = Known()
    with asyncio.Runner() as runner:
        context = start_hub(console=console(POLICY_TEXT.encode(), orders=known))
        running = runner.run(context.__aenter__())

        def ask(name: str, scope: str, do: Callable[[httpx.Client], None]) -> None:
            key = running.store.add_key(name, scope, Instant.now())

            def work() -> None:
                with httpx.Client(
                    base_url=running.url, headers={"origin": running.url}, timeout=60
                ) as client:
                    assert client.post("/console/sign-in", data={"key": key}).status_code == 303
                    do(client)

            runner.run(asyncio.to_thread(work))

        yield ask, known
        runner.run(context.__aexit__(None, None, None))


@pytest.mark.slow
def test_an_operator_drafts_saves_the_exact_bytes_and_signs_in_a_rehearsal(hub: Any) -> None:
    ask, known = hub

    def operator(client: httpx.Client) -> None:
        assert "refused now: 3" in words(client.get("/console/directives").content)
        fields = {"who": "citizen_of", "of": "CN", "model": "m", "effect": "refuse", "authority": "us-bis"}
        drafted = client.post("/console/directives/draft", data=fields)
        assert "HK and MO: is that intended?" in words(drafted.content)
        text = ORDER.document.decode() + "\n"
        sent = {"text": text.replace("\n", "\r\n")}  # as browsers send lines
        saved = client.post("/console/directives/file", data=sent)
        assert saved.content == text.encode()
        assert saved.headers["content-disposition"] == 'attachment; filename="order.yaml"'
        signed = client.post("/console/directives/issue", data=sent)
        assert signed.headers["location"] == "/console/directives/reach?id=new+%26+old"
        assert known.issued == [text.encode()]
        assert "Nobody has signed it yet." in words(client.get(signed.headers["location"]).content)
        assert "This is not a directive yet" in words(
            client.post("/console/directives/draft", data={"text": "a: [b"}).content
        )

    ask("first", "operate", operator)


@pytest.mark.slow
def test_a_tenant_sees_decisions_about_their_people_and_signs_nothing(hub: Any) -> None:
    ask, known = hub
    before = len(known.issued)

    def tenant(client: httpx.Client) -> None:
        told = words(client.get("/console/directives").content)
        assert "Your people here: 2. Refused now: 1." in told
        assert "staff" not in told
        assert client.get("/console/directives/person?id=robot").status_code == 200
        for path in ("person?id=staff", "reach?id=order", "draft"):
            assert client.get(f"/console/directives/{path}").status_code == 303, path
        for path in ("draft", "file", "issue"):
            sent = {"text": ORDER.document.decode()}
            assert client.post(f"/console/directives/{path}", data=sent).status_code == 303, path

    def one_person(client: httpx.Client) -> None:
        assert "May staff use this model? ✕ No." in words(client.get("/console/directives").content)

    ask("company", "use", tenant)
    ask("staff", "use", one_person)
    assert len(known.issued) == before


@pytest.mark.slow
def test_no_other_site_has_a_directive_signed(hub: Any) -> None:
    ask, known = hub
    before = len(known.issued)

    def tricked(client: httpx.Client) -> None:
        elsewhere = {"origin": "https://other.example"}
        sent = {"text": json.dumps({"id": "x"})}
        answered = client.post("/console/directives/issue", data=sent, headers=elsewhere)
        assert answered.status_code == 303
        assert answered.headers["location"].startswith("/console/sign-in")

    ask("first", "operate", tricked)
    assert len(known.issued) == before


def test_a_preview_covers_every_model_of_a_draft() -> None:
    wider = directive("wider", who={"foreign_person_of": "US"}, models=["m", "n"], effective=str(NOW))
    before = seen(ORDER)  # which refuses the same people the first model already
    preview = before.preview(wider, Counter())
    text = words(preview_page(wider.document.decode(), before, preview, "", OPERATOR, signs=False))
    assert "Access to m ✓ It would change nothing" in text
    assert "Access to n ! It would change the answer for 2 of 5 people." in text


@pytest.mark.parametrize(
    ("change", "lifts"),
    [
        ({}, True),
        ({"models": ["*"]}, True),
        ({"models": ["another", "m"]}, True),
        ({"models": ["another"]}, False),
        ({"authority": "jp-meti"}, False),
        ({"acts": ["transfer"]}, False),
        ({"effective": str(NOW.plus(60))}, False),
        ({"effective": str(NOW.plus(-60)), "ends": str(NOW), "lifts": ["order"]}, False),
    ],
)
def test_a_refusal_is_shown_as_lifted_only_by_an_allow_that_applies(
    change: dict[str, Any], lifts: bool
) -> None:
    relief = directive("relief", "allow", **{"effective": str(NOW)} | change)
    text = words(overview(seen(ORDER, relief), GREEN, None, OPERATOR))
    assert ("refused now: 0" in text) == lifts
    assert ("lifted by relief" in text) == lifts


@pytest.mark.slow
def test_a_form_with_too_many_fields_is_refused_like_an_empty_one(hub: Any) -> None:
    ask, _ = hub

    def post(client: httpx.Client) -> None:
        fields = {f"field{n}": "x" for n in range(21)}
        assert client.post("/console/sign-in", data=fields).status_code == 403

    ask("first", "operate", post)
