"""Auditing a hub: re-check its answers against the original weights, and estimate what could have leaked.

`history` reads from the log what the hub committed to, and `audit` draws a sample of it. `hub_client` fetches
the transcripts of those receipts. `replay` re-checks each against the `reference`: `margins` measures every
token, and `acceptance` decides. For a stock engine (an unmodified server such as vLLM), `claims` compares its
log probabilities with those of `scorers`. `leak` adds up audits and usage statements over a model's life.
`watcher` runs audits and logs their verdicts, and `incidents` has what follows an alarm. `drift` checks the
end use.
"""
