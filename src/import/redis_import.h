// What Redis or Valkey has saved, brought into a running server by commands: a snapshot (dump.rdb), an
// append-only file, or the directory of one (appendonlydir).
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
#include "import/left_out_keys.h"
#include "import/logged_scripts.h"
#include "rdb/rdb_reader.h"

namespace torc {

struct ImportReport {
    uint64_t keys = 0, commands = 0, functions = 0;
    LeftOutKeys left_out;
    std::string cut_off;   // tells of bytes at a file's end that were ignored, as after a crash; else empty
    uint64_t steps = 0;    // keys, libraries and commands that were taken, those of earlier runs too
    bool stopped = false;  // on the way; else all was taken
};

class RedisImport {
  public:
    /// `progress`: how much of the whole is read, 0 to 1; called now and then.
    RedisImport(CommandPipe& to, std::function<void(double)> progress)
        : to_(to), progress_(std::move(progress)) {}

    /// Before run(): so many steps are there already, from a run that was stopped.
    void go_on_after(uint64_t steps) { done_before_ = steps; }
    /// Before run(): as Redis with `rdbchecksum no`.
    void ignore_checksums() { ignores_checksums_ = true; }
    /// Before run(), for append-only files: leaves out the keys of slots that a later command drops.
    void drop_slots_by(DroppedSlots::SlotOfKey slot_of) { dropped_.emplace(slot_of); }
    /// Before run(): asked at each step. What was sent by then is answered before run() ends.
    void stop_when(std::function<bool()> told) { told_to_stop_ = std::move(told); }
    /// Before run(), for append-only files and a server that lets keys expire meanwhile. `undo`: when it's
    /// stopped; what it's given has to be sent before another run goes on.
    void defer_expiry(DeferredExpiry::Undo undo) {
        deferred_.emplace();
        undo_ = std::move(undo);
    }

    /// What the server refuses is counted by the pipe. corrupt: a damaged file; the error names file and
    /// place, and what came before has been sent.
    Result<ImportReport> run(const std::string& path);

  private:
    Result<void> read_file(const std::string& path);
    Result<size_t> read_snapshot(const std::string& path, std::string_view bytes);
    size_t begin_of_commands(const std::string& path, std::string_view bytes, const RdbReader& at_end);
    Result<void> take_command(std::vector<std::string_view>& words);
    Result<void> find_dropped_slots(const std::vector<std::string>& paths);
    Result<void> send_command(const std::vector<std::string_view>& words);
    Result<void> read_commands(const std::string& path, std::string_view bytes, size_t begin);
    Result<void> send_key(const RdbReader::Entry& entry);
    Result<void> take_key(RdbReader::Entry& entry);
    Result<void> select(int64_t db);
    void show(size_t position);
    /// Not before it has got to where an earlier run was: the next one would repeat steps.
    bool is_stopped() {
        return report_.stopped =
                   report_.stopped || (report_.steps >= done_before_ && told_to_stop_ && told_to_stop_());
    }
    /// The next step: is it still to be sent?
    bool is_to_be_sent() { return ++report_.steps > done_before_; }

    CommandPipe& to_;
    std::function<void(double)> progress_;
    std::function<bool()> told_to_stop_;
    uint64_t done_before_ = 0;
    bool ignores_checksums_ = false;
    unsigned source_version_ = 0;  // of the last snapshot
    std::optional<DeferredExpiry> deferred_;
    DeferredExpiry::Undo undo_;
    std::optional<DroppedSlots> dropped_;
    LoggedScripts scripts_;
    ImportReport report_;
    uint64_t all_bytes_ = 0, bytes_before_ = 0;  // of all files; of those that are done
};

/// By its content: a snapshot with no commands behind it.
bool is_bare_snapshot(const std::string& path);

/// The files of an append-only directory in the order in which they're read, as its manifest says.
Result<std::vector<std::string>> append_only_files(const std::string& directory);

}  // namespace torc
