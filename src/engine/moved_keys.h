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
    void add(const MovedKey& key);
    void remove(uint64_t collection);
    /// Removes the keys that are in this physical database, or whose pages are.
    void remove_database(DbId db);

    std::optional<MovedKey> find(uint64_t collection) const;
    std::vector<MovedKey> in_database(DbId db) const;
    std::vector<MovedKey> with_pages_in(DbId db) const;

  private:
    std::vector<MovedKey> select(PagePlace MovedKey::* which, DbId db) const;

    mutable std::mutex mutex_;
    std::map<uint64_t, MovedKey> by_collection_;
};

}  // namespace torc
