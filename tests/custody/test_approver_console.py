"""An approver with only a browser: requests arrive, and are approved, declined and revoked in plain words."""

import html
import json
import re
from dataclasses import replace

import pytest
from starlette.testclient import TestClient
from tests.console.axe import axe, judge
from tests.console.browser import CHROMIUM, Browser
from tests.waiting import wait_until
from tests.weights.test_formats import GOOD

from mythos.approvals import officials
from mythos.approvals.app import Console
from mythos.custody import request_digest
from mythos.custody.messages import sign_message
from mythos.errors import GrantError, InputError, NotTrustedError
from mythos.evidence.client import LogClient
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Revocation
from mythos.evidence.statement import Envelope
from mythos.home.party import Party
from mythos.operations import inbox, trust
from mythos.operations.status import status
from mythos.services import inbox as inbox_service
from mythos.units import Digest

from .homes import LOG, homes, sample
from .test_thresholds import SHORT_LEASE

RELEASES = (
    "--release approver-a=http://officer.example:7002 --release approver-b=http://ministry.example:7003"
)
OWN = {"sec-fetch-site": "same-origin"}


@pytest.fixture(scope="module")
def estate():
    with homes() as made:
        (made.sent / "model.gguf").write_bytes(GOOD)
        (made.sent / "facts.yaml").write_bytes(sample()["facts.yaml"])
        made.found()
        made.type("developer", f"seal model.gguf --out sealed --name my-model {LOG}")
        yield made


def party(estate, machine="ministry", name="approver-b"):
    return Party(estate.home(machine), name, estate.address())


class Visitor:
    """A browser without scripts, on one party's console."""

    def __init__(self, party):
        self.console = Console(party)
        self.client = TestClient(self.console.app(), f"http://127.0.0.1/{self.console.secret}/")

    def read(self, path=""):
        return words(self.client.get(path).text)

    def press(self, page, button, **fields):
        """Send the form of a button as the page has it."""
        text = self.client.get(page).text
        [form] = [form for form in re.findall(r"<form.*?</form>", text, re.S) if f'id="{button}"' in form]
        hidden = dict(re.findall(r'type="hidden" name="(\w+)" value="([\w:.]+)"', form))
        action = re.search(r'action="([^"]+)"', form)[1]
        return lambda: self.client.post(f"http://127.0.0.1{action}", data=hidden | fields, headers=OWN)


def words(page):
    return " ".join(html.unescape(re.sub(r"<[^>]+>", "", page.partition("<body>")[2])).split())


def ask(estate, more=""):
    """The developer asks; the page of that request."""
    line = f"grant request --weights my-model --name my-model --sealed sealed --hub host --facts facts.yaml {more}"
    return "request/" + estate.type("developer", f"{line} --new --out r.json {LOG}")["digest"][7:]


def grant(estate, page):
    for machine, name in (("officer", "approver-a"), ("ministry", "approver-b")):
        estate.type(machine, f"grant approve {page[8:20]} --as {name} --yes {LOG}")
    return estate.type("developer", f"grant issue r.json {RELEASES} {LOG}")["grant"]


@pytest.mark.slow
def test_a_request_arrives_is_approved_and_its_grant_revoked(estate):
    ministry, page = Visitor(party(estate)), ask(estate, "--days 45 --lease 7200")
    assert page in ministry.client.get("").text
    said = ministry.read(page)
    for sentence in ("my-model to Operator", "The weights move: US → JP", "45 days", "stop after 2 hours"):
        assert sentence in said
    assert "The host's administrator can read the weights" in said
    japanese = ministry.read(f"{page}?language=ja").partition("署名する内容の全体")[0]
    assert "ホストの管理者は重みを読み取れます" in japanese
    assert not re.search(r"\b(the|is|of)\b", japanese)

    assert "Your organisation has approved" in words(ministry.press(page, "approve")().text)
    [row] = [r for r in estate.type("developer", f"grant list {LOG}")["requests"] if page[8:] in r["request"]]
    assert row["approved"] == ["Ministry"]
    assert "Ministry has signed" in Visitor(party(estate, "developer", "owner")).read(page)

    leaf = grant(estate, page)
    assert "In force until" in ministry.read(page)  # the request's page leads on to its grant
    assert "Grants ended" in words(ministry.press(page, "revoke", reason="licence withdrawn")().text)
    assert estate.type("developer", f"grant show {leaf} {LOG}")["state"] == "revoked"

    again = ministry.read(ask(estate, "--days 45 --lease 600"))
    assert "Ministry revoked a grant of these weights" in again
    assert "Judged again here under the law that ships with Mythos" in again
    assert re.search("Before: Without.*after 2 hours.*Now: Without.*after 10 minutes", again)
    assert "Before: 45 days" not in again


