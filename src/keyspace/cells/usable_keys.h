// Says which keys the running command may use on a cluster's node. It stays with the keys of its own level
// and group (docs/internals/linearizable.md), and with those of which this node has a current copy. A refusal
// is the error for the client, and is empty if the key may be used.
//
// Thread rule: the thread of the command.
#pragma once

#include <string_view>

#include "keyspace/keyspace.h"

namespace torc {

/// True if the key has the running command's level, and isn't being switched.
bool has_own_level(const RunningCommand& run, std::string_view key);
bool all_have_own_level(const RunningCommand& run);
/// For a key that the command hasn't declared: is it of the command's level and group?
std::string_view refusal_of_undeclared(const RunningCommand& run, std::string_view key, bool writes);
/// For such a key: can this node's copy answer for it?
std::string_view refusal_of_own_copy(const RunningCommand& run, std::string_view key);

}  // namespace torc
