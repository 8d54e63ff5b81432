// Writes the node's RDB file (rdb_file.h) step by step while commands go on. The file shows the moment of the
// first step, and appears under its name only when it's complete and synced. One thread, which may block on
// the disk and on shard locks; one RdbSave at a time.
#pragma once

#include <atomic>
#include <optional>
#include <string>

#include "rdb/rdb_draft.h"
#include "rdb/rdb_writer.h"

namespace torc {

struct NodeCore;

class RdbSave {
  public:
    explicit RdbSave(NodeCore& node);
    /// Abandons an unfinished save, and leaves the old file unchanged.
    ~RdbSave();
    RdbSave(const RdbSave&) = delete;
    RdbSave& operator=(const RdbSave&) = delete;

    /// Does some milliseconds of work, and returns true once the file is in place. Don't call it after that
    /// or after an error. It fails if a read fails, and while the node imports data. FLUSHALL, FLUSHDB and
    /// SWAPDB restart the save, up to kMaxAttempts times.
    Result<bool> step();
    /// True if corrupt keys were left out. The last complete file is then kept under another name.
    bool lacks_keys() const;

    static constexpr unsigned kMaxAttempts = 20;

  private:
    Result<void> begin();
    Result<void> write(std::string_view piece);
    Result<void> finish();
    Result<void> keep_last_complete_file();
    void end_snapshot();

    NodeCore& node_;
    RdbDraft draft_;
    std::optional<RdbWriter> out_;
    bool snapshot_runs_ = false;
    unsigned attempts_ = 0;
    /// Commands' threads may write too, under the snapshot's mutex.
    std::atomic<bool> write_failed_{false};
};

}  // namespace torc
