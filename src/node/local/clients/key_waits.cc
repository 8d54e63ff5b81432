#include "node/local/clients/key_waits.h"

namespace torc {

std::string KeyWaits::name_of(DbId db, std::string_view key) {
    std::string name(1, static_cast<char>(db));
    return name.append(key);
}

void KeyWaits::add(const std::shared_ptr<KeyWait>& wait) {
    const std::lock_guard guard(mutex_);
    wait->ticket = ++last_ticket_;
    for (const std::string& key : wait->keys)
        waits_[name_of(wait->db, key)][wait->queue].emplace(wait->ticket, wait);
    count_.fetch_add(1);
}

void KeyWaits::remove(const KeyWait& wait) {
    const std::lock_guard guard(mutex_);
    for (const std::string& key : wait.keys) {
        const auto found = waits_.find(name_of(wait.db, key));
        if (found == waits_.end()) continue;  // a key that was named twice
        const auto queue = found->second.find(wait.queue);
        if (queue == found->second.end()) continue;
        queue->second.erase(wait.ticket);
        if (queue->second.empty()) found->second.erase(queue);
        if (found->second.empty()) waits_.erase(found);
    }
    count_.fetch_sub(1);
}

bool KeyWaits::call(KeyWait& wait) {
    if (!wait.take(KeyWait::State::called)) return false;
    remove(wait);
    wait.handle->wake();
    return true;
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
