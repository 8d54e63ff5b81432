#!/bin/bash
# Brings the ring in line with the chart's values. It talks only to the nodes, and every step is safe to repeat.
#
#   ring.sh prepare [TLS_OPTION...]   before Helm changes the StatefulSet: drains the pods that will be removed
#   ring.sh settle [TLS_OPTION...]    while the pods start: founds the cluster, waits until all have joined, and idles
set -euo pipefail
: "${NAME:?}" "${REPLICAS:?}" "${SHARD_KEYS:?}" "${CLUSTER_COMMAND_PORT:?}"
step=$1
tls=("${@:2}")
mapfile -t pods < <(seq 0 $((REPLICAS - 1)))

host() { echo "$NAME-$1.$NAME-nodes"; }

ask() { # ask POD COMMAND...
    local port=6379
    [ "$2" != CLUSTER ] || port=$CLUSTER_COMMAND_PORT
    timeout 20 redis-cli -e "${tls[@]}" -h "$(host "$1")" -p "$port" "${@:2}"
}

ring_field() { ask "$1" TORC.RING | sed -n "/^$2\$/{n;p}"; } # ring_field POD FIELD

# Prints a line for each node that a pod knows: its pod number, id, state, place in the ring, and 1 for the pod itself.
# A node that has no ring yet is `waiting`. Nodes that aren't pods of this release are left out.
nodes() { # nodes POD
    ask "$1" TORC.MEMBERS | awk -v name="$NAME" '
        NR % 2 { field = $0; next }
        { node[field] = $0 }
        field == "epoch" && node["hostname"] ~ "^" name "-[0-9]+[.]" name "-nodes" {
            place = node["ring"] == "outside" && $0 == 0 ? "waiting" : node["ring"]
            print int(substr(node["hostname"], length(name) + 2)), node["id"], node["state"], place, node["self"]
        }'
}

place_of() { nodes "$1" | awk '$5 { print $4 }'; }

# Bash ignores `set -e` in a condition, so the functions that this repeats check each status themselves.
repeat() { # repeat MESSAGE COMMAND...
    echo "$1"
    until "${@:2}"; do sleep 2; done
}

# A pod that doesn't answer may have a cluster on its volume, so every pod must say that it has none.
found_cluster() {
    local pod id silent=0
    for pod in "${pods[@]}"; do
        id=$(ring_field "$pod" cluster-id) || id=
        case $id in
            "") silent=1 ;;
            *[!0]*) return 0 ;;
        esac
    done
    [ "$silent" = 0 ] && ask 0 TORC.RING CREATE
}

# A new pod joins by itself. One that starts on the volume of a drained node needs a reset.
join_pod() { # join_pod POD
    local place
    place=$(place_of "$1") || return
    [ "$place" != outside ] || ask "$1" CLUSTER RESET
    [ "$place" = member ]
}

forget_removed_pods() { # forget_removed_pods POD
    local known pod id state
    known=$(nodes "$1") || return
    while read -r pod id state _; do
        ((pod >= REPLICAS)) || continue
        [[ $state == down || $state == left ]] || return
        ask "$1" CLUSTER FORGET "$id" || return
    done <<<"$known"
}

shard_over_spares() {
    local spare
    spare=$(ring_field 0 spares) || return
    [ -n "$spare" ] || return 0
    ask 0 TORC.RING COORDINATORS AUTO
    return 1
}

settle() {
    local pod
    repeat "Looking for the cluster, and founding it if no pod has one" found_cluster
    for pod in "${pods[@]}"; do repeat "Waiting for $NAME-$pod to join" join_pod "$pod"; done
    for pod in "${pods[@]}"; do repeat "Making $NAME-$pod forget removed pods" forget_removed_pods "$pod"; done
    [ "$SHARD_KEYS" = false ] || repeat "Giving any spares a share of the keys" shard_over_spares
    echo "The ring matches the chart's values"
    touch /tmp/settled
    exec sleep infinity
}

first_member() {
    local pod
    for pod in "${pods[@]}"; do
        [ "$(place_of "$pod")" = member ] && echo "$pod" && return
    done
}

# Succeeds once no pod that will be removed is in the ring, about to join it, or still has hints to deliver.
drain_last_pods() { # drain_last_pods MEMBER
    local known pod state place status=0
    known=$(nodes "$1" | sort -rn) || return
    while read -r pod _ state place _; do
        ((pod >= REPLICAS)) || continue
        [[ ! "$state $place" =~ (down|left)\ (outside|waiting) ]] || continue
        torc drain "$(host "$pod"):6379" "${tls[@]}" || return
        [ "$place" = outside ] || status=1
    done <<<"$known"
    return "$status"
}

prepare() {
    local member holders factor
    if ! member=$(first_member); then
        # The upgrade may be the remedy for a cluster that is down, so it goes ahead unless it would remove a pod.
        getent hosts "$(host "$REPLICAS")" >/dev/null || return 0
        echo "No member answers, so $NAME-$REPLICAS can't be drained. Repair the cluster before you lower replicas." >&2
        return 1
    fi
    repeat "Draining any pods from $NAME-$REPLICAS on" drain_last_pods "$member"
    [ "$SHARD_KEYS" = false ] || return 0
    # This must precede new pods, which would otherwise get keys. A ring that is sharded already stays as it is.
    holders=$(nodes "$member" | grep -c ' member ')
    factor=$(ring_field "$member" replication-factor)
    if ((holders <= factor)) && [ "$(ring_field "$member" coordinators)" != one ]; then
        ask "$member" TORC.RING COORDINATORS ONE
    fi
}

case $step in
    prepare) prepare ;;
    settle) settle ;;
    *) echo "The step is prepare or settle, not '$step'" >&2; exit 2 ;;
esac
