{{- if include "torc.isCluster" . }}
{{- $name := include "torc.name" . -}}
# This is no hook, because `--wait` runs those once the nodes are ready, and the nodes need this pod to get ready.
# It is no Job, because each revision would need its own, and Helm would leave that of a failed upgrade running.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-settle
  labels: {{ include "torc.labels" . }}
spec:
  replicas: 1
  # The pod with the old values stops before the new one starts.
  strategy: {type: Recreate}
  # No deadline: a join takes as long as its data need.
  progressDeadlineSeconds: 2147483647
  selector:
    matchLabels: {app: {{ $name }}-settle}
  template:
    {{- /* The label gives each revision a new pod. */}}
    {{- $labels := dict "app" (print $name "-settle") "revision" (toString .Release.Revision) }}
    metadata: {{- include "torc.podMetadata" (list . $labels) | nindent 6 }}
    spec:
      {{- include "torc.ringPod" (list . "settle") | nindent 6 }}
{{- end }}
