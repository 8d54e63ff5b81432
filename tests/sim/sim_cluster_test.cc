// Stories that a seed hardly finds, played on whole nodes.
#include "resp/reply_tree.h"
#include "sim/sim_cluster.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/io/log.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/leaderless/cleanup/former_self.h"
#include "node/local/core/node_core.h"
#include "sim/sim_units.h"

namespace torc {
namespace {

class Stories : public testing::Test {
  protected:
    void SetUp() override { set_log_level(LogLevel::nothing); }
    void TearDown() override { set_log_level(LogLevel::notice); }

    static std::string bus_of(unsigned machine) {
        return fmt::format("{}:{}", SimNet::host_of(machine), SimNet::kBusPort);
    }
    /// A new machine, in the ring when this returns.
    unsigned add(SimCluster& cluster, const std::string& replaces = "") {
        const unsigned index = cluster.add_machine();
        if (index != 0) cluster.machine(index).seeds = {bus_of(0), bus_of(1 % index)};
        cluster.machine(index).replaces = replaces;
        EXPECT_TRUE(cluster.start(index));
        wait_until(cluster, [&] { return in_ring(cluster, index) && cluster.is_quiet(); });
        return index;
    }
    static const RingTable& ring(SimCluster& cluster, unsigned machine = 0) {
        return *cluster.machine(machine).process->cluster().topology()->ring;
    }
    static bool in_ring(SimCluster& cluster, unsigned index) {
        return ring(cluster).is_member(cluster.machine(index).id) && !ring(cluster).state().move;
    }
    template <class Condition>
    static void wait_until(SimCluster& cluster, Condition condition) {
        for (int i = 0; i < 1200 && !condition(); ++i) cluster.run_for(100 * kMs);
        EXPECT_TRUE(condition());
    }
    static std::string ask(SimCluster& cluster, unsigned machine, const std::vector<std::string>& words) {
        std::string command = fmt::format("*{}\r\n", words.size());
        for (const std::string& word : words) command += fmt::format("${}\r\n{}\r\n", word.size(), word);
        auto got = std::make_shared<std::string>();
        SimProcess* const process = cluster.machine(machine).process.get();
        process->loop(1).post([process, got, command] {
            const auto session = process->connect(1, [got](std::string bytes) { *got += bytes; });
            session.lock()->input(command);
        });
        ReplyTree reply;
        for (int i = 0; i < 600 && parse_reply(*got, reply) == 0; ++i) cluster.run_for(10 * kMs);
        return reply.is_null ? "nil" : reply.text;
    }
    static int64_t count(SimCluster& cluster, unsigned machine, std::atomic<int64_t> ShardCells::* what) {
        int64_t sum = 0;
        for (const ShardCells& cells : cluster.machine(machine).process->cluster().cells)
            sum += (cells.*what).load();
        return sum;
    }
};

// Pitfall 2: its tombstones were reaped without asking the node that had left.
TEST_F(Stories, AReplacedNodeThatComesBackBringsNoDeletedKeysBack) {
    SimCluster cluster({.seed = 1, .horizon_seconds = 3});
    for (int i = 0; i < 3; ++i) add(cluster);
    constexpr int kDeleted = 40, kLiving = 10;
    const auto key = [](int n) { return "k" + std::to_string(n); };
    for (int n = 0; n < kDeleted + kLiving; ++n) EXPECT_EQ(ask(cluster, 0, {"SET", key(n), "old"}), "OK");
    cluster.run_for(5 * kSecond);
    cluster.crash(2);
    cluster.run_for(8 * kSecond);
    const unsigned replacement = add(cluster, node_name(cluster.machine(2).id));
    ASSERT_FALSE(ring(cluster).is_member(cluster.machine(2).id));
    for (int n = 0; n < kDeleted; ++n) EXPECT_EQ(ask(cluster, 0, {"DEL", key(n)}), "1");
    wait_until(cluster, [&] {
        return count(cluster, 0, &ShardCells::tombstones) + count(cluster, 1, &ShardCells::tombstones) +
                   count(cluster, replacement, &ShardCells::tombstones) ==
               0;
    });
    EXPECT_TRUE(cluster.start(2));
    cluster.run_for(30 * kSecond);
    ASSERT_EQ(ring(cluster, 2).epoch(), ring(cluster).epoch());
    for (int n = 0; n < kDeleted; ++n) EXPECT_EQ(ask(cluster, 1, {"GET", key(n)}), "nil") << key(n);
    for (int n = kDeleted; n < kDeleted + kLiving; ++n) EXPECT_EQ(ask(cluster, 1, {"GET", key(n)}), "old");
    // It has them still, and says so; what the others have goes from it.
    EXPECT_EQ(count(cluster, 2, &ShardCells::keys), kDeleted);
    EXPECT_EQ(cluster.machine(2).process->cluster().counters.hints_kept.load(),
              static_cast<uint64_t>(kDeleted));
}

TEST_F(Stories, TombstonesGoWhereNoNodeOwnsAllShards) {
    SimCluster cluster({.seed = 1, .horizon_seconds = 3});
    for (int i = 0; i < 5; ++i) add(cluster);
    EXPECT_EQ(ask(cluster, 0, {"SET", "k", "v"}), "OK");
    EXPECT_EQ(ask(cluster, 0, {"DEL", "k"}), "1");
    cluster.run_for(8 * kSecond);
    for (unsigned i = 0; i < 5; ++i) EXPECT_EQ(count(cluster, i, &ShardCells::tombstones), 0);
}

void copy_files(Disk& source, const std::string& from, Disk& target, const std::string& to) {
    ASSERT_TRUE(target.make_directory(to));
    const auto names = source.list(from);
    for (const std::string& name : names.value())
        if (const auto bytes = read_file(source, from + "/" + name)) (void)replace_file(target, to + "/" + name, *bytes);
}

/// Three nodes that have the keys "gone" and "stays".
class EarlyStories : public Stories {
  protected:
    void SetUp() override {
        Stories::SetUp();
        for (int i = 0; i < 3; ++i) add(cluster);
        for (const char* key : {"gone", "stays"}) EXPECT_EQ(ask(cluster, 0, {"SET", key, "old"}), "OK");
        cluster.run_for(2 * kSecond);
    }
    void delete_and_reap() {
        const int64_t begun_us = cluster.events.now_us();
        EXPECT_EQ(ask(cluster, 0, {"DEL", "gone"}), "1");
        cluster.run_for(100 * kMs);
        wait_until(cluster, [&] { return count(cluster, 0, &ShardCells::tombstones) == 0; });
        EXPECT_LT(cluster.events.now_us() - begun_us, 10 * kSecond);
    }
    void come_back(unsigned machine) {
        cluster.crash(machine);
        cluster.machine(machine).replaces = node_name(cluster.machine(machine).id);
        ASSERT_TRUE(cluster.start(machine));
        wait_until(cluster, [&] { return in_ring(cluster, machine) && cluster.is_quiet(); });
    }
    Node& node(unsigned machine) { return cluster.machine(machine).process->node(); }

