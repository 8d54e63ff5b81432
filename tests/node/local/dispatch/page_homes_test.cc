// Values that keep their pages in another slot after RENAME, or in another database after MOVE,
// through a whole node.
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class PageHomes : public NodeFixture {
  protected:
    static constexpr int kFields = 200;

    void begin() {
        start({"--appendonly", "yes"});
        client_ = &connect();
    }
    void restart(bool cleanly) {
        stop(cleanly);
        begin();
    }
    std::string call(const std::string& line) { return (*client_)(line); }
    void fill(const std::string& key) {
        std::string command = "HSET " + key + " counter 0";
        for (int i = 1; i < kFields; ++i) command += " f" + std::to_string(i) + " " + std::string(200, 'x');
        ASSERT_EQ(call(command), ":200\r\n");
    }
    /// The key `b`, with its pages in the slot of `a`.
    void begin_renamed() {
        begin();
        fill("a");
        ASSERT_EQ(call("RENAME a b"), "+OK\r\n");
        ASSERT_EQ(store().home_of_key(0, ref("b")).slot, ref("a").slot);
    }
    /// The key `a` in database 1, which is selected, with its pages in database 0. Returns its fields.
    std::string begin_moved() {
        begin();
        fill("a");
        std::string all = call("HGETALL a");
        EXPECT_EQ(call("MOVE a 1\nSELECT 1"), ":1\r\n+OK\r\n");
        EXPECT_EQ(store().home_of_key(1, ref("a")).db, 0);
        return all;
    }
    void expect_after_crash(const std::string& key, const std::string& all) {
        for (int restarts = 0; restarts < 2; ++restarts) {
            call("SELECT 1");
            EXPECT_EQ(call("HGETALL " + key), all) << restarts;
            restart(false);
        }
    }
    Store& store() { return *node->core().store; }
    KeyRef ref(std::string_view key) { return make_key_ref(key, store().hash_seed()); }
    ShardLock& lock_of(std::string_view key) { return store().shard_lock(ref(key).shard()); }
    uint64_t pages_after_freeing(DbId db = 0) {
        while (store().free_pages_step(clock.wall_ms())) {
        }
        return store().db_size(pages_of(db));
    }
    /// The reply comes only when the shard of `a` is unlocked.
    std::string call_while_home_is_locked(const std::string& line) {
        EXPECT_TRUE(lock_of("a").try_lock());
        EXPECT_EQ(call(line), "") << line;
        EXPECT_TRUE(lock_of("b").try_lock()) << "a waiting command holds a lock";
        lock_of("b").unlock();
        lock_of("a").unlock();
        settle();
        return client_->take();
    }

    Connection* client_ = nullptr;
};

TEST_F(PageHomes, RenameLogsNoPage) {
    begin();
    fill("a");
    const std::string all = call("HGETALL a");
    const uint64_t pages = pages_after_freeing();
    for (const char* rename : {"RENAME a b", "RENAMENX b c", "RENAME c {c}2", "RENAME {c}2 a"}) {
        const uint64_t logged = store().log().appended_bytes();
        EXPECT_FALSE(call(rename).starts_with('-'));
        EXPECT_LT(store().log().appended_bytes() - logged, 400U) << rename;
    }
    EXPECT_EQ(call("HGETALL a"), all);
    EXPECT_EQ(pages_after_freeing(), pages) << "a key that is back in its slot needs no home record";
}

TEST_F(PageHomes, TheValueSurvivesRestartsAndIsReadFromDisk) {
    begin_renamed();
    for (const bool cleanly : {false, true}) {
        call("HINCRBY b counter 1");
        const std::string all = call("HGETALL b");
        restart(cleanly);
        EXPECT_EQ(call("HGETALL b"), all);
    }
    EXPECT_EQ(call("HGET b counter"), "$1\r\n2\r\n");
}

TEST_F(PageHomes, TheHomeRecordIsNeverUnloaded) {
    begin_renamed();
    const std::string all = call("HGETALL b");
    ASSERT_TRUE(config->set({{"maxmemory", "1"}}));
    for (int i = 0; i < 100; ++i) call("PING");
    ASSERT_TRUE(config->set({{"maxmemory", "0"}}));
    ASSERT_EQ(store().stats().resident_keys, 0U);
    EXPECT_EQ(call("HGETALL b"), all);
}

TEST_F(PageHomes, CommandsWaitForTheLockOfThePages) {
    begin_renamed();
    EXPECT_EQ(call_while_home_is_locked("HINCRBY b counter 1"), ":1\r\n");
    EXPECT_EQ(call_while_home_is_locked("EVAL \"return redis.call('HINCRBY', KEYS[1], 'counter', 1)\" 1 b"),
              ":2\r\n");
    call("SELECT 1\nMULTI\nSELECT 0\nHINCRBY b counter 1");
    EXPECT_EQ(call_while_home_is_locked("EXEC"), "*2\r\n+OK\r\n:3\r\n");
    EXPECT_EQ(call("EVAL \"return redis.call('HINCRBY', 'b', 'counter', 1)\" 0"), ":4\r\n");
    EXPECT_TRUE(lock_of("a").try_lock());
    lock_of("a").unlock();
}

TEST_F(PageHomes, FetchedPagesAreInstalledUnderTheirLock) {
    begin_renamed();
    restart(true);
    call("HLEN b");  // only the key's record is in RAM now
    client_->send_only("HGET b counter\r\n");
    ASSERT_TRUE(run_blocking(0));
    const uint64_t reads = store().stats().cold_reads;
    ASSERT_TRUE(lock_of("a").try_lock());
    settle();
    EXPECT_EQ(store().stats().cold_reads, reads);
    lock_of("a").unlock();
    settle();
    EXPECT_EQ(client_->take(), "$1\r\n0\r\n");
}

