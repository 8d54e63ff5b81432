#include "control/readiness.h"

#include <algorithm>

namespace torc {
namespace {

bool has_majority_up(const ClusterPicture& picture, const ClusterRange& range) {
    const auto up = std::ranges::count_if(range.owners, [&](NodeId id) {
        const ClusterNode* const node = picture.node(id);
        return node != nullptr && (node->liveness == Liveness::alive || node->liveness == Liveness::suspect);
    });
    return 2 * static_cast<size_t>(up) > range.owners.size();
}

bool has_caught_up(const ClusterPicture& picture, const ShardSet& in_sync) {
    bool any_in_sync = false, any_behind = false;
    for (const ClusterRange& range : picture.ranges) {
        if (std::ranges::find(range.owners, picture.self) == range.owners.end()) continue;
        for (size_t shard = shard_of(range.slots.first); shard <= shard_of(range.slots.last); ++shard) {
            if (!in_sync[shard] && has_majority_up(picture, range)) return false;
            (in_sync[shard] ? any_in_sync : any_behind) = true;
        }
    }
    return any_in_sync || !any_behind;
}

}  // namespace

void Readiness::note_shards(const ShardSet& owned, const ShardSet& in_sync) {
    if (owned.any() && (owned & in_sync).none()) state_.is_behind = true;
}

CatchUpState Readiness::judge(const ClusterPicture& picture, const ShardSet& in_sync) {
    const ClusterNode* const self = picture.node(picture.self);
    if (self == nullptr || !self->in_ring || self->joining)
        state_.is_behind = true;
    else if (state_.is_behind && has_caught_up(picture, in_sync))
        state_.is_behind = state_.is_first = false;
    state_.has_peer_in_sync = std::ranges::any_of(picture.nodes, [&](const ClusterNode& node) {
        return node.id != picture.self && node.in_ring && !node.joining && node.liveness == Liveness::alive &&
               node.unsettled_shards == 0;
    });
    return state_;
}

}  // namespace torc
