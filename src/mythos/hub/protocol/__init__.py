"""The APIs' requests, replies and errors, without any I/O."""
