// Counts the memory that queries hold while they run. It doesn't count toward maxmemory, because keys that
// are evicted for a query stay lost after it.
//
// Thread rule: QueryMemory on any thread, and a Share on one at a time.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace torc {

class QueryMemory {
  public:
    /// One query's bytes. It may outlive the QueryMemory.
    class Share {
      public:
        explicit Share(const QueryMemory& memory) : all_(memory.bytes_) {}
        ~Share() { set(0); }
        Share(const Share&) = delete;
        Share& operator=(const Share&) = delete;

        /// Returns the bytes of all queries.
        int64_t set(int64_t bytes) {
            bytes = std::max<int64_t>(bytes, 0);
            const int64_t change = bytes - std::exchange(bytes_, bytes);
            return change == 0 ? all_->load() : *all_ += change;
        }

      private:
        const std::shared_ptr<std::atomic<int64_t>> all_;
        int64_t bytes_ = 0;
    };

    uint64_t bytes() const { return static_cast<uint64_t>(bytes_->load()); }

  private:
    const std::shared_ptr<std::atomic<int64_t>> bytes_ = std::make_shared<std::atomic<int64_t>>(0);
};

}  // namespace torc
