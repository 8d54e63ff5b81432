#include "node/local/clients/client_memory.h"

#include "tests/node/follower_fixture.h"

namespace torc {
namespace client_memory_test_cc {

class ClientMemoryTest : public FollowedNode {
  protected:
    /// Sends `count` commands, each with another word of 50 KB.
    static void send_large(Connection& c, const std::string& command, int count) {
        for (int i = 0; i < count && !c.port.closed; ++i)
            c(command + std::to_string(i) + std::string(50'000, 'x'));
    }
    Connection& queue(int count, size_t worker = 0) {
        Connection& c = connect(worker);
        c("MULTI");
        send_large(c, "GET ", count);
        return c;
    }
    bool evicted(int count) {
        return connect()("INFO stats").contains("evicted_clients:" + std::to_string(count) + "\r\n");
    }
};

TEST_F(ClientMemoryTest, EverythingThatAClientMakesTheNodeKeepCounts) {
    start({"--maxmemory-clients", "1mb"});
    int count = 0;
    for (const char* command :
         {"SUBSCRIBE ", "PSUBSCRIBE ", "SSUBSCRIBE ", "WATCH ", "CLIENT TRACKING on BCAST PREFIX "}) {
        Connection& c = connect();
        send_large(c, command, 25);
        EXPECT_TRUE(c.port.closed_now) << command;
        EXPECT_TRUE(evicted(++count));
    }
    EXPECT_TRUE(queue(25).port.closed_now);
    Connection& partial = connect();
    partial.send_only("*2\r\n$3\r\nGET\r\n$2000000\r\n" + std::string(1'500'000, 'x'));
    settle();
    EXPECT_TRUE(partial.port.closed_now);
    Connection& deaf = connect();
    deaf.port.reading = false;
    send_large(deaf, "ECHO ", 25);
    EXPECT_TRUE(deaf.port.closed_now);
    EXPECT_TRUE(evicted(count + 3));
    connect()("CONFIG RESETSTAT");
    EXPECT_TRUE(evicted(0));
}

TEST_F(ClientMemoryTest, WhatIsGivenUpCountsNoMore) {
    start({"--maxmemory-clients", "1mb"});
    Connection& c = connect();
    for (int round = 0; round < 4; ++round)
        for (const auto& [command, end] :
             {std::pair{"SUBSCRIBE ", "UNSUBSCRIBE"}, {"PSUBSCRIBE ", "RESET"}, {"WATCH ", "UNWATCH"}}) {
            send_large(c, command, 7);
            c(end);
        }
    for (int round = 0; round < 4; ++round) {
        queue(10);
        connections.pop_back();
    }
    EXPECT_TRUE(evicted(0));
}

TEST_F(ClientMemoryTest, ALowerLimitClosesTheLargestUntilTheRestFit) {
    start({"--maxmemory-clients", "1%"}, 2);
    Connection& small = queue(5);
    Connection& large = queue(40, 1);
    Connection& middle = queue(20);
    EXPECT_TRUE(evicted(0)) << "a percentage of no maxmemory is no limit";
    connect()("CONFIG SET maxmemory 200mb");
    EXPECT_TRUE(large.port.closed_now);
    EXPECT_FALSE(middle.port.closed || small.port.closed);
    EXPECT_TRUE(evicted(1));
}

TEST_F(ClientMemoryTest, NoEvictAndReplicasAreSpared) {
    start({"--maxmemory-clients", "1mb"});
    Connection& follower = follow();
    follower.port.reading = false;
    Connection& c = connect();
    EXPECT_GT(c("SETRANGE k 2000000 x\r\nCLIENT NO-EVICT on\r\nGET k").size(), 2'000'000u);
    send_large(c, "SET k ", 40);
    send_large(c, "WATCH ", 40);
    EXPECT_FALSE(c.port.closed);
    c("CLIENT NO-EVICT off");
    EXPECT_TRUE(c.port.closed_now);
    EXPECT_FALSE(follower.port.closed);
}

TEST_F(ClientMemoryTest, AClientThatHasQuitWithoutReadingIsClosedToo) {
    start();
    Connection& c = connect();
    c.port.reading = false;
    c("SETRANGE k 2000000 x\r\nGET k\r\nQUIT");
    EXPECT_FALSE(c.port.closed_now);
    connect()("CONFIG SET maxmemory-clients 1mb");
    EXPECT_TRUE(c.port.closed_now);
}

}  // namespace client_memory_test_cc
}  // namespace torc
