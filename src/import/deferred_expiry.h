// An append-only file may set an expiry time that has passed, and extend it in a later command. A running
// server would delete the key in between. So each time is sent shifted far into the future, and is shifted
// back at the end. The times of hash fields are treated alike.
//
// Takes memory for the name of each key that had an expiry. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>

#include "base/result.h"
#include "client/command_pipe.h"

namespace torc {

class DeferredExpiry {
  public:
    /// Returns the time to send instead of a key's own (Unix ms, or kNoExpiry).
    int64_t defer(std::string_view key, int64_t at_ms);
    /// Shifts the time in a logged command. The changed word is valid until the next call.
    void defer(std::span<std::string_view> words);

    /// Call this for each key of a snapshot, with its RDB type.
    void note_value(std::string_view key, uint8_t type);
    /// Returns the payload to send for such a key.
    static std::string with_deferred_fields(std::string payload);
    /// Keys may have gone to this database. A cluster node's INFO lists only those in which it stores some.
    void note_database(std::string_view db) { databases_.emplace(db); }

    /// Takes a command.
    using Undo = std::function<Result<void>(std::initializer_list<std::string_view>)>;
    /// Gives the keys their real times, in all databases. They may expire then, so an import that will resume
    /// passes `undo`, which receives the commands that recreate them.
    Result<void> restore(CommandPipe& server, const Undo& undo = nullptr) const;

  private:
    void defer_msetex(std::span<std::string_view> words);
    void defer_fields(std::span<std::string_view> words);
    void note_hash(std::string_view key);
    Result<void> shift_back(CommandPipe& server, std::span<const std::string_view> keys,
                            const Undo& undo) const;

    std::unordered_set<std::string> keys_;
    std::set<std::string, std::less<>> hashes_;  // those of keys_ that may have fields with shifted times
    std::set<std::string> databases_ = {"0"};
    std::string word_, payload_;
};

}  // namespace torc
