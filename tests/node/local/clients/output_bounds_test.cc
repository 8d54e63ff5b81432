#include "node/local/clients/output_bounds.h"

#include "tests/node/node_fixture.h"

namespace torc {
namespace output_bounds_test_cc {

constexpr size_t kMegabyte = 1 << 20;

class OutputBoundsTest : public NodeFixture {
  protected:
    OutputBounds bounds_of(Connection& c) { return output_bounds(config->live, c.client->state()); }
    /// Its peer doesn't read, and each `GET k` makes a megabyte.
    Connection& connect_without_reading() {
        Connection& c = connect();
        c("SETRANGE k " + std::to_string(kMegabyte - 1) + " x");
        c.port.reading = false;
        return c;
    }
    static std::string gets(size_t count) {
        std::string all;
        while (count-- > 0) all += "GET k\r\n";
        return all;
    }
};

TEST_F(OutputBoundsTest, CommandsWaitForTheReaderAndThenGoOn) {
    start();
    Connection& c = connect_without_reading();
    c(gets(70) + "SET last 1");
    EXPECT_TRUE(c.client->waits_for_reader());
    EXPECT_LT(c.client->output().size(), OutputBounds::kHold + kMegabyte);
    c("INCR last");
    EXPECT_EQ(connect()("EXISTS last"), ":0\r\n");
    c.port.reading = true;
    c.port.send();
    settle();
    const std::string replies = c.take();
    EXPECT_GT(replies.size(), 70 * kMegabyte);
    EXPECT_TRUE(replies.ends_with("x\r\n+OK\r\n:2\r\n"));
    EXPECT_FALSE(c.client->paused());
}

TEST_F(OutputBoundsTest, WithoutAConfiguredLimitOneReplyFitsAboveThePause) {
    start();
    Connection& c = connect();
    EXPECT_EQ(bounds_of(c).close_bytes, OutputBounds::kHold + (1024 * kMegabyte));
    c("CONFIG SET max-reply-size 1mb");
    EXPECT_EQ(bounds_of(c).close_bytes, OutputBounds::kMinUnlimited);
    c("CONFIG SET max-reply-size 9223372036854775807");
    EXPECT_EQ(c("PING"), "+PONG\r\n");
}

TEST_F(OutputBoundsTest, CommandsDoNotWaitBelowAConfiguredLimit) {
    start({"--client-output-buffer-limit", "normal 0 100mb 5"});
    Connection& c = connect_without_reading();
    EXPECT_GT(bounds_of(c).hold_bytes, 100 * kMegabyte);
    connect()("CONFIG SET client-output-buffer-limit \"normal 70mb 0 0\"");
    c(gets(69));
    EXPECT_FALSE(c.client->paused());
    c(gets(2));
    EXPECT_TRUE(c.port.closed_now);
}

TEST_F(OutputBoundsTest, BeforeAuthBothDirectionsAreSmall) {
    start({"--requirepass", "secret"});
    Connection& c = connect();
    c.port.reading = false;
    c(gets(5000));
    EXPECT_LT(c.client->output().size(), OutputBounds::kHoldUnauthenticated + 100);
    EXPECT_FALSE(c.port.closed);
    c(gets(20'000));
    EXPECT_TRUE(c.port.closed_now);

    Connection& member = connect();
    member.port.reading = false;
    member("AUTH secret\r\n" + gets(20'000));
    EXPECT_FALSE(member.client->paused());
}

}  // namespace output_bounds_test_cc
}  // namespace torc
