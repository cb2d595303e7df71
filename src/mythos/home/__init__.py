"""What a party has on its machine: the home's folders, its keys, its view of the log, its processes."""
