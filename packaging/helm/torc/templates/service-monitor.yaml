{{- if .Values.serviceMonitor.enabled }}
{{- $name := include "torc.name" . -}}
# A ServiceMonitor takes even the user's name from a Secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-metrics
  labels: {{ include "torc.labels" . }}
data:
  user: {{ b64enc "metrics" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge dict .Values.serviceMonitor.labels (include "torc.labels" . | fromYaml) | toJson }}
spec:
  # The rules in conf/prometheus-alerts.yml expect the job name "torc".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {app: {{ $name }}}
  endpoints:
    # Only the headless service has this port, so each pod is scraped once.
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      basicAuth:
        username: {name: {{ $name }}-metrics, key: user}
        password: {name: {{ include "torc.secret" . }}, key: metrics-password}
{{- end }}
