{{- if .Values.models }}
{{- if or .Values.grant (ne (int .Values.replicas) 1) }}
{{- fail "a release with models is a front, which is one pod without a grant, so remove grant and replicas" }}
{{- end }}
{{- $models := list }}
{{- $peers := list }}
{{- $urls := dict }}
{{- range $model := .Values.models }}
{{- $name := required "each of models needs a name" $model.name }}
{{- $release := required "each of models needs the release of its hub" $model.release }}
{{- if not (hasKey $urls $release) }}
{{- $_ := set $urls $release ($model.url | default (printf "http://%s:8642" $release)) }}
{{- range until (int ($model.replicas | default 1)) }}
{{- $peers = append $peers (printf "%s=%s-replica-%d:8643" $name $release .) }}
{{- end }}
{{- end }}
{{- $models = append $models (printf "%s=%s" $name (get $urls $release)) }}
{{- end }}
# The key issuer's pod as a front. Its volume keeps the key that signs statements, and revocations that a hub has missed.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-keys
  labels: {{- include "mythos.labels" . | nindent 4 }}
spec:
  podManagementPolicy: Parallel
  serviceName: {{ .Release.Name }}
  selector:
    matchLabels: {{- include "mythos.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "mythos.labels" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ add .Values.drain 10 }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity: {{ toJson .Values.affinity }}
      securityContext: {{- include "mythos.podSecurity" . | nindent 8 }}
      containers:
        - name: front
          {{- include "mythos.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          command:
            - sh
            - -ec
            - |
              mkdir -p .mythos/host/keys
              ln -sf /etc/mythos/issuer/issuer.secret .mythos/host/keys/
              {{- if .Values.identitySecret }}
              ln -sfn /etc/mythos/identity .mythos/tls
              {{- end }}
              printf '%s' "$SETTINGS" >.mythos/mythos.toml
              chmod -R go= .mythos
              exec mythos "$@"
            - sh
          args:
            - serve
            - --host=0.0.0.0
            - --log-format=json
            {{- include "mythos.listening" . | nindent 12 }}
          env:
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: SETTINGS
              value: |
                {{- range $name, $value := merge (dict "models" $models "peers" $peers) .Values.settings }}
                {{ $name }} = {{ toJson $value }}
                {{- end }}
          ports:
            - {name: api, containerPort: 8642}
          {{- include "mythos.probes" . | nindent 10 }}
          volumeMounts:
            - {name: home, mountPath: /var/lib/mythos}
            - {name: issuer, mountPath: /etc/mythos/issuer, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.identitySecret }}
            - {name: identity, mountPath: /etc/mythos/identity, readOnly: true}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /etc/mythos/tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: issuer, secret: {secretName: {{ .Release.Name }}-keys, defaultMode: 0440}}
        - {name: tmp, emptyDir: {medium: Memory}}
        {{- with .Values.identitySecret }}
        - {name: identity, secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}}
        {{- end }}
        {{- with .Values.tlsSecret }}
        - {name: tls, secret: {secretName: {{ quote . }}}}
        {{- end }}
  {{- include "mythos.homeClaim" . | nindent 2 }}
{{- end }}
