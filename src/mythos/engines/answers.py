"""Answer `generate` frames, each in a thread of its own, and send what the model writes to the front."""

from __future__ import annotations

import threading
import time
from typing import Final

from mythos.engines.channel import Channel
from mythos.engines.frames import Frame, join_deltas
from mythos.engines.generation import Delta, Failure, Finish, Generator, Reading

_GATHER_SECONDS: Final = 0.05
"""An answer sends one frame per period of this length; further tokens wait for the next period.

All answers share the periods, so the front wakes once for all of them. Waking is expensive, because the model
has evicted the front from the CPU's caches by then.
"""


class Answers:
    """The answers that an engine is generating. At most `slots` of them use the model at once."""

    def __init__(self, channel: Channel, slots: int) -> None:
        self._channel = channel
        self._slots = threading.BoundedSemaphore(slots)
        self._cancellations: dict[str, threading.Event] = {}  # by the id of each unfinished request

    def start(self, model: Generator, frame: Frame) -> None:
        """Begin to answer a `generate` frame, and return at once."""
        cancelled = threading.Event()
        self._cancellations[frame["id"]] = cancelled

        thread = threading.Thread(target=self.generate, args=(model, frame, cancelled), daemon=True)
        thread.start()

    def cancel(self, request_id: str) -> None:
        """Stop the answer to a request, unless it has ended already."""
        cancelled = self._cancellations.get(request_id)
        if cancelled is not None:
            cancelled.set()

    def cancel_all(self) -> None:
        """Stop every answer that has not ended, because the front that waited for them is gone."""
        for cancelled in list(self._cancellations.values()):  # a copy, since ending answers remove theirs
            cancelled.set()

    def generate(self, model: Generator, frame: Frame, cancelled: threading.Event) -> None:
        """Wait for a slot, and send all frames of one answer. The last is `done` or `failed`."""
        request_id = frame["id"]
        sender = _Sender(self._channel, request_id, cancelled)

        try:
            with self._slots:
                if cancelled.is_set():  # the client left while the request waited for a slot
                    outcome = Finish("cancelled", 0, 0)
                else:
                    outcome = model.generate(frame["api"], frame["body"], sender.emit)
            sender.flush()
        except BaseException as error:  # noqa: BLE001 (one request's failure is not the engine's)
            outcome = Failure("engine_failure", type(error).__name__)

        self._cancellations.pop(request_id, None)
        self._channel.send(_last_frame(request_id, outcome))


class _Sender:
    """Sends the `started` and `delta` frames of one answer."""

    def __init__(self, channel: Channel, request_id: str, cancelled: threading.Event) -> None:
        self._channel = channel
        self._request_id = request_id
        self._cancelled = cancelled

        self._has_started = False
        self._unsent: list[Frame] = []
        self._next_period_at = 0.0

    def emit(self, event: Delta | Reading) -> bool:
        """Take an event from the model, and tell the model whether it should stop."""
        if self._cancelled.is_set():
            return True

        if not self._has_started:
            self._has_started = True
            prompt_tokens = event.tokens if isinstance(event, Reading) else 0
            self._channel.send({"kind": "started", "id": self._request_id, "promptTokens": prompt_tokens})

        if isinstance(event, Delta):
            self._unsent.append(_delta_frame(self._request_id, event))
            is_embedding = event.generated is None  # embeddings are too large to join
            if is_embedding or time.monotonic() >= self._next_period_at:
                self.flush()

        return self._cancelled.is_set()

    def flush(self) -> None:
        """Send the deltas that are waiting as one frame."""
        if not self._unsent:
            return

        self._channel.send(join_deltas(self._unsent))
        self._unsent = []

        # Periods are counted on the clock, not from this frame, so that all answers wake the front together.
        period = time.monotonic() // _GATHER_SECONDS
        self._next_period_at = (period + 1) * _GATHER_SECONDS


def _delta_frame(request_id: str, delta: Delta) -> Frame:
    """Return the frame that brings one piece of an answer to the front. Unused fields are left out."""
    frame: Frame = {"kind": "delta", "id": request_id, "text": delta.text}
    if delta.generated is not None:
        frame["generated"] = delta.generated
    if delta.tokens is not None:
        frame["tokens"] = delta.tokens
    if delta.logprobs is not None:
        frame["logprobs"] = delta.logprobs
    if delta.reasoning:
        frame["reasoning"] = delta.reasoning
    return frame


def _last_frame(request_id: str, outcome: Finish | Failure) -> Frame:
    """Return the frame that ends an answer: `done` with its counts of tokens, or `failed`."""
    if isinstance(outcome, Failure):
        return {"kind": "failed", "id": request_id, "code": outcome.code, "message": outcome.message}

    frame: Frame = {
        "kind": "done",
        "id": request_id,
        "finish": outcome.reason,
        "promptTokens": outcome.prompt_tokens,
        "completionTokens": outcome.completion_tokens,
        "cachedTokens": outcome.cached_tokens,
    }
    if outcome.reasoning_tokens:
        frame["reasoningTokens"] = outcome.reasoning_tokens
    if outcome.stop:
        frame["stop"] = outcome.stop
    return frame
