"""The front's HTTP: routes, who calls, sessions, connections, TLS, and the count of what leaves."""
