// The changes of cross-shard transactions that were committed at a restore's moment, but not yet applied in
// all their shards (docs/internals/transactions.md). The restore applies them, as the cluster would have.
//
// One thread.
#pragma once

#include <functional>
#include <map>

#include "tools/restore/past_value.h"
#include "transaction/lock_table.h"

namespace torc {

class PendingChanges {
  public:
    /// One transaction's changes to one key.
    struct Change {
        int64_t time_ms = 0;   // at which the transaction ran
        uint64_t digest = 0;   // of the cell that it read
        bool is_late = false;  // its lock may have lapsed (keyspace/workspace/late_changes.h)
        std::vector<std::vector<std::string>> commands = {};
        bool is_shipped = false;
    };
    /// A key has several changes if it was locked again after a lapse.
    struct OfKey {
        std::vector<Change> changes;  // never empty; the latest first

        int64_t time_ms() const { return changes.front().time_ms; }
        /// `earlier` is the key's value at time_ms().
        PastValue apply(std::string_view key, const PastValue& earlier, const ValueTerms& terms) const;
    };
    using ByCellName = std::map<std::string, OfKey, std::less<>>;

    /// Takes a lock table as it was at the moment. `find_cell` returns the cell with a name as it was then.
    /// Returns false if one is damaged.
    [[nodiscard]] bool add_table(const std::string& name,
                                 const std::function<PastValue(const std::string&)>& find_cell,
                                 int64_t moment_ms);
    /// Call it once all tables are added.
    ByCellName by_cell_name() const;

  private:
    using Lock = std::pair<AttemptId, ShardId>;

    bool add_record(const AttemptId& attempt, std::string_view bytes);

    std::map<Lock, bool> is_late_;                   // has all locks
    std::map<Lock, std::vector<StagedPart>> parts_;  // of large values, as far as they aren't applied
    std::map<Lock, std::map<std::string, Change>> committed_;
};

}  // namespace torc
