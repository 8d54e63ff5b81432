#include <gtest/gtest.h>

#include <string>

#include "tests/commands/connected_node.h"
#include "tests/commands/expected_replies.h"

namespace torc::testing {
namespace {

class IdempotentAdds : public ConnectedCommands {};

TEST_F(IdempotentAdds, ADuplicateGetsTheFirstIdAndAddsNothing) {
    const std::string first = run("XADD s IDMP p 1 * a 1");
    EXPECT_EQ(run("XADD s IDMP p 1 MAXLEN 0 * a 2"), first);
    EXPECT_NE(run("XADD s IDMP q 1 * a 1"), first);
    const std::string automatic = run("XADD s IDMPAUTO p * a 1 b 2");
    EXPECT_EQ(run("XADD s IDMPAUTO p * b 2 a 1"), automatic);
    EXPECT_NE(run("XADD s IDMPAUTO p * a 2 b 1"), automatic);
    EXPECT_EQ(run("XLEN s"), integer(4));
}

TEST_F(IdempotentAdds, MessagesAreForgottenByCountAndByAge) {
    run("XADD s 1 a 1");
    EXPECT_EQ(run("XCFGSET s IDMP-MAXSIZE 2 IDMP-DURATION 10"), kOk);
    const std::string one = run("XADD s IDMP p 1 * a 1"), two = run("XADD s IDMP p 2 * a 1");
    const std::string three = run("XADD s IDMP p 3 * a 1");
    EXPECT_EQ(run("XADD s IDMP p 2 * a 1"), two);
    EXPECT_NE(run("XADD s IDMP p 1 * a 1"), one);
    world.now_ms += 9999;
    EXPECT_EQ(run("XADD s IDMP p 3 * a 1"), three);
    world.now_ms += 1;
    EXPECT_NE(run("XADD s IDMP p 3 * a 1"), three);
}

TEST_F(IdempotentAdds, ProducersThatAreGoneLeaveNothingBehind) {
    size_t bytes = 0;
    for (int producer = 10; producer < 40; ++producer) {
        world.now_ms += 60'000;
        run("XADD s MAXLEN 0 IDMP " + std::to_string(producer) + " 1 * a 1");
        if (producer == 20) bytes = keys().peek("s").value().bytes.size();
    }
    EXPECT_EQ(keys().peek("s").value().bytes.size(), bytes);
}

TEST_F(IdempotentAdds, TheRecordIsNoGroupForClients) {
    run("XADD s IDMP p 1 * a 1");
    EXPECT_EQ(run("XINFO GROUPS s"), "*0\r\n");
    EXPECT_FALSE(run("DUMP s").contains("producers"));
    EXPECT_EQ(run("XTRIM s MAXLEN 0 ACKED"), integer(1));
}

TEST_F(IdempotentAdds, AReplayedAddHasItsOwnIdAndIsRemembered) {
    const std::string id = std::to_string(world.now_ms) + "-7";
    const std::string added = run("XADD s IDMP p 1 REPLAYED " + id + " a 1");
    EXPECT_TRUE(added.contains(id));
    EXPECT_EQ(run("XADD s IDMP p 1 * a 1"), added);
    EXPECT_TRUE(run("XADD s IDMP p 2 " + id + "0 a 1").starts_with("-ERR syntax"));
}

class ReleasedEntries : public ConnectedCommands {
  protected:
    ReleasedEntries() {
        for (const char* line :
             {"XADD s 1 a 1", "XADD s 2 a 1", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >"})
            run(line);
    }
};

TEST_F(ReleasedEntries, HaveNoOwnerAndCanBeClaimedAtOnce) {
    EXPECT_EQ(run("XNACK s g SILENT IDS 2 1-0 9-0"), integer(1));
    EXPECT_EQ(run("XPENDING s g IDLE 5000 - + 9"), "*1\r\n*4\r\n" + bulk("1-0") + bulk("") + ":-1\r\n:0\r\n");
    EXPECT_TRUE(run("XINFO CONSUMERS s g").starts_with("*1\r\n"));
    EXPECT_EQ(run("XCLAIM s g d 9000000000000000 1-0 2-0 JUSTID"), "*1\r\n" + bulk("1-0"));
}

TEST_F(ReleasedEntries, AreClaimedFirstAndInTheOrderOfRelease) {
    run("XADD s 3 a 1");
    run("XNACK s g FAIL IDS 2 1 2");
    run("XNACK s g FAIL IDS 1 1");
    run("XCLAIM s g c 0 3 TIME 0 FORCE");
    for (const char* const id : {"2-0", "1-0", "3-0"})
        EXPECT_TRUE(run("XREADGROUP GROUP g d COUNT 1 CLAIM 5000 STREAMS s >").contains(bulk(id))) << id;
}

TEST_F(ReleasedEntries, AFatalCountStaysAtItsHighest) {
    run("XNACK s g FATAL IDS 1 1-0");
    run("XCLAIM s g d 0 1-0");
    EXPECT_TRUE(run("XPENDING s g - + 1").ends_with(integer(INT64_MAX)));
}

TEST_F(ReleasedEntries, ReadingLeavesTrimmedEntriesPendingAsTheyWere) {
    run("XTRIM s MAXLEN 0");
    const std::string pending = run("XPENDING s g - + 9");
    EXPECT_EQ(run("XREADGROUP GROUP g d CLAIM 0 STREAMS s >"), "*-1\r\n");
    run("XREADGROUP GROUP g c STREAMS s 0");
    EXPECT_EQ(run("XPENDING s g - + 9"), pending);
}

}  // namespace
}  // namespace torc::testing
