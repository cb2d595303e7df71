"""A tenant's side: hold an answer against its question, the weights, the country and the witnessed log.

    policy = Path("trust.policy").read_bytes()
    proof = verify_answer(receipt, policy, request=sent, response=received, countries=["JP"])

`answers` reads a response back into the bytes that a receipt commits to, and `receipts` is the check.
`proxy` makes it for every answer that passes through (`mythos connect`), and `proofs` keeps the evidence.
`attested` has the hub prove its TLS key before anything is said to it.
"""

from mythos.client.receipts import VerifiedAnswer, verify_answer

__all__ = ["VerifiedAnswer", "verify_answer"]
