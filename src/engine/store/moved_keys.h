// The keys whose pages MOVE has left in another database (format/pages.h). A flush of either database must
// deal with them first. A start rebuilds this list from the home records.
//
// Thread rule: any thread. An entry changes only under the lock of its key's shard.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "engine/format/pages.h"

namespace torc {

struct MovedKey {
    uint64_t collection = 0;
    PagePlace place;  // of the key
    PagePlace home;   // of its pages
    std::string name;
};

class MovedKeys {
  public:
    void add(const MovedKey& key) {
        const std::lock_guard guard(mutex_);
        by_collection_[key.collection] = key;
    }
    void remove(uint64_t collection) {
        const std::lock_guard guard(mutex_);
        by_collection_.erase(collection);
    }
    /// Removes the keys that are in this physical database, or whose pages are.
    void remove_database(DbId db) {
        const std::lock_guard guard(mutex_);
        std::erase_if(by_collection_, [db](const auto& entry) {
            return entry.second.place.db == db || entry.second.home.db == db;
        });
    }

    std::optional<MovedKey> find(uint64_t collection) const {
        const std::lock_guard guard(mutex_);
        const auto found = by_collection_.find(collection);
        return found == by_collection_.end() ? std::nullopt : std::optional(found->second);
    }
    std::vector<MovedKey> in_database(DbId db) const { return select(&MovedKey::place, db); }
    std::vector<MovedKey> with_pages_in(DbId db) const { return select(&MovedKey::home, db); }

  private:
    std::vector<MovedKey> select(PagePlace MovedKey::* which, DbId db) const {
        const std::lock_guard guard(mutex_);
        std::vector<MovedKey> selected;
        for (const auto& [collection, key] : by_collection_)
            if ((key.*which).db == db) selected.push_back(key);
        return selected;
    }

    mutable std::mutex mutex_;
    std::map<uint64_t, MovedKey> by_collection_;
};

}  // namespace torc
