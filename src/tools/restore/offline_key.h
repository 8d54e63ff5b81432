// A restored key in a workspace of its own, where commands can change it.
//
// One thread. It holds the whole value in memory.
#pragma once

#include "commands/args.h"
#include "commands/client_state.h"
#include "keyspace/workspace/workspace.h"
#include "tools/restore/past_value.h"

namespace torc {

class OfflineKey {
  public:
    /// All commands run at `now_ms`.
    OfflineKey(std::string_view key, const PastValue& value, int64_t now_ms);

    /// Takes a transaction's change (keyspace/workspace/key_changes.h). If it fails, the key is damaged,
    /// unless the command was shipped.
    void run(Args words, bool is_shipped = false);
    PastValue value(const ValueTerms& terms);
    Keyspace& keys() { return workspace_.database(0); }

  private:
    const std::string key_;
    FetchedData fetched_;
    KeyNews news_;
    Workspace workspace_;
    ClientState client_;
    bool is_damaged_;
};

}  // namespace torc
