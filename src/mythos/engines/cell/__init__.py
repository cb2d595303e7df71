"""The cell: an unmodified inference server behind walls, with the plain weights as read-only files.

    front --frames--> custodian (keys, lease) --HTTP, on a loopback of their own--> vllm serve /model

`client` is the front's side. A `warden` starts the `custodian`, and says when all that it started is gone.
The custodian checks the `installation` that the grant's recipe names, raises the `walls`, shows the weights
(`folder`, `plainfs`), runs the `server` with its `devices`, and builds every request to it (`relay`).
`diagnosis` says why a server ended without quoting it. `drafts` makes recipes from those in `recipes/`.
"""
