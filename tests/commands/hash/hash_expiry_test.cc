#include <gtest/gtest.h>

#include "tests/commands/connected_node.h"
#include "tests/commands/expected_replies.h"

namespace torc::testing {
namespace {

class HashExpiryCommands : public ConnectedCommands {
  protected:
    HashExpiryCommands() { run("HSET h a 1 b 2 c 3"); }
    void later(int64_t ms) { world.now_ms += ms; }
};

TEST_F(HashExpiryCommands, EachFieldAnswersForItself) {
    EXPECT_EQ(run("HEXPIRE h 10 FIELDS 3 a x b"), "*3\r\n:1\r\n:-2\r\n:1\r\n");
    EXPECT_EQ(run("HTTL h FIELDS 3 a c x"), "*3\r\n:10\r\n:-1\r\n:-2\r\n");
    later(1);
    EXPECT_EQ(run("HTTL h FIELDS 1 a"), "*1\r\n:10\r\n") << "seconds are rounded up";
    EXPECT_EQ(run("HPTTL h FIELDS 1 a"), "*1\r\n:9999\r\n");
    EXPECT_EQ(run("HPEXPIRETIME h FIELDS 1 a"), "*1\r\n:1700000010000\r\n");
    EXPECT_EQ(run("HEXPIRETIME h FIELDS 1 a"), "*1\r\n:1700000010\r\n");
    EXPECT_EQ(run("HPERSIST h FIELDS 3 a c x"), "*3\r\n:1\r\n:-1\r\n:-2\r\n");
    later(10'000);
    EXPECT_EQ(run("HKEYS h"), "*2\r\n$1\r\na\r\n$1\r\nc\r\n");
    EXPECT_EQ(run("HLEN h"), ":2\r\n");
    EXPECT_EQ(run("HGET h b"), kNull);
    EXPECT_EQ(run("HSETNX h b new"), ":1\r\n");
    EXPECT_EQ(run("HTTL h FIELDS 1 b"), "*1\r\n:-1\r\n");
}

TEST_F(HashExpiryCommands, ConditionsCompareWithThePresentExpiry) {
    const auto expire = [&](const std::string& condition, int seconds) {
        return run("HEXPIRE h " + std::to_string(seconds) + " " + condition + " FIELDS 1 a");
    };
    const std::string kSet = "*1\r\n:1\r\n", kNot = "*1\r\n:0\r\n";
    EXPECT_EQ(expire("XX", 10), kNot);
    EXPECT_EQ(expire("GT", 10), kNot) << "nothing is later than never";
    EXPECT_EQ(expire("LT", 10), kSet);
    EXPECT_EQ(expire("NX", 20), kNot);
    EXPECT_EQ(expire("GT", 10), kNot);
    EXPECT_EQ(expire("gt", 20), kSet);
    EXPECT_EQ(expire("LT", 20), kNot);
    EXPECT_EQ(expire("XX", 5), kSet);
}

TEST_F(HashExpiryCommands, ATimeThatHasComeDeletesTheField) {
    EXPECT_EQ(run("HEXPIRE h 0 FIELDS 1 a"), "*1\r\n:2\r\n");
    EXPECT_EQ(run("HPEXPIREAT h 1 FIELDS 2 b c"), "*2\r\n:2\r\n:2\r\n");
    EXPECT_EQ(run("EXISTS h"), ":0\r\n");
    EXPECT_EQ(run("HEXPIREAT h 1 FIELDS 2 b c"), "*2\r\n:-2\r\n:-2\r\n");
}

TEST_F(HashExpiryCommands, SettingAValueForgetsTheExpiryAndCountingKeepsIt) {
    run("HEXPIRE h 10 FIELDS 2 a b");
    run("HSET h a 5");
    run("HINCRBY h b 5");
    EXPECT_EQ(run("HTTL h FIELDS 2 a b"), "*2\r\n:-1\r\n:10\r\n");
    run("HINCRBYFLOAT h b 0.5");
    EXPECT_EQ(run("HTTL h FIELDS 1 b"), "*1\r\n:10\r\n");
}

TEST_F(HashExpiryCommands, GetexAndGetdel) {
    EXPECT_EQ(run("HGETEX h EX 10 FIELDS 2 a x"), "*2\r\n$1\r\n1\r\n$-1\r\n");
    EXPECT_EQ(run("HTTL h FIELDS 1 a"), "*1\r\n:10\r\n");
    EXPECT_EQ(run("HGETEX h FIELDS 1 a"), "*1\r\n$1\r\n1\r\n");
    EXPECT_EQ(run("HTTL h FIELDS 1 a"), "*1\r\n:10\r\n");
    EXPECT_EQ(run("HGETEX h PERSIST FIELDS 1 a"), "*1\r\n$1\r\n1\r\n");
    EXPECT_EQ(run("HTTL h FIELDS 1 a"), "*1\r\n:-1\r\n");
    EXPECT_EQ(run("HGETDEL h FIELDS 3 a a x"), "*3\r\n$1\r\n1\r\n$-1\r\n$-1\r\n");
    EXPECT_EQ(run("HGETDEL h FIELDS 2 b c"), "*2\r\n$1\r\n2\r\n$1\r\n3\r\n");
    EXPECT_EQ(run("EXISTS h"), ":0\r\n");
    EXPECT_EQ(run("HGETDEL h FIELDS 1 a"), "*1\r\n$-1\r\n");
}

TEST_F(HashExpiryCommands, SetexSetsAllOrNothing) {
    EXPECT_EQ(run("HSETEX h FNX EX 10 FIELDS 2 a 9 new 9"), ":0\r\n");
    EXPECT_EQ(run("HSETEX h FXX EX 10 FIELDS 2 a 9 new 9"), ":0\r\n");
    EXPECT_EQ(run("HGET h a"), "$1\r\n1\r\n");
    EXPECT_EQ(run("HSETEX h FXX EX 10 FIELDS 2 a 9 b 9"), ":1\r\n");
    EXPECT_EQ(run("HSETEX h KEEPTTL FIELDS 1 a 8"), ":1\r\n");
    EXPECT_EQ(run("HSETEX h FIELDS 1 b 8"), ":1\r\n");
    EXPECT_EQ(run("HTTL h FIELDS 2 a b"), "*2\r\n:10\r\n:-1\r\n");
    EXPECT_EQ(run("HSETEX g PXAT 1 FIELDS 1 a 8"), ":1\r\n");
    EXPECT_EQ(run("EXISTS g"), ":0\r\n");
}

TEST_F(HashExpiryCommands, OptionsMayFollowTheFields) {
    EXPECT_EQ(run("HSETEX n FNX FIELDS 2 ex 1 nx 2 EX 100"), ":1\r\n");
    EXPECT_EQ(run("HTTL n FIELDS 2 ex nx"), "*2\r\n:100\r\n:100\r\n");
    EXPECT_EQ(run("HEXPIRE n 50 FIELDS 1 nx GT"), "*1\r\n:0\r\n");
    EXPECT_EQ(run("HEXPIRE n 50 FIELDS 1 nx LT"), "*1\r\n:1\r\n");
    EXPECT_EQ(run("HGETEX n FIELDS 1 ex PERSIST"), "*1\r\n$1\r\n1\r\n");
    for (const char* const wrong : {"HGETEX n FIELDS 1 ex EX", "HGETEX n EX 5 FIELDS 1 ex PERSIST",
                                    "HEXPIRE n 5 XX FIELDS 1 nx LT", "HSETEX n FIELDS 1 ex 3 EX"})
        EXPECT_TRUE(run(wrong).starts_with("-ERR")) << wrong;
    EXPECT_EQ(run("HTTL n FIELDS 2 ex nx"), "*2\r\n:-1\r\n:50\r\n");
}

TEST_F(HashExpiryCommands, MistakesChangeNothing) {
    run("SET s v");
    const uint64_t changes = world.changes;
    const auto refuses = [&](std::string_view line, std::string_view error) {
        EXPECT_EQ(run(line), "-ERR " + std::string(error) + "\r\n") << line;
    };
    refuses("HEXPIRE h -1 FIELDS 1 a", "invalid expire time, must be >= 0");
    refuses("HEXPIRE h x FIELDS 1 a", "value is not an integer or out of range");
    refuses("HEXPIRE h 70368744178 FIELDS 1 a", "invalid expire time in 'hexpire' command");
    refuses("HEXPIRE h 10 FIELDS 0 a", "Parameter `numFields` should be greater than 0");
    refuses("HEXPIRE h 10 FIELDS 2 a", "wrong number of arguments");
    refuses("HEXPIRE h 10 BAD 1 a b", "unknown argument: BAD");
    refuses("HTTL h FIELDS x a", "Number of fields must be a positive integer");
    refuses("HGETEX h EX 10 a b", "unknown argument: a");
    refuses("HSETEX h EX 10 PX 10 FIELDS 1 a 1",
            "Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified");
    refuses("HSETEX h FNX FXX FIELDS 1 a 1", "Only one of FXX or FNX arguments can be specified");
    refuses("HSETEX h FIELDS 2 a 1 b", "wrong number of arguments");
    refuses("HSETEX h BAD FIELDS 1 a b", "unknown argument: BAD");
    EXPECT_EQ(run("HTTL s FIELDS 1 a"), kWrongTypeError);
    EXPECT_EQ(world.changes, changes);
}

}  // namespace
}  // namespace torc::testing
