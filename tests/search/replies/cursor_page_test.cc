#include "search/replies/cursor_page.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "search/aggregate/page_plan.h"
#include "tests/search/search_fixture.h"

namespace torc {
namespace {
namespace cursor_page_test_cc {

using testing::HasSubstr;

class CursorPages : public testing::Test, public SearchFixture {
  protected:
    static std::string key_of(int i) { return fmt::format("p{:05}", i); }

    void add(int count, size_t body_bytes = 1) {
        create(
            "idx SCHEMA n NUMERIC SORTABLE g TAG t TEXT v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC "
            "L2");
        for (int step = 0; step < count; ++step) {
            const int i = step * 7919 % count;
            put_hash(key_of(i), {{"n", std::to_string(i * 31 % count)},
                                 {"g", std::to_string(i % 7)},
                                 {"t", i % 3 == 0   ? "red red wine"
                                       : i % 3 == 1 ? "red"
                                                    : "wine"},
                                 {"v", float_blob({static_cast<float>(i), 0})},
                                 {"body", std::string(body_bytes, 'x')}});
        }
    }

    ReplyTree finish(CursorPage& page) {
        Buffer out;
        ReplyWriter reply(out);
        for (Result<bool> has_replied = false; !*has_replied;) {
            const Words round = page.round();
            has_replied = parse_aggregate_query(index->definition(), Views(round.begin(), round.end()))
                              .and_then([&](const auto& query) { return make_parts(*query); })
                              .and_then([&](const Words& parts) {
                                  return page.merge(*index->definition(), Views(parts.begin(), parts.end()),
                                                    {cursors, now_ms, watch, max_bytes}, reply);
                              });
            if (!has_replied) return reply_tree("-" + has_replied.error().message + "\r\n");
        }
        ReplyTree tree = reply_tree(out.view());
        id_ = static_cast<uint64_t>(tree.items.at(1).number());
        return std::move(tree.items.front());
    }
    ReplyTree open(const Words& words) {
        return finish(*CursorPage::first(*index->definition(), Views(words.begin(), words.end())));
    }
    CursorPage next_page() {
        Buffer unused;
        ReplyWriter reply(unused);
        return {id_, **cursors.read({id_, "idx"}, {}, now_ms, reply)};
    }
    ReplyTree read() {
        CursorPage page = next_page();
        return finish(page);
    }

    void expect_whole_result(std::string_view text, size_t count, Words words = {}) {
        words.insert_range(words.begin(), words_of(text));
        const ReplyTree whole = run("FT.AGGREGATE", words);
        ASSERT_EQ(whole.kind, '*') << whole.text;
        words.append_range(Words{"WITHCURSOR", "COUNT", std::to_string(count)});
        ReplyTree all = open(words);
        while (id_ != 0 && all.kind == '*') {
            ASSERT_EQ((all.items.size() - 1) % count, 0U) << text;
            const ReplyTree page = read();
            ASSERT_GT(page.items.size(), 1U) << text;
            EXPECT_EQ(page.items.front().text, whole.items.front().text) << text;
            all.items.insert(all.items.end(), page.items.begin() + 1, page.items.end());
        }
        EXPECT_TRUE(reply_line(all) == reply_line(whole)) << text << ": " << reply_line(all).substr(0, 300);
        EXPECT_EQ(cursors.size() + cursors.bytes(), 0U);
    }

    uint64_t id_ = 0;
};

TEST_F(CursorPages, ThePagesAddUpToTheWholeResult) {
    add(60);
    while (index->link_vectors()) {
    }
    const Words near = {"PARAMS", "2", "x", float_blob({20.2F, 0}), "DIALECT", "2"};
    for (const unsigned parts : {1U, 3U}) {
        part_count = parts;
        for (const char* text :
             {"*", "absent", "* LOAD *", "* LIMIT 0 0", "* LOAD 1 @g LIMIT 5 14",
              "* LOAD 1 @__key LIMIT 70 5", "red ADDSCORES LOAD 1 @__key",
              "red|wine ADDSCORES SORTBY 2 @__score DESC MAX 50",
              "* LOAD 2 @g @body FILTER @g>2 APPLY @n*2 AS twice", "* LOAD 1 @g LIMIT 3 40 FILTER @g!=1",
              "* LOAD * SORTBY 4 @g DESC @n ASC LIMIT 2 50", "* SORTBY 1 @n",
              "* APPLY -1*@n AS n APPLY 1 AS one SORTBY 1 @n MAX 30 APPLY @n+@one AS n FILTER @n%2"})
            expect_whole_result(text, 7);
        for (const char* text :
             {"*=>[KNN\t30\t@v\t$x\tAS\td] LOAD *",
              "red=>[KNN\t25\t@v\t$x\tAS\td] FILTER @d>9 SORTBY 1 @n MAX 20",
              "@v:[VECTOR_RANGE\t200\t$x]=>{$yield_distance_as:d} SORTBY 2 @d DESC MAX 99"})
            expect_whole_result(text, 7, near);
    }
}

TEST_F(CursorPages, AResultGoesOnBeyondItsFirstWindowOfKeys) {
    add(5500);
    part_count = 2;
    expect_whole_result("* LOAD 1 @__key", 500);
    expect_whole_result("* FILTER @n%50 LIMIT 10 5000", 500);
}

TEST_F(CursorPages, APageReadsAndHoldsOnlyItsDocuments) {
    add(500, 10'000);
    max_bytes = 500'000;
    for (const char* steps : {"", "SORTBY 1 @n MAX 500", "FILTER strlen(@body)>0 SORTBY 1 @g MAX 500"}) {
        EXPECT_EQ(open(words_of(fmt::format("* LOAD * {} WITHCURSOR COUNT 10", steps))).items.size(), 11U)
            << steps;
        EXPECT_LT(cursors.bytes(), 20'000U);
        documents.reads = 0;
        EXPECT_EQ(read().items.size(), 11U);
        EXPECT_EQ(documents.reads, 10U);
        cursors.erase_all_of("idx");
    }
}

TEST_F(CursorPages, DocumentsThatAreGoneLeaveNoEmptyPage) {
    add(9);
    open(words_of("* LOAD 1 @__key WITHCURSOR COUNT 2"));
    for (const int i : {0, 2, 3, 4}) erase(key_of(i));
    EXPECT_EQ(reply_line(read()), "[9 [__key p00005]]");
}

TEST_F(CursorPages, NeitherAFailedReadNorTwoAtOnceLoseOrRepeatARow) {
    add(4);
    open(words_of("* LOAD 2 @__key @g WITHCURSOR COUNT 1"));
    documents.before_read = [](std::string_view) { return fail(ErrorKind::io, "ERR disk"); };
    EXPECT_EQ(reply_line(read()), "-ERR disk");
    documents.before_read = nullptr;
    CursorPage slower = next_page();
    EXPECT_THAT(reply_line(read()), HasSubstr(key_of(1)));
    EXPECT_THAT(reply_line(finish(slower)), HasSubstr(key_of(2)));
}

TEST_F(CursorPages, GroupsTakeNoRounds) {
    add(4);
    const Views words = {"*", "GROUPBY", "0", "WITHCURSOR"};
    EXPECT_EQ(CursorPage::first(*index->definition(), words), nullptr);
    EXPECT_THAT(aggregate("*", "GROUPBY 0 _ROUND", {aggregate::round_of_keys({})}), HasSubstr("malformed"));
    EXPECT_THAT(aggregate("*", "_ROUND \2\7"), HasSubstr("malformed"));
}

}  // namespace cursor_page_test_cc
}  // namespace
}  // namespace torc
