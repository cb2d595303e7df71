# What the processor measures. After a change, run `mythos pod write` again and have the trust root allow the result.
measured: {}
#  hub: tokyo                  # the name of the key that the pod makes
#  country: JP
#  operator: host+1a2b3c4d+…   # who may send API keys: `mythos keys new --as host` prints it
#  sealed: https://files.example/my-model    # the sealed folder, on a web server
#  front:
#    image: registry.example/mythos@sha256:…
#    env: [PATH=…]             # all that the image sets: docker image inspect --format '{{json .Config.Env}}'
#  custodian:                  # Mythos with the extra `attestation`, bubblewrap, and the recipe's server
#    image: registry.example/mythos-vllm@sha256:…
#    env: [PATH=…]
#  policy: |                   # the text of trust.policy
#  settings: |                 # the text of mythos.toml
#    names = ["hub.example"]
#    log = "https://log.example"    # this and the next only if the parties' cards name no hosts
#    releases = ["approver-a=https://officer.example", "approver-b=https://ministry.example"]

# The virtual machine as Kata starts it, for `mythos pod write`. Paths start at this file's folder.
guest: {}
#  kind: sev-snp-genoa         # or sev-snp-turin, tdx
#  gpus: 0
#  cmdline: …                  # QEMU's -append
#  firmware: AMDSEV.fd         # SEV-SNP: -bios, -kernel, -initrd if there is one, -smp and -cpu
#  kernel: vmlinuz
#  vcpus: 8
#  cpu: EPYC-v4
#  registers: {mrtd: …, rtmr0: …, rtmr1: …, rtmr2: …}    # TDX, instead

# From `mythos pod write`: give its values.json to Helm beside this file.
written: {}

# The rest is the host's to choose.

# The grant's digest, or the model's name. With a name, the pod waits for its grant and needs no restart.
grant: ""
# An existing ConfigMap with what the makers publish: certificates, revocation lists, collateral. Required.
hardwareConfigMap: ""
# An existing Secret whose key identity.pem holds the operator's TLS certificate and its key. The log and the
# release services demand it over https.
operatorSecret: ""
# Default: kata-qemu-snp-runtime-rs, kata-qemu-tdx-runtime-rs or their nvidia-gpu variants, as `guest` says.
runtimeClassName: ""
# Kata sizes the guest by the limits, so a CPU limit changes `guest.vcpus`.
resources:
  # The state is on its volume. Only converting a volume with snapshots needs memory of twice their size.
  front: {limits: {memory: 4Gi}}
  # The plain weights count here.
  custodian: {limits: {memory: 16Gi}}
# A raw block volume of 2.2 times the state's size. This one keeps about 4,000 requests of 480 kB.
storage:
  size: 4Gi
  className: ""
# A raw block volume on which the guest unpacks the images, encrypted. Without a size they are unpacked in its
# memory, where an image of vLLM leaves too little room for the weights.
imageStore:
  size: ""
  className: ""
service:
  type: ClusterIP
nodeSelector: {}
tolerations: []
