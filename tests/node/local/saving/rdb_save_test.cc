// What a backup script finds in dump.rdb.
#include "node/local/saving/rdb_save.h"

#include <gmock/gmock.h>

#include <map>

#include "rdb/dump_payload.h"
#include "rdb/rdb_reader.h"
#include "tests/node/follower_fixture.h"

namespace torc {
namespace {

class RdbSaving : public FollowedNode {
  protected:
    using Strings = std::map<std::string, std::string>;
    static constexpr const char* kOfRedis = "REDIS0010 of the migration day";

    std::string path_of(const std::string& name) { return config->text("dir") + "/" + name; }
    std::string bytes_of(const std::string& name) { return read_file(*disk, path_of(name)).value_or("none"); }
    void put(const std::string& name, std::string_view bytes) {
        ASSERT_TRUE(replace_file(*disk, path_of(name), bytes));
    }

    Strings saved() {
        const std::string bytes = bytes_of("dump.rdb");
        auto reader = RdbReader::open(bytes);
        Strings keys;
        while (reader) {
            const auto entry = reader->next();
            if (!entry) break;
            if (entry->kind == RdbReader::Entry::Kind::end) return keys;
            if (!entry->key.starts_with("filler")) keys[entry->key] = read_payload(payload_of(*entry))->bytes;
        }
        return {{"unreadable", bytes}};
    }
    /// So many keys that a save takes more than one step.
    void add_filler() {
        std::string command = "MSET";
        for (int i = 0; i < 10'000; ++i) {
            command += " filler" + std::to_string(i) + " v";
            if (i % 100 == 99) connect()(std::exchange(command, "MSET"));
        }
    }
    void finish_saving() {
        while (node->maintenance_step() == 0) {
        }
        pass_ms(100);
    }
    std::string save() {
        Connection& client = connect();
        EXPECT_EQ(client("SAVE"), "");
        finish_saving();
        return client.take();
    }
    void reach_save_point() {
        pass_ms(11'000);
        node->sync_step();
    }
};

TEST_F(RdbSaving, WritesNoFileUnlessOneIsExpected) {
    start();
    EXPECT_EQ(save(), "+OK\r\n");
    EXPECT_EQ(bytes_of("dump.rdb"), "none");
}

TEST_F(RdbSaving, ShowsOneMomentAndMovesLastsaveWhenTheFileIsComplete) {
    start({"--dbfilename", "dump.rdb", "--save", "10 1"});
    Connection& client = connect();
    add_filler();
    client("SELECT 15");
    client("SET k before");
    const std::string earlier = client("LASTSAVE");
    client("BGSAVE");
    ASSERT_EQ(node->maintenance_step(), 0);
    client("SET k after");
    follow();  // a second snapshot, from its beginning to its end
    client("SET new after");
    reach_save_point();
    EXPECT_EQ(client("LASTSAVE"), earlier);
    EXPECT_EQ(bytes_of("dump.rdb"), "none");
    finish_saving();
    EXPECT_NE(client("LASTSAVE"), earlier);
    EXPECT_EQ(saved(), (Strings{{"k", "before"}}));
}

TEST_F(RdbSaving, KeepsAFileOfRedisUnderAnotherNameButNotItsOwn) {
    start();
    put("dump.rdb", kOfRedis);
    for (const std::string value : {"1", "2"}) {
        connect()("SET k " + value);
        EXPECT_EQ(save(), "+OK\r\n");
        EXPECT_EQ(saved(), (Strings{{"k", value}}));
    }
    EXPECT_EQ(bytes_of("dump.rdb.stale"), kOfRedis);
    EXPECT_EQ(bytes_of("dump.rdb.stale.2"), "none");
    ASSERT_TRUE(disk->remove(path_of("dump.rdb")));  // a script moves it away
    EXPECT_EQ(save(), "+OK\r\n");
    EXPECT_EQ(saved(), (Strings{{"k", "2"}}));
}

TEST_F(RdbSaving, AFileThatIsNotRefreshedLosesItsName) {
    start({"--rdb-on-save", "no", "--save", "10 1"});
    put("dump.rdb", kOfRedis);
    EXPECT_EQ(save(), "+OK\r\n");
    EXPECT_EQ(bytes_of("dump.rdb"), "none");
    put("dump.rdb", kOfRedis);
    connect()("SET k v");
    reach_save_point();
    finish_saving();
    EXPECT_EQ(bytes_of("dump.rdb"), "none");
    EXPECT_EQ(bytes_of("dump.rdb.stale.2"), kOfRedis);
}

TEST_F(RdbSaving, SavePointsWriteItAndGiveWayToClients) {
    start({"--rdb-on-save", "yes", "--save", "10 1"});
    Connection& client = connect();
    add_filler();
    client("SET k 1");
    reach_save_point();
    finish_saving();
    EXPECT_EQ(saved(), (Strings{{"k", "1"}}));
    client("SET k 2");
    reach_save_point();
    ASSERT_EQ(node->maintenance_step(), 0);
    client("SET k 3");
    EXPECT_EQ(save(), "+OK\r\n");
    EXPECT_EQ(saved(), (Strings{{"k", "3"}}));
}

TEST_F(RdbSaving, AShutdownWritesItWhereRedisWould) {
    struct Case {
        const char *points, *command, *value;
    };
    for (const Case& one : {Case{"10 1", "SHUTDOWN", "1"}, Case{"10 1", "SHUTDOWN NOSAVE", "1"},
                            Case{"", "SHUTDOWN", "1"}, Case{"", "SHUTDOWN SAVE", "4"}}) {
        start({"--rdb-on-save", "yes", "--save", one.points});
        connect()("INCR k");
        connect()(one.command);
        finish_saving();
        EXPECT_TRUE(std::exchange(stop_requested, false));
        stop();
        EXPECT_EQ(saved(), (Strings{{"k", one.value}})) << one.command;
    }
}

TEST_F(RdbSaving, BeginsAgainAfterAFlush) {
    start({"--rdb-on-save", "yes"});
    Connection& client = connect();
    add_filler();
    client("SET old v");
    client("BGSAVE");
    ASSERT_EQ(node->maintenance_step(), 0);
    client("FLUSHALL");
    client("SET new v");
    finish_saving();
    EXPECT_EQ(saved(), (Strings{{"new", "v"}}));
}

TEST_F(RdbSaving, HalfLoadedDataAreNeverWritten) {
    start({"--save", "10 1"});
    put("dump.rdb", kOfRedis);
    connect()("SET k v");
    ASSERT_TRUE(node->begin_replacing());
    reach_save_point();
    finish_saving();
    stop();
    EXPECT_EQ(bytes_of("dump.rdb"), kOfRedis);
}

TEST_F(RdbSaving, NeverReplacesAFileOfAnotherKind) {
    start({"--dbfilename", "functions"});
    put("functions", "no RDB file");
    EXPECT_THAT(save(), testing::StartsWith("-ERR"));
    EXPECT_EQ(bytes_of("functions"), "no RDB file");
}

TEST_F(RdbSaving, AfterAnyDiskErrorTheFileIsWholeAndOkMeansCurrent) {
    for (uint64_t operation = 1;; ++operation) {
        disk = std::make_unique<SimDisk>(7);
        start({"--rdb-on-save", "yes"});
        Connection& client = connect();
        client("SET k old");
        ASSERT_EQ(save(), "+OK\r\n");
        client("SET k new");
        const std::string earlier = client("LASTSAVE");
        pass_ms(2000);
        const uint64_t failing = disk->operations() + operation;
        disk->fail_at(failing, ErrorKind::io, false);
        const bool is_ok = save() == "+OK\r\n", has_struck = disk->operations() >= failing;
        EXPECT_EQ(client("LASTSAVE") != earlier, is_ok) << operation;
        const Strings found = saved();
        EXPECT_TRUE(found == (Strings{{"k", "new"}}) || (!is_ok && found == Strings{{"k", "old"}}))
            << operation;
        stop();
        if (!has_struck) break;
    }
}

TEST_F(RdbSaving, BgrewriteaofRetiresTheAppendOnlyFilesOfRedis) {
    start();
    ASSERT_TRUE(disk->make_directory(path_of("appendonlydir")));
    put("appendonlydir/appendonly.aof.manifest", "file a seq 1 type b\n");
    EXPECT_THAT(connect()("BGREWRITEAOF"), testing::StartsWith("+Background"));
    EXPECT_FALSE(disk->exists(path_of("appendonlydir")));
    EXPECT_TRUE(disk->exists(path_of("appendonlydir.stale")));
}

}  // namespace
}  // namespace torc
