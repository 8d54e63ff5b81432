#include "node/local/dispatch/effects.h"

#include <gmock/gmock.h>

#include "tests/node/follower_fixture.h"

namespace torc {
namespace {

using testing::ElementsAre;
using testing::StartsWith;

/// As resp/optional_command.h sends a command on the key h.
std::string if_known(const std::string& command) {
    return "EVAL redis.pcall(unpack(ARGV)) 1 h " + command;
}

class Effects : public FollowedNode {
  protected:
    void SetUp() override {
        start({"--notify-keyspace-events", ""});
        client = &connect();
        follower = &follow();
        (*client)("SET a 1");
        EXPECT_THAT(effects(), ElementsAre("SELECT 0", "SET a 1"));
    }
    std::vector<std::string> effects() {
        settle();
        return commands_of(follower->take());
    }
    std::vector<std::string> of(std::string_view command) {
        (*client)(command);
        return effects();
    }

    Connection* client = nullptr;
    Connection* follower = nullptr;
};

TEST_F(Effects, OfStringsAreTheirNewValues) {
    EXPECT_THAT(of("INCR a"), ElementsAre("SET a 2"));
    EXPECT_THAT(of("INCRBYFLOAT a 0.5"), ElementsAre("SET a 2.5"));
    EXPECT_THAT(of("SET a x NX"), ElementsAre());
    EXPECT_THAT(of("GET a"), ElementsAre());
    EXPECT_THAT(of("APPEND a more"), ElementsAre("append a more"));
    const std::string at = std::to_string(clock.wall_ms() + 10'000);
    EXPECT_THAT(of("SETEX a 10 y"), ElementsAre("SET a y PXAT " + at));
    EXPECT_THAT(of("GETSET a z"), ElementsAre("SET a z"));
    EXPECT_THAT(of("EXPIRE a 10"), ElementsAre("PEXPIREAT a " + at));
    EXPECT_THAT(of("PERSIST a"), ElementsAre("PERSIST a"));
    EXPECT_THAT(of("EXPIRE a -1"), ElementsAre("DEL a"));
    EXPECT_THAT(of("MSET a 1 b 2 a 3"), ElementsAre("MULTI", "SET b 2", "SET a 3", "EXEC"));
    EXPECT_THAT(of("DEL a b c"), ElementsAre("MULTI", "DEL a", "DEL b", "EXEC"));
}

TEST_F(Effects, OfCollectionsAreTheCommandsThatDoTheSameAnywhere) {
    EXPECT_THAT(of("RPUSH l a b c"), ElementsAre("rpush l a b c"));
    EXPECT_THAT(of("BLPOP l 0"), ElementsAre("LPOP l"));
    EXPECT_THAT(of("BLMOVE l l LEFT RIGHT 0"), ElementsAre("LMOVE l l LEFT RIGHT"));
    EXPECT_THAT(of("BLMPOP 0 1 l LEFT"), ElementsAre("LMPOP 1 l LEFT"));
    EXPECT_THAT(of("RPUSH n a b c"), ElementsAre("rpush n a b c"));
    EXPECT_THAT(of("LMOVEM n o LEFT LEFT COUNT 2 BULK"),
                ElementsAre("MULTI", "lpop n 2", "lpush o b a", "EXEC"));
    EXPECT_THAT(of("ZADD y 0.1 a 2 b"), ElementsAre("zadd y 0.1 a 2 b"));
    EXPECT_THAT(of("BZMOVE y z MIN 0"), ElementsAre("MULTI", "zadd z 0.1 a", "zrem y a", "EXEC"));
    EXPECT_THAT(of("MOVE z 1 REPLACE"), ElementsAre("MULTI", "copy z z DB 1 REPLACE", "del z", "EXEC"));
    EXPECT_THAT(of("SADD s a"), ElementsAre("sadd s a"));
    EXPECT_THAT(of("SADD s a"), ElementsAre());
    EXPECT_THAT(of("SADD s b c"), ElementsAre("sadd s b c"));
    EXPECT_THAT(of("SPOP s"), ElementsAre(StartsWith("SREM s ")));
    EXPECT_THAT(of("SPOP s 2"), ElementsAre("DEL s"));
    EXPECT_THAT(of("HINCRBYFLOAT h f 1.5"), ElementsAre("HSET h f 1.5"));
    EXPECT_THAT(of("SORT l STORE m ALPHA"), ElementsAre(StartsWith("RESTORE m 0 ")));
    EXPECT_THAT(of("RENAME m n"), ElementsAre("rename m n"));
    EXPECT_THAT(of("ZADD z 1 a"), ElementsAre("zadd z 1 a"));
    EXPECT_THAT(of("BZPOPMIN z 0"), ElementsAre("ZPOPMIN z"));
}

TEST_F(Effects, OfAHashWhoseFieldsExpireAreTheFieldsThatChanged) {
    for (const int others : {1, 1000}) {  // in one record, and in pages
        for (int i = 0; i < others; ++i) (*client)("HSET h other" + std::to_string(i) + " value");
        effects();
        const std::string expiry =
            if_known("HPEXPIREAT h " + std::to_string(clock.wall_ms() + 100) + " FIELDS 1 brief");
        EXPECT_THAT(of("HSETEX h PX 100 FIELDS 1 brief 5"),
                    ElementsAre("MULTI", "HSET h brief 5", expiry, "EXEC"));
        EXPECT_THAT(of("HINCRBY h brief 1"), ElementsAre("MULTI", "HSET h brief 6", expiry, "EXEC"));
        clock.advance_ms(200);
        EXPECT_THAT(of("HSET h new 1"), ElementsAre("MULTI", "HSET h new 1", "HDEL h brief", "EXEC"));
        EXPECT_THAT(of("HGETDEL h FIELDS 1 new"), ElementsAre("HDEL h new"));
    }
}

TEST_F(Effects, OfANewFieldExpiryLeaveOutTheValue) {
    (*client)("HSET h f value g other");
    effects();
    const std::string at = std::to_string(clock.wall_ms() + 100);
    EXPECT_THAT(of("HPEXPIRE h 100 FIELDS 1 f"), ElementsAre(if_known("HPEXPIREAT h " + at + " FIELDS 1 f")));
    EXPECT_THAT(of("HPERSIST h FIELDS 1 f"), ElementsAre(if_known("HSET h f value")));
    EXPECT_THAT(of("HPEXPIRE h 0 FIELDS 1 g"), ElementsAre("HDEL h g"));

    (*client)("CONFIG SET repl-field-expiry yes");
    settle();
    follower = &follow();
    of("SET a 2");
    EXPECT_THAT(of("HPEXPIRE h 100 FIELDS 1 f"), ElementsAre("HPEXPIREAT h " + at + " FIELDS 1 f"));
    EXPECT_THAT(of("HPERSIST h FIELDS 1 f"), ElementsAre("HSET h f value"));
}

TEST_F(Effects, OfALaggingReplicaKeepAFieldThatItsPrimaryRenews) {
    (*client)("REPLICAOF host 6379");
    node->following().report(node->following().primary().number,
                             [](FollowFacts& facts) { facts.stage = FollowFacts::Stage::connected; });
    settle();
    follower = &follow();
    ClientState& primary = client->client->state();
    primary.user = kPeerUser;
    primary.access_generation = 0;
    primary.source_epoch = node->following().epoch();
    of("HSET h f value g other");
    for (const char* command : {"HPEXPIREAT h 1000 FIELDS 1 f", "HPEXPIRE h 9000 FIELDS 1 f"})
        EXPECT_THAT(of(command),
                    ElementsAre("MULTI", "HSET h f value", StartsWith(if_known("HPEXPIREAT")), "EXEC"));
}

TEST_F(Effects, LeaveNoExpiredFieldsOfAHashThatHasGone) {
    (*client)("HSETEX h PX 100 FIELDS 1 brief 1");
    (*client)("HSETEX i PX 100 FIELDS 1 brief 1");
    (*client)("HSET i last 1");
    effects();
    clock.advance_ms(200);
    EXPECT_THAT(of("HSET h new 1"), ElementsAre("MULTI", "DEL h", "hset h new 1", "EXEC"));
    EXPECT_THAT(of("HDEL i last"), ElementsAre("DEL i"));
}

TEST_F(Effects, OfStreamsNameTheirIds) {
    const std::string id = std::to_string(clock.wall_ms()) + "-0";
    EXPECT_THAT(of("XADD x MAXLEN ~ 5 * f v"),
                ElementsAre("MULTI", "XADD x " + id + " f v", "XTRIM x MAXLEN = 1", "EXEC"));
    EXPECT_THAT(of("XGROUP CREATE x g 0"), ElementsAre("XGROUP create x g 0"));
    EXPECT_THAT(of("XREADGROUP GROUP g c STREAMS x >"),
                ElementsAre("MULTI", "XGROUP CREATECONSUMER x g c",
                            "XCLAIM x g c 0 " + id + " TIME " + std::to_string(clock.wall_ms()) +
                                " RETRYCOUNT 1 FORCE JUSTID",
                            "XGROUP SETID x g " + id + " ENTRIESREAD 1", "EXEC"));
    EXPECT_THAT(of("XACK x g " + id), ElementsAre("xack x g " + id));
}

TEST_F(Effects, OfXaddLeaveOutItsReferenceOption) {
    EXPECT_THAT(of("XADD x KEEPREF 1-1 f v"), ElementsAre("XADD x 1-1 f v"));
    EXPECT_THAT(of("XADD x ACKED 2-1 f v"), ElementsAre("XADD x 2-1 f v"));
    EXPECT_THAT(of("XADD x KEEPREF MAXLEN 2 3-1 acked delref"),
                ElementsAre("MULTI", "XADD x 3-1 acked delref", "XTRIM x MAXLEN = 2", "EXEC"));
}

TEST_F(Effects, OfRemovalsByReferencesAreTheEntriesThatWent) {
    for (int i = 1; i <= 7; ++i) (*client)("XADD x " + std::to_string(i) + "-0 f v");
    (*client)("XGROUP CREATE x g 0");
    (*client)("XREADGROUP GROUP g c STREAMS x >");
    (*client)("XACK x g 4-0");
    effects();
    EXPECT_THAT(of("XTRIM x MAXLEN 6 KEEPREF"), ElementsAre("XTRIM x MAXLEN = 6"));
    EXPECT_THAT(of("XTRIM x MAXLEN 5 DELREF"),
                ElementsAre("MULTI", "XTRIM x MAXLEN = 5", "XACK x g 2-0", "EXEC"));
    EXPECT_THAT(of("XADD x MAXLEN 5 ACKED 8-0 f v"),
                ElementsAre("MULTI", "XADD x 8-0 f v", "XDEL x 4-0", "EXEC"));
    EXPECT_THAT(of("XDELEX x IDS 2 5-0 9-0"), ElementsAre("XDEL x 5-0"));
    EXPECT_THAT(of("XACKDEL x g ACKED IDS 1 6-0"),
                ElementsAre("MULTI", "XACK x g 6-0", "XDEL x 6-0", "EXEC"));
}

TEST_F(Effects, OfAClaimLeaveOutOtherPendingEntries) {
    for (int i = 1; i <= 3; ++i) (*client)("XADD x " + std::to_string(i) + "-0 f v");
    (*client)("XGROUP CREATE x g 0");
    (*client)("XREADGROUP GROUP g c STREAMS x >");
    (*client)("XDEL x 1-0");
    effects();
    EXPECT_THAT(of("XAUTOCLAIM x g c 0 0 COUNT 2"),
                ElementsAre("MULTI", "XGROUP CREATECONSUMER x g c", "XACK x g 1-0",
                            StartsWith("XCLAIM x g c 0 2-0 "), StartsWith("XGROUP SETID x g 3-0 "), "EXEC"));
}

TEST_F(Effects, OfATransactionOrScriptStayTogether) {
    (*client)("MULTI");
    (*client)("INCR a");
    (*client)("SELECT 2");
    (*client)("SET b 1");
    EXPECT_THAT(of("EXEC"), ElementsAre("MULTI", "SET a 2", "SELECT 2", "SET b 1", "EXEC"));
    EXPECT_THAT(of("EVAL \"redis.call('SET', 'c', 1) return redis.call('LPUSH', 'd', 2)\" 0"),
                ElementsAre("MULTI", "SET c 1", "lpush d 2", "EXEC"));
    EXPECT_THAT(of("EVAL \"redis.call('SET', 'c', 2) return redis.call('LPUSH', 'c', 2)\" 0"),
                ElementsAre("SET c 2"));
    EXPECT_THAT(of("FUNCTION LOAD \"#!lua name=lib\\nredis.register_function('f', function() end)\""),
                ElementsAre(StartsWith("FUNCTION load #!lua name=lib")));
}

TEST_F(Effects, OfTimeAreRemovals) {
    (*client)("SET a 1 PX 100");
    (*client)("SET b 1 PX 100");
    effects();
    clock.advance_ms(200);
    EXPECT_THAT(of("GET a"), ElementsAre("DEL a"));
    EXPECT_THAT(of("INCR b"), ElementsAre("MULTI", "DEL b", "SET b 1", "EXEC"));
    (*client)("SET c 1 PX 100");
    effects();
    pass_ms(500);
    pass_ms(500);
    EXPECT_THAT(effects(), testing::Contains("DEL c"));
}

TEST_F(Effects, OfWholeDatabases) {
    (*client)("SELECT 1");
    EXPECT_THAT(of("SET b 1"), ElementsAre("SELECT 1", "SET b 1"));
    EXPECT_THAT(of("SWAPDB 0 1"), ElementsAre("swapdb 0 1"));
    EXPECT_THAT(of("FLUSHALL"), ElementsAre("flushall"));
}

}  // namespace
}  // namespace torc
