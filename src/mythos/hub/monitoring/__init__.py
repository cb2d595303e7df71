"""What operators see: metrics, the request log, traces."""
