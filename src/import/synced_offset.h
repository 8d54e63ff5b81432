// How much of a source's stream is on this node's disk. The source's WAITAOF waits for that offset. One
// thread.
#pragma once

#include <cstdint>
#include <deque>

#include "base/types.h"

namespace torc {

class SyncedOffset {
  public:
    /// All of the stream before `offset` is in the log up to `lsn`. Neither ever decreases.
    void note_applied(int64_t offset, Lsn lsn) {
        // When the log isn't synced for long, the newest mark moves instead of more being added.
        if (unsynced_.size() == kMaxMarks) unsynced_.pop_back();
        unsynced_.push_back({offset, lsn});
    }

    /// The offset that is safe once the log is synced up to `synced_lsn`; 0: none yet.
    int64_t at(Lsn synced_lsn) {
        for (; !unsynced_.empty() && unsynced_.front().lsn <= synced_lsn; unsynced_.pop_front())
            synced_ = unsynced_.front().offset;
        return synced_;
    }

  private:
    static constexpr size_t kMaxMarks = 1024;

    struct Mark {
        int64_t offset;
        Lsn lsn;
    };
    std::deque<Mark> unsynced_;
    int64_t synced_ = 0;
};

}  // namespace torc
