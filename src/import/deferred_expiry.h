// Append-only files name times that are long over, and put them off again in later commands. A running server
// would delete the key in between. So it's sent each key's time shifted far into the future, which goes along
// with the key whatever the commands do to it, and is shifted back at the end.
//
// Takes memory for the name of each key that had an expiry. One thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>

#include "base/result.h"
#include "import/command_pipe.h"

namespace torc {

class DeferredExpiry {
  public:
    /// What to send instead of a key's time (ms since 1970, or kNoExpiry).
    int64_t defer(std::string_view key, int64_t at_ms);
    /// The same in a command as redis-server logs it. The changed word lives until the next call.
    void defer(std::span<std::string_view> words);

    /// Gives the keys their own times, in all databases. io: the connection is gone.
    Result<void> restore(CommandPipe& server) const;

  private:
    Result<void> restore_in(CommandPipe& server, std::string_view db) const;

    std::unordered_set<std::string> keys_;
    std::string word_;
};

}  // namespace torc
