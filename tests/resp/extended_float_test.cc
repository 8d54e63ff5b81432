// The expected values are those that an x86-64 processor computes.
#include "resp/extended_float.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(ExtendedFloat, KeepsSixtyFourBits) {
    EXPECT_EQ(format_long_double(*parse_extended("1000.1")), "1000.09999999999999998");
    EXPECT_EQ(format_long_double(*parse_extended("-18446744073709551615")), "-18446744073709551615");
    EXPECT_EQ(format_long_double(to_extended(128 + *parse_extended("0.1"))), "128.10000000000000001");
}

TEST(ExtendedFloat, RoundsATieToTheEvenNumber) {
    EXPECT_EQ(to_extended(0x1p64L + 1), 0x1p64L);
    EXPECT_EQ(to_extended(0x1p64L + 3), 0x1p64L + 4);
    EXPECT_EQ(to_extended(-0x1p64L - 1.5L), -0x1p64L - 2);
}

TEST(ExtendedFloat, RefusesWhatLiesOutsideItsRange) {
    EXPECT_EQ(parse_extended("0xf.fffffffffffffffp+16380"), kHighestExtended);
    EXPECT_FALSE(parse_extended("0xf.fffffffffffffffcp+16380"));
    EXPECT_TRUE(parse_extended("0x1p-16445"));
    EXPECT_FALSE(parse_extended("0x1p-16447"));
    EXPECT_EQ(parse_extended("0"), 0);
    EXPECT_TRUE(std::isinf(*parse_extended("-inf")));
}

}  // namespace
}  // namespace torc
