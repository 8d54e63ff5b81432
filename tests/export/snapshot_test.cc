#include "export/snapshot.h"

#include <map>

#include "node/local/psync/snapshots.h"
#include "rdb/dump_payload.h"
#include "rdb/rdb_reader.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class SnapshotTest : public NodeFixture {
  protected:
    void begin() {
        NodeCore& core = node->core();
        out.begin(clock.wall_ms());
        core.snapshots->for_followers.begin({&out, 16, clock.wall_ms(), false});
        core.news_wishes |= KeyNews::kPast;
    }
    Snapshot::State step(unsigned buckets) { return node->core().snapshots->for_followers.step(buckets); }

    /// By database and name, as DUMP gives them.
    std::map<std::string, std::string> written() {
        EXPECT_TRUE(out.end());
        auto reader = RdbReader::open(file);
        std::map<std::string, std::string> keys;
        for (auto entry = reader->next(); entry && entry->kind == RdbReader::Entry::Kind::key;
             entry = reader->next())
            EXPECT_TRUE(keys.emplace(fmt::format("{}:{}", entry->db, entry->key), payload_of(*entry)).second)
                << entry->key << " is there twice";
        return keys;
    }
    /// The same, asked for by commands.
    std::map<std::string, std::string> dumped(Connection& client, const std::vector<std::string>& names) {
        std::map<std::string, std::string> keys;
        for (const std::string& name : names) {
            client("SELECT " + name.substr(0, name.find(':')));
            const std::string reply = client("DUMP " + name.substr(name.find(':') + 1));
            if (reply.starts_with("$-1")) continue;
            const size_t line = reply.find("\r\n") + 2;
            keys[name] = reply.substr(line, reply.size() - line - 2);
        }
        client("SELECT 0");
        return keys;
    }

    std::string file;
    RdbWriter out{[this](std::string_view piece) -> Result<void> {
        file += piece;
        return {};
    }};
};

TEST_F(SnapshotTest, IsOfOneMomentWhateverChangesMeanwhile) {
    start({"--rdbcompression", "no"});
    Connection& client = connect();
    std::vector<std::string> names;
    for (int i = 0; i < 300; ++i) {
        const std::string n = std::to_string(i);
        client("SET s" + n + " value" + n);
        client("RPUSH l" + n + " a b " + n);
        client("HSET h" + n + " field " + n);
        for (const char* kind : {"0:s", "0:l", "0:h", "0:new", "2:s"}) names.push_back(kind + n);
    }
    // In pages.
    for (int i = 0; i < 60; ++i) client("RPUSH l0 " + std::string(300, 'x') + std::to_string(i));
    client("SETRANGE s0 30000 end");
    client("SELECT 2");
    client("SET s1 elsewhere");
    client("SELECT 0");
    const auto before = dumped(client, names);
    ASSERT_EQ(before.size(), 901u);

    begin();
    for (int i = 0; i < 300; ++i) {
        const std::string n = std::to_string(i);
        ASSERT_EQ(step(1), Snapshot::State::goes_on);
        switch (i % 6) {
            case 0:
                client("APPEND s" + n + " more");
                client("LSET l" + n + " 0 other");
                break;
            case 1:
                client("DEL s" + n + " l" + n);
                client("SET l" + n + " another-type");
                break;
            case 2:
                client("RENAME s" + n + " new" + n);
                break;
            case 3:
                client("PEXPIRE h" + n + " 100000");
                client("SET new" + n + " x");
                break;
            case 4:
                client("EVAL \"return redis.call('HSET', KEYS[1], 'b', 'c')\" 1 h" + n);
                break;
            default:
                client("MULTI");
                client("SETBIT s" + n + " 3 1");
                client("MOVE h" + n + " 2");
                client("EXEC");
        }
    }
    while (step(64) == Snapshot::State::goes_on) {
    }
    EXPECT_EQ(written(), before);
    EXPECT_NE(dumped(client, names), before);
}

class PagedSnapshotTest : public SnapshotTest {
  protected:
    void fill(Connection& client) {
        client("SELECT 3");
        for (int i = 0; i < 150; ++i) {
            const std::string element = std::to_string(i) + std::string(100, 'x');
            client("HSET hash " + element + " 1");
            client("ZADD zset " + std::to_string(i) + " " + element);
            client("SADD set " + element);
            client("RPUSH list " + element);
        }
        client("HSET hash counter 1");
        client("SETRANGE text 30000 end");
    }
    void finish() {
        while (step(256) == Snapshot::State::goes_on) {
        }
    }
    uint64_t pages() {
        Store& store = *node->core().store;
        while (store.free_pages_step(clock.wall_ms())) {
        }
        return store.db_size(pages_of(3));
    }

    const std::vector<std::string> names{"3:hash", "3:zset", "3:set", "3:list", "3:text"};
};

