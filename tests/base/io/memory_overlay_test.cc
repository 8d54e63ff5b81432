#include "base/io/memory_overlay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

namespace torc {
namespace {

class MemoryOverlayTest : public testing::Test {
  protected:
    MemoryOverlayTest() : directory_(testing::TempDir() + "torc-overlay-XXXXXX") {
        EXPECT_NE(::mkdtemp(directory_.data()), nullptr);
    }
    ~MemoryOverlayTest() override { std::filesystem::remove_all(directory_); }

    std::string path(const std::string& name) const { return directory_ + "/" + name; }

    std::string directory_;
};

TEST_F(MemoryOverlayTest, ChangesOfItsFilesNeverReachTheDisk) {
    ASSERT_TRUE(replace_file(posix_disk(), path("old"), "on disk"));
    MemoryOverlay overlay(posix_disk(), {path("old"), path("new")});
    EXPECT_EQ(read_file(overlay, path("old")).value(), "on disk");
    EXPECT_EQ(read_file(overlay, path("new")).error().kind, ErrorKind::not_found);

    ASSERT_TRUE(overlay.lock_directory(directory_));
    ASSERT_TRUE(replace_file(overlay, path("new"), "first"));
    ASSERT_TRUE(replace_file(overlay, path("new"), "next"));
    ASSERT_TRUE(overlay.remove(path("old")));
    EXPECT_EQ(read_file(overlay, path("new")).value(), "next");
    EXPECT_EQ(overlay.create(path("new")).error().kind, ErrorKind::exists);
    EXPECT_FALSE(overlay.exists(path("old")));
    EXPECT_THAT(posix_disk().list(directory_).value(), testing::ElementsAre("old"));
}

TEST_F(MemoryOverlayTest, OtherFilesCanOnlyBeRead) {
    ASSERT_TRUE(replace_file(posix_disk(), path("other"), "bytes"));
    MemoryOverlay overlay(posix_disk(), {path("kept")});
    EXPECT_EQ(read_file(overlay, path("other")).value(), "bytes");
    EXPECT_FALSE(overlay.create(path("new")));
    EXPECT_FALSE(overlay.create_private(path("new")));
    EXPECT_FALSE(overlay.open(path("other"), true));
    EXPECT_FALSE(overlay.rename(path("other"), path("new")));
    EXPECT_FALSE(overlay.hard_link(path("other"), path("new")));
    EXPECT_FALSE(overlay.make_directory(path("new")));
    EXPECT_FALSE(overlay.remove(path("other")));
    EXPECT_THAT(posix_disk().list(directory_).value(), testing::ElementsAre("other"));
}

}  // namespace
}  // namespace torc
