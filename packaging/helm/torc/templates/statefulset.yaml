{{- $name := include "torc.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "torc.labels" . }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # A node needs its peers to become ready. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata: {{- include "torc.podMetadata" (list . (include "torc.labels" . | fromYaml)) | nindent 6 }}
    spec:
      {{- include "torc.pod" . | nindent 6 }}
      # Allows time for a draining node to hand over its data, and for the final sync of the log.
      terminationGracePeriodSeconds: 3600
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.zones }}
          labelSelector:
            matchLabels: {app: {{ $name }}}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.spread.machines "DoNotSchedule" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: {{ $name }}}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: {{ $name }}}
          {{- end }}
      containers:
        - name: torc
          {{- include "torc.container" . | nindent 10 }}
          command: [/bin/bash, -ec]
          args:
            - |
              {{- include "torc.start" . | nindent 14 }}
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: MEMORY_MB
              valueFrom:
                resourceFieldRef: {resource: limits.memory, divisor: 1Mi}
            {{- include "torc.passwordVariable" . | nindent 12 }}
            {{- if include "torc.isCluster" . }}
            - name: CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: {{ include "torc.secret" . }}, key: cluster-secret}
            {{- end }}
            {{- if .Values.serviceMonitor.enabled }}
            - name: METRICS_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ include "torc.secret" . }}, key: metrics-password}
            {{- end }}
            {{- if .Values.cluster.zonesAsRacks }}
            - name: ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            {{- end }}
            {{- with .Values.config }}
            - name: CONFIG
              # Kubernetes expands $(NAME) here, and reads $$ as $.
              value: {{ replace "$" "$$" . | quote }}
            {{- end }}
          ports:
            {{- range $kind, $port := include "torc.ports" . | fromYaml }}
            - {name: {{ $kind }}, containerPort: {{ $port }}}
            {{- end }}
          # Loading a large directory takes a while. After that, /health answers at once in any cluster state.
          startupProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 5
            failureThreshold: 120
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A hung server answers neither the preStop hook nor SIGTERM, so it doesn't get the pod's hour.
            terminationGracePeriodSeconds: 30
          # Fails until a restarted node has caught up, so an update waits before it stops the next pod.
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 3
          {{- if include "torc.isCluster" . }}
          lifecycle:
            preStop:
              exec:
                # Does nothing unless the node is being drained. SIGTERM then stops it with all data written.
                command: [torc, drain, --finish{{ include "torc.tlsOptions" . }}]
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
      {{- if .Values.tls.secret }}
            - {{ include "torc.tlsMount" . }}
      volumes:
        - {{ include "torc.tlsVolume" . }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
