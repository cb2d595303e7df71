"""Many questions answered in one document."""
