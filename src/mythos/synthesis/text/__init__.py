"""Documents: reading, searching and quoting them."""
