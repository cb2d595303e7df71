"""The engine's end of the socket to its front."""

import socket
import struct
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest

from mythos.engines import channel
from mythos.engines.channel import Channel
from mythos.engines.frames import FRESH, Decoder, encode

FRAMES = [{"kind": name} for name in ("first", "second", "third")]


@pytest.mark.parametrize("end", [b"", BlockingIOError()])
def test_frames_arrive_in_order_until_the_front_leaves_or_is_silent(end):
    data = b"".join(map(encode, FRAMES))
    engine = Channel(Mock(recv=Mock(side_effect=[data[:2], data[2:-1], data[-1:], end])))
    assert [engine.receive() for _ in range(4)] == [*FRAMES, None]


def test_only_a_frame_for_a_new_front_is_marked():
    engine = Channel(sock := Mock())

    engine.send(FRAMES[0])
    engine.send(FRAMES[1], fresh=True)

    assert sock.sendall.mock_calls == [call(encode(FRAMES[0])), call(FRESH + encode(FRAMES[1]))]


@pytest.mark.parametrize(("seconds", "timeval"), [(0, (0, 0)), (0.5, (0, 500_000)), (61.75, (61, 750_000))])
def test_the_wait_for_a_silent_front_keeps_its_fraction(seconds, timeval):
    Channel(sock := Mock()).expect(seconds)
    assert sock.setsockopt.call_args == call(
        socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("@ll", *timeval)
    )


def test_progress_is_reported_at_once_and_then_four_times_a_second(monkeypatch):
    sent = []
    report = Channel(SimpleNamespace(sendall=sent.append)).progress("decrypting")

    for eighth in range(5):
        monkeypatch.setattr(channel, "time", SimpleNamespace(monotonic=lambda now=100 + eighth / 8: now))
        report(eighth, 9)

    expected = [{"kind": "loading", "stage": "decrypting", "done": done, "total": 9} for done in (0, 2, 4)]
    assert Decoder().feed(b"".join(sent)) == expected
