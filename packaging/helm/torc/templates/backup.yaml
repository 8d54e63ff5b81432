{{- if .Values.backup.claim }}
{{- $name := include "torc.name" . -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{ include "torc.labels" . }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata: {{- include "torc.podMetadata" (list . (dict "app" (print $name "-backup"))) | nindent 10 }}
        spec:
          {{- include "torc.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "torc.container" . | nindent 14 }}
              command: [torc, backup, /backup/{{ $name }}]
              args: [--from, "{{ $name }}:6379", --keep, {{ .Values.backup.keep }}{{ include "torc.tlsOptions" . }}]
              env:
                # For the working files of a copy of this Job that runs `torc restore`.
                - {name: TMPDIR, value: /backup}
                {{- include "torc.passwordVariable" . | nindent 16 }}
              resources: {{- toYaml .Values.jobResources | nindent 16 }}
              volumeMounts:
                - {name: backup, mountPath: /backup}
                {{- if .Values.tls.secret }}
                - {{ include "torc.tlsMount" . }}
                {{- end }}
          volumes:
            - {name: backup, persistentVolumeClaim: {claimName: {{ quote .Values.backup.claim }}}}
            {{- if .Values.tls.secret }}
            - {{ include "torc.tlsVolume" . }}
            {{- end }}
{{- end }}
