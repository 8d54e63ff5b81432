#include "control/ring/tombstone_limit.h"

#include <gmock/gmock.h>

#include "keyspace/cluster_state/reaping_rounds.h"

namespace torc {
namespace {

using testing::HasSubstr;

/// Node 1 looks, with a limit of 100 bytes.
class TombstoneLimits : public testing::Test {
  protected:
    void form(NodeId members, uint32_t copies = 3) {
        ring = found_ring(7, copies, {1, "", "", 1});
        for (NodeId id = 2; id <= members; ++id)
            ring = finish_move(begin_join(ring, {id, "", "", 1}).value()).value();
        core->rounds->open(std::nullopt, ring, true);
        core->rounds->take_part(true);
        for (NodeId id = 3; id <= members; ++id) hear(id, true);
        for (ShardId shard = 0; shard < kShards; ++shard) core->settle(shard);
        limit.set(100);
    }
    void hear(NodeId id, bool takes_part) {
        core->rounds->hear(id, {id, round_zero(ring.epoch), round_zero(ring.epoch), takes_part});
    }
    /// What it says when so many bytes have come while these were down.
    std::string after(int64_t bytes, const std::vector<NodeId>& down) {
        auto topology = std::make_shared<Topology>();
        topology->ring = std::make_shared<const RingTable>(ring);
        for (NodeId id = 2; id <= ring.members.size(); ++id) {
            Peer& peer = topology->peers.emplace_back();
            peer.id = id;
            peer.liveness = std::ranges::count(down, id) != 0 ? Liveness::down : Liveness::alive;
        }
        core->publish(topology);
        (void)limit.look();
        core->cells[5].tombstone_bytes += bytes;
        const auto excess = limit.look();
        if (!excess) return "wait";
        return excess->obstacle.empty() ? "write off " + std::to_string(excess->absent)
                                        : std::string(excess->obstacle);
    }

    RingState ring;
    std::unique_ptr<ClusterCore> core = std::make_unique<ClusterCore>(1, 1, "");
    TombstoneLimit limit{*core};
};

TEST_F(TombstoneLimits, OnlyWhatComesDuringOneAbsenceCounts) {
    form(3);
    EXPECT_EQ(after(100, {2}), "wait");
    EXPECT_EQ(after(1000, {}), "wait");
    EXPECT_EQ(after(100, {2}), "wait");
    EXPECT_EQ(after(1, {2}), "write off 2");
    limit.set(0);
    EXPECT_EQ(after(1, {2}), "wait");
}

TEST_F(TombstoneLimits, AllOthersHaveToBeThere) {
    form(5);
    EXPECT_THAT(after(101, {2, 3}), HasSubstr("another member"));
    EXPECT_EQ(after(0, {2}), "write off 2");
    core->unsettle_all();
    EXPECT_THAT(after(0, {2}), HasSubstr("catching up"));
}

TEST_F(TombstoneLimits, AllOthersHaveToReapEarly) {
    form(3);
    hear(3, false);
    EXPECT_THAT(after(101, {2}), HasSubstr("early-reaping"));
    hear(3, true);
    core->rounds->take_part(false);
    EXPECT_THAT(after(0, {2}), HasSubstr("early-reaping"));
}

TEST_F(TombstoneLimits, TheDefaultRemovesNoMember) {
    form(3);
    core->rounds->take_part(true, true);
    EXPECT_THAT(after(101, {2}), HasSubstr("removes no member"));
}

TEST_F(TombstoneLimits, NoLastCopyIsWrittenOff) {
    form(2);
    EXPECT_THAT(after(101, {2}), HasSubstr("fewer than three"));
    form(3, 1);
    EXPECT_THAT(after(101, {2}), HasSubstr("one copy"));
}

}  // namespace
}  // namespace torc
