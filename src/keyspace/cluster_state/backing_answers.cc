#include "keyspace/cluster_state/backing_answers.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <functional>

#include "base/mutant.h"

namespace torc {
namespace {

/// The request times of one set of replicas.
using AnswerTimes = boost::container::small_vector<int64_t, 8>;

/// The latest time that a majority of them has reached.
int64_t time_of_majority(AnswerTimes& times) {
    if (times.empty()) return INT64_MAX;
    std::ranges::sort(times, std::greater());
    return times[times.size() / 2];
}

}  // namespace

BackingAnswers::BackingAnswers(NodeId self, ActorId actor) : self_(self), actor_(actor) {
    publish(~ShardSet());
}

// ---- asking

void BackingAnswers::set_view(const BackingView& view) {
    const std::lock_guard guard(mutex_);
    epoch_ = view.epoch;
    bool has_changed =
        std::erase_if(backers_, [&](const auto& known) { return !view.nodes.contains(known.first); }) != 0;
    for (const auto& [id, node] : view.nodes) {
        const auto [known, is_new] = backers_.try_emplace(id);
        Backer& backer = known->second;
        if (is_new) backer.min_number = number_ + 1;
        has_changed |= backer.present != node.present || backer.next != node.next;
        backer.present = node.present;
        backer.next = node.next;
    }
    if (has_changed) publish(~ShardSet());
    ++version_;
}

std::optional<BackingRequest> BackingAnswers::request(NodeId replica, const ShardSet& shards, bool is_due,
                                                      int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    Backer& backer = backers_.at(replica);
    // Even a request for no shards is sent: it ends the promises to an earlier run of this node.
    if (shards == backer.asked && !is_due) return std::nullopt;
    ++number_;
    if (const ShardSet released = backer.asked & ~shards;
        released.any() && !mutant("released-answers-count")) {
        backer.min_number = number_;
        backer.promised &= shards;
        publish(released);
    }
    backer.asked = shards;
    return BackingRequest{actor_, number_, now_ms, epoch_, backer.actor, backer.changes, shards};
}

void BackingAnswers::on_answer(NodeId from, const BackingAnswer& answer) {
    const std::lock_guard guard(mutex_);
    const auto known = backers_.find(from);
    if (known == backers_.end() || answer.asker != actor_ || answer.number < known->second.min_number) return;
    Backer& backer = known->second;
    if (answer.actor == backer.actor && answer.changes < backer.changes) return;
    if (answer.actor != backer.actor)
        backer.void_fetches(~ShardSet());
    else if (answer.changes != backer.changes)
        backer.void_fetches(answer.in_new_turn);
    const ShardSet before = std::exchange(backer.promised, answer.promised);
    if (before != answer.promised || answer.actor != backer.actor || answer.changes != backer.changes)
        ++version_;
    backer.min_number = answer.number;
    backer.actor = answer.actor;
    backer.changes = answer.changes;
    backer.requested_ms = answer.sent_ms;
    publish(before | answer.promised);
}

// ---- fetching

std::vector<std::pair<NodeId, ShardSet>> BackingAnswers::unfetched() const {
    const std::lock_guard guard(mutex_);
    std::vector<std::pair<NodeId, ShardSet>> unfetched;
    for (const auto& [id, backer] : backers_)
        if (const ShardSet shards = backer.promised & backer.present & ~backer.fetched;
            id != self_ && shards.any())
            unfetched.emplace_back(id, shards);
    return unfetched;
}

bool BackingAnswers::begin_fetch(NodeId replica, ShardId shard) {
    const std::lock_guard guard(mutex_);
    const auto known = backers_.find(replica);
    if (known == backers_.end()) return false;
    Backer& backer = known->second;
    return backer.fetching[shard] = backer.promised[shard] && backer.present[shard] && !backer.fetched[shard];
}

void BackingAnswers::end_fetch(NodeId replica, ShardId shard, bool has_succeeded) {
    const std::lock_guard guard(mutex_);
    const auto known = backers_.find(replica);
    if (known == backers_.end() || !known->second.fetching[shard]) return;
    known->second.fetching[shard] = false;
    known->second.fetched[shard] = has_succeeded;
    publish(shard, own_answer_ms(shard));
}

void BackingAnswers::void_fetches(const ShardSet& shards) {
    const std::lock_guard guard(mutex_);
    ShardSet fetched;
    for (auto& [id, backer] : backers_) {
        fetched |= backer.fetched;
        backer.void_fetches(shards);
    }
    publish(shards & fetched);
    ++version_;
}

void BackingAnswers::void_fetches_from(NodeId replica) {
    const std::lock_guard guard(mutex_);
    const auto known = backers_.find(replica);
    if (known == backers_.end()) return;
    const ShardSet fetched = known->second.fetched;
    known->second.void_fetches(~ShardSet());
    publish(fetched);
    ++version_;
}

// ---- counting

int64_t BackingAnswers::own_answer_ms(ShardId shard) const {
    const auto own = backers_.find(self_);
    return own != backers_.end() && own->second.promised[shard] && own->second.present[shard]
               ? own->second.requested_ms
               : kNever;
}

void BackingAnswers::publish(const ShardSet& shards) {
    if (shards.none()) return;
    for_each_shard(shards, [this](ShardId shard) { publish(shard, own_answer_ms(shard)); });
    int64_t all_ms = INT64_MAX;
    for (ShardId shard = 0; shard < kShards && all_ms != kNever; ++shard)
        all_ms = std::min(all_ms, current_at_ms(shard));
    all_current_ms_.store(all_ms, std::memory_order_release);
}

void BackingAnswers::publish(ShardId shard, int64_t own_ms) {
    AnswerTimes present, fetched, next;
    for (const auto& [id, backer] : backers_) {
        const int64_t ms = backer.promised[shard] ? backer.requested_ms : kNever;
        if (backer.next[shard]) next.push_back(ms);
        if (!backer.present[shard]) continue;
        present.push_back(ms);
        fetched.push_back(id == self_ || backer.fetched[shard] || mutant("current-without-fetch") ? ms
                                                                                                  : kNever);
    }
    const int64_t latest_ms = std::min(own_ms, time_of_majority(next));
    backed_ms_[shard].store(std::min(latest_ms, time_of_majority(present)), std::memory_order_release);
    current_ms_[shard].store(std::min(latest_ms, time_of_majority(fetched)), std::memory_order_release);
}

}  // namespace torc
