#include "tests/search/search_fixture.h"

namespace torc {
namespace {

class InfoQueryTest : public testing::Test, public SearchFixture {};

TEST_F(InfoQueryTest, HasItsEntriesWhereLibrariesReadThem) {
    create(
        "i ON JSON PREFIX 2 a: b: STOPWORDS 1 der SCHEMA $.a AS a TEXT WEIGHT 2 NOSTEM SORTABLE "
        "$.t AS t TAG SEPARATOR | CASESENSITIVE INDEXEMPTY INDEXMISSING $.n AS n NUMERIC SORTABLE NOINDEX "
        "$.v AS v VECTOR HNSW 6 TYPE FLOAT16 DIM 3 DISTANCE_METRIC COSINE");
    const ReplyTree info = run("FT.INFO", {});
    ASSERT_GE(info.items.size(), 50U);
    const std::pair<size_t, std::string_view> places[] = {
        {0, "index_name"}, {2, "index_options"},    {4, "index_definition"},
        {6, "attributes"}, {8, "num_docs"},         {38, "hash_indexing_failures"},
        {40, "indexing"},  {42, "percent_indexed"}, {48, "stopwords_list"}};
    for (const auto& [place, name] : places) EXPECT_EQ(info.items[place].text, name);
    EXPECT_EQ(reply_line(info["index_definition"]),
              "[key_type JSON prefixes [a: b:] default_score 1 indexes_all false]");
    EXPECT_EQ(reply_line(info["attributes"]),
              "[[identifier $.a attribute a type TEXT WEIGHT 2 SORTABLE NOSTEM] "
              "[identifier $.t attribute t type TAG SEPARATOR | CASESENSITIVE INDEXEMPTY INDEXMISSING] "
              "[identifier $.n attribute n type NUMERIC SORTABLE UNF NOINDEX] "
              "[identifier $.v attribute v type VECTOR algorithm HNSW data_type FLOAT16 dim 3 "
              "distance_metric COSINE M 16 ef_construction 200 ef_runtime 10]]");
    protocol = 3;
    const ReplyTree map = run("FT.INFO", {});
    EXPECT_EQ(map.kind, '%');
    EXPECT_EQ(reply_line(map["attributes"].items.at(0)["flags"]), "[SORTABLE NOSTEM]");
}

TEST_F(InfoQueryTest, CountsEachDocumentOnceOverAllParts) {
    create("i SCHEMA n NUMERIC");
    for (int i = 0; i < 20; ++i) put_hash(std::to_string(i), {{"n", i < 17 ? "1" : "one"}});
    part_count = 3;
    indexed_share = 0.25;
    ReplyTree info = run("FT.INFO", {});
    EXPECT_EQ(info["num_docs"].number(), 17);
    EXPECT_EQ(info["hash_indexing_failures"].number(), 3);
    EXPECT_EQ(info["Index Errors"]["last indexing error key"].text, "19");
    EXPECT_THAT(info["Index Errors"]["last indexing error"].text, testing::HasSubstr("`n`"));
    EXPECT_EQ(info["indexing"].text + " " + info["percent_indexed"].text, "1 0.25");
    indexed_share = 1;
    info = run("FT.INFO", {});
    EXPECT_EQ(info["indexing"].text + " " + info["percent_indexed"].text, "0 1");
    before_merge = [](std::vector<std::string>& parts) { parts[1].pop_back(); };
    EXPECT_THAT(run("FT.INFO", {}).text, testing::HasSubstr("malformed part"));
}

}  // namespace
}  // namespace torc
