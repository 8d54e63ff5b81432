#include "node/leaderless/cleanup/self_replacement.h"

#include <algorithm>

#include "base/exit_code.h"
#include "base/io/log.h"
#include "control/control_plane.h"
#include "control/ring/succession.h"
#include "engine/format/segment_file.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/leaderless/cleanup/former_self.h"
#include "node/local/core/node_core.h"

namespace torc {

SelfReplacement::SelfReplacement(NodeCore& node)
    : node_(node),
      directory_(node.config.text("dir")),
      has_own_keys_(node.environment.disk.exists(path_in(directory_, kOwnKeysMarkName))) {}

void SelfReplacement::step(bool is_outdated) {
    if (node_.is_stopping.load()) return;
    track_own_keys();
    if (node_.control->is_displaced()) return restart("belongs to a node that was replaced");
    if (!is_outdated) return outdated_since_ms_.reset();
    const std::string_view why_not = obstacle();
    if (why_not.empty()) return restart("is an older copy or has lost records");
    const int64_t now_ms = node_.environment.clock.monotonic_ns() / 1'000'000;
    if (!outdated_since_ms_) outdated_since_ms_ = now_ms;
    if (now_ms - *outdated_since_ms_ < kWaitMs) return;
    log_warning(
        "The data in {} is an older copy or has lost records, and could bring deleted keys back. This node "
        "can't "
        "refill itself, because {}. See \"Nodes with old data\" in docs/cluster/tombstones.md",
        directory_, why_not);
    stop(1);
}

/// The mark outlasts an aborted join, after which the node's own keys look like copies of the cluster's.
void SelfReplacement::track_own_keys() {
    Disk& disk = node_.environment.disk;
    if (node_.cluster->rounds->brings_keys()) {
        if (!has_own_keys_)
            has_own_keys_ = replace_file(disk, path_in(directory_, kOwnKeysMarkName), "").has_value();
    } else if (has_own_keys_ && node_.cluster->topology()->ring->owned(node_.cluster->self).any()) {
        has_own_keys_ = !disk.remove(path_in(directory_, kOwnKeysMarkName));
    }
}

std::string_view SelfReplacement::obstacle() const {
    const ClusterCore& cluster = *node_.cluster;
    const auto topology = cluster.topology();
    const RingTable& ring = *topology->ring;
    if (has_own_keys_) return "it has brought keys that the cluster may lack";
    if (ring.owned(cluster.self).none()) return {};  // it is joining
    if (!can_replace_members(ring, cluster.placement)) return "the cluster has too few members or copies";
    const auto is_current = [&](const RingMember& member) {
        const Peer* const peer = topology->peer(member.id);
        return member.id == cluster.self || (peer != nullptr && peer->liveness == Liveness::alive &&
                                             cluster.rounds->is_current(member.id));
    };
    return std::ranges::all_of(ring.state().members, is_current)
               ? ""
               : "another member is down or has old data too";
}

void SelfReplacement::restart(std::string_view reason) {
    log_warning("The data in {} {}. This node restarts to set it aside and fetch the cluster's data",
                directory_, reason);
    const auto marked =
        replace_file(node_.environment.disk, outdated_mark_path(directory_, node_.cluster->self), "");
    if (!marked) log_warning("{}", marked.error().message);
    stop(marked ? kRestartExitCode : 1);
}

void SelfReplacement::stop(int exit_code) {
    node_.exit_code = exit_code;
    node_.request_stop();
}

}  // namespace torc
