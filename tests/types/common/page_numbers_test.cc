#include "types/common/page_numbers.h"

#include <gtest/gtest.h>

#include <set>

#include "tests/types/map_pages.h"

namespace torc {
namespace {

class FreePageList : public testing::Test {
  protected:
    static constexpr PageNumber kPages = 2500;

    void SetUp() override {
        for (PageNumber i = 0; i < kPages; ++i) pages_.make(numbers_.take(pages_)) = "some elements";
        pages_.commit();
    }
    /// Runs one command, again after each page that it had to fetch.
    template <class Command>
    void run(const Command& command) {
        for (;; ++fetches_) {
            PageNumbers changed = numbers_;
            try {
                command(changed);
            } catch (const MapPages::Missing&) {
                pages_.fetch();
                continue;
            }
            numbers_ = changed;
            return pages_.commit();
        }
    }
    void give_all_back() {
        run([this](PageNumbers& numbers) {
            for (PageNumber page = 0; page < kPages; ++page) numbers.give_back(pages_, page);
        });
    }
    std::set<PageNumber> take_all() {
        std::set<PageNumber> taken;
        for (PageNumber i = 0; i < kPages; ++i) {
            run([&](PageNumbers& numbers) {
                const PageNumber page = numbers.take(pages_);
                pages_.make(page) = "other elements";
                taken.insert(page);
            });
        }
        return taken;
    }

    struct EveryNth {
        unsigned step = 1, count = 0;
        bool one_in(unsigned /*n*/) { return ++count % step == 0; }
    };
    void cool(EveryNth which) { pages_.cool_some(which); }

    MapPages pages_;
    PageNumbers numbers_;
    int fetches_ = 0;
};

TEST_F(FreePageList, PagesOnDiskAreFreedWithOneReadPerThousand) {
    cool({1});
    give_all_back();
    EXPECT_EQ(fetches_, 3);
    EXPECT_LE(pages_.largest(), 4096U);
}

TEST_F(FreePageList, EveryPageIsUsedAgainWhereverItWas) {
    for (const unsigned step : {1U, 2U, 7U, kPages * 2}) {
        pages_.warm();
        cool({step});
        give_all_back();
        cool({step});
        EXPECT_EQ(take_all().size(), kPages);
        EXPECT_EQ(numbers_.bound(), kPages);
        EXPECT_EQ(numbers_.first_free(), PageNumbers::kNone);
    }
}

}  // namespace
}  // namespace torc
