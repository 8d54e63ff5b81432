#include "node/routing/walk_replies.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <vector>

#include "cluster/wire/scan_cursor.h"

namespace torc {
namespace {

/// Each letter is a key. Their slots are b: 3300, c: 7365, d: 11298 and a: 15495.
std::string scan_page(uint64_t cursor, std::string_view letters) {
    std::string page =
        fmt::format("*2\r\n${}\r\n{}\r\n*{}\r\n", std::to_string(cursor).size(), cursor, letters.size());
    for (const char letter : letters) page += fmt::format("$1\r\n{}\r\n", letter);
    return page;
}

std::string combined_pages(const std::vector<std::string_view>& pages, uint64_t end_slot = kSlots) {
    return combine_scans(pages, 4000, end_slot, {});
}

TEST(WalkReplies, PagesAreJoinedUpToTheLowestCursor) {
    const std::string first = scan_page(4000, "b");
    EXPECT_EQ(combined_pages({first, scan_page(0, "ca"), scan_page(0, "d")}), scan_page(0, "bcad"));
    EXPECT_EQ(combined_pages({first, scan_page(0, "c")}, 8000), scan_page(8000, "bc"));
    const uint64_t within = ScanCursor{.slot = 11298, .position = 5, .replica = 7}.encode();
    EXPECT_EQ(combined_pages({first, scan_page(16000, "ca"), scan_page(within, "d")}),
              scan_page(within, "bcd"));
}

TEST(WalkReplies, TheFirstPageStandsAloneIfTheOthersDoNotContinueIt) {
    for (const std::string& first : {scan_page(3500, "b"), scan_page(8000, "bc"), std::string("-ERR no\r\n")})
        EXPECT_EQ(combined_pages({first, scan_page(0, "cd")}), first);
    EXPECT_EQ(combined_pages({scan_page(4000, "b"), "-NOREPLICAS\r\n", scan_page(0, "d")}),
              scan_page(4000, "b"));
}

TEST(WalkReplies, KeyCountsAreAddedUpUnlessANodeFails) {
    const auto info = [](const std::string& lines) {
        const std::string text = "txt:# Keyspace\r\n" + lines;
        return fmt::format("={}\r\n{}\r\n", text.size(), text);
    };
    const std::string own = info("db0:keys=3,expires=1,avg_ttl=10\r\n"), none = info("");
    const std::string other = info("db0:keys=9,expires=2,avg_ttl=40\r\ndb12:keys=1,expires=0,avg_ttl=0\r\n");
    const std::string without_estimate = info("db0:keys=5,expires=5,avg_ttl=0\r\n");
    std::vector<std::string_view> replies = {own, own, other, without_estimate, none};
    EXPECT_EQ(combine_key_counts(replies),
              info("db0:keys=17,expires=8,avg_ttl=30\r\ndb12:keys=1,expires=0,avg_ttl=0\r\n"));
    replies.back() = "-NOREPLICAS\r\n";
    EXPECT_EQ(combine_key_counts(replies), own);
}

}  // namespace
}  // namespace torc
