#include "search/index/query_evaluator.h"
#include "search/index/query_run.h"
#include "tests/search/search_fixture.h"

namespace torc {
namespace {
namespace search_query_test_cc {

using testing::HasSubstr;
using testing::StartsWith;

class SearchQueryTest : public testing::Test, public SearchFixture {
  protected:
    void create_people() {
        create("i SCHEMA name TEXT SORTABLE city TAG years AS age NUMERIC home GEO");
        put_hash("a", {{"name", "bob"}, {"city", "Rome"}, {"years", "30"}, {"home", "12.5,41.9"}});
        put_hash("b", {{"name", "Cid"}, {"city", "oslo"}, {"years", "2.5"}, {"home", "10.7,59.9"}});
        put_hash("c", {{"name", "Ann"}, {"pet", "cat"}});
    }
    /// Document "k<i>" lies at the squared distance i * i from the origin.
    void create_points(int count) {
        create("i SCHEMA n NUMERIC t TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2");
        for (int i = 0; i < count; ++i) put("k" + std::to_string(i), point(i));
    }
    static Document point(int i) {
        return {{{"n", std::to_string(i)},
                 {"t", i % 2 == 0 ? "even" : "odd"},
                 {"v", float_blob({static_cast<float>(i), 0})}},
                ""};
    }
    std::string near_origin(std::string_view query, const std::string& options) {
        return search(query, options + " DIALECT 2 PARAMS 2 p", {float_blob({0, 0})});
    }
};

TEST_F(SearchQueryTest, ReturnsWhatIsAskedFor) {
    create_people();
    EXPECT_EQ(search("ann"), "[1 c [name Ann pet cat]]");
    EXPECT_EQ(search("ann|bob", "RETURN 7 pet AS animal age age none __key"),
              "[2 a [age 30 __key a] c [animal cat __key c]]");
    EXPECT_EQ(search("*", "RETURN 0 LIMIT 1 5 WITHCOUNT"), "[3 b c]");
    EXPECT_EQ(search("*", "LIMIT 0 0"), "[3]");
    EXPECT_EQ(search("*", "LIMIT 7 1"), "[3]");
    EXPECT_EQ(search("-bob", "NOCONTENT INKEYS 4 c a c none"), "[1 c]");

    create("i ON JSON SCHEMA $.n AS n NUMERIC");
    put_json("j", R"({"n":1,"s":"a\"b","z":null})");
    EXPECT_EQ(search("*", "SORTBY n"), R"([1 j [n 1 $ {"n":1,"s":"a\"b","z":null}]])");
    EXPECT_EQ(search("*", "RETURN 4 $.s $.z $.none n"), "[1 j [$.s a\"b $.z nil n 1]]");
}

TEST_F(SearchQueryTest, SpeaksResp3) {
    create_people();
    protocol = 3;
    EXPECT_EQ(run_raw("FT.SEARCH", words_of("@age:[30,30] SORTBY age WITHSCORES WITHSORTKEYS RETURN 1 name")),
              "%5\r\n+attributes\r\n*0\r\n+format\r\n+STRING\r\n+results\r\n*1\r\n"
              "%5\r\n+id\r\n$1\r\na\r\n+score\r\n,1\r\n+sortkey\r\n$3\r\n#30\r\n"
              "+extra_attributes\r\n%1\r\n$4\r\nname\r\n$3\r\nbob\r\n+values\r\n*0\r\n"
              "+total_results\r\n:1\r\n+warning\r\n*0\r\n");
}

TEST_F(SearchQueryTest, SortsByAnyFieldWithMissingValuesLast) {
    create_people();
    for (part_count = 1; part_count <= 3; ++part_count) {
        EXPECT_EQ(search("*", "NOCONTENT WITHSORTKEYS SORTBY name"), "[3 c $ann a $bob b $cid]");
        EXPECT_EQ(search("*", "NOCONTENT WITHSORTKEYS SORTBY age ASC"), "[3 b #2.5 a #30 c nil]");
        EXPECT_EQ(search("*", "NOCONTENT SORTBY @age DESC"), "[3 a b c]");
        EXPECT_EQ(search("*", "NOCONTENT WITHSORTKEYS SORTBY city DESC"), "[3 b $oslo a $Rome c nil]");
    }
}

