// Values of an escaped type (base/types.h) that this release lacks, as a later release would leave them.
#include <gmock/gmock.h>

#include "tests/node/node_fixture.h"
#include "tests/types/map_pages.h"
#include "types/large_string.h"
#include "types/table/type_table.h"

namespace torc {
namespace {
namespace unknown_type_test {

using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr ValueType kLater{kMaxTypeNumber};
constexpr const char* kKeys[] = {"small", "paged"};

class UnknownType : public NodeFixture {
  protected:
    void SetUp() override {
        open();
        MapPages pages;
        put("small", std::string(ModulePrefix(kLater).bytes()) + "contents");
        put("paged", LargeString::of_type(pages, kLater).record());
    }
    void open() { start({"--appendonly", "yes", "--tables", "yes", "--enable-debug-command", "yes"}); }
    void put(std::string_view name, std::string_view value) {
        Store& store = *node->core().store;
        const KeyRef key = make_key_ref(name, store.hash_seed());
        const std::lock_guard guard(store.shard_lock(key.shard()));
        WriteBatch batch;
        store.begin(batch, clock.wall_ms());
        store.put(batch, 0, key, nullptr, kLater, value, kNoExpiry);
        store.commit(batch);
    }
    /// A command must have brought the key into memory.
    ValueType stored_type(std::string_view name) {
        Store& store = *node->core().store;
        const KeyRef key = make_key_ref(name, store.hash_seed());
        const std::lock_guard guard(store.shard_lock(key.shard()));
        return store.lookup(0, key).record->type();
    }
    void expect_refusals() {
        Connection& client = connect();
        for (const std::string key : kKeys) {
            SCOPED_TRACE(key);
            for (const std::string read :
                 {"GET ", "STRLEN ", "INCR ", "LLEN ", "JSON.GET ", "BF.CARD ", "TORC.GET "})
                EXPECT_THAT(client(read + key), StartsWith("-WRONGTYPE")) << read;
            EXPECT_EQ(stored_type(key), kLater);
            EXPECT_EQ(client("TYPE " + key), "+unknown\r\n");
            EXPECT_EQ(client("DUMP " + key), fmt::format("-{}\r\n", kUnknownTypeError));
            EXPECT_THAT(client("DEBUG OBJECT " + key), HasSubstr("encoding:unknown"));
        }
        EXPECT_EQ(client("SCAN 0 COUNT 100000 TYPE string"), "*2\r\n$1\r\n0\r\n*0\r\n");
    }
};

TEST_F(UnknownType, KeepsItsNumberInMemoryLogAndTablesAndIsNeverAString) {
    expect_refusals();
    stop();
    open();
    expect_refusals();
    ASSERT_EQ(connect()("DEBUG MERGE-TABLES"), "+OK\r\n");
    stop();
    open();
    expect_refusals();
    EXPECT_EQ(connect()("DEL small\nSET paged text\nGET paged"), ":1\r\n+OK\r\n$4\r\ntext\r\n");
}

TEST_F(UnknownType, IsNotConvertedForACluster) {
    stop();
    config = std::make_unique<Config>();
    ASSERT_TRUE(config->load({"--dir", "data", "--io-threads", "1", "--cluster-enabled", "yes"}));
    node = std::make_unique<Node>(*config, Node::Environment{*disk, clock, 42, [] {}});
    ASSERT_TRUE(node->open());
    const Result<void> loaded = node->load();
    ASSERT_FALSE(loaded);
    EXPECT_THAT(loaded.error().message, HasSubstr("has a type of a later release"));
    stop(false);
    open();
    expect_refusals();
}

}  // namespace unknown_type_test
}  // namespace
}  // namespace torc
