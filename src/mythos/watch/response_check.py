"""Checks that the response which a hub sent says the words that the audit re-checks.

A receipt commits to both. If they could differ, a hub would show its auditor the licensed model's words, and
its tenant any others. The response is read as the tenant's checker reads it.
"""

from __future__ import annotations

from typing import Final

from mythos.client.receipts import dialect_of, json_object, read_request
from mythos.client.response_facts import ENDINGS
from mythos.client.response_layout import read_as_sent
from mythos.client.word_comparison import is_beginning_of
from mythos.errors import MalformedError
from mythos.watch.hub_client import Transcript
from mythos.watch.replay import Problem, is_before_0_6

_EARLIER_RELEASE: Final = "a hub before release 0.6.0 does not open what it sent, so upgrade the hub"


def response_problem(transcript: Transcript, *, may_be_old: bool = True) -> Problem | None:
    """Return what is wrong with a transcript's response, or None if it yields the committed answer.

    A withheld response is excused only if the hub `may_be_old`, and the receipt does not say otherwise.
    """
    try:
        if transcript.response is not None:
            return _compare(transcript, transcript.response)

        is_embedding = transcript.id.startswith("embd-")  # its receipt names no release
        if may_be_old and (is_embedding or is_before_0_6(transcript)):
            return Problem("incomplete", _EARLIER_RELEASE)
        return Problem("missing-transcript", "the hub does not open the response that it sent")
    except MalformedError:
        return Problem(
            "hidden-message", "the response cannot be read, or clients could read different words in it"
        )


def _compare(transcript: Transcript, response: bytes) -> Problem | None:
    """Return a problem if the response has other words than the answer, or lacks some of a finished one.

    A stream that ended early may hold only the beginning of the answer.
    """
    is_finished = str(json_object(transcript.engine).get("finish")) in ENDINGS

    if response:  # a hub that sends an error status commits to no bytes
        dialect = dialect_of(transcript.id)
        is_streamed = dialect.writer is not None and read_request(transcript.request).get("stream") is True
        parsed = read_as_sent(dialect, response, streamed=is_streamed)
        if parsed.answer == transcript.answer:
            return None

        has_ended_early = is_streamed and (parsed.failed or not is_finished)
        if not has_ended_early or not is_beginning_of(transcript.answer, parsed):
            return Problem("hidden-message", "the response has other words than the receipt")

    # A client that leaves does not get the last words. Otherwise this happens only when a disk is full.
    if is_finished:
        return Problem("missing-transcript", "the response lacks words of the finished answer")
    return None
