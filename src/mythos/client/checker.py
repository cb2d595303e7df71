"""Fetch and judge the receipt of every relayed answer, and decide whether further prompts may be relayed.

Only evidence that the hub lied stops the relay permanently. An overdue receipt pauses it for a limited time.
Then its answer is stored as not proven, and the receipt is still asked for, less often.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

from mythos._base.files import write_atomic
from mythos.client.connection import HubConnection, Requirements, retry_after
from mythos.client.exchange import Exchange, NotKnownYet, Unproven
from mythos.client.memory import BodyMemory, HeldBytes
from mythos.client.proofs import ProofStore
from mythos.client.receipts import VerifiedAnswer
from mythos.client.verdicts import judge
from mythos.errors import EvidenceError, MythosError
from mythos.evidence.policy import Policy
from mythos.hub.protocol.errors import ApiError, Problem

FIRST_POLL: Final = 0.5
"""Seconds after an answer at which a quiet hub has its receipt."""
HOLD: Final = 10.0
"""Seconds for which a request waits for a pause to end, before it is refused."""
PENALTY: Final = 1.0
"""Seconds of the pause after an answer that could not be checked. It doubles each time within an hour."""
_LONGEST_WAIT: Final = 15.0
_LONGEST_WAIT_AFTER_GIVING_UP: Final = 300.0
_ASKED_FOR: Final = 7 * 86_400.0
"""Seconds for which a receipt that was given up is still asked for: a hub's default retention."""
_POLLS: Final = 8
_KEYS: Final = 64
_JUDGED_BYTES: Final = 32 << 20
"""The size of the stored exchanges that are read and judged at once."""


@dataclass(slots=True)
class _DueReceipt:
    """A receipt that the hub has promised, and that has not been judged yet.

    Attributes:
        since: when its answer ended, in POSIX seconds.
        unsaved: the exchange, until it is on the disk; `held` is its room in memory.
        denied: the callers whose keys the hub does not accept for it.
        tried: whether this run has had a key to ask for it.
        overdue_since: when it began to pause the relay, in POSIX seconds.
        given_up: its answer is stored as not proven, so it pauses nobody.
    """

    id: str
    caller: str
    since: float
    unsaved: Exchange | None = None
    held: HeldBytes | None = None
    reason: str = "the hub has not been asked yet"
    denied: set[str] = field(default_factory=set[str])
    tried: bool = False
    needs_answer: bool = False
    overdue_since: float | None = None
    given_up: bool = False
    wake: asyncio.Event = field(default_factory=asyncio.Event)

    def pauses(self, caller: str) -> bool:
        """Tell whether this receipt, once overdue, holds back a caller. Another tenant's does not."""
        return caller == self.caller or caller not in self.denied


class _PollGate:
    """Lets one request at a time ask a hub process while it says that receipts are not ready."""

    def __init__(self) -> None:
        self.lock, self.slots = asyncio.Lock(), asyncio.Semaphore(_POLLS)
        self.closed_until: float | None = 0.0


