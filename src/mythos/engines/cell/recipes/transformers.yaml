# `transformers serve`. Not with --continuous-batching, whose cache of prefixes all tenants would share.
server: transformers
command: [transformers, serve, "{model}"]
slots: 2
options:
  --host: 127.0.0.1
  --port: "{port}"
environment:
  HF_HUB_OFFLINE: 1
  OMP_WAIT_POLICY: passive
