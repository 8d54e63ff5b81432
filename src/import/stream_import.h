// Applies a replication stream to another server or a cluster.
//
// Commands are pipelined unchanged. Where that is unsafe, their keys are copied from the source instead
// (DUMP, RESTORE), together with the source's offset. Until the stream reaches that offset, commands on a
// copied key are skipped, and their other keys are copied too. Keys are copied for:
//
//   - a command that the target refuses, and later commands on its keys;
//   - all commands in flight when the connection to the target is lost;
//   - all commands that an earlier run may have sent before it crashed;
//   - a key that is about to expire, since the target may drop it before its extension arrives.
//
// A new snapshot is needed if the target doesn't confirm a SWAPDB, or if the source drops slots.
//
// One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/cluster_connection.h"
#include "import/command_keys.h"
#include "import/left_out.h"

namespace torc {

class StreamImport {
  public:
    struct Command {
        std::vector<std::string> words;
        unsigned db = 0;
        int64_t end = 0;  // the offset at which it takes effect
    };
    struct Report {
        uint64_t commands = 0, copies = 0;
    };

    /// `source` is a second connection, beside that of the stream. The target expires keys by `clock`.
    /// `before_copy` receives the offset of each copy before the target gets the copy.
    StreamImport(ClusterConnection& source, ClusterConnection& target, const Clock& clock,
                 std::function<Result<void>(int64_t)> before_copy);

    /// Call this when a snapshot replaces the target's data.
    void restart();
    /// Notes the expiry of a key in that snapshot.
    void note_expiry(unsigned db, const std::string& key, int64_t at_ms) { track_expiry({db, key}, at_ms); }
    /// Returns the highest offset that a copy or an earlier run may have copied into the target.
    int64_t ahead_until() const { return std::max(last_copied_, unsure_until_); }
    /// The function receives each key or command that the target doesn't get.
    void on_left_out(std::function<void(const LeftOutItem&)> handler) { leave_out_ = std::move(handler); }

    /// Commands up to this offset may have run already, so their keys are copied.
    void copy_keys_until(int64_t offset) { unsure_until_ = offset; }
    Result<void> take(Command command);
    /// Waits until the target has all commands that were taken.
    Result<void> flush();

    /// True after an io error for a command that can't be copied key by key: a SWAPDB that the target
    /// hasn't confirmed. The stream must not be resumed then.
    bool needs_snapshot() const { return needs_snapshot_; }
    const Report& report() const { return report_; }

  private:
    using Key = std::pair<unsigned, std::string>;

    bool is_copied(const Key& key, int64_t end) const;
    bool touches_copies(const Command& command) const;
    bool touches_expiring(const Command& command) const;
    void track_expiry(const Key& key, int64_t at_ms);
    Result<void> copy_keys_of(const Command& command);
    Result<void> swap_databases(const Command& command);
    Result<void> repeat_keyless(const Command& command);
    Result<ReplyTree> read_from_source(const Key& key);
    Result<void> copy(const Key& key, int64_t end);

    ClusterConnection& source_;
    ClusterConnection& target_;
    const Clock& clock_;
    const std::function<Result<void>(int64_t)> before_copy_;
    std::function<void(const LeftOutItem&)> leave_out_ = [](const LeftOutItem&) {};
    bool needs_snapshot_ = false;
    std::vector<Command> batch_;  // they are all for db_
    unsigned db_ = 0;
    size_t batch_bytes_ = 0;
    std::map<Key, int64_t> copied_;    // the offset of each copy
    std::map<Key, int64_t> expiring_;  // the expiry times of keys that expire soon
    size_t expiring_after_sweep_ = 0;
    int64_t last_copied_ = 0, unsure_until_ = 0;
    CommandKeys keys_;
    bool has_expiry_times_ = true;  // PEXPIRETIME, since 7.0
    Report report_;
};

}  // namespace torc
