"""What a party does. No click and no printing: an operation takes a `Party` and values, and returns values.

A command parses its arguments, calls one operation and prints the result. These names are not promised yet.
"""
