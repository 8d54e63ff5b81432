#include "commands/script/script_name.h"

#include <gtest/gtest.h>

#include "base/hashing/sha.h"

namespace torc {
namespace {

TEST(ScriptNameTest, IsTheDigestWhetherKnownOrNot) {
    for (int round = 0; round < 2; ++round)
        for (int i = 0; i < 200; ++i) {  // more than are kept
            const std::string source = i == 0 ? "" : "return " + std::to_string(i);
            EXPECT_EQ(script_name(source), sha1_hex(source));
        }
    const std::string a_long_one(20'000, ' ');
    EXPECT_EQ(script_name(a_long_one), sha1_hex(a_long_one));
    EXPECT_EQ(script_name(a_long_one + "return 1"), sha1_hex(a_long_one + "return 1"));
}

}  // namespace
}  // namespace torc
