# llama.cpp's server, for GGUF files, whole or split. The custodian gives each request a slot, and lets it
# reuse what is cached there only for the same tenant; so no cache may be shared between slots.
server: llamacpp
command: [llama-server, --model, "{model}/{gguf}"]
slots: 4
context: 4096
options:
  --host: 127.0.0.1
  --port: "{port}"
  --parallel: "{slots}"
  --ctx-size: "{tokens}"
  --cache-ram: 0
  --no-slots: true
  --no-webui: true
  --mmproj: "{model}/{projector}"
environment:
  OMP_WAIT_POLICY: passive
when:
  adapter:
    options: {--lora: "{adapter}/adapter.gguf"}
