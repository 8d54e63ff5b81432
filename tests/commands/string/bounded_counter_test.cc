#include <gtest/gtest.h>

#include "tests/commands/expected_replies.h"
#include "tests/commands/map_keyspace.h"

namespace torc::testing {
namespace {

class BoundedCounter : public ::testing::Test, public CommandRunner {};

TEST_F(BoundedCounter, RefusesOrSaturatesAtABound) {
    EXPECT_EQ(run("INCREX k BYINT 5 UBOUND 4 EX 10"), "*2\r\n:0\r\n:0\r\n");
    EXPECT_EQ(world.changes, 0U);
    EXPECT_EQ(run("INCREX k BYINT 5 UBOUND 4 SATURATE"), "*2\r\n:4\r\n:4\r\n");
    EXPECT_EQ(run("INCREX k BYINT 9223372036854775807"), "*2\r\n:4\r\n:0\r\n");
    EXPECT_EQ(run("INCREX k BYFLOAT -9 LBOUND -1.5 SATURATE"), "*2\r\n" + bulk("-1.5") + bulk("-5.5"));
}

TEST_F(BoundedCounter, EnxSetsOnlyAMissingExpiry) {
    run("INCREX k PX 700 ENX");
    run("INCREX k PX 900 ENX");
    EXPECT_EQ(run("PTTL k"), integer(700));
    run("INCREX k PERSIST");
    EXPECT_EQ(run("PTTL k"), integer(-1));
    EXPECT_EQ(run("INCREX k PXAT 1"), "*2\r\n:4\r\n:1\r\n");
    EXPECT_EQ(run("EXISTS k"), integer(0));
}

}  // namespace
}  // namespace torc::testing
