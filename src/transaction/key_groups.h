// Finds the sets of keys that transactions keep using together. A key that recurs stands for itself, such as
// Sidekiq's `queues` and `queue:default`. Keys that keep changing are described by a prefix, such as
// `bull:mail:*`, but only if they behave like a queue's jobs (docs/internals/colocation.md). Transactions on
// other changing keys form no group.
//
// Thread-safe.
#pragma once

#include <set>

#include "cluster/wire/colocation_rules.h"
#include "transaction/sampler.h"

namespace torc {

/// BullMQ's scripts have nine keys or more. A script on a few keys of one user is not a queue's.
inline constexpr size_t kMinKeysOfQueueScript = 6;

struct KeyGroup {
    /// A group needs this many key uses in a window: 50 transactions on two keys, or five on twenty.
    static constexpr uint64_t kMinKeyUses = 100;
    /// A new group gets the slot of such a key, which then needn't move.
    static constexpr uint64_t kLargeKeyBytes = 1 << 20;

    uint64_t key_uses = 0;  // by its transactions, estimated for the whole window
    SampledKeys recurring;  // never empty
};

/// A key that has a rule is described by that rule's pattern.
using KeyGroups = std::map<std::set<RulePattern>, KeyGroup>;

KeyGroups find_key_groups(const SampleWindow& window, const ColocationRules& rules);

}  // namespace torc
