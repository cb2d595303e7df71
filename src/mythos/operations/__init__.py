"""What a party does. No click and no printing: an operation takes a `Party` and values, and returns values.

A command parses its arguments, calls one operation and prints the result. Warnings and remarks go to the
module's logger, below `mythos.operations`; the commands show them. These names are not promised yet.
"""
