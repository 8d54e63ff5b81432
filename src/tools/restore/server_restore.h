// Restores past keys into a running server or cluster: first the levels, functions and search indexes, then
// the keys. Then it deletes the others if it may, and restores the ACL users.
//
// The target gets plain values by ordinary commands. Cells would lose against the tombstones of the very
// deletion that is to be undone. A restore isn't atomic, and is safe to repeat.
//
// One thread; blocks on the disk and the network.
#pragma once

#include <string>
#include <vector>

#include "rdb/saved_index.h"
#include "tools/restore/key_batch.h"
#include "tools/restore/past_keys.h"
#include "tools/restore/setup_restore.h"

namespace torc {

struct ServerRestore {
    ServerAccess target;
    KeyFilter filter;  // functions and indexes are restored only if it takes all keys
    WriteRules rules;
    std::vector<std::string> functions;
    std::vector<SavedIndex> indexes;
    PastSetup setup;
    SetupMode setup_mode = SetupMode::automatic;
    std::string scratch;     // a folder for working files
    size_t queue_bytes = 0;  // see BatchSender
};

/// Fails unless the target can be reached and takes the login.
Result<void> check_target(const ServerAccess& target);

/// Deletes no keys if some of the past ones are lost with their names.
Result<RestoreReport> restore_into_server(PastKeys& keys, const ServerRestore& restore,
                                          const PastKeys::Progress& progress);

}  // namespace torc
