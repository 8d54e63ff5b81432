#include "node/local/clients/paused_clients.h"

#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace paused_clients_test_cc {

using testing::HasSubstr;

class PausedClientsTest : public ClusterFixture {
  protected:
    void SetUp() override { start_cluster({}); }
    WorkerCore& worker() { return workers[0]->core(); }
    ClientCore& core_of(Connection& connection) {
        return node->core().clients.core_of(connection.client->state());
    }
};

TEST_F(PausedClientsTest, EachReasonHasOneDeadlineForTheWholeCommand) {
    Connection& connection = connect();
    const auto pause = [&](PauseReason reason) {
        return worker().paused.pause(core_of(connection), reason, nullptr, 250);
    };
    int ticks = 0;
    for (; ticks < 10 && pause(PauseReason::replica); ++ticks) pass_ms(100);
    EXPECT_EQ(ticks, 3);
    EXPECT_TRUE(pause(PauseReason::disk));
    pass_ms(100);
    EXPECT_EQ(connection("PING"), "+PONG\r\n");
    EXPECT_TRUE(pause(PauseReason::replica));
}

TEST_F(PausedClientsTest, AClientIsCountedUntilItsWaitEndsOrItLeaves) {
    Connection &observer = connect(), &staying = connect(), &leaving = connect();
    bool is_over = false;
    for (Connection* const connection : {&staying, &leaving})
        worker().paused.pause(core_of(*connection), PauseReason::handover, [&] { return is_over; }, 2000);
    clock.advance_ms(60'000);  // a stall doesn't use the time up
    EXPECT_EQ(staying("PING"), "");
    EXPECT_THAT(observer("INFO everything"), HasSubstr("paused_for_handover:2\r\n"));
    connections.pop_back();
    is_over = true;
    pass_ms(100);
    EXPECT_EQ(staying.take(), "+PONG\r\n");
    EXPECT_THAT(observer("INFO everything"), HasSubstr("paused_for_handover:0\r\n"));
}

TEST_F(PausedClientsTest, ALargeFlushAnswersPingAndHoldsCommandsOnData) {
    Connection &flusher = connect(), &other = connect();
    for (const char* const flush : {"FLUSHALL", "MULTI\r\nFLUSHALL\r\nEXEC"}) {
        flusher("EVAL \"for i = 1, 1500 do redis.call('SET', KEYS[1] .. i, 1) end\" 1 {t}");
        std::string early;
        hosts[0]->meanwhile = [&] {
            if (early.empty()) other.send_only("PING\r\nEXISTS {t}1 {t}1500\r\n");
            workers[0]->end_turn();
            early += other.take();
            return true;
        };
        EXPECT_THAT(flusher(flush), testing::EndsWith("+OK\r\n"));
        hosts[0]->meanwhile = nullptr;
        EXPECT_EQ(early, "+PONG\r\n") << flush;
        EXPECT_EQ(other.take(), ":0\r\n");
    }
}

TEST_F(PausedClientsTest, AParkedWalkLeavesNoStateToOtherCommands) {
    Connection& scanner = connect();
    ShardLock& lock = node->core().store->shard_lock(0);
    ASSERT_TRUE(lock.try_lock());
    EXPECT_EQ(scanner("CLUSTER GETKEYSINSLOT 0 1"), "");
    EXPECT_FALSE(worker().keyspaces[0]->unfinished()) << "a write's entry would get no receipt";
    lock.unlock();
    settle();
    EXPECT_EQ(scanner.take(), "*0\r\n");
}

}  // namespace paused_clients_test_cc
}  // namespace torc
