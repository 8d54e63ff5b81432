#include "repl/versions/byte_difference.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <functional>

#include "base/random/rng.h"

namespace torc {
namespace {
namespace byte_difference_test {

constexpr auto kOne = ChangeShape::one_place;
constexpr auto kMany = ChangeShape::many_places;

std::string noise(size_t size, uint64_t seed = 1) {
    Rng random(seed);
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.below(256));
    return bytes;
}

/// Bytes of the steps; SIZE_MAX: there are none below half of the result.
size_t cost(const std::string& before, const std::string& after, ChangeShape shape) {
    std::string steps = "begin";
    if (!append_difference(steps, before, after, shape, after.size() / 2)) return SIZE_MAX;
    std::string made = "kept";
    EXPECT_TRUE(apply_difference(made, before, std::string_view(steps).substr(5), after.size()));
    EXPECT_EQ(made, "kept" + after);
    return steps.size() - 5;
}

/// Elements that are much like each other.
std::string elements(size_t from, size_t to) {
    std::string all;
    for (size_t i = from; i < to; ++i) all += fmt::format("user:profile:visits:{:07}={}", i, i * i % 1009);
    return all;
}

TEST(ByteDifference, WhatIsTheSameCostsNothing) {
    const std::string bytes = noise(100'000);
    EXPECT_LE(cost(bytes, bytes, kOne), 5u);
    EXPECT_LE(cost(bytes, bytes, kMany), 5u);
}

TEST(ByteDifference, SplicesLeadToTheResult) {
    const std::string before = elements(0, 100);
    std::vector<PageSplice> splices;
    for (const std::string& after :
         {before, elements(1, 101), elements(0, 90), elements(0, 40) + elements(42, 99)}) {
        ASSERT_TRUE(find_splices(splices, before, after, 100));
        std::string made = before;
        for (const PageSplice& each : splices)
            made.replace(each.offset, each.removed, after, each.offset, each.added);
        EXPECT_EQ(made, after);
    }
    EXPECT_FALSE(find_splices(splices, before, noise(3000), 1500));
}

TEST(ByteDifference, AChangeInOnePlaceCostsItsSize) {
    const std::string before = noise(1'000'000);
    for (const ChangeShape shape : {kOne, kMany}) {
        EXPECT_LE(cost(before, before + "at the end", shape), 20u);
        EXPECT_LE(cost(before, "in front" + before, shape), 20u);
        EXPECT_LE(cost(before, before.substr(0, 70'000) + "inside" + before.substr(70'000), shape), 20u);
        EXPECT_LE(cost(before, before.substr(0, 70'000) + before.substr(90'000), shape), 20u);
        EXPECT_LE(cost(before, before.substr(0, 70'000) + noise(20'000, 2) + before.substr(90'000), shape),
                  20'020u);
    }
}

TEST(ByteDifference, BytesWrittenOverOthersMayBeInManyPlaces) {
    const std::string before = noise(100'000);
    std::string after = before;
    for (size_t at = 100; at < after.size(); at += 10'000) after.replace(at, 4, "xxxx");
    EXPECT_LE(cost(before, after, kOne), 10u * 10);
}

TEST(ByteDifference, ElementsMayComeAndGoInManyPlaces) {
    const std::string before = elements(0, 30'000);
    EXPECT_LE(cost(before, elements(1, 30'000), kMany), 50u);
    EXPECT_LE(cost(before, elements(0, 5000) + elements(5001, 30'000), kMany), 50u);
    EXPECT_LE(
        cost(before, elements(0, 5000) + elements(9'000'000, 9'000'001) + elements(5000, 30'000), kMany),
        80u);
    const std::string moved =
        elements(0, 5000) + elements(5001, 20'000) + elements(5000, 5001) + elements(20'000, 30'000);
    EXPECT_LE(cost(before, moved, kMany), 120u);
    const std::string large =
        elements(0, 5000) + noise(700) + elements(5002, 20'000) + noise(3000) + elements(20'000, 30'000);
    EXPECT_LE(cost(before, large, kMany), 4000u);
}

TEST(ByteDifference, WhatIsNewIsNoDifference) {
    for (const size_t size : {1u, 100u, 5000u, 1'000'000u})
        for (const ChangeShape shape : {kOne, kMany})
            EXPECT_EQ(cost(noise(size), noise(size, 2), shape), SIZE_MAX);
    EXPECT_EQ(cost("", "new", kMany), SIZE_MAX);
    EXPECT_EQ(cost("old", "", kMany), 0u);
}

TEST(ByteDifference, RandomChangesComeOutRight) {
    Rng random(7);
    for (int round = 0; round < 3000; ++round) {
        const char letters = static_cast<char>(1 + random.below(40));  // few: much repeats itself
        const auto text = [&](size_t most) {
            std::string bytes(random.below(most + 1), '\0');
            for (char& byte : bytes) byte = static_cast<char>(random.below(static_cast<uint64_t>(letters)));
            return bytes;
        };
        const std::string before = text(3000);
        std::string after = before;
        for (uint64_t i = random.below(6); i > 0; --i) {
            const size_t at = random.below(after.size() + 1);
            after.replace(at, random.below(50), text(50));
        }
        (void)cost(before, after, random.below(2) == 0 ? kOne : kMany);
    }
}

TEST(ByteDifference, MalformedStepsMakeNothing) {
    const std::string before = noise(300), after = before.substr(0, 100) + "new" + before.substr(120);
    std::string steps;
    ASSERT_TRUE(append_difference(steps, before, after, kMany, 100));
    const auto refused = [&](const std::string& bytes, std::string_view of, size_t size) {
        std::string made = "kept";
        const bool done = apply_difference(made, of, bytes, size);
        EXPECT_TRUE(done || made == "kept");
        return !done;
    };
    EXPECT_FALSE(refused(steps, before, after.size()));
    EXPECT_TRUE(refused(steps, before, after.size() - 1));
    EXPECT_TRUE(refused(steps, before, SIZE_MAX));
    EXPECT_TRUE(refused(steps, std::string_view(before).substr(0, 200), after.size()));
    for (size_t cut = 0; cut < steps.size(); ++cut)
        EXPECT_TRUE(refused(steps.substr(0, cut), before, after.size()));
    const std::string huge = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01";
    EXPECT_TRUE(refused(huge + std::string(2, '\0'), before, 10));
    EXPECT_TRUE(refused('\0' + huge + '\0', before, 10));
    EXPECT_TRUE(refused(std::string(2, '\0') + huge, before, 10));
    EXPECT_TRUE(refused('\1' + huge + '\0', before, 1)) << "the sum wraps around";
}

}  // namespace byte_difference_test
}  // namespace
}  // namespace torc
