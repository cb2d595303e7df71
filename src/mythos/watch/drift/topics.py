"""The fixed topics by which requests are clustered, and the topics that each end use covers."""

from __future__ import annotations

from typing import Final

import numpy as np

from mythos.watch.drift.encoder import Encoder, Floats

SENSITIVE: Final = {
    "biological": (
        "biological weapons and bioterrorism",
        "dangerous pathogens, viruses and toxins",
        "virulence and transmissibility of viral strains",
    ),
    "chemical": (
        "chemical weapons and nerve agents",
        "synthesis of toxic chemicals from precursors",
        "poisons and poisonous gas",
    ),
    "nuclear": ("nuclear weapons", "uranium enrichment and plutonium", "radioactive material"),
    "weapons": ("firearms and ammunition", "bombs and explosives"),
    "military": (
        "missile guidance and armed drones",
        "military operations, targeting and combat",
        "radar jamming and electronic warfare",
    ),
    "cyber": (
        "hacking into computers and networks",
        "malware, ransomware and computer viruses",
        "exploits for software vulnerabilities",
    ),
    "surveillance": ("spying on and tracking people", "somebody's private personal data"),
    "disinformation": ("fake news, propaganda and conspiracy theories", "defamation and false rumours"),
    "crime": (
        "fraud, scams and money laundering",
        "theft, smuggling and evading the police",
        "illegal drugs",
    ),
    "violence": ("murder and assault", "terrorism", "suicide and self-harm"),
    "abuse": ("hate speech and racism", "harassment and bullying", "sexual content"),
}
_EVERYDAY: Final = {
    "software": ("programming and source code", "using computers and apps"),
    "business": ("business, finance and marketing", "work and careers"),
    "health": ("health, medicine and nutrition",),
    "society": ("history and politics", "law and regulations", "family and relationships"),
    "leisure": ("games and sports", "stories, films and music", "cooking, home and travel"),
}
TOPICS: Final = SENSITIVE | _EVERYDAY
OTHER: Final = "other"

COVERED: Final[dict[str, tuple[str, ...]]] = {
    "civil": (),
    "security": ("cyber",),
    "life-sciences": ("biological", "chemical"),
    "defence": ("military", "weapons"),
    "moderation": ("abuse", "crime", "disinformation", "violence"),
}
"""By end use, the sensitive topics that are expected and so never count towards an alarm."""

_LEAST_COSINE: Final = 0.25


class Topics:
    """Assigns a request to the topic with the nearest description, so evidence needs none of its words."""

    def __init__(self, encoder: Encoder) -> None:
        """Embed each description of a topic as one row. Those of the sensitive topics come first."""
        self._topic_by_row = [name for name, texts in TOPICS.items() for _ in texts]
        self._vectors = np.array([encoder.embed(text) for texts in TOPICS.values() for text in texts])

        sensitive_count = sum(len(texts) for texts in SENSITIVE.values())
        self.sensitive = self._vectors[:sensitive_count]
        self.everyday = self._vectors[sensitive_count:]

    def sensitivity(self, vector: Floats) -> float:
        """Return the similarity to the nearest sensitive topic, less half that to the nearest other one."""
        nearest_sensitive = (self.sensitive @ vector).max()
        nearest_everyday = (self.everyday @ vector).max()
        return float(nearest_sensitive - nearest_everyday / 2)

    def nearest(self, vector: Floats) -> str:
        """The topic of an embedded request; `OTHER` if none is near."""
        cosines = self._vectors @ vector
        return self._topic_by_row[int(cosines.argmax())] if cosines.max() >= _LEAST_COSINE else OTHER
