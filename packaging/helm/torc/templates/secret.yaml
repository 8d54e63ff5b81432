{{- if not .Values.existingSecret }}
{{- $present := (lookup "v1" "Secret" .Release.Namespace (include "torc.name" .)).data | default dict -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "torc.name" . }}
  labels: {{ include "torc.labels" . }}
  annotations:
    # The volumes outlast the release, so their passwords do too.
    helm.sh/resource-policy: keep
data:
  {{- range list "password" "cluster-secret" "metrics-password" }}
  {{ . }}: {{ get $present . | default (randAlphaNum 32 | b64enc) | quote }}
  {{- end }}
{{- end }}
