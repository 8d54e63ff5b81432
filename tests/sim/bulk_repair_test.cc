// Catching up, filling a new replica and handing shards off, with the keys in tables.
#include <map>

#include "engine/table/table.h"
#include "node/local/core/node_core.h"
#include "node/node.h"
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

class BulkRepair : public LeaderClientsFixture, public testing::WithParamInterface<uint64_t> {
  protected:
    static constexpr int kKeys = 6000;  // several pages of a stream

    explicit BulkRepair(uint64_t seed = GetParam())
        : LeaderClientsFixture(
              {.seed = seed, .anti_entropy_seconds = 3600, .threads = 2, .varies_paging = false}) {}

    Store& store(unsigned machine) { return *cluster_.machine(machine).process->node().core().store; }
    ShardId shard() const { return shard_of(key_slot(tag_)); }
    std::string key(uint64_t number) const { return fmt::format("{}{}", tag_, number); }

    /// An empty value deletes the key.
    void change(unsigned machine, const std::map<std::string, std::string>& changes) {
        std::vector<std::string> lines;
        for (const auto& [name, value] : changes) {
            lines.push_back(value.empty() ? "DEL " + name : fmt::format("SET {} {}", name, value));
            expected_[name] = value;
        }
        const Connection client = connect(machine);
        write(client, lines);
        const auto replies = [&] { return static_cast<size_t>(std::ranges::count(*client.received, '\n')); };
        ASSERT_TRUE(run_until(20 * kS, [&] { return replies() == lines.size(); }));
        ASSERT_THAT(*client.received, testing::Not(testing::HasSubstr("-")));
        disconnect(client);
    }
    void fill() {
        std::map<std::string, std::string> all;
        for (int i = 0; i < kKeys; ++i) all[key(i)] = std::string(100, 'v');
        change(0, all);
        cluster_.run_for(kS);
        merge_tables();
    }
    void change_some(unsigned machine) {
        std::map<std::string, std::string> some;
        for (int i = 0; i < 20; ++i)
            some[key(cluster_.rng.below(kKeys + 100))] = i % 3 == 0 ? "" : fmt::format("w{}", ++writes_);
        change(machine, some);
    }
    void merge_tables() {
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            if (cluster_.machine(machine).serves()) {
                ASSERT_TRUE(store(machine).merge_all(true));
            }
    }
    unsigned start_new_machine(NodeId replaced = 0) {
        const unsigned machine = cluster_.add_machine();
        cluster_.machine(machine).seeds = {SimNet::seed_of(0), SimNet::seed_of(1)};
        if (replaced != 0) cluster_.machine(machine).replaces = node_name(replaced);
        EXPECT_TRUE(cluster_.start(machine));
        return machine;
    }
    /// Drains a fourth node, which owns the keys, up to the start of its handoff.
    void drain_an_owner(int64_t disk_delay_us) {
        start_new_machine();
        ASSERT_TRUE(run_until(60 * kS, [&] { return ring(0).members.size() == 4 && cluster_.is_quiet(); }));
        for (int i = 0; !owns(3) || !owns(2); ++i) tag_ = fmt::format("{{tag{}}}", i);
        fill();
        for (unsigned machine = 0; machine < 4; ++machine)
            cluster_.machine(machine).disk_delay_us = disk_delay_us;
        send(3, 1, "TORC.DRAIN");
        ASSERT_TRUE(run_until(60 * kS, [&] { return !owns(3); }));
        cluster_.machine(3).gone = true;
    }
    bool owns(unsigned machine) {
        return core(0).topology()->ring->owns(cluster_.machine(machine).id, shard());
    }
    bool has_only_own_keys() {
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            if (cluster_.machine(machine).serves() && !owns(machine) &&
                core(machine).cells[shard()].bytes != 0)
                return false;
        return true;
    }
    /// Every owner has exactly the expected keys, and no other node has any.
    void expect_nothing_lost_or_revived() {
        ASSERT_TRUE(run_until(120 * kS, [&] { return cluster_.is_quiet() && has_only_own_keys(); }));
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            cluster_.machine(machine).disk_delay_us = 100;
        std::vector<std::string> lines;
        std::string replies;
        for (const auto& [name, value] : expected_) {
            lines.push_back("GET " + name);
            replies += value.empty() ? "$-1\r\n" : bulk(value);
        }
        const auto live =
            std::ranges::count_if(expected_, [](const auto& each) { return !each.second.empty(); });
        std::set<uint64_t> roots;
        for (unsigned machine = 0; machine < cluster_.size(); ++machine) {
            if (!cluster_.machine(machine).serves() || !owns(machine)) continue;
            EXPECT_EQ(core(machine).cells[shard()].keys, live) << machine;
            roots.insert(core(machine).forest.root(shard()));
        }
        EXPECT_EQ(roots.size(), 1U);
        const Connection client = connect(0);
        write(client, lines);
        run_until(20 * kS, [&] { return client.received->size() >= replies.size(); });
        EXPECT_TRUE(*client.received == replies);
    }