TEST_F(PageHomes, AWaitingClientIsServedFromARenamedList) {
    begin();
    call("RPUSH a first");
    for (int i = 0; i < 100; ++i) call("RPUSH a " + std::string(2000, 'x'));
    Connection& waiting = connect();
    ASSERT_EQ(waiting("BLPOP b 0"), "");
    call("RENAME a b");
    EXPECT_EQ(store().home_of_key(0, ref("b")).slot, ref("a").slot);
    EXPECT_EQ(waiting.take(), "*2\r\n$1\r\nb\r\n$5\r\nfirst\r\n");
}

TEST_F(PageHomes, ATransactionChangesTheValueUnderBothNames) {
    begin();
    fill("a");
    call("MULTI\nHINCRBY a counter 1\nRENAME a b\nHINCRBY b counter 1\nRENAME b c\nCOPY c d\nMOVE c 1\nEXEC");
    restart(false);
    EXPECT_EQ(call("HGET d counter\nSELECT 1\nHGET c counter\nHLEN c"),
              "$1\r\n2\r\n+OK\r\n$1\r\n2\r\n:200\r\n");
}

TEST_F(PageHomes, EveryWayToRemoveTheKeyFreesItsPages) {
    begin();
    for (const char* removal : {"DEL b", "SET b x", "PEXPIRE b 1", "SET c x\nRENAME c b", "FLUSHDB"}) {
        fill("a");
        call("RENAME a b");
        call(removal);
        pass_ms(2000);
        call("EXISTS b");
        EXPECT_EQ(pages_after_freeing(), 0U) << removal;
    }
}

TEST_F(PageHomes, FreeingGoesOnAfterACrash) {
    begin_renamed();
    call("DEL b");
    restart(false);
    EXPECT_EQ(pages_after_freeing(), 0U);
    restart(true);
    EXPECT_EQ(store().db_size(pages_of(0)), 0U);
}

TEST_F(PageHomes, MoveLogsNoPage) {
    const std::string all = begin_moved();
    const uint64_t logged = store().log().appended_bytes();
    call("RENAME a b\nMOVE b 2\nSELECT 2\nRENAME b a\nMOVE a 0\nSELECT 0");
    EXPECT_LT(store().log().appended_bytes() - logged, 1500U);
    EXPECT_EQ(call("HGETALL a"), all);
    EXPECT_EQ(pages_after_freeing(1) + pages_after_freeing(2), 0U);
    EXPECT_TRUE(store().moved_keys().with_pages_in(0).empty());
}

TEST_F(PageHomes, ALargePlainStringIsCopiedOnce) {
    begin();
    const std::string text(140'000, 'x');
    client_->send_only("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$140000\r\n" + text + "\r\n");
    call("EXPIRE a 100\nRENAME a b");
    const uint64_t logged = store().log().appended_bytes();
    call("RENAMENX b c\nMOVE c 1");
    EXPECT_LT(store().log().appended_bytes() - logged, 800U);
    restart(false);
    EXPECT_EQ(call("DBSIZE\nSELECT 1\nTTL c\nGET c"), ":0\r\n+OK\r\n:100\r\n$140000\r\n" + text + "\r\n");
}

TEST_F(PageHomes, AMovedValueSurvivesAFlushOfItsOldDatabase) {
    for (const char* flush :
         {"SELECT 0\nFLUSHDB", "SWAPDB 0 2\nSELECT 2\nFLUSHDB ASYNC\nSWAPDB 0 2",
          "SELECT 0\nMULTI\nFLUSHDB\nEXEC", "SELECT 0\nEVAL \"redis.call('FLUSHDB')\" 0"}) {
        const std::string all = begin_moved();
        call("RENAME a {a}2\nSELECT 0\nSET other x");
        restart(false);  // key and pages are cold
        call(flush);
        EXPECT_EQ(store().db_size(0) + pages_after_freeing(), 0U) << flush;
        expect_after_crash("{a}2", all);
        call("FLUSHALL");
        stop();
    }
}

TEST_F(PageHomes, ATransactionMovesAValueBetweenTwoFlushes) {
    begin();
    fill("a");
    const std::string all = call("HGETALL a");
    call("MULTI\nSELECT 1\nFLUSHDB\nSELECT 0\nMOVE a 1\nFLUSHDB\nEXEC");
    expect_after_crash("a", all);
}

TEST_F(PageHomes, FlushdbCopiesOutsideItsLocksAndMayCrashAfterwards) {
    const std::string all = begin_moved();
    call("SELECT 0");
    client_->send_only("FLUSHDB\r\n");
    EXPECT_EQ(store().home_of_key(1, ref("a")).db, 0);
    ASSERT_TRUE(run_blocking(0));
    EXPECT_EQ(store().home_of_key(1, ref("a")).db, 1);
    ASSERT_TRUE(store().log().flush());
    restart(false);
    EXPECT_EQ(pages_after_freeing(), 0U);
    expect_after_crash("a", all);
}

TEST_F(PageHomes, EveryWayToRemoveAMovedKeyFreesItsPages) {
    for (const char* removal : {"DEL a", "SET a x", "RENAME a b\nDEL b\nFLUSHDB", "FLUSHDB", "FLUSHALL"}) {
        begin_moved();
        restart(true);
        const uint64_t logged = store().log().appended_bytes();
        call(std::string("SELECT 1\n") + removal);
        EXPECT_LT(store().log().appended_bytes() - logged, 1000U) << removal;
        restart(false);
        EXPECT_EQ(pages_after_freeing(0) + pages_after_freeing(1), 0U) << removal;
        EXPECT_TRUE(store().moved_keys().with_pages_in(0).empty()) << removal;
        call("FLUSHALL");
        stop();
    }
}

}  // namespace
}  // namespace torc
