// Imports the files of Redis or Valkey into a running server by commands: a snapshot (dump.rdb), or
// append-only files. Options are set before run(). One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/command_pipe.h"
#include "import/deferred_expiry.h"
#include "import/dropped_slots.h"
#include "import/flush.h"
#include "import/left_out.h"
#include "import/logged_commands.h"
#include "rdb/rdb_reader.h"

namespace torc {

struct ImportReport {
    uint64_t keys = 0, commands = 0, functions = 0, indexes = 0;
    LeftOut left_out;
    std::string cut_off;   // a warning about ignored bytes at a file's end, or empty
    uint64_t steps = 0;    // keys, definitions and commands that were taken, in earlier runs too
    bool stopped = false;  // the import ended early
};

class RedisImport {
  public:
    /// `progress` is called from time to time with the fraction that has been read.
    RedisImport(CommandPipe& to, std::function<void(double)> progress)
        : to_(to), progress_(std::move(progress)) {}

    /// Skips the steps that a stopped run has sent.
    void go_on_after(uint64_t steps) { done_before_ = steps; }
    /// Acts as Redis does with `rdbchecksum no`.
    void ignore_checksums() { ignores_checksums_ = true; }
    /// Acts as Redis does with `aof-load-truncated no`.
    void refuse_truncation() { refuses_truncation_ = true; }
    /// Acts as Redis does with `aof-load-corrupt-tail-max-size`.
    void ignore_damaged_tail(uint64_t max_bytes) { max_damaged_tail_ = max_bytes; }
    /// Acts as Redis does with its `dbfilename`: the file must begin with a snapshot, and the rest is
    /// ignored.
    void expect_snapshot() { expects_snapshot_ = true; }
    enum class Target : uint8_t { exclusive, shared };
    /// Applies the commands that drop slots. For a target that others may write, the import reads ahead.
    void drop_slots_by(DroppedSlots::SlotOfKey slot_of, Target target) {
        dropped_.emplace(slot_of, to_);
        target_ = target;
    }
    /// For a target that has data of its own: the import leaves out what a logged flush deletes, and sends no
    /// flush. Where it can't, it needs an empty target. `describe_keys` then works as data_lost_by().
    void spare_target(std::function<Result<std::string>()> describe_keys) {
        describe_keys_ = std::move(describe_keys);
    }
    /// The function is asked at each step. run() still waits for the replies to all that it has sent.
    void stop_when(std::function<bool()> told) { told_to_stop_ = std::move(told); }
    /// Use this for append-only files, if the server expires keys meanwhile. If the run is stopped, `undo`
    /// receives the commands that must be sent before another run resumes.
    void defer_expiry(DeferredExpiry::Undo undo) {
        deferred_.emplace();
        undo_ = std::move(undo);
    }

    /// The pipe counts the commands that the server refuses. A damaged file is ErrorKind::corrupt; the error
    /// names the file and the offset, and everything before it has been sent.
    Result<ImportReport> run(const std::vector<std::string>& files);

  private:
    Result<void> read_file(const std::string& path, bool is_last);
    Result<size_t> read_snapshot(const std::string& path, std::string_view bytes);
    size_t begin_of_commands(const std::string& path, std::string_view bytes, const RdbReader& at_end);
    Result<void> take_command(std::vector<std::string_view>& words);
    Result<void> find_dropped_slots(const std::vector<std::string>& paths);
    Result<void> find_flushes(const std::vector<std::string>& paths);
    Result<void> delete_dropped_keys();
    Result<void> send_command(const std::vector<std::string_view>& words);
    Result<void> read_commands(const std::string& path, std::string_view bytes, size_t begin, bool is_last);
    Result<void> note_cut(const std::string& path, size_t at, size_t size, bool is_last);
    void note_skipped(const RdbReader& at_end);
    Result<void> send_key(const RdbReader::Entry& entry);
    Result<void> take_key(RdbReader::Entry& entry);
    Result<void> take_index(const SavedIndex& index);
    /// Returns false if the server has refused it, and the report says so.
    Result<bool> change_index(const std::vector<std::string_view>& words);
    Result<void> select(int64_t db);
    void show(size_t position);
    /// A run can't stop before it has caught up with the earlier one, or the next would repeat steps.
    bool is_stopped() {
        return report_.stopped =
                   report_.stopped || (report_.steps >= done_before_ && told_to_stop_ && told_to_stop_());
    }
    /// Counts a step, and returns false if an earlier run has sent it.
    bool is_to_be_sent() { return ++report_.steps > done_before_; }

    CommandPipe& to_;
    std::function<void(double)> progress_;
    std::function<bool()> told_to_stop_;
    uint64_t done_before_ = 0;
    bool ignores_checksums_ = false, refuses_truncation_ = false, expects_snapshot_ = false;
    uint64_t max_damaged_tail_ = 0;
    unsigned source_version_ = 0;  // of the last snapshot
    std::optional<DeferredExpiry> deferred_;
    DeferredExpiry::Undo undo_;
    std::optional<DroppedSlots> dropped_;
    Target target_ = Target::exclusive;
    std::function<Result<std::string>()> describe_keys_;
    LoggedFlushes flushes_;  // those that are not sent
    int64_t db_ = 0;
    unsigned logged_db_ = 0;  // in which the next logged command runs
    LoggedScripts scripts_;
    ImportReport report_;
    uint64_t all_bytes_ = 0, bytes_before_ = 0;  // the sizes of all files, and of the finished ones
};

/// True if the file holds a snapshot and no commands.
bool is_bare_snapshot(const std::string& path);

}  // namespace torc
