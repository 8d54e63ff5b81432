// Lets a cluster keep its own data with each table.
//
// Thread rule: called by the threads that merge, with no lock held. Several builders may be in use at once,
// each by one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/types.h"
#include "engine/format/record_codec.h"

namespace torc {

class TableHook {
  public:
    class Builder {
      public:
        virtual ~Builder() = default;
        /// Called for each key of the new table, but not for pages. Returns when it is due, or kNoExpiry.
        virtual int64_t add(const RecordView& record, uint64_t hash) = 0;
        /// Returns the table's summary.
        virtual std::string finish() = 0;
    };
    virtual ~TableHook() = default;
    virtual std::unique_ptr<Builder> begin(ShardId shard) = 0;
    /// A block of the shard's table was found damaged, and the store's counts now leave its keys out.
    virtual void on_lost_entries(ShardId /*shard*/) {}
};

}  // namespace torc
