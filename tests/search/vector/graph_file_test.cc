#include "base/bytes/coding.h"
#include "base/hashing/hash.h"
#include "tests/search/vector/vector_model.h"

namespace torc {
namespace {
namespace graph_file_test_cc {

std::string saved(const VectorModel& model, const std::function<void()>& between_pieces = [] {}) {
    std::string file;
    EXPECT_TRUE(model.index.save([&](std::string_view piece) {
        file += piece;
        between_pieces();
        return Result<void>();
    }));
    return file;
}

/// Also returns false if bytes are left over.
bool load(VectorModel& model, std::string_view file) {
    return model.index.load([&](std::span<char> into) {
        if (file.size() < into.size()) return false;
        file.remove_prefix(file.copy(into.data(), into.size()));
        return true;
    }) && file.empty();
}

void copy_documents(const VectorModel& from, VectorModel& to) {
    for (const auto& [document, blobs] : from.documents) to.set(document ^ 5, blobs);
    to.index.end_loading();
}

TEST(GraphFile, VectorsClaimTheirNodesUnderOtherNumbers) {
    VectorModel before(kSmallGraphSpec), after(kSmallGraphSpec);
    before.fill(0, 500);
    before.link();
    ASSERT_TRUE(load(after, saved(before)));
    copy_documents(before, after);
    EXPECT_FALSE(after.index.link_step());
    EXPECT_EQ(after.index.figures().graph_changes, 0U);
    EXPECT_TRUE(after.walks());
    EXPECT_GE(after.recall(), 0.95);
    EXPECT_TRUE(saved(after) == saved(before));
}

TEST(GraphFile, AStaleFileCostsOnlyTheChanges) {
    VectorModel before(kSmallGraphSpec);
    before.fill(0, 500);
    before.link();
    const std::string file = saved(before);
    for (const uint32_t changed : {150, 450}) {
        before.fill(0, changed);
        VectorModel after(kSmallGraphSpec);
        ASSERT_TRUE(load(after, file));
        for (const auto& [document, blobs] : before.documents) after.set(document, blobs);
        EXPECT_FALSE(after.index.link_step());
        EXPECT_FALSE(after.walks());
        after.index.end_loading();
        EXPECT_FALSE(after.walks());
        after.link();
        // Of a graph that is nearly all gone, the rest is linked anew too.
        EXPECT_EQ(after.index.figures().graph_changes, changed + (changed == 150 ? changed : 500));
        EXPECT_TRUE(after.walks());
        EXPECT_GE(after.recall(), 0.95);
    }
}

TEST(GraphFile, TheGraphMayChangeDuringASave) {
    VectorModel before(kSmallGraphSpec), after(kSmallGraphSpec);
    before.fill(0, 500);
    before.link();
    const std::string file = saved(before, [&] {
        before.fill(450, 550);
        before.link();
    });
    ASSERT_TRUE(load(after, file));
    copy_documents(before, after);
    after.link();
    EXPECT_EQ(after.index.figures().graph_changes, 100U);
    EXPECT_TRUE(after.walks());
    EXPECT_GE(after.recall(), 0.95);
}

TEST(GraphFile, DamageAtAnyByteOrLengthIsNoticed) {
    VectorModel before(kSmallGraphSpec), after(kSmallGraphSpec);
    before.fill(0, 12);
    before.link();
    const std::string file = saved(before);
    const uint64_t empty_bytes = after.index.figures().bytes;
    for (size_t at = 0; at < file.size(); ++at) {
        std::string damaged = file;
        damaged[at] ^= 1;
        ASSERT_FALSE(load(after, damaged)) << at;
        ASSERT_FALSE(load(after, file.substr(0, at))) << at;
        ASSERT_EQ(after.index.figures().bytes, empty_bytes);
    }
    EXPECT_TRUE(load(after, file));
}

TEST(GraphFile, WrongLinksUnderARightChecksumDoNoHarm) {
    VectorModel before({.has_graph = true, .dimensions = 2, .links = 2});
    before.fill(0, 8);
    before.link();
    const std::string file = saved(before);
    const size_t body = 4 + load_le<uint32_t>(file.data()) + 8 + 4, end = file.size() - 8;
    size_t loaded = 0;
    for (size_t at = body; at < end; ++at) {
        std::string damaged = file;
        damaged[at] ^= 3;
        store_le(&damaged[end],
                 hash64(damaged.substr(body, end - body), load_le<uint64_t>(&file[body - 12])));
        VectorModel after(before.spec);
        loaded += load(after, damaged) ? 1 : 0;
        copy_documents(before, after);
        after.rng = Rng(2);
        after.fill(6, 10);
        after.link();
        ASSERT_EQ(after.searched({.blob = after.random_blob(), .count = 20}).size(), 10U) << at;
    }
    EXPECT_GT(loaded, (end - body) / 2);
}

TEST(GraphFile, OtherSettingsAndFailedWritesAreReported) {
    VectorModel before(kSmallGraphSpec);
    VectorSpec spec = kSmallGraphSpec;
    spec.metric = VectorMetric::cosine;
    VectorModel other(spec), same(kSmallGraphSpec), flat({.dimensions = 4});
    EXPECT_FALSE(load(other, saved(before)));
    EXPECT_TRUE(load(same, saved(before)));
    EXPECT_EQ(saved(flat), "");
    EXPECT_TRUE(load(flat, ""));
    const auto full = [](std::string_view) -> Result<void> { return fail(ErrorKind::no_space, "full"); };
    EXPECT_EQ(before.index.save(full).error().kind, ErrorKind::no_space);
}

}  // namespace graph_file_test_cc
}  // namespace
}  // namespace torc
