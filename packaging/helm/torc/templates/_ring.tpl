{{/* The pod that runs a step of files/ring.sh. The argument is a list of the chart's context and the step. */}}
{{- define "torc.ringPod" -}}
{{- $step := last . }}
{{- with first . -}}
{{ include "torc.pod" . }}
# As process 1, the script ignores SIGTERM. A pod that has been replaced must not go on with its old values.
terminationGracePeriodSeconds: 1
containers:
  - name: {{ $step }}
    {{- include "torc.container" . | nindent 4 }}
    command:
      - /bin/bash
      - -c
      - |
        {{- .Files.Get "files/ring.sh" | trim | nindent 8 }}
    args: [ring.sh, {{ $step }}{{ include "torc.tlsOptions" . }}]
    env:
      - {name: NAME, value: {{ include "torc.name" . }}}
      - {name: REPLICAS, value: {{ quote .Values.replicas }}}
      - {name: SHARD_KEYS, value: {{ quote .Values.cluster.shardKeys }}}
      - {name: CLUSTER_COMMAND_PORT, value: {{ ternary 7379 6379 .Values.cluster.clientPort | quote }}}
      {{- include "torc.passwordVariable" . | nindent 6 }}
      {{- if eq $step "prepare" }}
      - {name: CHECKSUM, value: {{ include "torc.checksum" . | quote }}}
      - name: APPLIED_CHECKSUM
        valueFrom:
          configMapKeyRef: {name: {{ include "torc.name" . }}-applied, key: checksum, optional: true}
      - name: APPLIED_REPLICAS
        valueFrom:
          configMapKeyRef: {name: {{ include "torc.name" . }}-applied, key: replicas, optional: true}
      {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "torc.name" .) }}
      # For a release that lacks that ConfigMap.
      - {name: FOUND_REPLICAS, value: {{ quote .spec.replicas }}}
      {{- end }}
      {{- end }}
    {{- if eq $step "settle" }}
    startupProbe:
      exec: {command: [test, -e, /tmp/settled]}
      periodSeconds: 2
      failureThreshold: 1000000
    {{- end }}
    resources: {{- toYaml .Values.jobResources | nindent 6 }}
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      {{- if .Values.tls.secret }}
      - {{ include "torc.tlsMount" . }}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- if .Values.tls.secret }}
  - {{ include "torc.tlsVolume" . }}
  {{- end }}
{{- end }}
{{- end }}
