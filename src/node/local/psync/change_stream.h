// What servers that follow this one are sent: commands, one behind the other, each byte with a number of its
// own. The last stretch is kept for who comes back after a broken connection.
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
    /// PING and the like, of no database.
    void append(std::string_view command);
    /// Who begins to listen here knows of no database.
    void begin_anew() { db_ = kNoDb; }
    /// Copies up to `most` bytes from `offset` on; first() <= offset <= end(). Returns how many.
    size_t read(uint64_t offset, size_t most, Buffer& to) const;
    /// Bytes before `offset` may go.
    void trim(uint64_t offset);

  private:
    static constexpr size_t kBlockBytes = 64 * 1024;
    static constexpr int kNoDb = -1;

    std::deque<std::string> blocks_;  // all full but the last
    uint64_t first_ = 0, end_ = 0;
    int db_ = kNoDb;
};

}  // namespace torc
