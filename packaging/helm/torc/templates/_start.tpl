{{/* The script that starts a node. It doesn't depend on the number of pods, so scaling restarts none. */}}
{{- define "torc.start" -}}
{{- $name := include "torc.name" . -}}
set -o pipefail
# Resident memory stays within 1.25 x maxmemory + 30 MB. Above 480 MB, three quarters of the limit ensure that.
((MEMORY_MB >= 110)) || { echo "The memory limit must be at least 110Mi" >&2; exit 1; }
maxmemory=$((MEMORY_MB > 480 ? MEMORY_MB * 3 / 4 : (MEMORY_MB - 30) * 4 / 5))mb
# Every process on the machine can read a command line, so the secrets go through standard input. They
# are written as \xNN, since they may contain quotes or blanks.
escaped() { printf %s "$1" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g'; }
: "${REDISCLI_AUTH:?is empty}"
{{- if include "torc.isCluster" . }} "${CLUSTER_SECRET:?is empty}"{{ end }}
{{- if .Values.serviceMonitor.enabled }} "${METRICS_PASSWORD:?is empty}"{{ end }}
# Bash would ignore a command that fails inside the text below, and the server would get an empty password.
password=$(escaped "$REDISCLI_AUTH")
{{- if include "torc.isCluster" . }}
cluster_secret=$(escaped "$CLUSTER_SECRET")
{{- end }}
{{- if .Values.serviceMonitor.enabled }}
metrics_hash=$(printf %s "$METRICS_PASSWORD" | sha256sum | cut -c1-64)
{{- end }}
exec torc-server --dir /data - <<END
maxmemory $maxmemory
io-threads {{ .Values.ioThreads }}
http-port 9121
http-bind * -::*
requirepass "$password"
cluster-announce-ip $POD_IP
{{- if .Values.tls.secret }}
cluster-announce-hostname $HOSTNAME.{{ $name }}-nodes.{{ .Release.Namespace }}.svc
cluster-preferred-endpoint-type hostname
port 0
tls-port 6379
tls-cert-file /tls/tls.crt
tls-key-file /tls/tls.key
tls-ca-cert-file /tls/ca.crt
tls-auth-clients {{ ternary "yes" "no" .Values.tls.requireClientCertificates }}
tls-cluster yes
{{- else }}
cluster-announce-hostname $HOSTNAME.{{ $name }}-nodes
{{- end }}
{{- if include "torc.isCluster" . }}
cluster-enabled yes
cluster-port 16379
cluster-secret "$cluster_secret"
cluster-seeds {{ range until 3 }}{{ if . }},{{ end }}{{ $name }}-{{ . }}.{{ $name }}-nodes:16379{{ end }}
replication-factor {{ .Values.cluster.replicationFactor }}
{{- if not .Values.cluster.shardKeys }}
cluster-coordinators one
{{- end }}
{{- if .Values.cluster.clientPort }}
cluster-client-port 7379
cluster-redirect yes
{{- end }}
{{- if .Values.cluster.zonesAsRacks }}
rack ${ZONE:?the pod needs the label topology.kubernetes.io/zone}
{{- end }}
{{- end }}
{{- if .Values.sentinel.enabled }}
sentinel-port 26379
sentinel-master-name {{ .Values.sentinel.masterName }}
sentinel-password "$password"
{{- end }}
{{- if .Values.serviceMonitor.enabled }}
user metrics on "#$metrics_hash" +info
{{- end }}
{{- if .Values.backup.claim }}
log-retention {{ .Values.backup.logRetention }}
{{- end }}
{{- if .Values.config }}
$CONFIG
{{- end }}
END
{{- end }}
