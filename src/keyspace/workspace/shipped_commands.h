// Commands of a MULTI that run only on their key's coordinator, when the transaction is applied. Redis never
// rolls back, so the executor needn't know their results, and fetches no page of a large collection for them
// (docs/internals/transactions.md). Its run leaves a gap for each reply.
//
// Thread rule: a value.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "commands/command.h"

namespace torc {

/// True if such a command, given one key, has the same effect wherever it runs, and is a write or a fast
/// read.
bool may_be_shipped(const CommandSpec& spec);

class ShippedCommands {
  public:
    /// For each command in turn. `begin` and `end` are the place of its gap in the run's reply.
    void add(const CommandSpec& spec, std::string_view name, size_t begin, size_t end);
    bool empty() const { return gaps_.empty(); }

    /// Fills the gaps. `replies` has the text of each shard's reply to `apply`. Returns false, and changes
    /// nothing, if a reply is missing. An error replaces each reply that takes the whole beyond `max_bytes`.
    [[nodiscard]] bool fill(std::string& reply, const std::map<ShardId, std::string>& replies,
                            size_t max_bytes) const;
    /// The coordinator calls it for each shipped command, in the order of the step's keys.
    static void append_reply(std::string& text, std::string_view reply);

  private:
    struct Gap {
        size_t begin = 0, end = 0;
        const CommandSpec* spec = nullptr;
    };

    std::vector<Gap> gaps_;
    std::map<ShardId, std::map<std::string, std::vector<size_t>, std::less<>>> gaps_of_keys_;  // indexes
};

}  // namespace torc
