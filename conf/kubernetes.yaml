# Three nodes of a cluster in Kubernetes, for use without Helm. scripts/render-manifest generates this file from the
# chart in packaging/helm/torc. docs/guide/kubernetes.md says how to grow, shrink and upgrade the cluster.
#
#     kubectl create secret generic torc --from-file=password --from-file=cluster-secret
#     kubectl apply -f kubernetes.yaml
#
# The two files hold one line each, without a newline at the end. conf/Containerfile builds the image. No pod creates a
# cluster by itself, so none is ready until you create it, once, when all three are running:
#
#     kubectl exec torc-0 -- redis-cli TORC.RING CREATE
---
apiVersion: v1
kind: Service
metadata:
  name: torc-nodes
  labels: {app: torc, app.kubernetes.io/name: torc, app.kubernetes.io/instance: "torc"}
spec:
  # Nodes find each other by name, also before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: torc}
  ports:
    - {name: bus, port: 16379}
    - {name: clients, port: 6379}
    - {name: http, port: 9121}
---
# For clients: any node that's ready.
apiVersion: v1
kind: Service
metadata:
  name: torc
  labels: {app: torc, app.kubernetes.io/name: torc, app.kubernetes.io/instance: "torc"}
spec:
  selector: {app: torc}
  ports:
    - {name: clients, port: 6379}
---
# Only one pod at a time may be evicted, so that two of a key's three replicas stay up.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: torc
  labels: {app: torc, app.kubernetes.io/name: torc, app.kubernetes.io/instance: "torc"}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: torc}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
  labels: {app: torc, app.kubernetes.io/name: torc, app.kubernetes.io/instance: "torc"}
spec:
  serviceName: torc-nodes
  replicas: 3
  # A node needs its peers to become ready. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: torc}
  template:
    metadata:
      labels:
        app: torc
        app.kubernetes.io/instance: torc
        app.kubernetes.io/name: torc
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      # Allows time for a draining node to hand over its data, and for the final sync of the log.
      terminationGracePeriodSeconds: 3600
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: torc}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: torc}
      containers:
        - name: torc
          image: torc:0.5.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command: [/bin/bash, -ec]
          args:
            - |
              set -o pipefail
              # Resident memory stays within 1.25 x maxmemory + 30 MB. Above 480 MB, three quarters of the limit ensure that.
              ((MEMORY_MB >= 110)) || { echo "The memory limit must be at least 110Mi" >&2; exit 1; }
              maxmemory=$((MEMORY_MB > 480 ? MEMORY_MB * 3 / 4 : (MEMORY_MB - 30) * 4 / 5))mb
              # Every process on the machine can read a command line, so the secrets go through standard input. They
              # are written as \xNN, since they may contain quotes or blanks.
              escaped() { printf %s "$1" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g'; }
              : "${REDISCLI_AUTH:?is empty}" "${CLUSTER_SECRET:?is empty}"
              # Bash would ignore a command that fails inside the text below, and the server would get an empty password.
              password=$(escaped "$REDISCLI_AUTH")
              cluster_secret=$(escaped "$CLUSTER_SECRET")
              exec torc-server --dir /data - <<END
              maxmemory $maxmemory
              io-threads 2
              http-port 9121
              http-bind * -::*
              requirepass "$password"
              cluster-announce-ip $POD_IP
              cluster-announce-hostname $HOSTNAME.torc-nodes
              cluster-enabled yes
              cluster-port 16379
              cluster-secret "$cluster_secret"
              cluster-seeds torc-0.torc-nodes:16379,torc-1.torc-nodes:16379,torc-2.torc-nodes:16379
              replication-factor 3
              END
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: MEMORY_MB
              valueFrom:
                resourceFieldRef: {resource: limits.memory, divisor: 1Mi}
            - name: REDISCLI_AUTH
              valueFrom:
                secretKeyRef: {name: "torc", key: password}
            - name: CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: "torc", key: cluster-secret}
          ports:
            - {name: bus, containerPort: 16379}
            - {name: clients, containerPort: 6379}
            - {name: http, containerPort: 9121}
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
          lifecycle:
            preStop:
              exec:
                # Does nothing unless the node is being drained. SIGTERM then stops it with all data written.
                command: [torc, drain, --finish]
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: 1
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
