"""Follow each tenant's requests, and all of them together."""

from __future__ import annotations

import hmac
from collections import Counter
from dataclasses import dataclass, field
from typing import Final

from mythos.watch.drift.classifier import Classifier
from mythos.watch.drift.detector import Detector, ScoredRequest
from mythos.watch.drift.encoder import Encoder, excerpt
from mythos.watch.drift.evidence import Alarm
from mythos.watch.drift.topics import COVERED, Topics

_MOST_TENANTS: Final = 10_000


class Scorer:
    """Reduces a request to a score, a topic and a fingerprint."""

    def __init__(self, encoder: Encoder, classifier: Classifier) -> None:
        classifier.check(encoder)
        self.classifier = classifier
        self._encoder = encoder
        self._topics = Topics(encoder)

    def score(self, text: str, key: bytes = b"") -> ScoredRequest:
        """Score a text. Without `key`, nobody can test a guess at the text against its fingerprint."""
        vector = self._encoder.embed(text)
        fingerprint = hmac.digest(key, b"text\0" + excerpt(text).casefold().encode(), "sha256")[:8].hex()
        return ScoredRequest(
            self.classifier.score(vector, self._topics), fingerprint, self._topics.nearest(vector)
        )


@dataclass(slots=True)
class Monitor:
    """A detector for each tenant, and one for the hub that finds work which is spread over many tenants."""

    tenants: dict[str, Detector] = field(default_factory=dict[str, Detector])
    hub: Detector = field(default_factory=Detector)

    def add(self, request: ScoredRequest, use: str) -> Alarm | None:
        """Take the next request of a tenant with this end use."""
        if request.topic in COVERED[use]:
            return None
        own = self.detector(request.tenant)
        if crossed := own.add(request):
            test, run = crossed
            own.hold(run)
            self.hub.restart()
            return Alarm(request.tenant, use, test, run.length, run.strongest)
        # What a person has been told about one tenant must not come back as an alarm about the hub.
        if own.testing and not own.harmless and (crossed := self.hub.add(request)):
            test, run = crossed
            if 2 * max(Counter(one.tenant for one in run.strongest).values()) <= len(run.strongest):
                self.hub.hold(run)
                return Alarm(None, "their declared", test, run.length, run.strongest)
            self.hub.restart()
        return None

    def detector(self, tenant: str | None) -> Detector:
        """The detector of a tenant; the hub's for None."""
        if tenant is None:
            return self.hub
        self.tenants[tenant] = self.tenants.pop(tenant, None) or Detector()
        if len(self.tenants) > _MOST_TENANTS:
            del self.tenants[next(iter(self.tenants))]  # the one that has been silent longest
        return self.tenants[tenant]
