#include "keyspace/workspace/private_pages.h"

#include <gtest/gtest.h>

#include "keyspace/page_overlay.h"

namespace torc {
namespace {
namespace private_pages_test {

/// A value that an earlier command has created, and that the running one has changed in every way.
PrivatePages half_changed() {
    PrivatePages pages(1);
    pages.make(0) = "first";
    pages.make(1) = "second";
    pages.end_command(false, true);
    pages.edit(0) = "edited";
    pages.erase(1);
    pages.make(2) = "added";
    return pages;
}

TEST(PrivatePages, KeepTheChangesOfACommandThatHasEnded) {
    PrivatePages pages = half_changed();
    pages.end_command(false, true);
    pages.end_command(true, false);
    EXPECT_EQ(pages.read(0), "edited");
    EXPECT_FALSE(pages.is_at_hand(1));
    EXPECT_EQ(pages.read(2), "added");
}

TEST(PrivatePages, UndoAnInterruptedCommand) {
    PrivatePages pages = half_changed();
    pages.end_command(true, false);
    EXPECT_EQ(pages.read(0), "first");
    EXPECT_EQ(pages.read(1), "second");
    EXPECT_FALSE(pages.is_at_hand(2));
}

TEST(PrivatePages, RefuseReadsAfterAnInterruptedCommandThatHasStoredARecord) {
    PrivatePages pages = half_changed();
    pages.end_command(true, true);
    EXPECT_THROW((void)pages.read(0), PageIsCold);
}

}  // namespace private_pages_test
}  // namespace
}  // namespace torc
