# Three nodes of a cluster in Kubernetes, each with a disk of its own.
#
#     kubectl create secret generic torc --from-literal=password=... --from-literal=cluster-secret=...
#     kubectl apply -f kubernetes.yaml
#
# The image is yours to make: Debian 12 with the torc package in it. To grow, raise `replicas`: a new node joins by itself.
# To shrink, drain the last one, lower them by one, and delete its disk, which would bring back a node that has left:
#
#     kubectl exec torc-3 -- torc drain && kubectl scale statefulset torc --replicas 3
#     kubectl delete pvc data-torc-3
#
# Then have the others forget it (CLUSTER FORGET, or the admin page). `torc autoscale` does these steps, with such commands
# as its own (docs/SCALING.md). A restarted pod isn't drained: it comes back to its data within seconds.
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
# One pod at a time may be taken away: of three copies two answer.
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
  # One after the other: torc-0 founds the cluster while it's alone.
  podManagementPolicy: OrderedReady
  selector:
    matchLabels: {app: torc}
  template:
    metadata:
      labels: {app: torc}
    spec:
      # For the data of a node that is being drained, and the end of the log.
      terminationGracePeriodSeconds: 3600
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
          # A node without seeds founds a cluster: only the first, with an empty disk, while there's no second one.
          command: [/bin/sh, -c]
          args:
            - |
              seeds="torc-0.torc-nodes:16379,torc-1.torc-nodes:16379,torc-2.torc-nodes:16379"
              if [ "$HOSTNAME" = torc-0 ] && [ ! -e /data/MANIFEST ] && ! getent hosts torc-1.torc-nodes >/dev/null; then
                seeds=""
              fi
              # For a cache or a job queue, add --early-reaping yes (docs/OPERATIONS.md, Early reaping).
              exec torc-server --dir /data --maxmemory 3gb --requirepass "$REDISCLI_AUTH" --cluster-secret "$CLUSTER_SECRET" \
                --cluster-enabled yes --cluster-seeds "$seeds" --cluster-announce-ip "$POD_IP" \
                --cluster-announce-hostname "$HOSTNAME.torc-nodes" --http-port 9121 --http-bind "*"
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
          # Reading a large directory takes its time; then the process answers at once, whatever its cluster does.
          startupProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 3
          lifecycle:
            preStop:
              exec:
                # Does nothing unless the node is being drained. SIGTERM then ends it with all data written.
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
