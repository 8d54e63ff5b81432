#include "types/zset/zset_value.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"

namespace torc {
namespace {

using Model = std::map<std::string, double>;

std::vector<std::pair<double, std::string>> in_order(const Model& model) {
    std::vector<std::pair<double, std::string>> sorted;
    for (const auto& [member, score] : model) sorted.emplace_back(score, member);
    std::sort(sorted.begin(), sorted.end());
    return sorted;
}

void expect_same(const ZsetValue& value, const Model& model) {
    const auto sorted = in_order(model);
    ASSERT_EQ(value.size(), sorted.size());
    for (size_t rank = 0; rank < sorted.size(); ++rank) {
        ASSERT_EQ(value.score_at(rank), sorted[rank].first);
        ASSERT_EQ(value.member_at(rank), sorted[rank].second);
        ASSERT_EQ(value.rank(sorted[rank].second), rank);
    }
}

std::string random_member(Rng& rng) {
    std::string member = std::to_string(rng.below(150));
    if (rng.one_in(30)) member += std::string(rng.below(3000), 'x');
    return rng.one_in(100) ? "" : member;
}

double random_score(Rng& rng, int kind) {
    const auto integer = static_cast<double>(rng.below(20)) - 10;
    if (kind == 0) return integer;
    if (kind == 1) return integer * 100'000;
    return rng.one_in(20) ? std::numeric_limits<double>::infinity() : integer / 3;
}

// The record's bytes are all that survives a command.
TEST(ZsetValue, AgreesWithAMap) {
    for (uint64_t seed = 0; seed < 30; ++seed) {
        Rng rng(seed);
        Model model;
        std::string record;
        for (int step = 0; step < 400; ++step) {
            ZsetValue value(record);
            const int kind = step < 100 ? 0 : step < 200 ? 1 : 2;
            for (uint64_t changes = 1 + rng.below(3); changes > 0; --changes) {
                const std::string member = random_member(rng);
                if (rng.one_in(3)) {
                    ASSERT_EQ(value.erase(member), model.erase(member) == 1);
                } else {
                    const double score = random_score(rng, kind);
                    value.put(member, score);
                    model[member] = score;
                }
            }
            if (seed % 2 == 0) value.narrow_ends();
            record = value.bytes();
            expect_same(ZsetValue(record), model);
            if (HasFatalFailure()) FAIL() << "seed " << seed << ", step " << step;
        }
    }
}

TEST(ZsetValue, EndsHaveOneByteUntilTheMembersPassIt) {
    ZsetValue value;
    Model model;
    const auto end_bytes_after = [&](const std::string& member, double score) {
        value.put(member, model[member] = score);
        value.narrow_ends();
        expect_same(value, model);
        return ZsetColumns(value.bytes()).end_bytes();
    };
    for (int i = 0; i < 51; ++i) EXPECT_EQ(end_bytes_after(std::to_string(10'000 + i), i % 7), 1U);
    EXPECT_EQ(end_bytes_after("", 3), 1U);
    EXPECT_EQ(end_bytes_after("x", 3), 2U);
    value.erase("10020");
    model.erase("10020");
    EXPECT_EQ(end_bytes_after("x", 0.5), 1U);
}

TEST(ZsetValue, RangesOfRanksGo) {
    for (const size_t removed : {1u, 3u, 9u}) {
        Model model;
        ZsetValue value;
        for (int i = 0; i < 20; ++i) value.put("m" + std::to_string(i), model["m" + std::to_string(i)] = i);
        std::vector<size_t> ranks;
        for (size_t i = 0; i < removed; ++i) {
            ranks.push_back(i * 2);
            model.erase("m" + std::to_string(i * 2));
        }
        value.erase_ranks(ranks);
        expect_same(value, model);
        value.erase_ranks(2, 5);
        const auto sorted = in_order(model);
        for (size_t i = 2; i < 5; ++i) model.erase(sorted[i].second);
        expect_same(value, model);
    }
}

TEST(ZsetValue, FindsScoresAndMembers) {
    ZsetValue value;
    value.assign({{"c", 2}, {"a", 1}, {"b", 2}, {"d", 7.5}});
    EXPECT_EQ(value.below(2.0), 1u);
    EXPECT_EQ(value.up_to(2.0), 3u);
    EXPECT_EQ(value.below(-1.0), 0u);
    EXPECT_EQ(value.up_to(std::numeric_limits<double>::infinity()), 4u);
    EXPECT_EQ(value.below(std::string_view("b")), 1u);
    EXPECT_EQ(value.up_to(std::string_view("b")), 2u);
    EXPECT_EQ(value.score("d"), 7.5);
    EXPECT_EQ(value.score("e"), std::nullopt);
    EXPECT_EQ(ZsetValue().score("a"), std::nullopt);
}

TEST(ZsetValue, ZeroHasNoSign) {
    ZsetValue value;
    value.put("a", -0.0);
    value.put("b", 0.5);
    EXPECT_FALSE(std::signbit(value.score_at(0)));
}

TEST(ZsetValue, OutgrowsTheCompactEncodingForGood) {
    ZsetValue value;
    value.put("a", 1);
    value.put("b", 1);
    value.note_compact_limits(2, 5);
    EXPECT_EQ(value.encoding(), "listpack");
    value.put("longer", 1);
    value.note_compact_limits(3, 5);
    EXPECT_EQ(value.encoding(), "skiplist");
    value.erase("longer");
    value.assign({{"a", 1}});
    const std::string record(value.bytes());
    ZsetValue again(record);
    again.put("b", 2);
    again.note_compact_limits(2, 5);
    EXPECT_TRUE(again.outgrown());
}

// What is there all along is visited while others come and go; steps stay near the count asked for.
TEST(ZsetValue, ScansWhileItChanges) {
    Rng rng(7);
    ZsetValue value;
    std::vector<std::string> names;
    for (int i = 0; i < 3000; ++i) names.push_back("member:" + std::to_string(i));
    std::vector<ZsetElement> elements;
    for (int i = 0; i < 2000; ++i) elements.push_back({names[i], static_cast<double>(i % 7)});
    value.assign(elements);
    std::set<std::string, std::less<>> seen;
    uint64_t cursor = 0;
    size_t steps = 0;
    do {
        size_t visited = 0;
        cursor = value.scan(cursor, 10, [&](std::string_view member, double) {
            seen.emplace(member);
            ++visited;
        });
        EXPECT_LE(visited, 50u);
        ++steps;
        value.erase(names[1000 + rng.below(2000)]);
        value.put(names[1000 + rng.below(2000)], 3);
        value.put(names[rng.below(1000)], static_cast<double>(rng.below(9)));
    } while (cursor != 0);
    for (int i = 0; i < 1000; ++i) EXPECT_TRUE(seen.contains(names[i])) << names[i];
    EXPECT_LT(steps, 600u);
}

TEST(ZsetValueInPages, RemovesRunsOfNeighboursAndSingleMembers) {
    MapPages pages;
    ZsetValue value;
    Model model;
    std::vector<std::string> names;
    for (int i = 0; i < 1000; ++i)
        value.put(names.emplace_back(std::to_string(i)), model[std::to_string(i)] = i);
    value.move_to_pages(pages);
    std::vector<std::string_view> gone(names.begin() + 900, names.end());
    gone.insert(gone.end(), names.begin() + 100, names.begin() + 600);
    gone.insert(gone.end(), {"7", "100", "absent", "3", "4", "7"});
    EXPECT_EQ(value.erase_all(gone), 603U);
    for (const std::string_view member : gone) model.erase(std::string(member));
    expect_same(value, model);
    EXPECT_EQ(value.erase_all(gone), 0U);
}

}  // namespace
}  // namespace torc