@pytest.mark.slow
def test_a_decline_reaches_the_owner_as_text(estate):
    ministry, page, reason = Visitor(party(estate)), ask(estate), "<script>no</script> \u202e"
    assert ministry.press(page, "decline", reason=" ")().status_code == 409
    assert "Your organisation has declined" in words(ministry.press(page, "decline", reason=reason)().text)
    [row] = [r for r in estate.type("developer", f"grant list {LOG}")["requests"] if page[8:] in r["request"]]
    assert (row["approved"], row["declined"]) == ([], {"Ministry": reason})
    estate.type("officer", f"grant approve {page[8:20]} --as approver-a --yes {LOG}")
    for target in (page[8:20], row["request"]):
        told = estate.type("developer", f"grant show {target} {LOG}")
        assert (told["state"], told["approved"], told["declined"]) == (
            "waiting",
            "Developer",
            f"Ministry: {reason!r}",
        )
    shown = Visitor(party(estate, "developer", "owner")).client.get(page).text
    assert "&lt;script&gt;no&lt;/script&gt; ⟨U+202E⟩" in shown


@pytest.mark.slow
def test_an_approval_is_withdrawn_though_the_log_hides_its_request(estate, monkeypatch):
    ministry, page = Visitor(party(estate)), ask(estate)
    ministry.press(page, "approve")()
    withdraw = ministry.press(page, "revoke", reason="withdrawn")

    monkeypatch.setattr(LogClient, "inbox", lambda _: [])
    assert withdraw().status_code == 200
    with party(estate) as reader:
        revocations = reader.follower().update().all(Revocation)
    assert page[8:] in [revocation.grant.hex for _, revocation in revocations]


@pytest.mark.slow
def test_an_approval_is_withdrawn(estate):
    ministry, page = Visitor(party(estate)), ask(estate)
    ministry.press(page, "approve")()
    assert ministry.press(page, "revoke", reason="a mistake")().status_code == 200
    wait_until(lambda: page not in ministry.client.get("").text)  # once the witnesses have cosigned it


@pytest.mark.slow
@pytest.mark.attack("owner", "has a grant revoked while an approver reads the next request", "page_outdated")
def test_an_approval_is_refused_if_a_revocation_arrived_after_the_page_was_shown(estate):
    leaf, ministry = grant(estate, ask(estate)), Visitor(party(estate))
    approve = ministry.press(page := ask(estate), "approve")
    estate.type("officer", f"grant revoke {leaf} --as approver-a --reason misuse {LOG}")
    assert "page_outdated" in approve().text
    assert "Ministry has signed" not in ministry.read(page)


@pytest.mark.slow
@pytest.mark.attack("thief", "has the approver's browser send a form from another page", "other_origin")
def test_the_console_refuses_requests_from_another_origin_or_without_its_session(estate):
    ministry, page = Visitor(party(estate)), ask(estate)
    decline, reason = page.replace("request", "decline"), {"reason": "no"}
    for headers in (
        {},
        {"sec-fetch-site": "cross-site"},
        {"sec-fetch-site": "same-site"},
        {"origin": "http://127.0.0.1:9"},
    ):
        assert "other_origin" in ministry.client.post(decline, data=reason, headers=headers).text
    assert "other_origin" in ministry.client.get("", headers={"host": "rebound.example"}).text
    for path in ("/", "/guess/", f"/guess/{page}", "/%E8%AA%9E/"):
        assert "[no_session]" in ministry.client.get(f"http://127.0.0.1{path}").text
    assert (
        "[no_session]" in ministry.client.post(f"http://127.0.0.1/x/{decline}", data=reason, headers=OWN).text
    )
    assert "has declined" not in ministry.read(page)


@pytest.mark.attack("log operator", "alters a request in the inbox, or adds one of a hub's", "bad_signature")
def signed_in(estate, name="佐藤"):
    """A visitor whom the organisation's proxy has signed in."""
    visitor = Visitor(party(estate))
    visitor.console = Console(party(estate), is_behind_sign_in=True)
    base = f"http://127.0.0.1/{visitor.console.secret}/"
    visitor.client = TestClient(visitor.console.app(), base)
    visitor.client.headers.update([(b"remote-user", name.encode())])
    return visitor


