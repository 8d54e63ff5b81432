// The changes of a workspace, as commands on one key each. A key's coordinator runs them at the time at which
// the transaction ran, so they have the same result there, and cost no more than they change.
//
//   a shard's payload   [time 8][wakes 1], then for each key [digest 8][its commands, behind their length]
//                       and, if the attempt has reserved dots, for each key [its dot, behind the length];
//                       if commands are shipped, [the replies' protocol 1] and for each key [is shipped 1]
//   a command           the number of its words, then each word behind its length
//
// Thread rule: that of the workspace.
#pragma once

#include "commands/effects/replica_feed.h"
#include "keyspace/workspace/workspace.h"

namespace torc {

/// Adds the command that has just run to the changes of its keys. It may throw PageIsCold.
void restate_command(Workspace& workspace, const CommandThatRan& ran);

/// Moves a key from one of its cell names to another. If both have a value, that of `to` stays. Returns false
/// if `from` has none.
bool restate_move(Workspace& workspace, std::string_view from, std::string_view to);

/// Adds the command to the changes of its only key without running it, if that key's commands are shipped.
/// Returns the key's cell name then.
std::optional<std::string_view> ship_command(Workspace& workspace, DbId db, const CommandSpec& spec,
                                             Args args);

/// A key's new value of kMinBytes or more, which the changes leave out except for its expiry.
struct LargeChange {
    static constexpr uint64_t kMinBytes = 2 << 20;

    StepKey target;
    /// The key that has this very value. Its pages then needn't have been fetched.
    std::optional<StepKey> source;
    Value value;
    PageSet* pages = nullptr;
    int64_t now_ms = 0;
};
/// Returns false if the value is unreadable.
using LargeChangeSink = std::function<bool(const LargeChange&)>;

/// Asks for the missing pages of the values that changes_of() sends whole, which that function does too.
/// `has_parts`: it will get a sink for large ones.
void want_replaced_values(Workspace& workspace, bool has_parts);
/// The result is void if this leaves the workspace incomplete. Without `wakes`, the changes serve no blocked
/// client. Without `take_large`, they have all values whole.
CommitRecord changes_of(Workspace& workspace, bool wakes, const LargeChangeSink& take_large = nullptr);

using ChangeCommands = std::vector<std::vector<std::string_view>>;
void append_change_command(std::string& commands, Args words);
/// Appends views of `bytes`. Returns false if they are malformed.
[[nodiscard]] bool decode_change_commands(std::string_view bytes, ChangeCommands& commands);

struct DecodedChanges {
    struct OfKey {
        uint64_t digest = 0;  // of the cell that the transaction read; 0: the key had no value
        ChangeCommands commands = {};
        std::string_view dot = {};  // repl/cell/reserved_dot.h; empty if none is reserved
        bool is_shipped = false;    // its commands may fail, and the client needs their replies
    };
    int64_t time_ms = 0;
    bool wakes = true;
    std::vector<OfKey> keys = {};
    uint8_t protocol = 2;
};

/// The result points into the payload. Returns nothing if that is malformed.
std::optional<DecodedChanges> decode_changes(std::string_view payload, size_t keys);

/// The row of a command by its standard name. Null if there is none, or its arity doesn't fit.
const CommandSpec* row_of_change(Args words);

}  // namespace torc
