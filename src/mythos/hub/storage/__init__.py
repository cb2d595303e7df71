"""What a hub keeps: keys, receipts, usage, and their replica."""
