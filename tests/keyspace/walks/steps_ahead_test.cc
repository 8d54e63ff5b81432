// Commands on keys in tables, through a whole node: which thread reads the disk, and how often.
#include "keyspace/walks/steps_ahead.h"

#include <fmt/format.h>

#include <set>

#include "resp/reply_tree.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class KeysInTables : public NodeFixture {
  protected:
    static constexpr int kKeys = 200;

    void SetUp() override {
        start({"--enable-debug-command", "yes"});
        client_ = &connect();
        ask(for_keys("SET {} value", kKeys));
        ASSERT_EQ(ask("DEBUG MERGE-TABLES"), "+OK\r\n");
        ASSERT_EQ(node->core().store->stats().resident_keys, 0u);
        hosts[0]->blocking_tasks = 0;
    }
    std::string ask(std::string_view commands) { return (*client_)(commands); }
    static std::string for_keys(std::string_view command, int count) {
        std::string lines;
        for (int i = 0; i < count; ++i)
            lines +=
                (i == 0 ? "" : "\n") + fmt::format(fmt::runtime(command), fmt::format("{{{}}}{}", i % 3, i));
        return lines;
    }
    ReplyTree tree_of(std::string_view command) {
        ReplyTree reply;
        EXPECT_NE(parse_reply(ask(command), reply), 0u);
        return reply;
    }

    Connection* client_ = nullptr;
};

TEST_F(KeysInTables, ThePipelinesKeysAreFetchedInOneRound) {
    std::string pipeline, replies;
    for (int i = 0; i < 40; ++i) {
        const std::string key = fmt::format("{{{}}}{}", i % 3, i);
        pipeline += fmt::format("*2\r\n$3\r\nGET\r\n${}\r\n{}\r\n", key.size(), key);
        replies += "$5\r\nvalue\r\n";
    }
    client_->send_only(pipeline);
    settle();
    EXPECT_EQ(client_->take(), replies);
    EXPECT_EQ(hosts[0]->blocking_tasks, 1u);
}

TEST_F(KeysInTables, AKeyInThePageCacheNeedsNoOtherThread) {
    disk->set_cache_hits(1);
    EXPECT_EQ(ask("GET {1}1\nEXISTS {0}0 {2}2 {2}none"), "$5\r\nvalue\r\n:2\r\n");
    EXPECT_EQ(hosts[0]->blocking_tasks, 0u);
}

TEST_F(KeysInTables, AFetchThatWasOvertakenByAWriteAndAMergeInstallsNothing) {
    client_->send_only("GET {1}1\r\n");
    run_blocking(0);
    client_->port.woken = false;
    EXPECT_EQ(connect()("SET {1}1 newer\nDEBUG MERGE-TABLES"), "+OK\r\n+OK\r\n");
    client_->port.woken = true;
    settle();
    EXPECT_EQ(client_->take(), "$5\r\nnewer\r\n");
}

TEST_F(KeysInTables, ScanAndKeysLeaveTheDiskToAnotherThread) {
    for (const char* const command : {"SCAN 0\r\n", "KEYS *\r\n"}) {
        const uint64_t reads = disk->read_operations();
        client_->send_only(command);
        EXPECT_EQ(disk->read_operations(), reads) << command;
        settle();
        EXPECT_TRUE(client_->take().starts_with('*'));
    }
}

TEST_F(KeysInTables, AScanWithALargeCountNeedsFewRounds) {
    ask("DEL {0}0\nSET {1}1 changed\nGET {2}2");
    hosts[0]->blocking_tasks = 0;
    const ReplyTree reply = tree_of("SCAN 0 COUNT 1000");
    std::set<std::string> names;
    for (const ReplyTree& name : reply.items.at(1).items) names.insert(name.text);
    EXPECT_EQ(reply.items.at(0).text, "0");
    EXPECT_EQ(names.size(), kKeys - 1u);
    EXPECT_LE(hosts[0]->blocking_tasks, 6u);
    EXPECT_EQ(tree_of("KEYS {0}1?").items.size(), 3u);
}

TEST_F(KeysInTables, DbsizeIsExactRightAfterAStart) {
    ask(for_keys("SET {} changed", 20) + "\nDEL {0}30");
    stop();
    start();
    ASSERT_FALSE(node->core().store->has_exact_counts());
    EXPECT_EQ(connect()("EVAL \"return redis.call('DBSIZE')\" 0"), ":199\r\n");
    EXPECT_EQ(connect()("DBSIZE"), ":199\r\n");
}

TEST_F(KeysInTables, AFlushSparesTheWatchOfAMissingKeyThatTheFilterDoesNotRuleOut) {
    stop();
    start();  // the filters aren't loaded
    client_ = &connect();
    Store& store = *node->core().store;
    std::string missing;
    for (int i = 0; missing.empty() ||
                    store.lookup(0, make_key_ref(missing, store.hash_seed())).state != Lookup::State::cold;
         ++i)
        missing = fmt::format("{{0}}missing{}", i);
    ask("WATCH " + missing);
    connect()("FLUSHDB");
    EXPECT_EQ(ask("MULTI\nEXEC"), "+OK\r\n*0\r\n");
}

}  // namespace
}  // namespace torc
