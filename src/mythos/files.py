"""The released part of `mythos._base.files`. `data/synthesise.py`, whose bytes are recorded, imports it."""

from mythos._base.files import private_folder, write_atomic

__all__ = ["private_folder", "write_atomic"]
