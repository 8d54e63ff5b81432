#include "node/leaderless/transfer/slot_listings.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <utility>

#include "base/check.h"

namespace torc {
namespace {

constexpr int64_t kBytesPerListedKey = 100;

}  // namespace

struct SlotListings::Taken {
    enum class State : uint8_t { reading, complete, failed };

    Taken(Store& store, SlotId of, Among among, uint64_t hash)
        : listing(store, of, nullptr, among), slot(of), tree_hash(hash) {}
    void read() { state.store(listing.read() ? State::complete : State::failed); }
    bool is_reading() const { return state.load() == State::reading; }

    SlotListing listing;  // the reading thread has it while is_reading()
    const SlotId slot;
    const uint64_t tree_hash;
    std::atomic<State> state{State::reading};
};

SlotListings::~SlotListings() {
    store_.count_bytes(-(small_keys_ + large_keys_) * kBytesPerListedKey);
}

const SlotListing* SlotListings::find(SlotId slot, Sizes begins) {
    if (const auto found = kept_.find(slot); found != kept_.end()) {
        Kept& kept = found->second;
        if (kept.taken->is_reading()) return nullptr;
        kept.used_ms = now_ms_;
        if (!kept.is_outdated && kept.taken->state.load() == Taken::State::complete) {
            kept.last_use = ++uses_;
            return &kept.taken->listing;
        }
        if (has_failed(slot) && kept.taken_ms == now_ms_)
            return nullptr;  // a failing disk is asked once a tick
        drop(slot);
    }
    if (in_memory_ != nullptr && in_memory_->slot == slot) return &in_memory_->listing;
    std::unique_lock lock(store_.shard_lock(shard_of(slot)), std::try_to_lock);
    if (!lock) return nullptr;
    if (const size_t keys = SlotListing::count_keys(store_, slot, among_);
        keys >= kLargeSlotKeys || !SlotListing::is_in_memory(store_, slot, among_)) {
        if (keys < kLargeSlotKeys && !has_room(keys)) drop_used();
        begin(slot, keys, begins);
        return nullptr;
    }
    in_memory_ = std::make_shared<Taken>(store_, slot, among_, cluster_.slot_hash_of_all_keys(slot));
    lock.unlock();
    in_memory_->read();
    return &in_memory_->listing;
}

void SlotListings::prepare(SlotId slot, Sizes begins) {
    if (kept_.contains(slot) || (begins == Sizes::small && !has_room(0))) return;
    const std::unique_lock lock(store_.shard_lock(shard_of(slot)), std::try_to_lock);
    if (!lock) return;
    const size_t keys = SlotListing::count_keys(store_, slot, among_);
    if (keys >= kLargeSlotKeys || !SlotListing::is_in_memory(store_, slot, among_)) begin(slot, keys, begins);
}

bool SlotListings::has_failed(SlotId slot) const {
    const auto found = kept_.find(slot);
    return found != kept_.end() && found->second.taken->state.load() == Taken::State::failed;
}

void SlotListings::outdate(SlotId slot) {
    // A record may rot, and a table's damage may be forgotten, without a change to the trees.
    constexpr int64_t kMaxReusedMs = 10'000;
    if (in_memory_ != nullptr && in_memory_->slot == slot) in_memory_ = nullptr;
    const auto found = kept_.find(slot);
    if (found == kept_.end()) return;
    Kept& kept = found->second;
    const bool is_unchanged = is_current(slot) && now_ms_ - kept.taken_ms < kMaxReusedMs;
    if (kept.taken->is_reading())
        kept.is_outdated |= !is_unchanged;
    else if (!is_unchanged || has_failed(slot) || kept.taken->listing.damage().has_lost_block)
        drop(slot);
}

bool SlotListings::is_current(SlotId slot) const {
    const auto found = kept_.find(slot);
    const Taken* const taken = found == kept_.end() ? in_memory_.get() : found->second.taken.get();
    return taken != nullptr && taken->slot == slot &&
           taken->tree_hash == cluster_.slot_hash_of_all_keys(slot);
}

bool SlotListings::is_reading(ShardId shard) const {
    const auto first = kept_.lower_bound(static_cast<SlotId>(shard * kSlotsPerShard));
    const auto end = kept_.lower_bound(static_cast<SlotId>((shard + 1u) * kSlotsPerShard));
    return std::any_of(first, end, [](const auto& each) { return each.second.taken->is_reading(); });
}

/// Drops the older half of the small listings that have been used.
void SlotListings::drop_used() {
    std::vector<std::pair<uint64_t, SlotId>> used;
    for (const auto& [slot, kept] : kept_)
        if (kept.last_use != 0 && kept.keys < kLargeSlotKeys) used.emplace_back(kept.last_use, slot);
    std::ranges::sort(used);
    used.resize((used.size() + 1) / 2);
    for (const auto& [use, slot] : used) drop(slot);
}

bool SlotListings::has_room(size_t keys) const {
    constexpr int64_t kAlwaysFitting = 4, kMaxLargeKeys = 128 << 10;
    if (keys >= kLargeSlotKeys) return large_slots_ < kAlwaysFitting || large_keys_ < kMaxLargeKeys;
    return std::cmp_less_equal(small_keys_ * kBytesPerListedKey, bound_);
}

void SlotListings::begin(SlotId slot, size_t keys, Sizes sizes) {
    if (!has_room(keys) || (keys >= kLargeSlotKeys && sizes == Sizes::small)) return;
    in_memory_ = nullptr;
    const auto taken = std::make_shared<Taken>(store_, slot, among_, cluster_.slot_hash_of_all_keys(slot));
    const bool is_new = kept_.try_emplace(slot, Kept{taken, keys, now_ms_, now_ms_}).second;
    TORC_CHECK(is_new);
    count(keys, +1);
    if (keys < kLargeSlotKeys) return unread_.push_back(taken);
    host_.run_blocking([taken] { taken->read(); });
}

void SlotListings::count(size_t keys, int sign) {
    const int64_t change = sign * static_cast<int64_t>(keys);
    (keys < kLargeSlotKeys ? small_keys_ : large_keys_) += change;
    if (keys >= kLargeSlotKeys) large_slots_ += sign;
    store_.count_bytes(change * kBytesPerListedKey);
}

void SlotListings::drop(SlotId slot) {
    const Kept kept = std::move(kept_.extract(slot).mapped());
    TORC_CHECK(!kept.taken->is_reading());  // its memory would no longer be counted
    count(kept.keys, -1);
}

void SlotListings::read_on() {
    if (unread_.empty() || !being_read_.expired()) return;
    auto batch = std::make_shared<Batch>(std::exchange(unread_, {}));
    being_read_ = batch;
    host_.run_blocking([batch = std::move(batch)] {
        for (const auto& taken : *batch) taken->read();
    });
}

void SlotListings::age(int64_t now_ms) {
    // Callers retry within 300 ms. A large listing must also last while the peer reads its own.
    constexpr int64_t kSlowestKeysPerMs = 20, kLargeIdleMs = 1000;
    const int64_t small_idle_ms = has_room(0) ? 2000 : 500;
    now_ms_ = now_ms;
    in_memory_ = nullptr;
    read_on();
    for (auto next = kept_.begin(); next != kept_.end();) {
        auto& [slot, kept] = *next++;
        if (kept.taken->is_reading()) kept.used_ms = now_ms;
        const int64_t large_idle_ms = kLargeIdleMs + static_cast<int64_t>(kept.keys) / kSlowestKeysPerMs;
        if (now_ms - kept.used_ms > (kept.keys < kLargeSlotKeys ? small_idle_ms : large_idle_ms)) drop(slot);
    }
}

}  // namespace torc
