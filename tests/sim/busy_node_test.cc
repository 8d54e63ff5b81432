// A node whose I/O threads are busy is waited for, and a frozen or unreachable one is not.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class BusyNodes : public SimClusterFixture {
  protected:
    BusyNodes() : SimClusterFixture({.directives = {"--tables", "yes", "--enable-debug-command", "yes"}}) {
        form(3);
        key_ = keys_of({0}, 1).front();
    }
    void keep_busy(unsigned machine, int64_t us) { cluster_.machine(machine).process->keep_busy(us); }
    std::string ask(unsigned machine, const std::string& line) {
        const Reply reply = send(machine, 1, line);
        cluster_.run_for(3 * kS);
        return *reply;
    }
    std::string value() { return ask(2, "GET " + key_); }

    std::string key_;
};

TEST_F(BusyNodes, AForwardedWriteWaitsForItsCoordinator) {
    keep_busy(0, 6 * kS);
    const Reply reply = send(1, 1, "INCR " + key_ + "\r\nINCR " + key_);
    cluster_.run_for(5 * kS);
    EXPECT_EQ(*reply, "");
    cluster_.run_for(2 * kS);
    EXPECT_EQ(*reply, ":1\r\n:2\r\n");
}

TEST_F(BusyNodes, AWriteWaitsForItsReplicas) {
    for (const unsigned replica : {1, 2}) keep_busy(replica, 5 * kS);
    const Reply reply = send(0, 1, "INCR " + key_);
    cluster_.run_for(6 * kS);
    EXPECT_EQ(*reply, ":1\r\n");
}

TEST_F(BusyNodes, AWriteWaitsForReplicasThatFetchTheManyPagesThatItChanges) {
    for (int first = 0; first < 20'000; first += 1000) {
        std::string command = "ZADD " + key_;
        for (int i = first; i < first + 1000; ++i) command += fmt::format(" {0} member:{0}", i);
        ASSERT_EQ(ask(0, command), ":1000\r\n");
    }
    cluster_.run_for(kS);
    for (const unsigned replica : {1, 2}) {
        ASSERT_EQ(ask(replica, "DEBUG MERGE-TABLES"), "+OK\r\n");
        cluster_.machine(replica).disk_delay_us = 400 * kMs;
    }
    const Reply reply = send(0, 1, "ZREMRANGEBYSCORE " + key_ + " 10 18009");
    cluster_.run_for(2500 * kMs);
    EXPECT_EQ(*reply, "") << "it takes longer than cluster-request-timeout";
    cluster_.run_for(40 * kS);
    EXPECT_EQ(*reply, ":18000\r\n");
}

TEST_F(BusyNodes, AWriteThatWasGivenUpBeforeTheNodeBecameBusyDoesNotRun) {
    cluster_.net.set_clog(1, 0, 4 * kS);
    const Reply reply = send(1, 1, "INCR " + key_);
    cluster_.run_for(100);
    cluster_.net.set_clog(1, 0, 0);
    cluster_.run_for(2500 * kMs);
    ASSERT_TRUE(reply->starts_with("-INDOUBT")) << *reply;
    keep_busy(0, 5 * kS);
    cluster_.run_for(6 * kS);
    EXPECT_EQ(value(), "$-1\r\n");
}

TEST_F(BusyNodes, AFrozenCoordinatorIsNotWaitedForWhileAnotherNodeIsBusy) {
    keep_busy(2, 10 * kS);
    cluster_.run_for(kS);
    cluster_.freeze(0);
    const Reply reply = send(1, 1, "INCR " + key_);
    cluster_.run_for(4 * kS);
    EXPECT_TRUE(reply->starts_with("-INDOUBT")) << *reply;
    cluster_.thaw(0, true);
    cluster_.run_for(8 * kS);
    EXPECT_EQ(value(), "$-1\r\n");
}

}  // namespace
}  // namespace torc
