#include "search/vector/vector_index.h"

#include <atomic>
#include <thread>

#include "tests/search/vector/vector_model.h"

namespace torc {
namespace {

TEST(VectorIndex, FlatEqualsAPlainScanUnderChange) {
    for (const VectorMetric metric : {VectorMetric::l2, VectorMetric::inner_product, VectorMetric::cosine}) {
        for (const uint32_t dimensions : {3, 70}) {
            VectorModel model({.type = VectorType::float64, .metric = metric, .dimensions = dimensions});
            std::vector<std::string> pool(200);
            for (std::string& blob : pool) blob = model.random_blob();
            for (const double odd : {0.0, 1e60, 1e200, double{NAN}})
                pool.push_back(random_vector_blob(model.spec, model.rng, odd));
            const SteppedVectorFilter filter(10, 1000, 3);
            for (int round = 0; round < 24; ++round) {
                for (int change = 0; change < 30; ++change) {
                    std::vector<std::string> blobs(model.rng.below(4));
                    for (std::string& blob : blobs) blob = pool[model.rng.below(pool.size())];
                    model.set(static_cast<uint32_t>(model.rng.below(300)), blobs);
                }
                VectorQuery query{.blob = pool[pool.size() - 1 - round],
                                  .count = 1 + model.rng.below(20),
                                  .filter = round % 2 == 0 ? &filter : nullptr};
                const std::vector<double> best = model.scanned(query);
                ASSERT_EQ(model.searched(query), best);
                query.radius = best.back();
                ASSERT_EQ(model.searched(query), model.scanned(query));
            }
            EXPECT_FALSE(model.index.link_step());
        }
    }
}

TEST(VectorIndex, TheHorizonTellsWhetherThereIsMore) {
    VectorModel model({.dimensions = 1});
    const std::string origin = blob_of_numbers(VectorType::float32, {0});
    EXPECT_TRUE(model.index.search({.blob = origin, .count = 1})->list.empty());
    for (uint32_t i = 0; i < 5; ++i) model.set(i, {blob_of_numbers(VectorType::float32, {1.0 * i})});
    const auto some = model.index.search({.blob = origin, .count = 3});
    EXPECT_EQ(some->list.size(), 3U);
    EXPECT_NEAR(some->horizon.value(), 4, 1e-5);
    for (const uint64_t count : {uint64_t{5}, UINT64_MAX}) {
        const auto all = model.index.search({.blob = origin, .count = count});
        EXPECT_EQ(all->list.size(), 5U);
        EXPECT_FALSE(all->horizon);
    }
    EXPECT_TRUE(model.index.search({.blob = origin, .count = 0})->list.empty());
}

TEST(VectorIndex, TheWatchStopsALongScan) {
    VectorModel model({.dimensions = 32'768});
    const PreparedVector vector = model.index.prepare(model.random_blob());
    for (uint32_t document = 0; document < 1000; ++document) model.index.set(document, {&vector, 1});
    int calls = 0;
    const auto watch = [&]() -> Result<void> {
        return ++calls < 2 ? Result<void>() : fail(ErrorKind::refused, "late");
    };
    EXPECT_EQ(model.index.search({.blob = model.random_blob(), .count = 1, .watch = watch}).error().message,
              "late");
    EXPECT_EQ(calls, 2);
}

TEST(VectorIndex, TheGraphFindsLinkedAndWaitingVectors) {
    for (const VectorMetric metric : {VectorMetric::l2, VectorMetric::inner_product, VectorMetric::cosine}) {
        VectorSpec spec = kSmallGraphSpec;
        spec.metric = metric;
        VectorModel model(spec);
        model.fill(0, 500);
        EXPECT_FALSE(model.walks());
        model.link();
        model.fill(500, 700);
        EXPECT_EQ(model.index.figures().unlinked, 200U);
        EXPECT_TRUE(model.walks());
        EXPECT_GE(model.recall(), 0.95);
    }
}

TEST(VectorIndex, FiltersAndRangesChooseBetweenGraphAndScan) {
    VectorModel model(kSmallGraphSpec);
    model.fill(0, 1500);
    model.link();
    const SteppedVectorFilter half(0, 1500, 2), few(0, 1500, 100), mostly_others(1495, 9000, 1);
    for (const SteppedVectorFilter* filter : {&half, &few, &mostly_others}) {
        EXPECT_GE(model.recall({.blob = {}, .count = 10, .filter = filter}), 0.95);
        EXPECT_EQ(filter->was_listed, filter != &half);
    }
    for (const double radius : {0.3, 0.7, 100.0}) {
        const SteppedVectorFilter all(0, 1500, 1);
        const std::string blob = blob_of_numbers(VectorType::float32, {0.1, 0.5, 0, 0});
        const VectorQuery query{.blob = blob, .radius = radius, .filter = &all};
        EXPECT_EQ(model.searched(query), model.scanned(query));
        EXPECT_TRUE(radius > 0.3 || !all.was_listed);
    }
}

TEST(VectorIndex, TheGraphFindsEnoughDocumentsWithManyVectorsEach) {
    VectorModel model(kSmallGraphSpec);
    for (uint32_t document = 0; document < 12; ++document) {
        std::vector<std::string> blobs(60);
        for (size_t i = 0; i < blobs.size(); ++i)
            blobs[i] = blob_of_numbers(VectorType::float32, {100.0 * document, static_cast<double>(i), 0, 0});
        model.set(document, blobs);
    }
    model.link();
    EXPECT_TRUE(model.walks());
    EXPECT_EQ(model.recall(), 1);
}

TEST(VectorIndex, EqualVectorsShareAPlaceAndOddOnesAreFound) {
    VectorSpec spec = kSmallGraphSpec;
    spec.type = VectorType::float64;
    spec.metric = VectorMetric::cosine;
    VectorModel model(spec);
    model.fill(0, 400);
    const std::string common = model.random_blob();
    for (uint32_t document = 400; document < 700; ++document) model.set(document, {common});
    const std::string direction = blob_of_numbers(spec.type, {1, 2, 3, 4});
    model.set(700, {blob_of_numbers(spec.type, {1e150, 2e150, 3e150, 4e150})});
    model.set(701, {blob_of_numbers(spec.type, {NAN, 0, 0, 0})});
    model.link();
    EXPECT_EQ(model.index.figures().graph_changes, 401U);
    EXPECT_TRUE(model.walks());
    EXPECT_GE(model.recall(), 0.95);
    EXPECT_EQ(model.searched({.blob = common, .radius = 0}).size(), 300U);
    EXPECT_LT(model.searched({.blob = direction, .count = 1}).at(0), 1e-12);
    EXPECT_EQ(model.searched({.blob = model.documents[701][0], .count = 3}),
              std::vector<double>(3, INFINITY));
}

TEST(VectorIndex, AVectorThatStaysOrReturnsKeepsItsPlace) {
    VectorModel model(kSmallGraphSpec);
    model.fill(0, 100);
    model.link();
    const auto stays = model.documents[1], moves = model.documents[2];
    model.set(1, stays);
    model.set(2, {});
    model.link();
    model.set(200, moves);
    EXPECT_EQ(model.index.figures().unlinked, 0U);
    EXPECT_EQ(model.index.figures().graph_changes, 100U);
    EXPECT_EQ(model.index.search({.blob = moves[0], .count = 1})->list.at(0).document, 200U);
}

TEST(VectorIndex, ReplacingEveryVectorFiveTimesKeepsRecallAndMemory) {
    VectorModel model(kSmallGraphSpec);
    model.fill(0, 400);
    model.link();
    const uint64_t bytes = model.index.figures().bytes;
    for (uint32_t first = 0; first < 5 * 400; first += 40) {
        model.fill(first % 400, first % 400 + 40);
        model.link();
    }
    EXPECT_TRUE(model.walks());
    EXPECT_GE(model.recall(), 0.95);
    EXPECT_LT(model.index.figures().bytes, bytes * 5 / 4);
}

TEST(VectorIndex, ErasingLeavesMemoryForReuseAndFreesItAtLast) {
    VectorModel model(kSmallGraphSpec);
    model.fill(0, 500);
    model.link();
    const uint64_t bytes = model.index.figures().bytes;
    for (uint32_t document = 50; document < 500; ++document) model.set(document, {});
    model.link();
    EXPECT_EQ(model.index.figures().vectors, 50U);
    EXPECT_GT(model.index.figures().spare_bytes, model.index.figures().bytes * 3 / 4);
    EXPECT_EQ(model.recall(), 1);
    for (uint32_t document = 0; document < 50; ++document) model.set(document, {});
    model.link();
    EXPECT_LT(model.index.figures().bytes, bytes / 10);
}

TEST(VectorIndex, ThreadsChangeLinkSearchAndSaveAtOnce) {
    VectorModel model(kSmallGraphSpec);
    model.fill(0, 500);
    const std::string blob = model.random_blob();
    std::atomic<bool> is_done = false;
    {
        const auto link = [&] {
            while (!is_done)
                if (!model.index.link_step()) std::this_thread::yield();
        };
        const std::jthread first(link), second(link), reader([&] {
            while (!is_done) {
                EXPECT_GE(model.index.search({.blob = blob, .count = 5})->list.size(), 5U);
                EXPECT_TRUE(model.index.save([](std::string_view) { return Result<void>(); }));
            }
        });
        for (uint32_t change = 0; change < 500; ++change) {
            while (model.index.figures().unlinked > 40) model.index.link_step();
            const auto document = static_cast<uint32_t>(model.rng.below(500));
            model.fill(document, document + 1);
        }
        is_done = true;
    }
    model.link();
    EXPECT_EQ(model.index.figures().unlinked, 0U);
    EXPECT_TRUE(model.walks());
    EXPECT_GE(model.recall(), 0.95);
}

}  // namespace
}  // namespace torc
