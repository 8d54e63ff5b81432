{{/* The name of the StatefulSet, and the prefix of all other names. */}}
{{- define "torc.name" -}}
{{ .Release.Name }}{{ if not (contains "torc" .Release.Name) }}-torc{{ end }}
{{- end }}

{{- define "torc.secret" -}}
{{ .Values.existingSecret | default (include "torc.name" .) | quote }}
{{- end }}

{{/* Empty for a single server. */}}
{{- define "torc.isCluster" -}}
{{ if gt (int .Values.replicas) 1 }}true{{ end }}
{{- end }}

{{/* Changes whenever an upgrade restarts the nodes. */}}
{{- define "torc.checksum" -}}
{{- $statefulSet := include (print .Template.BasePath "/statefulset.yaml") . | fromYaml -}}
{{ toJson $statefulSet.spec.template | sha256sum }}
{{- end }}

{{- define "torc.labels" -}}
{app: {{ include "torc.name" . }}, app.kubernetes.io/name: torc, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{/* The ports for clients, by name. */}}
{{- define "torc.clientPorts" -}}
clients: 6379
{{- if and (include "torc.isCluster" .) .Values.cluster.clientPort }}
cluster: 7379
{{- end }}
{{- if .Values.sentinel.enabled }}
sentinel: 26379
{{- end }}
{{- end }}

{{- define "torc.ports" -}}
{{ include "torc.clientPorts" . }}
http: 9121
{{- if include "torc.isCluster" . }}
bus: 16379
{{- end }}
{{- end }}

{{/* Continues a list of arguments for torc or redis-cli. All pods share a certificate, so one pod's name serves for all. */}}
{{- define "torc.tlsOptions" -}}
{{- $name := include "torc.name" . }}
{{- if .Values.tls.secret }}, --tls, --cacert, /tls/ca.crt, --cert, /tls/tls.crt, --key, /tls/tls.key, --sni,
{{- printf " %s-0.%s-nodes.%s.svc" $name $name .Release.Namespace }}{{ end }}
{{- end }}

{{- define "torc.tlsVolume" -}}
{name: tls, secret: {secretName: {{ quote .Values.tls.secret }}, defaultMode: 0440}}
{{- end }}

{{- define "torc.tlsMount" -}}
{name: tls, mountPath: /tls, readOnly: true}
{{- end }}

{{- define "torc.passwordVariable" -}}
- name: REDISCLI_AUTH
  valueFrom:
    secretKeyRef: {name: {{ include "torc.secret" . }}, key: password}
{{- end }}

{{/* The argument is a list of the chart's context and the chart's own labels for this pod. */}}
{{- define "torc.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: {{- merge (last .) $values.podLabels | toYaml | nindent 2 }}
{{- with $values.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* What all pods have in common. */}}
{{- define "torc.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* What all containers have in common. */}}
{{- define "torc.container" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
