#include "consensus/group_table.h"

#include <bit>

namespace torc {

void GroupTable::load(std::vector<Stored> stored) {
    const std::lock_guard guard(mutex_);
    stored_ = std::move(stored);
    // Commands such as WATCH are routed while the node loads. The groups that they created know no promise.
    for (GroupId id = 0; id < kGroups; ++id) {
        const SharedGroup* const early = find(id);
        if (early == nullptr) continue;
        SharedGroup& group = *owned_.emplace_back(std::make_unique<SharedGroup>(
            id, self_, stored_[id].promise, stored_[id].last, random_seed_ + id));
        group.time_ms.store(stored_[id].time_ms, std::memory_order_relaxed);
        group.leadership_version_.store(early->leadership_version() + 1);
        groups_[id].store(&group, std::memory_order_release);
    }
}

SharedGroup& GroupTable::create(GroupId id) {
    const std::lock_guard guard(mutex_);
    if (SharedGroup* const made_meanwhile = find(id)) return *made_meanwhile;
    const Stored stored = stored_.empty() ? Stored{} : stored_[id];
    SharedGroup& group = *owned_.emplace_back(
        std::make_unique<SharedGroup>(id, self_, stored.promise, stored.last, random_seed_ + id));
    group.time_ms.store(stored.time_ms, std::memory_order_relaxed);
    groups_[id].store(&group, std::memory_order_release);
    return group;
}

void GroupTable::restart(GroupId id, const Promise& promise) {
    const uint64_t version = (*this)[id].leadership_version();
    const std::lock_guard guard(mutex_);
    // The old group stays, because another thread may be in the middle of a command.
    SharedGroup& group = *owned_.emplace_back(
        std::make_unique<SharedGroup>(id, self_, promise, Position{}, random_seed_ + owned_.size()));
    group.leadership_version_.store(version + 1);
    groups_[id].store(&group, std::memory_order_release);
}

void GroupTable::mark_dirty(GroupId id) {
    std::atomic<bool>& is_dirty = (*this)[id].is_dirty_;
    if (is_dirty.exchange(true)) return;
    const std::lock_guard guard(mutex_);
    dirty_.push_back(id);
    if (!has_dirty_.exchange(true) && wakers_[kDriverThread]) wakers_[kDriverThread]();
}

void GroupTable::take_dirty(std::vector<GroupId>& ids) {
    if (!has_dirty_.load(std::memory_order_acquire)) return;
    const std::lock_guard guard(mutex_);
    has_dirty_.store(false);
    for (const GroupId id : dirty_) find(id)->is_dirty_.store(false);
    ids.insert(ids.end(), dirty_.begin(), dirty_.end());
    dirty_.clear();
}

void GroupTable::set_waker(unsigned thread, std::function<void()> wake) {
    const std::lock_guard guard(mutex_);
    wakers_.at(thread) = std::move(wake);
}

void GroupTable::set_waiting(unsigned thread, bool is_waiting) {
    const uint64_t bit = uint64_t{1} << thread;
    if (((waiting_.load(std::memory_order_relaxed) & bit) != 0) == is_waiting) return;
    waiting_.fetch_xor(bit);
    std::atomic_thread_fence(std::memory_order_seq_cst);  // pairs with the one in wake_waiting()
}

void GroupTable::wake_waiting(bool driver_too) {
    std::atomic_thread_fence(std::memory_order_seq_cst);
    uint64_t threads = waiting_.load(std::memory_order_relaxed);
    if (!driver_too) threads &= ~(uint64_t{1} << kDriverThread);
    if (threads == 0) return;
    const std::lock_guard guard(mutex_);
    for (; threads != 0; threads &= threads - 1)
        if (const auto& wake = wakers_[static_cast<size_t>(std::countr_zero(threads))]) wake();
}

void GroupTable::await_log() {
    awaits_log_.store(true, std::memory_order_relaxed);
    std::atomic_thread_fence(std::memory_order_seq_cst);  // pairs with the one in on_log_progress()
}

void GroupTable::on_log_progress() {
    std::atomic_thread_fence(std::memory_order_seq_cst);
    if (!awaits_log_.load(std::memory_order_relaxed) || !awaits_log_.exchange(false)) return;
    const std::lock_guard guard(mutex_);
    if (wakers_[kDriverThread]) wakers_[kDriverThread]();
}

}  // namespace torc
