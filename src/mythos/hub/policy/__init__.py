"""Who may be served: directives, the people behind keys, and signals about them."""
