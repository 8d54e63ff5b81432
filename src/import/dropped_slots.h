// When a node of a Redis or Valkey cluster has given slots away, it logs one command that deletes their keys
// in all databases. Torc has no such command, so an import scans for these keys and deletes them.
//
// That is wrong in a shared target, where a client or the import of the slots' new owner may have written the
// same names. There the import reads ahead, and doesn't send the keys that are dropped later. But a log from
// before the server joined its cluster may link them to kept keys, by RENAME for example. Up to the last such
// command they are sent under temporary names, and only those names are deleted. One thread.
#pragma once

#include <bitset>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "client/command_pipe.h"
#include "import/command_keys.h"

namespace torc {

/// True for TRIMSLOTS, SFLUSH and CLUSTER FLUSHSLOT. `words` must not be empty.
bool drops_slots(std::span<const std::string_view> words);

/// A position is the number of a logged command, counted from 1 over all files. A snapshot's keys have that
/// of the command before them, or 0.
class DroppedSlots {
  public:
    using SlotOfKey = uint16_t (*)(std::string_view key);
    using Words = CommandPipe::Words;
    DroppedSlots(SlotOfKey slot_of, CommandPipe& server)
        : slot_of_(slot_of), server_(server), dropped_at_(kSlots) {}

    // ---- Reading ahead, for a shared target only. Each pass takes all commands in order.

    /// The prefix begins the temporary names. It must contain no braces and no wildcards.
    void share_target(std::string prefix) { prefix_ = std::move(prefix); }
    /// The first pass. A malformed command is ErrorKind::corrupt.
    Result<void> find_drop(const Words& words, uint64_t position);
    bool has_drops() const { return last_drop_ != 0; }
    /// The second pass. It refuses a script or SORT that may use dropped keys without naming them.
    Result<void> find_link(const Words& words, uint64_t position);

    // ---- Importing.

    /// These remove or rename the keys that are dropped later, and return whether anything is left to send.
    /// The changed words are valid until the next call.
    bool filter(std::string& key, uint64_t position) const;
    Result<bool> filter(Words& words, uint64_t position);
    std::string_view original_name(std::string_view key) const {
        return key.starts_with(prefix_) ? key.substr(prefix_.size()) : key;
    }
    /// Takes a command for which drops_slots() holds. Consecutive ones share a call of delete_keys().
    Result<void> drop(const Words& words);
    bool has_keys_to_delete() const { return has_keys_to_delete_; }
    /// Leaves the connection in any database.
    Result<void> delete_keys();

  private:
    bool is_dropped_later(std::string_view key, uint64_t position) const {
        return position < last_drop_ && position < dropped_at_[slot_of_(key)];
    }
    Result<std::vector<std::string>> keys_of(const Words& words);
    Result<void> rename_keys(Words& words, std::vector<std::string> keys);
    Result<void> delete_in_database();

    SlotOfKey slot_of_;
    CommandPipe& server_;
    CommandKeys keys_;
    std::string prefix_;                // empty unless the target is shared
    std::vector<uint64_t> dropped_at_;  // for each slot, the last command that drops it
    uint64_t last_drop_ = 0;
    uint64_t links_end_ = 0;  // the position after the last command that links dropped and kept keys
    std::deque<std::string> renamed_;
    std::bitset<kSlots> slots_to_delete_;
    bool has_keys_to_delete_ = false;
};

}  // namespace torc
