# Three nodes of a cluster in Kubernetes, each with a disk of its own.
#
#     kubectl create secret generic torc --from-file=password --from-file=cluster-secret
#     kubectl apply -f kubernetes.yaml
#
# The two files hold one line each, without a newline at the end. conf/Containerfile builds the image. No pod creates a
# cluster by itself, so none is ready until you create it, once, when all three are running:
#
#     kubectl exec torc-0 -- redis-cli TORC.RING CREATE
#
# For cluster clients, add --cluster-client-port 7379 below, and that port to both services (docs/cluster/clients.md).
#
# To grow, raise `replicas`: a new node joins by itself.
# To shrink, drain the last pod, lower `replicas` by one, and delete the pod's volume. A later pod would otherwise start
# on that volume, as a node that has left the ring:
#
#     kubectl exec torc-3 -- torc drain && kubectl scale statefulset torc --replicas 3
#     kubectl delete pvc data-torc-3
#
# Then make the other nodes forget it (CLUSTER FORGET, or the admin page). `torc autoscale` can run these steps for you
# (docs/cluster/scaling.md). A restarted pod isn't drained: it comes back with its data within seconds.
apiVersion: v1
kind: Service
metadata:
  name: torc-nodes
  labels: {app: torc}
spec:
  # Nodes find each other by name, also before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: torc}
  ports:
    - {name: clients, port: 6379}
    - {name: bus, port: 16379}
---
# For clients: any node that's ready.
apiVersion: v1
kind: Service
metadata:
  name: torc
  labels: {app: torc}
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
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: torc}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
  labels: {app: torc}
spec:
  serviceName: torc-nodes
  replicas: 3
  # A node needs its peers to become ready. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: torc}
  template:
    metadata:
      labels: {app: torc}
    spec:
      # Allows time for a draining node to hand over its data, and for the final sync of the log.
      terminationGracePeriodSeconds: 3600
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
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
          image: torc:latest
          command: [/bin/bash, -ec]
          args:
            - |
              # Every process on the machine can read a command line, so the secrets go through standard input. They
              # are written as \xNN, since they may contain quotes or blanks.
              escaped() { printf %s "$1" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g'; }
              : "${REDISCLI_AUTH:?is empty}" "${CLUSTER_SECRET:?is empty}"
              exec torc-server --dir /data --maxmemory 3gb --io-threads 2 --cluster-enabled yes \
                --cluster-seeds torc-0.torc-nodes:16379,torc-1.torc-nodes:16379,torc-2.torc-nodes:16379 \
                --cluster-announce-ip "$POD_IP" --cluster-announce-hostname "$HOSTNAME.torc-nodes" \
                --http-port 9121 --http-bind "*" - <<END
              requirepass "$(escaped "$REDISCLI_AUTH")"
              cluster-secret "$(escaped "$CLUSTER_SECRET")"
              END
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: REDISCLI_AUTH
              valueFrom:
                secretKeyRef: {name: torc, key: password}
            - name: CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: torc, key: cluster-secret}
          ports:
            - {name: clients, containerPort: 6379}
            - {name: bus, containerPort: 16379}
            - {name: http, containerPort: 9121}
          # Loading a large directory takes a while. After that, /health answers at once in any cluster state.
          startupProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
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
            requests: {cpu: "1", memory: 4Gi}
            limits: {memory: 4Gi}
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
