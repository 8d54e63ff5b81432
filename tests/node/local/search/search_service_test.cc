// Search on one node, through its commands: the indexes follow the keys, and the definitions last.
#include "node/local/search/search_service.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "resp/reply_tree.h"
#include "tests/keyspace/walks/failed_reads.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace search_service_test_cc {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

class Searches : public NodeFixture {
  protected:
    static constexpr std::string_view kCreate = "FT.CREATE i PREFIX 1 d: SCHEMA t TAG";

    Connection& begin(std::vector<std::string> directives = {}) {
        start(std::move(directives));
        Connection& client = connect();
        EXPECT_EQ(client(kCreate), "+OK\r\n");
        return client;
    }
    /// The sorted keys in a reply of FT.SEARCH with NOCONTENT, or its error.
    static std::vector<std::string> keys_in(const ReplyTree& reply) {
        if (reply.kind == '-') return {reply.text};
        std::vector<std::string> keys;
        for (const ReplyTree& key : std::span(reply.items).subspan(1)) keys.push_back(key.text);
        EXPECT_EQ(reply.items.front().number(), std::ssize(keys));
        std::ranges::sort(keys);
        return keys;
    }
    static std::vector<std::string> tagged(Connection& client, std::string_view tag) {
        return keys_in(reply_tree(client(fmt::format("FT.SEARCH i @t:{{{}}} NOCONTENT LIMIT 0 100", tag))));
    }
    /// Gives the hash so many bytes that it is kept in pages.
    static void enlarge(Connection& client, std::string_view key) {
        for (int i = 0; i < 40; ++i) client(fmt::format("HSET {} f{} {}", key, i, std::string(200, 'x')));
    }
};

TEST_F(Searches, AQuerySeesEachKindOfChangeAtOnce) {
    Connection& client = begin();
    client("HSET d:1 t a\r\nHSET d:2 t a\r\nHSET other t a");
    EXPECT_THAT(tagged(client, "a"), ElementsAre("d:1", "d:2"));
    client("RENAME d:1 gone\r\nCOPY other d:3\r\nSET d:2 text");
    EXPECT_THAT(tagged(client, "a"), ElementsAre("d:3"));
    enlarge(client, "d:3");
    EXPECT_THAT(tagged(client, "a"), ElementsAre("d:3"));
    client("HSET d:3 t b");
    EXPECT_THAT(tagged(client, "a"), IsEmpty());
    client("RENAME d:3 d:4");
    EXPECT_THAT(tagged(client, "b"), ElementsAre("d:4"));
    client("MOVE d:4 1");
    EXPECT_THAT(tagged(client, "b"), IsEmpty());
    client("SWAPDB 0 1");
    EXPECT_THAT(tagged(client, "b"), ElementsAre("d:4"));
}

TEST_F(Searches, KeysAndFieldsLeaveTheCountsWhenTheyExpire) {
    Connection& client = begin();
    client("DEBUG SET-ACTIVE-EXPIRE 0");
    client("HSET d:1 t a\r\nHSET d:2 t a u v\r\nPEXPIRE d:1 100\r\nHPEXPIRE d:2 200 FIELDS 1 t");
    EXPECT_THAT(tagged(client, "a"), ElementsAre("d:1", "d:2"));
    clock.advance_ms(150);
    EXPECT_THAT(tagged(client, "a"), ElementsAre("d:2"));
    clock.advance_ms(100);
    EXPECT_EQ(client("FT.SEARCH i @t:{a} LIMIT 0 0"), "*1\r\n:0\r\n");
}

TEST_F(Searches, ATransactionOrScriptSeesItsOwnWrites) {
    Connection& client = begin();
    enlarge(client, "d:1");
    client(
        "MULTI\r\nHSET d:1 t a\r\nFT.SEARCH i @t:{a} NOCONTENT\r\nDEL d:1\r\nFT.SEARCH i @t:{a} NOCONTENT");
    const ReplyTree replies = reply_tree(client("EXEC"));
    ASSERT_EQ(replies.items.size(), 4U);
    EXPECT_THAT(keys_in(replies.items[1]), ElementsAre("d:1"));
    EXPECT_THAT(keys_in(replies.items[3]), IsEmpty());
    EXPECT_EQ(client("EVAL \"redis.call('hset', 'd:2', 't', 'a') "
                     "return redis.call('ft.search', 'i', '@t:{a}', 'nocontent')\" 0"),
              "*2\r\n:1\r\n$3\r\nd:2\r\n");
}

