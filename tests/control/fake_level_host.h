// Consensus groups that are led by their first owners, and whose progress the test decides.
#pragma once

#include "control/levels/level_host.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class FakeLevelHost final : public LevelHost {
  public:
    explicit FakeLevelHost(const ClusterCore& cluster) : cluster_(cluster) {}

    uint64_t last_served_epoch = UINT64_MAX;  // under later rings this node commits nothing
    bool are_followers_in_sync = true;
    uint64_t last_number = 100, lag = 0;
    bool is_transferring = false;
    bool ends_comparisons = true, ends_syncs = true;
    std::shared_ptr<Comparison> comparison;  // the latest
    unsigned syncs = 0;

    std::optional<GroupSight> look_at(GroupId id) const override {
        const auto ring = cluster_.topology()->ring;
        const auto shard = static_cast<ShardId>(id % kShards);
        GroupSight group;
        group.leadership.term = {std::min(ring->epoch(), last_served_epoch), 1, ring->owners(shard).front()};
        group.status.last = {group.leadership.term, last_number};
        group.status.is_transferring = is_transferring;
        if (group.leadership.term.node != cluster_.self) return group;
        group.leadership.is_serving = true;
        group.status.role = GroupStatus::Role::leader;
        for (const RingMember& member : ring->state().members) {
            const bool follows = ring->owns(member.id, shard) || ring->will_own(member.id, shard);
            if (follows && member.id != cluster_.self)
                group.status.followers.push_back({member.id, lag, are_followers_in_sync});
        }
        return group;
    }
    std::shared_ptr<const Comparison> compare(const ShardSet& shards) override {
        comparison = std::make_shared<Comparison>();
        comparison->shards_left = ends_comparisons ? 0 : shards.count();
        return comparison;
    }
    Lsn start_sync() override { return ++syncs; }
    bool is_synced(Lsn) const override { return ends_syncs; }
    void note_prepared(uint64_t) override {}

  private:
    const ClusterCore& cluster_;
};

}  // namespace torc
