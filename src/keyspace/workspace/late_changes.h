// The rule for a transaction's changes that arrive after their leaderless lock may have lapsed. Clients may
// have written a key since, and the changes must not undo that (invariant 3). Such a key is *overtaken*: its
// cell no longer has the digest that the transaction recorded. Coordinators and restores share this rule.
//
// Pure functions; thread-safe.
#pragma once

#include <algorithm>
#include <cstdlib>

#include "commands/command.h"
#include "keyspace/cluster_state/transaction_state.h"

namespace torc {

/// For a leaderless lock. Both times are cluster time. A lock from the future has an unknown age, because
/// that time was set back.
inline bool may_have_lapsed(int64_t locked_ms, int64_t now_ms) {
    return std::abs(now_ms - locked_ms) >= LapsedLocks::kLapseMs;
}

/// True for a command that overwrites and removes nothing, as far as it is known. It still applies to an
/// overtaken key, so that an element which was moved isn't lost.
inline bool only_inserts(const CommandSpec& spec) {
    return std::ranges::all_of(spec.keys,
                               [](const KeySpec& keys) { return keys.flags == (kKeyRW | kKeyInsert); });
}

}  // namespace torc
