// TORC.RING REPLICATION-FACTOR under load and faults.
#include <fmt/format.h>

#include "tests/sim/cluster_modes_fixture.h"

namespace torc {
namespace {

class FactorChanges : public ClusterModesFixture {
  protected:
    static constexpr unsigned kCounters = 20;

    /// Increments counters through the first two machines until every shard has so many owners.
    void count_until_factor_is(unsigned factor) {
        const Connection clients[] = {connect(0), connect(1)};
        const auto is_done = [&] {
            return core(0).topology()->ring->owners(0).size() == factor && cluster_.is_quiet();
        };
        for (unsigned step = 0; step < 1000 && !is_done(); ++step) {
            const unsigned key = step % kCounters;
            ASSERT_EQ(ask(clients[step / 3 % 2], {fmt::format("INCR c{}", key)}),
                      fmt::format(":{}\r\n", ++counts_[key]));
        }
        ASSERT_TRUE(is_done());
    }
    int64_t stored_copies() {
        int64_t copies = 0;
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            for (const ShardCells& shard : core(machine).cells) copies += shard.keys.load();
        return copies;
    }

    unsigned counts_[kCounters] = {};
};

TEST_P(FactorChanges, ClientsCarryOnAndEachKeyGetsSoManyCopies) {
    std::vector<Connection> waiters;
    for (unsigned key = 0; key < kCounters; ++key) {
        send(0, 1, fmt::format("SET c{} 0", key));
        write(waiters.emplace_back(connect(key % 3)), {fmt::format("BLPOP q{} 0", key)});
    }
    for (const unsigned factor : {GetParam().nodes, 1U, 3U}) {
        SCOPED_TRACE(factor);
        ASSERT_EQ(ask(1, fmt::format("TORC.RING REPLICATION-FACTOR {}", factor)), "+OK\r\n");
        ASSERT_NO_FATAL_FAILURE(count_until_factor_is(factor));
        EXPECT_EQ(stored_copies(), kCounters * factor);
        EXPECT_EQ(core(0).topology()->ring->traits().has_one_coordinator, !GetParam().is_sharded);
        EXPECT_THAT(ask(2, "CONFIG GET replication-factor"), testing::EndsWith(bulk(std::to_string(factor))));
    }
    for (unsigned key = 0; key < kCounters; ++key) {
        EXPECT_EQ(ask(2, fmt::format("GET c{}", key)), bulk(std::to_string(counts_[key])));
        send(0, 1, fmt::format("RPUSH q{} job", key));
        EXPECT_THAT(read(waiters[key]), testing::EndsWith(bulk("job")));
    }
}

TEST_P(FactorChanges, TheMoveGoesOnAfterACrash) {
    ASSERT_EQ(ask(0, "SET {t}k v"), "+OK\r\n");
    send(b_, 1, "TORC.RING REPLICATION-FACTOR 2");
    ASSERT_TRUE(run_until(kS, [&] { return ring(b_).changes_factor(); }));
    cluster_.crash(a_);
    cluster_.run_for(3 * kS);
    EXPECT_EQ(ask(b_, "GET {t}k"), bulk("v"));
    ASSERT_TRUE(cluster_.start(a_));
    ASSERT_TRUE(run_until(60 * kS, [&] { return ring(b_).replication_factor == 2 && stored_copies() == 2; }));
    EXPECT_EQ(ask(c_, "GET {t}k"), bulk("v"));
}

INSTANTIATE_TEST_SUITE_P(Modes, FactorChanges,
                         testing::Values(ClusterMode{false, true, 5}, ClusterMode{false, false, 5},
                                         ClusterMode{true, false, 5}, ClusterMode{true, true, 3}),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace torc
