// Commands on linearizable keys take effect once and get their true replies, whatever happens to the leader.
// A leads, and B and C follow.
#include <algorithm>
#include <numeric>
#include <sstream>

#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

using testing::EndsWith;
using testing::StartsWith;

class ExactlyOnce : public LeaderClientsFixture {
  protected:
    using LeaderClientsFixture::LeaderClientsFixture;
    void SetUp() override { find_roles(); }

    /// The integers in replies to INCR and to GET, in order.
    static std::vector<int64_t> numbers_in(const std::string& replies) {
        std::vector<int64_t> numbers;
        std::istringstream lines(replies);
        for (std::string line; std::getline(lines, line);) {
            EXPECT_NE(line.front(), '-') << line;
            if (line.front() != '$' && line.front() != '-')
                numbers.push_back(std::stoll(line.substr(line.front() == ':' ? 1 : 0)));
        }
        return numbers;
    }
    /// Runs pipelines of INCR and GET on these machines, and calls `disturb` after each.
    template <class Disturb>
    void expect_counting_survives(const std::vector<unsigned>& machines, int rounds, Disturb disturb) {
        ASSERT_EQ(ask(machines.front(), "SET n 0"), "+OK\r\n");
        std::vector<Connection> writers, readers;
        for (const unsigned machine : machines) {
            writers.push_back(connect(machine));
            readers.push_back(connect(machine));
        }
        for (int round = 0; round < rounds; ++round) {
            for (const Connection& writer : writers) write(writer, {"INCR n", "INCR n"});
            for (const Connection& reader : readers) write(reader, {"GET n", "GET n"});
            cluster_.run_for(static_cast<int64_t>(cluster_.rng.below(2 * kMs)));
            disturb(round);
        }
        cluster_.run_for(8 * kS);
        std::vector<int64_t> given;
        for (const Connection& writer : writers) {
            const std::vector<int64_t> numbers = numbers_in(*writer.received);
            EXPECT_TRUE(std::ranges::is_sorted(numbers));
            given.insert(given.end(), numbers.begin(), numbers.end());
        }
        std::ranges::sort(given);
        std::vector<int64_t> expected(2 * writers.size() * static_cast<size_t>(rounds));
        std::iota(expected.begin(), expected.end(), 1);
        EXPECT_EQ(given, expected);
        for (const Connection& reader : readers) {
            const std::vector<int64_t> numbers = numbers_in(*reader.received);
            EXPECT_EQ(numbers.size(), 2 * static_cast<size_t>(rounds));
            EXPECT_TRUE(std::ranges::is_sorted(numbers));
        }
    }
};

TEST_F(ExactlyOnce, APopBehindAPushIsResentWithIt) {
    const Connection client = connect(b_);
    lose_replies_and_leader(client, {"RPUSH q one two", "BLPOP q 0", "LLEN q"});
    EXPECT_TRUE(run_until(8 * kS, [&] { return client.received->ends_with(":1\r\n"); }));
    EXPECT_EQ(*client.received, ":2\r\n*2\r\n" + bulk("q") + bulk("one") + ":1\r\n");
}

// The restarted leader is the preferred one, but only the others still have the receipt.
TEST_F(ExactlyOnce, ALeaderThatRestartsDuringTheElectionLeavesItToTheOthers) {
    const Connection client = connect(b_);
    cluster_.net.cut(c_, b_, true);
    cluster_.net.cut(b_, c_, true);
    lose_replies_and_leader(client, {"INCR n"});
    ASSERT_TRUE(cluster_.start(a_));
    cluster_.run_for(50 * kMs);
    cluster_.net.heal();
    EXPECT_EQ(read(client), ":1\r\n");
    EXPECT_EQ(ask(a_, "GET n"), bulk("1"));
}

TEST_F(ExactlyOnce, APopOfADeposedLeaderBlocksIfItsElementIsGone) {
    ASSERT_EQ(ask(a_, "RPUSH q one"), ":1\r\n");
    const Connection client = connect(a_);
    isolate(a_);
    write(client, {"INCR n", "BLPOP q 0"});
    cluster_.run_for(3 * kS);
    ASSERT_EQ(ask(b_, "LPOP q"), bulk("one"));
    cluster_.net.heal();
    EXPECT_EQ(read(client), ":1\r\n");
    cluster_.run_for(3 * kS);
    ASSERT_EQ(ask(b_, "RPUSH q two"), ":1\r\n");
    EXPECT_EQ(read(client), "*2\r\n" + bulk("q") + bulk("two"));
}

