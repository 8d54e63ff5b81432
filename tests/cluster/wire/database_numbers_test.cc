#include "cluster/wire/database_numbers.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(DatabaseNumbers, SwapsComposeAndSurviveTheirEncoding) {
    DatabaseNumbers numbers;
    numbers.exchange(0, 1);
    numbers.exchange(1, 255);
    EXPECT_EQ(numbers.stored(255), 0);
    EXPECT_EQ(numbers.key_of(CellName(1, "k").view()).db, 0);
    WireWriter out;
    numbers.write(out);
    WireReader in(out.bytes());
    EXPECT_EQ(DatabaseNumbers::read(in), numbers);
    EXPECT_TRUE(in.finished());
}

TEST(DatabaseNumbers, OnlyAPermutationInItsShortestFormIsRead) {
    using namespace std::string_view_literals;
    for (const std::string_view bytes : {""sv, "\2\1"sv, "\2\1\1"sv, "\2\2\0"sv, "\3\1\0\2"sv, "\x81\2"sv}) {
        WireReader in(bytes);
        (void)DatabaseNumbers::read(in);
        EXPECT_FALSE(in.ok());
    }
}

}  // namespace
}  // namespace torc
