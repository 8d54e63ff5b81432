{{- if include "torc.isCluster" . }}
{{- $name := include "torc.name" . -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-prepare
  labels: {{ include "torc.labels" . }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    metadata: {{- include "torc.podMetadata" (list . (dict "app" (print $name "-prepare"))) | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- include "torc.ringPod" (list . "prepare") | nindent 6 }}
{{- end }}
