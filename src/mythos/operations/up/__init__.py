"""Five parties on one machine take a real model through its whole life, and then serve it.

In order: `checks`, `parties`, `model` (steps 1 to 4), `grant` (5 and 6), `hub` (7), `selftest` (8 to 10) and
`monitor`. `run` joins them, and `journal` keeps their results for the next start.
"""
