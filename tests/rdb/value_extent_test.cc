#include "rdb/value_extent.h"

#include <gtest/gtest.h>

#include "rdb/dump_payload.h"
#include "types/stream/stream_groups.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {

/// DUMP of redis-server 8.8.0, without its footer: the group "g" has read 1-1 and given it back (XNACK).
TEST(ValueExtent, OfAStreamWithEntriesThatWereGivenBack) {
    std::string payload(
        "\x1b\x01\x10\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x1c\x1c\x00\x00\x00"
        "\x0a\x00\x01\x01\x00\x01\x01\x01\x81\x61\x02\x00\x01\x02\x01\x00\x01\x00\x01\x01\x01\x04\x01\xff"
        "\x01\x01\x01\x01\x01\x00\x00\x01\x01\x01\x67\x01\x01\x01\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00"
        "\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x01\x01\x01\x63\x5b\xf3\x7b\xab\xa2"
        "\x01\x00\x00\x5b\xf3\x7b\xab\xa2\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00"
        "\x00\x00\x00\x00\x01\x40\x64\x40\x64\x00\x00\x00",
        132);
    PayloadReader in(payload);
    EXPECT_TRUE(pass_value(in, in.byte()));
    EXPECT_TRUE(in.at_end());

    append_payload_footer(payload);
    const auto value = read_payload(payload);
    ASSERT_TRUE(value);
    StreamValue stream(value->bytes);
    const auto group = stream.groups().find("g");
    EXPECT_TRUE(group && group->pending().size() == 1 && group->find_consumer(""));
}

}  // namespace
}  // namespace torc