TEST_F(SearchQueryTest, AppliesTheOldFilters) {
    create_people();
    EXPECT_EQ(search("*", "NOCONTENT FILTER age (2.5 +inf"), "[1 a]");
    EXPECT_EQ(search("*", "NOCONTENT GEOFILTER home 10.75 59.91 20 km FILTER age -inf 30"), "[1 b]");
    EXPECT_THAT(search("*", "FILTER age x 1"), HasSubstr("Invalid numeric value"));
    EXPECT_THAT(search("*", "FILTER none 0 1"), HasSubstr("Unknown field `none`"));
    create("i ON JSON SCHEMA $.a['b'] NUMERIC");
    put_json("j", R"({"a":{"b":1}})");
    EXPECT_EQ(search("*", "NOCONTENT FILTER $.a['b'] 1 1"), "[1 j]");
}

TEST_F(SearchQueryTest, FindsPlacesAtTheEdgesOfTheMap) {
    create("i SCHEMA g GEO");
    put_hash("east", {{"g", "180,0"}});
    put_hash("north", {{"g", "-100,85.05112878"}});
    EXPECT_EQ(search("@g:[-179.99 0 5 km]", "NOCONTENT"), "[1 east]");
    EXPECT_EQ(search("@g:[80 85 1200 km]", "NOCONTENT"), "[1 north]");
}

TEST_F(SearchQueryTest, MatchesStemsPatternsAndEmptyValues) {
    create("i SCHEMA a TEXT INDEXEMPTY b TEXT NOSTEM c TEXT SORTABLE NOINDEX t TAG INDEXEMPTY");
    put_hash("1", {{"a", "run"}, {"t", "Running"}});
    put_hash("2", {{"a", "running"}, {"c", "hidden"}});
    put_hash("3", {{"b", "running"}});
    put_hash("4", {{"a", ""}, {"t", ""}});
    const auto keys = [&](std::string_view query) {
        return search(query, "NOCONTENT SCORER DOCSCORE DIALECT 2");
    };
    EXPECT_EQ(keys("runs"), "[2 1 2]");
    EXPECT_EQ(keys("running"), "[3 1 2 3]");
    EXPECT_EQ(search("running", "NOCONTENT VERBATIM SORTBY c"), "[2 2 3]");
    EXPECT_EQ(keys("hidden"), "[0]");
    EXPECT_EQ(keys("*nni* w'r?n*g' %runing% *ing"), "[2 2 3]");
    EXPECT_EQ(keys("@t:{*ning}"), "[1 1]");
    EXPECT_EQ(keys("@a:\"\" @t:{\"\"}"), "[1 4]");
    EXPECT_EQ(keys("%%%ru%%%"), "[1 1]");
}

TEST_F(SearchQueryTest, APhraseStaysInsideOneValue) {
    create("i ON JSON SCHEMA $.a[*] AS a TEXT $.b AS b TEXT");
    put_json("j", R"({"a":["red of the fox jumps","high up"],"b":"north"})");
    EXPECT_EQ(search("\"red fox\"", "NOCONTENT"), "[1 j]");
    EXPECT_EQ(search("\"jumps high\" | \"up north\" | \"fox fox\" | \"fox red\"", "DIALECT 2"), "[0]");
    EXPECT_EQ(search("jumps red", "NOCONTENT SLOP 1"), "[1 j]");
    EXPECT_EQ(search("jumps red", "SLOP 1 INORDER"), "[0]");
    EXPECT_EQ(search("red north", "NOCONTENT INORDER"), "[1 j]");
}

