#include "types/common/counted_tree.h"

#include <gtest/gtest.h>

#include <vector>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"

namespace torc {
namespace {

// Counts of every magnitude, so that changes carry into their upper bytes and borrow from them.
TEST(CountedTree, CountsAsAVectorDoes) {
    Rng random(1);
    MapPages pages;
    PageNumbers numbers;
    CountedTree tree(pages, numbers, {}, 5);
    std::vector<uint64_t> counts;
    const auto any_count = [&] { return (uint64_t{1} << random.below(40)) + random.below(3) + 1; };
    for (int leaf = 0; leaf < 40; ++leaf)
        tree.push_back({numbers.take(pages), counts.emplace_back(any_count())});
    const auto start_of = [&](size_t leaf) {
        uint64_t sum = 0;
        for (size_t i = 0; i < leaf; ++i) sum += counts[i];
        return sum;
    };
    for (int step = 0; step < 100; ++step) {
        const size_t from = random.below(counts.size()), to = random.below(counts.size());
        tree.set_count(tree.find(start_of(from)), counts[from] = any_count());
        tree.move_one(tree.find(start_of(from)), tree.find(start_of(to)));
        --counts[from];
        ++counts[to];
        ASSERT_EQ(tree.size(), start_of(counts.size()));
        for (size_t leaf = 0; leaf < counts.size(); ++leaf) {
            const CountedTree::Place place =
                tree.find(start_of(leaf) + (step % 2 == 0 ? 0 : counts[leaf] - 1));
            ASSERT_EQ(place.leaf.count, counts[leaf]);
            ASSERT_EQ(place.skipped, start_of(leaf));
            ASSERT_EQ(tree.elements_before(place), place.skipped);
        }
    }
}

}  // namespace
}  // namespace torc
