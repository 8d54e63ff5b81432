// Finds the sets of keys that transactions keep using together. A key that recurs stands for itself, such as
// Sidekiq's `queues` and `queue:default`. Keys that keep changing, such as BullMQ's jobs, are described by
// the prefix that they share with a recurring key: `bull:mail:*`. Transactions on random keys form no group.
//
// Thread-safe.
#pragma once

#include <set>

#include "cluster/wire/colocation_rules.h"
#include "transaction/sampler.h"

namespace torc {

struct KeyGroup {
    /// A group needs this many key uses in a window: 50 transactions on two keys, or five on twenty.
    static constexpr uint64_t kMinKeyUses = 100;

    uint64_t key_uses = 0;  // by its transactions, estimated for the whole window
    SampledKeys recurring;
};

/// A key that has a rule is described by that rule's pattern.
using KeyGroups = std::map<std::set<RulePattern>, KeyGroup>;

KeyGroups find_key_groups(const SampleWindow& window, const ColocationRules& rules);

}  // namespace torc
