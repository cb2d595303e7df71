"""The approver's own console: pages on loopback, beside the key, to approve, decline, revoke and sign.

`app` has the routes and who may use them; `terms` puts a request, and `changes` a next trust root, into plain
English or Japanese. All that is signed is signed by `mythos.operations`, as the commands do it.
"""
