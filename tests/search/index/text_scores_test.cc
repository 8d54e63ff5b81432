#include <cmath>

#include "tests/search/search_fixture.h"

namespace torc {
namespace {

class TextScoresTest : public testing::Test, public SearchFixture {
  protected:
    void SetUp() override {
        create("i SCORE_FIELD rank SCHEMA title TEXT WEIGHT 2 body TEXT kind TAG");
        put_hash("a", {{"title", "red"}, {"body", "red red red fox"}, {"kind", "x"}});  // 6 weighted words
        put_hash("b", {{"body", "red old big fox"}, {"rank", "0.5"}, {"kind", "x"}});
        put_hash("c", {{"body", "dog dogs"}});
    }

    double score(const std::string& key, const std::string& query, const std::string& scorer) {
        const ReplyTree reply =
            run("FT.SEARCH", {query, "WITHSCORES", "INKEYS", "1", key, "SCORER", scorer, "DIALECT", "2"});
        return reply.items.size() == 4 ? std::stod(reply.items[2].text) : -1;
    }
    static double bm25(double frequency, double length, double with_word) {
        const double rarity = std::log(1 + (3 - with_word + 0.5) / (with_word + 0.5));
        return rarity * frequency * 2.2 / (frequency + 1.2 * (0.25 + 0.75 * length / 4));
    }
};

TEST_F(TextScoresTest, Bm25StdWeighsFieldsClausesAndDocuments) {
    EXPECT_NEAR(score("a", "red", "BM25STD"), bm25(5, 6, 2), 1e-9);
    EXPECT_NEAR(score("b", "red big @kind:{x}", "BM25STD"), (bm25(1, 4, 2) + bm25(1, 4, 1)) / 2, 1e-9);
    EXPECT_NEAR(score("a", "red=>{$weight: 3} fox", "BM25STD"), 3 * bm25(5, 6, 2) + bm25(1, 6, 2), 1e-9);
    EXPECT_NEAR(score("a", "@title:red", "BM25STD"), bm25(2, 6, 1), 1e-9);
    EXPECT_NEAR(score("c", "dog", "BM25STD"), 2 * bm25(1, 2, 1), 1e-9);
}

TEST_F(TextScoresTest, OnlyTheClausesThatMatchCount) {
    EXPECT_NEAR(score("a", "(red big) | fox", "BM25STD"), bm25(1, 6, 2), 1e-9);
    EXPECT_NEAR(score("a", "fox ~red ~big -(red big)", "BM25STD"), bm25(1, 6, 2) + bm25(5, 6, 2), 1e-9);
    EXPECT_EQ(score("c", "~red", "BM25STD"), 0);
    EXPECT_EQ(score("a", "(@kind:{none} red) | @kind:{x}", "BM25STD"), 0);
    EXPECT_EQ(score("b", "@kind:{x}", "BM25STD"), 0.5);
}

TEST_F(TextScoresTest, TheOtherScorersFollowRedis) {
    // The inverse frequency is 1 for a word in two documents, and 2 for a word in one.
    EXPECT_NEAR(score("a", "red fox", "TFIDF"), (5.0 + 1) / 5, 1e-9);
    EXPECT_NEAR(score("b", "red fox", "TFIDF"), (1.0 + 1) * 0.5 / 3, 1e-9);
    EXPECT_NEAR(score("b", "big", "TFIDF.DOCNORM"), 2 * 0.5 / 4, 1e-9);
    EXPECT_NEAR(score("a", "red", "BM25"), 5 / (5 + 1.2 * (0.5 + 0.5 * 4)), 1e-9);
    EXPECT_EQ(score("a", "red fox", "DISMAX"), 6);
    EXPECT_EQ(score("a", "red | fox", "DISMAX"), 5);
    EXPECT_EQ(score("b", "red", "DOCSCORE"), 0.5);
}

TEST_F(TextScoresTest, ACommonWordScoresAsItDoesForASingleDocument) {
    for (int i = 0; i < 200; ++i) {
        std::string body = "filler";
        for (int j = 0; j < i % 7; ++j) body += " red";
        put_hash(std::to_string(i), {{"title", i % 3 == 0 ? "red" : "fox"}, {"body", body}});
    }
    const ReplyTree all = run("FT.SEARCH", words_of("red|fox WITHSCORES NOCONTENT LIMIT 0 300"));
    ASSERT_EQ(all.items.size(), 1 + 2 * 202U);
    for (size_t i = 1; i < all.items.size(); i += 2)
        EXPECT_EQ(std::stod(all.items[i + 1].text), score(all.items[i].text, "red|fox", "BM25STD"));
}

TEST_F(TextScoresTest, FrequenciesFollowChangesAndOrderTheHits) {
    std::string many;
    for (int i = 0; i < 300; ++i) many += "red ";
    put_hash("c", {{"body", many}});
    EXPECT_EQ(search("red", "NOCONTENT WITHSCORES SCORER DISMAX"), "[3 c 300 a 5 b 1]");
    put_hash("c", {{"body", "red red"}});
    part_count = 3;
    EXPECT_EQ(search("red", "NOCONTENT WITHSCORES SCORER DISMAX"), "[3 a 5 c 2 b 1]");
    EXPECT_EQ(search("*", "NOCONTENT"), "[3 a c b]");
}

}  // namespace
}  // namespace torc
