// Makes co-location rules of the key groups that appear in two windows in a row, and of the quiet queues that
// appear in any two, and chooses their slots (docs/internals/colocation.md). A poor rule costs speed or
// balance, but never a wrong answer.
//
// Thread rule: one thread.
#pragma once

#include <functional>

#include "cluster/ring/ring.h"
#include "transaction/key_groups.h"
#include "transaction/quiet_queues.h"

namespace torc {

class RuleLearner {
  public:
    /// No learned rule moves a larger key, or a prefix with more data.
    static constexpr uint64_t kMaxKeyBytes = uint64_t{64} << 20, kMaxPrefixBytes = uint64_t{1} << 30;

    /// Estimates for the whole cluster.
    struct PrefixFacts {
        uint64_t bytes = 0;
        uint64_t ordinary_uses = 0;  // of its keys in the window, by commands that aren't transactions
    };
    using FactsOf = std::function<PrefixFacts(const std::string& prefix)>;

    /// Returns the rules to add. It asks only about the candidate_prefixes() of the window before.
    std::vector<ColocationRule> end_window(const SampleWindow& window, const RingTable& ring,
                                           const FactsOf& facts_of);
    /// Those that have no rule yet are namespaces (key_namespace.h).
    std::set<std::string> candidate_prefixes() const;

  private:
    KeyGroups candidates_;
    QuietQueues quiet_queues_;
    QuietQueues::Queues quiet_candidates_;
};

}  // namespace torc
