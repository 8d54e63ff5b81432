#include "tools/scaling/cluster_size.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/memory/automatic_limit.h"

namespace torc {
namespace {

constexpr double kGb = 1e9;

/// A hundred million keys of a hundred bytes.
DataSize some_data() {
    return {.keys = 1e8,
            .records = 1e8,
            .record_bytes = 16 * kGb,
            .index_bytes = 1.3 * kGb,
            .log_bytes = 17.6 * kGb,
            .value_bytes = 11 * kGb,
            .process_bytes = 2e7,
            .table_bytes = 6 * kGb,
            .table_index_bytes = 0.15 * kGb};
}

double figure(const ClusterSize& size, const std::string& name) {
    const auto found = std::ranges::find(size.figures, name, &Figure::name);
    return found == size.figures.end() ? -1 : found->value;
}

TEST(ClusterSize, WithThreeNodesEachHasAll) {
    const ClusterSize size = size_cluster(some_data(), {});
    EXPECT_EQ(size.nodes, 3u);
    EXPECT_GT(figure(size, "maxmemory_per_node"), memory_of(some_data()));
    EXPECT_GT(figure(size, "disk_per_node"), 2 * some_data().log_bytes);
    for (const Figure& one : size.figures) EXPECT_FALSE(one.reason.empty()) << one.name;
}

TEST(ClusterSize, TheDiskHoldsTheRetainedLogUnderItsDefaultLimit) {
    Demand demand{.writes = 10'000};
    const double without = figure(size_cluster(some_data(), demand), "disk_per_node");
    demand.retention_seconds = 26 * 3600;
    const ClusterSize size = size_cluster(some_data(), demand);
    const double retained = figure(size, "retained_log_per_node"), logged = 10'000.0 * 176 * 26 * 3600;
    EXPECT_GT(retained, 1.25 * logged);
    EXPECT_LE(retained, 2.5 * logged);
    EXPECT_DOUBLE_EQ(figure(size, "disk_per_node"), without + 2 * retained);

    demand.node_disk = 300 * kGb;
    EXPECT_GT(size_cluster(some_data(), demand).nodes, 3u);
    demand.hot_slot = 1;
    EXPECT_EQ(size_cluster(some_data(), demand).nodes, 0u);
}

TEST(ClusterSize, AWriteToALargeCollectionRetainsOnlyAPartOfIt) {
    DataSize data = some_data();
    data.keys = 1000;
    data.unwritten_bytes = data.log_bytes - data.keys * 4096;
    const ClusterSize size = size_cluster(data, {.writes = 100, .retention_seconds = 3600});
    EXPECT_LT(figure(size, "retained_log_per_node"), 4 * kGb);
}

TEST(ClusterSize, TheDiskHoldsASaveBesideTheData) {
    const ClusterSize cluster = size_cluster(some_data(), {});
    EXPECT_GT(figure(cluster, "disk_per_node"),
              figure(cluster, "data_disk_per_node") + some_data().log_bytes);
    const ClusterSize single = size_cluster(some_data(), {.replicas = 1, .cluster = false});
    EXPECT_DOUBLE_EQ(figure(single, "disk_per_node"),
                     figure(cluster, "disk_per_node") + 2 * some_data().value_bytes);
}

TEST(ClusterSize, SearchIndexesStayInMemoryAndSpreadWithTheKeys) {
    DataSize indexed = some_data();
    indexed.search_bytes = 10 * kGb;
    for (const double in_memory : {1.0, 0.1})
        EXPECT_GE(memory_of(indexed, in_memory) - memory_of(some_data(), in_memory), 10 * kGb) << in_memory;
    const Demand small_nodes{.node_memory = 16 * kGb};
    EXPECT_GT(size_cluster(indexed, small_nodes).nodes, size_cluster(some_data(), small_nodes).nodes);
}

TEST(ClusterSize, FailoverIsPromisedOnlyFromThreeCopiesOn) {
    for (const unsigned copies : {1U, 2U, 3U}) {
        const ClusterSize size = size_cluster(some_data(), {.replicas = copies});
        EXPECT_EQ(size.figures.front().reason.find("majority") != std::string::npos, copies == 3) << copies;
    }
}

TEST(ClusterSize, TheAdvisedMachineSetsTheAdvisedLimitByItself) {
    const ClusterSize size = size_cluster(some_data(), {});
    const auto bytes = static_cast<uint64_t>(figure(size, "memory_per_node"));
    AutomaticLimit limit;
    limit.update({bytes, std::nullopt, bytes});
    EXPECT_NEAR(static_cast<double>(limit.bytes()), figure(size, "maxmemory_per_node"), 100);
}

TEST(ClusterSize, ThreadsTakeMemory) {
    EXPECT_GT(figure(size_cluster(some_data(), {.io_threads = 64}), "maxmemory_per_node"),
              figure(size_cluster(some_data(), {}), "maxmemory_per_node") + 1e8);
}

TEST(ClusterSize, ExpiriesTakeMemory) {
    DataSize data = some_data();
    data.expiring_keys = data.keys;
    EXPECT_GE(memory_of(data), memory_of(some_data()) + 20 * data.keys);
}

TEST(ClusterSize, NoNodeIsAdvisedThatTakesNoLoad) {
    // With one node down, each of three or four nodes gets every write.
    EXPECT_EQ(size_cluster(some_data(), {.writes = 45'000}).nodes, 3u);
    EXPECT_EQ(size_cluster(some_data(), {.writes = 55'000}).nodes, 5u);
    const ClusterSize none = size_cluster(some_data(), {.writes = 100'000, .hot_slot = 0.6});
    EXPECT_EQ(none.nodes, 0u);
    EXPECT_TRUE(none.figures[0].reason.contains("busiest slot"));
}

TEST(ClusterSize, SmallerMachinesAreMore) {
    Demand demand;
    demand.node_memory = 8 * kGb;
    const ClusterSize size = size_cluster(some_data(), demand);
    EXPECT_GT(size.nodes, 6u);
    EXPECT_LE(figure(size, "memory_per_node"), 8 * kGb);
    // One fewer wouldn't hold three copies with one of them down.
    EXPECT_GT(figure(size_cluster(some_data(), {}), "memory_per_node") * 3 / (size.nodes - 2), 7.5 * kGb);
}

TEST(ClusterSize, TheLargestSlotMustFitOnOneNode) {
    const Demand demand{.node_memory = 8 * kGb};
    DataSize data = some_data();
    data.largest_slot_bytes = data.value_bytes / 8;
    EXPECT_GT(size_cluster(data, demand).nodes, size_cluster(some_data(), demand).nodes);
    data.largest_slot_bytes = data.value_bytes / 2;
    const ClusterSize none = size_cluster(data, demand);
    EXPECT_EQ(none.nodes, 0u);
    EXPECT_TRUE(none.figures[0].reason.starts_with("one key or hash tag has 50 %"));
}

TEST(ClusterSize, LoadAsksForNodesToo) {
    Demand demand;
    demand.reads = 100'000;
    demand.writes = 20'000;
    const ClusterSize size = size_cluster(some_data(), demand);
    EXPECT_EQ(size.nodes, 7u);  // (2 * 100,000 + 3 * 20,000) / 50,000, and one
    EXPECT_LE(figure(size, "commands_per_node"), demand.node_rate);
    demand.reads *= 2;
    EXPECT_GT(size_cluster(some_data(), demand).nodes, size.nodes);
}

TEST(ClusterSize, GrowthAndValuesOnDisk) {
    Demand demand;
    const double now = figure(size_cluster(some_data(), demand), "memory_per_node");
    demand.growth = 1;
    EXPECT_NEAR(figure(size_cluster(some_data(), demand), "memory_per_node"), 2 * now, 2e8);
    demand.in_memory = 0;
    EXPECT_LT(figure(size_cluster(some_data(), demand), "memory_per_node"), 0.2 * now);
}

TEST(ClusterSize, ColdKeysAreInTables) {
    Demand demand;
    demand.writes = 1000;
    const ClusterSize hot = size_cluster(some_data(), demand);
    demand.in_memory = 0;
    const ClusterSize cold = size_cluster(some_data(), demand);
    EXPECT_LT(figure(cold, "maxmemory_per_node"), some_data().index_bytes / 2);
    EXPECT_GT(figure(cold, "memory_per_node"), some_data().table_index_bytes);
    EXPECT_NEAR(disk_of(some_data(), 0), 6.15 * kGb, 0.01 * kGb);
    EXPECT_LT(figure(cold, "disk_per_node"), figure(hot, "disk_per_node") / 2);
    EXPECT_GT(figure(cold, "disk_writes_per_node"), figure(hot, "disk_writes_per_node"));
}

TEST(ClusterSize, OneServerAlone) {
    Demand demand;
    demand.cluster = false;
    demand.replicas = 1;
    EXPECT_EQ(size_cluster(some_data(), demand).nodes, 1u);
    demand.node_memory = kGb;
    const ClusterSize none = size_cluster(some_data(), demand);
    EXPECT_EQ(none.nodes, 0u);
    ASSERT_EQ(none.figures.size(), 1u);
}

TEST(ClusterSize, NoDataNeedHardlyAnything) {
    const ClusterSize size = size_cluster({}, {});
    EXPECT_EQ(size.nodes, 3u);
    EXPECT_EQ(figure(size, "network_per_node"), 0);
}

}  // namespace
}  // namespace torc
