#include "types/bloom/bloom_filter.h"

#include <gtest/gtest.h>

#include <string>

#include "base/bytes/coding.h"
#include "base/random/rng.h"
#include "tests/types/map_pages.h"
#include "types/bloom/bloom_sizing.h"
#include "types/bloom/bloom_union.h"

namespace torc {
namespace {
namespace bloom_filter_test {

constexpr uint64_t kNoLimit = uint64_t{1} << 30;

BloomFilter empty_filter(uint64_t capacity, double layer_error_rate, bool scales = true) {
    BloomFilter filter(2, scales);
    const BloomLayer layer =
        (scales ? first_scaling_bloom_layer : first_bloom_layer)(capacity, layer_error_rate);
    filter.add_layers({&layer, 1});
    return filter;
}

void add_growing(BloomFilter& filter, const std::string& item) {
    if (filter.add(item) != BloomFilter::Added::full) return;
    const BloomLayer layer = next_bloom_layer(filter.shape(), kNoLimit).value();
    filter.add_layers({&layer, 1});
    filter.add(item);
}

BloomFilter with_items(BloomFilter filter, const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i) add_growing(filter, prefix + std::to_string(i));
    return filter;
}

int found(const BloomFilter& filter, const std::string& prefix, int count) {
    int hits = 0;
    for (int i = 0; i < count; ++i) hits += filter.contains(prefix + std::to_string(i)) ? 1 : 0;
    return hits;
}

BloomFilter raced(BloomFilter a, BloomFilter b) {
    return BloomFilter::open(BloomBytes(std::string(a.finish()).append(b.finish()))).value();
}

TEST(BloomFilter, SetsTheBitsThatRedisSets) {
    BloomFilter filter(2, true);
    const BloomLayer layer = textbook_bloom_layer(10, 0.05);
    filter.add_layers({&layer, 1});
    filter.add("item1");
    EXPECT_EQ(layer.hashes, 5U);
    EXPECT_EQ(load_le<uint64_t>(filter.bits(0, 8).data()), 0x0020040080000801U);
}

TEST(BloomFilter, AFullFilterStaysWithinItsErrorRate) {
    for (const auto& [capacity, rate] : {std::pair(5000, 0.1), {5000, 0.2}, {100, 0.01}, {10, 0.001}}) {
        BloomFilter filter = empty_filter(static_cast<uint64_t>(capacity), rate, false);
        for (int i = 0; filter.add(std::to_string(i)) != BloomFilter::Added::full;) ++i;
        EXPECT_EQ(filter.shape().items(), static_cast<uint64_t>(capacity));
        EXPECT_LE(found(filter, "absent", 30'000), 30'000 * rate) << capacity << " at " << rate;
    }
}

TEST(BloomFilter, AGrownFilterHasAllItemsAndStaysWithinItsErrorRate) {
    BloomFilter grown = with_items(empty_filter(100, 0.005), "item", 6200);
    const BloomFilter filter = BloomFilter::open(BloomBytes(grown.finish(), nullptr)).value();
    EXPECT_EQ(filter.shape().layers.size(), 6U);
    EXPECT_EQ(filter.shape().items(), grown.shape().items());
    EXPECT_EQ(found(filter, "item", 6200), 6200);
    EXPECT_LE(found(filter, "absent", 20'000), 200);
}

TEST(BloomFilter, LaterLayersMakeUpForAFirstOneOfTheTextbookSize) {
    const BloomShape plain{{first_scaling_bloom_layer(100, 0.005)}}, padded{{first_bloom_layer(100, 0.005)}};
    EXPECT_EQ(plain.layers[0].bytes, textbook_bloom_layer(100, 0.005).bytes);
    EXPECT_GT(next_bloom_layer(plain, kNoLimit).value().bytes,
              next_bloom_layer(padded, kNoLimit).value().bytes);
    EXPECT_EQ(first_scaling_bloom_layer(10, 0.0005).bytes, first_bloom_layer(10, 0.0005).bytes);
}

TEST(BloomFilter, TheLastLayersShrinkToFitTheLimit) {
    constexpr uint64_t kLimit = 1 << 20;
    BloomShape shape{{first_bloom_layer(100, 0.005)}};
    while (const auto layer = next_bloom_layer(shape, kLimit)) shape.layers.push_back(*layer);
    EXPECT_TRUE(shape.is_valid());
    EXPECT_LE(shape.value_bytes(), kLimit);
    EXPECT_GT(shape.value_bytes(), kLimit * 9 / 10);
}

TEST(BloomFilter, HasTheSameBytesInPagesOfWhichSomeAreCold) {
    MapPages pages;
    Rng random(1);
    BloomFilter plain = empty_filter(600, 0.001), first = empty_filter(600, 0.001);
    first.move_to_pages(pages);
    std::string record(first.finish());
    pages.commit();
    for (int i = 0; i < 1000; ++i) {
        add_growing(plain, std::to_string(i));
        pages.cool_some(random);
        for (bool is_done = false; !is_done;) {
            try {
                BloomFilter paged = BloomFilter::open(BloomBytes(record, &pages)).value();
                add_growing(paged, std::to_string(i));
                record = paged.finish();
                is_done = true;
            } catch (const MapPages::Missing&) {
                pages.fetch();
            }
        }
        pages.commit();
    }
    pages.warm();
    const BloomBytes bytes(record, &pages);
    EXPECT_EQ(bytes.copy(0, bytes.size()), plain.finish());
}

TEST(BloomFilter, MalformedBytesAreRefused) {
    BloomFilter filter = with_items(empty_filter(10, 0.01), "item", 15);
    const std::string whole(filter.finish());
    for (size_t size = 0; size < whole.size(); ++size) {
        EXPECT_FALSE(BloomFilter::open(BloomBytes(whole.substr(0, size)))) << size;
        EXPECT_FALSE(BloomFilter::open(BloomBytes(whole.substr(size + 1)))) << size;
    }
}

TEST(BloomUnion, CopiesThatDifferLittleShareTheirLayers) {
    const BloomFilter common = with_items(empty_filter(1000, 0.005), "common", 1500);
    const BloomFilter both = raced(with_items(common, "a", 40), with_items(common, "b", 60));
    const BloomFilter united = unite_bloom_parts(both).value();
    EXPECT_EQ(united.shape().layers.size(), 2U);
    EXPECT_NEAR(static_cast<double>(united.shape().items()), 1600, 15);
    for (const BloomFilter* const filter : {&both, &united})
        EXPECT_EQ(found(*filter, "common", 1500) + found(*filter, "a", 40) + found(*filter, "b", 60), 1600);
}

TEST(BloomUnion, LayersThatBothSidesFilledAreKeptUnlessTheyDontFit) {
    const BloomFilter both = raced(with_items(empty_filter(1000, 0.005), "a", 2900),
                                   with_items(empty_filter(1000, 0.005), "b", 1100));
    const BloomFilter united = unite_bloom_parts(both).value(), squeezed = unite_bloom_parts(both, 1).value();
    EXPECT_GT(united.shape().layers.size(), 2U);
    EXPECT_EQ(squeezed.shape().layers.size(), 2U);
    EXPECT_LE(found(united, "absent", 10'000), 200);
    for (const BloomFilter* const filter : {&united, &squeezed})
        EXPECT_EQ(found(*filter, "a", 2900) + found(*filter, "b", 1100), 4000);
}

TEST(BloomUnion, FiltersWithDifferentSettingsKeepTheirItemsAndGoOnGrowing) {
    const BloomFilter both = raced(with_items(empty_filter(50, 0.0001, false), "a", 50),
                                   with_items(empty_filter(100, 0.005), "b", 150));
    const BloomFilter united = with_items(unite_bloom_parts(both).value(), "c", 300);
    EXPECT_TRUE(united.shape().scales);
    EXPECT_EQ(found(united, "a", 50) + found(united, "b", 150) + found(united, "c", 300), 500);
}

}  // namespace bloom_filter_test
}  // namespace
}  // namespace torc
