#include "keyspace/cluster_state/transaction_state.h"

#include <utility>

namespace torc {

void LockedShards::note_change(ShardId shard, int64_t added) {
    Shard& changed = shards_[shard];
    if (added != 0) {
        changed.tables += added;
        total_ += added;
    }
    ++changed.changes;
    for (const auto& wake : std::exchange(changed.waiting, {})) wake();
}

void LockedShards::wake_at_change(ShardId shard, std::function<void()> wake) {
    // Commands that have given up stay listed. The others notice the change at their next tick anyway.
    constexpr size_t kMaxWaiting = 1024;
    if (auto& waiting = shards_[shard].waiting; waiting.size() < kMaxWaiting)
        waiting.push_back(std::move(wake));
}

uint64_t RecentDeletions::position(ShardId shard) {
    if (shards_[shard] == nullptr) shards_[shard] = std::make_unique<Shard>();
    return shards_[shard]->count;
}

bool RecentDeletions::may_have_deleted(const KeyRef& key, uint64_t since, uint64_t known_entry) {
    const uint64_t end = position(key.shard());
    if (end - since > kKeptPerShard) return true;
    for (uint64_t at = since; at != end; ++at) {
        const Deletion& deletion = shards_[key.shard()]->last[at % kKeptPerShard];
        if (deletion.key == static_cast<uint32_t>(key.hash) &&
            deletion.entry != static_cast<uint32_t>(known_entry))
            return true;
    }
    return false;
}

std::shared_ptr<void> RunningAttempts::add(uint64_t number, std::function<void()> on_ping) {
    const std::lock_guard guard(mutex_);
    running_[number] = std::move(on_ping);
    return {this, [number](RunningAttempts* self) {
                const std::lock_guard removal(self->mutex_);
                self->running_.erase(number);
            }};
}

bool RunningAttempts::ping(uint64_t number) {
    const std::lock_guard guard(mutex_);
    const auto found = running_.find(number);
    if (found == running_.end()) return false;
    if (found->second) found->second();
    return true;
}

void LapsedLocks::set(ShardId shard, const AttemptId& attempt, bool has_lapsed) {
    const std::lock_guard guard(mutex_);
    if (has_lapsed)
        lapsed_.emplace(shard, attempt);
    else
        lapsed_.erase({shard, attempt});
}

bool LapsedLocks::contains(ShardId shard, const AttemptId& attempt) const {
    const std::lock_guard guard(mutex_);
    return lapsed_.contains({shard, attempt});
}

}  // namespace torc
