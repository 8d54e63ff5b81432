// Values that keep their pages in another slot after RENAME, through a whole node.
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
        ASSERT_EQ(store().home_of_key(0, ref("b")), ref("a").slot);
    }
    Store& store() { return *node->core().store; }
    KeyRef ref(std::string_view key) { return make_key_ref(key, store().hash_seed()); }
    ShardLock& lock_of(std::string_view key) { return store().shard_lock(ref(key).shard()); }
    uint64_t pages_after_freeing() {
        while (store().free_pages_step(clock.wall_ms())) {
        }
        return store().db_size(pages_of(0));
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
    EXPECT_EQ(store().home_of_key(0, ref("b")), ref("a").slot);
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

}  // namespace
}  // namespace torc
