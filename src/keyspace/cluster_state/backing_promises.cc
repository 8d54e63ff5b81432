#include "keyspace/cluster_state/backing_promises.h"

#include "base/check.h"
#include "base/mutant.h"

namespace torc {

BackingPromises::BackingPromises(NodeId self, ActorId actor) : self_(self), actor_(actor) {
    reset(kAnybody);
}

bool BackingPromises::is_renewing(NodeId node, ShardId shard, int64_t now_ms) const {
    constexpr int64_t kJustNowMs =
        150;  // more than lies between two requests, and less than a suspicion takes
    const std::lock_guard guard(mutex_);
    const auto asker = askers_.find(node);
    return asker != askers_.end() && asker->second.promised[shard] &&
           now_ms - asker->second.asked_ms <= kJustNowMs;
}

void BackingPromises::turn_on(int64_t not_before_ms) {
    const std::lock_guard guard(mutex_);
    not_before_ms_ = mutant("backing-forgotten-at-start") ? 0 : not_before_ms;
    reset(0);
}

void BackingPromises::turn_off() {
    const std::lock_guard guard(mutex_);
    reset(kAnybody);
}

void BackingPromises::reset(NodeId backed) {
    askers_.clear();
    for (std::atomic<NodeId>& each : backed_) each = backed;
    is_on_ = backed != kAnybody;
}

void BackingPromises::begin_new_turns(const ShardSet& shards) {
    const std::lock_guard guard(mutex_);
    count_change(shards);
}

void BackingPromises::count_change(const ShardSet& shards) {
    if (shards.none()) return;
    ++changes_;
    for_each_shard(shards, [this](ShardId shard) { turn_began_[shard] = changes_; });
}

void BackingPromises::on_request(NodeId from, const BackingRequest& request) {
    const std::lock_guard guard(mutex_);
    Asker& asker = askers_[from];
    if (request.actor == asker.request.actor && request.number <= asker.request.number) return;
    if (request.actor != asker.request.actor) asker = {};  // its earlier run needs no promise any more
    asker.promised &= request.shards;
    asker.request = request;
    asker.is_unanswered = true;
}

/// Returns the shards that are still promised.
ShardSet BackingPromises::end_old_promises(const Peers& peers, int64_t now_ms) {
    ShardSet promised;
    for (auto& [node, asker] : askers_) {
        if (asker.promised.none()) continue;
        const int64_t promise_ms = mutant("promise-too-short") ? 0
                                   : peers.has_link(node)      ? kPromiseMs
                                                               : kShortPromiseMs;
        if (now_ms - asker.promised_ms >= promise_ms) {
            asker.promised.reset();
            if (!asker.is_unanswered) asker.request.shards.reset();
        }
        promised |= asker.promised;
    }
    return promised;
}

BackingPromises::Answers BackingPromises::answer(const BackingView& view, const Peers& peers,
                                                 int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    Answers answers;
    const auto own = view.nodes.find(self_);
    const ShardSet promised = end_old_promises(peers, now_ms);
    if (own == view.nodes.end() || now_ms < not_before_ms_) return answers;
    const ShardSet unpromised = (own->second.present | own->second.next) & ~promised;
    for (auto& [node, asker] : askers_) {
        const BackingRequest& request = asker.request;
        if (request.shards.none() || !peers.is_alive(node, request.actor)) continue;
        if (request.epoch < peers.newest_epoch && !mutant("backing-under-old-ring")) continue;
        const auto planned = view.nodes.find(node);
        const ShardSet further = planned == view.nodes.end()
                                     ? ShardSet()
                                     : request.shards & planned->second.coordinated & unpromised;
        if (!asker.is_unanswered && further.none()) continue;
        if (std::exchange(asker.is_unanswered, false)) asker.asked_ms = now_ms;
        asker.promised |= further;
        asker.promised_ms = now_ms;
        begin_backing(node, asker.promised & ~asker.backed);
        answers.emplace_back(node, answer_to(asker));
    }
    return answers;
}

void BackingPromises::begin_backing(NodeId node, const ShardSet& shards) {
    if (shards.none()) return;
    for (auto& [other, asker] : askers_) {
        TORC_CHECK(other == node || (asker.promised & shards).none());  // Invariant 26
        asker.backed = other == node ? asker.backed | shards : asker.backed & ~shards;
    }
    for_each_shard(shards, [&](ShardId shard) { backed_[shard] = node; });
    if (!mutant("turn-unchanged")) count_change(shards);
}

BackingAnswer BackingPromises::answer_to(const Asker& asker) const {
    const BackingRequest& request = asker.request;
    BackingAnswer answer{
        request.actor, request.number, request.sent_ms, actor_, changes_, asker.promised, {}};
    const uint64_t known = request.backer == actor_ ? request.changes : 0;
    for (ShardId shard = 0; known != changes_ && shard < kShards; ++shard)
        answer.in_new_turn[shard] = turn_began_[shard] > known;
    return answer;
}

}  // namespace torc
