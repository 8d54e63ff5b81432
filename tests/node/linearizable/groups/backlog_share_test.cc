#include "node/linearizable/groups/backlog_share.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

constexpr size_t kShareTestMb = size_t{1} << 20;

TEST(BacklogShare, ABurstOnAllGroupsIsCutToTheBudgetInOneTick) {
    BacklogShare share;
    for (int group = 0; group < 1024; ++group) share.add(64 * 1024);
    share.end_tick(256 * kShareTestMb);
    EXPECT_EQ(share.bytes() * 1024, 16 * kShareTestMb);
}

TEST(BacklogShare, OneBusyGroupComesToUseTheWholeBudget) {
    BacklogShare share;
    for (int group = 0; group < 1024; ++group) share.add(kShareTestMb);
    share.end_tick(0);
    for (int tick = 0; tick < 100; ++tick) {
        share.add(share.bytes() + 4096);  // a backlog drops whole chunks
        share.end_tick(0);
    }
    EXPECT_EQ(share.bytes(), 64 * kShareTestMb);
}

}  // namespace
}  // namespace torc
