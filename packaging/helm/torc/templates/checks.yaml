{{- /* The rules that values.schema.json can't express, or only with an unclear error. */}}
{{- $name := include "torc.name" . }}
{{- $isCluster := not (empty (include "torc.isCluster" .)) }}
{{- $extraPods := sub .Values.replicas .Values.cluster.replicationFactor }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) }}
{{- fail (printf "%s can't name services and jobs: begin with a letter, and use no dots and at most 45 characters" $name) }}
{{- end }}
{{- if eq (int .Values.replicas) 2 }}
{{- fail "replicas is 1 for a single server, or at least 3: of two nodes, neither could serve without the other" }}
{{- end }}
{{- if eq .Values.image.tag "latest" }}
{{- fail "image.tag must name a version: with latest, a restarted pod could get another one than its peers" }}
{{- end }}
{{- /* A colon before the last slash belongs to the registry's port. */}}
{{- if regexMatch ":[^/]*$" .Values.image.repository }}
{{- fail "image.repository must not end in a tag: give that as image.tag" }}
{{- end }}
{{- /* The unit m is left out, because Kubernetes reads it as thousandths. */}}
{{- $bytesPerUnit := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 }}
{{- $limit := toString .Values.resources.limits.memory }}
{{- $number := regexFind "^[0-9]*[.]?[0-9]+([eE][+]?[0-9]{1,2})?" $limit }}
{{- $unitBytes := get $bytesPerUnit (trimPrefix $number $limit) }}
{{- if not (and $number $unitBytes) }}
{{- fail "resources.limits.memory needs a number and a unit such as Mi or Gi" }}
{{- end }}
{{- if lt (mulf $number $unitBytes) (mulf 110 $bytesPerUnit.Mi) }}
{{- fail "resources.limits.memory must be at least 110Mi" }}
{{- end }}
{{- if not (regexMatch `^(@.+|\S+(\s+\S+){4})$` (trim (toString .Values.backup.schedule))) }}
{{- fail "backup.schedule needs the five fields of a cron line, or a name such as @daily" }}
{{- end }}
{{- if and .Values.tls.requireClientCertificates (not .Values.tls.secret) }}
{{- fail "tls.requireClientCertificates needs tls.secret" }}
{{- end }}
{{- if and $isCluster (lt $extraPods 0) }}
{{- fail "replicas must be at least cluster.replicationFactor" }}
{{- end }}
{{- if and .Values.sentinel.enabled .Values.cluster.shardKeys (gt $extraPods 0) }}
{{- fail "Sentinel clients expect one primary for all keys: set cluster.shardKeys to false" }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if ne $isCluster (contains "cluster-enabled yes" (toJson .spec.template)) }}
{{- $remedy := ternary "uninstall, and install again under the same name. The keys stay" "install another release, and restore a backup into it" $isCluster }}
{{- fail (printf "An upgrade can't change between one server and a cluster: %s" $remedy) }}
{{- end }}
{{- end }}
