"""A front: one address, one set of API keys and one statement of usage for the hubs of several models.

It passes requests and responses on unchanged, so receipts verify as they do at each hub. It has no weights
and no hub's key, and signs no answer.
"""
