#include "base/memory/free_pages.h"

#include <gtest/gtest.h>
#include <sys/mman.h>

#include <cstring>
#include <memory>
#include <vector>

namespace torc {
namespace {

constexpr size_t kPage = FreePages::kPage;
constexpr size_t kHuge = FreePages::kHugePage;
constexpr size_t kHugePages = 4;

/// Some huge pages of this test's own, full of ones.
class FreePagesTest : public testing::Test {
  protected:
    FreePagesTest() {
        mapped_ = static_cast<char*>(::mmap(nullptr, (kHugePages + 1) * kHuge, PROT_READ | PROT_WRITE,
                                            MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
        begin_ = mapped_ + (kHuge - reinterpret_cast<uintptr_t>(mapped_) % kHuge) % kHuge;
        ::madvise(begin_, kHugePages * kHuge, MADV_NOHUGEPAGE);  // mincore then tells of each page by itself
        std::memset(begin_, 1, kHugePages * kHuge);
    }
    ~FreePagesTest() override { ::munmap(mapped_, (kHugePages + 1) * kHuge); }

    size_t resident() const {
        std::vector<unsigned char> pages(kHugePages * kHuge / kPage);
        EXPECT_EQ(::mincore(begin_, kHugePages * kHuge, pages.data()), 0);
        size_t count = 0;
        for (const unsigned char page : pages) count += page & 1;
        return count;
    }
    bool is_all(char value, size_t from, size_t bytes) const {
        for (size_t i = from; i < from + bytes; ++i)
            if (begin_[i] != value) return false;
        return true;
    }

    std::unique_ptr<FreePages> free_ = std::make_unique<FreePages>();
    char* mapped_ = nullptr;
    char* begin_ = nullptr;
};

TEST_F(FreePagesTest, ReleasingCanSpareHugePagesThatAreNearlyFull) {
    const size_t all = resident();
    ASSERT_TRUE(free_->put(begin_, 300 * kPage));
    ASSERT_TRUE(free_->put(begin_ + kHuge, 10 * kPage));
    free_->release(256);
    EXPECT_EQ(resident(), all - 300);
    free_->release(1);
    EXPECT_EQ(resident(), all - 310);
}

TEST_F(FreePagesTest, OnlyWholeHugePagesGoBack) {
    const size_t all = resident();
    ASSERT_TRUE(free_->put(begin_ + kPage, 2 * kHuge));  // the second one, and most of its neighbours
    EXPECT_EQ(resident(), all - kHuge / kPage);
    ASSERT_TRUE(free_->put(begin_, kPage));
    EXPECT_EQ(resident(), all - 2 * kHuge / kPage);
    ASSERT_TRUE(free_->put(begin_ + 2 * kHuge + kPage, kHuge - kPage));
    EXPECT_EQ(resident(), all - 3 * kHuge / kPage);
    EXPECT_TRUE(is_all(1, 3 * kHuge, kHuge));
}

TEST_F(FreePagesTest, WhatIsTakenAgainIsZeroAndTheRestUntouched) {
    ASSERT_TRUE(free_->put(begin_ + 70 * kPage, 300 * kPage));
    free_->take(begin_ + 100 * kPage, 130 * kPage);
    EXPECT_TRUE(is_all(1, 0, 70 * kPage));
    EXPECT_TRUE(is_all(0, 100 * kPage, 130 * kPage));
    EXPECT_TRUE(is_all(1, 370 * kPage, kHuge));
    // A page that is in use again keeps its huge page.
    std::memset(begin_ + 100 * kPage, 1, 130 * kPage);
    ASSERT_TRUE(free_->put(begin_, 100 * kPage));
    ASSERT_TRUE(free_->put(begin_ + 230 * kPage, kHuge - 230 * kPage));
    EXPECT_TRUE(is_all(1, 100 * kPage, 130 * kPage));
    ASSERT_TRUE(free_->put(begin_ + 100 * kPage, 130 * kPage));
    free_->take(begin_, kHuge);
    EXPECT_TRUE(is_all(0, 0, kHuge));
}

TEST_F(FreePagesTest, AllGoesBackWhenAskedFor) {
    const size_t all = resident();
    for (size_t page = 0; page < 512; page += 2) ASSERT_TRUE(free_->put(begin_ + page * kPage, kPage));
    EXPECT_EQ(resident(), all);
    free_->release_all();
    EXPECT_EQ(resident(), all - 256);
    EXPECT_TRUE(is_all(1, kPage, kPage));
}

}  // namespace
}  // namespace torc
