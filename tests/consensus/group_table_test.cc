#include "consensus/group_table.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(GroupTable, AGroupThatWasUsedDuringTheLoadGetsItsStoredState) {
    GroupTable table(1, 1);
    const uint64_t early_version = table[7].leadership_version();
    const Position last{{3, 2, 1}, 450};
    std::vector<GroupTable::Stored> stored(kGroups);
    stored[7] = {Promise{last.term}, last, 1000};
    table.load(std::move(stored));
    EXPECT_TRUE(table[7].lock()->last() == last);
    EXPECT_EQ(table[7].time_ms.load(), 1000);
    EXPECT_GT(table[7].leadership_version(), early_version);
}

}  // namespace
}  // namespace torc
