// The commands of a followed server's stream, brought into another server or a cluster.
//
// They go as they are, many at a time. What can't be brought that way is brought by value: the keys of a
// command are copied from the source (DUMP, RESTORE), and the copy tells up to which place of the stream it
// has them. Until the stream gets there, commands on such keys are left out, for the copy has seen them, and
// their other keys are copied, too. That is done
//
//   for a command that the target refuses, and what came behind it on the same keys
//   for all that was under way when the connection to the target broke
//   up to where an earlier run may have got, when it didn't end in peace
//   for keys whose time is about to be over: the target may have dropped what the source kept alive in the
//   last moment
//
// A SWAPDB that the target refuses, as a cluster does, can only be brought by a new snapshot. So can a
// command that drops slots.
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

namespace torc {

class StreamImport {
  public:
    struct Command {
        std::vector<std::string> words;
        unsigned db = 0;
        int64_t end = 0;  // the place in the stream from which on it has happened
    };
    struct Report {
        uint64_t commands = 0, copies = 0;
        uint64_t left_out = 0;
        std::string first_left_out;  // and why
    };

    /// `source` is one for commands, beside the stream's. `before_copy`: is told the place that a copy is
    /// from, before the target gets it.
    StreamImport(ClusterConnection& source, ClusterConnection& target, const Clock& clock,
                 std::function<Result<void>(int64_t)> before_copy);

    /// A snapshot takes the place of all that was brought so far.
    void begin_anew();
    /// Of a key that the target gets by that snapshot.
    void note_expiry(unsigned db, const std::string& key, int64_t at_ms) {
        note_end_of_life({db, key}, at_ms);
    }
    /// The target has nothing from behind this place but by the commands that were taken.
    int64_t ahead_until() const { return std::max(last_copied_, doubted_until_); }
    /// Counts something that the target doesn't get.
    void leave_out(std::string_view what, std::string_view why);

    /// All up to this place is brought by value.
    void doubt_until(int64_t place) { doubted_until_ = place; }
    Result<void> take(Command command);
    /// All that was taken is in the target.
    Result<void> settle();

    /// True after an io error for a command that can't be brought key by key: a SWAPDB that the target
    /// refuses. The stream must not be resumed then.
    bool needs_snapshot() const { return needs_snapshot_; }
    const Report& report() const { return report_; }

  private:
    using Key = std::pair<unsigned, std::string>;

    bool is_copied(const Key& key, int64_t end) const;
    bool touches_copies(const Command& command) const;
    bool touches_dying(const Command& command) const;
    void note_end_of_life(const Key& key, int64_t at_ms);
    Result<void> bring_by_value(const Command& command);
    Result<void> bring_without_keys(const Command& command);
    Result<ReplyTree> read_from_source(const Key& key);
    Result<void> copy(const Key& key, int64_t end);

    ClusterConnection& source_;
    ClusterConnection& target_;
    const Clock& clock_;
    const std::function<Result<void>(int64_t)> before_copy_;
    bool needs_snapshot_ = false;
    std::vector<Command> under_way_;  // all of one database
    unsigned db_ = 0;
    size_t bytes_under_way_ = 0;
    std::map<Key, int64_t> copied_;  // and which place of the stream the copy is from
    std::map<Key, int64_t> dying_;   // and when; soon
    size_t dying_after_sweep_ = 0;
    int64_t last_copied_ = 0, doubted_until_ = 0;
    CommandKeys keys_;
    bool has_expiry_times_ = true;  // PEXPIRETIME, since 7.0
    Report report_;
};

}  // namespace torc
