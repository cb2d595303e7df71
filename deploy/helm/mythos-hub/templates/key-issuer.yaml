{{- if and .Values.front (or .Values.keyIssuer .Values.models) }}
{{- fail "a hub behind a front gets its API keys from there, so remove keyIssuer and models" }}
{{- end }}
{{- if or .Values.keyIssuer .Values.models }}
{{- $name := print .Release.Name "-keys" }}
{{- $labels := dict "app.kubernetes.io/name" (print .Chart.Name "-keys") "app.kubernetes.io/instance" $name | toJson }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name }}
# The replicas exchange API keys with whoever has this secret, and report their state and usage.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
data:
  issuer.secret: {{ dig "data" "issuer.secret" (randAlphaNum 43 | b64enc) $existing }}
{{- if not .Values.models }}
---
# A pod in which to run `mythos serve-key`. It has neither the hub's key nor the weights.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  podManagementPolicy: Parallel
  serviceName: {{ $name }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext: {{- include "mythos.podSecurity" . | nindent 8 }}
      containers:
        - name: keys
          {{- include "mythos.container" . | nindent 10 }}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 512Mi}
          command:
            - sh
            - -ec
            - |
              umask 077
              mkdir -p .mythos/host/keys
              ln -sf /etc/mythos/issuer/issuer.secret .mythos/host/keys/
              echo "peers = $PEERS" >.mythos/mythos.toml
              exec sleep infinity
          env:
            - {name: PEERS, value: {{ include "mythos.peers" . | quote }}}
          volumeMounts:
            - {name: home, mountPath: /var/lib/mythos}
            - {name: issuer, mountPath: /etc/mythos/issuer, readOnly: true}
      volumes:
        - {name: home, emptyDir: {}}
        - {name: issuer, secret: {secretName: {{ $name }}, defaultMode: 0440}}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
rules:
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [{{ $name }}-0]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/exec]
    resourceNames: [{{ $name }}-0]
    verbs: [create, get]
{{- end }}