TEST_F(SearchQueryTest, FindsNearestVectorsAndRanges) {
    create_points(12);
    put_hash("without", {{"t", "odd"}});
    for (part_count = 1; part_count <= 3; ++part_count) {
        EXPECT_EQ(near_origin("@t:{odd}=>[KNN 2 @v $p AS d]", "RETURN 1 d"), "[2 k1 [d 1] k3 [d 9]]");
        EXPECT_EQ(near_origin("@t:{odd}=>[KNN 100 @v $p]", "NOCONTENT LIMIT 1 1"), "[6 k3]");
        EXPECT_EQ(near_origin("*=>[KNN 5 @v $p]", "LIMIT 0 0"), "[5]");
        EXPECT_EQ(near_origin("*=>[KNN 0 @v $p]", ""), "[0]");
        EXPECT_EQ(near_origin("*=>[KNN 4 @v $p]", "NOCONTENT SORTBY n DESC LIMIT 0 2"), "[4 k3 k2]");
        EXPECT_EQ(near_origin("*=>[KNN 3 @v $p]", "NOCONTENT SORTBY __v_score DESC"), "[3 k2 k1 k0]");
        EXPECT_EQ(near_origin("@t:{even} -@v:[VECTOR_RANGE 64 $p]", "NOCONTENT"), "[1 k10]");
        EXPECT_EQ(near_origin("@n:[9 9] | @v:[VECTOR_RANGE 1 $p]=>{$YIELD_DISTANCE_AS: d}",
                              "SORTBY d DESC RETURN 1 d"),
                  "[3 k1 [d 1] k0 [d 0] k9 []]");
    }
}

TEST_F(SearchQueryTest, ReadsOnlyTheDocumentsThatItShows) {
    create_points(100);
    EXPECT_EQ(search("*", "SORTBY n LIMIT 90 2 RETURN 1 n"), "[100 k90 [n 90] k91 [n 91]]");
    EXPECT_EQ(search("*", "SORTBY t LIMIT 0 0"), "[100]");
    EXPECT_EQ(search("*", "NOCONTENT LIMIT 0 3"), "[100 k0 k1 k10]");
    EXPECT_EQ(documents.reads, 2U);
    EXPECT_EQ(near_origin("*=>[KNN 50 @v $p]", "RETURN 1 n LIMIT 0 2"), "[50 k0 [n 0] k1 [n 1]]");
    EXPECT_EQ(documents.reads, 4U);
}

TEST_F(SearchQueryTest, TheNextHitReplacesOneThatChangedOrLeftSinceItWasIndexed) {
    create_points(60);
    for (int i = 0; i < 20; ++i) documents.stored.erase("k" + std::to_string(i));
    documents.stored["k20"] = point(1000);
    documents.stored["k21"] = point(23);
    documents.stored["k22"] = {{}, "{}"};
    documents.stored["k23"] = point(22);
    EXPECT_EQ(search("@n:[0 59]", "SORTBY n LIMIT 0 3 RETURN 1 n"), "[38 k23 [n 22] k21 [n 23] k24 [n 24]]");
    EXPECT_EQ(near_origin("*=>[KNN 2 @v $p AS d]", "RETURN 1 d"), "[2 k23 [d 484] k21 [d 529]]");
    EXPECT_EQ(near_origin("@v:[VECTOR_RANGE 530 $p]", "RETURN 1 n"), "[2 k21 [n 23] k23 [n 22]]");
}

TEST_F(SearchQueryTest, AReadMayChangeTheIndexOrFail) {
    create_points(5);
    // This would deadlock if a read ran under the index's lock.
    documents.before_read = [&](std::string_view key) {
        if (key == "k0") put("k1", point(100));
        return Result<void>();
    };
    EXPECT_EQ(near_origin("@v:[VECTOR_RANGE 4 $p]=>{$YIELD_DISTANCE_AS: d}", "NOCONTENT"), "[2 k0 k2]");
    documents.before_read = [](std::string_view) { return fail(ErrorKind::io, "IOERR bad disk"); };
    EXPECT_EQ(search("*"), "-IOERR bad disk");
    EXPECT_EQ(search("*", "SORTBY t NOCONTENT"), "-IOERR bad disk");
    EXPECT_EQ(near_origin("*=>[KNN 1 @v $p]", "NOCONTENT"), "-IOERR bad disk");
}

