// Collects keys into batches and sends several batches at once, each on its own connection and thread. The
// caller reads the next keys meanwhile. Memory holds a few megabytes per connection, or one larger value.
//
// Call it from one thread.
#pragma once

#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "restore/key_batch.h"

namespace torc {

class BatchSender {
  public:
    BatchSender(const TargetAccess& access, const WriteRules& rules, bool is_cluster);

    /// An error may be that of an earlier key.
    Result<void> add(unsigned db, std::string_view key, PastValue value);
    /// Returns when the target has answered for all keys.
    Result<RestoreReport> finish();

  private:
    struct Lane {
        std::unique_ptr<TargetLink> link;
        std::future<Result<RestoreReport>> outcome;  // its destructor waits, so it comes after the link
    };

    Result<void> send_collected();
    Result<void> wait_for(Lane& lane);

    WriteRules rules_;
    bool is_cluster_;
    std::map<unsigned, KeyBatch> collected_;  // by database
    size_t collected_keys_ = 0, collected_bytes_ = 0;
    RestoreReport report_;
    std::vector<Lane> lanes_;
    size_t next_lane_ = 0;
};

}  // namespace torc
