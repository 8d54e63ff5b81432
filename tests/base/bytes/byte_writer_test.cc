#include "base/bytes/byte_writer.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(ByteWriter, AppendsWhatWasWrittenAndNoMore) {
    std::string out = "before";
    {
        ByteWriter to(out, 1000);
        to.fixed<uint16_t>(0x0201);
        to.varint(300);
        to.text("xyz");
        to.bytes({});
    }
    EXPECT_EQ(out, "before\x01\x02\xac\x02\x03xyz");
}

TEST(ByteWriter, TheLargestNumberFillsTheLongestVarint) {
    std::string out;
    ByteWriter(out, kLongestVarint).varint(UINT64_MAX);
    EXPECT_EQ(out, std::string(kLongestVarint - 1, '\xff') + '\x01');
}

}  // namespace
}  // namespace torc
