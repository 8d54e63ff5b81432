#!/bin/bash
# Brings the ring in line with the chart's values. It talks only to the nodes, and every step is safe to repeat.
#
#   ring.sh prepare [TLS_OPTION...]   before Helm changes the StatefulSet: drains the pods that will be removed, and
#                                     waits until the others can be restarted one by one
#   ring.sh settle [TLS_OPTION...]    while the pods start: founds the cluster, waits until all have joined, and idles
set -euo pipefail
: "${NAME:?}" "${REPLICAS:?}" "${SHARD_KEYS:?}" "${CLUSTER_COMMAND_PORT:?}"
step=$1
tls=("${@:2}")
pods=()
while ((${#pods[@]} < REPLICAS)); do pods+=("${#pods[@]}"); done

host() { echo "$NAME-$1.$NAME-nodes"; }

resolves() { getent hosts "$1" >/dev/null; }

ask() { # ask POD COMMAND...
    local port=6379
    [ "$2" != CLUSTER ] || port=$CLUSTER_COMMAND_PORT
    timeout 20 redis-cli -e "${tls[@]}" -h "$(host "$1")" -p "$port" "${@:2}"
}

ring_field() { ask "$1" TORC.RING | sed -n "/^$2\$/{n;p}"; } # ring_field POD FIELD

# Prints a line for each node that a pod knows: its pod number, id, state, place in the ring, 1 for the pod itself, and
# the number of shards on which it is catching up. A node that has no ring yet is `waiting`. Nodes that aren't pods of
# this release are left out. Fails unless the pod lists itself.
nodes() { # nodes POD
    ask "$1" TORC.MEMBERS | awk -v name="$NAME" '
        NR % 2 { field = $0; next }
        { node[field] = $0 }
        field == "unsettled-shards" && node["hostname"] ~ "^" name "-[0-9]+[.]" name "-nodes" {
            place = node["ring"] == "outside" && node["epoch"] == 0 ? "waiting" : node["ring"]
            print int(substr(node["hostname"], length(name) + 2)), node["id"], node["state"], place, node["self"], $0
            has_self += node["self"]
        }
        END { exit !has_self }'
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

# Sets `member` to a pod that is in the ring, and `known` to the nodes that it knows, the last pod first. Only a member
# can say who else is in the ring: a pod that has just lost its volume knows nobody.
ask_a_member() {
    for member in "${pods[@]}"; do
        known=$(nodes "$member" | sort -rn) && [[ $known == *" member 1 "* ]] && return
    done
    return 1
}

# Succeeds once no pod that will be removed is in the ring, about to join it, or still has hints to deliver.
drain_last_pods() {
    local pod state place status=0
    ask_a_member || return
    while read -r pod _ state place _; do
        ((pod >= REPLICAS)) || continue
        [[ ! "$state $place" =~ (down|left)\ (outside|waiting) ]] || continue
        torc drain "$(host "$pod"):6379" "${tls[@]}" || return
        [ "$place" = outside ] || status=1
    done <<<"$known"
    return "$status"
}

# A rolling update goes from the last pod to the first. It waits for each pod that it has replaced, but doesn't look at
# those with lower numbers. So it stops a second pod unless all pods that are down come first in its order.
can_restart_pods() {
    local pod state place unsettled answer running=
    ask_a_member || return
    while read -r pod _ state place _ unsettled; do
        [[ $pod -lt $REPLICAS && $place != outside && $place != waiting ]] || continue
        # The member's view isn't enough: it notices a failure only after some seconds, and may itself be cut off.
        answer=$(ask "$pod" PING) || answer=none
        if [[ -n $running && "$state $unsettled $answer" != "alive 0 PONG" ]]; then
            echo "$NAME-$pod is down, cut off or catching up, and the update would stop $NAME-$running too" >&2
            return 1
        fi
        [ "$state $answer" = "down none" ] || running=${running:-$pod}
    done <<<"$known"
}

# The upgrade may be the remedy for a cluster that is down, or may switch TLS, so it can go ahead although no member
# answers. That needs evidence that the ring needs no change first, which a failed lookup alone is not.
check_that_no_member_is_needed() {
    local before=${APPLIED_REPLICAS:-${FOUND_REPLICAS:-$REPLICAS}}
    if ! resolves kubernetes.default.svc; then
        echo "No member answers, and DNS doesn't work in this pod: kubernetes.default.svc doesn't resolve."
    elif ((before > REPLICAS)) || resolves "$(host "$REPLICAS")"; then
        echo "No member answers, so $NAME-$REPLICAS can't be drained. Repair the cluster before you lower replicas."
    elif ((before < REPLICAS)) && [ "$SHARD_KEYS" = false ]; then
        echo "No member answers, so new pods could get keys. Repair the cluster before you raise replicas."
    else
        return 0
    fi >&2
    return 1
}

prepare() {
    local member known holders factor coordinators deadline=$((SECONDS + 20))
    echo "Looking for a member of the cluster"
    until ask_a_member; do
        sleep 2
        ((SECONDS >= deadline)) || continue
        check_that_no_member_is_needed
        # DNS may have come back since the last attempt.
        ask_a_member || { echo "No member answers, and the upgrade removes no pod"; return 0; }
    done
    repeat "Draining any pods from $NAME-$REPLICAS on" drain_last_pods
    if [ "${CHECKSUM:-unknown}" != "${APPLIED_CHECKSUM:-}" ]; then
        repeat "Waiting until the pods can be restarted one by one" can_restart_pods
    fi
    [ "$SHARD_KEYS" = false ] || return 0
    # This must precede new pods, which would otherwise get keys. A ring that is sharded already stays as it is.
    holders=$(nodes "$member" | grep -c ' member ')
    factor=$(ring_field "$member" replication-factor)
    coordinators=$(ring_field "$member" coordinators)
    if ((holders <= ${factor:?})) && [ "$coordinators" != one ]; then
        ask "$member" TORC.RING COORDINATORS ONE
    fi
}

case $step in
    prepare) prepare ;;
    settle) settle ;;
    *) echo "The step is prepare or settle, not '$step'" >&2; exit 2 ;;
esac
