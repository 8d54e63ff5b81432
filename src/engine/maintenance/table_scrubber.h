// The scrubber's pass over the tables: verifies them shard by shard, and reports those that need rewriting.
//
// One thread, that of the scrubber.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/result.h"
#include "base/types.h"

namespace torc {

class Table;
class TableVerifier;

class TableScrubber {
  public:
    struct Tables {
        /// The shard's current table, or null.
        std::function<std::shared_ptr<const Table>(ShardId)> of_shard;
        /// Called for a table with new damage. A merge rebuilds its sections and marks its lost ranges.
        std::function<void(ShardId)> rewrite_soon;
    };
    struct Step {
        uint64_t bytes = 0;  // 0: the pass is over, and the next call begins another
        uint64_t unreadable_ranges = 0;
    };

    explicit TableScrubber(Tables tables);
    ~TableScrubber();

    /// Reads about `bytes`. After an error of the disk the table is left for the next pass.
    Result<Step> step(uint64_t bytes);
    /// Lets go of a table that a merge has replaced, so that its file can be removed.
    void leave_replaced_table();

  private:
    /// False at the end of the pass.
    bool open_next();
    /// Returns the number of unreadable ranges.
    uint64_t report() const;
    void leave_table();

    Tables tables_;
    unsigned next_shard_ = 0;
    std::shared_ptr<const Table> table_;
    std::unique_ptr<TableVerifier> verifier_;
};

}  // namespace torc
