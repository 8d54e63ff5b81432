#include "engine/format/page_delta.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random/rng.h"

namespace torc {
namespace {

/// Through the record's bytes.
std::string with_delta_applied(std::string page, const ChangedRanges& edits, std::string_view after) {
    DeltaWriter writer;
    writer.begin(1);
    writer.add(2, {3, true}, edits.ranges(), after);
    DeltaReader reader(writer.value());
    EXPECT_TRUE(reader.next_page());
    while (const auto range = reader.next_range()) page.replace(range->offset, range->removed, range->added);
    EXPECT_FALSE(reader.is_malformed());
    return page;
}

TEST(PageDelta, AnySplicesAndReplacementsGiveThePage) {
    Rng rng(1);
    for (int round = 0; round < 2000; ++round) {
        std::string before(rng.below(100), '\0');
        for (char& byte : before) byte = static_cast<char>('a' + rng.below(3));
        std::string page = before;
        ChangedRanges edits;
        for (uint64_t changes = rng.below(8); changes != 0; --changes) {
            const std::string old = page;
            const size_t offset = rng.below(page.size() + 1);
            const size_t removed = rng.below(std::min<size_t>(page.size() - offset, 12) + 1);
            const size_t added = rng.below(12);
            page.replace(offset, removed, added, static_cast<char>('a' + rng.below(6)));
            if (rng.one_in(3))
                edits.add_difference(old, page);
            else
                edits.add({offset, removed, added});
        }
        ASSERT_EQ(with_delta_applied(before, edits, page), page);
    }
}

TEST(PageDelta, ARangeThatChangesAgainIsLoggedOnce) {
    ChangedRanges edits;
    for (int i = 0; i < 16; ++i) {
        edits.add({0, 4, 4});
        edits.add({100, 10, 0});
    }
    EXPECT_EQ(edits.ranges().size(), 2U);
    EXPECT_EQ(edits.added_bytes(), 4U);
}

TEST(PageDelta, TooManyRangesAreGivenUp) {
    ChangedRanges edits;
    for (size_t i = 0; i < ChangedRanges::kMaxRanges; ++i) edits.add({2 * i, 1, 1});
    EXPECT_TRUE(edits.is_complete());
    edits.add({10'000, 1, 1});
    edits.add({0, 20'000, 1});
    EXPECT_FALSE(edits.is_complete());
}

TEST(PageDelta, HasTheDocumentedBytes) {
    DeltaWriter writer;
    writer.begin(0x0102);
    const PageSplice ranges[] = {{1, 3, 2}, {4, 200, 0}};
    writer.add(300, {0x0a0b0c0d, true}, ranges, "abcdef");
    EXPECT_EQ(writer.key(), std::string_view("\2\1\0\0\0\0\0\0\xac\2", 10));
    EXPECT_EQ(writer.value(), std::string_view("\x0d\x0c\x0b\x0a\5\1\3\2bc\1\xc8\1\0", 14));
    DeltaPages pages(writer.key());
    EXPECT_EQ(pages.next()->bytes(), PageName(0x0102, 300).bytes());
    EXPECT_FALSE(pages.next());
    for (size_t size = 0; size < writer.value().size(); ++size) {
        DeltaReader reader(writer.value().substr(0, size));
        reader.next_page();
        while (reader.next_range()) {
        }
        EXPECT_TRUE(reader.is_malformed()) << size;
    }
}

}  // namespace
}  // namespace torc
