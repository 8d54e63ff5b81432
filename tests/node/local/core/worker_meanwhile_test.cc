// What the clients that are served in the middle of a slow script must leave alone.
#include "tests/node/follower_fixture.h"

namespace torc {
namespace worker_meanwhile_test_cc {

const std::string kSlowWrite =
    "EVAL \"redis.call('SET', 'k', 1) for i = 1, 1e6 do end return redis.call('INCR', 'k')\" 1 k";

class WorkerMeanwhile : public FollowedNode {
  protected:
    /// Runs `step` once, in the middle of the next slow script of worker 0.
    void once_meanwhile(std::function<void()> step) {
        hosts[0]->meanwhile = [step = std::move(step), done = false]() mutable {
            if (!std::exchange(done, true)) step();
            return true;
        };
    }
};

TEST_F(WorkerMeanwhile, TheScriptKeepsItsLocksAndItsChangesStayWhole) {
    start({"--busy-reply-threshold", "0"}, 2);
    Connection& follower = follow();
    Connection &busy = connect(0), &neighbour = connect(0), &other = connect(1);
    once_meanwhile([&] {
        neighbour.send_only("PING\r\nSELECT 1\r\nGET k\r\n");
        other.send_only("INCRBY k 10\r\n");
    });
    EXPECT_EQ(busy(kSlowWrite), ":2\r\n");
    EXPECT_TRUE(neighbour.take().starts_with("+PONG\r\n+OK\r\n-BUSY"));
    EXPECT_EQ(other.take(), ":12\r\n");
    const std::vector<std::string> stream = commands_of(follower.take());
    EXPECT_EQ(std::ranges::find(stream, "EXEC") - std::ranges::find(stream, "MULTI"), 3)
        << testing::PrintToString(stream);
}

TEST_F(WorkerMeanwhile, ClientPauseIsConfirmedOnlyAfterTheScript) {
    start({"--busy-reply-threshold", "0"}, 2);
    Connection &busy = connect(0), &other = connect(1);
    once_meanwhile([&] {
        other.send_only("CLIENT PAUSE 1000 WRITE\r\n");
        for (const size_t at : {1, 0, 1}) turn(at);
        EXPECT_EQ(other.take(), "");
    });
    EXPECT_EQ(busy(kSlowWrite), ":2\r\n");
    EXPECT_EQ(other.take(), "+OK\r\n");
}

}  // namespace worker_meanwhile_test_cc
}  // namespace torc
