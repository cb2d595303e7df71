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
        """Score a text. Its fingerprint is keyed, so only a holder of `key` can test a guess at the text."""
        vector = self._encoder.embed(text)
        score = self.classifier.score(vector, self._topics)
        topic = self._topics.nearest(vector)

        normalised = excerpt(text).casefold().encode()
        fingerprint = hmac.digest(key, b"text\0" + normalised, "sha256")[:8].hex()
        return ScoredRequest(score, fingerprint, topic)


@dataclass(slots=True)
class Monitor:
    """A detector for each tenant, and one for the hub that finds work which is spread over many tenants."""

    tenants: dict[str, Detector] = field(default_factory=dict[str, Detector])
    hub: Detector = field(default_factory=Detector)

    def add(self, request: ScoredRequest, use: str) -> Alarm | None:
        """Test a request with its tenant's detector, and then with the hub's; return the alarm, if any.

        A topic that the end use `use` covers is ignored. After an alarm, its detector tests nothing until a
        person has reviewed it. A tenant's alarm also resets the hub's sums, to which its requests had added.
        """
        if request.topic in COVERED[use]:
            return None

        detector = self.detector(request.tenant)
        if crossed := detector.add(request):
            test, run = crossed
            detector.hold(run)
            self.hub.restart()
            return Alarm(request.tenant, use, test, run.length, run.strongest)

        # What a person has been told about one tenant must not come back as an alarm about the hub.
        if not detector.testing or detector.harmless:
            return None
        return self._add_to_hub(request)

    def _add_to_hub(self, request: ScoredRequest) -> Alarm | None:
        """Test all tenants together. A run that is mostly one tenant's is left to that tenant's detector."""
        crossed = self.hub.add(request)
        if crossed is None:
            return None

        test, run = crossed
        suspects_by_tenant = Counter(suspect.tenant for suspect in run.strongest)
        if max(suspects_by_tenant.values()) > len(run.strongest) / 2:
            self.hub.restart()
            return None

        self.hub.hold(run)
        return Alarm(None, "their declared", test, run.length, run.strongest)

    def detector(self, tenant: str | None) -> Detector:
        """Return the hub's detector for None, or else the tenant's, which is created if need be.

        Beyond `_MOST_TENANTS`, the tenant that has been silent for longest is forgotten.
        """
        if tenant is None:
            return self.hub

        detector = self.tenants.pop(tenant, None) or Detector()
        self.tenants[tenant] = detector  # the most recent comes last

        if len(self.tenants) > _MOST_TENANTS:
            longest_silent = next(iter(self.tenants))
            del self.tenants[longest_silent]
        return detector