TEST_F(ExactlyOnce, EveryNodeServesEveryKindOfCommand) {
    for (const unsigned machine : {a_, b_}) {
        const Connection client = connect(machine);
        EXPECT_EQ(ask(client, {"SET x 1", "MSET y 2 z 3", "GET x", "MGET y z", "DBSIZE"}),
                  "+OK\r\n+OK\r\n" + bulk("1") + "*2\r\n" + bulk("2") + bulk("3") + ":3\r\n");
        EXPECT_EQ(ask(client, {"EVAL \"return redis.call('INCR', 'x')\" 0"}), ":2\r\n");
        EXPECT_EQ(ask(client, {"CLIENT REPLY SKIP", "INCR x", "INCR x"}), ":4\r\n");
        EXPECT_EQ(ask(client, {"MULTI", "SELECT 1", "SET x other", "EXEC", "GET x"}),
                  "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n" + bulk("other"));
        EXPECT_THAT(ask(client, {"HELLO 3", "GET none"}), EndsWith("_\r\n"));
        EXPECT_EQ(ask(client, {"FLUSHALL", "EXISTS x", "SELECT 0", "DBSIZE"}), "+OK\r\n:0\r\n+OK\r\n:0\r\n");
    }
}

TEST_F(ExactlyOnce, OnlyTheLeadersOwnClientsChangeTheirConnectionEarlyInATransaction) {
    EXPECT_THAT(ask(connect(b_), {"MULTI", "AUTH default any", "INCR x", "EXEC"}),
                EndsWith("outside MULTI\r\n"));
    EXPECT_THAT(ask(connect(a_), {"MULTI", "AUTH default any", "INCR x", "EXEC"}), EndsWith("+OK\r\n:1\r\n"));
}

TEST_F(ExactlyOnce, History11ADeposedLeaderRefusesNoLockThatWasReleased) {
    ASSERT_EQ(ask(a_, "SET lock old NX"), "+OK\r\n");
    const Connection client = connect(a_);
    cluster_.run_for(kMs);
    cluster_.freeze(a_);
    isolate(a_);
    ASSERT_EQ(ask(b_, "DEL lock"), ":1\r\n");
    cluster_.thaw(a_, true);
    write(client, {"SET lock new NX"});
    EXPECT_EQ(read(client, 300 * kMs), "");
    cluster_.net.heal();
    EXPECT_EQ(read(client), "+OK\r\n");
    EXPECT_EQ(ask(c_, "GET lock"), bulk("new"));
}

TEST_F(ExactlyOnce, History12AReadShowsNoWriteThatAFailoverDiscards) {
    ASSERT_EQ(ask(a_, "SET k old"), "+OK\r\n");
    const Connection writer = connect(a_), reader = connect(a_);
    isolate(a_);
    write(writer, {"SET k new"});
    write(reader, {"GET k"});
    EXPECT_EQ(read(reader, 300 * kMs), "");
    EXPECT_EQ(*writer.received, "");
    cluster_.crash(a_);
    EXPECT_EQ(ask(b_, "GET k"), bulk("old"));
}

class ExactlyOnceWithSyncs : public ExactlyOnce {
  protected:
    static SimCluster::Options options() {
        SimCluster::Options options = all_keys_linearizable();
        options.always_sync = true;
        return options;
    }
    ExactlyOnceWithSyncs() : ExactlyOnce(options()) {}
};

TEST_F(ExactlyOnceWithSyncs, History12AConfirmedReadWaitsForTheCommitOfWhatItSaw) {
    for (const unsigned machine : {b_, c_}) cluster_.machine(machine).disk_delay_us = 300 * kMs;
    const Connection writer = connect(a_), reader = connect(b_);
    int slow_commits = 0;
    // A periodic sync may commit one of the writes early.
    for (const std::string value : {"1", "2", "3"}) {
        write(writer, {"SET k " + value});
        cluster_.run_for(10 * kMs);
        write(reader, {"GET k"});
        cluster_.run_for(50 * kMs);
        if (writer.received->empty()) {
            ++slow_commits;
            EXPECT_EQ(*reader.received, "");
        }
        EXPECT_EQ(read(writer), "+OK\r\n");
        EXPECT_EQ(read(reader), bulk(value));
    }
    EXPECT_GT(slow_commits, 0);
}

