// What is there after which end, with `appendonly no`: at least what redis-server would still have.
#include "node/local/saving/backup_runner.h"

#include "node/node_faces.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class Saving : public NodeFixture {
  public:
    void crash_and_restart() {
        stop(false);
        disk->crash();
        start({"--appendonly", "no"});
    }
    std::string info(std::string_view field) {
        const std::string all = connect()("INFO persistence");
        const size_t at = all.find("\n" + std::string(field) + ":") + field.size() + 2;
        return all.substr(at, all.find('\r', at) - at);
    }
    /// A second of the syncing thread's life.
    void pass_second() {
        pass_ms(1000);
        node->sync_step();
    }
    void shut_down(std::string_view command) {
        EXPECT_EQ(connect()(command), "");
        node->maintenance_step();
        EXPECT_TRUE(std::exchange(stop_requested, false)) << command;
        stop();
    }
};

TEST_F(Saving, AShutdownKeepsEverything) {
    start({"--appendonly", "no"});
    EXPECT_EQ(connect()("SET k v"), "+OK\r\n");
    shut_down("SHUTDOWN");
    start({"--appendonly", "no"});
    EXPECT_EQ(connect()("GET k"), "$1\r\nv\r\n");
    node->shut_down_by_signal("shutdown-on-sigterm");
    node->maintenance_step();
    EXPECT_TRUE(stop_requested);
}

TEST_F(Saving, NosaveLeavesOutWhatIsntWrittenYet) {
    for (const bool by_signal : {false, true}) {
        start({"--appendonly", "no", "--shutdown-on-sigterm", "nosave now"});
        Connection& c = connect();
        EXPECT_EQ(c("SET k v"), "+OK\r\n");
        pass_second();
        if (by_signal) {
            node->shut_down_by_signal("shutdown-on-sigterm");
            EXPECT_TRUE(std::exchange(stop_requested, false));
            stop();
        } else {
            shut_down("SHUTDOWN NOSAVE");
        }
        start({"--appendonly", "no"});
        EXPECT_EQ(connect()("GET k"), "$-1\r\n");
        stop();
    }
}

TEST_F(Saving, WhatIsOlderThanASavePointSurvivesTheLossOfPower) {
    start({"--appendonly", "no", "--save", "2 1"});
    EXPECT_EQ(connect()("SET k v"), "+OK\r\n");
    EXPECT_EQ(info("rdb_changes_since_last_save"), "1");
    EXPECT_EQ(info("aof_enabled"), "0");
    const std::string before = connect()("LASTSAVE");
    for (int i = 0; i < 3; ++i) pass_second();
    EXPECT_EQ(info("rdb_changes_since_last_save"), "0");
    EXPECT_EQ(info("rdb_saves"), "1");
    EXPECT_NE(connect()("LASTSAVE"), before);
    EXPECT_EQ(connect()("LASTSAVE"), ":" + info("rdb_last_save_time") + "\r\n");
    crash_and_restart();
    EXPECT_EQ(connect()("GET k"), "$1\r\nv\r\n");
}

TEST_F(Saving, ABackupOfAMemoryOnlyNodeIsThereAfterACrash) {
    start({"--appendonly", "no", "--save", ""});
    EXPECT_EQ(connect()("SET k v"), "+OK\r\n");
    EXPECT_EQ(connect()("BGSAVE"), "+Background saving started\r\n");
    node->maintenance_step();
    crash_and_restart();
    EXPECT_EQ(connect()("GET k"), "$1\r\nv\r\n");
}

TEST_F(Saving, TheLogFollowsTheSavePoints) {
    start({"--appendonly", "no", "--save", ""});
    Connection& c = connect();
    EXPECT_EQ(c("SET k v"), "+OK\r\n");
    EXPECT_FALSE(node->core().store->log_enabled());
    EXPECT_EQ(c("CONFIG SET save '60 1'"), "+OK\r\n");
    EXPECT_TRUE(node->core().store->log_enabled());
    EXPECT_EQ(c("CONFIG SET save ''"), "+OK\r\n");
    EXPECT_FALSE(node->core().store->log_enabled());
    EXPECT_EQ(c("SET later v"), "+OK\r\n");
    crash_and_restart();
    EXPECT_EQ(connect()("MGET k later"), "*2\r\n$1\r\nv\r\n$-1\r\n");
}

TEST_F(Saving, RepliesWaitForTheLogFromAppendonlyYesOn) {
    start({"--appendonly", "no"});
    Connection& c = connect();
    EXPECT_EQ(c("SET early v"), "+OK\r\n");
    EXPECT_EQ(c("CONFIG SET appendonly yes"), "+OK\r\n");
    EXPECT_EQ(c("SET late v"), "+OK\r\n");
    crash_and_restart();
    EXPECT_EQ(connect()("EXISTS early late"), ":2\r\n");
}

TEST_F(Saving, ShutdownIsRefusedWhileWhatIsInMemoryCantBeSaved) {
    start({"--appendonly", "no"});
    Connection& c = connect();
    // More than the reserve that a full disk still has.
    EXPECT_EQ(c("SETRANGE k 5000000 v"), ":5000001\r\n");
    disk->set_capacity(disk->used_bytes());
    Connection& other = connect();
    EXPECT_EQ(other("SHUTDOWN"), "");
    node->maintenance_step();
    EXPECT_FALSE(stop_requested);
    pass_ms(100);
    EXPECT_EQ(other.take(), "-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
    EXPECT_EQ(other("SHUTDOWN FORCE"), "");
    node->maintenance_step();
    EXPECT_TRUE(stop_requested);
}

}  // namespace
}  // namespace torc
