"""What a hub takes from the owner's updates, and what it still has after a restart."""

from dataclasses import replace

import pytest
from tests.access import acts
from tests.access.made import directive
from tests.estate import KEYS, WEIGHTS, ZERO, first_entry, signed

from mythos.access.hub_state import Followed
from mythos.access.sync import News, question, read_question, read_told, tell
from mythos.errors import AccessError, EvidenceError
from mythos.evidence.predicates import ModelIdentity
from mythos.evidence.statement import Envelope, Subject

EMPTY = Followed(acts.POLICY)
ROOT = (0, first_entry(acts.ROOT))
NAME = (5, acts.identity("m", WEIGHTS))
HELD = acts.chain(directive("a"), directive("b"))
FIRST, SECOND = (link.to_dict() for link in HELD.links)
STATE = EMPTY.take(News(6, [FIRST], [NAME, ROOT]))[0]


@pytest.mark.parametrize(
    ("links", "size", "outcome", "after"),
    [
        ([FIRST, SECOND], 9, "applied", (2, 9, 0)),
        ([FIRST], 3, "nothing", (1, 6, 0)),
        ([SECOND | {"position": 2}, SECOND], 9, "gap", (1, 6, 0)),
        ([SECOND | {"position": 0}, SECOND], 9, "fork", (1, 6, 0)),
        ([acts.link(STATE.held, directive("c"), 2, by=("host",)).to_dict(), SECOND], 9, "nothing", (1, 9, 1)),
    ],
)
def test_an_update_is_applied_up_to_its_first_link_that_does_not_fit(links, size, outcome, after):
    state, told, _ = STATE.take(News(size, links, [ROOT, NAME]))

    assert (told, state.entries) == (outcome, (ROOT, NAME))
    assert (len(state.held.links), state.size, len(state.refused)) == after


def test_the_owners_key_and_the_trust_root_come_from_the_log():
    assert (EMPTY.owners(), STATE.owners()) == ([], [KEYS["owner"].verify_key])
    assert STATE.trust_at(0) == acts.TRUST
    with pytest.raises(EvidenceError, match="no trust root"):
        EMPTY.learn([(1, ROOT[1])]).trust_at(0)


def test_an_entry_out_of_order_of_another_kind_or_from_another_signer_is_refused():
    identity = ModelIdentity.of(Envelope.parse(NAME[1]).statement())
    by_host = signed(identity, Subject("m", ZERO), by=["host"])

    for entry in ((4, acts.identity("n", ZERO)), (6, acts.grant()), (6, by_host)):
        with pytest.raises(EvidenceError):
            STATE.learn([entry])


def test_directives_names_and_parents_survive_a_restart_and_damage_is_noticed(tmp_path):
    assert Followed.load(tmp_path, acts.POLICY) == EMPTY
    later = STATE.learn([(7, acts.derivation(ZERO, WEIGHTS))])
    STATE.save(tmp_path, EMPTY)
    later.save(tmp_path, STATE)

    loaded = Followed.load(tmp_path, acts.POLICY)

    assert loaded == replace(later, size=8)
    assert loaded.lineage.model(str(ZERO)).reached_by(frozenset({"m"}))
    (tmp_path / "directives-beside.json").unlink()
    with pytest.raises(AccessError, match="damaged"):
        Followed.load(tmp_path, acts.POLICY)


@pytest.mark.parametrize(
    ("hub", "path", "signer"), [("osaka", "/a", "host"), ("tokyo", "/b", "host"), ("tokyo", "/a", "owner")]
)
def test_a_message_counts_only_from_its_signer_for_its_hub_and_its_route_or_nonce(hub, path, signer):
    key = KEYS["host"].verify_key
    news = News(6, [FIRST], [ROOT])

    def ask(hub, path, signer):
        return read_question(question(hub, {"path": path}, KEYS[signer]), "/a", {"tokyo": key}.get)

    def hear(hub, nonce, signer):
        told = tell(hub, nonce, news.to_bytes(), KEYS[signer])
        return read_told(told, "tokyo", "/a", lambda _: [KEYS["root"].verify_key, key])

    assert ask("tokyo", "/a", "host") == ("tokyo", {"path": "/a"})
    assert hear("tokyo", "/a", "host") == news
    for read in (ask, hear):
        with pytest.raises(EvidenceError, match="not signed"):
            read(hub, path, signer)


def test_the_newest_trust_root_names_the_owner_and_each_link_is_judged_by_that_of_its_time():
    successor = KEYS["approver-a"]
    roles = {name: replace(acts.ROOT.roles[name], keys=(successor.id,)) for name in ("owner", "authority")}
    rotation = signed(acts.trust_root(version=2, roles=roles), by=tuple(KEYS))
    by_former_key = acts.link(STATE.held, directive("c"), 3).to_dict()

    state, _, _ = EMPTY.take(News(4, [FIRST, by_former_key], [ROOT, (2, rotation)]))

    assert (state.owners(), list(state.held.law.by_id)) == ([successor.verify_key], ["a"])
