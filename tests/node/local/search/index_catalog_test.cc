#include "node/local/search/index_catalog.h"

#include <gtest/gtest.h>

#include "sim/sim_clock.h"
#include "sim/sim_disk.h"

namespace torc {
namespace index_catalog_test_cc {

class IndexCatalogs : public testing::Test {
  protected:
    std::unique_ptr<IndexCatalog> open(const std::string& directory) {
        EXPECT_TRUE(disk.make_directory(directory));
        auto catalog = std::make_unique<IndexCatalog>(disk, clock, directory, [](const IndexDefinitions&) {});
        EXPECT_TRUE(catalog->open());
        return catalog;
    }
    Result<void> create(IndexCatalog& catalog, std::string_view name, std::string_view field) {
        clock.advance_ms(1);
        return catalog.change([&](IndexDefinitions& all) -> Result<void> {
            const std::string_view words[] = {name, "SCHEMA", field, "TAG"};
            all.indexes[std::string(name)] =
                std::make_shared<const IndexDefinition>(*parse_definition(words));
            return {};
        });
    }
    static void exchange(IndexCatalog& asking, IndexCatalog& asked) {
        const std::string answer = *asked.merge_and_store(asking.take_updates(true));
        if (const std::string all = answer.empty() ? "" : asking.merge(answer); !all.empty()) {
            EXPECT_EQ(*asked.merge_and_store(all), "");
        }
    }

    SimDisk disk{7};
    SimClock clock;
};

TEST_F(IndexCatalogs, AnExchangeLeavesBothWithTheLaterDefinitions) {
    const auto a = open("a"), b = open("b");
    ASSERT_TRUE(create(*a, "same", "early") && create(*b, "same", "late") && create(*a, "only", "f"));
    const IndexDefinitions::Definition unchanged = b->definitions()->find("same");
    exchange(*a, *b);
    EXPECT_EQ(a->definitions()->find("same")->fields.at(0).name, "late");
    EXPECT_EQ(b->definitions()->find("same"), unchanged);
    EXPECT_NE(open("b")->definitions()->find("only"), nullptr);
}

TEST_F(IndexCatalogs, ANodeThatMissedADropDoesNotBringTheIndexBack) {
    const auto a = open("a"), b = open("b");
    ASSERT_TRUE(create(*a, "i", "f"));
    exchange(*a, *b);
    ASSERT_TRUE(a->change([](IndexDefinitions& all) -> Result<void> {
        all = {};
        return {};
    }));
    exchange(*b, *open("a"));
    EXPECT_TRUE(b->definitions()->indexes.empty());
}

TEST_F(IndexCatalogs, AFailedEditChangesNothing) {
    const auto catalog = open("a");
    ASSERT_TRUE(create(*catalog, "i", "f"));
    EXPECT_FALSE(catalog->change([](IndexDefinitions& all) -> Result<void> {
        all = {};
        return fail(ErrorKind::invalid, "no");
    }));
    EXPECT_NE(catalog->definitions()->find("i"), nullptr);
}

}  // namespace index_catalog_test_cc
}  // namespace torc
