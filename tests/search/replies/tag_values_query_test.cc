#include "search/index/index_facts.h"
#include "tests/search/search_fixture.h"

namespace torc {
namespace {

class TagValuesQueryTest : public testing::Test, public SearchFixture {};

TEST_F(TagValuesQueryTest, ListsTheTagsThatDocumentsHaveNow) {
    create("i SCHEMA t TAG u TAG a TEXT");
    put_hash("1", {{"t", "Red, green"}, {"u", "other"}, {"a", "word"}});
    put_hash("2", {{"t", "red,blue"}});
    put_hash("3", {{"t", "gone"}});
    erase("3");
    for (part_count = 1; part_count <= 4; ++part_count)
        EXPECT_EQ(reply_line(run("FT.TAGVALS", {"t"})), "[blue green red]");
    const ShardSet one = ShardSet().set(name_of("2").shard);
    EXPECT_EQ(indexed_tags(*index, 0, {one, documents, {}}).value(), (Words{"blue", "red"}));

    EXPECT_EQ(run("FT.TAGVALS", {"a"}).text, "Not a tag field");
    EXPECT_EQ(run("FT.TAGVALS", {"none"}).text, "No such field");
    before_merge = [](std::vector<std::string>& parts) { parts[0] += '\x05'; };
    EXPECT_THAT(run("FT.TAGVALS", {"t"}).text, testing::HasSubstr("malformed part"));
    max_bytes = 40;
    EXPECT_THAT(run("FT.TAGVALS", {"t"}).text, testing::HasSubstr("more than 40 bytes"));
}

}  // namespace
}  // namespace torc
