# Refusals that bench/refusals.py can remove without any change in behaviour, under the reason why.

Only a subclass is ever used, and it overrides this method:
  - "evidence/prover.py ProofBuilder._node: at the end"
Ed25519 verification refuses a signature of another length too:
  - "evidence/statement.py Envelope.verify: or len(signature) != _SIGNATURE_BYTES"
Without a blank line the text is empty, which the next operand refuses:
  - "evidence/note.py Note.parse: or not blank"
The verifier key that is made next refuses a 32-byte key of any other type:
  - "evidence/note.py SigningKey.__post_init__: or self.kind not in {NOTE, COSIGNATURE}"
A root of format 1 names no witness's organisation, so its notice was refused just before:
  - "evidence/trust_rotation.py _is_agreed: or not before.has_format_2"
Without a trust root no entry is admitted, so the other operand or an earlier check refuses. The operand is there for the type checker:
  - "custody/grant.py _check_signer: or trust is None"
  - "custody/pod/state_key.py _open_answer: or record.trust is None"
Without a grant there is no share to match, which the next operand refuses:
  - "custody/approver.py Approver.deposit: or grant is None"
An empty key is no key of the hub, so this only saves a look-up:
  - "hub/http/auth.py Authenticator.of_key: if not key"
The check of replicas refuses a request without an opening, with the same code:
  - "custody/approval.py _check_limits: or not request.max_opens"
With the right signer, `verify` either returns that signer or raises. The call is the check, and vectors with forged signatures test it:
  - "custody/release.py require_from_hub: if envelope.verify([hub_key]) != (hub_key.id,)"
The paths must equal the names in the weights' manifest, which were checked when that was read:
  - "custody/sealed.py _parse_file: call check_names([path])"
The next check asks the policy about the same witnesses again, and refuses with the same code:
  - "evidence/verify_common.py _check_cosignatures: if not policy.met(policy_witnesses)"
The disk was marked as failed on the line before, so the write that follows raises the same error:
  - "custody/pod/roots.py Root.write: if len(text) > _HEADER_LIMIT"