TEST_F(Searches, DefinitionsOutlastACrashAndEndWithAFlush) {
    begin({"--appendonly", "yes"})("HSET d:1 t a\r\nFT.ALIASADD other i");
    stop(false);
    start({"--appendonly", "yes"});
    Connection& client = connect();
    EXPECT_EQ(node->core().search->facts().indexes.at(0).documents, 1U);
    EXPECT_EQ(client("FT.SEARCH other * NOCONTENT"), "*2\r\n:1\r\n$3\r\nd:1\r\n");
    client("SELECT 1\r\nFLUSHDB\r\nSELECT 0");
    EXPECT_THAT(tagged(client, "a"), ElementsAre("d:1"));
    client("FLUSHDB");
    stop(false);
    start({"--appendonly", "yes"});
    EXPECT_EQ(connect()("FT.SEARCH other *"), "-other: no such index\r\n");
}

TEST_F(Searches, AFailedReadIsAnErrorAndNeverAMissingDocument) {
    Connection& client = begin({"--appendonly", "yes"});
    const std::vector<std::string> keys = {"d:1", "d:2", "d:3"};
    for (const std::string& key : keys) client(fmt::format("HSET {} t a", key));
    for (const std::string& key : keys) unload_to_log(*node->core().store, key);
    uint64_t errors = 0;
    for (uint64_t n = 1;; ++n) {
        client(fmt::format("FT.DROPINDEX i\r\n{}", kCreate));
        {
            const FailingRead failing(*disk, n, true);
            const std::vector<std::string> found = tagged(client, "a");
            if (!failing.has_failed()) break;
            errors += found == keys ? 0U : 1U;
            if (found != keys) {
                EXPECT_THAT(found, ElementsAre(StartsWith("ERR"))) << n;
            }
        }
        EXPECT_EQ(tagged(client, "a"), keys) << n;
    }
    EXPECT_GE(errors, keys.size());
}

TEST_F(Searches, AnIndexThatCannotBeBuiltDoesNotStopTheOthers) {
    Connection& client = begin({"--appendonly", "yes"});
    EXPECT_THAT(tagged(client, "a"), IsEmpty());
    client("SET {same}cold v");
    unload_to_log(*node->core().store, "{same}cold");
    const FailingRead failing(*disk, 1, true);
    client("FT.CREATE new SCHEMA t TAG\r\nHSET d:{same} t a");
    EXPECT_THAT(client("FT.SEARCH new *"), StartsWith("-ERR reading keys from disk failed"));
    client("HSET d:{same}2 t a");
    EXPECT_THAT(tagged(client, "a"), ElementsAre("d:{same}", "d:{same}2"));
    EXPECT_EQ(node->core().search->facts().backlog_keys, 0U);
}

TEST_F(Searches, AnIndexCountsAsMemoryUntilItIsDropped) {
    start();
    Connection& client = connect();
    for (int i = 0; i < 2000; ++i) client(fmt::format("HSET d:{0} t tag{0}", i));
    const Store& store = *node->core().store;
    const uint64_t before = store.used_bytes();
    client(kCreate);
    EXPECT_THAT(tagged(client, "tag7"), ElementsAre("d:7"));
    const uint64_t index_bytes = node->core().search->facts().indexes.at(0).bytes;
    EXPECT_GT(index_bytes, 2000U * 10);
    EXPECT_EQ(store.used_bytes(), before + index_bytes);
    client("FT.DROPINDEX i");
    const uint64_t other_bytes = store.other_bytes();
    pass_ms(100);
    EXPECT_EQ(store.used_bytes() - store.other_bytes(), before - other_bytes);
}

