"""From results to answers whose every number is a cell."""
