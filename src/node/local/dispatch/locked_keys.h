// Holds a command back while a cross-shard transaction has locked one of its keys. The command holds nothing
// meanwhile, and is routed again whenever the shard's lock table changes.
//
// Thread rule: the worker's thread, under the command's locks.
#pragma once

#include <string_view>

#include "commands/args.h"

namespace torc {

struct ClientCore;
struct CommandSpec;
struct WorkerCore;

inline constexpr int64_t kMaxLockWaitMs = 10'000;

struct LockCheck {
    bool is_paused = false;
    std::string_view refusal = {};  // empty unless the command must get this error
};

LockCheck check_key_locks(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args);

}  // namespace torc
