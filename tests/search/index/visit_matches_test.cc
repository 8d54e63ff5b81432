#include "search/index/visit_matches.h"

#include "search/query/query_parser.h"
#include "tests/search/search_fixture.h"

namespace torc {
namespace {

class VisitMatchesTest : public testing::Test, public SearchFixture {
  protected:
    void SetUp() override { create("i SCHEMA name TAG SORTABLE n NUMERIC note TEXT"); }

    /// Returns each match's key and values.
    Words visit(std::string_view query, std::string_view fields, bool is_verbatim = false) {
        std::vector<WantedField> wanted;
        for (const std::string& name : words_of(fields))
            wanted.push_back({field_source(*index->definition(), name).value(), is_verbatim});
        const ParsedQuery parsed = parse_query_string(*index->definition(), query, {}).value();
        const ShardSet shards = ShardSet().set();
        Words lines;
        const auto note = [&](const MatchedDocument& match) -> Result<bool> {
            std::string& line = lines.emplace_back(match.key);
            for (const MatchedValue& value : match.values)
                line += " " + (value.number  ? std::to_string(static_cast<int>(*value.number))
                               : value.shown ? value.shown->text
                                             : "-");
            return after_visit(lines.size());
        };
        EXPECT_TRUE(
            visit_matches(*index, {.query = parsed, .fields = wanted}, {shards, documents, {}}, note));
        return lines;
    }

    std::function<bool(size_t)> after_visit = [](size_t) { return true; };
};

TEST_F(VisitMatchesTest, ReadsDocumentsOnlyForValuesThatTheIndexLacks) {
    put_hash("a", {{"name", "Ann"}, {"n", "4"}, {"note", "Hi"}, {"other", "x"}});
    put_hash("b", {{"note", "Ho"}});
    EXPECT_EQ(visit("*", "name n"), (Words{"a ann 4", "b - -"}));
    EXPECT_EQ(documents.reads, 0U);
    EXPECT_EQ(visit("*", "name", true), (Words{"a Ann", "b -"}));
    EXPECT_EQ(visit("*", "name note other"), (Words{"a ann Hi x", "b - Ho -"}));
    after_visit = [](size_t) { return false; };
    EXPECT_EQ(visit("*", ""), Words{"a"});
}

TEST_F(VisitMatchesTest, NoticesWhatChangedBetweenItsTurnsWithTheLock) {
    for (int i = 0; i < 100; ++i) put_hash(std::to_string(i), {{"n", "1"}});
    after_visit = [&](size_t count) {
        if (count != 1) return true;
        put_hash("99", {{"n", "2"}});
        put_hash("98", {{"n", "9"}});
        // The key that was visited comes back with the number of one that wasn't.
        erase("97");
        erase("0");
        put_hash("filler", {{"n", "9"}});
        put_hash("0", {{"n", "1"}});
        return true;
    };
    const Words lines = visit("@n:[1 2]", "n");
    EXPECT_EQ(lines.size(), 98U);
    EXPECT_EQ(lines.back(), "99 2");
    EXPECT_EQ(std::ranges::count(lines, "0 1"), 1);
}

}  // namespace
}  // namespace torc
