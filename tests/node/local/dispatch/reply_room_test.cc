#include "node/local/clients/reply_room.h"

#include "tests/node/follower_fixture.h"

namespace torc {
namespace reply_room_test_cc {

const std::string kTooLarge = "-ERR reply is larger than max-reply-size\r\n";
const std::string kWriteTooLarge =
    "-ERR the command was carried out, but its reply is larger than max-reply-size\r\n";
const std::string kText(50'000, 'x');

std::string times(size_t count, const std::string& text) {
    std::string all;
    while (count-- > 0) all += text;
    return all;
}

class ReplyRoomTest : public FollowedNode {};

TEST_F(ReplyRoomTest, AnErrorTakesThePlaceOfAReplyThatRepeatsItsData) {
    start({"--max-reply-size", "1mb"});
    Connection& c = connect();
    for (const std::string write : {"SET 1 ", "SADD s ", "HSET h f ", "ZADD z 1 ", "XADD x 1-1 f "})
        c(write + kText);
    c("RPUSH l" + times(30, " 1"));
    c("XGROUP CREATE x g 0");
    c("XREADGROUP GROUP g me STREAMS x >");
    for (const std::string& read : std::vector<std::string>{
             "SRANDMEMBER s -30", "SRANDMEMBER s -9223372036854775807", "HRANDFIELD h -30 WITHVALUES",
             "ZRANDMEMBER z -30", "MGET" + times(30, " 1"), "HMGET h" + times(30, " f"), "SORT_RO l GET *",
             "XREAD STREAMS" + times(30, " x") + times(30, " 0"), "COMMAND INFO" + times(5000, " client")})
        EXPECT_TRUE(c(read) == kTooLarge) << read.substr(0, 40);
    for (const std::string& write :
         {"HGETEX h EX 100 FIELDS 30" + times(30, " f"), "XCLAIM x g you 0" + times(30, " 1-1")})
        EXPECT_TRUE(c(write) == kWriteTooLarge) << write.substr(0, 40);
    EXPECT_EQ(c("HTTL h FIELDS 1 f"), "*1\r\n:100\r\n");
    EXPECT_GT(c("SRANDMEMBER s -20").size(), 1'000'000u);
    EXPECT_FALSE(c.port.closed);
}

TEST_F(ReplyRoomTest, ATransactionsCommandsShareItsRoomAndAllRun) {
    start({"--max-reply-size", "1mb"});
    Connection& c = connect();
    c("SADD s " + kText);
    c("SET k " + kText);
    c("MULTI\r\nSRANDMEMBER s -20\r\nSRANDMEMBER s -20\r\nGETDEL k\r\nINCR n");
    const std::string reply = c("EXEC");
    EXPECT_TRUE(reply.starts_with("*4\r\n*20\r\n"));
    EXPECT_TRUE(reply.ends_with("x\r\n" + kTooLarge + kWriteTooLarge + ":1\r\n"));
    EXPECT_EQ(c("EXISTS k"), ":0\r\n");
}

TEST_F(ReplyRoomTest, AScriptMayReadMoreThanItsClientMayBeSent) {
    start({"--max-reply-size", "1mb", "--client-output-buffer-limit", "normal 1kb 0 0"});
    Connection& c = connect();
    c("SADD s " + kText);
    EXPECT_EQ(c("EVAL \"return #redis.call('SRANDMEMBER', 's', -20)\" 0"), ":20\r\n");
    EXPECT_EQ(c("EVAL \"return redis.pcall('SRANDMEMBER', 's', -30)\" 0"), kTooLarge);
    c("CLIENT REPLY SKIP\r\nSRANDMEMBER s");
    EXPECT_FALSE(c.port.closed);
    c("EVAL \"return redis.call('SRANDMEMBER', 's')\" 0");
    EXPECT_TRUE(c.port.closed_now);
}

TEST_F(ReplyRoomTest, AWaitingReadIsBoundedToo) {
    start({"--max-reply-size", "1mb"});
    Connection& c = connect();
    EXPECT_EQ(c("XREAD BLOCK 0 STREAMS" + times(30, " x") + times(30, " 0")), "");
    connect()("XADD x 1-1 f " + kText);
    EXPECT_TRUE(c.take() == kTooLarge);
}

TEST_F(ReplyRoomTest, FollowersHearOfAWriteWhoseClientIsClosedForItsReply) {
    start({"--client-output-buffer-limit", "normal 1kb 0 0"});
    Connection& c = connect();
    c("SADD s a" + kText);
    c("SADD s b" + kText);
    Connection& follower = follow();
    c("SPOP s");
    const bool kept_a = connect()("SISMEMBER s a" + kText) == ":1\r\n";
    EXPECT_TRUE(c.port.closed_now);
    EXPECT_FALSE(follower.port.closed);
    EXPECT_TRUE(commands_of(follower.take()).back() == (kept_a ? "SREM s b" : "SREM s a") + kText);
}

}  // namespace reply_room_test_cc
}  // namespace torc