TEST_F(Searches, EvictionCountsOnTheIndexToShrink) {
    constexpr int kKeys = 20'000;
    Connection& client = begin({"--maxmemory", "1gb", "--maxmemory-policy", "allkeys-random"});
    for (int i = 0; i < kKeys; ++i) client(fmt::format("HSET d:{0} t a{0},b{0},c{0},d{0},e{0},f{0}", i));
    EXPECT_THAT(tagged(client, "a7"), ElementsAre("d:7"));
    const uint64_t index_bytes = node->core().search->facts().indexes.at(0).bytes;
    client.send_only(
        fmt::format("CONFIG SET maxmemory {}\r\n", node->core().store->used_bytes() - index_bytes / 4));
    for (int i = 0; i < 200; ++i) client.send_only("SET other x\r\n");  // no search thread runs meanwhile
    client.take();
    const int64_t keys = reply_tree(client("DBSIZE")).number();
    EXPECT_LT(keys, kKeys);
    EXPECT_GT(keys, kKeys * 2 / 3);
    EXPECT_EQ(node->core().search->facts().stopped_indexes, 0U);
}

TEST_F(Searches, AnIndexGivesMemoryBackWhileItAnswersAndFollowsWrites) {
    constexpr int kKeys = 1000;
    Connection& client = begin();
    std::string deletion = "DEL";
    for (int i = 0; i < kKeys; ++i) {
        std::string tags = "all";
        for (int tag = 0; tag < 30; ++tag) tags += fmt::format(",{}x{}", i, tag);
        client(fmt::format("HSET d:{} t {}", i, tags));
        if (i != 0) deletion += fmt::format(" d:{}", i - 1);
    }
    pass_ms(100);
    Indexer& indexer = node->core().search->indexer();
    const auto index_bytes = [this] { return node->core().search->facts().indexes.at(0).bytes; };
    const uint64_t whole = index_bytes();
    client.send_only(deletion + "\r\n");
    while (indexer.current()->indexes().size() == 1) ASSERT_TRUE(indexer.step().value_or(false));
    client.send_only("HSET d:new t all\r\n");
    EXPECT_TRUE(indexer.current()->find("i")->is_built());
    EXPECT_FALSE(indexer.current()->indexes().back()->is_built());
    client.take();
    pass_ms(100);
    pass_ms(100);
    EXPECT_EQ(indexer.current()->indexes().size(), 1U);
    EXPECT_THAT(tagged(client, "all"), ElementsAre("d:999", "d:new"));
    EXPECT_LT(index_bytes(), whole / 50);
}

TEST_F(Searches, ACursorIsReadInsideAndOutsideATransaction) {
    Connection& client = begin();
    client("HSET d:1 t a\r\nHSET d:2 t b\r\nHSET d:3 t c");
    const ReplyTree first = reply_tree(client("FT.AGGREGATE i * LOAD 1 @t WITHCURSOR COUNT 1"));
    const std::string read = "FT.CURSOR READ i " + first.items.at(1).text;
    client("MULTI\r\nHSET d:2 t changed\r\n" + read);
    EXPECT_THAT(client("EXEC"), HasSubstr("changed"));
    EXPECT_EQ(client(read), "*2\r\n*2\r\n:3\r\n*2\r\n$1\r\nt\r\n$1\r\nc\r\n:0\r\n");
}

TEST_F(Searches, AUserNeedsAllPrefixesOfAnIndex) {
    Connection& admin = begin();
    admin("HSET d:secret t a\r\nACL SETUSER u on nopass +@all ~d:public*");
    Connection& user = connect();
    user("AUTH u x");
    for (const char* command :
         {"FT.SEARCH i *", "FT.AGGREGATE i *", "FT.INFO i", "FT.TAGVALS i t", "FT.DROPINDEX i",
          "FT.CURSOR READ i 1", "FT.ALIASADD a i", "FT.CREATE j SCHEMA t TAG"})
        EXPECT_THAT(user(command), StartsWith("-NOPERM")) << command;
    EXPECT_THAT(user("EVAL \"return redis.call('ft.search', 'i', '*')\" 0"), HasSubstr("NOPERM"));
    EXPECT_EQ(user("FT._LIST"), "*0\r\n");
    admin("ACL SETUSER u %R~d*");
    EXPECT_THAT(tagged(user, "a"), ElementsAre("d:secret"));
}

}  // namespace search_service_test_cc
}  // namespace torc
