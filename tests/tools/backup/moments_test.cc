#include "tools/backup/moments.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "engine/archive/misdated_times.h"

namespace torc {
namespace {
namespace moments_test {

using ::testing::ElementsAre;

constexpr uint64_t kCluster = 99;

RingMember member(NodeId id) {
    return {id, "dc", "rack", 4};
}

RingState ring_of(NodeId count, uint32_t factor) {
    RingState ring = found_ring(kCluster, factor, member(1), Coordinators::all);
    for (NodeId id = 2; id <= count; ++id) ring = finish_move(begin_join(ring, member(id)).value()).value();
    return ring;
}

void add_chain(Catalog& catalog, NodeId node, TimeWindow window, std::vector<ChainNote> rings) {
    catalog.is_cluster = true;
    catalog.source_id = kCluster;
    CatalogChain& entry = catalog.chains.emplace_back();
    entry.node = node;
    entry.chain.bases.push_back({window.from_ms, {}});
    entry.chain.until_ms = window.until_ms;
    entry.chain.rings = std::move(rings);
}

TEST(RestorableMoments, TwoOfThreeReplicasSufficeAndOneDoesNot) {
    const std::vector<ChainNote> rings = {{0, encode_ring(ring_of(3, 3))}};
    Catalog catalog;
    add_chain(catalog, 1, {10, 100}, rings);
    add_chain(catalog, 2, {20, 50}, rings);
    add_chain(catalog, 3, {30, 60}, rings);
    add_chain(catalog, 2, {80, 90}, rings);
    EXPECT_THAT(restorable_windows(catalog), ElementsAre(TimeWindow{20, 60}, TimeWindow{80, 90}));
    EXPECT_EQ(moment_at(catalog, 50)->chains.size(), 3U);
    EXPECT_THAT(moment_at(catalog, 51)->missing, ElementsAre(2));
    EXPECT_THAT(moment_at(catalog, 61).error().message, ::testing::HasSubstr(node_name(3)));
}

TEST(RestorableMoments, APrefixWithOneCopyNeedsEveryNode) {
    const std::vector<ChainNote> rings = {{0, encode_ring(ring_of(3, 3))}};
    Catalog catalog;
    for (const NodeId node : {1, 2}) add_chain(catalog, node, {10, 100}, rings);
    add_chain(catalog, 3, {10, 50}, rings);
    catalog.chains[0].prefix_factors = {1};
    EXPECT_THAT(restorable_windows(catalog), ElementsAre(TimeWindow{10, 50}));
}

TEST(RestorableMoments, AJoiningNodeIsNeededFromTheEndOfItsMove) {
    const RingState before = ring_of(2, 1), moving = begin_join(before, member(3)).value();
    const ChainNote joined{60, encode_ring(finish_move(moving).value())};
    const std::vector<ChainNote> rings = {{0, encode_ring(before)}, {40, encode_ring(moving)}, joined};
    Catalog catalog;
    for (const NodeId node : {1, 2}) add_chain(catalog, node, {10, 100}, rings);
    EXPECT_THAT(restorable_windows(catalog), ElementsAre(TimeWindow{10, 59}));
    add_chain(catalog, 3, {20, 100}, {joined});
    EXPECT_THAT(restorable_windows(catalog), ElementsAre(TimeWindow{10, 100}));
    EXPECT_EQ(moment_at(catalog, 30)->chains.size(), 2U);
    EXPECT_EQ(moment_at(catalog, 40)->chains.size(), 3U);
}

TEST(RestorableMoments, ATimeIsMisdatedIfItNeedsAMisdatedLog) {
    const std::string ring = encode_ring(ring_of(3, 3));
    Catalog catalog;
    add_chain(catalog, 1, {10, 100}, {{0, ring}});
    add_chain(catalog, 2, {10, 100}, {{0, ring}, MisdatedTimes{20, 60}.note(), {20, ring}});
    add_chain(catalog, 3, {10, 100}, {{0, ring}, MisdatedTimes{40, 80}.note(), {40, ring}});
    EXPECT_THAT(restorable_windows(catalog), ElementsAre(TimeWindow{10, 100}));
    for (const int64_t time_ms : {10, 39, 60}) EXPECT_EQ(misdated_since(catalog, time_ms), std::nullopt);
    for (const int64_t time_ms : {40, 59}) EXPECT_EQ(misdated_since(catalog, time_ms), 20);
}

TEST(RestorableMoments, TimesArePrintedInUtc) {
    EXPECT_EQ(iso_time(1'700'000'000'007), "2023-11-14T22:13:20.007Z");
}

}  // namespace moments_test
}  // namespace
}  // namespace torc
