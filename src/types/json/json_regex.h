// The regular expressions of filters, with their work charged to a command's budget.
//
// RE2 usually takes constant time for each byte of the text, because it caches the states of its automaton.
// If those don't fit into the cache, each byte may take time in proportion to the size of the expression. A
// search can't be interrupted, so it starts only if the budget covers that worst case. It pays for the worst
// case only while the cache fills, and when RE2 reports that the cache has overflowed.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "types/json/json_budget.h"

namespace re2 {
class RE2;
}

namespace torc {

/// For one thread. It throws JsonError if the pattern is too large or the budget is spent.
class JsonRegex {
  public:
    /// A malformed pattern matches nothing, as in Redis.
    JsonRegex(std::string_view pattern, JsonBudget& budget);
    ~JsonRegex();

    std::string_view pattern() const;
    bool is_found_in(std::string_view text);

  private:
    JsonBudget& budget_;
    std::unique_ptr<re2::RE2> compiled_;
    uint64_t cache_steps_ = 0;  // that were paid for filling the cache since it was last empty
};

}  // namespace torc
