// The changes of a workspace, as commands on one key each. A key's coordinator runs them at the time at which
// the transaction ran, so they have the same result there, and cost no more than they change.
//
//   a shard's payload   [time 8][wakes 1], then for each key [digest 8][its commands, behind their length]
//                       and, if the attempt has reserved dots, for each key [its dot, behind the length]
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

/// The result is void if this leaves the workspace incomplete. Without `wakes`, the changes serve no blocked
/// client.
CommitRecord changes_of(Workspace& workspace, bool wakes);

struct DecodedChanges {
    struct OfKey {
        uint64_t digest = 0;  // of the cell that the transaction read; 0: the key had no value
        std::vector<std::vector<std::string_view>> commands = {};
        std::string_view dot = {};  // repl/cell/reserved_dot.h; empty if none is reserved
    };
    int64_t time_ms = 0;
    bool wakes = true;
    std::vector<OfKey> keys = {};
};

/// The result points into the payload. Returns nothing if that is malformed.
std::optional<DecodedChanges> decode_changes(std::string_view payload, size_t keys);

/// The row of a command by its standard name. Null if there is none, or its arity doesn't fit.
const CommandSpec* row_of_change(Args words);

}  // namespace torc
