// Any replica of a cache answers reads, and the node that evicts hears of them (node/peers/use_reporter.h).
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

struct Cache {
    std::string policy;
    std::string coordinators = "all";
    unsigned nodes = 3;
};

void PrintTo(const Cache& cache, std::ostream* out) {
    *out << cache.policy << "_" << cache.coordinators << "_" << cache.nodes;
}

/// Machine 0 coordinates the keys in `hot_`, and `reader_` is connected to another of their replicas.
class CacheFixture : public LeaderClientsFixture {
  protected:
    explicit CacheFixture(const Cache& cache, uint16_t bus_version = kBusVersionMax)
        : LeaderClientsFixture(options_of(cache), 1) {
        cluster_.net.bus_version = bus_version;
        form(cache.nodes);
        const auto second = core(0).topology()->ring->owners(shard_of(key_slot(keys_of({0}, 1).at(0))))[1];
        while (cluster_.machine(replica_).id != second) ++replica_;
        hot_ = keys_of({0, replica_}, 20);
        reader_ = connect(replica_);
        ask(connect(0), on_hot_keys("SET", " " + value_));
    }

    std::vector<std::string> on_hot_keys(const std::string& command, const std::string& rest = "") const {
        std::vector<std::string> lines;
        for (const std::string& key : hot_) lines.push_back(command + " " + key + rest);
        return lines;
    }
    /// Returns the number of hits.
    size_t read_hot_keys() {
        size_t hits = 0;
        for (const std::string& line : on_hot_keys("GET")) {
            write(reader_, {line});
            EXPECT_TRUE(run_until(kS, [&] { return !reader_.received->empty(); }));
            hits += std::exchange(*reader_.received, {}) == bulk(value_);
        }
        return hits;
    }
    uint64_t forwards() { return core(replica_).counters.forwards_sent; }

    const std::string value_ = std::string(500, 'v');
    unsigned replica_ = 0;
    std::vector<std::string> hot_;
    Connection reader_;

  private:
    static SimCluster::Options options_of(const Cache& cache) {
        SimCluster::Options options = all_keys_linearizable();
        options.founder_directives.clear();
        options.varies_paging = false;
        options.directives = {"--maxmemory",
                              "100mb",
                              "--maxmemory-policy",
                              "allkeys-" + cache.policy,
                              "--cluster-coordinators",
                              cache.coordinators};
        return options;
    }
};

class CacheReads : public CacheFixture, public testing::WithParamInterface<Cache> {
  protected:
    CacheReads() : CacheFixture(GetParam()) {}
};

// Eviction goes by samples, so it may take a hot key now and then.
TEST_P(CacheReads, KeysThatAReplicaServesSurviveEviction) {
    constexpr size_t kRounds = 50, kWritesPerRound = 600;
    for (unsigned machine = 0; machine < cluster_.size(); ++machine)
        ASSERT_EQ(ask(machine, "CONFIG SET maxmemory 6mb"), "+OK\r\n");
    for (int warming = 0; warming < 10; ++warming) read_hot_keys();  // five nodes need leases
    const uint64_t forwards_before = forwards();
    const Connection writer = connect(0);
    for (size_t round = 0; round < kRounds; ++round) {
        std::vector<std::string> writes;
        for (size_t i = 0; i < kWritesPerRound; ++i)
            writes.push_back("SET cold" + std::to_string(round * kWritesPerRound + i) + " " + value_);
        ask(writer, writes);
        cluster_.run_for(kS);
        read_hot_keys();
    }
    EXPECT_LT(forwards() - forwards_before, kRounds * hot_.size() / 20);
    EXPECT_GE(read_hot_keys(), hot_.size() - 2);
    std::string exists = "EXISTS";
    for (size_t i = 0; i < 100; ++i) exists += " cold" + std::to_string(i);
    EXPECT_LT(std::stoul(ask(0, exists).substr(1)), 50U) << "younger keys that nobody read";
}

INSTANTIATE_TEST_SUITE_P(Policies, CacheReads,
                         testing::Values(Cache{"lru"}, Cache{"lfu"}, Cache{"lru", "one"},
                                         Cache{"lru", "auto", 5}),
                         testing::PrintToStringParamName());

class LruCache : public CacheFixture {
  protected:
    explicit LruCache(uint16_t bus_version = kBusVersionMax) : CacheFixture({"lru"}, bus_version) {
        cluster_.run_for(20 * kS);
    }
    int idle_seconds(unsigned machine) {
        return std::stoi(ask(machine, "OBJECT IDLETIME " + hot_[0]).substr(1));
    }
};

TEST_F(LruCache, EveryNodeShowsTheLastUseOnAnyReplica) {
    EXPECT_THAT(ask(reader_, {"GET " + hot_[0], "OBJECT IDLETIME " + hot_[0]}), testing::EndsWith(":0\r\n"));
    for (unsigned machine = 0; machine < 3; ++machine) EXPECT_LE(idle_seconds(machine), 1);
}

TEST_F(LruCache, WhatIsNoUseInRedisIsNotReported) {
    ask(reader_, {"EXISTS " + hot_[0], "TTL " + hot_[0], "CLIENT NO-TOUCH ON", "GET " + hot_[0]});
    EXPECT_GE(idle_seconds(0), 20);
    ask(reader_, {"TOUCH " + hot_[0]});
    EXPECT_LE(idle_seconds(0), 1);
}

TEST_F(LruCache, AReadAtLevelOneCounts) {
    ask(reader_, {"READONLY", "GET " + hot_[0]});
    EXPECT_LE(idle_seconds(0), 1);
}

class LruCacheInAnUpgrade : public LruCache {
  protected:
    LruCacheInAnUpgrade() : LruCache(bus_since::kUses - 1) {}
};

TEST_F(LruCacheInAnUpgrade, ReadsGoToACoordinatorThatTakesNoReports) {
    const uint64_t before = forwards();
    EXPECT_EQ(read_hot_keys(), hot_.size());
    EXPECT_EQ(forwards() - before, hot_.size());
    EXPECT_LE(idle_seconds(0), 1);
}

class LfuCache : public CacheFixture {
  protected:
    LfuCache() : CacheFixture({"lfu"}) {}
};

TEST_F(LfuCache, TheFrequencyCountsTheReadsOfAllReplicas) {
    for (unsigned machine = 0; machine < 3; ++machine)
        ask(connect(machine), {"CONFIG SET lfu-log-factor 0 lfu-decay-time 0"});
    const int before = std::stoi(ask(0, "OBJECT FREQ " + hot_[0]).substr(1));
    for (unsigned machine = 0; machine < 3; ++machine)
        for (int i = 0; i < 10; ++i) ask(machine, "GET " + hot_[0]);
    for (unsigned machine = 0; machine < 3; ++machine)
        EXPECT_EQ(ask(machine, "OBJECT FREQ " + hot_[0]), ":" + std::to_string(before + 30) + "\r\n");
}

}  // namespace
}  // namespace torc