TEST_F(SearchQueryTest, RefusesOptionsByName) {
    create_people();
    for (const std::string option :
         {"HIGHLIGHT", "SUMMARIZE", "EXPLAINSCORE", "PAYLOAD", "WITHPAYLOADS", "EXPANDER", "FORMAT EXPAND"})
        EXPECT_EQ(search("*", option), "-ERR " + option + " is not supported");
    EXPECT_EQ(search("*", "LIMT 0 1"), "-ERR Unknown argument `LIMT`");
    EXPECT_EQ(search("*", "SORTBY pet"), "-Property `pet` not loaded nor in schema");
    EXPECT_EQ(search("*", "LIMIT 1 1000000"), "-ERR LIMIT exceeds maximum of 1000000");
    for (const char* options : {"LIMIT 0", "LIMIT -1 1", "RETURN 2 a", "RETURN 2 a AS", "SORTBY",
                                "SORTBY age SORTBY age", "FILTER age 1"})
        EXPECT_THAT(search("*", options), StartsWith("-ERR ")) << options;
}

TEST_F(SearchQueryTest, StopsAtItsLimits) {
    create_points(100);
    std::string ranges;
    for (size_t i = 0; i <= kMaxVectorClauses; ++i) ranges += "@v:[VECTOR_RANGE 1 $p] ";
    EXPECT_THAT(near_origin(ranges, ""), HasSubstr("vector clauses"));
    max_bytes = 10'000;
    EXPECT_THAT(search("*"), StartsWith("[100 "));
    EXPECT_THAT(search("*", "LIMIT 0 100"), HasSubstr("more than 10000 bytes"));
    EXPECT_THAT(near_origin("*=>[KNN 100 @v $p]", "SORTBY n"), HasSubstr("more than 10000 bytes"));
    max_bytes = UINT64_MAX;
    watch = [] { return fail(ErrorKind::refused, "Timeout limit was reached"); };
    EXPECT_EQ(search("*", "SORTBY t"), "-Timeout limit was reached");
}

TEST_F(SearchQueryTest, TooManyExpansionsAreAnError) {
    create("i SCHEMA t TAG");
    std::string tags = "aa0", patterns = "@t:{aa*";
    for (int i = 1; i < 1000; ++i) tags += ",aa" + std::to_string(i);
    for (uint64_t i = 0; i < kMaxExpandedTerms / 1000; ++i) patterns += "|aa*";
    put_hash("k", {{"t", tags}});
    EXPECT_THAT(search(patterns + "}"), HasSubstr("more than 1000000 words or tags"));
}

TEST_F(SearchQueryTest, RejectsDamagedParts) {
    create_people();
    part_count = 2;
    size_t size = 1;
    for (size_t at = 0; at < size; ++at) {
        before_merge = [&](std::vector<std::string>& parts) {
            std::string& part = *std::ranges::max_element(parts, {}, &std::string::size);
            size = part.size();
            part.resize(at);
        };
        EXPECT_THAT(search("*", "SORTBY name"), HasSubstr("malformed part"));
        before_merge = [&](std::vector<std::string>& parts) {
            (*std::ranges::max_element(parts, {}, &std::string::size))[at] = '\xff';
        };
        EXPECT_THAT(search("*", "SORTBY name"),
                    testing::AnyOf(HasSubstr("malformed part"), StartsWith("[3 ")));
    }
}

}  // namespace search_query_test_cc
}  // namespace
}  // namespace torc