class ReceiptChecker:
    """Takes each answer to its verdict. Proven ones go to the callback `verified`, all others to `log`."""

    def __init__(
        self,
        connection: HubConnection,
        requirements: Requirements,
        proofs: ProofStore,
        verified: Callable[[VerifiedAnswer], None],
        log: logging.Logger,
    ) -> None:
        self._connection, self._requirements, self.proofs = connection, requirements, proofs
        self._verified, self._log, self._policy = verified, log, requirements.policy
        self.failure: MythosError | None = None
        self.stopped = asyncio.Event()
        self._keys: dict[str, Mapping[str, str]] = {}
        self._due: dict[str, _DueReceipt] = {}
        self._overdue: dict[str, _DueReceipt] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._gates: defaultdict[str, _PollGate] = defaultdict(_PollGate)
        self._changed = asyncio.Event()
        self._judging = BodyMemory(_JUDGED_BYTES)
        self._penalty = self._penalised_at = 0.0
        self._unproven = 0  # answers whose transcript or pending file was erased before their check
        self._newest_judged = 0.0  # when the newest answer ended whose receipt has come
        for name, caller, since in proofs.left_over():
            self._start(_DueReceipt(name, caller, since, given_up=proofs.is_given_up(name)))
        if self._due:
            log.warning(
                "NOT KNOWN YET: %d earlier answers are checked when an API key is used", len(self._due)
            )

    def note_key(self, caller: str, key: Mapping[str, str]) -> None:
        """Remember an API key, in memory only. Any key of a tenant can fetch that tenant's receipts."""
        is_new = self._keys.pop(caller, None) is None
        self._keys[caller] = key
        if len(self._keys) > _KEYS:
            del self._keys[next(iter(self._keys))]
        for due in self._due.values() if is_new else ():
            due.wake.set()

    def knows(self, name: str) -> bool:
        """Tell whether the hub has used this receipt id before."""
        return name in self._due or self.proofs.has(name)

    def follow(self, exchange: Exchange, held: HeldBytes) -> None:
        """Store an exchange that has ended, and check it when its receipt comes."""
        self._start(_DueReceipt(exchange.id, exchange.caller, time.time(), exchange, held))

    async def admit(self, caller: str) -> None:
        """Wait until a caller's prompt may be relayed; raise `ApiError` if that takes over `HOLD`."""

        def overdue() -> list[_DueReceipt]:
            return [due for due in self._overdue.values() if due.pauses(caller)]

        for due in overdue()[:_POLLS]:
            due.wake.set()
        if not await self._wait(lambda: not overdue(), HOLD):
            due = overdue()[0]
            raise _paused(
                f"The receipt of {due.id} is overdue: {due.reason}. Relaying goes on when it comes, or "
                f"within {self._requirements.patience:g} s, with that answer kept as NOT PROVEN.",
                retry=5,
            )
        if (left := self._penalised_at + self._penalty - time.time()) > HOLD:
            raise _paused("The hub has repeatedly left answers that cannot be checked.", retry=int(left))
        await asyncio.sleep(max(left, 0))

    async def before_erasure(self, name: str) -> None:
        """Return once a receipt has been judged, which is impossible after its transcript is erased."""
        if name in self._due:
            self._due[name].wake.set()
        if not await self._wait(lambda: name not in self._due, HOLD):
            message = "mythos connect has not checked this answer yet, and could not after its erasure."
            raise ApiError(Problem(409, message, "receipt_pending", retry=5))

    def caught(self, error: MythosError, name: str) -> None:
        """Stop relaying permanently, because there is evidence that the hub lied."""
        line = f"{name[:80]!r}: {error} [{error.code}]" if name else f"{error} [{error.code}]"
        self._log.error("FAILED, nothing more is relayed: %s", line)
        if self.failure is None:
            self.failure = error
            self.stopped.set()
            with contextlib.suppress(OSError):  # on a full disk, this process still remembers
                write_atomic(self.proofs.alarm, f"{line}\n".encode())

    async def finish(self) -> None:
        """Wait until every receipt is judged or overdue. The overdue ones stay stored for the next run.

        Raises:
            EvidenceError: the hub was caught lying, or a receipt has not come.
        """

        def is_over() -> bool:
            waiting = (due for due in self._due.values() if due.id not in self._overdue)
            return not self._keys or all(due.given_up for due in waiting)

        if not is_over():
            self._log.info("waiting for %d receipts", len(self._due))
        await self._wait(is_over, None)
        missing = sum(due.tried and due.overdue_since is not None for due in self._due.values())
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        if self.failure is not None:
            raise self.failure
        if missing or self._unproven:
            raise EvidenceError(
                "some answers are not proven",
                found=f"{missing} receipts overdue, {self._unproven} erased before they were checked",
                advice="The next run asks for the overdue receipts again." if missing else "",
                code="receipt_missing",
            )

    async def _wait(self, condition: Callable[[], bool], seconds: float | None) -> bool:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while not condition():
                    self._changed.clear()
                    await self._changed.wait()
        return condition()

    def _start(self, due: _DueReceipt) -> None:
        self._due[due.id] = due
        task = asyncio.create_task(self._check(due))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _mark_overdue(self, due: _DueReceipt) -> None:
        if due.id not in self._overdue and not due.given_up:
            self._overdue[due.id] = due
            due.overdue_since = time.time()
            due.wake.set()
            self._log.warning("NOT KNOWN YET, and relaying pauses: %s: %s", due.id, due.reason)
            self._changed.set()

    async def _check(self, due: _DueReceipt) -> None:
        left = min(due.since - time.time(), 0) + self._requirements.patience
        deadline, pause = asyncio.get_running_loop().call_later(left, self._mark_overdue, due), FIRST_POLL
        try:
            while not await self._attempt(due):
                if self._stays_away(due):
                    await self._give_up(due)
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(pause):  # `wait_for` can swallow a cancellation
                        await due.wake.wait()
                pause = min(2 * pause, self._longest_wait(due))
        finally:
            deadline.cancel()
        del self._due[due.id]
        self._overdue.pop(due.id, None)
        self._changed.set()

    def _longest_wait(self, due: _DueReceipt) -> float:
        if due.given_up:
            return _LONGEST_WAIT_AFTER_GIVING_UP
        if due.denied or not due.tried:
            return _LONGEST_WAIT
        return min(5.0, self._requirements.patience / 4)

    def _stays_away(self, due: _DueReceipt) -> bool:
        """Tell whether to stop pausing for an overdue receipt.

        If later receipts have come, the hub works and has lost this one, as with a replica that was killed.
        Otherwise no answer can be checked now, and the pause lasts as long again as the wait did.
        """
        if due.overdue_since is None or due.given_up or due.unsaved is not None or not due.tried:
            return False
        is_paused_enough = time.time() - due.overdue_since >= self._requirements.patience
        return is_paused_enough or self._newest_judged > due.since

    async def _give_up(self, due: _DueReceipt) -> None:
        reason = f"its receipt has not come: {due.reason}"
        try:
            with await self._room_to_read(due):
                await asyncio.to_thread(self.proofs.give_up, due.id, f"not proven: {reason}")
        except (OSError, MythosError):  # the evidence is not stored, so the pause goes on
            return

        due.given_up = True
        del self._overdue[due.id]
        self._penalise(due)
        self._changed.set()
        self._log.warning("NOT PROVEN: %s: %s. The answer is kept, and checked if it comes.", due.id, reason)

    async def _room_to_read(self, due: _DueReceipt) -> HeldBytes:
        """Wait until a stored exchange may be read. The receipts of many arrive in one batch."""
        held = HeldBytes(self._judging)
        await held.grow_to(self.proofs.unjudged_file(due.id).stat().st_size)
        return held

    def _penalise(self, due: _DueReceipt) -> None:
        """Pause for an unchecked answer. Those from before the last pause belong to the same incident."""
        if due.since > self._penalised_at:
            again = time.time() - self._penalised_at < 3600
            self._penalty = min(2 * self._penalty if again else PENALTY, self._requirements.patience)
            self._penalised_at = time.time()

    async def _attempt(self, due: _DueReceipt) -> bool:
        """Try to reach a verdict, and tell whether nothing more is to be done."""
        due.wake.clear()
        try:
            if due.unsaved is not None:
                await asyncio.to_thread(self.proofs.add_pending, due.unsaved)
                due.unsaved, due.tried = None, True
                if due.held is not None:
                    due.held.release()
                await asyncio.sleep(FIRST_POLL)
            if not self.proofs.unjudged_file(due.id).exists():
                self._log.warning("NOT PROVEN: %s cannot be checked, since its file is gone", due.id)
                self._unproven += not due.given_up
                return True
            if due.given_up and time.time() - due.since > _ASKED_FOR:
                self.proofs.stop_asking(due.id)
                return True
            if (reply := await self._fetch(due)) is None:
                return False
            with await self._room_to_read(due):
                await self._settle(due, *reply)
        except NotKnownYet as unknown:
            due.reason = str(unknown)
            if unknown.needs_answer and not due.needs_answer:
                due.needs_answer = True
                return await self._attempt(due)
            self._reread_policy()
            self._mark_overdue(due)
            return False
        except Exception as error:  # noqa: BLE001 (an answer that cannot be checked pauses the relay)
            cause = error.strerror if isinstance(error, OSError) else None
            due.reason = f"this machine could not check or store it ({cause or type(error).__name__})"
            self._mark_overdue(due)
            return False
        return True

    async def _fetch(self, due: _DueReceipt) -> tuple[int, bytes] | None:
        """Return the hub's receipt (200) or erasure (410). Other keys are tried if the caller's own fails."""
        # A key that was denied is tried again, last, because the denial may have come from a passing fault.
        others = sorted(
            (key for key in reversed(self._keys) if key != due.caller), key=due.denied.__contains__
        )
        for caller in (due.caller, *others):
            if (key := self._keys.get(caller)) is None:
                continue
            due.tried = True
            try:
                status, body = await self._poll(due, key)
            except (OSError, MythosError) as error:
                due.reason = f"the hub cannot be reached ({str(error) or type(error).__name__})"
                return None
            if status == 200 or (status == 410 and b'"receipt_erased"' in body):
                return status, body
            due.reason = "it is not witnessed yet" if status == 202 else f"the hub answers HTTP {status}"
            if status not in {401, 403, 451} and (status != 404 or caller == due.caller):
                if status == 202:
                    due.denied.discard(caller)
                return None
            due.denied.add(caller)
            self._changed.set()
        return None

    async def _poll(self, due: _DueReceipt, key: Mapping[str, str]) -> tuple[int, bytes]:
        """Ask for a receipt. Many arrive in one batch, so one request polls while the others wait."""
        gate, loop = self._gates[due.id.partition("-r")[2]], asyncio.get_running_loop()

        async def ask() -> tuple[int, bytes]:
            path = f"/v1/receipts/{due.id}" + "?answer=true" * due.needs_answer
            wait: float | None = FIRST_POLL
            try:
                response, body = await self._connection.get(path, key)
                wait = (retry_after(response) or FIRST_POLL) if response.status == 202 else None
                return response.status, body
            finally:
                longest = min(_LONGEST_WAIT, self._requirements.patience / 4)
                gate.closed_until = wait and loop.time() + min(wait, longest)

        async with gate.slots:
            async with gate.lock:
                if gate.closed_until is not None:
                    await asyncio.sleep(gate.closed_until - loop.time())
                    return await ask()
            return await ask()

    async def _settle(self, due: _DueReceipt, status: int, body: bytes) -> None:
        exchange = await asyncio.to_thread(self.proofs.read_unjudged, due.id)
        verdict: VerifiedAnswer | Unproven
        if status == 410:
            verdict = Unproven(
                "the hub says that it was erased before its receipt was fetched", unchecked=True
            )
        else:
            try:
                verdict = await asyncio.to_thread(judge, exchange, body, self._policy)
            except EvidenceError as lie:
                self.caught(lie, due.id)
                await asyncio.to_thread(self.proofs.settle, exchange, f"failed: {lie.code}", body)
                return
        words = "proven" if isinstance(verdict, VerifiedAnswer) else f"not proven: {verdict.reason}"
        await asyncio.to_thread(self.proofs.settle, exchange, words, body)
        if status == 200:
            self._newest_judged = max(self._newest_judged, due.since)
        if isinstance(verdict, VerifiedAnswer):
            self._verified(verdict)
            return
        self._unproven += status == 410
        if verdict.unchecked and not due.given_up:
            self._penalise(due)
        self._log.warning("NOT PROVEN: %s: %s", due.id, verdict.reason)

    def _reread_policy(self) -> None:
        """Read the policy again, since the tenant replaces it when the log or a witness has a new key."""
        if (file := self._requirements.policy_file) is not None:
            with contextlib.suppress(OSError, MythosError):
                self._policy = Policy.parse(file.read_bytes())


def _paused(reason: str, *, retry: int) -> ApiError:
    message = f"mythos connect has paused, and did not send the request. {reason}"
    return ApiError(Problem(503, message, "receipt_missing", kind="service_unavailable", retry=retry))
