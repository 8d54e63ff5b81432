{{- if include "torc.isCluster" . -}}
# Only one pod at a time may be evicted, so that two of a key's three replicas stay up.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "torc.name" . }}
  labels: {{ include "torc.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ include "torc.name" . }}}
{{- end }}