TEST_F(ExactlyOnce, History18AResentReadComesBeforeTheWriteBehindIt) {
    ASSERT_EQ(ask(a_, "SET k v"), "+OK\r\n");
    const Connection client = connect(b_);
    lose_replies_and_leader(client, {"GET k", "DEL k", "GET k"});
    EXPECT_EQ(read(client), bulk("v") + ":1\r\n$-1\r\n");
    EXPECT_GE(core(b_).groups->counters.receipts_used + core(c_).groups->counters.receipts_used, 2u);
}

TEST_F(ExactlyOnce, History18AWriteWaitsUntilALargeReplyHasArrived) {
    ASSERT_EQ(ask(a_, "SETRANGE k 99999 v"), ":100000\r\n");
    const std::string replies = bulk(std::string(99'999, '\0') + "v") + ":1\r\n";
    const Connection client = connect(b_);
    lose_replies_and_leader(client, {"GET k", "DEL k"});
    EXPECT_TRUE(read(client) == replies);
}

TEST_F(ExactlyOnce, History18HoldsForTheLeadersOwnClients) {
    ASSERT_EQ(ask(a_, "SET k v"), "+OK\r\n");
    const Connection client = connect(a_);
    for (const unsigned follower : {b_, c_}) cluster_.net.cut(follower, a_, true);
    write(client, {"GET k", "DEL k", "INCR n"});
    cluster_.run_for(50 * kMs);
    cluster_.freeze(a_);
    ASSERT_EQ(ask(b_, "INCR n"), ":2\r\n");
    cluster_.thaw(a_);  // its links are reset, and the followers' acknowledgements are lost with them
    cluster_.run_for(50 * kMs);
    cluster_.net.heal();
    EXPECT_EQ(read(client), bulk("v") + ":1\r\n:1\r\n");
    EXPECT_EQ(ask(c_, "GET n"), bulk("2"));
}

TEST_F(ExactlyOnce, History19RepliesOfDifferentAttemptsNeverGoBackInTime) {
    cluster_.net.set_loss(20);
    expect_counting_survives({b_, c_}, 300, [&](int round) {
        if (round % 40 == 10) break_client_links(round % 80 == 10 ? b_ : c_);
        if (round == 150) cluster_.freeze(a_);
        if (round == 200) cluster_.run_for(4 * kS);
        if (round == 201) cluster_.thaw(a_, true);
    });
}

TEST_F(ExactlyOnce, History20ACommandThatWaitsInAnExecutorDiesWithItsAttempt) {
    ASSERT_EQ(ask(a_, "CLIENT PAUSE 1500 WRITE"), "+OK\r\n");
    const Connection client = connect(b_);
    write(client, {"INCR n", "INCR n"});
    cluster_.run_for(50 * kMs);
    break_client_links(b_);
    EXPECT_EQ(read(client), ":1\r\n:2\r\n");
    EXPECT_GE(core(b_).groups->counters.commands_resent, 2u);
    cluster_.run_for(2 * kS);
    EXPECT_EQ(ask(c_, "GET n"), bulk("2"));
}

TEST_F(ExactlyOnce, History20ADelayedCommandDoesNotRunInALaterTerm) {
    const Connection client = connect(b_);
    cluster_.freeze(a_);
    EXPECT_EQ(ask(client, {"INCR n"}), ":1\r\n");
    cluster_.thaw(a_, true);
    cluster_.run_for(8 * kS);
    EXPECT_EQ(ask(a_, "GET n"), bulk("1"));
}

TEST_F(ExactlyOnce, History21ACommittedTransactionIsAnsweredFromItsReceipt) {
    const Connection client = connect(b_);
    ASSERT_EQ(ask(client, {"WATCH n", "MULTI", "INCR n"}), "+OK\r\n+OK\r\n+QUEUED\r\n");
    lose_replies_and_leader(client, {"EXEC"});
    EXPECT_EQ(read(client), "*1\r\n:1\r\n");
    EXPECT_EQ(ask(c_, "GET n"), bulk("1"));
}

TEST_F(ExactlyOnce, History21OtherwiseAWatchEndsWithItsTerm) {
    const Connection sent = connect(b_), unsent = connect(b_);
    for (const Connection& client : {sent, unsent})
        ASSERT_EQ(ask(client, {"WATCH n", "MULTI", "INCR n"}), "+OK\r\n+OK\r\n+QUEUED\r\n");
    cluster_.net.cut(b_, a_, true);
    write(sent, {"EXEC"});
    cluster_.run_for(50 * kMs);
    cluster_.crash(a_);
    EXPECT_EQ(read(sent), "*-1\r\n");
    EXPECT_EQ(ask(unsent, {"EXEC"}), "*-1\r\n");
    EXPECT_THAT(ask(sent, {"WATCH n", "MULTI", "INCR n", "EXEC"}), EndsWith("*1\r\n:1\r\n"));
}

TEST_F(ExactlyOnce, AWatchSeesChangesAndEndsWithUnwatch) {
    for (const unsigned machine : {a_, b_}) {
        const Connection client = connect(machine);
        ASSERT_EQ(ask(client, {"WATCH w"}), "+OK\r\n");
        ASSERT_EQ(ask(c_, "SET w 1"), "+OK\r\n");
        EXPECT_THAT(ask(client, {"MULTI", "SET w 2", "EXEC"}), EndsWith("*-1\r\n"));
        ASSERT_EQ(ask(client, {"WATCH w", "UNWATCH"}), "+OK\r\n+OK\r\n");
        ASSERT_EQ(ask(c_, "SET w 1"), "+OK\r\n");
        EXPECT_THAT(ask(client, {"MULTI", "SET w 2", "EXEC"}), EndsWith("*1\r\n+OK\r\n"));
    }
}

TEST_F(ExactlyOnce, History22TheOriginDoesNotTimeOutAPop) {
    ASSERT_EQ(ask(a_, "RPUSH q first second"), ":2\r\n");
    const Connection client = connect(b_);
    lose_replies_and_leader(client, {"BLPOP q 0.05"});
    EXPECT_EQ(read(client), "*2\r\n" + bulk("q") + bulk("first"));
    EXPECT_EQ(ask(c_, "LRANGE q 0 -1"), "*1\r\n" + bulk("second"));
}

TEST_F(ExactlyOnce, History22ADeposedLeaderDoesNotTimeOutAPop) {
    const Connection client = connect(a_);
    write(client, {"BLPOP q 0.3"});
    cluster_.run_for(50 * kMs);
    cluster_.freeze(a_);
    isolate(a_);
    ASSERT_EQ(ask(b_, "RPUSH q job"), ":1\r\n");
    cluster_.thaw(a_, true);
    EXPECT_EQ(read(client, 600 * kMs), "");
    cluster_.net.heal();
    EXPECT_EQ(read(client), "*2\r\n" + bulk("q") + bulk("job"));
}

TEST_F(ExactlyOnce, APopTimesOutAfterTheClocksWereSetBack) {
    for (const int64_t jump_us : {3600 * kS, -3600 * kS}) {
        for (const unsigned machine : {a_, b_, c_}) cluster_.jump_clock(machine, jump_us);
        cluster_.run_for(3 * kS);
        ASSERT_EQ(ask(a_, "TORC.RING SYNC-CLOCK"), "+OK\r\n");
        cluster_.run_for(3 * kS);
        ASSERT_EQ(ask(a_, "SET k v"), "+OK\r\n");
    }
    const Connection client = connect(b_);
    write(client, {"BLPOP q 0.5"});
    EXPECT_EQ(read(client, 300 * kMs), "");
    EXPECT_EQ(read(client, kS), "*-1\r\n");
}

TEST_F(ExactlyOnce, BlockedCommandsSurviveAFailover) {
    const Connection pop = connect(b_), timed = connect(c_), stream = connect(b_), gone = connect(c_);
    write(gone, {"BLPOP q 0"});
    cluster_.run_for(50 * kMs);
    write(pop, {"BLPOP q 0"});
    write(timed, {"BLPOP other 4"});
    write(stream, {"XREAD BLOCK 0 STREAMS s $"});
    cluster_.run_for(3 * kS);
    cluster_.net.cut(a_, b_, true);
    ASSERT_EQ(ask(a_, "XADD s 1-1 f v"), bulk("1-1"));
    cluster_.crash(a_);
    disconnect(gone);
    EXPECT_THAT(read(stream), testing::HasSubstr("1-1"));
    EXPECT_EQ(read(timed, 1500 * kMs), "*-1\r\n") << "a failover must not begin its timeout anew";
    ASSERT_EQ(ask(c_, "RPUSH q job"), ":1\r\n");
    EXPECT_EQ(read(pop), "*2\r\n" + bulk("q") + bulk("job"));
}

TEST_F(ExactlyOnce, ClientUnblockEndsAWaitAndLosesNothing) {
    for (const unsigned machine : {a_, b_}) {
        const Connection client = connect(machine);
        const std::string id = std::to_string(std::stoll(ask(client, {"CLIENT ID"}).substr(1)));
        write(client, {"BLPOP q 0"});
        cluster_.run_for(50 * kMs);
        EXPECT_EQ(ask(machine, "CLIENT UNBLOCK " + id), ":1\r\n");
        EXPECT_EQ(read(client), "*-1\r\n");
        ASSERT_EQ(ask(c_, "RPUSH q job"), ":1\r\n");
        EXPECT_EQ(ask(client, {"LPOP q"}), bulk("job"));
    }
}

TEST_F(ExactlyOnce, AScriptIsKnownAfterAFailover) {
    const Connection client = connect(b_);
    const std::string sha = ask(client, {"SCRIPT LOAD \"return redis.call('INCR', KEYS[1])\""}).substr(5, 40);
    lose_replies_and_leader(client, {"EVALSHA " + sha + " 1 n"});
    EXPECT_EQ(read(client), ":1\r\n");
    EXPECT_EQ(ask(client, {"EVALSHA " + sha + " 1 n"}), ":2\r\n");
}

TEST_F(ExactlyOnce, AMinorityRefusesAndIsInDoubtOnlyOfWritesInFlight) {
    const Connection client = connect(b_);
    isolate(b_);
    write(client, {"SET k v", "GET k"});
    const std::string replies = read(client, 10'100 * kMs);
    EXPECT_THAT(replies, StartsWith("-INDOUBT"));
    EXPECT_THAT(replies, testing::HasSubstr("\r\n-NOREPLICAS"));
    cluster_.run_for(20 * kS);
    write(client, {"SET k v"});
    EXPECT_THAT(read(client, 50 * kMs), StartsWith("-NOREPLICAS"));
    EXPECT_THAT(ask(client, {"TORC.WITH R ONE GET k"}), StartsWith("-NOREPLICAS"));
    EXPECT_EQ(ask(client, {"READONLY", "GET k"}), "+OK\r\n$-1\r\n");
}

TEST_F(ExactlyOnce, AWriteWhoseReceiptIsGoneIsInDoubtAndDoesNotRunAgain) {
    const Connection client = connect(b_);
    cluster_.net.cut(a_, b_, true);
    write(client, {"GET n", "INCR n", "GET n"});
    cluster_.run_for(50 * kMs);
    cluster_.freeze(b_);
    for (int second = 0; second < 25; ++second) {
        send(a_, kLane, "INCR other");
        cluster_.run_for(kS);
    }
    cluster_.thaw(b_);
    cluster_.run_for(50 * kMs);
    cluster_.net.heal();
    EXPECT_THAT(read(client), testing::MatchesRegex("-TRYAGAIN[^\n]*\n-INDOUBT[^\n]*\n.1\r\n1\r\n"));
    EXPECT_EQ(ask(c_, "GET n"), bulk("1"));
}

TEST_F(ExactlyOnce, ASpareGetsItsRepliesFromReceiptsLongAfterTheStart) {
    form(4);
    find_roles();
    ASSERT_TRUE(ring(0).is_spare(cluster_.machine(b_ = 3).id));
    for (int second = 0; second < 20; ++second) {
        send(a_, kLane, "INCR other");
        cluster_.run_for(kS);
    }
    const Connection client = connect(b_);
    lose_replies_and_leader(client, {"INCR n"});
    EXPECT_EQ(read(client), ":1\r\n");
}

TEST_F(ExactlyOnce, AScriptKeepsItsUsersRulesOnTheLeader) {
    ASSERT_EQ(ask(b_, "ACL SETUSER ann on nopass +@all ~mine:*"), "+OK\r\n");
    const Connection client = connect(b_);
    ASSERT_EQ(ask(client, {"AUTH ann x"}), "+OK\r\n");
    const std::string script = "EVAL \"return redis.call('SET', ARGV[1], 1)\" 0 ";
    EXPECT_EQ(ask(client, {script + "mine:k"}), "+OK\r\n");
    EXPECT_THAT(ask(client, {script + "k"}), testing::HasSubstr("ACL failure"));
    EXPECT_THAT(ask(client, {"MULTI", script + "k", "EXEC"}), testing::HasSubstr("ACL failure"));
    EXPECT_EQ(ask(b_, script + "k"), "+OK\r\n") << "the leader's executor must not keep the user";
}

TEST_F(ExactlyOnce, ACachingClientOfAFollowerIsToldOfChanges) {
    const Connection client = connect(b_);
    write(client, {"HELLO 3", "CLIENT TRACKING ON"});
    cluster_.run_for(2 * kS);
    client.received->clear();
    ASSERT_EQ(ask(client, {"GET k"}), "_\r\n");
    ASSERT_EQ(ask(a_, "SET k v"), "+OK\r\n");
    EXPECT_THAT(read(client), StartsWith(">2\r\n" + bulk("invalidate") + "*1\r\n" + bulk("k")));
}

TEST_F(ExactlyOnce, TheLeaderJudgesWhetherThereIsMemory) {
    const auto fill = [this](unsigned machine) {
        ASSERT_EQ(ask(machine, "CONFIG SET maxmemory-policy noeviction maxmemory 1"), "+OK\r\n");
        cluster_.run_for(kS);  // until it has unloaded what it can
    };
    fill(b_);
    EXPECT_EQ(ask(b_, "SET k v"), "+OK\r\n");
    fill(a_);
    for (const unsigned machine : {a_, c_}) EXPECT_THAT(ask(machine, "SET k w"), StartsWith("-OOM"));
    EXPECT_EQ(ask(c_, "DEL k"), ":1\r\n");
}

TEST_F(ExactlyOnce, ABusyLeaderIsWaitedFor) {
    cluster_.machine(a_).process->keep_busy(15 * kS);
    const Connection client = connect(b_);
    write(client, {"INCR n"});
    EXPECT_EQ(read(client, 20 * kS), ":1\r\n");
}

TEST_F(ExactlyOnce, WaitCountsTheFollowersThatHaveTheWrite) {
    for (const unsigned machine : {a_, b_}) {
        const Connection client = connect(machine);
        ASSERT_EQ(ask(client, {"SET k 1"}), "+OK\r\n");
        EXPECT_EQ(ask(client, {"WAIT 2 0"}), ":2\r\n");
        EXPECT_EQ(ask(client, {"WAITAOF 1 2 0"}), "*2\r\n:1\r\n:2\r\n");
        cluster_.net.cut(a_, c_, true);
        ASSERT_EQ(ask(client, {"SET k 2"}), "+OK\r\n");
        EXPECT_EQ(ask(client, {"WAIT 2 100"}), ":1\r\n");
        cluster_.net.heal();
        cluster_.run_for(kS);
    }
}

TEST_F(ExactlyOnce, RedirectsLeadToTheLeader) {
    ASSERT_EQ(ask(b_, "CONFIG SET cluster-redirect yes"), "+OK\r\n");
    EXPECT_THAT(ask(b_, "SET k v"),
                StartsWith("-MOVED " + std::to_string(key_slot("k")) + " " + SimNet::host_of(a_)));
}

TEST_F(ExactlyOnce, APlannedStopOfTheLeaderFailsNoCommand) {
    expect_counting_survives({b_, c_}, 400, [&](int round) {
        if (round == 50) cluster_.stop(a_);
    });
    EXPECT_EQ(cluster_.machine(a_).process, nullptr);
}

TEST_F(ExactlyOnce, ARingStepFailsNoCommandOnAnyNode) {
    const uint64_t epoch = ring(a_).epoch;
    // Slow acknowledgements keep commands in flight at each step.
    for (const unsigned follower : {b_, c_}) cluster_.net.set_clog(follower, a_, 15 * kMs);
    expect_counting_survives({a_, b_}, 600, [&](int round) {
        cluster_.run_for(5 * kMs);
        if (round != 10) return;
        const unsigned added = cluster_.add_machine();
        cluster_.machine(added).seeds = {SimNet::host_of(0) + ":" + std::to_string(SimNet::kBusPort)};
        ASSERT_TRUE(cluster_.start(added));
    });
    EXPECT_GT(ring(a_).epoch, epoch);
    EXPECT_GT(core(a_).groups->counters.commands_resent + core(b_).groups->counters.commands_resent, 0u);
}

}  // namespace
}  // namespace torc
