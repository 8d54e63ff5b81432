#include "base/bytes/varint.h"

#include <gtest/gtest.h>

#include "base/bytes/byte_reader.h"

namespace torc {
namespace {

TEST(BaseVarint, PutsTheLowestSevenBitsFirst) {
    std::string bytes;
    append_varint(bytes, 300);
    EXPECT_EQ(bytes, "\xac\x02");
}

TEST(BaseVarint, WritersAndReadersAgreeAroundEveryPowerOfTwo) {
    for (unsigned bit = 0; bit < 64; ++bit) {
        for (const uint64_t value : {(uint64_t{1} << bit) - 1, uint64_t{1} << bit, UINT64_MAX >> bit}) {
            char bytes[kLongestVarint] = {};
            const char* const end = write_varint(bytes, value);
            EXPECT_EQ(end, bytes + varint_size(value));

            const char* at = bytes;
            EXPECT_EQ(read_varint(at), value);
            EXPECT_EQ(at, end);

            ByteReader checked(std::string_view(bytes, sizeof bytes));
            EXPECT_EQ(checked.varint(), value);
            EXPECT_EQ(checked.left(), sizeof bytes - varint_size(value));
        }
    }
}

}  // namespace
}  // namespace torc
