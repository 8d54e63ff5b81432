#include "base/io/folder_watch.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace torc {
namespace {

class FolderWatchTest : public testing::Test {
  protected:
    struct StillClock final : Clock {
        int64_t wall_us() const override { return now_ns / 1000; }
        int64_t monotonic_ns() const override { return now_ns; }
        int64_t now_ns = 0;
    };

    void SetUp() override {
        ASSERT_NE(::mkdtemp(root_.data()), nullptr);
        folder_ = root_ + "/folder";
        std::filesystem::create_directory(folder_);
        for (const char* name : {"/data", "/own"}) std::ofstream(folder_ + name) << "bytes";
        std::filesystem::create_hard_link(folder_ + "/data", root_ + "/link");
        ASSERT_TRUE(watch_.watch(folder_));
    }
    void TearDown() override { std::filesystem::remove_all(root_); }

    std::string root_ = testing::TempDir() + "folder-watch-XXXXXX", folder_;
    StillClock clock_;
    FolderWatch watch_{clock_, {"own"}};
};

TEST_F(FolderWatchTest, AReaderCountsWhileItHasAFileOpenAndBetweenTwoFiles) {
    std::ifstream reader(folder_ + "/data");
    watch_.poll();
    clock_.now_ns += 100 * FolderWatch::kLongestPauseNs;
    EXPECT_TRUE(watch_.is_being_read(folder_));
    reader.close();
    EXPECT_TRUE(watch_.is_being_read(folder_));
    clock_.now_ns += FolderWatch::kLongestPauseNs;
    EXPECT_FALSE(watch_.is_being_read(folder_));
}

TEST_F(FolderWatchTest, ListingsOtherLinksAndIgnoredNamesAreNoReaders) {
    const std::ifstream link(root_ + "/link"), own(folder_ + "/own");
    const std::filesystem::directory_iterator listing(folder_);
    EXPECT_FALSE(watch_.is_being_read(folder_));
    EXPECT_FALSE(watch_.is_being_read(root_ + "/missing"));
}

}  // namespace
}  // namespace torc
