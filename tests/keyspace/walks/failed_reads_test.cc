// A single server's walks while the disk fails: each gives the whole answer or an error.
#include "tests/keyspace/walks/failed_reads.h"

#include <gmock/gmock.h>

#include "engine/table/table.h"
#include "export/directory_export.h"
#include "node/local/psync/snapshots.h"
#include "rdb/rdb_reader.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class FailedReads : public NodeFixture {
  protected:
    using Names = std::set<std::string>;

    void SetUp() override { restart(); }
    void restart() {
        stop();
        start({"--dbfilename", "dump.rdb", "--bgsave-keep", "1", "--save", ""});
        client_ = &connect();
    }
    std::string ask(const std::string& lines) { return (*client_)(lines); }
    Store& store() { return *node->core().store; }

    /// Writes all keys again, so that no cache has them. The shard of {c} has no table.
    void fill() {
        ask("FLUSHALL\nMSET {a}table 1 {a}both 1 {b}table 1\nSETRANGE {b}pages 70000 x");
        ASSERT_TRUE(store().merge_all(true));
        ask("MSET {a}both 2 {c}log 1 " + long_name_ + " 1");
        for (const std::string& name : Names{"{a}both", "{c}log", long_name_}) unload_to_log(store(), name);
    }
    /// Calls `walk` with the n-th read failing, for every n. It returns false if it has reported an error.
    void for_each_read(const std::function<bool()>& walk, const std::function<void()>& prepare = [] {}) {
        for (const bool fails_later_reads : {false, true}) {
            unsigned errors = 0;
            for (uint64_t n = 1;; ++n) {
                SCOPED_TRACE(n);
                fill();
                prepare();
                if (const FailingRead read(*disk, n, fails_later_reads); walk()) {
                    if (!read.has_failed()) break;
                } else {
                    ASSERT_TRUE(read.has_failed());
                    ++errors;
                }
                ASSERT_TRUE(walk()) << "the disk works again";
            }
            EXPECT_NE(errors, 0U);
        }
    }
    bool answers(const std::string& command, const testing::Matcher<std::string>& is_right) {
        const std::string reply = ask(command);
        if (reply.contains("-ERR reading keys from disk failed: ")) return false;
        EXPECT_THAT(reply, is_right) << command;
        return true;
    }
    std::string save() {
        ask("SAVE");
        while (node->maintenance_step() == 0) {
        }
        pass_ms(1000);
        return client_->take();
    }
    static Names names_in(const std::string& file) {
        Names names;
        RdbReader reader = RdbReader::open(file).value();
        for (auto entry = reader.next(); entry.value().kind == RdbReader::Entry::Kind::key;
             entry = reader.next())
            names.insert(entry->key);
        return names;
    }
    Names saved(const std::string& name) { return names_in(read_file(*disk, path_of(name)).value()); }
    std::string path_of(const std::string& name) { return config->text("dir") + "/" + name; }
    void remove_table_of(std::string_view key) {
        const auto table = store().table_reader(make_key_ref(key, 0).shard());
        ASSERT_TRUE(disk->remove(path_of(table_file_name(table->id()))));
    }

    const std::string long_name_ = "{c}" + std::string(5000, 'k');  // takes a second read
    const Names all_{"{a}table", "{a}both", "{b}table", "{b}pages", "{c}log", long_name_};
    Connection* client_ = nullptr;
};

TEST_F(FailedReads, ListingsAreWholeOrFail) {
    for (const char* const command : {"KEYS *", "SCAN 0 COUNT 1000", "MULTI\nKEYS *\nEXEC",
                                      "EVAL \"return redis.call('SCAN', 0, 'COUNT', 1000)\" 0"})
        for_each_read([&] { return answers(command, testing::ResultOf(tagged_names, all_)); });
}

TEST_F(FailedReads, RandomkeyIsNeverNil) {
    for (const char* const command : {"RANDOMKEY", "MULTI\nRANDOMKEY\nEXEC"})
        for_each_read([&] { return answers(command, testing::HasSubstr("\n{")); });
}

TEST_F(FailedReads, DbsizeAfterAStartIsExactOrFails) {
    for (const char* const command : {"DBSIZE", "EVAL \"return redis.call('DBSIZE')\" 0"})
        for_each_read([&] { return answers(command, ":6\r\n"); }, [this] { restart(); });
}

TEST_F(FailedReads, ASnapshotIsWholeOrFails) {
    for_each_read([this] {
        std::string file;
        RdbWriter out([&file](std::string_view piece) {
            file += piece;
            return Result<void>();
        });
        out.begin(clock.wall_ms());
        Snapshot& snapshot = node->core().snapshots->for_followers;
        snapshot.begin({&out, 16, clock.wall_ms(), false});
        const Snapshot::State state = snapshot.step(UINT32_MAX);
        EXPECT_EQ(snapshot.unreadable(), 0U) << "a failed read is no damage";
        if (state == Snapshot::State::failed) return false;
        EXPECT_TRUE(out.end());
        EXPECT_EQ(names_in(file), all_);
        return true;
    });
}

TEST_F(FailedReads, AKeyInTheLogExpiresAfterAFailedRead) {
    ask("SET key value PX 10");
    unload_to_log(store(), "key");
    const FailingRead read(*disk, 1);
    for (int second = 0; second < 15; ++second) pass_ms(1000);
    EXPECT_TRUE(read.has_failed());
    EXPECT_EQ(ask("DBSIZE"), ":0\r\n");
}

TEST_F(FailedReads, ASaveWithoutATableWritesTheRestAndKeepsOlderCopies) {
    fill();
    ASSERT_EQ(save(), "+OK\r\n");
    remove_table_of("{a}");
    restart();
    Names rest = all_;
    rest.erase("{a}table");
    for (int i = 0; i < 2; ++i) EXPECT_THAT(save(), testing::StartsWith("-CORRUPT the backup was written"));
    EXPECT_THAT(ask("INFO persistence"), testing::HasSubstr("rdb_last_bgsave_status:err"));
    EXPECT_EQ(saved("dump.rdb"), rest);
    EXPECT_EQ(saved("dump.rdb.before-loss"), all_);
    const std::vector<std::string> backups = disk->list(path_of("backups")).value();
    ASSERT_EQ(backups.size(), 2U);  // the last whole one, and the newest

    RdbWriter out([](std::string_view) { return Result<void>(); });
    const auto newest =
        export_directory(*disk, path_of("backups/" + std::ranges::max(backups)), out, [](double) {});
    EXPECT_EQ(newest.value().keys, rest.size());
    EXPECT_NE(newest.value().unreadable, 0U);
}

TEST_F(FailedReads, ATableThatWasDeletedWhileOpenIsWrittenAgain) {
    fill();
    remove_table_of("{b}");
    EXPECT_THAT(save(), testing::StartsWith("-CORRUPT"));
    for (int step = 0; step < 20; ++step) {
        pass_ms(1000);
        node->maintenance_step();
    }
    EXPECT_EQ(save(), "+OK\r\n");
    restart();
    EXPECT_EQ(tagged_names(ask("KEYS *")), all_);
}

}  // namespace
}  // namespace torc
