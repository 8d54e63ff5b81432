// When a node of a Redis or Valkey cluster has given slots away, it logs one command that deletes their keys
// in all databases. Torc has no such command, so an import deletes these keys one by one. One thread.
#pragma once

#include <bitset>
#include <span>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "client/command_pipe.h"

namespace torc {

/// True for TRIMSLOTS, SFLUSH and CLUSTER FLUSHSLOT. `words` must not be empty.
bool drops_slots(std::span<const std::string_view> words);

/// Collects the slots of consecutive commands, so that they share one scan.
class DroppedSlots {
  public:
    using SlotOfKey = uint16_t (*)(std::string_view key);
    explicit DroppedSlots(SlotOfKey slot_of) : slot_of_(slot_of) {}

    /// Takes a command that drops_slots(). corrupt: it is malformed.
    Result<void> add(std::span<const std::string_view> words);
    bool empty() const { return is_empty_; }
    /// Deletes the keys of the slots and forgets these. Afterwards the connection is in any database.
    Result<void> delete_keys(CommandPipe& server);

  private:
    Result<void> delete_in_database(CommandPipe& server) const;

    SlotOfKey slot_of_;
    std::bitset<kSlots> slots_;
    bool is_empty_ = true;  // asked for every command
};

}  // namespace torc
