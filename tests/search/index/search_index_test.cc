#include "search/index/search_index.h"

#include <atomic>
#include <thread>

#include "search/index/index_contents.h"
#include "search/index/index_facts.h"
#include "tests/search/search_fixture.h"

namespace torc {
namespace {

class SearchIndexTest : public testing::Test, public SearchFixture {
  protected:
    std::string stale_keys(int64_t time_ms) {
        std::string keys;
        index->take_stale(time_ms, [&](const DocumentName& name) { keys += name.key(); });
        return keys;
    }
    IndexFacts facts() const { return index_facts(*index, ShardSet().set()); }
};

TEST_F(SearchIndexTest, GivesAllMemoryBack) {
    create("i SCHEMA a TEXT b TEXT SORTABLE t TAG n NUMERIC INDEXMISSING");
    const uint64_t empty_bytes = index->figures().bytes;
    constexpr int kCount = 1500;
    for (int i = 0; i < kCount; ++i) {
        const std::string own = std::to_string(i);
        put_hash(own,
                 {{"a", "common common walking" + own + "ing"}, {"b", "common"}, {"t", own}, {"n", own}});
    }
    EXPECT_EQ(facts().words, kCount + 1U);
    EXPECT_EQ(facts().postings, 4U * kCount);
    const uint64_t full_bytes = index->figures().bytes;
    EXPECT_GT(full_bytes, empty_bytes + kCount * uint64_t{300});
    for (int i = kCount / 10; i < kCount; ++i) erase(std::to_string(i));
    EXPECT_LT(index->figures().bytes, full_bytes / 5);
    for (int i = 0; i < kCount / 10; ++i) erase(std::to_string(i));
    EXPECT_EQ(facts().term_bytes, 0U);
    EXPECT_EQ(facts().table_bytes, 0U);
    EXPECT_LT(index->figures().bytes, empty_bytes + 200);
}

TEST_F(SearchIndexTest, AChangeOfOtherFieldsLeavesItAlone) {
    create("i SCHEMA a TEXT n NUMERIC");
    put_hash("k", {{"a", "x"}, {"n", "1"}, {"other", "1"}});
    const uint64_t version = index->contents().documents().version();
    put_hash("k", {{"other", "2"}, {"n", "1"}, {"a", "x"}});
    EXPECT_EQ(index->contents().documents().version(), version);
    put_hash("k", {{"a", "1"}, {"n", "2"}});
    EXPECT_EQ(search("@n:[2 2] -x", "NOCONTENT DIALECT 2"), "[1 k]");
}

TEST_F(SearchIndexTest, TheLastChangeOfANameInABatchCounts) {
    create("i SCHEMA a TEXT");
    put_hash("k", {{"a", "old"}});
    const Document old = documents.stored["k"], other{{{"a", "other"}}, ""};
    const SearchIndex::Change changes[] = {
        {name_of("k"), &other}, {name_of("j"), &old}, {name_of("k"), &old}, {name_of("j"), nullptr}};
    index->apply(changes);
    EXPECT_EQ(search("old", "NOCONTENT"), "[1 k]");
    EXPECT_EQ(index->figures().documents, 1U);
}

TEST_F(SearchIndexTest, HandsOutAStaleDocumentOnceForEachTimeThatItWasApplied) {
    create("i SCHEMA n NUMERIC");
    put("a", {{{"n", "1"}}, "", 20});
    put("b", {{{"n", "malformed"}}, "", 10});
    put("c", {{{"n", "1"}}, "", 5});
    put("c", {{{"n", "1"}}, "", kNoExpiry});
    EXPECT_EQ(index->next_stale_ms(), 10);
    EXPECT_EQ(stale_keys(9), "");
    EXPECT_EQ(stale_keys(20), "ba");
    EXPECT_EQ(stale_keys(20), "");
    EXPECT_EQ(index->next_stale_ms(), kNoExpiry);
    put("a", {{{"n", "1"}}, "", 20});
    put("b", {{{"n", "1"}}, "", 20});
    erase("b");
    EXPECT_EQ(stale_keys(20), "a");
}

TEST_F(SearchIndexTest, AMalformedDocumentOrOneOfTheOtherTypeLeaves) {
    create("i SCHEMA a TEXT n NUMERIC INDEXMISSING");
    put_hash("k", {{"a", "x"}, {"n", "1"}});
    put_hash("k", {{"a", "x"}, {"n", "one"}});
    EXPECT_EQ(search("x | -x | ismissing(@n)", "DIALECT 2"), "[0]");
    EXPECT_EQ(search("*", "INKEYS 1 k"), "[0]");
    EXPECT_EQ(facts().malformed_documents, 1U);
    put_hash("k", {{"a", "x"}});
    EXPECT_EQ(search("x ismissing(@n)", "NOCONTENT DIALECT 2"), "[1 k]");
    put_json("k", R"({"a":"x"})");
    EXPECT_EQ(search("*"), "[0]");
    EXPECT_EQ(facts().malformed_documents, 0U);
}

TEST_F(SearchIndexTest, TwoNamesOfOneKeyAreTwoDocumentsInTheirOwnShards) {
    create("i PREFIX 1 k SCHEMA a TAG");
    const Document& document = documents.stored["1k"] = documents.stored["22k"] = {{{"a", "x"}}, ""};
    const SearchIndex::Change changes[] = {{{"1k", 1, 1}, &document}, {{"22k", 2, 2}, &document}};
    index->apply(changes);
    EXPECT_EQ(search("*", "INKEYS 1 k"), "[2 k [a x] k [a x]]");
    const SearchIndex::Change move{{"1k", 1, 2}, &document};
    index->apply({&move, 1});
    EXPECT_EQ(index_facts(*index, ShardSet().set(2)).documents, 2U);
}

TEST_F(SearchIndexTest, LoadsAllGraphsOrNone) {
    const std::string field = " VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";
    std::string file;
    const auto fill = [&](size_t loaded_bytes) {
        create("i SCHEMA v" + field + " w" + field);
        std::string_view rest = std::string_view(file).substr(0, loaded_bytes);
        const bool is_loaded = index->load_graphs([&](std::span<char> into) {
            if (rest.size() < into.size()) return false;
            rest.remove_prefix(rest.copy(into.data(), into.size()));
            return true;
        });
        for (int i = 0; i < 20; ++i) {
            const auto x = static_cast<float>(i);
            put_hash(std::to_string(i), {{"v", float_blob({x, 0})}, {"w", float_blob({0, x})}});
        }
        index->end_loading();
        EXPECT_EQ(index->figures().unlinked_vectors == 0, is_loaded);
        while (index->link_vectors()) continue;
        EXPECT_EQ(search("*=>[KNN 1 @w $p]", "NOCONTENT DIALECT 2 PARAMS 2 p", {float_blob({0, 7})}),
                  "[1 7]");
        return is_loaded;
    };
    EXPECT_FALSE(fill(0));
    ASSERT_TRUE(index->save_graphs([&](std::string_view piece) { return file += piece, Result<void>(); }));
    EXPECT_TRUE(fill(file.size()));
    EXPECT_FALSE(fill(file.size() - 1));
}

TEST_F(SearchIndexTest, QueriesRunBesideWriters) {
    create("i SCHEMA a TEXT n NUMERIC");
    put_hash("stays", {{"a", "hello world"}, {"n", "0"}});
    std::atomic<int> writing = 2;
    const auto write = [&](const std::string& prefix) {
        for (int i = 1; i <= 500; ++i) {
            const std::string key = prefix + std::to_string(i % 7);
            const Document document{{{"a", "hello world w" + std::to_string(i)}, {"n", std::to_string(i)}},
                                    ""};
            const SearchIndex::Change change{name_of(key), i % 3 == 0 ? nullptr : &document};
            index->apply({&change, 1});
        }
        --writing;
    };
    const std::jthread first(write, "a"), second(write, "b");
    for (int i = 0; i < 300 && (i == 0 || writing > 0); ++i)
        ASSERT_THAT(search("\"hello world\" wor*", "NOCONTENT SORTBY n LIMIT 0 1"),
                    testing::EndsWith(" stays]"));
}

}  // namespace
}  // namespace torc
