"""Enforces directives (signed orders on who may use a model) in a hub, and records and acknowledges that.

    enforcement = Enforcement(Orders(address, policy), folder, signer, admission, receipts)
    await enforcement.run()

Four loops run on the hub's event loop:

* Leasing requests a nonce lease from the owner every quarter of a lease term. The first request uses the
  state on disk, so a rolled-back disk is detected before anything is pulled.
* Following long-polls for updates.
* Watching re-evaluates every live request four times a second and when the lease expires. This also covers
  directives that start or end, and facts that expire.
* Acknowledging signs for a directive set once it is on disk and the requests it refuses have ended.

Without a lease the hub cannot know whom to refuse, so it serves nobody. A newer set's refusals apply at once;
its permissions apply once it is on disk.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_json
from mythos._base.files import private_folder, write_private
from mythos._base.periodic import FailureLog
from mythos.access import decide as access
from mythos.access.follow import acknowledge
from mythos.access.hub_state import Followed
from mythos.access.lease import HubLease
from mythos.access.people import UNKNOWN, Person
from mythos.access.principals import Role, decide_chain
from mythos.access.record import Record
from mythos.access.sync import question, read_told
from mythos.errors import AccessError, EvidenceError, FormatError, HubError, MythosError, NetworkError
from mythos.evidence.note import SigningKey
from mythos.evidence.statement import Envelope, Subject
from mythos.hub.backends.following_peer import FollowingPeer
from mythos.hub.policy.people import DecisionLog, Orders, People, Posts
from mythos.hub.protocol.errors import Problem
from mythos.hub.serving.admission import Admission, Asking, Decision, Live, Refused
from mythos.units import Instant

__all__ = ["Enforcement", "boottime"]

_LOG: Final = logging.getLogger("mythos.hub.directives")
_WATCH_SECONDS: Final = 0.25
_LONG_POLL: Final = 25.0  # seconds a long-poll may wait
_REPLY_SECONDS: Final = 10.0
_CUT_SECONDS: Final = 2.0  # seconds to wait for cut requests to finish before acknowledging anyway
_PULL_PAUSE: Final = 0.005  # seconds between two pulls, so that constant updates cannot keep this hub busy
_BACKOFF: Final = (0.1, 0.2, 0.5, 1.0, 2.0)
ACKNOWLEDGED: Final = "directives-acknowledged"
_HALTED: Final = "directives.halted"
_READMIT: Final = ". If this hub was restored, its owner runs: mythos directive serve --readmit {}"
_KEY_IN_USE: Final = (
    "another hub with this hub's key holds the lease. After a restart, that passes by itself. Otherwise give "
    "each hub its own data directory, hub key and grant; a front (the setting models) gives them one address."
)
UNKNOWN_ORDERS: Final = Problem(
    503,
    "This hub does not know at present whom a directive refuses, so it answers nobody.",
    "directives_unknown",
    kind="service_unavailable",
    retry=2,
)
DEPROVISIONED: Final = Problem(
    403,
    "This key's user is not active in the tenant's directory.",
    "user_deprovisioned",
    kind="permission_error",
)


def boottime() -> float:
    """Seconds on a monotonic clock that keeps counting while the machine is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


@dataclass(slots=True)
class _PendingAck:
    """The content of the next acknowledgement, and the requests that must end before it is sent."""

    tasks: set[asyncio.Task[object]] = field(default_factory=set[asyncio.Task[object]])
    requests: set[str] = field(default_factory=set[str])
    persons: set[str] = field(default_factory=set[str])


