// Finds the queues that are each too quiet to form a key group (key_groups.h), but costly together. A script
// that computes its keys' names, and uses many keys of one namespace, names that namespace as a queue. Queues
// count once there are eight siblings, such as `bull:mail:` and `bull:sms:`, with or without a rule.
//
// Thread rule: one thread.
#pragma once

#include "transaction/key_groups.h"

namespace torc {

class QuietQueues {
  public:
    /// Quiet queues get rules only while the ring has fewer than this, so that they displace no others.
    static constexpr size_t kMaxRules = 768;

    struct Queue {
        KeyGroup group;  // its key uses are those of the last window that had any
        uint64_t first_window = 0, last_window = 0;

        bool has_recurred() const { return last_window != first_window; }
    };
    using Queues = std::map<std::string, Queue, std::less<>>;  // by prefix

    /// Returns the queues that have no rule, enough siblings, and a sample in the last 15 windows. It
    /// remembers at most kMaxRules queues, and overlooks further ones.
    Queues end_window(const SampleWindow& window, const ColocationRules& rules);

  private:
    void add(const TransactionSample& sample, const SampleWindow& window);

    Queues seen_;
    uint64_t window_number_ = 0;
};

}  // namespace torc