@pytest.mark.slow
def test_behind_a_sign_in_the_ministrys_record_names_the_official_and_the_log_does_not(estate):
    page, ministry = ask(estate, "--days 41"), signed_in(estate)
    assert "Signed in as 佐藤" in words(ministry.client.get("http://console.example/").text)

    assert "Your organisation has approved" in words(ministry.press(page, "approve")().text)

    record = estate.home("ministry").party("approver-b") / officials.RECORD
    lines = [json.loads(line) for line in record.read_text(encoding="utf-8").splitlines()]
    assert [(line["official"], line["action"], line["about"][7:], line["outcome"]) for line in lines] == [
        ("佐藤", "approve", page[8:], outcome) for outcome in ("begun", "done")
    ]
    with party(estate) as reader:
        payloads = [Envelope.parse(entry).payload for entry in reader.client().entries(0, 10_000)]
    assert not [payload for payload in payloads if "佐藤".encode() in payload]
    ministry.press(page, "revoke", reason="finished")()


@pytest.mark.slow
@pytest.mark.parametrize("names", [[], [b""], [b"a", b"b"], [b"a" * 257], ["a\u202e".encode()]])
def test_behind_a_sign_in_a_request_without_one_plain_name_is_refused(estate, names):
    console = Console(party(estate), is_behind_sign_in=True)
    client = TestClient(console.app(), follow_redirects=False)

    for path in ("/", f"/{console.secret}/"):
        reply = client.get(path, headers=[(b"remote-user", name) for name in names])
        assert (reply.status_code, "named no official" in reply.text) == (403, True)


@pytest.mark.slow
def test_behind_a_sign_in_another_site_cannot_post_and_nothing_is_signed_off_the_record(estate, monkeypatch):
    page, ministry = ask(estate, "--days 42"), signed_in(estate)
    action = f"approve/{page[8:]}"
    assert ministry.client.post(action, headers={"sec-fetch-site": "cross-site"}).status_code == 403
    assert ministry.client.post(f"http://127.0.0.1/guess/{action}", headers=OWN).status_code == 403

    monkeypatch.setattr(officials, "RECORD", "missing/officials.jsonl")
    assert "nothing was done" in words(ministry.press(page, "approve")().text)
    assert "Your organisation has approved" not in ministry.read(page)


@pytest.mark.parametrize("mode", [0o755, 0o751, 0o770])
def test_the_console_refuses_a_socket_that_another_user_could_reach_or_replace(tmp_path, mode):
    tmp_path.chmod(mode)
    with pytest.raises(InputError, match="could pose as the proxy"):
        officials.listen_for_proxy(tmp_path / "socket")


@pytest.mark.slow
def test_a_request_that_was_altered_or_is_not_the_owners_is_ignored(estate, caplog):
    page, folder = ask(estate), estate.home("developer").party("owner") / "inbox"
    with party(estate) as reader, party(estate, "hub", "host") as hub:
        record = reader.follower().update()
        [request] = [r for digest, r in inbox.read(reader, record).requests.items() if digest.hex == page[8:]]
        longer = replace(request, lease_seconds=10**6)
        forged = sign_message(inbox.Proposal(longer), request_digest(longer), hub.key)
        hub.client().send(forged)
        genuine = sign_message(
            inbox.Proposal(request), request_digest(request), party(estate, "developer", "owner").key
        )
        altered = replace(Envelope.parse(genuine), payload=Envelope.parse(forged).payload)
        (path := folder / "altered.dsse").write_bytes(altered.to_bytes())
        found = inbox.read(reader, record)
        assert request_digest(longer) not in found.requests
        assert sorted(found.rejected) == ["bad_signature", "not_trusted"]
        assert "Messages that were ignored: 2" in Visitor(party(estate)).read()
        inbox.request_file(reader, page[8:])
        assert "2 altered or unauthorised messages in the inbox (bad_signature, not_trusted)" in caplog.text
        path.unlink()
        with pytest.raises(NotTrustedError):
            hub.client().send(
                sign_message(inbox.Proposal(longer), request_digest(longer), SigningKey.generate("x"))
            )
        with pytest.raises(InputError, match="no such request is waiting"):
            inbox.request_file(reader, str(request_digest(longer)))


