// Leaderless transactions that hold their locks for longer than it takes an abandoned lock to lapse.
#include "sim/cluster_probes.h"
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

/// Machine 0 is the executor. It is kept busy as a slow script would keep it.
class SlowTransaction : public LeaderClientsFixture {
  protected:
    static constexpr int kOldKeys = 40;
    static constexpr int64_t kManyLocks = 300;  // of the about 600 shards that a node owns

    SlowTransaction() : LeaderClientsFixture({.anti_entropy_seconds = 600, .threads = 2}, 5) {
        std::vector<std::string> writes = {"SET replaced old", "RPUSH list old", "INCR counter"};
        for (int i = 0; i < kOldKeys; ++i) writes.push_back(fmt::format("SET old{} 1", i));
        ask(connect(0), writes);
    }

    static bool has_exec_reply(const Connection& client) {
        return client.received->find_first_of("*-") != std::string::npos;
    }

    /// Returns when the transaction has been delayed with about half of the shards locked.
    Connection flush_slowly(int64_t delay_us) {
        const Connection client = connect(0);
        // The script finds its keys only after the flush has listed them.
        write(client,
              {"MULTI", "FLUSHDB", "SET replaced new",
               "EVAL \"redis.call('RPUSH', 'list', 'new') redis.call('INCR', 'counter')\" 0", "EXEC"});
        for (int i = 0; i < 100'000 && core(4).lock_tables < kManyLocks; ++i) cluster_.run_for(20);
        cluster_.machine(0).process->keep_busy(delay_us);
        cluster_.run_for(delay_us);
        EXPECT_FALSE(has_exec_reply(client)) << *client.received;
        return client;
    }

    int64_t stored_keys() {
        int64_t keys = 0;
        for (unsigned machine = 1; machine < 5; ++machine)
            for (const auto& shard : core(machine).cells) keys += shard.by_db.keys(0);
        return keys;
    }

    void expect_all_applied() {
        EXPECT_TRUE(run_until(20 * kS, [&] { return remaining_locks(cluster_).empty(); }));
        EXPECT_EQ(ask(4, "DBSIZE"), ":3\r\n");
        EXPECT_EQ(ask(4, "GET replaced"), bulk("new"));
        EXPECT_EQ(ask(4, "LRANGE list 0 -1"), "*1\r\n" + bulk("new"));
        EXPECT_EQ(ask(4, "GET counter"), bulk("1"));
    }
};

TEST_F(SlowTransaction, AFlushThatTakesAlmostAMinuteIsAppliedWhole) {
    const Connection client = flush_slowly(55 * kS);
    EXPECT_TRUE(run_until(8 * kS, [&] { return has_exec_reply(client); }));
    EXPECT_THAT(*client.received, testing::EndsWith("*3\r\n+OK\r\n+OK\r\n$-1\r\n"));
    expect_all_applied();
}

TEST_F(SlowTransaction, AFlushIsAppliedWholeIfItsExecutorDiesAfterTheCommit) {
    const int64_t old_keys = stored_keys();
    const Connection client = flush_slowly(4 * kS);
    for (int i = 0; i < 50'000 && stored_keys() == old_keys && !has_exec_reply(client); ++i)
        cluster_.run_for(10);
    ASSERT_FALSE(has_exec_reply(client)) << *client.received;
    cluster_.crash(0);
    cluster_.run_for(kS);
    ASSERT_TRUE(cluster_.start(0));
    ASSERT_TRUE(run_until(30 * kS, [&] { return cluster_.is_quiet(); }));
    expect_all_applied();
}

}  // namespace
}  // namespace torc
