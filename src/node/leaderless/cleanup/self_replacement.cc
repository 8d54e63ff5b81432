#include "node/leaderless/cleanup/self_replacement.h"

#include <algorithm>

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

/// Returns the report of that member's present run; nothing if it is down or hasn't reported yet.
std::optional<ProgressMessage> live_report(const ReapingRounds& rounds, const Peer* peer) {
    if (peer == nullptr || peer->liveness != Liveness::alive) return std::nullopt;
    const auto report = rounds.report_of(peer->id);
    return report && report->actor == peer->actor ? report : std::nullopt;
}

bool are_all_members_in_sync(const ClusterCore& cluster) {
    const auto topology = cluster.topology();
    return std::ranges::all_of(topology->ring->state().members, [&](const RingMember& member) {
        const ShardSet& owned = topology->ring->owned(member.id);
        if (member.id == cluster.self) return (owned & ~cluster.settled_shards()).none();
        const Peer* const peer = topology->peer(member.id);
        return live_report(*cluster.rounds, peer) && (owned & peer->unsettled).none();
    });
}

}  // namespace

SelfReplacement::SelfReplacement(NodeCore& node)
    : node_(node),
      directory_(node.config.text("dir")),
      has_own_keys_(node.environment.disk.exists(path_in(directory_, kOwnKeysMarkName))) {}

void SelfReplacement::step(bool is_outdated) {
    if (node_.is_stopping.load()) return;
    track_own_keys();
    ReapingRounds& rounds = *node_.cluster->rounds;
    if (rounds.is_refilling() && are_all_members_in_sync(*node_.cluster)) rounds.set_refilling(false);
    if (node_.control->is_displaced())
        return restart("belongs to a node that was replaced or has founded a second cluster");
    if (!is_outdated) return chosen_at_ms_.reset();
    const int64_t now_ms = node_.environment.clock.monotonic_ns() / 1'000'000;
    if (!chosen_at_ms_) {
        log_warning(
            "The data in {} is an older copy or has lost records. This node waits for the other members",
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
    } else if (has_own_keys_ && (node_.cluster->is_empty() ||
                                 node_.cluster->topology()->ring->owned(node_.cluster->self).any())) {
        has_own_keys_ = !disk.remove(path_in(directory_, kOwnKeysMarkName));
    }
}

SelfReplacement::Remedy SelfReplacement::choose_remedy() const {
    const ClusterCore& cluster = *node_.cluster;
    const auto topology = cluster.topology();
    const RingState& ring = topology->ring->state();
    const NodeId joiner = ring.move && ring.move->adds_owner() ? ring.move->subject : 0;
    if (has_own_keys_) return Remedy::stop;
    if (joiner == cluster.self) return Remedy::refill;
    size_t voters = 1, current = 0;
    bool is_anyone_missing = false;
    ShardSet at_risk;  // this node may have the last copy of an acknowledged write
    ShardSet intact;   // another replica has kept its data
    for (const RingMember& member : ring.members) {
        if (member.id == cluster.self || member.id == joiner) continue;
        const auto report = live_report(*cluster.rounds, topology->peer(member.id));
        ++voters;
        is_anyone_missing |= !report;
        if (report && report->reached >= cluster.rounds->fence()) {
            ++current;
            if (!report->is_refilling) intact |= topology->ring->owned(member.id);
        } else {
            at_risk |= topology->ring->owned(member.id);
        }
    }
    at_risk |= ~intact;
    const bool has_majority = 2 * current > voters;
    if (has_majority && (at_risk & topology->ring->owned(cluster.self)).none() &&
        can_replace_members(*topology->ring, cluster.placement))
        return Remedy::refill;
    if (!is_anyone_missing) return Remedy::keep_data;
    // A stop lets a working cluster use fallback replicas. A cluster that is still starting needs this node.
    return has_majority ? Remedy::stop : Remedy::wait;
}

void SelfReplacement::keep_data() {
    log_warning(
        "This node keeps its old data, because the other members can't refill it. "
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
