{{- define "mythos.labels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "mythos.container" -}}
image: {{ required "image is required" .Values.image | quote }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "mythos.podSecurity" -}}
runAsNonRoot: true
runAsUser: 10001
runAsGroup: 10001
fsGroup: 10001
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- /* Where the replicas listen. A single pod is a replica too, so that it stays up when its grant is over. */ -}}
{{- define "mythos.peers" -}}
{{- $peers := list }}
{{- range until (int .Values.replicas) }}
{{- $peers = append $peers (printf "%s-replica-%d:8643" $.Release.Name .) }}
{{- end }}
{{- toJson $peers }}
{{- end }}

{{- /* The home's mythos.toml, but for the replica's number. JSON spells these values as TOML does. */ -}}
{{- define "mythos.settings" -}}
{{- $settings := deepCopy .Values.settings }}
{{- if .Values.cell.image }}
{{- $_ := set $settings "cell" "/run/mythos-cell/socket" }}
{{- end }}
{{- $_ := set $settings "peers" (include "mythos.peers" . | fromJsonArray) }}
{{- range $name, $value := $settings }}
{{ $name }} = {{ toJson $value }}
{{- end }}
{{- end }}

{{- define "mythos.probe" -}}
port: api
scheme: {{ if .Values.tlsSecret }}HTTPS{{ else }}HTTP{{ end }}
httpHeaders: [{name: Host, value: localhost}]
{{- end }}

{{- define "mythos.listening" -}}
- --drain={{ .Values.drain }}
- --name={{ .Release.Name }}
{{- range list "" ".svc" ".svc.cluster.local" }}
- --name={{ $.Release.Name }}.{{ $.Release.Namespace }}{{ . }}
{{- end }}
{{- range .Values.hostNames }}
- {{ print "--name=" . | quote }}
{{- end }}
- --name=$(POD_IP)
{{- if .Values.tlsSecret }}
- --tls-cert=/etc/mythos/tls/tls.crt
- --tls-key=/etc/mythos/tls/tls.key
{{- end }}
{{- range .Values.extraArgs }}
- {{ quote . }}
{{- end }}
{{- end }}

{{- define "mythos.probes" -}}
livenessProbe:
  httpGet:
    path: /healthz
    {{- include "mythos.probe" . | nindent 4 }}
  timeoutSeconds: 5
  failureThreshold: 12
readinessProbe:
  httpGet:
    path: /readyz
    {{- include "mythos.probe" . | nindent 4 }}
  timeoutSeconds: 5
  periodSeconds: 2
  failureThreshold: 2
{{- end }}

{{- define "mythos.homeClaim" -}}
volumeClaimTemplates:
  - metadata:
      name: home
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .Values.storage.className }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests:
          storage: {{ .Values.storage.size }}
{{- end }}
