{{- $name := include "torc.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{ include "torc.labels" . }}
spec:
  # Nodes find each other by name, also before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    {{- range $kind, $port := include "torc.ports" . | fromYaml }}
    - {name: {{ $kind }}, port: {{ $port }}}
    {{- end }}
{{- range $kind, $port := include "torc.clientPorts" . | fromYaml }}
---
# For clients: any node that's ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}{{ if ne $kind "clients" }}-{{ $kind }}{{ end }}
  labels: {{ include "torc.labels" $ }}
spec:
  selector: {app: {{ $name }}}
  ports:
    - {name: {{ $kind }}, port: {{ $port }}}
{{- end }}
