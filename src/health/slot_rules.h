// The co-location rules of each slot, in words for an operator whose ring is unbalanced.
//
// Thread rule: a value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "resp/reply_tree.h"

namespace torc {

class SlotRules {
  public:
    static constexpr size_t kMaxNamed = 5;  // patterns in one text

    struct Description {
        std::string name;         // such as: the co-location rule "app:*"
        std::string remedy;       // a whole sentence
        bool has_prefix = false;  // otherwise each rule has one key or hash tag
    };

    SlotRules() = default;
    /// Takes the reply to TORC.RING COLOCATE LIST. An error reply has no rules.
    explicit SlotRules(const ReplyTree& list);

    /// The texts are printable, and empty if the slot has no rule. If it has prefixes, they name only those.
    Description describe(int64_t slot) const;

  private:
    struct Patterns {
        std::vector<std::string> prefixes, keys;  // in quotes
        bool may_be_learned_again = false;
    };

    std::map<int64_t, Patterns> by_slot_;
};

}  // namespace torc
