{{- /* The rules that values.schema.json can't express. */}}
{{- $name := include "torc.name" . }}
{{- $isCluster := not (empty (include "torc.isCluster" .)) }}
{{- $extraPods := sub .Values.replicas .Values.cluster.replicationFactor }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) }}
{{- fail (printf "%s can't name services and jobs: begin with a letter, and use no dots and at most 45 characters" $name) }}
{{- end }}
{{- if and $isCluster (lt $extraPods 0) }}
{{- fail "replicas must be at least cluster.replicationFactor" }}
{{- end }}
{{- if and .Values.sentinel.enabled .Values.cluster.shardKeys (gt $extraPods 0) }}
{{- fail "Sentinel clients expect one primary for all keys: set cluster.shardKeys to false" }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if ne $isCluster (contains "cluster-enabled yes" (toJson .spec.template)) }}
{{- fail "A release can't change between one server and a cluster: install another, and restore a backup into it" }}
{{- end }}
{{- end }}
