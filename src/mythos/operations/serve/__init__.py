"""Put a hub together from a home's settings, and run it.

`config` joins options and file, `backend` chooses what answers, and `run` wires it to `directives`, `data`,
`embeddings` and `site`.
"""
