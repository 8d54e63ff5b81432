#include "keyspace/cluster_state/deadline_extensions.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(DeadlineExtensions, ExtendOnlyRequestsToThatPeerAndNotForEver) {
    DeadlineExtensions extensions;
    extensions.extend(2, 100'000);
    EXPECT_TRUE(extensions.is_extended(2, 90'000, 99'999));
    EXPECT_FALSE(extensions.is_extended(2, 90'000, 100'000));
    EXPECT_FALSE(extensions.is_extended(3, 90'000, 99'999));
    EXPECT_FALSE(extensions.is_extended(2, 30'000, 90'000));
}

TEST(DeadlineExtensions, TheLongestWaitCountsFromTheLastProgressOfALongTransfer) {
    DeadlineExtensions extensions;
    extensions.extend(7, 1'000'000);
    extensions.note_long_transfer(100'000);
    EXPECT_TRUE(extensions.is_extended(7, 2000, 159'999));
    EXPECT_FALSE(extensions.is_extended(7, 2000, 160'000));
    extensions.note_promise(7, {1000, 100'000, true});
    EXPECT_EQ(extensions.latest_start_ms(7, 2000), 100'000);
    EXPECT_EQ(extensions.latest_start_ms(7, 999), 999);
}

TEST(DeadlineExtensions, ALateCommandStartsOnlyWhileItsSenderHasPromisedToWait) {
    DeadlineExtensions extensions;
    extensions.note_promise(2, {.since_ms = 10'000, .until_ms = 80'000});
    EXPECT_EQ(extensions.latest_start_ms(2, 50'000), 80'000);
    EXPECT_EQ(extensions.latest_start_ms(2, 10'000), 70'000);
    EXPECT_EQ(extensions.latest_start_ms(2, 9'999), 9'999);
    EXPECT_EQ(extensions.latest_start_ms(2, 90'000), 90'000);
    EXPECT_EQ(extensions.latest_start_ms(3, 50'000), 50'000);
}

}  // namespace
}  // namespace torc
