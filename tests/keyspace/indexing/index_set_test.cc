#include "keyspace/indexing/index_set.h"

#include <gtest/gtest.h>

#include "cluster/wire/cell_name.h"
#include "sim/sim_clock.h"
#include "sim/sim_disk.h"

namespace torc {
namespace index_set_test_cc {

class IndexSets : public testing::Test {
  protected:
    IndexSet set_of(IndexSet::Place place, std::initializer_list<std::string_view> prefixes) {
        IndexSet::Indexes indexes;
        for (const std::string_view prefix : prefixes) {
            const std::string name = "i" + std::string(prefix);
            const std::string_view words[] = {name, "PREFIX", "1", prefix, "SCHEMA", "t", "TAG"};
            indexes.push_back(std::make_shared<KeptIndex>(
                std::make_shared<const IndexDefinition>(*parse_definition(words)), 1, *store));
        }
        return {1, place, std::move(indexes)};
    }
    static Store::Options options() {
        Store::Options options;
        options.directory = "data";
        return options;
    }

    SimDisk disk{7};
    SimClock clock;
    std::unique_ptr<Store> store = std::move(*Store::open(disk, clock, options()));
};

TEST_F(IndexSets, APrefixInsideAnotherHidesNoKey) {
    const IndexSet set = set_of({}, {"a:b:", "a:", "c"});
    for (const char* key : {"a:", "a:b:1", "a:c", "c1"}) EXPECT_TRUE(set.covers(key)) << key;
    for (const char* key : {"", "a", "b", "d"}) EXPECT_FALSE(set.covers(key)) << key;
}

TEST_F(IndexSets, CellsAreMatchedByTheKeyAndDatabaseThatClientsKnow) {
    const IndexSet set = set_of({.db = 3, .has_cells = true}, {"a:"});
    const CellName in_database(3, "a:1"), in_another(2, "a:1");
    EXPECT_EQ(set.covered(in_database.view(), 0).value_or(DocumentName()).key(), "a:1");
    EXPECT_TRUE(set.may_begin_with(in_database.view().front()));
    EXPECT_FALSE(set.covered(in_another.view(), 0));
    EXPECT_FALSE(set.covered("a:1", 0));
}

TEST_F(IndexSets, AnIndexOfAllKeysSkipsLockTables) {
    const IndexSet set = set_of({.db = 0, .has_cells = true}, {""});
    EXPECT_TRUE(set.covered("any", 0));
    EXPECT_FALSE(set.covered(lock_table_name(5, false, "dc1"), 5));
}

TEST_F(IndexSets, ARuleMayMoveTheKeysOfItsPrefixAndAnyKeyWithATag) {
    const IndexSet set = set_of({}, {"a:b"});
    KeptIndex& index = *set.indexes().front();
    for (const char* rule : {"a:*", "a:bc*", "a:b1"})
        EXPECT_TRUE(index.may_hold(RulePattern::parse(rule))) << rule;
    for (const char* rule : {"a:", "a:c*"}) EXPECT_FALSE(index.may_hold(RulePattern::parse(rule))) << rule;
    index.has_tagged_keys = true;
    EXPECT_TRUE(index.may_hold(RulePattern::parse("a:c*")));
}

}  // namespace index_set_test_cc
}  // namespace torc
