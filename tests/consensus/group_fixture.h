// A FakeCluster whose first owner has been elected, for tests that tell one story each.
#pragma once

#include <gtest/gtest.h>

#include <optional>

#include "tests/consensus/fake_cluster.h"

namespace torc::consensus {

class GroupFixture : public testing::Test {
  protected:
    static constexpr NodeId kA = 1, kB = 2, kC = 3, kD = 4, kE = 5;
    using Packet = FakeCluster::Packet;

    void SetUp() override { found(5, 3); }
    void TearDown() override { EXPECT_EQ(cluster().violation(), ""); }

    void found(unsigned nodes, unsigned owners) {
        cluster_ = std::make_unique<FakeCluster>(nodes, owners);
        cluster().run(1000);
        ASSERT_EQ(cluster().leader(), kA);
    }

    FakeCluster& cluster() { return *cluster_; }
    FakeNode& node(NodeId id) { return cluster()[id]; }
    Group& group(NodeId id) { return cluster().group(id); }

    Position write(NodeId id, size_t bytes = 8) {
        const std::optional<Position> position = cluster().write(id, bytes);
        EXPECT_TRUE(position) << "node " << id << " isn't serving";
        return position.value_or(Position{});
    }
    Position commit(NodeId id, size_t bytes = 8) {
        const Position position = write(id, bytes);
        EXPECT_TRUE(cluster().run_until([&] { return cluster().is_committed(position); }));
        return position;
    }
    bool comes_to_serve(NodeId id, int64_t limit_ms = 10'000) {
        return cluster().run_until([&] { return cluster().leader() == id; }, limit_ms);
    }
    bool stays_without_leader() {
        return !cluster().run_until([&] { return cluster().leader() != 0; });
    }
    bool comes_to_hold(NodeId id, const Position& position) {
        return cluster().run_until([&] { return cluster().holds(id, position); });
    }
    /// A partition that the failure detectors don't notice.
    void silence(NodeId id) {
        cluster().withholds = [id](const Packet& packet) { return packet.from == id || packet.to == id; };
    }

  private:
    std::unique_ptr<FakeCluster> cluster_;
};

}  // namespace torc::consensus
