#include "search/index/document_set.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <iterator>

#include "base/random/rng.h"

namespace torc {
namespace {
namespace document_set_test_cc {

using Numbers = std::vector<DocumentNumber>;

Numbers random_numbers(Rng& rng, size_t count, DocumentNumber end) {
    Numbers numbers;
    for (DocumentNumber number = 0; count > 0 && number < end; ++number) {
        number += static_cast<DocumentNumber>(rng.below(2 * (end / count) - 1));
        if (number < end) numbers.push_back(number);
    }
    return numbers;
}

TEST(DocumentSet, GrowsIntoABitmapAndShrinksBack) {
    constexpr DocumentNumber kCount = 3 * DocumentSet::kMaxListed, kStride = 101;
    const auto member = [](DocumentNumber i) { return i * 7 % kCount * kStride; };
    DocumentSet set;
    for (DocumentNumber i = 0; i < kCount; ++i) {
        EXPECT_EQ(set.bytes() == 0, i <= 2);
        set.add(member(i));
        set.add(member(i));
        ASSERT_EQ(set.size(), i + 1);
    }
    EXPECT_TRUE(std::ranges::is_sorted(set.list()));
    for (DocumentNumber i = 0; i < kCount; ++i) {
        ASSERT_TRUE(set.contains(member(i)));
        ASSERT_LE(set.bytes(), 400 + 16 * set.size());
        set.remove(member(i));
        set.remove(member(i));
        ASSERT_FALSE(set.contains(member(i)));
        ASSERT_EQ(set.size(), kCount - i - 1);
    }
    EXPECT_EQ(set.bytes(), 0U);
}

TEST(DocumentSet, OperationsAgreeWithSortedListsInEveryForm) {
    constexpr DocumentNumber kEnd = 140'000;
    Rng rng(1);
    for (const size_t size_a : {0, 2, 600, 3000, 12'000}) {
        for (const size_t size_b : {1, 700, 2500, 11'000}) {
            const Numbers a = random_numbers(rng, size_a, kEnd), b = random_numbers(rng, size_b, kEnd);
            const DocumentSet set_a(a), set_b(b);
            Numbers both, only_a, either, visited, found;
            std::ranges::set_intersection(a, b, std::back_inserter(both));
            std::ranges::set_difference(a, b, std::back_inserter(only_a));
            std::ranges::set_union(a, b, std::back_inserter(either));
            EXPECT_EQ(set_a.intersection(set_b).list(), both);
            EXPECT_EQ(set_a.without(set_b).list(), only_a);

            DocumentSetBuilder of_sets(kEnd), of_numbers(kEnd);
            of_sets.add(set_a);
            of_sets.add(set_b);
            of_numbers.add(b);
            of_numbers.add(a);
            EXPECT_EQ(of_sets.finish().list(), either);
            EXPECT_EQ(of_numbers.finish().list(), either);

            std::vector<uint32_t> places;
            set_a.find_in(b, places);
            for (const uint32_t place : places) found.push_back(b[place]);
            EXPECT_EQ(found, both);
            set_a.visit_while([&](DocumentNumber number) { return visited.push_back(number), true; });
            EXPECT_EQ(visited, a);
        }
    }
}

}  // namespace document_set_test_cc
}  // namespace
}  // namespace torc