    SimCluster cluster{{.seed = 1, .anti_entropy_seconds = 60, .early_reaping = true}};
};

TEST_F(EarlyStories, AReplacedNodeKeepsWhatWasDeleted) {
    cluster.crash(2);
    add(cluster, node_name(cluster.machine(2).id));
    delete_and_reap();
    EXPECT_TRUE(cluster.start(2));
    wait_until(cluster, [&] { return node(2).core().cluster->counters.hints_kept.load() == 1; });
    EXPECT_EQ(ask(cluster, 1, {"GET", "gone"}), "nil");
    EXPECT_EQ(ask(cluster, 2, {"GET", "stays"}), "old");
    EXPECT_FALSE(node(2).core().is_stopping.load());
}

TEST_F(EarlyStories, AMemberOnAnOlderCopyOfItsDirectoryStopsAndComesBackUnderANewId) {
    Disk& disk = *cluster.machine(2).disk;
    copy_files(disk, "/data", disk, "/copy");
    delete_and_reap();
    cluster.crash(2);
    cluster.machine(2).data = "/copy";
    EXPECT_TRUE(cluster.start(2));
    wait_until(cluster, [&] { return node(2).core().is_stopping.load(); });
    cluster.run_for(3 * kSecond);  // however long it takes to end
    EXPECT_EQ(count(cluster, 2, &ShardCells::keys), 2);
    EXPECT_EQ(ask(cluster, 0, {"GET", "gone"}), "nil");
    EXPECT_EQ(count(cluster, 0, &ShardCells::keys) + count(cluster, 1, &ShardCells::keys), 2);

    const std::string aside = former_self_path("/copy", cluster.machine(2).id);
    come_back(2);
    EXPECT_EQ(ring(cluster).state().members.size(), 3u);
    EXPECT_EQ(count(cluster, 2, &ShardCells::keys), 1);

    SimMachine& stranger = cluster.machine(cluster.add_machine());
    stranger.seeds = {bus_of(0)};
    copy_files(disk, aside, *stranger.disk, stranger.data);
    ASSERT_TRUE(cluster.start(3));
    wait_until(cluster, [&] {
        return node(3).core().cluster->counters.hints_kept.load() == 1 && count(cluster, 3, &ShardCells::keys) == 1;
    });
    EXPECT_FALSE(node(3).core().is_stopping.load());
    EXPECT_EQ(ask(cluster, 0, {"GET", "gone"}), "nil");
}

TEST_F(EarlyStories, PastTheLimitAMemberThatIsCutOffIsWrittenOff) {
    for (unsigned i = 0; i < 3; ++i) ASSERT_TRUE(node(i).config().set({{"tombstone-limit", "1"}}));
    for (unsigned i = 0; i < 2; ++i) cluster.net.cut(i, 2, true), cluster.net.cut(2, i, true);
    cluster.run_for(8 * kSecond);
    EXPECT_TRUE(in_ring(cluster, 2));
    EXPECT_EQ(ask(cluster, 0, {"DEL", "gone"}), "1");
    wait_until(cluster, [&] { return count(cluster, 0, &ShardCells::tombstone_bytes) == 0; });
    EXPECT_EQ(ring(cluster).state().members.size(), 2u);
    cluster.net.heal();
    wait_until(cluster, [&] { return node(2).core().cluster->counters.hints_kept.load() == 1; });
    come_back(2);
    EXPECT_EQ(ask(cluster, 2, {"GET", "gone"}), "nil");
    EXPECT_EQ(count(cluster, 2, &ShardCells::keys), 1);
}

TEST_F(EarlyStories, AfterAllHaveLostPowerOneStartsByItself) {
    delete_and_reap();
    for (unsigned i = 0; i < 3; ++i) cluster.power_loss(i);
    EXPECT_TRUE(cluster.start(2));
    wait_until(cluster, [&] { return node(2).serves_clients(); });
    EXPECT_EQ(count(cluster, 2, &ShardCells::keys), 1);
    for (unsigned i = 0; i < 2; ++i) EXPECT_TRUE(cluster.start(i));
    wait_until(cluster, [&] { return cluster.is_quiet(); });
    EXPECT_EQ(ask(cluster, 0, {"GET", "gone"}), "nil");
}

}  // namespace
}  // namespace torc
