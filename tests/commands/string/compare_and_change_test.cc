// Replies as redis-server 8.8 gives them.
#include <gtest/gtest.h>

#include "tests/commands/connected_node.h"
#include "tests/commands/expected_replies.h"

namespace torc::testing {
namespace {

class CompareAndChange : public ConnectedCommands {};

constexpr const char* kWrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";

TEST_F(CompareAndChange, SetLooksAtTheValue) {
    run("SET k v");
    EXPECT_EQ(run("SET k w IFEQ x"), kNull);
    EXPECT_EQ(run("SET k w IFEQ v"), "+OK\r\n");
    EXPECT_EQ(run("SET new v IFEQ v"), kNull);
    EXPECT_EQ(run("SET new v IFNE v"), "+OK\r\n");
    EXPECT_EQ(run("SET new z IFNE v GET"), "$1\r\nv\r\n");
    EXPECT_EQ(run("GET new"), "$1\r\nv\r\n");
    EXPECT_EQ(run("SET k v NX IFEQ a"), "-ERR syntax error\r\n");
    EXPECT_EQ(run("SET k v IFEQ w XX"), "-ERR syntax error\r\n");
    EXPECT_EQ(run("SET k v IFEQ"), "-ERR syntax error\r\n");
    run("HSET h a 1");
    EXPECT_EQ(run("SET h x IFEQ a"), kWrongType);
}

TEST_F(CompareAndChange, OrAtItsDigest) {
    run("SET k v");
    EXPECT_EQ(run("DIGEST k"), "$16\r\nf7042be43fb80714\r\n");
    EXPECT_EQ(run("DIGEST none"), kNull);
    EXPECT_EQ(run("SET k w IFDEQ abc"), "-ERR must be exactly 16 hexadecimal characters\r\n");
    EXPECT_EQ(run("SET k w IFDNE f7042be43fb80714"), kNull);
    EXPECT_EQ(run("SET missing w IFDEQ abc"), "$-1\r\n");
    EXPECT_EQ(run("SET k w IFDEQ F7042BE43FB80714"), "+OK\r\n");
    run("HSET h a 1");
    EXPECT_EQ(run("DIGEST h"), kWrongType);
}

TEST_F(CompareAndChange, DelexDeletesWhatIsExpected) {
    run("SET k v");
    EXPECT_EQ(run("DELEX k IFEQ w"), ":0\r\n");
    EXPECT_EQ(run("DELEX k IFDEQ f7042be43fb80714"), ":1\r\n");
    EXPECT_EQ(run("DELEX k IFEQ v"), ":0\r\n");
    run("HSET h a 1");
    EXPECT_EQ(run("DELEX h IFEQ a"), "-ERR Key should be of string type if conditions are specified\r\n");
    EXPECT_EQ(run("DELEX h"), ":1\r\n");
    EXPECT_EQ(run("DELEX h IFEQ"), "-ERR wrong number of arguments for 'delex' command\r\n");
}

TEST_F(CompareAndChange, MsetexSetsAllOrNone) {
    EXPECT_EQ(run("MSETEX 2 a 1 b 2 EX 100"), ":1\r\n");
    EXPECT_EQ(run("TTL b"), ":100\r\n");
    EXPECT_EQ(run("MSETEX 2 a 3 c 4 NX"), ":0\r\n");
    EXPECT_EQ(run("MSETEX 2 a 3 c 4 XX"), ":0\r\n");
    EXPECT_EQ(run("MSETEX 1 a 3 KEEPTTL"), ":1\r\n");
    EXPECT_EQ(run("TTL a"), ":100\r\n");
    EXPECT_EQ(run("MSETEX 1 a 3"), ":1\r\n");
    EXPECT_EQ(run("TTL a"), ":-1\r\n");
    EXPECT_EQ(run("MSETEX 2 a 1 b"), "-ERR wrong number of key-value pairs\r\n");
    EXPECT_EQ(run("MSETEX 0 a 1"), "-ERR invalid numkeys value\r\n");
    EXPECT_EQ(run("MSETEX 1 a 1 EX 10 KEEPTTL"), "-ERR syntax error\r\n");
    EXPECT_EQ(run("MSETEX 1 a 1 EX 0"), "-ERR invalid expire time in 'msetex' command\r\n");
    EXPECT_EQ(run("EXISTS c"), ":0\r\n");
}

}  // namespace
}  // namespace torc::testing
