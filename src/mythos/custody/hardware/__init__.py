"""Hardware attestation: the processor, rather than the host, reports what runs on a machine.

    certificates    chains up to the makers' roots, revocation lists
    snp, tdx        reports of AMD SEV-SNP and quotes of Intel TDX
    nvidia, ocsp    reports of GPUs and their switches; NVIDIA's word on their certificates
    platforms       whether verified reports are of a machine that the trust root lists
    evidence        all that a machine shows, bound to a grant, an engine and the approvers' nonces
    examiner        an approver asks, and judges the answer by the trust root
    machine, nscq   a host reads the evidence from its own hardware

Nothing is parsed before its signature holds, time is an argument, and a verifier fetches nothing.
"""

from mythos.custody.hardware.evidence import (
    LIMIT,
    SHOW,
    Examined,
    Makers,
    Proven,
    Prover,
    examined,
    release_about,
    renewal_about,
)
from mythos.custody.hardware.examiner import Examiner

__all__ = [
    "LIMIT",
    "SHOW",
    "Examined",
    "Examiner",
    "Makers",
    "Proven",
    "Prover",
    "examined",
    "release_about",
    "renewal_about",
]
