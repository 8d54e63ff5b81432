// One worker's view of the consensus groups: who leads each, and whether a reply may leave. It takes a
// group's mutex only after the leadership has changed.
//
// Thread rule: the worker's thread, after the node has loaded its data.
#pragma once

#include <cstdint>
#include <vector>

#include "consensus/group_table.h"
#include "node/peers/shard_plans.h"

namespace torc {

/// The condition on which the reply of a command that ran on the leader may leave.
struct Awaited {
    GroupId group = 0;
    Term term;
    uint64_t number = 0;       // this entry must be committed
    uint64_t round = 0;        // Group::confirmed() must have reached this
    bool has_changes = false;  // the command made that entry, with its receipts
    size_t bytes = 0;          // of those changes
};

enum class Progress : uint8_t {
    pending,
    committed,
    term_ended,  // only a later leader knows what became of the command
};

class GroupViews {
  public:
    GroupViews(GroupTable& table, const ShardPlans& plans, unsigned thread)
        : table_(table), plans_(plans), thread_(thread) {}

    GroupTable& table() const { return table_; }
    GroupId group_of(ShardId shard) const {
        return plans_.ring().state().has_one_group ? kGroupOfAllShards : shard;
    }
    /// As of this moment. The result is valid until the next call for that group.
    const Leadership& leadership(GroupId group) {
        if (__builtin_expect(known_.empty(), 0)) known_.resize(kGroups);
        SharedGroup& shared = table_[group];
        Known& known = known_[group];
        if (__builtin_expect(known.version != shared.leadership_version(), 0)) {
            const SharedGroup::Locked locked = shared.lock();
            known = {shared.leadership_version(), locked->leadership()};
        }
        return known.leadership;
    }

    Progress progress(const Awaited& awaited) {
        const SharedGroup& shared = table_[awaited.group];
        const bool is_met = shared.committed() >= awaited.number && shared.confirmed() >= awaited.round;
        if (leadership(awaited.group).term != awaited.term) return Progress::term_ended;
        return is_met ? Progress::committed : Progress::pending;
    }
    /// While this is set, the worker's loop runs an iteration whenever a group that this node leads has made
    /// progress, or any group's leadership has changed. After setting it, look at the groups once more.
    void await(bool is_waiting) { table_.set_waiting(thread_, is_waiting); }

  private:
    struct Known {
        uint64_t version = 0;
        Leadership leadership;
    };

    GroupTable& table_;
    const ShardPlans& plans_;
    const unsigned thread_;
    std::vector<Known> known_;  // by group; empty until one is used
};

}  // namespace torc
