"""The terms of a request for a grant, as facts that an approver's own rules can read.

Mythos computes them from the request, the log and the trust root. Nobody states them, except in the test
cases of a rule: otherwise an owner could claim a safeguard that its request lacks.
"""

from __future__ import annotations

from typing import Final

from mythos.regimes.facts import TERM_PREFIX, FactType

NO_LIMIT: Final = 2**53
"""The value of a limit that a request does not set. It is above every limit that one can set."""

_TERMS: Final = {
    "purpose": FactType(
        "choice", "What the hub may do with the weights", "重みの用途", one_of=("serve", "adapt", "export")
    ),
    "hub_country": FactType("country", "The hub's country in the trust root", "信頼ルートによるハブの所在国"),
    "attested": FactType("boolean", "The hub must attest its hardware", "ハードウェアの証明が必須"),
    "watermarked": FactType("boolean", "The weights are marked for this hub", "このハブ向けの透かし入り"),
    "days": FactType("number", "The length of the grant in days", "許諾の日数"),
    "lease_seconds": FactType("number", "The length of a lease in seconds", "リースの秒数"),
    "egress_bytes": FactType("number", "Bytes that the hub may send in a day", "1 日の送出バイト数の上限"),
    "parent_tokens": FactType(
        "number", "Daily tokens for one ultimate parent", "最終親会社ごとの 1 日の上限"
    ),
    "withholds_reasoning": FactType("boolean", "Raw reasoning is withheld", "生の推論過程を開示しない"),
    "withholds_logprobs": FactType("boolean", "Log probabilities are withheld", "対数確率を開示しない"),
    "organisations": FactType("number", "How many organisations a lease needs", "リースに必要な組織の数"),
    "own_consent": FactType(
        "boolean", "Every lease needs this approver, who may revoke", "リースにこの承認者の同意が必須"
    ),
    "compute_source": FactType(
        "choice",
        "Where the figure of compute comes from",
        "計算量の出所",
        one_of=("metered", "declared", "stated", "unknown"),
    ),
}

TERMS: Final = {f"{TERM_PREFIX}{name}": fact for name, fact in _TERMS.items()}
