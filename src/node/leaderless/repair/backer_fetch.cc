#include "node/leaderless/repair/backer_fetch.h"

#include <algorithm>
#include <utility>

#include "node/peers/peer_layer.h"

namespace torc {

BackerFetch::BackerFetch(PeerLayer& peers, CatchUp::Compare compare)
    : peers_(peers), compare_(std::move(compare)) {}

void BackerFetch::end_turn() {
    if (__builtin_expect(version_ != peers_.cluster.backers.version(), 0)) on_timer();
}

void BackerFetch::on_timer() {
    version_ = peers_.cluster.backers.version();
    for (const auto& [replica, shards] : peers_.cluster.backers.unfetched()) {
        Fetches& fetches = fetches_[replica];
        fetches.queued.clear();
        for_each_shard(shards & ~fetches.running, [&](ShardId shard) {
            if (shard % peers_.local.threads() == peers_.local.thread() && is_needed(shard, replica))
                fetches.queued.push_back(shard);
        });
        start_more(replica);
    }
}

/// A replica that is catching up or has a faulty disk takes long to compare, so it is left out if the rest
/// are a majority.
bool BackerFetch::is_needed(ShardId shard, NodeId replica) const {
    const ShardPlan& plan = peers_.plans.plan(shard);
    const auto source = std::ranges::find(plan.replicas, replica, &Replica::id);
    if (source == plan.replicas.end() || !source->alive) return false;
    Quorum quick(plan, Consistency::local_quorum, false);
    for (size_t place = 0; place < plan.owners; ++place)
        if (plan.replicas[place].is_quick_to_compare()) quick.count(place);
    return source->is_quick_to_compare() || !quick.met();
}

void BackerFetch::start_more(NodeId replica) {
    constexpr size_t kMaxPerReplica = 64;
    Fetches& fetches = fetches_[replica];
    while (!fetches.queued.empty() && fetches.running.count() < kMaxPerReplica &&
           peers_.links.dialled(replica) != nullptr) {
        const ShardId shard = fetches.queued.back();
        fetches.queued.pop_back();
        if (!peers_.cluster.backers.begin_fetch(replica, shard)) continue;
        fetches.running.set(shard);
        compare_(shard, replica, [this, replica, shard](bool has_succeeded) {
            fetches_[replica].running.reset(shard);
            peers_.cluster.backers.end_fetch(replica, shard, has_succeeded);
            if (has_succeeded) start_more(replica);
        });
    }
}

}  // namespace torc