class Enforcement:
    """Directives in force at one hub. All methods belong to its event loop.

    Attributes:
        followed: the current directive set and log position.
        leased: set once the first lease was given.
        denied: the error code with which the owner refused the last lease request; empty if it did not.

    Raises (when made):
        AccessError: the state on disk is damaged.
    """

    def __init__(
        self,
        orders: Orders,
        folder: Path,
        signer: SigningKey,
        admission: Admission,
        posts: Posts,
        *,
        clock: Callable[[], float] = boottime,
    ) -> None:
        self._folder = private_folder(folder / "directives")
        self._signer = signer
        self._admission = admission
        self._posts = posts
        self._clock = clock
        self._people = orders.people
        self._hub = orders.hub or signer.name
        self._feed, self._renewals, self._acknowledgements = (FollowingPeer(orders.address) for _ in range(3))
        self.followed = Followed.load(self._folder, orders.policy)
        self._deciders = (self._decider(self.followed),)
        self._lease = HubLease(self._hub, secrets.token_hex(16))
        halted = self._folder / _HALTED
        if halted.exists():
            self._lease = self._lease.halt(halted.read_text(encoding="utf-8"))
        self._latest = Instant(0)
        self._decision_log = DecisionLog(self._folder)
        self._due = _PendingAck()
        self._changed = asyncio.Event()
        self._known = asyncio.Event()
        self._update_lock = asyncio.Lock()
        self.leased = asyncio.Event()
        self.denied = ""
        admission.redecide(self.decide, Instant(0), Instant(0))

    @property
    def halted(self) -> str:
        """Why the hub is halted until an operator intervenes; empty if it is not."""
        return self._lease.halted

    def refusal(self) -> Problem | None:
        """Return why nobody is served now, if so."""
        if self._interval() is not None:
            return None
        if self.denied == "cloned":
            return replace(
                UNKNOWN_ORDERS, message=f"{UNKNOWN_ORDERS.message} The cause is that {_KEY_IN_USE}"
            )
        return UNKNOWN_ORDERS

    async def run(self) -> None:
        """Enforce directives until cancelled."""
        loops = (self._leasing, self._following, self._watching, self._acknowledging)
        tasks = [asyncio.create_task(loop()) for loop in loops]
        try:
            await asyncio.gather(*tasks)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
            for peer in (self._feed, self._renewals, self._acknowledgements):
                await peer.close()
            if self._decision_log.pending:
                self._decision_log.write()

    def meet(self, people: People) -> None:
        """Replace the facts about people. Requests that are now refused are cut before this returns."""
        self._people = people
        self._deciders = tuple(
            access.Decider(decider.directives, people.entities, decider.lineage) for decider in self._deciders
        )
        self._decide_again("facts")

    @property
    def people(self) -> People:
        """Everyone this hub knows, as of now."""
        return self._people

    # --- deciding

    def key_refusal(self, name: str) -> Problem | None:
        """The refusal, on every route, of a key whose user is not active in their directory."""
        return DEPROVISIONED if self._people.is_deprovisioned(name) else None

    def decide(self, asking: Asking) -> Decision:
        """Decide about a request that arrives or was routed (an `admission.Decider`).

        Raises:
            Refused: the hub has no valid lease, or the user is not active in their directory.
        """
        if self._people.is_deprovisioned(asking.principals[-1]):
            raise Refused(DEPROVISIONED)
        interval = self._interval()
        if interval is None:
            raise Refused(UNKNOWN_ORDERS)
        routed = asking.weights is not None
        decision, decisions = self._judge(asking, *interval)
        if routed or decision.effect == "refuse":
            self._record(asking, decisions, *interval, "")
        return decision

    def _judge(
        self, asking: Asking, lo: Instant, hi: Instant
    ) -> tuple[Decision, list[tuple[Role, Person, access.Decision]]]:
        """Check each principal, nearest first, against every applicable set; stop at the first refusal."""
        model = asking.model if asking.weights is None else str(asking.weights)
        decisions: list[tuple[Role, Person, access.Decision]] = []
        for decider in self._deciders:
            decisions = []
            for role, name in self._people.chain(asking.principals[-1]):
                try:
                    answer = decide_chain(
                        decider,
                        ((role, name),),
                        self._people.persons,
                        model,
                        "access",
                        lo,
                        hi,
                        located_in=asking.located_in,
                    )
                except AccessError:
                    if asking.weights is None:  # ambiguous model name: decide after routing
                        return Decision("allow", "no_directive"), []
                    raise
                known = self._people.persons.get(name, Person(name, UNKNOWN))
                here = Person(name, known.facts._replace(located_in=asking.located_in), known.verified_until)
                decisions.append((role, here, answer.decision))
                if not answer.decision.allowed:
                    return _admission_decision(answer.decision), decisions
        return _admission_decision(decisions[0][2]), decisions

    def _record(
        self,
        asking: Asking,
        decisions: list[tuple[Role, Person, access.Decision]],
        lo: Instant,
        hi: Instant,
        suffix: str,
    ) -> None:
        followed = self.followed
        for index, (role, person, decision) in enumerate(decisions):
            self._decision_log.add(
                Record.of(
                    followed.held,
                    self._people.entities,
                    person,
                    decision,
                    hub=self._hub,
                    request=asking.request + suffix + (f"/{role}" if index else ""),
                    model=asking.model if asking.weights is None else str(asking.weights),
                    act="access",
                    lo=lo,
                    hi=hi,
                    log_size=followed.size,
                )
            )

    def _decide_again(self, why: str) -> None:
        """Decide about every live request again and cut what is refused, whatever it waits for."""
        live = [one for one in self._admission.live.values() if not one.over and one.cut is None]
        interval = self._interval() if live else None
        for one in live:
            if self._people.is_deprovisioned(one.asking.principals[-1]):
                self._admission.cut(one.asking.request, DEPROVISIONED)
                continue
            if interval is None:
                self._cut(one, UNKNOWN_ORDERS)
                continue
            decision, decisions = self._judge(one.asking, *interval)
            refused = decision.effect == "refuse"
            if refused:
                self._cut(one, decision.problem())
                self._due.persons.add(decisions[-1][1].id)
            if refused or why != "time":
                self._record(one.asking, decisions, *interval, f"@{why}")

    def _cut(self, live: Live, problem: Problem) -> None:
        if self._admission.cut(live.asking.request, problem):
            self._due.requests.add(live.asking.request)
            self._due.tasks.add(live.task)

    def _interval(self) -> tuple[Instant, Instant] | None:
        """Bounds on the owner's clock, or None without a lease. The lower bound never decreases."""
        interval = self._lease.serving(self._clock())
        if interval is None:
            return None
        self._latest = max(self._latest, interval[0])
        return self._latest, max(interval[1], self._latest)

    def _decider(self, followed: Followed) -> access.Decider:
        return access.Decider(followed.held.law, self._people.entities, followed.lineage)

    # --- the four loops

    async def _leasing(self) -> None:
        failures = 0
        while not self.halted:
            try:
                delay = await self._ask_lease()
                failures = 0
            except (NetworkError, EvidenceError, FormatError, AccessError) as error:
                delay = _BACKOFF[min(failures, len(_BACKOFF) - 1)]
                failures += 1
                _LOG.warning("no lease: %s", error)
            await asyncio.sleep(delay)

    async def _ask_lease(self) -> float:
        """Send one lease challenge and return the seconds until the next."""
        current = self.followed.held
        self._lease, challenge = self._lease.ask(current, secrets.token_urlsafe(24), self._clock())
        signed = question(self._hub, {"path": "/v1/lease", "challenge": challenge.to_dict()}, self._signer)
        status, reply = await self._renewals.post("/v1/lease", signed, seconds=_REPLY_SECONDS)
        if status != 200:
            before, self.denied = self.denied, _code(reply)
            if self.denied != before:
                advice = _READMIT.format(self._hub) if self.denied == "rolled_back" else ""
                cause = _KEY_IN_USE if self.denied == "cloned" else self.denied
                _LOG.warning("the owner gives no lease: %s%s", cause, advice)
            return 1.0
        self.denied = ""
        self._known.set()
        outcome = "forged"
        for key in self.followed.owners():
            self._lease, outcome = self._lease.receive(reply, key, current, self._clock())
            if outcome != "forged":
                break
        if outcome == "fork":
            self._halt(self._lease.halted)
        if outcome != "granted":
            await self._pull(self._renewals, 0.0)
            return 0.02 if outcome == "behind" else 0.5
        self.leased.set()
        term = self._lease.term
        if self.followed.held.size > int(await self._posts.fact(ACKNOWLEDGED) or b"0"):
            self._changed.set()
        return 1.0 if term is None else term.seconds / 4

    async def _following(self) -> None:
        await self._known.wait()
        failures = 0
        while not self.halted:
            try:
                await self._pull(self._feed, _LONG_POLL)
                failures = 0
                await asyncio.sleep(_PULL_PAUSE)
            except (NetworkError, EvidenceError, FormatError, AccessError) as error:
                _LOG.warning("no news: %s", error)
                await asyncio.sleep(_BACKOFF[min(failures, len(_BACKOFF) - 1)])
                failures += 1

    async def _pull(self, peer: FollowingPeer, wait: float) -> None:
        """Fetch new log entries from the owner, long-polling for at most `wait` seconds."""
        nonce = secrets.token_urlsafe(24)
        followed = self.followed
        query = {
            "path": "/v1/follow",
            "nonce": nonce,
            "after": followed.size,
            "links": len(followed.held.links),
            "wait": round(wait * 1000),
        }
        signed = question(self._hub, query, self._signer)
        status, reply = await peer.post("/v1/follow", signed, seconds=wait + _REPLY_SECONDS)
        if status != 200:
            raise NetworkError("the owner gives no news", found=f"{status} {_code(reply)}")
        news = read_told(reply, self._hub, nonce, lambda news: followed.learn(news.entries).owners())
        async with self._update_lock:
            after, outcome, reason = self.followed.take(news)
            if outcome == "fork":
                self._halt(reason)
            elif outcome == "gap":
                raise NetworkError("links are missing", found=reason)
            elif (after.held, after.entries) != (self.followed.held, self.followed.entries):
                await self._adopt(after)
            else:
                self.followed = after

    async def _adopt(self, after: Followed) -> None:
        """Apply a newer set: its refusals at once, its permissions once it is on disk."""
        newer = self._decider(after)
        before, self.followed = self.followed, after
        self._deciders = (*self._deciders, newer)
        self._decide_again(str(after.held.size))
        try:
            await asyncio.to_thread(after.save, self._folder, before)
        except OSError:
            self.followed = before  # an unsaved set is not adopted, but its refusals stay in force
            raise
        self._deciders = (self._decider(after),)
        if after.held.size != before.held.size:
            self._changed.set()

    async def _watching(self) -> None:
        closed = 0.0
        failures = FailureLog(_LOG, "decisions cannot be written yet", OSError)
        while True:
            now = self._clock()
            term = self._lease.term
            left = _WATCH_SECONDS if term is None or term.until() <= now else term.until() - now
            await asyncio.sleep(min(_WATCH_SECONDS, left))
            self._decide_again("time")
            if self._decision_log.pending:
                with failures:  # on failure the decisions stay pending, and their minute is not closed
                    await asyncio.to_thread(self._decision_log.write)
            if now - closed > _LONG_POLL and self._interval() is not None and not self._decision_log.pending:
                closed = now
                with contextlib.suppress(HubError):  # a full disk: the minutes stay open
                    await self._decision_log.close(self._posts, self._latest)

    async def _acknowledging(self) -> None:
        while True:
            await self._changed.wait()
            self._changed.clear()
            due, self._due, current = self._due, _PendingAck(), self.followed.held
            if due.tasks:
                await asyncio.wait(due.tasks, timeout=_CUT_SECONDS)
            interval = self._interval()
            if interval is None or not current.links:
                self._due.tasks |= due.tasks
                self._due.requests |= due.requests
                self._due.persons |= due.persons
                continue
            act = acknowledge(
                current,
                self._hub,
                streams_cut=len(due.requests),
                persons_refused=len(due.persons),
                clock=interval[0],
                now=Instant.now(),
            )
            statement = act.statement(Subject(f"{self._hub} {current.size}", current.head))
            try:
                await self._posts.post([statement], **{ACKNOWLEDGED: str(current.size).encode()})
            except HubError:  # a full disk: the next lease finds the set unacknowledged
                self._due.requests |= due.requests
                self._due.persons |= due.persons
                continue
            entry = Envelope.sign(statement, self._signer).to_bytes()
            with contextlib.suppress(MythosError):  # the acknowledgement reaches the log in any case
                await self._acknowledgements.post("/v1/acknowledge", entry, seconds=_REPLY_SECONDS)

    def _halt(self, reason: str) -> None:
        """Stop serving until an operator removes the file that records the reason."""
        self._lease = self._lease.halt(reason)
        self._decide_again("time")
        write_private(self._folder / _HALTED, reason.encode())
        _LOG.error("halted: %s", reason)


def _admission_decision(decision: access.Decision) -> Decision:
    effect = "allow" if decision.allowed else "refuse"
    return Decision(effect, decision.reason, decision.directive, decision.cite, decision.needs)


def _code(reply: bytes) -> str:
    try:
        document: Any = strict_json.loads(reply)
        return str(document["code"])[:80]
    except (ValueError, KeyError, TypeError):
        return "unreadable"
