// When a node of a Redis or Valkey cluster has given slots away, it logs one command that deletes their keys
// in all databases. An import must not delete them in its target, where a client or the import of the slots'
// new owner may have written the same names. So it finds these commands first, and never sends the keys that
// they drop. One thread.
#pragma once

#include <span>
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
    explicit DroppedSlots(SlotOfKey slot_of) : slot_of_(slot_of), dropped_at_(kSlots) {}

    /// Takes the commands for which drops_slots() holds, in order. A malformed one is ErrorKind::corrupt.
    Result<void> add(std::span<const std::string_view> words, uint64_t position);
    bool is_dropped_later(std::string_view key, uint64_t position) const {
        return position < last_position_ && position < dropped_at_[slot_of_(key)];
    }
    /// Removes the keys that are dropped later from a command, and returns whether anything is left to send.
    /// Fails if they can't be separated from its other keys. The server is asked which words are keys.
    Result<bool> filter(std::vector<std::string_view>& words, uint64_t position, CommandPipe& server);

  private:
    SlotOfKey slot_of_;
    std::vector<uint64_t> dropped_at_;  // for each slot, the last command that drops it
    uint64_t last_position_ = 0;
    CommandKeys keys_;
};

}  // namespace torc
