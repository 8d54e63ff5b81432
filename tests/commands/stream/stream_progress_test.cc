#include <gmock/gmock.h>

#include <cstdint>
#include <string>

#include "tests/commands/connected_node.h"
#include "tests/commands/expected_replies.h"

namespace torc::testing {
namespace {

using ::testing::HasSubstr;

class StreamProgress : public ConnectedCommands {};

TEST_F(StreamProgress, TheCountersStopAtTheLargestInteger) {
    const std::string largest = std::to_string(INT64_MAX);
    run("XADD s 1 a 1");
    run("XSETID s 1 ENTRIESADDED " + largest);
    run("XGROUP CREATE s g $ ENTRIESREAD " + largest);
    run("XADD s 2 a 1");
    EXPECT_THAT(run("XREADGROUP GROUP g c STREAMS s >"), HasSubstr("2-0"));
    const std::string info = run("XINFO STREAM s FULL");
    EXPECT_THAT(info, HasSubstr("entries-added\r\n" + integer(INT64_MAX)));
    EXPECT_THAT(info, HasSubstr("entries-read\r\n" + integer(INT64_MAX)));
    EXPECT_THAT(info, HasSubstr("lag\r\n" + integer(0)));
}

}  // namespace
}  // namespace torc::testing
