// A single server follows its machine's clock, and nothing waits for a time that the clock has left.
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class ClockSetBack : public NodeFixture {
  protected:
    ClockSetBack() { start(); }

    void set_back() {
        clock.jump_wall_us(-3'600'000'000);
        settle();
    }
};

TEST_F(ClockSetBack, KeysStillExpireWithoutBeingRead) {
    Connection& c = connect();
    ASSERT_EQ(c("SET {a}old v EX 100"), "+OK\r\n");
    set_back();
    ASSERT_EQ(c("SET {a}new v PX 500"), "+OK\r\n");
    pass_ms(1000);
    EXPECT_EQ(c("DBSIZE"), ":1\r\n");
    pass_ms(3'700'000);
    EXPECT_EQ(c("DBSIZE"), ":0\r\n");
}

TEST_F(ClockSetBack, ABlockedCommandKeepsItsTimeout) {
    Connection& c = connect();
    ASSERT_EQ(c("BLPOP q 1"), "");
    set_back();
    pass_ms(900);
    EXPECT_EQ(c.take(), "");
    pass_ms(200);
    EXPECT_EQ(c.take(), "*-1\r\n");
}

TEST_F(ClockSetBack, APauseThatHasEndedDoesNotReturn) {
    Connection& c = connect();
    ASSERT_EQ(c("CLIENT PAUSE 100"), "+OK\r\n");
    pass_ms(200);
    set_back();
    EXPECT_EQ(c("SET k v"), "+OK\r\n");
}

}  // namespace
}  // namespace torc
