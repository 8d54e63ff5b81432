# docs/guide/kubernetes.md explains how to install, scale and upgrade.

# 1 is a single server, and 3 or more are a cluster. A release can't change from one to the other.
replicas: 3

image:
  # Build the image from conf/Containerfile, and push it to a registry of yours.
  repository: torc
  # Empty means the chart's appVersion. TAG@sha256:DIGEST pins the image.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# A Secret with the keys `password` and, for a cluster, `cluster-secret`. The ServiceMonitor also needs
# `metrics-password`. If this is empty, the chart creates a Secret with random values.
existingSecret: ""

# Further lines of torc.conf. They override the chart's, and are visible to anyone who can read the pods.
config: ""

cluster:
  # Copies of each key in a new cluster. Use TORC.RING REPLICATION-FACTOR before you change it for an existing one.
  replicationFactor: 3
  # true: pods beyond the replication factor get a share of the keys.
  # false: they stay spares, and one node coordinates all keys.
  shardKeys: true
  # Serve cluster clients on port 7379.
  clientPort: true
  # Spread each key's copies over zones. A pod then needs the label topology.kubernetes.io/zone to start.
  zonesAsRacks: false

sentinel:
  # Answer as Redis Sentinel on port 26379, with the same password as for the data. With more pods than
  # cluster.replicationFactor, this needs cluster.shardKeys: false.
  enabled: false
  masterName: mymaster

tls:
  # A Secret with the keys tls.crt, tls.key and ca.crt. All ports but that for HTTP then use TLS.
  secret: ""
  requireClientCertificates: false

# maxmemory follows from the memory limit.
resources:
  requests:
    cpu: 1
  limits:
    memory: 4Gi
ioThreads: 2

# Each pod's volume. Kubernetes doesn't let a StatefulSet change these.
storage:
  size: 20Gi
  className: ""

backup:
  # A PersistentVolumeClaim of yours. If it is set, a CronJob runs `torc backup` into it.
  claim: ""
  schedule: "0 3 * * *"
  keep: 7d
  # How long the nodes keep their logs. It should exceed the time between two backups.
  logRetention: 26h

serviceMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  interval: 30s
  labels: {}

# What the scheduler does with a pod that would make the zones uneven, or share a machine with another pod:
# ScheduleAnyway or DoNotSchedule.
spread:
  zones: ScheduleAnyway
  machines: ScheduleAnyway

# These apply to all pods: the nodes, and those that change the ring or make backups.
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# For each pod that is not a node.
jobResources:
  requests:
    cpu: 100m
    memory: 64Mi
