{{- if not .Values.models }}
{{- if gt (int .Values.replicas) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "mythos.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "mythos.labels" . | nindent 6 }}
{{- end }}
{{- if or .Values.keyIssuer .Values.front (gt (int .Values.replicas) 1) }}
{{- range until (int .Values.replicas) }}
---
# A Service for each pod, since a StatefulSet that is installed cannot be given a headless one.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-replica-{{ . }}
  labels: {{- include "mythos.labels" $ | nindent 4 }}
spec:
  # Keys and receipts are exchanged while the model loads, too.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ . }}
  ports:
    - {name: peers, port: 8643, targetPort: peers}
{{- end }}
{{- end }}
{{- end }}
