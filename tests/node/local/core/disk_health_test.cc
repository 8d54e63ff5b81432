// A single server with a faulty disk. tests/sim/disk_faults_test.cc has the clusters.
#include "node/local/core/disk_health.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "node/local/core/node_core.h"
#include "node/local/core/watched_disk.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class DiskHealthTest : public NodeFixture {
  protected:
    void start_with_tables() { start({"--tables", "yes", "--enable-debug-command", "yes"}); }
    void fail_reads() { disk->fail_read_at(disk->read_operations() + 1, ErrorKind::io, true); }
    void tick(int count) {
        for (int i = 0; i < count; ++i) pass_ms(100);
    }
};

TEST_F(DiskHealthTest, ManyUnreadableBlocksMakeTheServerUnreadyUntilTheyCanBeRead) {
    start_with_tables();
    Connection& c = connect();
    c("MSET a 1 b 1 c 1 d 1");
    ASSERT_EQ(c("DEBUG MERGE-TABLES"), "+OK\r\n");
    fail_reads();
    for (const std::string key : {"a", "b", "c", "d"}) {
        EXPECT_EQ(node->why_not_ready(), "");
        EXPECT_THAT(c("GET " + key), testing::StartsWith("-ERR reading the key from disk failed"));
        tick(6);
    }
    EXPECT_EQ(node->why_not_ready(), "disk fault: reads fail");
    disk->clear_faults();
    tick(6);
    EXPECT_EQ(node->why_not_ready(), "");
    EXPECT_EQ(c("GET a"), "$1\r\n1\r\n");
}

TEST_F(DiskHealthTest, AHungSyncMakesTheServerUnreadyAndFailsNoWrite) {
    start({"--appendfsync", "always"});
    Connection& c = connect();
    EXPECT_EQ(c("SET k v"), "");
    node->core().disk_health->begin_sync();
    pass_ms(60'000);  // the whole process was paused
    EXPECT_EQ(node->why_not_ready(), "");
    tick(20);
    EXPECT_EQ(node->why_not_ready(), "disk fault: a sync does not return");
    node->sync_step();
    tick(1);
    EXPECT_EQ(c.take(), "+OK\r\n");
    EXPECT_EQ(node->why_not_ready(), "");
}

TEST_F(DiskHealthTest, AHungCallMakesTheServerUnreadyUntilItReturns) {
    start();
    const WatchedDisk::TimedCall large(*node->core().store_disk, 10 << 20);
    {
        const WatchedDisk::TimedCall small(*node->core().store_disk, 100);
        pass_ms(1000);
        EXPECT_EQ(node->why_not_ready(), "");
        pass_ms(1000);
        EXPECT_EQ(node->why_not_ready(), "disk fault: a read or write does not return");
    }
    EXPECT_EQ(node->why_not_ready(), "");
}

TEST_F(DiskHealthTest, AHungOpenIsOverdue) {
    struct SlowDisk : ForwardingDisk {
        using ForwardingDisk::ForwardingDisk;
        Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override {
            wait();
            return disk_.open(path, writable);
        }
        std::function<void()> wait;
    };
    start();
    SlowDisk slow(*disk);
    WatchedDisk watched(slow, node->core().environment.clock);
    slow.wait = [&] {
        pass_ms(1000);
        EXPECT_TRUE(watched.has_overdue_call());
    };
    EXPECT_FALSE(watched.open("/missing", false));
    EXPECT_FALSE(watched.has_overdue_call());
}

TEST_F(DiskHealthTest, AFullDiskIsReadyWhileItTakesDeletions) {
    start();
    Connection& c = connect();
    c("SET k v");
    node->core().store->log().limit_growth({.by_disk = 0});
    tick(1);
    EXPECT_EQ(node->why_not_ready(), "");
    disk->fail_at(disk->operations() + 1, ErrorKind::no_space, true);
    c("DEL k");
    tick(1);
    EXPECT_EQ(node->why_not_ready(), "disk fault: the log can't be written");
}

TEST_F(DiskHealthTest, HalfOfTheFreeSpaceCanBeBorrowed) {
    start();
    node->core().disk_free_bytes = 100'000;
    EXPECT_TRUE(node->core().disk_health->borrow_space(30'000));
    EXPECT_FALSE(node->core().disk_health->borrow_space(30'000));
}

TEST_F(DiskHealthTest, AWokenMoveKeepsADestinationThatCannotBeRead) {
    start_with_tables();
    Connection &c = connect(), &mover = connect();
    c("RPUSH to a b");
    EXPECT_EQ(mover("BLMOVE from to LEFT LEFT 0"), "");
    ASSERT_EQ(c("DEBUG MERGE-TABLES"), "+OK\r\n");
    fail_reads();
    EXPECT_EQ(c("RPUSH from x"), ":1\r\n");
    EXPECT_THAT(mover.take(), testing::StartsWith("-CORRUPT"));
    disk->clear_faults();
    EXPECT_EQ(c("LLEN to\r\nLLEN from"), ":2\r\n:1\r\n");
}

TEST_F(DiskHealthTest, AnyFailedReadGivesAnErrorOrTheRightReply) {
    start_with_tables();
    Connection& c = connect();
    c("EVAL \"for i = 1, 300 do redis.call('HSET', 'h', i, ('v'):rep(100)) end\" 0");
    c("MSET s 5 weight1 7\r\nRPUSH list 1\r\nSETRANGE large 100000 x");
    for (const char* command :
         {"MGET s weight1", "SET s 6 NX", "RENAMENX s h", "HVALS h", "HSETNX h 77 w", "BITCOUNT large",
          "SORT list GET weight*", "EVAL \"return redis.call('HGET', 'h', 77)\" 0"}) {
        const std::string right = c(command);
        for (uint64_t n = 1, reads = 1; n <= reads + 1; ++n) {
            SCOPED_TRACE(fmt::format("{}, read {}", command, n));
            ASSERT_EQ(c("DEBUG MERGE-TABLES"), "+OK\r\n");
            const uint64_t before = disk->read_operations();
            disk->fail_read_at(before + n, ErrorKind::io, false);
            const std::string reply = c(command);
            reads = disk->read_operations() - before;
            disk->clear_faults();
            ASSERT_GT(reads, 0U);
            EXPECT_TRUE(reply.starts_with('-') || reply == right) << reply;
            EXPECT_EQ(c(command), right);
        }
    }
}

}  // namespace
}  // namespace torc