// These commands change pages in place before they store the key's record.
TEST_F(PagedSnapshotTest, DoesNotShowTheFirstChangeOfAPage) {
    start({"--rdbcompression", "no"});
    Connection& client = connect();
    fill(client);
    const auto before = dumped(client, names);
    begin();
    client("SELECT 3");
    for (const char* command :
         {"HINCRBY hash counter 1", "ZPOPMIN zset", "SADD set new", "LSET list 70 other",
          "SETRANGE text 30000 END", "RENAME zset {zset}2", "ZPOPMAX {zset}2"})
        EXPECT_FALSE(client(command).starts_with('-')) << command;
    finish();
    EXPECT_EQ(written(), before);
}

TEST_F(PagedSnapshotTest, DeletedValuesKeepTheirPagesUntilTheyAreWritten) {
    start({"--rdbcompression", "no"});
    Connection& client = connect();
    fill(client);
    const auto before = dumped(client, names);
    const uint64_t all_pages = pages();
    begin();
    client("SELECT 3");
    client("DEL hash zset set list");
    client("SET text short");
    EXPECT_GE(pages(), all_pages);
    finish();
    EXPECT_EQ(written(), before);
    EXPECT_EQ(pages(), 0u);
}

TEST_F(PagedSnapshotTest, FindsPagesThatStayedInAnotherSlot) {
    start({"--rdbcompression", "no"});
    Connection& client = connect();
    fill(client);
    client(
        "COPY text text2\nCOPY text text3\nRENAME text walked\nRENAME text2 changed\nRENAME text3 deleted");
    const std::vector<std::string> all{"3:hash",   "3:zset",    "3:set",    "3:list",
                                       "3:walked", "3:changed", "3:deleted"};
    const auto before = dumped(client, all);
    ASSERT_TRUE(node->core().store->has_moved_pages());
    begin();
    client("SELECT 3\nSETRANGE changed 30000 END\nEVAL \"redis.call('DEL', 'deleted')\" 0");
    pages();
    finish();
    EXPECT_EQ(written(), before);
}

TEST_F(PagedSnapshotTest, FindsPagesThatStayedInAnotherDatabase) {
    start({"--rdbcompression", "no"});
    Connection& client = connect();
    fill(client);
    client(
        "COPY text walked DB 4\nCOPY text changed DB 4\nSELECT 4\nMOVE walked 3\nMOVE changed 3\nSELECT 3");
    const auto before =
        dumped(client, {"3:hash", "3:zset", "3:set", "3:list", "3:text", "3:walked", "3:changed"});
    ASSERT_EQ(node->core().store->moved_keys().in_database(3).size(), 2U);
    begin();
    client("SELECT 3\nSETRANGE changed 30000 END");
    finish();
    EXPECT_EQ(written(), before);
}

TEST_F(PagedSnapshotTest, AWriteReadsOnlyThePageThatItChanges) {
    start();
    fill(connect());
    stop();
    start();  // nothing is in RAM
    Connection& client = connect();
    client("SELECT 3\nSETRANGE text 0 a");
    begin();
    const uint64_t reads = disk->read_operations();
    client("SETRANGE text 0 b");
    EXPECT_EQ(disk->read_operations(), reads);
    finish();
}

TEST_F(PagedSnapshotTest, GivingUpReleasesDeletedValues) {
    start();
    Connection& client = connect();
    fill(client);
    begin();
    client("DEL hash zset set list text");
    node->core().snapshots->for_followers.give_up();
    EXPECT_EQ(pages(), 0u);
}

TEST_F(SnapshotTest, ReadsWhatIsOnlyOnDisk) {
    start({"--rdbcompression", "no", "--maxmemory-policy", "noeviction"});
    std::vector<std::string> names;
    {
        Connection& client = connect();
        for (int i = 0; i < 100; ++i) {
            client("SET s" + std::to_string(i) + " value");
            names.push_back("0:s" + std::to_string(i));
        }
        for (int i = 0; i < 60; ++i) client("RPUSH l " + std::string(300, 'x') + std::to_string(i));
        names.push_back("0:l");
    }
    stop();
    start({"--rdbcompression", "no"});  // nothing is in RAM
    begin();
    while (step(64) == Snapshot::State::goes_on) {
    }
    EXPECT_EQ(node->core().store->stats().resident_keys, 0u);
    EXPECT_EQ(written(), dumped(connect(), names));
    EXPECT_EQ(node->core().snapshots->for_followers.unreadable(), 0u);
}

TEST_F(SnapshotTest, AFlushSpoilsIt) {
    start();
    Connection& client = connect();
    client("SET a 1");
    begin();
    client("SELECT 1");
    client("FLUSHDB");  // an empty one
    EXPECT_EQ(step(1), Snapshot::State::goes_on);
    client("FLUSHALL");
    EXPECT_EQ(step(1), Snapshot::State::spoiled);
}

}  // namespace
}  // namespace torc
