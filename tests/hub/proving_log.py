"""A log in memory that also proves what it holds, as receipts need it."""

from tests.estate import MemoryLog

from mythos.evidence.merkle import leaf_hash
from mythos.evidence.prover import Tree


class ProvingLog(MemoryLog):
    def inclusion(self, index, size):
        return Tree(map(leaf_hash, self.held)).inclusion(index, size)
