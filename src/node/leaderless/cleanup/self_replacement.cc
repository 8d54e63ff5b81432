#include "node/leaderless/cleanup/self_replacement.h"

#include "base/exit_code.h"
#include "base/io/log.h"
#include "control/control_plane.h"
#include "control/ring/succession.h"
#include "engine/format/loss_mark.h"
#include "engine/format/segment_file.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/leaderless/cleanup/former_self.h"
#include "node/local/core/node_core.h"

namespace torc {
namespace {

/// A node waits this long for a missing member before it stops.
constexpr int64_t kStopOutdatedAfterMs = 15'000;
/// The other outdated members get this long to hear that this node is outdated too.
constexpr int64_t kKeepOutdatedAfterMs = 3'000;

}  // namespace

SelfReplacement::SelfReplacement(NodeCore& node)
    : node_(node),
      directory_(node.config.text("dir")),
      has_own_keys_(node.environment.disk.exists(path_in(directory_, kOwnKeysMarkName))) {}

void SelfReplacement::step(bool is_outdated) {
    if (node_.is_stopping.load()) return;
    track_own_keys();
    if (node_.control->is_displaced()) return restart("belongs to a node that was replaced");
    if (!is_outdated) return chosen_at_ms_.reset();
    const int64_t now_ms = node_.environment.clock.monotonic_ns() / 1'000'000;
    if (!chosen_at_ms_) {
        log_warning(
            "The data in {} is an older copy or has lost records. This node waits for all other members",
            directory_);
        remedy_ = Remedy::wait;
        chosen_at_ms_ = now_ms;
    }
    // A member that has kept its data looks current, so that choice is final.
    if (const Remedy remedy = choose_remedy(); remedy != remedy_ && remedy_ != Remedy::keep_data) {
        remedy_ = remedy;
        chosen_at_ms_ = now_ms;
    }
    const int64_t waited_ms = now_ms - *chosen_at_ms_;
    if (remedy_ == Remedy::refill) return restart("is an older copy or has lost records");
    if (remedy_ == Remedy::keep_data && waited_ms >= kKeepOutdatedAfterMs) return keep_data();
    if (remedy_ != Remedy::stop || waited_ms < kStopOutdatedAfterMs) return;
    log_warning(
        "The data in {} is an older copy or has lost records. This node can't refill itself, because {}. "
        "See \"Nodes with old data\" in docs/cluster/tombstones.md",
        directory_,
        has_own_keys_ ? "it has brought keys that the cluster may lack" : "another member is down");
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

SelfReplacement::Remedy SelfReplacement::choose_remedy() const {
    const ClusterCore& cluster = *node_.cluster;
    const auto topology = cluster.topology();
    const RingState& ring = topology->ring->state();
    const NodeId joiner = ring.move && ring.move->kind != RingMove::Kind::leave ? ring.move->subject : 0;
    if (has_own_keys_) return Remedy::stop;
    if (joiner == cluster.self) return Remedy::refill;
    size_t current = 0, outdated = 1;
    for (const Peer& peer : topology->peers) {
        const std::optional<bool> is_current = cluster.rounds->is_current(peer.id);
        if (peer.liveness != Liveness::alive || !is_current) continue;
        if (*is_current)
            ++current;
        else if (peer.id != joiner)
            ++outdated;
    }
    // A stop lets a working cluster use fallback replicas. A cluster that is still starting needs this node.
    if (current + outdated < ring.members.size())
        return 2 * current > ring.members.size() ? Remedy::stop : Remedy::wait;
    return outdated == 1 && can_replace_members(*topology->ring, cluster.placement) ? Remedy::refill
                                                                                    : Remedy::keep_data;
}

void SelfReplacement::keep_data() {
    log_warning(
        "This node keeps its old data, because other members have old data too or are too few to refill it. "
        "Keys that were deleted since may come back");
    node_.cluster->rounds->pass_fence();
    (void)node_.environment.disk.remove(path_in(directory_, kLossMarkName));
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
