{{- /* The policy that `mythos pod write` makes allows exactly these containers: change both together. */}}
{{- $written := .Values.written }}
{{- if not (and $written (deepEqual $written.measured .Values.measured)) }}
{{- fail "run `mythos pod write` on these values, and add its values.json with -f" }}
{{- end }}
{{- $port := int $written.port }}
{{- $labels := dict "app.kubernetes.io/name" .Chart.Name "app.kubernetes.io/instance" .Release.Name | toJson }}
{{- $resources := deepCopy .Values.resources }}
{{- if $written.gpus }}
{{- $_ := merge $resources.custodian (dict "limits" (dict "nvidia.com/pgpu" (int $written.gpus))) }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ $labels }}
  # The status matters most while the pod is not ready.
  publishNotReadyAddresses: true
  ports:
    - {name: api, port: {{ $port }}}
    - {name: status, port: {{ sub $port 1 }}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  # Of two pods with one state, one stops.
  replicas: 1
  # Otherwise a pod that waits for its grant would block the upgrade that brings it.
  podManagementPolicy: Parallel
  serviceName: {{ .Release.Name }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations:
        io.katacontainers.config.hypervisor.cc_init_data: {{ quote $written.initData }}
    spec:
      runtimeClassName: {{ .Values.runtimeClassName | default $written.runtimeClassName | quote }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext: {runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001}
      initContainers:
        # A sidecar, so that it ends after the front.
        - name: custodian
          restartPolicy: Always
          image: {{ quote .Values.measured.custodian.image }}
          command: [mythos, pod, custodian, {{ quote $written.recipe }}]
          workingDir: /
          resources: {{ toJson $resources.custodian }}
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [CHOWN, SETGID, SETUID, SYS_ADMIN]}
          volumeMounts:
            - {name: custodian-home, mountPath: /var/lib/mythos}
            - {name: custodian-tmp, mountPath: /tmp}
            - {name: sockets, mountPath: /run/mythos}
            - {name: sealed, mountPath: /etc/mythos/sealed, readOnly: true}
            - {name: cdi, mountPath: /var/run/cdi}
            - {name: hardware, mountPath: /etc/mythos/hardware, readOnly: true}
          {{- if .Values.imageStore.size }}
          volumeDevices:
            - {name: images, devicePath: /dev/trusted_store}
          {{- end }}
      containers:
        - name: front
          image: {{ quote .Values.measured.front.image }}
          command: [mythos, pod, front, {{ quote $written.argument }}, {{ print "--grant=" .Values.grant | quote }}]
          workingDir: /
          resources: {{ toJson $resources.front }}
          securityContext:
            runAsUser: 10001
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          readinessProbe:
            httpGet: {path: /readyz, port: {{ $port }}, scheme: HTTPS, httpHeaders: [{name: Host, value: localhost}]}
            timeoutSeconds: 5
          volumeMounts:
            - {name: front-home, mountPath: /var/lib/mythos}
            - {name: front-tmp, mountPath: /tmp}
            - {name: sockets, mountPath: /run/mythos}
            - {name: sealed, mountPath: /etc/mythos/sealed}
            {{- if .Values.operatorSecret }}
            - {name: operator, mountPath: /etc/mythos/operator, readOnly: true}
            {{- end }}
          volumeDevices:
            - {name: state, devicePath: /dev/mythos-state}
      volumes:
        {{- range list "front-home" "front-tmp" "custodian-home" "custodian-tmp" "cdi" "sockets" }}
        - {name: {{ . }}, emptyDir: {medium: Memory}}
        {{- end }}
        - {name: sealed, emptyDir: {}}
        {{- if .Values.imageStore.size }}
        - name: images
          ephemeral:
            volumeClaimTemplate:
              spec:
                accessModes: [ReadWriteOnce]
                volumeMode: Block
                {{- with .Values.imageStore.className }}
                storageClassName: {{ quote . }}
                {{- end }}
                resources: {requests: {storage: {{ quote .Values.imageStore.size }}}}
        {{- end }}
        {{- with .Values.operatorSecret }}
        - name: operator
          secret: {secretName: {{ quote . }}, items: [{key: identity.pem, path: identity.pem}]}
        {{- end }}
        - name: hardware
          configMap: {name: {{ required "hardwareConfigMap is required" .Values.hardwareConfigMap | quote }}}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Block
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
