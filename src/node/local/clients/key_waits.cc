#include "node/local/clients/key_waits.h"

#include <algorithm>
#include <utility>

namespace torc {

std::string KeyWaits::name_of(DbId db, std::string_view key) {
    std::string name(1, static_cast<char>(db));
    return name.append(key);
}

void KeyWaits::insert(ByKey& table, const std::shared_ptr<KeyWait>& wait) {
    for (const std::string& key : wait->keys)
        table[name_of(wait->db, key)][wait->queue].emplace(wait->ticket, wait);
}

void KeyWaits::erase(ByKey& table, const KeyWait& wait) {
    for (const std::string& key : wait.keys) {
        const auto found = table.find(name_of(wait.db, key));
        if (found == table.end()) continue;  // a key that was named twice
        const auto queue = found->second.find(wait.queue);
        if (queue == found->second.end()) continue;
        queue->second.erase(wait.ticket);
        if (queue->second.empty()) found->second.erase(queue);
        if (found->second.empty()) table.erase(found);
    }
}

void KeyWaits::add(const std::shared_ptr<KeyWait>& wait) {
    const std::lock_guard guard(mutex_);
    if (wait->ticket == 0) wait->ticket = ++last_ticket_;
    insert(waits_, wait);
    by_client_[wait->handle.get()] = wait;
    count_.fetch_add(1);
}

void KeyWaits::dequeue(const KeyWait& wait) {
    erase(waits_, wait);
    count_.fetch_sub(1);
    // If another thread has ended the wait, the connection may have begun its next one already.
    const auto latest = by_client_.find(wait.handle.get());
    if (latest != by_client_.end() && latest->second.get() == &wait) by_client_.erase(latest);
}

void KeyWaits::remove(const KeyWait& wait) {
    const std::lock_guard guard(mutex_);
    dequeue(wait);
}

bool KeyWaits::call(KeyWait& wait, int64_t reserve_until_ns) {
    {
        // The wait's own thread may see the new state at once, and then call add() or release().
        const std::lock_guard guard(mutex_);
        if (!wait.take(KeyWait::State::called)) return false;
        dequeue(wait);
        if (reserve_until_ns != 0) {
            wait.reserves_until_ns = reserve_until_ns;
            insert(reservations_, wait.shared_from_this());
            for (const ShardId shard : wait.shards) ++reserved_in_[shard];
            ++holders_;
        }
    }
    wait.handle->wake();
    return true;
}

void KeyWaits::release(KeyWait& wait) {
    std::vector<std::shared_ptr<WakeHandle>> paused;
    {
        const std::lock_guard guard(mutex_);
        if (wait.reserves_until_ns.exchange(0) == 0) return;
        erase(reservations_, wait);
        for (const ShardId shard : wait.shards) --reserved_in_[shard];
        --holders_;
        paused.swap(wait.paused_behind);
    }
    for (const std::shared_ptr<WakeHandle>& handle : paused) handle->wake();
}

void KeyWaits::wake_at_release(KeyWait& holder, std::shared_ptr<WakeHandle> handle) {
    std::unique_lock lock(mutex_);
    if (holder.reserves_until_ns != 0) {
        holder.paused_behind.push_back(std::move(handle));
    } else {
        lock.unlock();
        handle->wake();
    }
}

/// Holders run in the order of their tickets, so a command that waits for the last is woken only once.
std::shared_ptr<KeyWait> KeyWaits::holder_of(DbId db, std::string_view key, const KeyWait* own,
                                             int64_t now_ns) const {
    const std::lock_guard guard(mutex_);
    const auto found = reservations_.find(name_of(db, key));
    if (found == reservations_.end()) return nullptr;
    for (const auto& [queue, holders] : found->second) {
        if (own != nullptr && queue != own->queue) continue;
        const auto end = own == nullptr ? holders.end() : holders.lower_bound(own->ticket);
        for (auto holder = std::make_reverse_iterator(end); holder != holders.rend(); ++holder)
            if (holder->second->reserves_at(now_ns)) return holder->second;
    }
    return nullptr;
}

std::shared_ptr<KeyWait> KeyWaits::any_holder(int64_t now_ns) const {
    const std::lock_guard guard(mutex_);
    for (const auto& [name, queues] : reservations_)
        for (const auto& [queue, holders] : queues)
            for (const auto& [ticket, holder] : holders)
                if (holder->reserves_at(now_ns)) return holder;
    return nullptr;
}

std::vector<std::shared_ptr<KeyWait>> KeyWaits::firsts(DbId db, std::string_view key) const {
    const std::lock_guard guard(mutex_);
    std::vector<std::shared_ptr<KeyWait>> firsts;
    if (const auto found = waits_.find(name_of(db, key)); found != waits_.end())
        for (const auto& [queue, waits] : found->second) firsts.push_back(waits.begin()->second);
    return firsts;
}

std::shared_ptr<KeyWait> KeyWaits::next(std::string_view key, const KeyWait& wait) const {
    const std::lock_guard guard(mutex_);
    const auto found = waits_.find(name_of(wait.db, key));
    if (found == waits_.end()) return nullptr;
    const auto queue = found->second.find(wait.queue);
    if (queue == found->second.end()) return nullptr;
    const auto next = queue->second.upper_bound(wait.ticket);
    return next == queue->second.end() ? nullptr : next->second;
}

std::shared_ptr<KeyWait> KeyWaits::wait_of(const WakeHandle& client) const {
    const std::lock_guard guard(mutex_);
    const auto found = by_client_.find(&client);
    return found == by_client_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<KeyWait>> KeyWaits::waits_in(DbId db) const {
    const std::lock_guard guard(mutex_);
    std::vector<std::shared_ptr<KeyWait>> waits;
    for (const auto& [client, wait] : by_client_)
        if (wait->db == db) waits.push_back(wait);
    std::ranges::sort(waits, {}, &KeyWait::ticket);
    return waits;
}

uint64_t KeyWaits::newest() const {
    const std::lock_guard guard(mutex_);
    return last_ticket_;
}

size_t KeyWaits::key_count() const {
    const std::lock_guard guard(mutex_);
    return waits_.size();
}

std::vector<std::string> KeyWaits::keys_of(DbId db) const {
    const std::lock_guard guard(mutex_);
    std::vector<std::string> keys;
    for (const auto& [name, waits] : waits_)
        if (name[0] == static_cast<char>(db)) keys.push_back(name.substr(1));
    return keys;
}

}  // namespace torc
