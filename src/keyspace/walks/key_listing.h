// The names in some slots as they were at one moment, for KEYS. Those in RAM are added while the shards are
// locked. The others are read afterwards, from the segments and tables as they were then. So nobody waits for
// the disk, and the answer is of that one moment all the same.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "commands/keyspace.h"
#include "engine/log/record_heads.h"
#include "engine/store.h"

namespace torc {

class NameList {
  public:
    /// `value` counts for cells only, whose keys may be deleted.
    void add(std::string_view name, ValueType type, int64_t expire_at_ms, std::string_view value);
    size_t size() const { return names_.size(); }
    /// Skips the keys that have expired by now.
    void visit(int64_t now_ms, const Keyspace::Visit& visit) const;

    /// If set, add() keeps only the names that pass.
    std::function<bool(std::string_view name)> filter;

  private:
    struct Name {
        int64_t expire_at_ms;
        uint32_t length;
        ValueType type;
    };

    std::vector<Name> names_;
    std::string text_;  // of all names, one behind the other
};

class KeyListing {
  public:
    /// The shards of all slots that will be added are locked, until the last add_slots().
    explicit KeyListing(Store& store) : store_(store), log_(store.segments()) {}

    /// Adds the slots [first, end) of one shard. No I/O.
    void add_slots(DbId physical, unsigned first, unsigned end);
    /// Reads the names that are on disk, and leaves out those that can't be read. Blocks.
    void read();
    bool is_read() const { return cold_.empty() && in_tables_.empty(); }

    NameList names;

  private:
    struct TableSlots {
        TableSlice slice;
        unsigned first, end;
    };

    Store& store_;
    LogSnapshot log_;
    std::vector<LogAddress> cold_;
    std::vector<TableSlots> in_tables_;
};

}  // namespace torc
