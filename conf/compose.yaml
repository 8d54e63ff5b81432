# A cluster of three nodes on one machine, for plain clients. docs/guide/install.md says how to get the image.
#
#     export TORC_PASSWORD=... TORC_CLUSTER_SECRET=...
#     docker compose -f conf/compose.yaml up -d
name: torc

x-node: &node
  image: &image torc:0.5.0
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 1m
  # The automatic maxmemory follows this. Without it, each node would count on the whole machine.
  mem_limit: 2g
  environment:
    REDISCLI_AUTH: &password ${TORC_PASSWORD:?set the password for clients}
    CLUSTER_SECRET: ${TORC_CLUSTER_SECRET:?set the secret that the nodes share}
  command:
    - bash
    - -ec
    - |
      # Every process on the machine can read a command line, so the secrets go through standard input.
      escaped() { printf %s "$$1" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g'; }
      exec torc-server --dir /data - <<END
      requirepass "$$(escaped "$$REDISCLI_AUTH")"
      cluster-enabled yes
      # A node that has lost its volume takes its old place by this name, also at a new address.
      cluster-announce-hostname $$HOSTNAME
      cluster-secret "$$(escaped "$$CLUSTER_SECRET")"
      cluster-seeds torc-1:16379,torc-2:16379,torc-3:16379
      END
  healthcheck:
    test: [CMD, redis-cli, -e, exists, health-check]
    interval: 5s
    start_period: 10m

services:
  torc-1:
    <<: *node
    hostname: torc-1
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["data-1:/data"]
  torc-2:
    <<: *node
    hostname: torc-2
    ports: ["127.0.0.1:6380:6379"]
    volumes: ["data-2:/data"]
  torc-3:
    <<: *node
    hostname: torc-3
    ports: ["127.0.0.1:6381:6379"]
    volumes: ["data-3:/data"]

  # Founds the cluster and exits. TORC.RING CREATE is refused until all seeds are up, and if any of them has a cluster.
  found:
    image: *image
    pull_policy: never
    depends_on: [torc-1, torc-2, torc-3]
    environment:
      REDISCLI_AUTH: *password
    command:
      - bash
      - -c
      - |
        until redis-cli -h torc-1 TORC.RING | sed -n '/^cluster-id/{n;p}' | grep '[^0]'; do
          redis-cli -h torc-1 TORC.RING CREATE
          sleep 1
        done

volumes:
  data-1:
  data-2:
  data-3:
