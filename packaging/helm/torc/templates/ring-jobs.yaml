{{- if include "torc.isCluster" . }}
{{- $name := include "torc.name" . }}
{{- range $step := list "prepare" "settle" }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- if eq $step "prepare" }}
  name: {{ $name }}-prepare
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  {{- else }}
  # This is no hook, because `--wait` runs those once the pods are ready, and the pods need this Job to get ready.
  # A Job can't be changed or run again, so each revision has its own.
  name: {{ $name }}-settle-{{ list .Release.Revision .Chart .Values | toJson | sha256sum | trunc 8 }}
  {{- end }}
  labels: {{ include "torc.labels" . }}
spec:
  template:
    metadata:
      labels: {app: {{ $name }}-{{ $step }}}
    spec:
      {{- include "torc.pod" . | nindent 6 }}
      restartPolicy: Never
      # As process 1, bash ignores SIGTERM. A Job that has been replaced must not go on with its old values.
      terminationGracePeriodSeconds: 1
      containers:
        - name: {{ $step }}
          {{- include "torc.container" . | nindent 10 }}
          command:
            - /bin/bash
            - -c
            - |
              {{- .Files.Get "files/ring.sh" | trim | nindent 14 }}
          args: [ring.sh, {{ $step }}{{ include "torc.tlsOptions" . }}]
          env:
            - {name: NAME, value: {{ $name }}}
            - {name: REPLICAS, value: {{ quote .Values.replicas }}}
            - {name: SHARD_KEYS, value: {{ quote .Values.cluster.shardKeys }}}
            - {name: CLUSTER_COMMAND_PORT, value: {{ ternary 7379 6379 .Values.cluster.clientPort | quote }}}
            {{- include "torc.passwordVariable" . | nindent 12 }}
          resources: {{- toYaml .Values.jobResources | nindent 12 }}
      {{- if .Values.tls.secret }}
          volumeMounts:
            - {{ include "torc.tlsMount" . }}
      volumes:
        - {{ include "torc.tlsVolume" . }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
