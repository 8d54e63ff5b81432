// Short commands that replicate or repair megabytes, over links that carry far less than the nodes can send.
#include <fmt/format.h>

#include "tests/sim/cluster_modes_fixture.h"

namespace torc {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class LargeResults : public LeaderClientsFixture, public testing::WithParamInterface<ClusterMode> {
  protected:
    using Lines = std::vector<std::string>;
    static constexpr int64_t kMb = 1'000'000;
    /// Their values together are more than a link may queue.
    static constexpr int kKeys = 80;

    LargeResults() : LeaderClientsFixture(options_of(GetParam()), GetParam().nodes) {
        const auto topology = core(0).topology();
        const auto owners = topology->ring->owners(shard_of(key_slot("t")));
        for (unsigned machine = 0; machine < cluster_.size(); ++machine) {
            if (cluster_.machine(machine).id == owners[0]) a_ = machine;
            if (cluster_.machine(machine).id == owners[1]) b_ = machine;
            if (cluster_.machine(machine).id == owners[2]) c_ = machine;
        }
        keys_ = keys_of({a_, b_, c_}, kKeys);
    }

    void limit_all_links(int64_t bytes_per_second) {
        for (unsigned from = 0; from < cluster_.size(); ++from)
            for (unsigned to = 0; to < cluster_.size(); ++to)
                cluster_.net.set_bandwidth(from, to, bytes_per_second);
    }
    /// {0} stands for each of the keys, which `a_` coordinates.
    Lines for_each_key(const std::string& line) const {
        Lines lines;
        lines.reserve(keys_.size());
        for (const std::string& key : keys_) lines.push_back(fmt::format(fmt::runtime(line), key));
        return lines;
    }
    Connection begin(unsigned machine, Lines lines) {
        const Connection connection = connect(machine);
        lines.emplace_back("PING");
        write(connection, lines);
        return connection;
    }
    void expect_no_error(const Connection& connection) {
        EXPECT_TRUE(run_until(40 * kS, [&] { return connection.received->ends_with("+PONG\r\n"); }));
        EXPECT_THAT(*connection.received, Not(HasSubstr("-")));
    }
    uint64_t count(std::atomic<uint64_t> ClusterCounters::* counter) {
        uint64_t sum = 0;
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            sum += core(machine).counters.*counter;
        return sum;
    }
    bool have_equal_copies(unsigned one, unsigned other) {
        return std::ranges::all_of(keys_, [&](const std::string& key) {
            const ShardId shard = shard_of(key_slot(key));
            return core(one).forest.root(shard) == core(other).forest.root(shard);
        });
    }
    /// No link was reset, and the nodes have sent each value about so many times.
    void expect_copies(uint64_t copies) {
        EXPECT_TRUE(
            run_until(40 * kS, [&] { return have_equal_copies(a_, b_) && have_equal_copies(a_, c_); }));
        EXPECT_EQ(count(&ClusterCounters::links_overrun), 0U);
        EXPECT_LT(count(&ClusterCounters::bytes_sent), copies * kKeys * kMb * 5 / 4);
    }
    /// The other client must not have to wait for the whole pipeline.
    void expect_pipeline(unsigned machine, const std::string& line) {
        limit_all_links(10 * kMb);
        const Connection client = begin(machine, for_each_key(line));
        cluster_.run_for(500 * kMs);
        const Connection other = begin(machine, {"INCR {t}", "GET {t}"});
        expect_no_error(other);
        if (!GetParam().is_linearizable || machine == a_) {
            EXPECT_THAT(*client.received, Not(HasSubstr("PONG")));
        }
        expect_no_error(client);
    }

    Lines keys_;

