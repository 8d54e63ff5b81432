#include <gtest/gtest.h>

#include "tests/commands/map_keyspace.h"

namespace torc::testing {
namespace {

class ModuleTest : public ::testing::Test, public CommandRunner {};

TEST_F(ModuleTest, ListsTheBuiltInOnesAndLoadsNone) {
    EXPECT_TRUE(
        run("MODULE LIST").starts_with("*3\r\n*8\r\n$4\r\nname\r\n$6\r\nReJSON\r\n$3\r\nver\r\n:80800\r\n"));
    EXPECT_TRUE(run("COMMAND LIST FILTERBY MODULE ReJSON").contains("json.get"));
    EXPECT_TRUE(run("COMMAND LIST FILTERBY MODULE search").contains("ft.search"));
    for (const char* line : {"MODULE LOAD /a.so", "MODULE LOADEX /a.so ARGS b", "MODULE UNLOAD a"})
        EXPECT_EQ(run(line), "-ERR Torc loads no modules\r\n") << line;
}

}  // namespace
}  // namespace torc::testing
