# vLLM's OpenAI-compatible server. Tenants are kept apart in its prefix cache by `cache_salt`.
server: vllm
command: [vllm, serve, "{model}"]
slots: 256
options:
  --host: 127.0.0.1
  --port: "{port}"
  --max-num-seqs: "{slots}"
  --max-model-len: "{context}"
  --enable-prompt-tokens-details: true
  --enable-auto-tool-choice: true
  --tool-call-parser: hermes
  --disable-uvicorn-access-log: true
environment:
  HF_HUB_OFFLINE: 1
  VLLM_NO_USAGE_STATS: 1
  VLLM_HOST_IP: 127.0.0.1
  GLOO_SOCKET_IFNAME: lo
  VLLM_ENGINE_READY_TIMEOUT_S: 86400  # the custodian decides when loading has stalled
when:
  gpu:
    options: {--tensor-parallel-size: "{gpus}"}
    environment: {NCCL_SOCKET_IFNAME: lo}
  cpu:
    slots: 8
    options: {--enforce-eager: true, --kv-cache-memory-bytes: 2147483648, --max-num-batched-tokens: 512}
    environment: {VLLM_CPU_OMP_THREADS_BIND: nobind, OMP_WAIT_POLICY: passive, TORCHDYNAMO_DISABLE: 1}
  adapter:
    model: adapter
    options: {--enable-lora: true, --lora-modules: "adapter={adapter}"}
  type=qwen3*:
    options: {--reasoning-parser: qwen3}
  type=gpt_oss:
    options: {--tool-call-parser: openai, --reasoning-parser: openai_gptoss}
  type=deepseek_v3:
    options: {--tool-call-parser: deepseek_v3, --reasoning-parser: deepseek_v3}
  type=glm4_moe:
    options: {--tool-call-parser: glm45, --reasoning-parser: glm45}
  type=mistral*:
    options: {--tool-call-parser: mistral}