@pytest.mark.slow
def test_a_signer_displaces_only_its_own_messages(estate, tmp_path, monkeypatch):
    from starlette.applications import Starlette

    monkeypatch.setattr(inbox_service, "KEPT", 2)
    with party(estate) as reader:
        record = reader.follower().update()
    client = TestClient(
        Starlette(routes=inbox_service.inbox_routes(tmp_path / "inbox", lambda: record.trust))
    )
    for key, count in ((party(estate).key, 1), (party(estate, "hub", "host").key, 5)):
        for n in range(count):
            message = inbox.Decline(record.root_digest, str(n), record.time)
            assert client.post("/v1/inbox", content=sign_message(message, record.root_digest, key)).is_success
    assert len(list(tmp_path.rglob("*.dsse"))) == 3


@pytest.mark.slow
def test_a_change_of_the_trust_root_is_shown_compared_and_signed(estate):
    estate.type("auditor", "keys card --new --as auditor --organisation Auditor --out auditor.json")
    estate.type("developer", f"trust add auditor --card auditor.json --role approver --out next.json {LOG}")
    estate.type("developer", f"trust sign next.json --as owner --out next.dsse {LOG}")
    ministry, payload = (
        Visitor(party(estate)),
        Envelope.parse((estate.sent / "next.dsse").read_bytes()).payload,
    )
    page = f"root/{Digest.of(payload).hex}"  # another test may have left a trust root waiting
    assert page in ministry.client.get("").text
    said = ministry.read(page)
    assert "Auditor gets a new key, auditor" in said
    assert "YOU LOSE: Ministry is no longer needed for a grant" in said
    assert "OUTAGE of Observatory: NOT survived" in said
    assert "".join(trust.fingerprint(payload)) in said
    assert len(set(trust.fingerprint(payload)) & set(trust.fingerprint(payload + b" "))) < 8
    assert "the change is in the log" in words(ministry.press(page, "sign")().text)
    assert estate.type("hub", f"trust show {LOG}")["version"] == 2
    assert page not in ministry.client.get("").text


@pytest.mark.slow
def test_without_the_log_a_grant_is_still_revoked(estate):
    leaf, away = grant(estate, ask(estate)), replace(party(estate), log="unix:/nonexistent/log")
    Visitor(party(estate)).read()
    ministry = Visitor(away)
    ministry.console.releases["approver-b"] = estate.address("7003")
    assert "The log does not answer" in ministry.read()
    said = words(ministry.press(f"grant/{leaf[7:]}", "revoke", reason="at once")().text)
    assert "The log does not have it yet" in said
    wait_until(lambda: estate.type("hub", f"grant show {leaf} {LOG}")["state"] == "revoked")


@pytest.mark.slow
@pytest.mark.skipif(CHROMIUM is None, reason="browser missing: chromium")
def test_one_command_and_a_browser_are_enough(estate, tmp_path):
    """Approve, decline and revoke by clicking; axe looks at every page on the way."""
    link = estate.home("ministry").party("approver-b") / "console.link"
    where = ["--home", str(estate.home("ministry").path), "--log", estate.address()]
    estate.household.start("console", ["approve", "--as", "approver-b", *where])
    wait_until(link.exists)
    url, script = link.read_text().strip(), axe()
    assert url.split("/")[3] not in "".join(path.read_text() for path in estate.folder.glob("run/*.log"))

    with Browser(tmp_path) as browser:

        def sees(text, picture):
            browser.until(f"document.body.innerText.includes({text!r})")
            assert not judge(browser, script)
            browser.picture(tmp_path / f"{picture}.png")

        def with_reason(act):
            browser.evaluate(f"document.getElementById('reason-{act}').value = 'no'")
            browser.evaluate(f"document.getElementById('{act}').click()")

        browser.visit(url)
        page = ask(estate, "--days 60")
        browser.until(f"!!document.querySelector('a[href*=\"{page}\"]')")  # without a reload
        sees("Waiting for signatures", "overview")
        browser.visit(url + page)
        sees("Japan", "request")
        browser.visit(f"{url}{page}?language=ja")
        sees("日本", "request-ja")
        assert browser.evaluate(
            "[...document.querySelectorAll('.screen section > p [lang=en]')].every(n => n.checkVisibility())"
        )
        with_reason("decline")
        sees("却下済みです", "declined")
        browser.visit(f"{url}{page}?language=en")
        sees("Your organisation has declined", "declined-en")
        browser.evaluate("document.getElementById('approve').click()")
        sees("Your organisation has approved", "approved")
        leaf = grant(estate, page)
        browser.visit(f"{url}grant/{leaf[7:]}")
        sees("In force until", "grant")
        with_reason("revoke")
        sees("Grants ended", "revoked")
        assert estate.type("hub", f"grant show {leaf} {LOG}")["state"] == "revoked"

        estate.type("officer", "keys rotate --as approver-a")
        estate.type("officer", f"trust rotate approver-a --out rotated.json {LOG}")
        estate.type("officer", f"trust sign rotated.json --as approver-a --out rotated.dsse {LOG}")
        browser.visit(url)
        browser.evaluate("document.querySelector('a[href*=\"root/\"]').click()")
        sees("The key approver-a of Developer is replaced", "root")