    std::string tag_ = "{tag}";
    std::map<std::string, std::string> expected_;
    int writes_ = 0;
};

INSTANTIATE_TEST_SUITE_P(Seeds, BulkRepair, testing::Range<uint64_t>(1, 4));

TEST_P(BulkRepair, AReplicaCatchesUpWhetherOrNotTheMissedWritesAreInTables) {
    fill();
    cluster_.crash(2);
    cluster_.run_for(5 * kS);
    change_some(0);
    if (GetParam() % 2 == 0) merge_tables();
    change_some(0);
    ASSERT_TRUE(cluster_.start(2));
    expect_nothing_lost_or_revived();
    EXPECT_LE(core(2).counters.repaired_in, 80U);
}

TEST_P(BulkRepair, AStreamSurvivesWritesMergesAndTheDeathOfEitherNode) {
    fill();
    const NodeId lost = cluster_.machine(2).id;
    cluster_.crash(2);
    cluster_.machine(2).gone = true;
    cluster_.run_for(10 * kS);
    for (const unsigned source : {0U, 1U}) cluster_.machine(source).disk_delay_us = 200 * kMs;
    const unsigned heir = start_new_machine(lost);
    ASSERT_TRUE(run_until(60 * kS, [&] { return core(heir).cells[shard()].keys > 0; }));
    ASSERT_LT(core(heir).cells[shard()].keys, kKeys) << "the stream is under way";
    for (const unsigned source : {0U, 1U}) cluster_.machine(source).disk_delay_us = 5 * kMs;
    merge_tables();
    change_some(0);
    const unsigned victim = std::array{0U, 1U, heir}[GetParam() % 3];
    cluster_.crash(victim);
    ASSERT_TRUE(cluster_.start(victim));
    expect_nothing_lost_or_revived();
}

TEST_P(BulkRepair, ADamagedBlockOfOneSourceIsSuppliedByTheOther) {
    fill();
    const NodeId lost = cluster_.machine(2).id;
    cluster_.crash(2);
    cluster_.machine(2).gone = true;
    const unsigned source = GetParam() % 2;
    const auto table = store(source).table_reader(shard());
    cluster_.machine(source).disk->flip_bit("/data/" + table_file_name(table->id()), table->file_bytes() / 4,
                                            0);
    start_new_machine(lost);
    expect_nothing_lost_or_revived();
}

TEST_P(BulkRepair, AHandoffLosesNothingWhileKeysChangeAndAnOwnerDies) {
    drain_an_owner(20 * kMs);
    change_some(0);
    cluster_.run_for(static_cast<int64_t>(cluster_.rng.below(300)) * kMs);
    if (GetParam() % 2 == 0) {
        cluster_.power_loss(2);
        ASSERT_TRUE(cluster_.start(2));
    }
    expect_nothing_lost_or_revived();
}

TEST_P(BulkRepair, AHandoffReadsFewKeysOfTheOwners) {
    drain_an_owner(100);
    change_some(0);
    ASSERT_TRUE(run_until(60 * kS, [&] { return has_only_own_keys(); }));
    EXPECT_LT(store(2).table_stats().block_reads, kKeys / 10);
    expect_nothing_lost_or_revived();
}

class SlowJoin : public BulkRepair {
  protected:
    SlowJoin() : BulkRepair(1) {}
};

TEST_F(SlowJoin, OfTheNodeWithTheLowestIdIsNotAborted) {
    unsigned joiner = start_new_machine();
    while (cluster_.machine(joiner).id > ring(0).members.front().id) {
        cluster_.crash(joiner);
        cluster_.machine(joiner).gone = true;
        joiner = start_new_machine();
    }
    ASSERT_TRUE(run_until(10 * kS, [&] { return ring(0).move.has_value(); }));
    const uint64_t epoch = ring(0).epoch;
    cluster_.net.stall(joiner, 0, cluster_.events.now_us() + 40 * kS);
    cluster_.run_for(39 * kS);
    EXPECT_EQ(ring(0).epoch, epoch);
    EXPECT_TRUE(run_until(30 * kS, [&] { return !ring(0).move && ring(0).members.size() == 4; }));
}

}  // namespace
}  // namespace torc
