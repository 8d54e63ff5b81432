// Collects keys into batches and sends several batches at once, each on its own connection and thread. The
// caller reads the next keys meanwhile.
//
// Keys wait in a queue for each shard, and batches take whole queues in turn. A target that gets a shard's
// keys together needs about a sixth less CPU time, and its threads don't compete for shards.
//
// Call it from one thread.
#pragma once

#include <cstddef>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tools/restore/key_batch.h"

namespace torc {

class BatchSender {
  public:
    /// The queues hold `queue_bytes`. Each connection holds a few megabytes more, or one larger value.
    BatchSender(const ServerAccess& access, const WriteRules& rules, bool is_cluster, size_t queue_bytes);

    /// An error may be that of an earlier key.
    Result<void> add(unsigned db, std::string_view key, const PastValue& value);
    /// Returns when the target has answered for all keys.
    Result<RestoreReport> finish();

  private:
    struct Lane {
        std::unique_ptr<ClusterConnection> link;
        std::future<Result<RestoreReport>> outcome;  // its destructor waits, so it comes after the link
    };

    struct Queue {
        std::string bytes;
        size_t keys = 0;
    };

    Result<void> send_next_queues();
    Result<void> wait_for(Lane& lane);

    WriteRules rules_;
    bool is_cluster_;
    size_t max_queued_bytes_;
    std::vector<Queue> queues_ = std::vector<Queue>(kShards);
    size_t queued_bytes_ = 0, next_queue_ = 0;
    RestoreReport report_;
    std::vector<Lane> lanes_;
    size_t next_lane_ = 0;
};

}  // namespace torc