@pytest.mark.slow
def test_the_console_declines_by_rule_and_warns_of_a_later_figure():
    with homes() as estate:
        (estate.sent / "model.gguf").write_bytes(GOOD)
        (estate.sent / "facts.yaml").write_bytes(sample()["facts.yaml"])
        estate.found()
        estate.type("developer", f"seal model.gguf --out sealed --name my-model {LOG}")

        rules = estate.home("ministry").party("approver-b") / "rules"
        rules.mkdir()
        (rules / "rule.yaml").write_text(SHORT_LEASE)
        ministry = Visitor(party(estate))

        below = ask(estate)
        assert "The model is below the threshold of your rule" in ministry.read(below)
        grant(estate, below)

        source = "--source 'Model card|https://example.org/card|2026-12-01'"
        estate.type("developer", f"compute declare --weights my-model --name my-model --params 1e12 --tokens 5e13 {source} {LOG}")  # fmt: skip
        above = ask(estate, "--override 'Counsel: licensed'")
        for page in ("", below):
            assert "takes this model over the threshold of Safeguards for the" in ministry.read(page)
            assert "の閾値を超えました" in ministry.read(f"{page}?language=ja")
        assert "threshold_crossed" in warning_codes(estate, "ministry")

        assert "Training compute: 3 × 10²⁶ operations, declared in the log" in ministry.read(above)
        assert "リースが 1 時間以下(--lease 3600)" in ministry.read(f"{above}?language=ja")
        assert 'id="approve"' not in ministry.client.get(above).text

        assert "Your organisation has declined" in words(ministry.press(above, "decline-by-rule")().text)
        assert "(--lease 3600)" in estate.type("developer", f"grant show {above[8:20]} {LOG}")["declined"]
        assert "request_declined" in warning_codes(estate, "developer")

        # The model's name now means the request that follows the declined one.
        ask(estate, "--lease 3600 --override 'Counsel: licensed'")
        estate.type("ministry", f"grant approve my-model --as approver-b --yes {LOG}")


def facts_stating(operations):
    return sample()["facts.yaml"].replace(b"10000000000", operations.encode())


@pytest.mark.slow
def test_a_correction_is_accepted_by_its_own_button_or_option_and_never_by_yes():
    with homes() as estate:
        (estate.sent / "model.gguf").write_bytes(GOOD)
        estate.found()
        estate.type("developer", f"seal model.gguf --out sealed --name my-model {LOG}")
        for machine, name in (("officer", "approver-a"), ("ministry", "approver-b")):
            rules = estate.home(machine).party(name) / "rules"
            rules.mkdir()
            (rules / "rule.yaml").write_text(SHORT_LEASE)

        (estate.sent / "facts.yaml").write_bytes(facts_stating("3e26"))
        ask(estate, "--override 'Counsel: licensed'")
        (estate.sent / "facts.yaml").write_bytes(facts_stating("3e24"))
        page = ask(estate, "--correction '<b>a slip</b>'")

        ministry = Visitor(party(estate))
        assert "was a mistake: “<b>a slip</b>”" in ministry.read(page)
        assert "3 × 10²⁶ 回から 3 × 10²⁴ 回への訂正" in ministry.read(f"{page}?language=ja")
        assert ministry.press(page, "accept-correction", figures="3e26:3e25")().status_code == 409
        assert 'id="approve"' not in ministry.client.get(page).text

        assert "You accepted the owner's correction" in words(
            ministry.press(page, "accept-correction")().text
        )
        assert "Your organisation has approved" in words(ministry.press(page, "approve")().text)

        approve = f"grant approve r.json --as approver-a --yes {LOG}"
        with pytest.raises(GrantError, match="declined"):
            estate.type("officer", approve)
        estate.type("officer", f"{approve} --accept-correction 3e26:3e24")
        assert estate.type("developer", f"grant issue r.json {RELEASES} {LOG}")["grant"]


def warning_codes(estate, machine):
    return status(estate.home(machine)).warning_codes
