"""A front that sends prepared frames, and a stand-in for the custodian of an engine."""

from unittest.mock import Mock


class Front:
    """The channel of an engine whose front sends `frames`, and then goes away."""

    def __init__(self, *frames):
        self.frames = list(frames)
        self.sent = []
        self.expect = Mock()
        self.progress = Mock()

    def receive(self):
        return self.frames.pop(0) if self.frames else None

    def send(self, frame, *, fresh=False):
        self.sent.append(frame | {"fresh": True} if fresh else frame)


class Inline:
    """A thread that does all its work when it is started."""

    def __init__(self, target, args=(), daemon=False):
        self.start = lambda: target(*args)


def leased(*seconds):
    """A custodian that reports these remaining seconds in turn, or raises them."""
    custodian = Mock()
    custodian.remaining.side_effect = seconds
    custodian.hello.return_value = {"publicKey": "key"}
    custodian.held.return_value = {"request": "digest"}
    return custodian
