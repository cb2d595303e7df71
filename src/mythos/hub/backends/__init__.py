"""What answers: a sealed engine under its lease, a cluster of them, or a remote server."""
