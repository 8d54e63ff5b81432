{{- if include "torc.isCluster" . -}}
# Tells the hook of the next upgrade or rollback what is installed. The hook has no access to the Kubernetes API, and
# a rollback runs it as it was rendered for the earlier revision.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "torc.name" . }}-applied
  labels: {{ include "torc.labels" . }}
data:
  replicas: {{ quote .Values.replicas }}
  checksum: {{ include "torc.checksum" . | quote }}
{{- end }}
