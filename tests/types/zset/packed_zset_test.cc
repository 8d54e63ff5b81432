#include "types/zset/packed_zset.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"

namespace torc {
namespace {
namespace packed_zset_test {

using Model = std::vector<std::pair<std::string, double>>;

std::string packed_anew(const Model& model) {
    std::vector<ZsetElement> elements;
    for (const auto& [member, score] : model) elements.push_back({member, score});
    PackedZset packed;
    packed.assign(elements);
    return std::string(packed.bytes());
}

/// Runs of members with one length take a shortcut, which a single other length must end.
std::string member_for(Rng& random, uint64_t seed) {
    const size_t length = random.one_in(seed * seed * 4) ? random.below(12) : 6;
    return std::string(length, static_cast<char>('a' + random.below(26)));
}

TEST(PackedZset, SplicesGiveTheBytesOfPackingAnew) {
    for (uint64_t seed = 1; seed <= 4; ++seed) {
        Rng random(seed);
        Model model;
        MapPages pages;
        pages.write(0, {});
        for (int step = 0; step < 500; ++step) {
            PackedZset packed(pages, 0);
            const size_t rank = random.below(model.size() + 1);
            const auto at = model.begin() + static_cast<ptrdiff_t>(rank);
            const auto score = static_cast<double>(random.below(1000));
            if (rank == model.size() || random.below(60) > model.size()) {
                const std::string member = member_for(random, seed);
                packed.insert(rank, {member, score}, ZsetColumns::fingerprint(member));
                model.insert(at, {member, score});
            } else if (random.one_in(3)) {
                packed.set_score(rank, at->second = score);
            } else {
                const size_t count = random.one_in(5) ? std::min<size_t>(3, model.size() - rank) : 1;
                packed.erase(rank, rank + count);
                model.erase(at, at + static_cast<ptrdiff_t>(count));
            }
            ASSERT_EQ(packed.bytes(), packed_anew(model)) << seed << ", " << step;
            ASSERT_EQ(pages.read(0), packed.bytes());
        }
    }
}

TEST(PackedZset, ColumnsWidenAndTheCountPassesAByte) {
    Model model;
    PackedZset packed;
    for (size_t i = 0; i < 270; ++i) {
        const double score = i == 50 ? 100'000 : i == 100 ? 0.5 : 1;
        const auto& [member, unused] = *model.insert(model.begin() + static_cast<ptrdiff_t>(i / 2),
                                                     {std::string(260 + i / 265, 'm'), score});
        packed.insert(i / 2, {member, score}, ZsetColumns::fingerprint(member));
        ASSERT_EQ(packed.bytes(), packed_anew(model)) << i;
    }
    EXPECT_EQ(packed.columns().end_bytes(), 4U);
    for (size_t i = 0; i < 15; ++i) {
        packed.erase(200, 201);
        model.erase(model.begin() + 200);
        ASSERT_EQ(packed.bytes(), packed_anew(model)) << i;
    }
}

// Older nodes of a cluster read these bytes.
TEST(PackedZset, KeepsTheReleasedLayout) {
    PackedZset packed;
    packed.insert(0, {"bc", 2}, ZsetColumns::fingerprint("bc"));
    packed.insert(0, {"a", -1}, ZsetColumns::fingerprint("a"));
    const std::string prints{static_cast<char>(hash64("a", 0)), static_cast<char>(hash64("bc", 0))};
    using namespace std::string_literals;
    EXPECT_EQ(packed.bytes(), "\0\2\0\0\0"s + prints + "\1\0\3\0\xff\xff\2\0"s + "abc");
}

}  // namespace packed_zset_test
}  // namespace
}  // namespace torc
