#include "types/hash/set_value.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"
#include "types/random_places.h"

namespace torc {
namespace {

constexpr SetLimits kLimits;

std::string text(SetValue& set) {
    std::string all;
    set.walk([&](std::string_view member) { all.append(member).append(" "); });
    return all;
}

SetValue set_of(std::initializer_list<std::string_view> members) {
    SetValue set;
    for (const std::string_view member : members) set.add(member, kLimits);
    return set;
}

TEST(SetValueTest, IntegersAscendAndStringsStayAsAdded) {
    SetValue numbers = set_of({"5", "-3", "70000", "5", "9223372036854775807", "0"});
    EXPECT_EQ(text(numbers), "-3 0 5 70000 9223372036854775807 ");
    EXPECT_EQ(numbers.encoding(), "intset");
    SetValue words = set_of({"3", "1", "b", "a", "2", "a"});
    EXPECT_EQ(text(words), "1 3 b a 2 ");
    EXPECT_EQ(words.encoding(), "listpack");
    EXPECT_TRUE(words.erase("b"));
    EXPECT_FALSE(words.erase("b"));
    EXPECT_TRUE(words.erase("a"));
    EXPECT_EQ(words.encoding(), "listpack") << "strings never become integers again";
    EXPECT_EQ(words.size(), 3u);
}

TEST(SetValueTest, WhatOnlyLooksLikeANumberIsAString) {
    SetValue set = set_of({"1"});
    EXPECT_FALSE(set.contains("01"));
    EXPECT_FALSE(set.contains("+1"));
    EXPECT_TRUE(set.add("01", kLimits));
    EXPECT_TRUE(set.contains("1"));
    EXPECT_TRUE(set.contains("01"));
    EXPECT_FALSE(set.contains(""));
}

TEST(SetValueTest, EncodingsChangeWhereRedisServersDo) {
    const auto encoding_of = [](int integers, int strings, size_t longest = 1) {
        SetValue set;
        for (int i = 0; i < integers; ++i) set.add(std::to_string(i), kLimits);
        for (int i = 0; i < strings; ++i) set.add(std::string(longest, 's') + std::to_string(i), kLimits);
        return set.encoding();
    };
    EXPECT_EQ(encoding_of(512, 0), "intset");
    EXPECT_EQ(encoding_of(513, 0), "hashtable");
    EXPECT_EQ(encoding_of(127, 1), "listpack");
    EXPECT_EQ(encoding_of(128, 1), "hashtable");
    EXPECT_EQ(encoding_of(0, 128), "listpack");
    EXPECT_EQ(encoding_of(0, 129), "hashtable");
    EXPECT_EQ(encoding_of(0, 1, 63), "listpack");
    EXPECT_EQ(encoding_of(0, 1, 64), "hashtable");
}

TEST(SetValueTest, AFirstCommandWithManyMembersChoosesTheEncoding) {
    const auto after = [](std::string_view first, size_t count) {
        SetValue set;
        set.expect(first, count, kLimits);
        set.add(first, kLimits);
        return set.encoding();
    };
    EXPECT_EQ(after("1", 512), "intset");
    EXPECT_EQ(after("1", 513), "hashtable");
    EXPECT_EQ(after("a", 128), "listpack");
    EXPECT_EQ(after("a", 129), "hashtable");
}

TEST(SetValueTest, AgreesWithAModelWhateverIsDone) {
    for (uint64_t seed = 1; seed <= 60; ++seed) {
        Rng rng(seed);
        std::string record;
        std::set<std::string> model;
        const bool large = seed % 3 == 0;
        const uint64_t strings_from = seed % 2 == 0 ? 20 : 1000;  // rounds
        const int64_t range = large ? 100000 : 40;
        for (uint64_t round = 0; round < 40; ++round) {
            SetValue set(record);
            const uint64_t changes = 1 + rng.below(large ? 400 : 5);  // of one command
            for (uint64_t i = 0; i < changes; ++i) {
                std::string member = std::to_string(static_cast<int64_t>(rng.below(range)) - range / 2);
                if (rng.one_in(50)) member += "00000000";
                if (round >= strings_from && rng.one_in(2)) member += "x";
                if (rng.one_in(4))
                    ASSERT_EQ(set.erase(member), model.erase(member) == 1) << "seed " << seed;
                else
                    ASSERT_EQ(set.add(member, kLimits), model.insert(member).second) << "seed " << seed;
                ASSERT_EQ(set.size(), model.size());
            }
            record = std::string(set.bytes());
            SetValue again(record);
            std::set<std::string> walked;
            again.walk([&](std::string_view member) { walked.emplace(member); });
            ASSERT_EQ(walked, model) << "seed " << seed;
            ASSERT_EQ(again.size(), model.size());
            for (const std::string& member : model) ASSERT_TRUE(again.contains(member));
            ASSERT_FALSE(again.contains("nobody"));
        }
    }
}

TEST(SetValueTest, ManyIntegersInDisorderAreSortedInOnce) {
    SetValue set;
    Rng rng(1);
    std::set<int64_t> model;
    for (int i = 0; i < 200'000; ++i) {
        const auto value = static_cast<int64_t>(rng.next() >> rng.below(40));
        ASSERT_EQ(set.add(std::to_string(value), kLimits), model.insert(value).second);
    }
    ASSERT_EQ(set.size(), model.size());
    auto expected = model.begin();
    set.walk([&](std::string_view member) { ASSERT_EQ(member, std::to_string(*expected++)); });
}

TEST(SetValueTest, PlacesAreThoseOfTheWalk) {
    SetValue numbers = set_of({"4", "2", "3", "1"});
    SetValue words = set_of({"d", "b", "c", "a"});
    const std::vector<uint64_t> places{3, 0, 0, 1};
    std::string seen;
    numbers.walk_places(places, [&](std::string_view member) { seen += member; });
    words.walk_places(places, [&](std::string_view member) { seen += member; });
    EXPECT_EQ(seen, "4112addb");
    numbers.pop(std::vector<uint64_t>{0, 2}, [](std::string_view) {});
    words.pop(std::vector<uint64_t>{1, 2, 3}, [](std::string_view) {});
    EXPECT_EQ(text(numbers), "2 4 ");
    EXPECT_EQ(text(words), "d ");
    EXPECT_EQ(words.size(), 1u);
}

TEST(SetValueTest, ScanGoesOnWhenIntegersHaveBecomeStrings) {
    SetValue set;
    for (int i = 0; i < 2000; ++i) set.add(std::to_string(i * 7), kLimits);
    std::set<std::string> seen;
    const auto note = [&](std::string_view member) { seen.emplace(member); };
    uint64_t cursor = set.scan(0, 1000, note);
    ASSERT_NE(cursor, 0u);
    set.add("word", kLimits);
    while (cursor != 0) cursor = set.scan(cursor, 100, note);
    for (int i = 0; i < 2000; ++i) EXPECT_TRUE(seen.contains(std::to_string(i * 7)));
}

TEST(SetValueTest, ManyMembersLeaveItsPagesAtOnce) {
    for (const std::string prefix : {"", "member:"}) {
        MapPages pages;
        SetValue set;
        std::set<std::string> model;
        for (int i = 0; i < 3000; ++i) set.add(*model.insert(prefix + std::to_string(i)).first, kLimits);
        set.move_to_pages(pages);

        const std::vector<std::string> first(model.begin(), std::next(model.begin(), 1000));
        std::vector<std::string_view> gone(first.begin(), first.end());
        gone.insert(gone.end(), {"absent", first[0]});
        EXPECT_EQ(set.erase_all(gone), first.size());
        for (const std::string& member : first) model.erase(member);
        for (const size_t count : {3, 1500}) {
            Rng rng(count);
            const size_t left = model.size() - count;
            set.pop(distinct_places(rng, set.size(), count),
                    [&](std::string_view member) { EXPECT_EQ(model.erase(std::string(member)), 1U); });
            EXPECT_EQ(model.size(), left);
            EXPECT_EQ(set.size(), left);
        }
        for (const std::string& member : model) EXPECT_TRUE(set.contains(member)) << member;
    }
}

}  // namespace
}  // namespace torc
