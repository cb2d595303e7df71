"""A story whose statements become trusted acts at once, for tests of what is made of a verified log."""

from dataclasses import dataclass, field, replace

from tests.dossier.conftest import KEYS, ORGANISATIONS, WEIGHTS, Story, digest

from mythos.dossier.acts import Act
from mythos.dossier.build import Dossier
from mythos.dossier.passport import WitnessQuorum, fold
from mythos.evidence.statement import Subject


@dataclass
class Verified(Story):
    """It begins with the trust root. `distrust` is given to the next acts."""

    acts: list[Act] = field(default_factory=list)
    distrust: str = ""

    def __post_init__(self):
        self.trust()

    def add(self, act, signer, body, *subjects, version=1):
        self.clock = self.clock.plus(60)
        index = len(self.acts)
        about = subjects or (Subject(self.name, WEIGHTS),)
        by = (KEYS[signer].id,), (ORGANISATIONS[signer],)
        self.acts.append(Act(index, digest(f"leaf {index}"), act, about, body, *by, self.distrust))
        return str(self.acts[-1].leaf)

    def amend(self, **fields):
        """Change fields of the newest statement, and return its index."""
        self.acts[-1] = replace(self.acts[-1], predicate=self.acts[-1].predicate | fields)
        return self.acts[-1].index

    def request(self, *, place=(), **options):
        request = super().request(**options)
        return request | {"hub": request["hub"] | dict(place)}

    def passport(self, later=0, weights=WEIGHTS, **options):
        """The passport as witnessed some seconds after the newest act."""
        return fold(self.acts, weights, WitnessQuorum(self.clock.plus(later), ("witness",)), **options)

    def dossier(self, later=0, problems=()):
        return Dossier(self.passport(later), "log", b"{}", {}, problems)