  private:
    static SimCluster::Options options_of(const ClusterMode& mode) {
        SimCluster::Options options = all_keys_linearizable();
        if (!mode.is_linearizable || mode.nodes > 3) options.founder_directives.clear();
        options.waits_for_groups = mode.is_linearizable && mode.nodes > 3;
        options.anti_entropy_seconds = 600;
        options.varies_paging = false;
        // With the simulator's small files, large values would wait for compaction.
        options.directives = {"--segment-size", "64mb", "--log-buffer-size", "16mb"};
        // More nodes are sharded by default, and then run transactions.
        if (mode.nodes == 3)
            options.directives.insert(options.directives.end(),
                                      {"--cluster-coordinators", mode.is_sharded ? "all" : "one"});
        return options;
    }
};

constexpr const char* kSetBit = "SETBIT {0} 8000000 1";

TEST_P(LargeResults, APipelineOnTheCoordinator) {
    expect_pipeline(a_, kSetBit);
    expect_copies(2);
}

TEST_P(LargeResults, AForwardedPipeline) {
    expect_pipeline(b_, kSetBit);
    expect_copies(2);
}

TEST_P(LargeResults, ScriptsAndTransactionsOfManyClients) {
    limit_all_links(10 * kMb);
    const Lines scripts = for_each_key("EVAL \"return redis.call('SETBIT', KEYS[1], 8000000, 1)\" 1 {0}");
    const Lines commands = for_each_key(kSetBit);
    std::vector<Connection> clients;
    clients.reserve(kKeys);
    for (unsigned i = 0; i < kKeys; ++i)
        clients.push_back(begin(i % 3, i % 2 == 0 ? Lines{scripts[i]} : Lines{"MULTI", commands[i], "EXEC"}));
    for (const Connection& client : clients) expect_no_error(client);
    expect_copies(2);
}

TEST_P(LargeResults, LargeCommandsOfManyClients) {
    limit_all_links(10 * kMb);
    std::vector<Connection> clients;
    clients.reserve(kKeys);
    for (const std::string& key : keys_)
        clients.push_back(begin(
            b_, {fmt::format("*3\r\n{}{}${}\r\n{}", bulk("SET"), bulk(key), kMb, std::string(kMb, 'v'))}));
    for (const Connection& client : clients) expect_no_error(client);
    expect_copies(3);
}

using LargeQuorumResults = LargeResults;

TEST_P(LargeQuorumResults, ASlowReplicaSlowsTheWriter) {
    cluster_.net.set_bandwidth(a_, c_, 10 * kMb);
    expect_no_error(begin(a_, for_each_key(kSetBit)));
    expect_copies(2);
}

TEST_P(LargeQuorumResults, AStalledReplicaIsLeftBehindAndRepaired) {
    cluster_.net.stall(a_, c_, cluster_.events.now_us() + 3 * kS);
    const Connection client = begin(a_, for_each_key(kSetBit));
    EXPECT_TRUE(run_until(1500 * kMs, [&] { return client.received->ends_with("+PONG\r\n"); }));
    expect_no_error(client);
    expect_copies(2);
}

TEST_P(LargeQuorumResults, ReadsRepairAReplicaThatWasDown) {
    cluster_.crash(c_);
    cluster_.run_for(5 * kS);
    expect_no_error(begin(
        a_,
        for_each_key(fmt::format("EVAL \"return redis.call('SET', KEYS[1], ('v'):rep({}))\" 1 {{0}}", kMb))));
    limit_all_links(10 * kMb);
    ASSERT_TRUE(cluster_.start(c_));
    cluster_.run_for(kS);
    expect_no_error(begin(a_, for_each_key("TORC.WITH R all STRLEN {0}")));
    expect_copies(8);
}

using LargeResultsAcrossShards = LargeResults;

TEST_P(LargeResultsAcrossShards, RenamesOfManyClients) {
    if (GetParam().is_linearizable) {  // a ring that is founded so isn't sharded
        ASSERT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD key"), "+OK\r\n");
        ASSERT_TRUE(run_until(60 * kS, [&] { return cluster_.is_quiet(); }));
        cluster_.run_for(3 * kS);
    }
    expect_no_error(begin(a_, for_each_key(kSetBit)));
    limit_all_links(20 * kMb);
    const Lines targets = keys_of({b_}, kKeys);
    ASSERT_EQ(targets.size(), keys_.size());
    std::vector<Connection> clients;
    clients.reserve(kKeys);
    for (size_t i = 0; i < kKeys; ++i)
        clients.push_back(begin(c_, {fmt::format("RENAME {} {}", keys_[i], targets[i])}));
    for (const Connection& client : clients) expect_no_error(client);
    EXPECT_EQ(count(&ClusterCounters::links_overrun), 0U);
    EXPECT_EQ(ask(a_, "STRLEN " + targets.back()), ":1000001\r\n");
}

INSTANTIATE_TEST_SUITE_P(OtherModes, LargeResultsAcrossShards,
                         testing::Values(ClusterMode{false, true, 5}, ClusterMode{true, true, 5}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(Common, LargeResults,
                         testing::Values(ClusterMode{false, false, 3}, ClusterMode{true, true, 3}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(OtherModes, LargeResults,
                         testing::Values(ClusterMode{false, true, 5}, ClusterMode{true, false, 3}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(Common, LargeQuorumResults, testing::Values(ClusterMode{false, true, 3}),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace torc
