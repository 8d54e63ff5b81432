#include "keyspace/cluster_state/due_index.h"

#include <algorithm>

namespace torc {
namespace {

constexpr size_t kSmallTable = 64;  // a table of this size never shrinks
/// Without this bound, a set that grows by more than one key a millisecond would never be scanned.
constexpr size_t kMaxLateMs = 5'000;

}  // namespace

DueIndex::Entry DueIndex::entry_of(const Ref& ref, int64_t at_ms) {
    const auto high = static_cast<uint32_t>(ref.hash >> 32);
    const auto slot = static_cast<uint32_t>(ref.slot % kSlotsPerShard);
    const Entry entry{static_cast<uint32_t>(ref.hash), high | slot << (kHashBits - 32), 0};
    entry.set_at_ms(at_ms);
    return entry;
}

DueIndex::Ref DueIndex::ref_of(ShardId shard, const Entry& entry) {
    const uint64_t identity = entry.identity();
    const auto slot = static_cast<unsigned>(identity >> kHashBits);
    return {identity & kHashMask, static_cast<SlotId>(shard * kSlotsPerShard + slot)};
}

void DueIndex::note(const KeyRef& key, int64_t at_ms) {
    if (at_ms > kLatestMs) return drop(ref_of(key));
    at_ms = std::max<int64_t>(at_ms, 0);
    const auto [at, is_new] = entries_.insert(entry_of(ref_of(key), at_ms));
    if (!is_new) at->set_at_ms(at_ms);
    if (at_ms < next_ms()) next_ms_.store(at_ms, std::memory_order_relaxed);
}

void DueIndex::drop(const Ref& ref) {
    if (entries_.erase(entry_of(ref, 0)) == 0) return;
    if (entries_.empty()) return clear();
    if (entries_.bucket_count() > kSmallTable && entries_.size() < entries_.bucket_count() / 8)
        entries_.rehash(2 * entries_.size());
}

void DueIndex::drop_if(ShardId shard, const std::function<bool(const Ref&)>& is_dropped) {
    decltype(entries_) kept;
    for (const Entry& entry : entries_)
        if (!is_dropped(ref_of(shard, entry))) kept.insert(entry);
    entries_ = std::move(kept);
    if (entries_.empty()) clear();
}

void DueIndex::clear() {
    entries_ = {};
    next_ms_.store(INT64_MAX, std::memory_order_relaxed);
}

void DueIndex::take(ShardId shard, int64_t now_ms, size_t limit, int64_t again_ms, std::vector<Ref>& into) {
    const auto late_ms = static_cast<int64_t>(std::min(entries_.size(), kMaxLateMs));
    if (next_ms() > now_ms || now_ms - next_ms() < late_ms) return;
    int64_t next = INT64_MAX;
    for (const Entry& entry : entries_) {
        if (entry.at_ms() <= now_ms) {
            // At the limit next_ms() stays as it is, so the next scan comes soon.
            if (limit-- == 0) return;
            into.push_back(ref_of(shard, entry));
            entry.set_at_ms(again_ms);
        }
        next = std::min(next, entry.at_ms());
    }
    next_ms_.store(next, std::memory_order_relaxed);
}

void DueIndex::sample(ShardId shard, size_t limit,
                      const std::function<void(const Ref&, int64_t)>& visit) const {
    for (auto entry = entries_.begin(); entry != entries_.end() && limit != 0; ++entry, --limit)
        visit(ref_of(shard, *entry), entry->at_ms());
}

}  // namespace torc
