"""Checks a query, and runs it in a sandbox."""
