"""A day of traffic adds few entries to the log, and no receipt waits longer than a minute."""

import asyncio
import json
import random
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from tests.access import acts

from mythos._base.bucket import TokenBucket
from mythos.access.decide import Decision
from mythos.access.follow import DirectiveSet
from mythos.access.people import UNKNOWN, Entities, Person
from mythos.access.record import Record, minute_root, split_minutes
from mythos.evidence.predicates import DecisionRoot
from mythos.hub.policy.people import DecisionLog
from mythos.hub.storage import receipts
from mythos.units import Instant

DAY = 86_400
NOW = Instant.parse("2026-06-12T00:00:00Z")


def day(seconds_between: float) -> tuple[int, int, float]:
    """The answers of a day, the batches they came in, and the longest that one waited for its own."""
    pace, answers, batches, longest = TokenBucket(receipts.SAVED, receipts.EVERY), 0, 0, 0.0
    now, due = 0.0, -1.0  # when the batch is made that this answer belongs to
    while now < DAY:
        if now > due:
            due = now + pace.wait_time(now)
            pace.take(due)
            batches, longest = batches + 1, max(longest, due - now)
        answers += 1
        now += seconds_between
    return answers, batches, longest


def test_ten_answers_a_second_for_a_day_are_few_entries() -> None:
    answers, batches, longest = day(0.1)
    assert answers >= 10 * DAY
    assert DAY / receipts.EVERY <= batches <= DAY / receipts.EVERY + receipts.SAVED + 1
    assert longest <= receipts.EVERY


@pytest.mark.slow
def test_the_program_that_counts_a_days_entries_lives_through_an_hour(root: Path) -> None:
    asked = [sys.executable, str(root / "bench" / "day.py"), "--hours", "1.1", "--answers", "1", "--json"]
    found = json.loads(subprocess.run(asked, capture_output=True, check=True).stdout)
    assert found["answers"] == 3960
    assert found["usage"] == 1
    assert found["entries"] == sum(
        found[name] for name in ("receipt-batch", "decision-root", "usage", "lease")
    )


def test_a_quiet_hub_logs_each_answer_at_once() -> None:
    answers, batches, longest = day(120)
    assert (batches, longest) == (answers, 0.0)


def test_no_rate_of_answers_writes_more_than_the_pace() -> None:
    for seconds_between in (0.7, 3.0, 20.0, 46.0):
        _, batches, longest = day(seconds_between)
        assert batches <= DAY / receipts.EVERY + receipts.SAVED + 1
        assert longest <= receipts.EVERY


def test_after_a_busy_hour_a_quiet_one_saves_up_again() -> None:
    pace = TokenBucket(60, 45)
    for _ in range(60):
        assert pace.wait_time(0.0) == 0.0
        pace.take(0.0)
    assert pace.wait_time(0.0) == 45.0
    assert pace.wait_time(45.0) == 0.0
    pace.take(45.0)
    assert pace.wait_time(45.0) == 45.0
    assert [pace.wait_time(45.0 + 45 * n) for n in (1, 60, 6000)] == [0.0] * 3


class Posts:
    """Keeps what would be logged."""

    def __init__(self) -> None:
        self.facts: dict[str, bytes] = {}
        self.acts: list[DecisionRoot] = []

    async def post(self, statements: list, **facts: bytes) -> None:
        self.facts |= {name.replace("_", "-"): value for name, value in facts.items()} | facts
        self.acts += [DecisionRoot.of(statement) for statement in statements]

    async def fact(self, name: str) -> bytes | None:
        return self.facts.get(name)


def record(number: int, at: Instant) -> Record:
    person, decision = Person(f"p{number}", UNKNOWN), Decision("no_directive")
    return Record.of(
        DirectiveSet(), Entities({}, {}), person, decision, hub="host", request=f"r{number}", model="m",
        act="access", lo=at, hi=at, log_size=1,
    )  # fmt: skip


def test_a_replicas_root_is_logged_under_its_hubs_name_and_read_under_its_own(tmp_path: Path) -> None:
    minutes, posts, own = DecisionLog(tmp_path), Posts(), replace(record(0, NOW), hub="tokyo+2")
    minutes.add(own)
    minutes.write()
    asyncio.run(minutes.close(posts, NOW.plus(600)))
    [act] = posts.acts
    assert (act.hub, act.replica) == ("tokyo", 2)
    ledger = acts.log(acts.grant(replicas=3), acts.sign(act, by=("host",)))
    assert (ledger.hubs["tokyo"].roots, ledger.hubs["tokyo+2"].roots) == ([], [minute_root([own])])


def test_a_day_of_decisions_about_people_is_few_entries_and_every_minute_is_in_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("os.fsync", lambda _: None)

    async def scenario() -> None:
        (tmp_path / "d").mkdir(mode=0o700)
        minutes, posts = DecisionLog(tmp_path / "d"), Posts()
        for second in range(0, DAY, 60):
            minutes.add(record(second, NOW.plus(second)))
            minutes.write()
            await minutes.close(posts, NOW.plus(second))
            if second == DAY // 2:
                minutes = DecisionLog(tmp_path / "d")  # killed, and started again
        while await minutes.close(posts, NOW.plus(DAY + 600)):
            pass
        assert len(posts.acts) <= DAY / 300 + 2 * 12 + 2
        roots = [one for act in posts.acts for one in split_minutes(act)]
        assert [one.from_ for one in roots] == [NOW.plus(60 * n) for n in range(DAY // 60)]
        for one in random.Random(1).sample(roots, 20):
            assert minute_root(minutes.read(one.from_)) == one

    asyncio.run(scenario())


def test_a_minutes_root_is_logged_five_seconds_after_its_end_and_never_again(tmp_path: Path) -> None:
    minutes = DecisionLog(tmp_path)
    posts = Posts()
    for second in (0, 60):
        minutes.add(record(second, NOW.plus(second)))
    minutes.write()

    counts = [asyncio.run(minutes.close(posts, NOW.plus(second))) for second in (64, 65, 66)]
    after_a_restart = asyncio.run(DecisionLog(tmp_path).close(posts, NOW.plus(600)))

    assert (counts, after_a_restart) == ([0, 1, 0], 1)
    assert [act.from_ for act in posts.acts] == [NOW, NOW.plus(60)]
