// The indexes that a node keeps up to date at one time, and the stored names that they cover.
//
// An index that has lost most of its documents has a *successor*: a new build, which later takes its place.
//
// Thread rule: any thread. A set never changes; a new one takes its place.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "keyspace/indexing/kept_index.h"

namespace torc {

class IndexSet {
  public:
    using Indexes = std::vector<std::shared_ptr<KeptIndex>>;
    /// Where the keys of database 0 are stored.
    struct Place {
        DbId db = 0;  // a physical database, or the number in cell names
        bool has_cells = false;

        DbId physical_db() const { return has_cells ? DbId{0} : db; }
        friend bool operator==(const Place&, const Place&) = default;
    };

    IndexSet(uint64_t generation, Place place, Indexes indexes);

    uint64_t generation() const { return generation_; }
    const Place& place() const { return place_; }
    /// They are sorted by name, and a successor follows its index.
    const Indexes& indexes() const { return indexes_; }
    /// All but the successors.
    const Indexes& serving() const { return serving_; }
    /// Returns the serving index of that name, or null.
    std::shared_ptr<KeptIndex> find(std::string_view name) const;
    bool is_successor(const KeptIndex& index) const {
        return serving_.size() != indexes_.size() && find(index.definition().name).get() != &index;
    }

    /// Returns nothing unless an index covers the key that is stored under this name in physical_db().
    std::optional<DocumentName> covered(std::string_view stored_name, ShardId shard) const;
    /// True if an index covers this key of database 0.
    bool covers(std::string_view key) const;
    /// True if a stored name that begins with this byte may be covered.
    bool may_begin_with(char first) const;

  private:
    uint64_t generation_;
    Place place_;
    Indexes indexes_, serving_;
    std::vector<std::string_view> prefixes_;  // sorted, and none begins with another
};

}  // namespace torc
