"""Hardware attestation: the processor, rather than the host, reports what runs on a machine.

    certificates    chains up to the vendors' roots, revocation lists
    snp, tdx        reports of AMD SEV-SNP and quotes of Intel TDX
    nvidia, ocsp    reports of GPUs and their switches; the revocation status of their certificates
    manifests       NVIDIA's reference values, with which the signers of a platform compare its devices
    platforms       whether verified reports are of a machine that the trust root lists
    evidence        everything that a machine sends, bound to a grant, an engine and the approvers' nonces
    examiner        an approver issues nonces, and verifies the evidence against the trust root
    machine, nscq   a host reads the evidence from its own hardware

Nothing is parsed before its signature is verified. Callers pass in the time; verification needs no network.
"""

from typing import TYPE_CHECKING

from mythos._base.lazy import lazy_imports

if TYPE_CHECKING:
    from mythos.custody.hardware.evidence import SHOW, Examined, Makers, Proven, Prover, examined
    from mythos.custody.hardware.examiner import Examiner
    from mythos.custody.messages import LIMIT, release_about, renewal_about
else:
    __getattr__, __dir__ = lazy_imports(__name__)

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
