#include "engine/moved_keys.h"

namespace torc {

void MovedKeys::add(const MovedKey& key) {
    const std::lock_guard guard(mutex_);
    by_collection_[key.collection] = key;
}

void MovedKeys::remove(uint64_t collection) {
    const std::lock_guard guard(mutex_);
    by_collection_.erase(collection);
}

void MovedKeys::remove_database(DbId db) {
    const std::lock_guard guard(mutex_);
    std::erase_if(by_collection_, [db](const auto& entry) {
        return entry.second.place.db == db || entry.second.home.db == db;
    });
}

std::optional<MovedKey> MovedKeys::find(uint64_t collection) const {
    const std::lock_guard guard(mutex_);
    const auto found = by_collection_.find(collection);
    return found == by_collection_.end() ? std::nullopt : std::optional(found->second);
}

std::vector<MovedKey> MovedKeys::in_database(DbId db) const {
    return select(&MovedKey::place, db);
}

std::vector<MovedKey> MovedKeys::with_pages_in(DbId db) const {
    return select(&MovedKey::home, db);
}

std::vector<MovedKey> MovedKeys::select(PagePlace MovedKey::* which, DbId db) const {
    const std::lock_guard guard(mutex_);
    std::vector<MovedKey> selected;
    for (const auto& [collection, key] : by_collection_)
        if ((key.*which).db == db) selected.push_back(key);
    return selected;
}

}  // namespace torc
