// The replication stream holds the commands for replicas, addressed by byte offset. Its tail is the backlog,
// from which a replica resumes after a broken connection.
//
//   offset:  first() ............ end()        bytes [first, end) are here
//
// One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "node/local/psync/change_draft.h"

namespace torc {

class ChangeStream {
  public:
    uint64_t first() const { return first_; }
    uint64_t end() const { return end_; }
    size_t bytes() const { return end_ - first_; }

    /// Several commands go between MULTI and EXEC.
    void append(const ChangeDraft& draft);
    /// Appends an encoded command that needs no database, such as PING.
    void append(std::string_view command);
    /// Makes the next command begin with SELECT, for a replica that starts at this offset.
    void forget_database() { db_ = kNoDb; }
    /// Copies up to `limit` bytes from `offset` on; first() <= offset <= end(). Returns how many.
    size_t read(uint64_t offset, size_t limit, Buffer& to) const;
    /// Frees the blocks before `offset`.
    void trim(uint64_t offset);

  private:
    static constexpr size_t kBlockBytes = 64 * 1024;
    static constexpr int kNoDb = -1;

    std::deque<std::string> blocks_;  // all full but the last
    uint64_t first_ = 0, end_ = 0;
    int db_ = kNoDb;
};

}  // namespace torc
